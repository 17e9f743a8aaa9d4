"""Optimization: Python code that only looks up entries of a context value fetches just those.

Otherwise a large value that JavaScript keeps changing would be copied for each message.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from typing import Any

from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.values.paths import child_path

_SCOPES = ("flow", "global_")
_DEFERRING = (
    ast.AsyncFunctionDef, ast.ClassDef, ast.GeneratorExp, ast.Global, ast.Lambda, ast.Yield,
    ast.YieldFrom,
)  # fmt: skip
_REFLECTING = frozenset({"eval", "exec", "globals", "locals", "vars"})


class Entries:
    """Stands in for a dictionary or list in code that `mark_lookups` has checked."""

    def __init__(self, get: Callable[[str], Any], path: str) -> None:
        self._get, self._path = get, path
        self._length = get(f"{path}.length")

    def _around(self, key: Any) -> Any:
        """Return a container that has the same entry for a key as the whole value."""
        if self._length is not UNDEFINED or (path := child_path(self._path, key)) is None:
            return self._get(self._path)
        return {} if (entry := self._get(path)) is UNDEFINED else {key: entry}

    def __getitem__(self, key: Any) -> Any:
        length = self._length
        is_index = type(key) is type(length) is int and -length <= key < length
        item = self._get(f"{self._path}[{key % length}]") if is_index else UNDEFINED
        return self._around(key)[key] if item is UNDEFINED else item

    def __contains__(self, key: Any) -> bool:
        return key in self._around(key)

    def get(self, key: Any, default: Any = None, /) -> Any:
        return self._around(key).get(key, default)


def mark_lookups(module: ast.Module) -> None:
    """Turn ``flow.get("key")`` into ``flow.entries("key")`` where no code can tell them apart."""
    functions = [node for node in ast.walk(module) if isinstance(node, ast.FunctionDef)]
    if len(functions) != 1:
        return
    parents = {child: node for node in ast.walk(module) for child in ast.iter_child_nodes(node)}
    if any(isinstance(node, _DEFERRING) or getattr(node, "attr", "") == "send" for node in parents):
        return  # other nodes could replace the value while the code has it
    names = [node for node in parents if isinstance(node, ast.Name)]
    reads, written = [], []
    for name in (name for name in names if name.id in _SCOPES or name.id in _REFLECTING):
        match parents.get(parents[name]):
            case ast.Call(ast.Attribute(scope, verb) as method, [ast.Constant(str(key)), *_]) if (
                scope is name
            ):
                if verb == "get":
                    reads.append((method, key))
                else:
                    written.append(key)
            case _:
                return
    inside = set(ast.walk(functions[0]))
    for method, key in reads:
        value = parents[method]
        match parents[value]:
            case ast.BoolOp(ast.Or(), [_, ast.Dict([]) | ast.List([])]) as fallback:
                value = fallback
        uses = [value]
        match parents[value]:
            case ast.Assign([ast.Name() as variable]):
                uses = [name for name in names if name.id == variable.id and name is not variable]
        is_stable = key.isidentifier() and not any(key in each for each in written)
        if is_stable and method in inside and all(_is_lookup(use, parents) for use in uses):
            method.attr = "entries"


def _is_lookup(use: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    match parent := parents[use]:
        case ast.Subscript(value, _, ast.Load()) | ast.Compare(
            _, [ast.In() | ast.NotIn()], [value]
        ):
            return value is use
        case ast.Attribute(_, "get"):
            return getattr(parents[parent], "func", None) is parent
    return False
