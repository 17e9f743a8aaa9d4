"""Converts a notebook's LangGraph object to the fields of a ``langgraph`` node.

A node runs in other processes, too. So it names a graph that can be imported, and otherwise holds
the statements that built it: those of the cells that assign its name and the names that these use,
with the calls such as ``builder.add_node(…)`` that followed.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.notebook.dependencies import Dependencies, Literals, NoLiteralError


def is_graph(value: object) -> bool:
    """Return whether something is a StateGraph or a compiled graph; LangGraph is not imported."""
    return any(
        cls.__module__.startswith("langgraph.") and cls.__name__ in ("Pregel", "StateGraph")
        for cls in type(value).__mro__
    )


def graph_fields(graph: object) -> dict[str, str]:
    """Return the fields of a node that runs a graph.

    Raises:
        FlowError: No module or cell has a name for it, or it needs what cannot be written down.
    """
    namespace = vars(sys.modules["__main__"])
    sources = _assignments(namespace)
    name = next((name for name in sources if namespace[name] is graph), None)
    if name is not None:
        needed = Dependencies(name, sources=sources)
        needed.take([name], namespace)
        code = needed.text() + ("\n" if name == "graph" else f"\ngraph = {name}\n")
        return {"name": name, "source": "code", "code": code}
    for module, names in tuple(sys.modules.items()):
        for name, value in tuple(getattr(names, "__dict__", {}).items()):
            if value is graph and module != "__main__":
                return {"name": name, "source": "import", "graph": f"{module}:{name}"}
    raise FlowError(
        "The graph's code cannot be found because it is not assigned to a variable in a cell or "
        "module. Run graph = builder.compile() in a cell, then add graph."
    )


def _assignments(namespace: Mapping[str, Any]) -> dict[str, str]:
    """Return the statements that made each value that cannot be written as a literal."""
    lines: dict[str, list[str]] = {}
    for statement, text in _statements(namespace):
        if isinstance(statement, (ast.Assign, ast.AnnAssign)):
            targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
            for name in (target.id for target in targets if isinstance(target, ast.Name)):
                used = {
                    part.id
                    for part in ast.walk(statement.value or statement)
                    if isinstance(part, ast.Name)
                }
                lines[name] = [*(lines.get(name, ()) if name in used else ()), text]
        elif not isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
            for name in set(_builders(statement)) & lines.keys():
                if text not in lines[name]:  # a cell may have run twice
                    lines[name].append(text)
    return {
        name: "\n".join(texts)
        for name, texts in lines.items()
        if name in namespace and not _is_literal(namespace[name])
    }


def _builders(statement: ast.stmt) -> Iterator[str]:
    """Yield the names on which a statement calls ``add_…`` or ``set_…``."""
    for part in ast.walk(statement):
        match part:
            case ast.Call(func=ast.Attribute(value=ast.Name(id=name), attr=method)):
                if method.startswith(("add_", "set_")):
                    yield name


def _statements(namespace: Mapping[str, Any]) -> Iterator[tuple[ast.stmt, str]]:
    """Yield the statements of the cells that have run, or of the script, with their text."""
    cells = namespace.get("_ih")
    if cells is None:
        file = Path(namespace.get("__file__") or "")
        cells = [file.read_text(encoding="utf-8")] if file.suffix == ".py" else []
    for cell in cells:
        try:
            body = parse_python(cell).body
        except SyntaxError:
            continue  # it did not run
        for statement in body:
            yield statement, ast.get_source_segment(cell, statement) or ""


def _is_literal(value: object) -> bool:
    """Check if a value is plain; asked of every name of a notebook, so only of simple ones."""
    if not isinstance(value, (str, bytes, int, float, list, tuple, dict, set, type(None))):
        return False
    try:
        Literals({}).write(value)
    except NoLiteralError:
        return False
    return True
