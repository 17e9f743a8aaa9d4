"""A restricted interpreter for the pandas expressions that table steps generate.

A flow runs the same code that ``flow.to_python()`` prints, except for the helpers that
`_callables` replaces: ``integer_math``, ``expect_decimal``, ``expect_filled``, ``expect_format``,
``expect_negatable``, ``expect_one_unit``, ``expect_text`` and ``expect_values``. In a script, they
raise an error for data that the exported code would get wrong. A run skips them, because the step
checks each table while it writes its code.

User input appears in the code only as literals. Even so, it is not passed to ``eval``: the
interpreter supports only calls, operators and the attributes listed here, none of which reaches a
file or module.
"""

import ast
import operator
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache
from typing import Any, NamedTuple

from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.code_tree import tree_of
from vgd_kernel.model.errors import PlatformError

_ATTRIBUTES = frozenset(
    """
    DataFrame NaT Series Timestamp Timedelta concat to_datetime to_numeric to_timedelta
    arccos arcsin arctan arctan2 degrees radians
    cos exp float16 float32 inf log log1p log10 nan sin sqrt tan where
    abs agg any assign astype bfill columns count cumsum drop drop_duplicates
    dropna duplicated ffill fillna groupby head index interpolate isin isna mask max mean
    median melt merge min nunique rename rename_axis replace reset_index
    round sample set_axis first last shift size sort_values std sum tail take
    T set_index to_frame unstack
    str casefold contains endswith extract get len lower slice split startswith strip title upper
    zfill total_seconds
    dt day day_name day_of_week hour isocalendar minute month month_name normalize now quarter
    day_of_year days_in_month second
    start_time strftime time to_period tz_convert tz_localize week year
    """.split()  # noqa: SIM905 - a list would take a line for each
)
_BUILTINS = {"float": float, "len": len, "list": list, "min": min}
_OPERATORS: dict[type[ast.AST], Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul,
    ast.Div: operator.truediv, ast.FloorDiv: operator.floordiv, ast.Mod: operator.mod,
    ast.Pow: operator.pow, ast.BitAnd: operator.and_, ast.BitOr: operator.or_,
    ast.USub: operator.neg, ast.Invert: operator.invert, ast.Eq: operator.eq,
    ast.NotEq: operator.ne, ast.Lt: operator.lt, ast.LtE: operator.le, ast.Gt: operator.gt,
    ast.GtE: operator.ge,
}  # fmt: skip

_Results = dict[tuple[Any, ...], tuple[Any, Mapping[str, Any]]]
"""Cached results of helper calls. Each holds its tables too, because its key has their ``id``."""

_results: ContextVar[_Results | None] = ContextVar("results", default=None)


@contextmanager
def remembering() -> Iterator[Callable[[], None]]:
    """Let `evaluate` reuse the columns that helpers return, and yield a function to forget them.

    A step's checks evaluate parts of the code that the step then runs as a whole.
    """
    results: _Results = {}
    token = _results.set(results)
    try:
        yield results.clear
    finally:
        _results.reset(token)


class _Scope(NamedTuple):
    """The environment in which an expression is evaluated.

    Attributes:
        source: The expression in UTF-8, in which the syntax tree counts its offsets.
        results: None if no results are reused.
        is_argument: The part being evaluated is an argument of a helper. Its result is not
            cached, which saves memory.
    """

    names: Mapping[str, Any]
    tables: Mapping[str, Any]
    source: bytes
    results: _Results | None
    is_argument: bool = False


def evaluate(code: str, tables: Mapping[str, Any]) -> Any:
    """Evaluate an expression over ``pd``, ``np`` and table variables.

    Raises:
        PlatformError: The expression uses unsupported syntax or names.
        Exception: Any error from pandas.
    """
    import numpy as np
    import pandas as pd

    names = {"pd": pd, "np": np, **_callables(), **tables}
    results = None if "\n" in code else _results.get()  # offsets count from the start of a line
    with np.errstate(all="ignore"):  # the root of a negative number is silently NaN
        return _value(tree_of(code), _Scope(names, dict(tables), code.encode(), results))


@lru_cache(maxsize=1)
def _callables() -> dict[str, Any]:
    """Return what code may call. Guards for exported scripts are skipped: the step has checked."""
    helpers = functions()
    unguarded = {
        "integer_math": helpers["apply_operator"],
        "expect_decimal": lambda texts, decimal: texts,
        "expect_filled": lambda values, is_required: values,
        "expect_format": lambda texts, format, unread: texts,
        "expect_negatable": lambda values: values,
        "expect_one_unit": lambda texts: texts,
        "expect_values": lambda values, kind="", where=True: values,
        "expect_text": lambda values, numeric: values,
    }
    return {**_BUILTINS, **helpers, **unguarded}


def _value(node: ast.expr, scope: _Scope) -> Any:
    match node:
        case ast.Constant(constant):
            return constant
        case ast.Name(name) if name in scope.names:
            return scope.names[name]
        case ast.Name(name):
            with suppress(KeyError):
                return functions()[name]  # a helper whose module is imported on first use
        case ast.Attribute(owner, attribute) if attribute in _ATTRIBUTES:
            return getattr(_value(owner, scope), attribute)
        case ast.Subscript(owner, key):
            return _value(owner, scope)[_value(key, scope)]
        case ast.Call(ast.Name()) if scope.results is not None:
            return _remembered_call(node, scope, scope.results)
        case ast.Call():
            return _call(node, scope)
        case ast.BinOp(left, sign, right) | ast.Compare(left, [sign], [right]):
            return _OPERATORS[type(sign)](_value(left, scope), _value(right, scope))
        case ast.UnaryOp(prefix, operand):
            return _OPERATORS[type(prefix)](_value(operand, scope))
        case ast.List(items):
            return [_value(item, scope) for item in items]
        case ast.Tuple(items):
            return tuple(_value(item, scope) for item in items)
        case ast.Dict(keys, items):
            pairs = zip(keys, items, strict=True)
            return {_value(key, scope): _value(item, scope) for key, item in pairs if key}
    raise PlatformError(
        f"A table step generated {ast.unparse(node)}, which is not allowed in steps. "
        f"See the syntax and the attributes in {__name__}."
    )


def _call(node: ast.Call, scope: _Scope) -> Any:
    named: dict[str, Any] = {}
    for keyword in node.keywords:
        value = _value(keyword.value, scope)
        if keyword.arg:
            named[keyword.arg] = value
        else:  # **{...}
            named |= value
    function = _value(node.func, scope)
    arguments = [_value(item, scope) for item in node.args]
    return function(*arguments, **named)


def _remembered_call(node: ast.Call, scope: _Scope, results: _Results) -> Any:
    text = scope.source[node.col_offset : node.end_col_offset]
    key = text, *scope.tables, *map(id, scope.tables.values())
    if key not in results:
        value = _call(node, scope._replace(is_argument=True))
        if scope.is_argument or not isinstance(value, scope.names["pd"].Series):
            return value
        results[key] = value, scope.tables
    return results[key][0].copy(deep=False)  # a caller may set its name or its index
