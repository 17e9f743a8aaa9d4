"""One line in a cell that loads its flow from a file, below the code that builds it.

The flow stays the same object, so later lines and cells that hold it, or its nodes, still work.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from itertools import chain, count

from vgd_kernel.model import Registry
from vgd_kernel.model.builder.symbols import literal
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.notebook.drawn.cell_building import Builders, names_of, stored_names
from vgd_kernel.notebook.drawn.cell_text import CellText, Edit


def loading(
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
            return loading(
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
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Call(func=made, args=args)):
                called = made.id if isinstance(made, ast.Name) else getattr(made, "attr", "")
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
