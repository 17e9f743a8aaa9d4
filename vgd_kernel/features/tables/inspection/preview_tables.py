"""Lets the data panel's grid read the tables of a form's preview.

The form sends the grid's ``data.*`` requests as ``table.data``.
"""

from __future__ import annotations

import threading
from collections.abc import Mapping
from itertools import count
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import ComputedTable, DataQuestions
from vgd_kernel.services.inspection.questions import Questions
from vgd_kernel.services.inspection.table_view import TableView
from vgd_kernel.toolkit.values.row_numbers import Jumps

if TYPE_CHECKING:
    import pandas as pd

MAX_TABLES = 2
"""In each role: the latest table, and the one that the grid shows until that has arrived."""


class PreviewTables:
    """The tables of the latest previews. It is a `DataSource` in which no node has run."""

    def __init__(self) -> None:
        self._data = DataQuestions(self)
        self._numbers = count()
        self._lock = threading.Lock()

    def node_data(self, node: str, /) -> None:
        return None

    def add(
        self,
        role: Literal["input", "result", "refused"],
        table: pd.DataFrame,
        *,
        is_cut: bool,
        jumps: Jumps = (),
    ) -> str:
        """Return the ``ref`` of a table, and forget the oldest one in its role."""
        with self._lock:
            tables, ref = self._data.computed, f"{role}/{next(self._numbers)}"
            tables[ref] = ComputedTable(TableView(table), jumps, is_cut=is_cut)
            for old in [each for each in tables if each.startswith(role)][:-MAX_TABLES]:
                del tables[old]
            return ref

    async def answer(self, question: str, args: Mapping[str, Any]) -> Any:
        """Answer a ``data.*`` question about one of the tables.

        Raises:
            FlowError: The table was replaced, or there is no such question.
        """
        if args.get("ref") not in self._data.computed:
            raise FlowError("This preview is no longer available. Reload its data.")
        return await Questions(self._data.questions()).answer(question, args)


def used_columns(
    step: object, before: pd.DataFrame | None, after: pd.DataFrame | None
) -> list[str]:
    """Return the columns of a result that its step has added, and then those that it has read."""
    if before is None or after is None or not isinstance(step, TableStep):
        return []
    names, old_names = [str(name) for name in after], {str(name) for name in before}
    read = step.reads().columns or ()
    added = [name for name in names if name not in old_names]
    return added + [name for name in names if name in old_names and name in read]
