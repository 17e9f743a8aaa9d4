"""Converts a notebook's LangGraph graph or LangChain tool to the fields of nodes.

A node runs in other processes, too. So it names a graph that can be imported, and otherwise holds
the statements that built it: those of the cells that assign its name and the names that these use,
with the calls such as ``builder.add_node(…)`` that followed.
"""

from __future__ import annotations

import ast
import json
import logging
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.notebook.dependencies import Dependencies, Literals, NoLiteralError, decorated_tool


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
    module, name, code = _origin(graph, "graph", "builder.compile()")
    if module:
        return {"name": name, "source": "import", "graph": f"{module}:{name}"}
    code += "\n" if name == "graph" else f"\ngraph = {name}\n"
    return {"name": name, "source": "code", "code": code}


def tool_fields(tool: Any) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the fields of the *tool* node and the *python* node that call a LangChain tool.

    Raises:
        FlowError: Its code cannot be found, or it needs what cannot be written down.
    """
    from langchain_core.utils.function_calling import convert_to_openai_function

    if tool.return_direct:
        logging.getLogger(__name__).warning("return_direct of %s has no effect.", tool.name)
    if function := decorated_tool(tool):
        name = function.__name__
        needed = Dependencies(name, home=function.__module__)
        needed.take([name], {name: tool})
        if callable(handler := tool.handle_tool_error):
            raise FlowError(f"The handle_tool_error of {name} cannot be copied. Use True or text.")
        code = needed.text() + (f"\n\n\n{name}.handle_tool_error = {handler!r}" if handler else "")
    else:
        module, name, code = _origin(tool, "tool", "MyTool()")
        code = f"from {module} import {name}" if module else code
    code += f"\n\n\nasync def handle(**arguments):\n    return await {name}.ainvoke(arguments)\n"
    schema = json.dumps(convert_to_openai_function(tool)["parameters"], ensure_ascii=False)
    about = {"description": tool.description, "json_schema": schema}
    return about, {"name": tool.name, "code": code}


def _origin(value: object, kind: str, example: str) -> tuple[str, str, str]:
    """Return a value's module and name; for one from cells, no module, its name and its code."""
    namespace = vars(sys.modules["__main__"])
    sources = _assignments(namespace)
    name = next((name for name in sources if namespace[name] is value), None)
    if name is not None:
        needed = Dependencies(name, sources=sources)
        needed.take([name], namespace)
        return "", name, needed.text()
    for module, names in tuple(sys.modules.items()):
        for name, other in tuple(getattr(names, "__dict__", {}).items()):
            if other is value and module != "__main__":
                return module, name, ""
    raise FlowError(
        f"The {kind}'s code cannot be found because it is not assigned to a variable in a cell or "
        f"module. Run {kind} = {example} in a cell, then add {kind}."
    )


def _assignments(namespace: Mapping[str, Any]) -> dict[str, str]:
    """Return the statements that made each value that cannot be written as a literal."""
    lines: dict[str, list[str]] = {}
    only_defined: dict[str, list[str]] = {}  # `Dependencies` reads these itself
    for statement, text in _statements(namespace):
        if isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
            only_defined[statement.name] = [ast.unparse(statement)]
            lines[statement.name] = [*only_defined[statement.name]]
            continue
        if isinstance(statement, (ast.Assign, ast.AnnAssign)):
            targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
            used = {n.id for n in ast.walk(statement.value or statement) if isinstance(n, ast.Name)}
            for name in (target.id for target in targets if isinstance(target, ast.Name)):
                lines[name] = [*(lines.get(name, ()) if name in used else ()), text]
        for name in set(_builders(statement)) & lines.keys():
            # a cell may have run twice; of assignments, the last one counts
            if isinstance(statement, ast.Assign) or text not in lines[name]:
                lines[name].append(text)
    return {
        name: "\n".join(texts)
        for name, texts in lines.items()
        if name in namespace and texts != only_defined.get(name)
        if not _is_literal(namespace[name])
    }


def _builders(statement: ast.stmt) -> Iterator[str]:
    """Yield the names whose attribute a statement sets, or whose ``add_…``/``set_…`` it calls."""
    for part in ast.walk(statement):
        match part:
            case ast.Attribute(value=ast.Name(id=name), ctx=ast.Store()):
                yield name
            case ast.Call(func=ast.Attribute(value=ast.Name(id=name), attr=method)):
                if method.startswith(("add_", "set_")) and not hasattr(statement, "targets"):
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
