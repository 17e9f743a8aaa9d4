"""`RefusalError`: a table node knows that its result would be wrong, and says how to resolve that.

The message and the canvas's buttons are both made of its `Remedy` objects, so they agree. An
exported script has no nodes to edit; its helpers raise through `pandas_helpers.refusals`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.options import TableError
from vgd_kernel.features.tables.steps.file_rows import current_jumps
from vgd_kernel.model.errors import BadRows
from vgd_kernel.toolkit.values.row_numbers import Jumps

if TYPE_CHECKING:
    import pandas as pd

SHOWN_ROWS = 10_000
"""The number of refused rows that the data panel shows."""

RECORDED_ROWS = 20


@dataclass(frozen=True, slots=True)
class Remedy:
    """An edit of the flow that resolves a refusal. By default, it changes the node that refused.

    Attributes:
        label: The button, in the imperative: ``Skip the last row``.
        code: The same edit in Python: ``footer_rows=1``, or the call of the step to insert.
        fields: The values by stored field name or path, such as ``rules.0.decimal``. A list is
            added to the list that the field has.
        upstream: The type of the nodes before this one that get the fields instead.
        insert: The type of a step with these fields, which is inserted before this node.
    """

    label: str
    code: str
    fields: Mapping[str, Any]
    upstream: str = ""
    insert: str = ""

    def __str__(self) -> str:
        action = f"add {self.code} before this step" if self.insert else f"set {self.code}"
        place = f' in "{self.upstream}"' if self.upstream else ""
        return f"To {self.label[0].lower()}{self.label[1:]}, {action}{place}."


class RefusalError(TableError):
    """A node fails because its result would be wrong or incomplete.

    Attributes:
        remedies: The edits that resolve it; the message ends with a sentence for each.
        rows: The refused rows, of which ``bad_rows`` has the first for the run history.
        jumps: Their lines in the file.
    """

    def __init__(
        self,
        text: str,
        *remedies: Remedy,
        field: str,
        rows: BadRows | None = None,
        is_second: bool = False,
    ) -> None:
        """``text`` has the cause, and any advice that is no edit of the flow.

        Args:
            is_second: The rows are from the second table of a join.
        """
        super().__init__(" ".join([text, *map(str, remedies)]), field=field)
        self.remedies, self.rows, self.is_second = remedies, rows, is_second
        self.jumps: Jumps = (*current_jumps(), (), ())[is_second]
        self.bad_rows = rows and replace(rows, table=rows.table.head(RECORDED_ROWS))


def refused_rows(
    frame: pd.DataFrame, column: str, mask: Any, most: int = SHOWN_ROWS
) -> BadRows | None:
    """Return the rows in a boolean array, for an error; ``column`` may be empty."""
    places = mask.nonzero()[0]
    rows = frame.take(places[:most])
    if frame.index.dtype.kind not in "iu":
        rows = rows.set_axis(places[:most])
    return BadRows(rows, column, len(places)) if len(places) else None
