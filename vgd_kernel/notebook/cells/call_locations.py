"""Locates the flow-building calls that were recorded during a cell's run in that cell's text.

It also records the values of the arguments that a replay cannot evaluate.

IPython runs a transformed cell, so line numbers mean nothing in the user's text. A call is found by
the ordinal of its statement, and by its ordinal in that statement's tree.

A *chain statement* consists only of building calls and their arguments. Its calls are marked one by
one, so that it can be edited and interpreted. Any other statement, such as a loop or the call of a
helper function, is *opaque*: it has one mark, and is replayed from the record.
"""

import ast
from collections.abc import Container, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from types import CodeType
from typing import Any

from vgd_kernel.notebook.cells.argument_values import (
    EVALUATION_ERRORS,
    Values,
    is_same_value,
    key_of,
    operands,
)
from vgd_kernel.notebook.cells.recorder import Call, Execution
from vgd_kernel.notebook.cells.text import CellText, Mark
from vgd_kernel.notebook.node_ref import Gathered
from vgd_kernel.toolkit.builder.symbols import NodeId, Symbol, literal

FUNCTIONS_MAGIC = "%%flow"

GATHERING = ("gather", "after")
"""The methods of a flow that return `Gathered`. They build nothing, so they are not recorded."""


class _OpaqueError(Exception):
    """The statement is not a chain statement."""


def read_cell(execution: Execution) -> CellText:
    """Return the text that ran, with marks for its building calls.

    Raises:
        SyntaxError: The text does not correspond to what IPython ran.
    """
    from IPython.core.inputtransformer2 import TransformerManager

    source = execution.cell.source
    text = CellText.of(source)
    if is_functions_cell(text):
        return text.with_marks({text.body[0]: tuple(execution.calls)})
    statements = text.body
    if source.lstrip().startswith("%%"):  # the magic has run the rest as a cell
        source, statements = source.lstrip().partition("\n")[2], statements[1:]
    ran = ast.parse(TransformerManager().transform_cell(source)).body
    if len(ran) != len(statements):
        raise SyntaxError("IPython ran other statements than the cell shows")
    calls: dict[int, list[Call]] = {}
    for call in execution.calls:
        end = end_of(call.instruction)
        ends = ((each.end_lineno or 0, each.end_col_offset or 0) for each in ran)
        index = next((index for index, each in enumerate(ends) if end <= each), len(ran) - 1)
        calls.setdefault(index, []).append(call)
    marks: dict[ast.AST, Mark] = {}
    for index, own in calls.items():
        try:
            marks |= _chain_marks(statements[index], ran[index], own)
        except _OpaqueError:
            marks[statements[index]] = tuple(own)
    return text.with_marks(marks)


def is_functions_cell(text: CellText) -> bool:
    return text.source.lstrip().startswith(FUNCTIONS_MAGIC)


@lru_cache(maxsize=16)
def _positions(code: CodeType, _first_line: int, _file: str) -> list[tuple[int | None, ...]]:
    return list(code.co_positions())


def end_of(instruction: tuple[CodeType, int] | None) -> tuple[int, int]:
    """Return the line and column at which the expression of a recorded instruction ends."""
    assert instruction is not None, "it was recorded"
    code, offset = instruction
    _, line, _, column = _positions(code, code.co_firstlineno, code.co_filename)[offset // 2]
    return line or 0, column or 0


def _chain_marks(statement: ast.stmt, ran: ast.stmt, calls: Sequence[Call]) -> dict[ast.AST, Mark]:
    """Return the calls of a chain statement by their code, and record their arguments' values."""
    if not isinstance(statement, ast.Expr | ast.Assign | ast.AnnAssign) or not statement.value:
        raise _OpaqueError
    if any(not call.is_direct or call.is_opaque or call.is_literal for call in calls):
        raise _OpaqueError
    parts = list(zip(ast.walk(ran), ast.walk(statement), strict=False))
    if any(type(one) is not type(other) or type(one) is ast.NamedExpr for one, other in parts):
        raise _OpaqueError
    sites = {
        (_method(one), one.end_lineno, one.end_col_offset): other
        for one, other in parts
        if isinstance(one, ast.Call | ast.BinOp)
    }
    building = [call for call in calls if call.method != "[]"]
    marks = {sites.get((c.method, *end_of(c.instruction)), statement): c for c in building}
    if not building:
        match statement:
            case ast.Assign(value=ast.Subscript(value=ast.Name(), slice=ast.Constant())):
                return {}  # the replay evaluates it without a record
    if statement in marks or statement.value not in marks or len(marks) < len(building):
        raise _OpaqueError
    if any(call.method in ("Flow", "replace") for call in building):
        raise _OpaqueError
    for code, call in marks.items():
        _record_call_values(code, call, marks)
    return dict(marks)


def _method(code: ast.Call | ast.BinOp) -> str:
    if isinstance(code, ast.BinOp):
        return ">>" if isinstance(code.op, ast.RShift) else ""
    return code.func.attr if isinstance(code.func, ast.Attribute) else ""


def receiver_of(code: ast.AST) -> ast.expr:
    """Return what a method is called on, or the left side of ``>>``."""
    if isinstance(code, ast.BinOp):
        return code.left
    assert isinstance(code, ast.Call)
    assert isinstance(code.func, ast.Attribute)
    return code.func.value


def _record_call_values(code: ast.AST, call: Call, marks: Container[ast.AST]) -> None:
    known = call.known = dict(call.known)
    args = [code.right] if isinstance(code, ast.BinOp) else getattr(code, "args", [])
    keywords: list[ast.keyword] = getattr(code, "keywords", [])
    pairs = [(receiver_of(code), call.receiver)]
    stars = [at for at, each in enumerate(args) if isinstance(each, ast.Starred)]
    values = list(call.args)
    if len(stars) > 1 or sum(each.arg is None for each in keywords) > 1:
        raise _OpaqueError
    for at in stars:
        end = at + len(values) - len(args) + 1
        values[at:end] = [values[at:end]]
    pairs += [
        (each.value if isinstance(each, ast.Starred) else each, value)
        for each, value in zip(args, values, strict=True)
    ]
    named = {each.arg for each in keywords}
    rest = {name: value for name, value in call.kwargs.items() if name not in named}
    pairs += [(each.value, call.kwargs[each.arg] if each.arg else rest) for each in keywords]
    for expression, value in pairs:
        _record_values(expression, value, known, marks)


def _record_values(
    code: ast.expr, value: Any, known: dict[str, Any], marks: Container[ast.AST]
) -> None:
    """Record the values of an argument's smallest subexpressions that a replay cannot evaluate."""
    if code in marks:
        return
    match code:
        case ast.Subscript(value=owner, slice=ast.Constant()) if owner in marks:
            return
        case ast.Call(func=ast.Attribute(attr=method), args=items) if (
            method in GATHERING and isinstance(value, Gathered)
        ):
            nodes: Sequence[Any] = value._outputs()
        case ast.List(elts=items) | ast.Tuple(elts=items) if isinstance(value, list | tuple):
            nodes = value
        case _:
            items, nodes = [], [None]
    if len(items) == len(nodes) and not any(isinstance(each, ast.Starred) for each in items):
        for item, each in zip(items, nodes, strict=True):
            _record_values(item, each, known, marks)
        return
    if any(each in marks for each in ast.walk(code)):
        raise _OpaqueError
    if isinstance(value, NodeId | Gathered):
        known[key_of(code)] = value
    elif not _gives(code, value, known):
        with suppress(SyntaxError, *EVALUATION_ERRORS):
            written = literal(value) if isinstance(value, Symbol | dict) else "_"
            for part, other in operands(code, ast.parse(written, mode="eval").body) or ():
                _record_values(part, Values({}).of(other), known, marks)
        if not _gives(code, value, known):
            known[key_of(code)] = value


def _gives(code: ast.expr, value: Any, known: Mapping[str, Any]) -> bool:
    try:
        return is_same_value(Values(known).of(code), value)
    except EVALUATION_ERRORS:
        return False
