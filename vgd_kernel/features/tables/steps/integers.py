"""Protects generated integer arithmetic from overflow, which pandas does not report.

Small types are widened to 64 bits. Where even these do not hold a result, the code calculates in
floats, as a spreadsheet does, and a warning says so. A bound on the values spares most tables the
exact check, which calculates both ways.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.model import UNDEFINED

LARGEST = 2**63 - 1

_ROUNDING = 2**62
"""Wrapping around changes a result by 2^64 or more; floats of that size are off by far less."""


def magnitude(cells: Any) -> int:
    """Return the largest absolute value of an integer column or scalar; 0 for other types."""
    import numpy as np

    if isinstance(cells, int | np.integer):
        return abs(int(cells))
    if not _are_integers(cells) or not cells.count():
        return 0
    return max(int(cells.max()), -int(cells.min()))


def operand(scope: Scope, value: Value, *, keeps_arrow: bool = False) -> Value:
    """Convert a value to a numeric type that is safe for arithmetic.

    Args:
        scope: Its table may get a warning.
        keeps_arrow: Preserve Arrow integers; pandas cannot ``cumsum`` them once converted.

    Raises:
        FieldError: The value is not a number.
    """
    number = scope.to("number", value)
    if scope.table.frame is None or number.is_whole is not None:
        return number
    if number.constant is not UNDEFINED:
        return replace(number, is_whole=isinstance(number.constant, int))
    cells = _cells(scope.table, number.code)
    dtype, is_whole = getattr(cells, "dtype", None), _are_integers(cells)
    if dtype is None or dtype.name in ("int64", "Int64"):
        return replace(number, is_whole=is_whole)
    if dtype.kind == "u" and magnitude(cells) > LARGEST:
        _warn(scope.table, "The expression")
        return _as_floats(number)
    if keeps_arrow and is_whole and dtype.name.endswith("[pyarrow]"):
        wide = "int64[pyarrow]"
    elif is_whole:
        is_numpy = hasattr(dtype, "byteorder")
        wide = "int64" if is_numpy else "Int64"  # other types may have missing values
    elif dtype.kind == "f" and dtype.name.endswith("[pyarrow]"):  # Arrow's floats have no %
        wide = "float64"
    else:
        return replace(number, is_whole=False)
    code = f"{number.within()}.astype({literal(wide)})"
    return Value(code, "number", is_single=number.is_single, is_whole=is_whole, span=number.span)


def unsigned_division(scope: Scope, left: Value, sign: str, right: Value) -> Value | None:
    """Return the exact // or % of uint64 by a constant that makes it fit int64; else None."""
    frame, divisor = scope.table.frame, right.constant
    smallest = 2 if sign == "//" else 1  # a quotient fits only if it is at least halved
    if frame is None or type(divisor) is not int or not smallest <= divisor <= LARGEST:
        return None
    if left.kind != "number" or left.is_single or left.is_whole is not None:
        return None
    dtype = str(getattr(_cells(scope.table, left.code), "dtype", ""))
    if not dtype.lower().startswith("uint64"):
        return None
    own, signed = ("uint64", "int64") if dtype == "uint64" else ("UInt64", "Int64")
    code = f'({left.within()}.astype("{own}") {sign} {divisor}).astype("{signed}")'
    return Value(code, "number", is_whole=True)


def bound_of(scope: Scope, number: Value) -> int:
    """Return an upper bound of an integer operand's absolute values."""
    return magnitude(_cells(scope.table, number.code)) if number.bound is None else number.bound


def fitting(scope: Scope, number: Value, bound: int, write: Callable[[Value], str]) -> Value:
    """Return an integer operand unchanged, or as floats if the result would overflow.

    Args:
        scope: Its table gets the warning.
        number: The result of `operand`.
        bound: An upper bound of the result.
        write: Generates the result's code from the operand.
    """
    if bound <= LARGEST or not _overflows(scope.table, write(number), write(_as_floats(number))):
        return number
    _warn(scope.table, "The expression")
    return _as_floats(number)


def warn_if_rounded(table: Table, result: str, before: Any, name: str) -> None:
    """Warn if the sums of the integers in ``before[name]`` have become floats."""
    if table.frame is None or table.frame[result].dtype.kind != "f":
        return
    if before[name].dtype.kind != "f" and _are_integers(functions()["parse_numbers"](before[name])):
        _warn(table, f'The sum of "{name}"')


def warn_if_sums_are_rounded(table: Table, numbers: str, sums: str) -> None:
    """Warn if integer sums overflow and become floats. Both arguments are pandas code."""
    if table.frame is None or magnitude(_cells(table, numbers)) * len(table.frame) <= LARGEST:
        return
    if _cells(table, sums).dtype.kind == "f":
        _warn(table, "The expression")


def _cells(table: Table, code: str) -> Any:
    return evaluate(code, {table.name: table.frame})


def _are_integers(cells: Any) -> bool:
    dtype = getattr(cells, "dtype", None)
    return isinstance(cells, int) or getattr(dtype, "kind", "") in ("i", "u")


def _as_floats(number: Value) -> Value:
    if number.constant is not UNDEFINED:
        return replace(constant(float(number.constant)), is_whole=False)
    code = f"float({number.code})" if number.is_single else f'{number.within()}.astype("float64")'
    return Value(code, "number", is_single=number.is_single, is_whole=False, span=number.span)


def _overflows(table: Table, in_integers: str, in_floats: str) -> bool:
    import pandas as pd

    try:
        results = [_cells(table, code) for code in (in_integers, in_floats)]
    except OverflowError, ValueError:  # Arrow raises on overflow
        return True
    if isinstance(results[0], int) and abs(results[0]) > LARGEST:  # too large for any column
        return True
    exact, rough = (pd.Series(result).astype("float64") for result in results)
    return bool(((exact - rough).abs() > _ROUNDING).any())


def _warn(table: Table, subject: str) -> None:
    table.warn(
        f"{subject} produces integers larger than 9.2e18, which cannot be stored exactly. They "
        "are rounded to about 15 digits."
    )
