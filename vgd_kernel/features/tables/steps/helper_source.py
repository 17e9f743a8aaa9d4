"""Extracts the source of the helper functions that an exported pandas script needs."""

import ast
import inspect
from collections.abc import Sequence
from functools import cache
from types import ModuleType
from typing import NamedTuple

from vgd_kernel.model.document.wiring import reachable


class _Statement(NamedTuple):
    source: str
    used_names: list[str]


def definitions(lines: Sequence[str], *modules: ModuleType) -> list[str]:
    """Return the imports, constants and functions of modules that some statements need."""
    known: dict[str, _Statement] = {}
    for module in modules:
        known |= _statements(module)
    nodes = list(ast.walk(ast.parse("\n".join(lines))))
    calls = [node.func for node in nodes if isinstance(node, ast.Call)]
    calls += [node.value for node in nodes if isinstance(node, ast.keyword)]  # passed functions
    called = (call.id for call in calls if isinstance(call, ast.Name))
    needed = set(reachable(called, lambda name: known[name].used_names if name in known else ()))
    sources = (statement.source for name, statement in known.items() if name in needed)
    return list(dict.fromkeys(sources))  # one import can define several of the names


@cache
def _statements(module: ModuleType) -> dict[str, _Statement]:
    """Map each top-level name of a module to the statement that defines it."""
    statements: dict[str, _Statement] = {}
    source = inspect.getsource(module)
    lines = source.split("\n")
    for node in ast.parse(source).body:
        match node:
            case ast.ImportFrom(module=str(origin)) if origin.startswith("vgd_kernel."):
                continue  # another of the modules defines it
            case ast.FunctionDef(name=name) | ast.Assign(targets=[ast.Name(id=name)]):
                names = [name]
            case ast.Import(names=aliases) | ast.ImportFrom(names=aliases):
                names = [alias.asname or alias.name for alias in aliases]
            case _:
                continue
        text = "\n".join(lines[node.lineno - 1 : node.end_lineno])
        used_names = [part.id for part in ast.walk(node) if isinstance(part, ast.Name)]
        statements |= dict.fromkeys(names, _Statement(text, used_names))
    return statements
