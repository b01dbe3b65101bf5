#!/usr/bin/env python3
"""failover.py RESULTS [--write FILE]: the medians of what tests/bench/failover measured, as a table; with
--write between the lines '<!-- failover -->' and '<!-- /failover -->' of FILE."""
import json
import statistics
import sys

COLUMNS = [("manual", "keepalived set up by hand"), ("template", "kubeadm's keepalived template"),
           ("hactls", "hactl")]
ROWS = [  # scenario, which part, whether the holder led etcd, words, goal of hactl in ms
    ("api", "broken", False, "API server shuts down", 1500),
    ("api-crash", "broken", False, "API server crashes and stays down", 1500),
    ("restart", "both", None, "API server restarted on purpose", 0),
    ("etcd", "broken", False, "etcd stops", 1500),
    ("etcd-hang", "broken", False, "etcd hangs", 1500),
    ("power", "restored", None, "node comes back", 0),
    ("network", "both", False, "network cut, then restored", 1000),
    ("power", "broken", False, "power cut", 1000),
    ("power", "broken", True, "power cut, node led etcd", 2500),
    ("stop", "broken", False, "keepalived stops", 200),
]


def cost(r, part):
    return sum(r[p]["sumMs"] for p in ("broken", "restored") if part in (p, "both"))


def seconds(values):
    if not values:
        return "-"
    return "%.1f s" % (statistics.median(values) / 1000)


def runs(results, configuration):
    n = max(r["run"] for r in results if r["configuration"] == configuration)
    return ", one run" if n == 1 else ", median of %d" % n


def table(results):
    columns = [c for c in COLUMNS if any(r["configuration"] == c[0] for r in results)]
    lines = ["| failure | " + " | ".join(words + runs(results, name) for name, words in columns) + " |",
             "|---|" + "---|" * len(columns)]
    for scenario, part, leads, words, _ in ROWS:
        cells = []
        for name, _ in columns:
            cells.append(seconds([cost(r, part) for r in results if r["configuration"] == name and
                                  r["scenario"] == scenario and leads in (None, bool(r["ledEtcd"]))]))
        lines.append("| " + words + " | " + " | ".join(cells) + " |")
    return "\n".join(lines) + "\n"


def write(path, text):
    with open(path) as f:
        old = f.read()
    begin, end = "<!-- failover -->\n", "<!-- /failover -->\n"
    head, rest = old.split(begin, 1)
    with open(path, "w") as f:
        f.write(head + begin + text + end + rest.split(end, 1)[1])


def main(argv):
    if len(argv) not in (2, 4) or len(argv) == 4 and argv[2] != "--write":
        sys.exit(__doc__)
    with open(argv[1]) as f:
        results = [json.loads(line) for line in f]
    text = table(results)
    if len(argv) == 4:
        write(argv[3], text)
    else:
        print(text, end="")
        medians = [r["requests"]["medianMs"] for r in results if "requests" in r]
        if medians:
            print("an answer usually took %d ms; %d runs" % (statistics.median(medians), len(results)))


main(sys.argv)
