"""Passes JSONata only the part of a context value that an expression selects.

The library copies whatever it receives, so one entry would otherwise cost as much as all of them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Sequence
from typing import Any

from vgd_kernel.model.js.jsonata_rewriting import Token, replaced, tokens
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.values.paths import child_path

_CALL = re.compile(
    r"""\$(?:flow|global)Context\(\s*(["'])[\w.]+\1\s*(?P<store>,\s*(["'])\w+\3\s*)?(?P<end>\))"""
    r"(?P<names>(?:\.(?:[A-Za-z_]\w*(?=[\s.,;:)\[\]{}&=<>!?*/+-]|\Z)|`[^`]+`)(?!\s*\())*)"
    r"(?:\[(?P<index>-?\d{1,6})\])?"
)
_NAME = re.compile(r"`([^`]+)`|(\w+)")
_REPEATABLE = frozenset({"$", "$$", "$lowercase", "$split", "$string", "$substring", "$uppercase"})


def with_selections(expression: str) -> str:
    """Return an expression whose context functions get the selected keys as a third argument.

    >>> with_selections('$flowContext("a").b[-1].c')
    '$flowContext("a","",["b",-1]).b[-1].c'
    >>> with_selections('$lookup($globalContext("a", "file"), topic)')
    '$lookup($globalContext("a", "file",[( topic)]), topic)'
    """
    parts = list(tokens(expression)) if "Context(" in expression else []
    if any(part.text == "@" or (part.text == "%" and not part.after_value) for part in parts):
        return expression  # later steps may go back to a parent
    changes = []
    for place, part in enumerate(parts):
        before = "".join(each.text for each in parts[max(0, place - 2) : place])
        if before == "~>" or not (call := _CALL.match(expression, part.start)):
            continue
        keys = [json.dumps(quoted or name) for quoted, name in _NAME.findall(call["names"])]
        if call["index"]:
            keys.append(call["index"])
        elif before == "$lookup(":
            keys += _last_argument(expression[call.end() :].lstrip())
        if keys:
            store = "" if call["store"] else ',""'
            end = Token(")", call.start("end"), is_pattern=False, after_value=True)
            changes.append((end, f"{store},[{','.join(keys)}])"))
    return replaced(expression, changes)


def _last_argument(rest: str) -> list[str]:
    """Return the argument in a text such as ``, topic) + 1``, if it may be evaluated twice."""
    depth, previous = 0, ""
    for part in tokens(rest) if rest.startswith(",") else ():
        is_call = part.text == "(" and part.after_value and previous not in _REPEATABLE
        if is_call or part.text in ("~", "{") or (part.text == "," and part.start and not depth):
            break
        if (depth := depth + (part.text == "(") - (part.text == ")")) < 0:
            return [f"({rest[1 : part.start]})"]
        previous = part.text
    return []


def selection(get: Callable[[str], Any], path: str, keys: Sequence[Any]) -> Any:
    """Return the value at a path, without the siblings of some keys below it."""
    paths = [path]
    for key in keys:
        if (child := child_path(paths[-1], key)) is None:
            break
        paths.append(child)
    depth = len(paths) - 1
    value = _list_for(get, paths[-1], keys[depth]) if depth < len(keys) else get(paths[-1])
    if value is UNDEFINED or any(key.isdigit() for key in keys[:depth]):
        for level, parent in enumerate(paths[:-1]):  # JSONata applies a name to each list item
            if get(f"{parent}.length") is not UNDEFINED:
                depth, value = level, get(parent)
                break
    for key in () if value is UNDEFINED else reversed(keys[:depth]):
        value = {key: value}
    return value


def _list_for(get: Callable[[str], Any], path: str, index: Any) -> Any:
    """Return a list with the right item at an index; for anything else, the whole value."""
    length = get(f"{path}.length")
    if type(index) is int and type(length) is int and -length <= index < length:
        item = get(f"{path}[{index % length}]")
        if type(item) in (dict, float):  # an integer could be the byte of a Buffer
            return [None] * index + [item] + [None] * (-1 - index)
    return get(path)
