"""Builds a flow from a cell of Python functions, wired by name: ``%%flow NAME``.

    %%flow weather
    import statistics

    def mean(readings):
        return statistics.mean(readings)

    def spread(readings):
        return max(readings) - min(readings)

    def calm(mean, spread, most=0.2):
        return spread < most * mean

Each function becomes a ``python`` node. A parameter named after another function receives that
function's result for the same message (``None`` sends nothing), and one with a default keeps it.
The others are flow inputs: the payload, or its values by name if there are several. A function of
``msg`` receives the entire message from the function above it and returns a message. Definitions
from other cells that a function uses are copied into its node.
"""

from __future__ import annotations

import ast
import textwrap
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.notebook.dependencies import Dependencies, used_by

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow

START, RESULT = "start", "result"
"""The names of the input node and of the node that shows the result."""

MAX_WAITING = 1000
"""The number of incomplete messages that a function with several sources buffers."""


WHOLE = "msg"
"""Name of the parameter that gets the whole message."""

HANDLE = "handle"
"""The name of the handler function in a ``python`` node's code."""

Def = ast.FunctionDef | ast.AsyncFunctionDef
Imported = ast.Import | ast.ImportFrom


@dataclass(frozen=True, slots=True)
class CellFunction:
    """One function of a cell.

    Attributes:
        source: Its source, preceded by its dependencies.
        waits: Whether it is async.
        many: Whether it is a generator.
        whole: Whether it takes the entire message.
        results: The parameters that are named after other functions of the cell.
        inputs: The parameters that nothing in the cell supplies.
    """

    name: str
    source: str
    waits: bool
    many: bool
    whole: bool
    results: tuple[str, ...]
    inputs: tuple[str, ...]


def read_functions(source: str, notebook: Mapping[str, Any] | None = None) -> list[CellFunction]:
    """Return the functions of a cell in dependency order.

    A helper that others call, and whose result none of them takes, is inlined into its callers.

    Args:
        notebook: The notebook's namespace, from which dependencies are copied.

    Raises:
        FlowSyntaxError: The cell is not Python, holds more than functions and imports, has a
            signature that cannot be a node, or has a dependency cycle.
        FunctionCodeError: A function uses a value that cannot be written as code.
    """
    try:
        body = ast.parse(source).body
    except SyntaxError as error:
        raise FlowSyntaxError(
            f"Syntax error on line {error.lineno} of the cell: {error.msg}. Fix the line."
        ) from None
    for item in body:
        if not isinstance(item, Def | Imported):
            raise FlowSyntaxError(
                f"Line {item.lineno} of the cell is not a function definition or an import. Pass "
                "values as parameter defaults, and move other code to another cell."
            )
    functions = [item for item in body if isinstance(item, Def)]
    names = [function.name for function in functions]
    if not names or len(set(names)) < len(names) or HANDLE in names:
        raise FlowSyntaxError(
            f"The cell must define one or more functions with unique names other than {HANDLE}; "
            f"each becomes a node. Found: {', '.join(names) or 'none'}."
        )
    imports = [item for item in body if isinstance(item, Imported)]
    texts = {
        (each.asname or each.name).partition(".")[0]: ast.unparse(item)
        for item in imports
        for each in item.names
    }
    texts |= {function.name: _text(function, source) for function in functions}
    parsed = [_read(function, names, texts, notebook or {}) for function in functions]
    taken = {name for each in parsed for name in each.results}
    called = {
        name for each in names for name in used_by(texts[each]) & set(names) if name != each
    } - taken
    return _in_order([each for each in parsed if each.name not in called] or parsed)


def _text(function: Def, source: str) -> str:
    return ast.get_source_segment(source, function) or ""


def _read(
    function: Def, names: Sequence[str], texts: Mapping[str, str], notebook: Mapping[str, Any]
) -> CellFunction:
    arguments = function.args
    plain = len(arguments.args) - len(arguments.defaults)
    without = arguments.args[:plain], arguments.args[plain:]
    required, optional = ([each.arg for each in some] for some in without)
    for each, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
        (required if default is None else optional).append(each.arg)
    if (
        *arguments.posonlyargs, arguments.vararg, arguments.kwarg, *function.decorator_list
    ) != (None, None) or (WHOLE in required and len(required) > 1):  # fmt: skip
        raise FlowSyntaxError(
            f"Line {function.lineno}: def {function.name}({ast.unparse(arguments)}) cannot be "
            "used as a node. Use an undecorated function that takes named parameters, or only msg."
        )
    text = texts[function.name]
    needed = Dependencies(function.name, known=(function.name,), sources=texts)
    needed.take_for(text, notebook)
    above = needed.text()
    return CellFunction(
        name=function.name,
        source=f"{above}\n\n\n{text}" if above else text,
        waits=isinstance(function, ast.AsyncFunctionDef),
        many=_yields(function),
        whole=required == [WHOLE],
        results=tuple(n for n in (*required, *optional) if n in names and n != function.name),
        inputs=tuple(n for n in required if n not in (*names, WHOLE)),
    )


def _yields(function: ast.AST) -> bool:
    """Return whether a function is a generator; those that it defines do not count."""
    return any(
        isinstance(child, ast.Yield | ast.YieldFrom)
        or (not isinstance(child, Def | ast.Lambda) and _yields(child))
        for child in ast.iter_child_nodes(function)
    )


def _in_order(functions: Sequence[CellFunction]) -> list[CellFunction]:
    left, ordered = list(functions), list[CellFunction]()
    while left:
        done = {function.name for function in ordered}
        ready = next((each for each in left if done.issuperset(each.results)), None)
        if ready is None:
            raise FlowSyntaxError(
                f"The functions {', '.join(each.name for each in left)} depend on each other's "
                "results, so none can start. Rename a parameter to break the cycle."
            )
        left.remove(ready)
        ordered.append(ready)
    return ordered


def flow_of_cell(flow: Flow, source: str, notebook: Mapping[str, Any] | None = None) -> Flow:
    """Add a node for each function of a cell to an empty flow, and return the flow.

    Args:
        flow: The flow. Its name is also its variable's name.
        notebook: The notebook's namespace, for the functions to use.

    Raises:
        FlowSyntaxError: The name is not an identifier, or see `read_functions`.
        FunctionCodeError: A function uses a value that cannot be written as code.
    """
    name = flow.name
    if not name.isidentifier():
        raise FlowSyntaxError(
            f"{name!r} is not a valid Python identifier. For example, use: %%flow cleaning"
        )
    functions = read_functions(source, notebook)
    inputs = sorted({each for function in functions for each in function.inputs})
    sources = _sources(functions)
    used = {each for some in sources.values() for each in some}
    nodes = {START: flow.add("inject", name=START)}
    for function in functions:
        code = code_of(
            function, inputs, joined=len(sources[function.name]) > 1, named=function.name in used
        )
        nodes[function.name] = flow.add("python", name=function.name, code=code)
        for one in sources[function.name]:
            nodes[one] >> nodes[function.name]
    ends = [function.name for function in functions if function.name not in used]
    for end in ends:
        shown = RESULT if len(ends) == 1 else f"{end} {RESULT}"
        nodes[end] >> flow.add("debug", name=shown)
    return flow


def _sources(functions: Sequence[CellFunction]) -> dict[str, list[str]]:
    """Return by name the nodes that a function gets messages from."""
    sources, above = dict[str, list[str]](), START
    for function in functions:
        if function.whole:
            sources[function.name] = [above]
        elif function.inputs or not function.results:
            sources[function.name] = [START, *function.results]
        else:
            sources[function.name] = list(function.results)
        above = function.name
    return sources


def code_of(function: CellFunction, inputs: Sequence[str], *, joined: bool, named: bool) -> str:
    """Return the node code for a function.

    Args:
        inputs: All inputs of the flow.
        joined: Its arguments arrive separately, over several wires.
        named: Other functions take its result, and identify it by its topic.
    """
    if function.whole:
        body = [f"msg = {_call(function, WHOLE)}"]
        if named:
            body += ["if msg is not None:", f'    msg["topic"] = "{function.name}"']
    else:
        values = 'msg["payload"]' if not joined else "found"
        alone = not joined and (function.results or len(inputs) == 1)
        arguments = ", ".join(
            f"{each}={values}" if alone else f'{each}={values}["{each}"]'
            for each in (*function.results, *function.inputs)
        )
        body = _joining(function, inputs) if joined else []
        body += [f"value = {_call(function, arguments)}", "if value is None:", "    return None"]
        body += [f'msg |= {{"payload": value, "topic": "{function.name}"}}']
    head = f"def {HANDLE}({WHOLE}):"
    if function.waits:
        head = f"async {head}"
    lines = textwrap.indent("\n".join([*body, f"return {WHOLE}"]), "    ")
    return f"{function.source}\n\n\n{head}\n{lines}\n"


def _call(function: CellFunction, arguments: str) -> str:
    call = f"{function.name}({arguments})"
    if function.many:
        return f"[value async for value in {call}]" if function.waits else f"list({call})"
    return f"await {call}" if function.waits else call


def _joining(function: CellFunction, inputs: Sequence[str]) -> list[str]:
    """Return code that buffers values until all arguments for one message have arrived."""
    keys = ", ".join(f'"{each}"' for each in (*function.results, *function.inputs))
    results = 'found[msg["topic"]] = msg["payload"]'
    begins = f'found["{inputs[0]}"] = msg["payload"]' if len(inputs) == 1 else (
        'found |= msg["payload"]'
    )  # fmt: skip
    choice = [f'if msg.get("topic") in {list(function.results)}:', f"    {results}"]
    choice += ["else:", f"    {begins}"]
    return [
        'found = state.setdefault(msg["_msgid"], {})',
        *(choice if function.inputs else [results]),
        f"if not found.keys() >= {{{keys}}}:",
        f"    if len(state) > {MAX_WAITING}:",
        "        state.pop(next(iter(state)))",
        "    return None",
        'state.pop(msg["_msgid"])',
    ]
