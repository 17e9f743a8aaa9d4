"""Converts a graph or a LangChain tool to nodes that import it or repeat what built it."""

from __future__ import annotations

import ast
import json
import linecache
import logging
import re
import sys
import traceback
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.python.cell_names import changed_by, names_of
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.notebook.dependencies import NODE_NAMES, Dependencies, Literals, decorated_tool

_LEFT_OUT = "The node of %s lacks `%s`. If it needs that call, build the object in a function."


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
    replay = _Replay(namespace)
    if name := next((name for name in replay.assigned if namespace.get(name) is value), None):
        return "", name, replay.code(name)
    for module, names in tuple(sys.modules.items()):
        for name, other in tuple(getattr(names, "__dict__", {}).items()):
            if other is value and module != "__main__":
                return module, name, ""
    raise FlowError(
        f"The {kind}'s code cannot be found because it is not assigned to a variable in a cell or "
        f"module. Run {kind} = {example} or {kind} = {kind}s[0] in a cell, then add {kind}."
    )


class _Replay:
    """Copies what assigns or visibly changes a needed name; other calls may have side effects."""

    def __init__(self, namespace: Mapping[str, Any]) -> None:
        self._live = namespace
        self._statements = [*_statements(namespace)]
        self._defs = {s.name: s for s, _ in self._statements if isinstance(s, ast.FunctionDef)}
        self._names = [names_of(text, 0, self._defs) for _, text in self._statements]
        self.assigned: dict[str, list[int]] = {}  # the positions of each name's assignments
        for index, names in enumerate(self._names):
            for name in sorted({*names.writes, *names.definitions} - NODE_NAMES):
                self.assigned.setdefault(name, []).append(index)
        for name, places in tuple(self.assigned.items()):
            is_import = isinstance(self._statements[places[-1]][0], ast.Import | ast.ImportFrom)
            if is_import or isinstance(namespace.get(name), type(sys)):
                del self.assigned[name]
        self._seen, self._copied, self._doubtful = set[tuple[str, int]](), set[int](), set[int]()

    def code(self, name: str) -> str:
        """Return the code that makes the value of a name, or raise `FunctionCodeError`."""
        plain = {each: text for each in self.assigned if (text := self._literal(each))}
        needed = Dependencies(name, known=self.assigned.keys() - plain.keys())
        end, done = len(self._names), set[int]()
        self._need(name, end)
        while new := self._copied - done:
            before = needed.used.union(*(self._names[index].reads for index in new))
            for index in new:
                needed.take_for(self._statements[index][1], self._live)
            for each in needed.used - before:  # by functions that no cell defines
                self._need(each, end)
            done |= new
        for index in sorted(self._doubtful - done):
            logging.getLogger(__name__).warning(_LEFT_OUT, name, self._statements[index][1])
        texts = [self._statements[index][1] for index in sorted(done)]
        reset = sorted(n for n in needed.used & plain.keys() if done & {*self.assigned[n]})
        texts += [f"{n} = {plain[n]}" for n in reset]
        return "\n\n".join([needed.text(), *texts]).strip()

    def _need(self, name: str, at: int) -> None:
        """Copy the assignment that a name had at a position, and the changes to that object."""
        places = self.assigned.get(name, [])
        first = max((index for index in places if index < at), default=None)
        if first is None or (name, at) in self._seen:
            return
        self._seen.add((name, at))
        if self._literal(name) and self._statements[first][1] == self._statements[places[-1]][1]:
            return  # its value is copied
        value = self._live.get(name)
        same = {name, *(n for n in self.assigned if self._live.get(n, self) is value)}
        # the methods of tables, models and graphs change them only visibly
        is_known = re.search(r"'(pandas|langchain_core.runnables)\.", str(type(value).__mro__))
        self._copy(first, at)
        for index in range(first + 1, min(i for i in (*places, len(self._names)) if i >= at)):
            statement, text = self._statements[index]
            if self._names[index].definitions:
                continue
            if same & self._changes(statement):
                earlier = (self._statements[i][1] for i in range(first, index))
                if not (re.match(r"\w+\.add_", text) and text in earlier):  # a cell ran twice
                    self._copy(index, at)
            elif same & self._names[index].changes and not (is_known and names_of(text, 0).changes):
                self._doubtful.add(index)

    def _copy(self, index: int, at: int) -> None:
        self._copied.add(index)
        statement, reads = self._statements[index][0], self._names[index].reads
        for name in reads & {*_evaluated(statement)}:
            self._need(name, index)
        if any(isinstance(part, ast.arguments) for part in ast.walk(statement)):
            for name in reads:  # a function looks up its names when it is called
                self._need(name, at)
                self._need(name, len(self._names))

    def _changes(self, statement: ast.stmt, *, is_deep: bool = True) -> set[str]:
        """Return the names that a statement visibly changes, also in a function that it calls."""
        containers = [n for n in self.assigned if type(self._live.get(n)) in (list, dict, set)]
        names = changed_by(ast.unparse(statement), containers)
        for part in ast.walk(statement):
            match part:
                case ast.Expr(ast.Call(ast.Attribute(attr=verb))) if re.match("add_|set_", verb):
                    names |= names_of(ast.unparse(part), 0).changes
                case ast.Call(ast.Name(called)) if is_deep and (body := self._defs.get(called)):
                    inner = self._changes(body, is_deep=False)
                    names |= inner & names_of(ast.unparse(body), 0).reads
                    own = names_of("\n".join(map(ast.unparse, body.body)), 0).writes
                    if (inner - own) & {a.arg for a in (*body.args.args, *body.args.kwonlyargs)}:
                        names |= {*_evaluated(part)} - {called}
        return names

    def _literal(self, name: str) -> str:
        """Return the code of a simple value; empty for any other."""
        value = self._live.get(name, self)
        if isinstance(value, (str, bytes, int, float, list, tuple, dict, set, type(None))):
            with suppress(ValueError):
                return Literals({}).write(value)
        return ""


def _evaluated(node: ast.AST) -> Iterator[str]:
    """Yield the names outside the bodies of functions."""
    if isinstance(node, ast.Name):
        yield node.id
    for child in ast.iter_child_nodes(node):
        if not (isinstance(child, ast.stmt) and hasattr(node, "args")):
            yield from _evaluated(child)


def _statements(namespace: Mapping[str, Any]) -> Iterator[tuple[ast.stmt, str]]:
    """Yield the statements of the cells, or of the script, that have run, with their text."""
    cells = namespace.get("_ih") or ["".join(linecache.getlines(namespace.get("__file__") or ""))]
    running = {
        "".join(linecache.getlines(frame.f_code.co_filename)).strip(): line
        for frame, line in traceback.walk_stack(None)
        if frame.f_globals is namespace and frame.f_code.co_name == "<module>"
    }
    shell = namespace.get("get_ipython", lambda: None)()
    errors = getattr(getattr(shell, "history_manager", None), "exceptions", {})
    for number, cell in enumerate(cells):
        last = running.get(cell.strip()) if number == len(cells) - 1 else None
        frames = rf"(?:In\[{number}\].*?line |input-{number}-\w+>:)(\d+)"
        if failed := re.findall(frames, str(errors.get(number))):
            last = max(map(int, failed)) - 1
        with suppress(SyntaxError):  # it did not run
            for statement in parse_python(cell).body:
                end = (statement.end_lineno or 0) + (not failed and hasattr(statement, "body"))
                if last is None or end <= last:
                    first = getattr(statement, "decorator_list", [])
                    text = "".join(f"@{ast.get_source_segment(cell, each)}\n" for each in first)
                    text += ast.get_source_segment(cell, statement) or ""
                    names_of(text, 0)  # the parser accepts more than the compiler
                    yield statement, text
