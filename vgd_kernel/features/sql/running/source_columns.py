"""Compares the columns of a query's result with those that its watermark remembers."""

import re
from collections.abc import Mapping
from itertools import zip_longest

from vgd_kernel.features.sql.model import Result
from vgd_kernel.features.tables.incremental.column_changes import ColumnChanges

_KINDS = {
    r"U?(TINY|SMALL|MEDIUM|BIG|HUGE)?INT(EGER)?": "integer",
    r"DOUBLE( PRECISION)?|FLOAT|REAL": "float",
    r"DECIMAL.*|NUMERIC.*": "decimal",
    r"TEXT|(VAR)?CHAR(\(\d+\))?": "text",
    r"BOOLEAN": "boolean",
    r"DATE": "date",
    r"TIMESTAMPTZ.*|TIMESTAMP WITH TIME ZONE": "timestamp with time zone",
    r"TIMESTAMP|DATETIME": "timestamp",
}
"""Sizes are left out, since a larger one changes no value. So are the types for which a driver
reports something else on some days, depending on the values."""

_SCALE = re.compile(r"decimal with (\d+) places")


def column_kinds(result: Result) -> dict[str, str]:
    """Return the kind of each column, or an empty string if it is unknown."""
    pairs = zip_longest(result.columns, result.declared[: len(result.columns)], fillvalue="")
    return {name: _kind(declared.upper()) for name, declared in pairs}


def changes_between(earlier: Mapping[str, str], present: Mapping[str, str]) -> ColumnChanges:
    """Return the changes; there are none for a watermark that remembers no columns."""
    if not (earlier and present):
        return ColumnChanges()
    return ColumnChanges(
        missing=[name for name in earlier if name not in present],
        added=[name for name in present if name not in earlier],
        retyped={
            name: (earlier[name], kind)
            for name, kind in present.items()
            if _may_change_values(earlier.get(name, ""), kind)
        },
    )


def remembered(earlier: Mapping[str, str], present: Mapping[str, str]) -> dict[str, str]:
    """Return the columns for the next watermark, which keep a kind that is unknown today."""
    return {**earlier, **{name: kind or earlier.get(name, "") for name, kind in present.items()}}


def _kind(declared: str) -> str:
    kind = next((kind for types, kind in _KINDS.items() if re.fullmatch(types, declared)), "")
    if kind == "decimal" and (scale := re.search(r",\s*(\d+)\)", declared)):
        return f"decimal with {scale[1]} places"
    return kind


def _may_change_values(old: str, new: str) -> bool:
    old_scale, new_scale = _SCALE.fullmatch(old), _SCALE.fullmatch(new)
    if old_scale and new_scale:
        return int(new_scale[1]) < int(old_scale[1])
    if old_scale and new == "decimal":  # it has any number of places
        return False
    return bool(old and new) and old != new
