"""Converts the alternatives in a formula, such as the branches of ``if``, to a common type."""

import datetime
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formulas.values import Scope, Value, common_kind
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.columns import type_warnings, warn_of_floats
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Kind, Table, literal
from vgd_kernel.model import UNDEFINED
from vgd_kernel.toolkit.units.times import zone_name


def _in_one_kind(
    scope: Scope, values: Sequence[Value], kind: Kind | None
) -> tuple[list[Value], bool]:
    """Return the values converted toward one kind, and whether a dtype must be chosen for them."""
    if any(value.is_decimal for value in values):
        return [Value(scope.decimals(value), "number", is_decimal=True) for value in values], True
    same = [scope.to(kind, value) for value in values] if kind else list(values)
    if scope.table.frame is None:
        return same, False
    target = common_kind(same)
    if target not in ("number", "date", "duration"):
        return same, False
    return [scope.to(target, value) for value in same], True


def in_common_type(scope: Scope, values: Sequence[Value], kind: Kind | None = None) -> list[Value]:
    """Convert values to one type; with a ``kind``, to columns of that kind."""
    table, common_type = scope.table, functions()["common_type"]
    same, needs_dtype = _in_one_kind(scope, values, kind)
    if not needs_dtype:
        return scope.alike(*same)
    parts = [evaluate(scope.series(value).code, {table.name: table.frame}) for value in same]
    _warn_of_codes(table, values, parts)
    typed = [at for at, value in enumerate(values) if value.kind != "unknown"]
    if not (columns := [parts[at] for at in typed if same[at].constant is UNDEFINED]):
        return scope.alike(*same)
    dtype = common_type(*columns)[0].dtype
    for at in (at for at in typed if same[at].constant is not UNDEFINED):
        if hasattr(dtype, "tz") and not same[at].has_zone:
            code = f"{same[at].code}.tz_localize({literal(zone_name(dtype.tz))})"
            same[at] = replace(same[at], code=code)
        elif same[at].has_zone or not _holds(dtype, same[at].constant):
            columns.append(parts[at])
    voids = []
    if len(typed) < len(values):  # an empty alternative needs a type that has missing values
        voids.append(parts[0].head(0).astype(object))
    dtype = common_type(*columns, *voids)[0].dtype
    _warn_of_conversions(table, [(values[at], parts[at]) for at in typed], columns, dtype)
    if dtype.kind == "O" and same[0].kind == "number":
        return _as_decimals(scope, values, columns, dtype)
    if dtype.kind == "f":
        for value in values:
            if value.is_decimal:
                warn_of_floats(table, value.column)
    scope.may_be_na |= dtype.name[0] in "IUF"
    is_day = all(same[at].is_day or type(same[at].constant) is datetime.date for at in typed)
    return [replace(value, is_day=is_day) for value in _cast(scope, same, parts, dtype, kind)]


def _cast(
    scope: Scope, values: list[Value], parts: list[Any], dtype: Any, kind: Kind | None
) -> Iterator[Value]:
    """Yield the values cast to `dtype`; `parts` has their evaluated columns."""
    for at, (value, part) in enumerate(zip(values, parts, strict=True)):
        needs_column = kind or not at or value.constant is UNDEFINED or value.has_zone
        if part.dtype != dtype and needs_column:
            value = value.like(f"as_type({scope.series(value).code}, {literal(dtype.name)})")
        yield replace(value, has_zone=hasattr(dtype, "tz"), is_decimal=False)


def _as_decimals(
    scope: Scope, values: Sequence[Value], columns: list[Any], dtype: Any
) -> list[Value]:
    """Return the values as decimals with enough digits for all `columns`."""
    common_type = functions()["common_type"]
    digits = dtype != "object" and functions()["common_digits"](*common_type(*columns))
    template = f"as_decimals({{}}, {digits})" if digits else "decimal_objects({})"
    codes = map(template.format, map(scope.decimals, values))
    return [Value(code, "number", is_decimal=True) for code in codes]


def _warn_of_conversions(
    table: Table, typed: list[tuple[Value, Any]], columns: list[Any], dtype: Any
) -> None:
    """Warn of what the conversion to `dtype` changes; `typed` pairs values with their columns."""
    zoned = [(value, part) for value, part in typed if hasattr(part.dtype, "tz")]
    if hasattr(dtype, "tz"):
        for value, part in zoned:
            table.warn(*type_warnings(value.column or "the result", [part], dtype))
    else:
        names = (value.column for value, _ in (*zoned, *typed))
        table.warn(*type_warnings(next(filter(None, names), "the result"), columns, dtype))


def _holds(dtype: Any, constant: Any) -> bool:
    """Return whether a constant needs no wider type than that of a column."""
    if dtype.kind not in "iu" or type(constant) is not int:
        return dtype.kind in "fM"
    return constant.bit_length() < 8 * dtype.itemsize and (constant >= 0 or dtype.kind == "i")


def _warn_of_codes(table: Table, values: Sequence[Value], parts: Sequence[Any]) -> None:
    """Warn of text columns whose different values are equal as numbers."""
    advice = "To keep it as text, put the other values in quotes or in text(…)."
    for value, part in zip(values, parts, strict=True):
        name, is_converted = value.column, value.kind == "text" and part.dtype.kind not in "Mm"
        if name and is_converted and table.frame is not None:
            cells = table.frame[name][part.notna()]
            if functions()["has_codes"](cells) or cells.nunique() > part.nunique():
                table.warn(f'Column "{name}" became numbers, so "007" and "7.0" are 7. {advice}')
