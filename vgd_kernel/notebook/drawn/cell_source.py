"""Writes canvas changes into the source code of the flow's cell.

Simple changes are edited in place, so comments and layout are preserved. Each result is verified by
replaying it (`cell_replay`). If that fails, values are computed or there are many changes, one
line that loads the flow from a file is added after the code that builds it.
"""

from __future__ import annotations

import ast
from collections.abc import Container, Iterator, Sequence
from itertools import chain, count

from vgd_kernel.model import Registry
from vgd_kernel.model.builder.symbols import literal
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.cell_flow import flow_of_cell
from vgd_kernel.notebook.drawn.cell_analysis import Builders, names_of, stored_names
from vgd_kernel.notebook.drawn.cell_edits import edits_towards
from vgd_kernel.notebook.drawn.cell_replay import Computed, NewFlow, UnreadableError, read_cell
from vgd_kernel.notebook.drawn.cell_text import CellText, Edit

_MAGIC = "%%flow"

_ROUNDS = 4
"""Positioning a node shifts auto-placed neighbors, which are positioned in the next round."""

_MAX_LINES = 16
"""The most lines that are added to a cell. Larger changes go into a file."""


def rewritten_cell(
    source: str,
    code: Sequence[Entry],
    drawn: Sequence[Entry],
    *,
    flow: str,
    file: str,
    new_flow: NewFlow,
    variables: Sequence[str] = (),
    taken: Container[str] = (),
) -> tuple[str, bool]:
    """Return the source of a cell that builds the flow as shown on the canvas.

    Args:
        source: The current source.
        code: The entries that it builds.
        drawn: The entries that it should build.
        flow: The flow's name.
        file: The name of the flow file that it may load.
        new_flow: Creates the scratch flows for replaying the cell.
        variables: The notebook variables that hold the flow, if another cell created it.
        taken: The notebook variables that an import in the cell must not shadow.

    Returns:
        The source, and whether it loads ``file``, to which the caller must then write the flow.
    """
    if source.lstrip().startswith(_MAGIC):
        return rewritten_functions(source, code, drawn, file=file, new_flow=new_flow)
    try:
        return _edited(CellText(source), code, drawn, flow, new_flow, taken), False
    except (UnreadableError, SyntaxError):
        registry = new_flow(flow).registry
        return with_load_line(
            source, flow=flow, file=file, registry=registry, variables=variables
        ), True


def _edited(
    text: CellText,
    code: Sequence[Entry],
    drawn: Sequence[Entry],
    flow: str,
    new_flow: NewFlow,
    taken: Container[str],
) -> str:
    """Return the source with small, verified edits.

    Raises:
        UnreadableError: There are none.
    """
    computed = Computed(code)
    reading = read_cell(text, flow, computed, new_flow)
    if differences(reading.flow, code):
        raise UnreadableError("the code is too complex to rewrite")
    computed.learns = False
    lines = len(text.tree.body)
    for _ in range(_ROUNDS):
        if not differences(reading.flow, drawn):
            return text.source
        text = CellText(text.edited(edits_towards(text, reading, drawn, taken)))
        reading = read_cell(text, flow, computed, new_flow)
        if len(text.tree.body) - lines > _MAX_LINES:
            raise UnreadableError("too many lines")
    raise UnreadableError("the edits do not reproduce the drawn flow")


def rewritten_functions(
    source: str, code: Sequence[Entry], drawn: Sequence[Entry], *, file: str, new_flow: NewFlow
) -> tuple[str, bool]:
    """Like `rewritten_cell`, for ``%%flow``: edit the functions, or name a file in line 1."""
    first, _, body = source.partition("\n")
    name, _, loaded = first.strip().removeprefix(_MAGIC).strip().partition(" ")
    if not loaded:
        text = CellText(body)
        functions = text.edited(_changed_functions(text, code, drawn))
        try:
            if not differences(flow_of_cell(new_flow(name), functions), drawn):
                return f"{first}\n{functions}", False
        except FlowError:
            pass  # the change cannot be expressed as the cell's functions
    return f"{_MAGIC} {name} {file}\n{body}", True


def _changed_functions(
    text: CellText, code: Sequence[Entry], drawn: Sequence[Entry]
) -> Iterator[Edit]:
    """Yield the edits of functions whose text alone was changed in the code of their nodes."""
    before = {entry["name"]: entry for entry in code if entry["type"] == "python"}
    after = {entry["id"]: entry for entry in drawn}
    for function in text.tree.body:
        if not isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        start, end = text.span(function)
        entry = before.get(function.name, {})
        old = str(entry.get("code", ""))
        new = str(after.get(entry.get("id"), {}).get("code", ""))
        above, written, below = old.partition(text.source[start:end])
        if written and new != old and new.startswith(above) and new.endswith(below):
            yield Edit(start, end, new[len(above) : len(new) - len(below)])


def with_load_line(
    source: str, *, flow: str, file: str, registry: Registry, variables: Sequence[str] = ()
) -> str:
    """Return a cell's source with a line, after the code that builds the flow, to load a file.

    The flow stays the same object, so later references to it or its nodes still work.

    Args:
        source: The cell.
        flow: Name of the flow.
        file: Name of the flow file.
        registry: Its node types.
        variables: Those of the notebook that hold the flow.
    """
    try:
        text = CellText(source)
    except SyntaxError:
        return _by_lines(source, (*variables, flow)[0], file)
    variable = _variable(text.tree, flow, variables)
    if not variable:
        return _of_expression(text, file)
    line = _line(variable, "Flow" if "Flow" in names_of(text.tree) else variable, file)
    last = _last_change(text.tree.body, variable, registry)
    for number, statement in enumerate(text.tree.body):
        if not _loads(statement, variable):
            continue
        if number == last and ast.unparse(statement) == ast.unparse(parse_python(line)):
            return source
        if edit := text.without(statement):  # what an older line loads is in the new file
            return with_load_line(
                text.edited([edit]), flow=flow, file=file, registry=registry, variables=variables
            )
    if source.startswith("%%"):
        last = max(last, 0)  # the first line is a magic of the whole cell
    return text.edited([text.below(last, [line])])


def _loads(statement: ast.stmt, variable: str) -> bool:
    """Return whether a statement is a load line that this module generated."""
    match statement:
        case ast.Expr(
            value=ast.Call(
                func=ast.Attribute(value=ast.Name(id=name), attr="replace"),
                args=[ast.Call(func=ast.Attribute(attr="load"), args=[ast.Constant()])],
            )
        ):
            return name == variable
    return False


def _line(variable: str, loader: str, file: str) -> str:
    return f"{variable}.replace({loader}.load({literal(file)}))"


def _by_lines(source: str, variable: str, file: str) -> str:
    """Put the line above the last one, which shows the flow, in a cell that cannot be read."""
    *above, last = source.rstrip().split("\n")
    variable = last.strip() if last.strip().isidentifier() else variable
    return "\n".join([*above, _line(variable, variable, file), last])


def _of_expression(text: CellText, file: str) -> str:
    """Load the file into the flow that the last expression gives, such as `build()`."""
    last = text.tree.body[-1] if text.tree.body else None
    if not isinstance(last, ast.Expr):
        return text.edited([text.below(len(text.tree.body) - 1, [_line("flow", "flow", file)])])
    names = chain(["drawn"], map("drawn_{}".format, count(2)))
    name = next(name for name in names if name not in names_of(text.tree))
    start, end = text.span(last)
    below = f"\n{_line(name, name, file)}\n{name}"
    return text.edited([Edit(start, start, f"{name} = "), Edit(end, end, below)])


def _variable(tree: ast.Module, flow: str, variables: Sequence[str]) -> str:
    """Return the variable of the flow: made here, or in another cell, or shown last."""
    for statement in reversed(tree.body):
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Call(func=callee, args=args)):
                called = callee.id if isinstance(callee, ast.Name) else getattr(callee, "attr", "")
                names = [each.value for each in args if isinstance(each, ast.Constant)]
                if called == "Flow" and names == [flow] * bool(args):
                    return name
    if variables:
        return next((name for name in variables if name in names_of(tree)), variables[0])
    match tree.body[-1] if tree.body else None:
        case ast.Expr(value=ast.Name(id=name)):
            return name
        case ast.Expr(value=ast.Attribute(value=ast.Name(id=name), attr="canvas")):
            return name
        case ast.Expr(value=ast.Call(func=ast.Name(id="display"), args=[ast.Name(id=name)])):
            return name
    return ""


def _last_change(body: Sequence[ast.stmt], variable: str, registry: Registry) -> int:
    """Return the number of the last statement that may build the flow; -1: none does."""
    stored = {name for statement in body for name in stored_names(statement)}
    elsewhere = {name for statement in body for name in names_of(statement)} - stored
    # what other cells made may be nodes of a flow that other cells made
    builders, last = Builders(registry, [variable], () if variable in stored else elsewhere), -1
    for number, statement in enumerate(body):
        is_made = isinstance(statement, ast.Assign) and any(
            isinstance(target, ast.Name) and target.id == variable for target in statement.targets
        )
        if builders.follow(statement) or is_made:
            last = number
    return last
