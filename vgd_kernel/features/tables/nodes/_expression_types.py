"""Converts the alternatives in a formula, such as the branches of ``if``, to a common type."""

from __future__ import annotations

import datetime
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.nodes._columns import type_warnings, warn_of_floats
from vgd_kernel.features.tables.nodes._expression_values import Scope, Value, common_kind
from vgd_kernel.features.tables.nodes._helpers import functions
from vgd_kernel.features.tables.nodes._interpreter import evaluate
from vgd_kernel.features.tables.nodes._table import Kind, Table, literal
from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.units.times import zone_name


def in_common_type(scope: Scope, values: Sequence[Value], kind: Kind | None = None) -> list[Value]:
    """Convert values to one type; with a ``kind``, to columns of that kind."""
    table, common_type = scope.table, functions()["common_type"]
    if any(value.is_decimal for value in values):
        same = [Value(scope.decimals(value), "number", is_decimal=True) for value in values]
    else:
        same = [scope.to(kind, value) for value in values] if kind else list(values)
        if table.frame is None or (target := common_kind(same)) not in (
            "number",
            "date",
            "duration",
        ):
            return scope.alike(*same)
        same = [scope.to(target, value) for value in same]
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
    voids = [parts[0].head(0).astype(object)] * (len(typed) < len(values))
    dtype = common_type(*columns, *voids)[0].dtype
    zoned = [at for at in typed if hasattr(parts[at].dtype, "tz")]
    if hasattr(dtype, "tz"):
        for at in zoned:
            table.warn(*type_warnings(values[at].column or "the result", [parts[at]], dtype))
    else:
        names = (values[at].column for at in (*zoned, *typed))
        table.warn(*type_warnings(next(filter(None, names), "the result"), columns, dtype))
    if dtype.kind == "O" and same[0].kind == "number":
        digits = dtype != "object" and functions()["common_digits"](*common_type(*columns))
        template = f"as_decimals({{}}, {digits})" if digits else "decimal_objects({})"
        codes = map(template.format, map(scope.decimals, values))
        return [Value(code, "number", is_decimal=True) for code in codes]
    for value in values if dtype.kind == "f" else ():
        if value.is_decimal:
            warn_of_floats(table, value.column)
    scope.may_be_na |= dtype.name[0] in "IUF"
    is_day = all(same[at].is_day or type(same[at].constant) is datetime.date for at in typed)
    for at, (value, part) in enumerate(zip(same, parts, strict=True)):
        if part.dtype != dtype and (
            kind or not at or value.constant is UNDEFINED or value.has_zone
        ):
            value = value.like(f"as_type({scope.series(value).code}, {literal(dtype.name)})")
        same[at] = replace(value, has_zone=hasattr(dtype, "tz"), is_decimal=False, is_day=is_day)
    return same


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
