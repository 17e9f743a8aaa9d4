"""Suggests cleanup nodes for data problems that would make a table's sums or groups wrong."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.inspection.summary import MAX_VALUES, SHOWN_COLUMNS
from vgd_kernel.features.tables.steps.table import counted, kind_of

if TYPE_CHECKING:
    import pandas as pd

CLEANING_TYPES = (
    "read table", "unique rows", "clean table", "dates and texts", "filter rows", "sort rows",
)  # fmt: skip
"""Steps after which cleanups are suggested. Later, repeated rows may well be intended."""


def cleanups(table: pd.DataFrame, *, is_cut: bool) -> Iterator[dict[str, Any]]:
    """Yield the ``label``, ``type`` and ``fields`` of each step that the table needs."""
    try:
        repeats = int(table.duplicated().sum())
    except TypeError, NotImplementedError:  # cells hold lists or objects
        return
    for name, column in table.iloc[:, :SHOWN_COLUMNS].items():
        values = column.dropna().unique() if kind_of(column) == "text" else ()
        if len(values) > MAX_VALUES:
            continue  # free text makes no groups
        texts = set(map(str, values))
        if len({text.strip() for text in texts}) < len(texts):
            rules = [{"action": "trim", "columns": [str(name)]}]
            yield {"label": f"trim {name}", "type": "clean table", "fields": {"rules": rules}}
        elif len({text.title() for text in texts}) < len(texts):
            fields = {"column": str(name), "action": "title"}
            yield {"label": f"unify case of {name}", "type": "dates and texts", "fields": fields}
    if repeats:
        label = "remove " + ("duplicates" if is_cut else counted(repeats, "duplicate"))
        yield {"label": label, "type": "unique rows", "fields": {}}
