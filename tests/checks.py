#!/usr/bin/env python3
"""Fails if the check of a step that changes something cannot record what it saw (pkg/engine/run/seen.h)."""
import pathlib
import re
import sys

top = pathlib.Path(__file__).parent.parent
sources = {path: path.read_text() for path in [*top.glob("cmd/*.c"), *top.glob("pkg/*/*/*.c")]}
FUNCTION = re.compile(r"^[a-z][^\n;{}(]*\b(\w+)\([^;{]*\)\n\{(.*?)^\}", re.S | re.M)
functions = {path: dict(FUNCTION.findall(text)) for path, text in sources.items()}


def records(path, name, depth):
    """Follows calls within the module."""
    for home in [path, *(other for other in sources if other.parent == path.parent and "_" in name)]:
        if name in functions[home]:
            body = functions[home][name]
            return bool(re.search(r"\brun_(saw|done_if|todo|todo_file)\(", body)) or (
                depth > 0 and any(records(home, word, depth - 1) for word in set(re.findall(r"\w+(?=[(,])", body))))
    return False


silent = [f"{path.relative_to(top)}: {check} records nothing; end it with run_done_if()"
          for path, text in sources.items() for check in re.findall(r"\.check = (\w+),\s*\.apply", text)
          if not records(path, check, 2)]
sys.exit("\n".join(sorted(silent)) or 0)
