#!/usr/bin/env python3
"""table.py RESULTS PAGE: prints the medians as tables, and writes them between the marks of PAGE, if that has any."""
import collections
import pathlib
import re
import statistics
import sys

SLOW, GROWTH = 2, 12
TITLES = {"simulated": "Simulated nodes", "cluster": "A real cluster"}
HEAD = "| command | hactl | baseline | ratio | the baseline runs | why hactl takes longer |\n|---|---|---|---|---|---|"
reasons = dict(line.split(": ", 1) for line in pathlib.Path(__file__).with_name("reasons").read_text().splitlines())
samples, labels, shared = collections.defaultdict(list), {}, collections.defaultdict(list)
for line in open(sys.argv[1]):
    part, name, label, size, who, ms = line.rstrip("\n").split("\t")
    samples[part, name, size, who].append(max(int(ms), 1))
    if who == "hactl":
        labels[part, name] = label
    elif name == "exec":
        shared[part, label, size].append(max(int(ms), 1))


def seconds(times):
    return ", ".join(f"{ms / 1000:.{2 if ms < 1000 else 1 if ms < 20000 else 0}f}" for ms in times)


def judge(part, name, label):
    """Returns the row, and whether it is acceptable."""
    sizes = [size for size in ("1", "10") if samples[part, name, size, "hactl"]]
    if not all(samples[part, name, size, "baseline"] or shared[part, label, size] for size in sizes):
        return f"| `{name}` | NO BASELINE |", False
    own = [statistics.median(samples[part, name, size, "hactl"]) for size in sizes]
    plain = [statistics.median(samples[part, name, size, "baseline"] or shared[part, label, size]) for size in sizes]
    ratios = [a / b for a, b in zip(own, plain)]
    reason = reasons.get(name, "NO REASON") if max(ratios) > SLOW else ""
    if own[-1] / own[0] > max(GROWTH, plain[-1] / plain[0]):
        reason = "GROWS FASTER THAN ITS INPUT"
    command, _, remark = name.partition(" # ")
    cells = [f"`{command}`{remark and ', ' + remark}", seconds(own), seconds(plain), ", ".join(f"{r:.1f}" for r in ratios), label, reason]
    return "| " + " | ".join(cells) + " |", not reason.isupper()


rows = {key: judge(*key, label) for key, label in labels.items()}
text = "\n\n".join(f"## {title}\n\n{HEAD}\n" + "\n".join(row for (p, _), (row, _) in rows.items() if p == part)
                   for part, title in TITLES.items() if any(p == part for p, _ in rows))
print(text)
page = pathlib.Path(sys.argv[2])
page.write_text(re.sub(r"(?s)(?<=<!-- times -->\n).*(?=<!-- /times -->)", lambda _: text + "\n", page.read_text()))
sys.exit(0 if all(good for _, good in rows.values()) else 1)
