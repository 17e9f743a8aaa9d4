"""Calls that read as in pandas or polars, but give another result.

``rank()`` descends by default, so Python code that does not state a direction gets a warning. The
formula ``replace(n, 0, 1)`` replaces digits, unlike ``col("n").replace(0, 1)``. Stored formulas
keep both meanings, and generated code spells them out.
"""

import ast
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from vgd_kernel.features.tables.columns import Column, expression_of, formula_of
from vgd_kernel.features.tables.formulas.parser import Syntax, parse
from vgd_kernel.features.tables.sugar.formulas import read_formula, respelled
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.builder.parameters import Fields
from vgd_kernel.toolkit.builder.symbols import Symbol, literal

WINDOW_RANKS = ("rank", "dense rank", "row number")
"""The functions of *window* whose names do not say that the largest value comes first."""

_NO_DIRECTION = (
    "{call} has no direction, so it gives 1 to the largest value, unlike pandas, polars and SQL. "
    "Add {descending} to keep that, or {ascending} to give 1 to the smallest."
)
_IN_PYTHON = {"descending": "descending=True", "ascending": "descending=False"}
_IN_FORMULA = {"descending": "descending: true", "ascending": "descending: false"}


def rank_warnings(type: str, arguments: Fields) -> list[str]:
    """Return a warning for each rank without a direction in the bound arguments of a step."""
    warnings = list(_in_value(arguments))
    if isinstance(formula := arguments.get("expression"), str):
        warnings += _in_formula(formula)
    function, column = arguments.get("function", "rank"), arguments.get("column", "")
    has_column = isinstance(column, Column) or (isinstance(column, str) and column != "")
    is_ranked = type == "window" and str(function).lower() in WINDOW_RANKS and has_column
    if is_ranked and "descending" not in arguments:
        call = f"window({literal(function)}, {literal(column)})"
        warnings.append(_NO_DIRECTION.format(call=call, **_IN_PYTHON))
    return list(dict.fromkeys(warnings))


def _in_value(value: Any) -> Iterator[str]:
    if isinstance(value, Mapping | list | tuple):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _in_value(item)
    elif isinstance(value, Symbol) and "rank" in repr(value).lower():
        # Both spellings give the same formula, so only the expression's code tells them apart.
        with suppress(SyntaxError, RecursionError):
            yield from _in_code(repr(value))


def _in_code(code: str) -> Iterator[str]:
    for node in ast.walk(ast.parse(code)):
        match node:
            case ast.Call(ast.Attribute(_, "rank"), _, keywords):
                if all(each.arg != "descending" for each in keywords):
                    call = ast.get_source_segment(code, node)
                    yield _NO_DIRECTION.format(call=call, **_IN_PYTHON)
            case ast.Call(ast.Attribute(_, "formula"), [ast.Constant(str(formula))]):
                yield from _in_formula(formula)


def _in_formula(formula: str) -> list[str]:
    calls = (formula[slice(*rank.span)] for rank in _undirected_ranks(formula) if rank.span)
    return [_NO_DIRECTION.format(call=call, **_IN_FORMULA) for call in calls]


def _calls(formula: str, name: str) -> list[Syntax]:
    if name in formula.lower():
        with suppress(FlowError):  # the step reports it
            return [call for call in parse(formula).find("call") if call.value == name]
    return []


def _undirected_ranks(formula: str) -> list[Syntax]:
    return [
        rank
        for rank in _calls(formula, "rank")
        if ("keyword", "descending") not in ((part.form, part.value) for part in rank.parts)
    ]


def restated(fields: Fields) -> dict[str, Any]:
    """Return a step's fields with the same formulas, in spellings whose code is unambiguous."""

    def value_of(key: str, value: Any) -> Any:
        if isinstance(value, list):
            return [restated(row) if isinstance(row, dict) else row for row in value]
        is_formula = isinstance(value, str) and key.lower().endswith("expression")
        return _with_directions(_with_quoted_digits(value)) if is_formula else value

    return {key: value_of(key, value) for key, value in fields.items()}


def _with_quoted_digits(formula: str) -> str:
    """Return ``replace(n, "0", "1")`` for ``replace(n, 0, 1)``."""
    edits = []
    for argument in (each for call in _calls(formula, "replace") for each in call.parts[1:]):
        if argument.span and not any(argument.find("column")) and not any(argument.find("call")):
            value = None if argument.form == "keyword" else expression_of(argument)
            if isinstance(value, int | float):
                edits.append((*argument.span, formula_of(str(value))))
    return respelled(_edited(formula, edits)) if edits else formula


def _with_directions(formula: str) -> str:
    """State the direction of each rank, unless the formula becomes an expression, which does."""
    ends = [rank.span[1] - 1 for rank in _undirected_ranks(formula) if rank.span and rank.parts]
    if not ends:
        return formula
    if isinstance(read_formula({"expression": respelled(formula)}), Column):
        return respelled(formula)
    return _edited(formula, [(end, end, ", descending: true") for end in ends])


def _edited(text: str, edits: list[tuple[int, int, str]]) -> str:
    for start, end, new in sorted(edits, reverse=True):
        text = text[:start] + new + text[end:]
    return text
