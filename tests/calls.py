#!/usr/bin/env python3
"""calls.py [CACHE]: fails if a script in DIRECTORIES calls a command that does not exist.

It follows sourced files, and the arguments of functions, so it sees the command in 'holds SENTENCE CMD' and the function in
"break_$1". A name that is only partly known must match at least one function. 'declare -F NAME' makes a name optional.
shfmt needs seconds for all scripts, so the directory CACHE keeps what it has parsed.
"""
import fnmatch
import functools
import gc
import hashlib
import json
import pathlib
import pickle
import re
import shutil
import subprocess
import sys
from typing import Any, Iterator, NamedTuple

TOP = pathlib.Path(__file__).resolve().parent.parent
DIRECTORIES = "lab", "bench", "scale", "package"
# PATH does not count: the result must be the same on every machine.
PROGRAMS = set("""
apt-ftparchive apt-get autopkgtest awk base64 basename bash cat cc chmod chown chroot cksum cmp comm cp createrepo_c curl cut
date dd debootstrap diff dirname dpkg dpkg-deb dpkg-scanpackages env find findmnt flock gcc git gpg gpgconf grep gzip head helm id
install ip jq kubeadm kubectl lintian ln ls make md5sum mkdir mktemp modprobe mount mountpoint mv nproc nsenter openssl
parallel-scp parallel-ssh paste pdcp pdsh pgrep pkg-config pkill promtool python3 readelf realpath rm rmdir rpmbuild rpmlint rpmsign runc
scp sed seq setpriv setsid sh sha256sum skopeo sleep sort ssh ssh-keygen ssh-keyscan stat sync sysctl systemctl
systemd-detect-virt tail tar taskset tee timeout touch tr truncate umount uname uniq unshare wc xargs
""".split())
FOLLOWED_BUILTINS = "shift", "set", "declare", "eval", "trap"
UNKNOWN = "\0"  # in a word: any text
MANY = "\1"  # in a word: any number of words

Node = dict[str, Any]
Words = tuple[str, ...]
Word = list[Node]


class Step(NamedTuple):
    kind: str  # call, assign, for, or function
    where: str
    name: str = ""
    words: list[Word] = []
    body: list["Step"] = []
    is_certain: bool = True  # not in a branch or a loop


def read_steps(node: Any, file: str, is_certain: bool = True) -> Iterator[Step]:
    """Flattens a syntax tree of shfmt, in the order of the source."""
    if isinstance(node, list):
        for child in node:
            yield from read_steps(child, file, is_certain)
        return
    kind = node.get("Type")
    where = f"{file}:{node.get('Pos')}"
    if kind == "FuncDecl":
        yield Step("function", where, node["Name"]["Value"], body=list(read_steps(node["Body"], file)))
    elif kind == "ForClause" and "Name" in node["Loop"]:
        items = [word["Parts"] for word in node["Loop"].get("Items", [])] or [[{"Type": "ParamExp", "Param": {"Value": "@"}}]]
        yield from read_steps(node["Loop"], file, False)
        yield Step("for", where, node["Loop"]["Name"]["Value"], items, list(read_steps(node["Do"], file, False)))
    else:
        children = [child for child in node.values() if isinstance(child, (list, dict))]
        yield from read_steps(children, file, is_certain and kind not in ("IfClause", "WhileClause", "CaseClause", "BinaryCmd"))
        yield from read_command(node, where, is_certain)


def read_command(node: Node, where: str, is_certain: bool) -> Iterator[Step]:
    is_declaration = node.get("Type") == "DeclClause"
    for assign in node.get("Args" if is_declaration else "Assigns", []):
        if "Name" in assign:
            value = [assign["Value"]["Parts"]] if "Value" in assign and "Append" not in assign else []
            yield Step("assign", where, assign["Name"]["Value"], value, is_certain=is_certain)
    if is_declaration and node["Variant"]["Value"] == "declare":
        words = [assign["Value"]["Parts"] for assign in node["Args"] if "Value" in assign]
        yield Step("call", where, words=[[{"Type": "Lit", "Value": "declare"}], *words])
    elif node.get("Type") == "CallExpr" and "Args" in node:
        yield Step("call", where, words=[word["Parts"] for word in node["Args"]], is_certain=is_certain)


def without_positions(node: Node) -> Any:
    """Keeps only the line of the start."""
    if "Col" in node:
        return node["Line"]
    return {key: value for key, value in node.items() if key == "Pos" or type(value) is not int}


def parse(path: pathlib.Path) -> list[Step]:
    command = ["shfmt", "--to-json", "-ln", "bash", "--filename", str(path)]
    shfmt = subprocess.run(command, input=path.read_bytes(), stdout=subprocess.PIPE)
    if shfmt.returncode:
        sys.exit(1)
    return list(read_steps(json.loads(shfmt.stdout, object_hook=without_positions), str(path.relative_to(TOP))))


@functools.cache
def steps_of(path: pathlib.Path) -> list[Step]:
    if not sys.argv[1:]:
        return parse(path)
    key = hashlib.sha256(pathlib.Path(__file__).read_bytes() + bytes(path) + path.read_bytes()).hexdigest()
    kept = pathlib.Path(sys.argv[1], key)
    if not kept.exists():
        kept.parent.mkdir(parents=True, exist_ok=True)
        kept.with_suffix(".new").write_bytes(pickle.dumps(parse(path)))
        kept.with_suffix(".new").replace(kept)
    return list(pickle.loads(kept.read_bytes()))


def names_all_arguments(word: Word) -> bool:
    parts = word[0].get("Parts", word) if len(word) == 1 else word
    return len(parts) == 1 and parts[0].get("Param", {}).get("Value") == "@"


class Scope:
    """What is known of a function's arguments and variables."""

    def __init__(self, arguments: Words) -> None:
        self.arguments = arguments
        self.variables: dict[str, str] = {}

    def after(self, count: int) -> Words:
        return (MANY,) if any(MANY in word for word in self.arguments[:count]) else self.arguments[count:]

    def parameter(self, part: Node) -> str:
        name = part["Param"]["Value"]
        if name == "@" or "Index" in part:
            return MANY
        if part.keys() & {"Exp", "Slice", "Repl", "Length", "Excl"}:
            return UNKNOWN
        if name.isdigit() and name != "0":
            return (self.after(int(name) - 1) or (UNKNOWN,))[0].replace(MANY, UNKNOWN)
        return self.variables.get(name, UNKNOWN)

    def text(self, word: Word, is_quoted: bool = False) -> str:
        return "".join(self.part(part, is_quoted) for part in word)

    def part(self, part: Node, is_quoted: bool) -> str:
        if part["Type"] in ("Lit", "SglQuoted"):
            return str(part.get("Value", ""))
        if part["Type"] == "DblQuoted":
            return self.text(part.get("Parts", []), True)
        value = self.parameter(part) if part["Type"] == "ParamExp" else UNKNOWN
        return value if is_quoted or re.fullmatch(r"[\w-]+", value) else MANY

    def expand(self, word: Word) -> Words:
        if not names_all_arguments(word):
            return (self.text(word),)
        part = word[0].get("Parts", word)[0]
        if not part.keys() & {"Exp", "Slice", "Repl", "Length"}:
            return self.arguments
        bounds = part.get("Slice", {})
        first = self.text(bounds["Offset"].get("Parts", [])) if bounds.keys() == {"Offset"} else ""
        return self.after(int(first) - 1) if first.isdigit() else (MANY,)

    def shift(self, words: Words, is_certain: bool) -> None:
        count = words[1] if words[1:] else "1"
        self.arguments = self.after(int(count)) if is_certain and count.isdigit() else (MANY,)


def commands_in(code: str) -> Iterator[Words]:
    """Splits the text of an eval or a trap, roughly: it leaves out what is within double quotes."""
    for command in re.split(r"&&|\|\||[;|\n]|\$\((?!\()", re.sub(r""""[^"]*"|'[^']*'""", UNKNOWN, code)):
        first = re.match(r"(?:[\s!{(]|(?:if|then|else|do|while|until)\s)*([a-z_][\w-]*)(?:\s|$)", command)
        if first:
            yield first[1], MANY


class Script:
    """A script, with the files that it sources."""

    def __init__(self, path: pathlib.Path, builtins: set[str]) -> None:
        self.path, self.commands = path, builtins | PROGRAMS
        self.functions: dict[str, list[Step]] = {}
        self.sourced: list[pathlib.Path] = []
        self.optional: set[str] = set()
        self.seen: set[tuple[str, Words]] = set()
        self.faults: set[str] = set()
        self.load(path)

    def load(self, path: pathlib.Path) -> None:
        if path not in self.sourced:
            self.sourced.append(path)
            self.define(steps_of(path), path)

    def define(self, steps: list[Step], path: pathlib.Path) -> None:
        for step in steps:
            if step.kind == "function":
                self.functions[step.name] = step.body
            elif step.kind == "call" and step.words[0][0].get("Value") in (".", "source"):
                self.source(Scope((MANY,)).text(step.words[1]).rpartition(UNKNOWN)[2].lstrip("/"), path, step.where)
            if step.body:
                self.define(step.body, path)

    def source(self, name: str, path: pathlib.Path, where: str) -> None:
        found = [base / name for base in (path.parent, TOP / "tests", TOP) if (base / name).is_file()]
        if found:
            self.load(found[0].resolve())
        elif name.endswith(".sh"):
            self.faults.add(f"{where}: cannot find {name}")

    def check(self) -> set[str]:
        for path in self.sourced:
            self.run(steps_of(path), Scope((MANY,)), "")
        for step in steps_of(self.path):
            if step.kind == "function":
                self.run(step.body, Scope((MANY,)), "")
        return self.faults

    def run(self, steps: list[Step], scope: Scope, caller: str) -> None:
        for step in steps:
            if step.kind == "assign":
                scope.variables[step.name] = scope.text(step.words[0], True) if step.words and step.is_certain else UNKNOWN
            elif step.kind == "for":
                for value in {value for word in step.words for value in scope.expand(word)} or {UNKNOWN}:
                    scope.variables[step.name] = UNKNOWN if re.search(r"[*{\1]", value) else value
                    self.run(step.body, scope, caller)
            elif step.kind == "call":
                self.run_call(step, scope, caller)

    def run_call(self, step: Step, scope: Scope, caller: str) -> None:
        literal = step.words[0][0].get("Value")
        if literal in self.commands and literal not in self.functions and literal not in FOLLOWED_BUILTINS:
            return
        words = tuple(value for word in step.words for value in scope.expand(word)) or (MANY,)
        if words[0] == "shift":
            scope.shift(words, step.is_certain)
        elif words[:2] == ("set", "--"):
            scope.arguments = words[2:]
        elif words[:2] == ("declare", "-F"):
            self.optional.update(word for word in words[2:] if UNKNOWN not in word)
        else:
            is_wrapper = literal in self.functions and any(map(names_all_arguments, step.words))
            self.call(words, caller if caller and (is_wrapper or literal != words[0]) else step.where)

    def call(self, words: Words, where: str) -> None:
        name = words[0].replace(MANY, UNKNOWN)
        if "/" in name or not name.strip(UNKNOWN):
            return
        names = fnmatch.filter(self.functions, name.replace(UNKNOWN, "*")) if UNKNOWN in name else {name} & self.functions.keys()
        if not names and name not in self.commands and name not in self.optional:
            self.faults.add(f"{where}: '{name.replace(UNKNOWN, '*')}' is not a function of {self.path.name}")
        for function in names:
            if (function, words) not in self.seen and len(words) < 50:  # ends a recursion
                self.seen.add((function, words))
                self.run(self.functions[function], Scope(words[1:]), where)
        for other in indirect_calls(words):
            self.call(other, where)


def indirect_calls(words: Words) -> list[Words]:
    """Returns the calls that following the arguments does not find."""
    if words[0] == "refuses" and "--" in words[:-1]:
        return [words[words.index("--") + 1:]]
    if words[0] == "choose_stages":
        return [("stage_" + name,) for name in words[1].split()]
    return list(commands_in(words[1])) if words[0] in ("eval", "trap") and words[1:] else []


def is_shell(path: pathlib.Path) -> bool:
    return path.is_file() and (path.suffix == ".sh" or bool(re.match(rb"#!.*\b(ba)?sh\b", path.read_bytes())))


def main() -> None:
    gc.disable()  # it would take a third of the time
    if not shutil.which("shfmt"):
        sys.exit("shfmt is missing: run make deps")
    paths = [path for name in DIRECTORIES for path in sorted((TOP / "tests" / name).iterdir()) if is_shell(path)]
    builtins = set(subprocess.check_output(["bash", "-c", "compgen -b -k"], text=True).split())
    scripts = [Script(path, builtins) for path in paths]
    libraries = {path for script in scripts for path in script.sourced[1:]}
    faults = sorted({fault for script in scripts if script.path not in libraries for fault in script.check()})
    if faults:
        sys.exit("\n".join([*faults, "define the function, or add a program to PROGRAMS in tests/calls.py"]))


if __name__ == "__main__":
    main()
