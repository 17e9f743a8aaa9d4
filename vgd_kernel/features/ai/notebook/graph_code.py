"""Converts a LangGraph graph or LangChain tool to node fields with code to import or rebuild it."""

import ast
import inspect
import json
import linecache
import logging
import re
import sys
import traceback
from collections.abc import Iterator, Mapping
from contextlib import suppress
from numbers import Number
from types import FunctionType
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.dependencies import (
    NODE_NAMES,
    BulkDataError,
    Dependencies,
    Literals,
    decorated_tool,
    source_of,
)
from vgd_kernel.toolkit.python.cell_names import changes, names_of

_MAY_DIFFER = "In the node of %s, %s may differ from the notebook's: %s. Build it in a function."
_MADE_AGAIN = "it is too large to copy, so the node reads its files and computes it again"
_OPAQUE = r"\b(get_ipython|exec|globals|setattr)\("
_TRANSPARENT = re.compile(r"'(pandas|langchain_core\.runnables|langgraph\.graph\.state)\.")
"""Matches the classes whose methods change an object only visibly: tables, models and graphs."""


def is_graph(value: object) -> bool:
    """Return whether something is a StateGraph or a compiled graph; LangGraph is not imported."""
    return any(
        cls.__module__.startswith("langgraph.") and cls.__name__ in ("Pregel", "StateGraph")
        for cls in type(value).__mro__
    )


def is_graph_factory(value: object) -> bool:
    """Return whether a function takes no message, and builds a graph without running it."""
    if not inspect.isfunction(value) or not (source := source_of(value)):
        return False
    parameters = inspect.signature(value).parameters.values()
    body = [] if value.__name__ == "<lambda>" else vars(ast.parse(source).body[0])["body"]
    own = "\n".join(ast.unparse(each) for each in body if not hasattr(each, "args"))
    return bool(
        all(each.name == "config" or each.default is not each.empty for each in parameters)
        and re.search(r"(StateGraph|create_\w*agent)\(|\.compile\((\)|checkpointer|store)", own)
        and not re.search(r"(?m)^(?!.*lambda).*\.a?(invoke|stream|batch|get_graph)\(", own)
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

    if "langchain_tools.<locals>" in getattr(getattr(tool, "func", None), "__qualname__", ""):
        raise FlowError(
            f'The tool "{tool.name}" of an offer works only in this notebook\'s own code. For an '
            "agent node, offer the flow over MCP and pass flow.mcp_server(offer.url + '/mcp')."
        )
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
    for module, names in sys.modules.copy().items():
        for name, other in tuple(getattr(names, "__dict__", {}).items()):
            if other is value and module != "__main__":
                return module, name, ""
    raise FlowError(
        f"The {kind}'s code cannot be found because it is not assigned to a variable in a cell or "
        f"module. Run {kind} = {example} or {kind} = {kind}s[0] in a cell, then add {kind}."
    )


class _Replay:
    """Rebuilds a notebook variable as code, from data values and the statements that set it.

    Other statements may have side effects. They are left out, and named if they may matter.
    """

    def __init__(self, namespace: Mapping[str, Any]) -> None:
        self._live = namespace
        self._statements = [*_statements(namespace)]
        functions = {s.name for s, _ in self._statements if isinstance(s, ast.FunctionDef)}
        self._names = [names_of(text, 0, functions) for _, text in self._statements]
        self.assigned: dict[str, list[int]] = {}  # the positions of each name's assignments
        for index, names in enumerate(self._names):
            for name in sorted({*names.writes, *names.definitions} - NODE_NAMES):
                self.assigned.setdefault(name, []).append(index)
        for name, places in tuple(self.assigned.items()):
            is_import = isinstance(self._statements[places[-1]][0], ast.Import | ast.ImportFrom)
            if is_import or isinstance(namespace.get(name), type(sys)):
                del self.assigned[name]
        self._seen, self._copied = set[tuple[str, int]](), set[int]()
        self._spans: list[tuple[str, range]] = []  # where a change to a name would be missed
        self._plain, self._too_large = set[str](), set[str]()
        for name in self.assigned.keys() & namespace.keys():
            try:
                Literals().write(namespace[name])
                if getattr(namespace[name], "shape", None) != ():  # a NumPy scalar loses its type
                    self._plain.add(name)
            except BulkDataError:
                self._too_large.add(name)
            except ValueError:
                continue  # the code that made it is copied instead

    def code(self, name: str) -> str:
        """Return the code that makes the value of a name, or raise `FunctionCodeError`."""
        needed = Dependencies(name, known=self.assigned.keys() - self._plain)
        end, done = len(self._names), set[int]()
        self._need(name, end)
        while new := self._copied - done:
            before = needed.used.union(*(self._names[index].reads for index in new))
            for index in new:
                needed.take_for(self._statements[index][1], self._live)
            for each in needed.used - before:  # by functions that no cell defines
                self._need(each, end)
            done |= new
        doubts = dict.fromkeys(self._too_large & needed.used, _MADE_AGAIN)
        for each, span in self._spans:
            if lacking := [i for i in span if i not in done and self._may_change(i, each)]:
                texts = [f"`{self._statements[index][1]:.200}`" for index in lacking]
                doubts[each] = f"the node lacks {', '.join(dict.fromkeys(texts))}"
        for each in sorted(doubts):
            logging.getLogger(__name__).warning(_MAY_DIFFER, name, each, doubts[each])
        texts = [self._statements[index][1] for index in sorted(done)]
        touched = {n for i in done for n in self._names[i].writes | self._names[i].changes}
        literals, reset = Literals(self._live), sorted(needed.used & self._plain & touched)
        values = [f"{each} = {literals.write(self._live[each])}" for each in reset]
        return "\n\n".join([needed.text(), *texts, *sorted(literals.imports), *values]).strip()

    def _need(self, name: str, at: int) -> None:
        """Include the last assignment of a name before a position, and later changes to it."""
        places = self.assigned.get(name, [])
        first = max((index for index in places if index < at), default=None)
        if first is None or (name, at) in self._seen:
            return
        self._seen.add((name, at))
        if name in self._plain and self._statements[first][1] == self._statements[places[-1]][1]:
            return  # its value is copied
        value = self._live.get(name)
        same = {name, *(n for n in self.assigned if self._live.get(n, self) is value)}
        self._copy(first, at)
        span = range(first + 1, min(i for i in (*places, len(self._names)) if i >= at))
        self._spans.append((name, span))
        for index in span:
            text = self._statements[index][1]
            earlier = (self._statements[i][1] for i in range(first, index))
            is_rerun = re.match(r"\w+\.add_", text) and text in earlier
            if not is_rerun and any(self._changes(index, each) for each in same):
                self._copy(index, at)

    def _copy(self, index: int, at: int) -> None:
        self._copied.add(index)
        statement, reads = self._statements[index][0], self._names[index].reads
        for name in reads & {*_evaluated(statement)}:
            self._need(name, index)
        for name in self._plain & self._runs(index, r"\(")[1]:
            if type(self._live[name]).__hash__ is None:  # the statement saw the data as it was then
                self._spans.append((name, range(index, len(self._names))))
        if any(isinstance(part, ast.arguments) for part in ast.walk(statement)):
            for name in reads:  # a function looks up its names when it is called
                self._need(name, at)
                self._need(name, len(self._names))

    def _runs(self, index: int, suffix: str = "") -> tuple[list[str], set[str]]:
        """Return a statement with the definitions that it may run, and the names that they use.

        Only the names that are followed by ``suffix`` are run.
        """
        statement, text = self._statements[index]
        words = re.findall(r"\w+", text.replace("\\n", " ")) if re.search(_OPAQUE, text) else ()
        names = {*_evaluated(statement), *words}
        texts = [] if self._names[index].definitions else [text]
        pending = [name for name in names if re.search(rf"\b{name}{suffix}", text)]
        for name in pending:
            if name in self.assigned and not _is_transparent(self._live.get(name)):
                last = self.assigned[name][-1]
                if re.search(r"\b(def|lambda)\b", source := self._statements[last][1]):
                    texts.append(source)
                    names |= self._names[last].reads | {*re.findall(r"global (\w+)", source)}
                pending += self._names[last].reads.difference(pending)
        return texts, names

    def _changes(self, index: int, name: str) -> bool:
        """Return whether a statement visibly changes an object, also in a function it calls."""
        texts, names = self._runs(index, r"\(")
        if name not in names or self._names[index].definitions:
            return False
        texts = [re.sub(r"\.(add|set)_(?!index|axis|\w+fix)\w+\(", ".update(", t) for t in texts]
        return changes(texts, name, self._live.get(name))

    def _may_change(self, index: int, name: str) -> bool:
        """Return whether a statement uses an object, unless it is known only to read it."""
        value, text = self._live.get(name), self._statements[index][1]
        texts, names = self._runs(index)
        if name not in names or re.fullmatch(r"(print|display|len)\(\w+\)|\w+", text):
            return False
        items = value if isinstance(value, list | tuple) else [value]
        if not all(
            _is_transparent(x) or isinstance(x, type | FunctionType | Number) for x in items
        ):
            return True
        aliases = set() if text.endswith(")") else self._names[index].writes
        is_aliased = any(aliases & later.changes for later in self._names[index:])
        return is_aliased or bool(re.search(_OPAQUE, str(texts))) or changes(texts, name, value)


def _is_transparent(value: object) -> bool:
    return bool(_TRANSPARENT.search(str(type(value).__mro__)))


def _evaluated(node: ast.AST) -> Iterator[str]:
    """Yield the names that a statement uses outside function bodies."""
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
        if frame.f_globals is namespace and frame.f_code.co_name.startswith(("<module>", "<cell "))
    }
    shell = namespace.get("get_ipython", lambda: None)()
    errors = getattr(getattr(shell, "history_manager", None), "exceptions", {})
    for number, cell in enumerate(cells):
        last = running.get(cell.strip()) if number == len(cells) - 1 else None
        frames = rf"(?:In\[{number}\].*?line |input-{number}-\w+>:)(\d+)"
        if failed := re.findall(frames, str(errors.get(number))):
            last = max(map(int, failed)) - 1
        with suppress(SyntaxError):  # it did not run
            for statement in ast.parse(cell).body:
                end = (statement.end_lineno or 0) + (not failed and hasattr(statement, "body"))
                if last is None or end <= last:
                    first = getattr(statement, "decorator_list", [])
                    text = "".join(f"@{ast.get_source_segment(cell, each)}\n" for each in first)
                    text += ast.get_source_segment(cell, statement) or ""
                    names_of(text, 0)  # the parser accepts more than the compiler
                    yield statement, text
