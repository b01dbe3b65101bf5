"""docs.py PAGE...: checks the examples in Markdown, manual pages and scripts with $HACTL. Runs none of them.

A YAML block is a part of hactl.yaml, unless it has another apiVersion or begins with a comment that names its file.
With EVERY_NTH=N, it checks a sample, which SEED chooses.
"""
import collections
import functools
import json
import os
import re
import shlex
import subprocess
import sys
import zlib

# Fields in running text that are neither in hactl.yaml nor in a kubeadm file. Options, which have a dash, need no entry.
FOREIGN = {"hostNetwork", "ipam.mode", "l7Proxy", "envoy.enabled", "kubeProxyReplacement", "k8sServiceHost", "encapsulation",
           "vip.holders", "etcd.survives", "etcd.endpoints", "etcd.yaml.bak", "etcd.machines", "trafficDistribution", "toEntities"}
BASE = {"apiVersion": "hactl/v1", "kind": "Cluster", "endpoint": "10.0.0.9:8443",
        "controlPlane": "[{name: base, address: 10.0.0.250}]"}
KINDS = {"ClusterConfiguration": "kubeadm.k8s.io/v1beta4", "InitConfiguration": "kubeadm.k8s.io/v1beta4",
         "KubeletConfiguration": "kubelet.config.k8s.io/v1beta1"}


def run(*argv, text=""):
    return subprocess.run(argv, input=text, capture_output=True, text=True)


@functools.cache
def complaint(*words, text=""):
    result = run(os.environ["HACTL"], *words, text=text)
    said = result.stderr + result.stdout
    return said if result.returncode or "has no field" in said else ""


def paths(schema, at=""):
    for name, field in schema.get("properties", {}).items():
        yield f"{at}.{name}"
        yield from paths(field, f"{at}.{name}")
    for choice in schema.get("anyOf", []):
        yield from paths(choice, at)
    if isinstance(schema.get("additionalProperties"), dict):
        yield from paths(schema["additionalProperties"], at + ".name")
    if "items" in schema:
        yield from paths(schema["items"], at + "[]")


FIELDS = list(paths(json.loads(run(os.environ["HACTL"], "config", "schema").stdout)))


def check_yaml(text):
    if re.search(r"^apiVersion: kube", text, re.M):
        said = complaint("config", "validate", "--kubeadm", "none", "-", text=text)
        if "convert the file with 'hactl config migrate'" not in said:
            return said
        converted = run(os.environ["HACTL"], "config", "migrate", "--old-config", "-", text=text)
        return complaint("config", "validate", "--kubeadm", "none", "-", text=converted.stdout)
    if re.search(r"^apiVersion: (?!hactl)|\A# (?!hactl)\S+\.yaml", text, re.M):
        return ""
    has = re.findall(r"^(\w+):", text, re.M)
    if "hostedBy" in has:
        has.append("controlPlane")
    if "apiVersion" not in has:
        text += "".join(f"\n{key}: {value}" for key, value in BASE.items() if key not in has)
    return complaint("document", "nodes", "-c", "-", text=text)


def nest(path, value):
    for key in reversed(path.strip(".").split(".")):
        value = f"{{{key[:-2]}: [{value}]}}" if key.endswith("[]") else f"{{{key}: {value}}}"
    return value[1:-1]


def check_field(text):
    """The field stands alone, so others may be missing. A value in capitals is a placeholder."""
    path, _, value = text.partition(": ")
    path = path.replace("[]", "")
    if path in FOREIGN:
        return ""
    wrong = "unknown field" if re.search(r"\b[A-Z]+\b", value) else "unknown field|not valid|must be"
    pattern = re.sub(r"\b[A-Z]+\b", r"\\w+", re.escape("." + path)) + "$"
    said = [check_yaml(nest(field, value)) for field in FIELDS if re.search(pattern, field.replace("[]", ""))]
    if any(not re.search(wrong, one) for one in said):
        return ""
    if all("unknown field" in one for one in said):
        for kind, version in KINDS.items():
            if not check_yaml(f"apiVersion: {version}\nkind: {kind}\n{nest(path, value)}\n"):
                return ""
    return said[0] if said else "no such field; if it is another program's, add it to FOREIGN in tests/cli/docs.py"


def is_field(text):
    if re.match(r"[a-z][\w.\[\]]*: (\S+|[{\[].*)$", text):
        return True
    return (re.fullmatch(r"\w+(\.\w+|\[])+", text) and "." + re.match(r"\w+", text)[0] in FIELDS
            and not re.search(r"\.(yaml|io|toml|conf|service|sock|log)$", text))


def check_command(text):
    """hactl parses all words before --help. The first one may become the value of an option."""
    lexer = shlex.shlex(text, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    words = []
    for word in lexer:
        if word == "--" or re.match(r"[|&;<>()]|COMMAND", word):
            break
        words.append(word)
    if words[1:2] == ["help"]:
        del words[1]
    said = complaint(*words[1:], "--help", "--help")
    return "" if re.search(r"needs a value|'(--help|[A-Z]+|\$.*)'", said) or words[1:] == ["--version"] else said


def check_shell(text):
    lines = re.sub(r"(?m)^ *#.*", "", text).replace("\\\n", " ")
    commands = re.findall(r"(?:^|[|;&(]|\b(?:do|then|if|sudo) ) *(?=(hactl .*))", lines, re.M)
    return run("bash", "-n", text=text).stderr or "".join(map(check_command, commands))


def block(text, language=""):
    if language == "yaml" or re.match(r"(#.*\n)*apiVersion: ", text):
        yield check_yaml, text
    elif text.startswith("$ "):
        yield check_shell, "\n".join(re.findall(r"^\$ (.*)", text, re.M))
    elif language in ("sh", "bash") or re.search(r"\A#!|^(hactl|kubectl|make|sudo|ssh|\.) ", text, re.M):
        yield check_shell, text


def spans(found):
    for text in found:
        text = " ".join(text.split())
        if text.startswith("hactl ") and text != "hactl hosted":  # a comment in the firewall
            yield check_command, text
        elif is_field(text):
            yield check_field, text


def markdown(page):
    fenced = re.compile(r"^( *)```(\w*)\n(.*?)^ *```$", re.M | re.S)
    for indent, language, text in fenced.findall(page):
        yield from block(re.sub(f"(?m)^{indent}", "", text), language)
    page = fenced.sub("", page)
    for text in re.findall(r"\n\n((?:    .*\n)+)", page):
        yield from block(re.sub(r"(?m)^ +", "", text))
    yield from spans(re.findall(r"`([^`]+)`", page))


def manual(page):
    page = re.sub(r'(?m)^\.\\".*\n|\\&', "", page).replace("\\-", "-").replace("\\(aq", "'").replace("\\e", "\\")
    for text in re.findall(r"^\.(?:nf|EX)\n(.*?)^\.(?:fi|EE)", page, re.M | re.S):
        yield from block(text)
    yield from spans(map("".join, re.findall(r'^\.BR? "([^"\n]*)"|^\.B (.*)|^\.BR (\S+)', page, re.M)))


def examples(name):
    with open(name, encoding="utf-8") as file:
        page = file.read()
    if name.endswith(".sh"):
        return block(page, "sh")
    return markdown(page) if name.endswith(".md") else manual(page)


def is_sampled(example):
    nth = int(os.environ.get("EVERY_NTH", 1))
    return nth == 1 or (zlib.crc32(example.encode()) + int(os.environ["SEED"])) % nth == 0


counts = collections.Counter()
for name in sys.argv[1:]:
    for check, example in examples(name):
        if not is_sampled(example):
            continue
        counts[check.__name__] += 1
        if fault := check(example):
            counts["wrong"] += 1
            print(f"{name}: {example.strip()}\n  {fault.strip()}")
print(dict(counts))
sys.exit(counts["wrong"] > 0)
