"""`RowsBySource`, the result of `NodeRef.source_rows`."""

import html
from collections.abc import Sequence
from typing import Any

import pandas as pd


class RowsBySource(dict[str, pd.DataFrame]):
    """A dictionary of DataFrames, by the name of their source.

    Attributes:
        notes: Sentences about where the trace stops, and what it leaves out.
    """

    notes: Sequence[str] = ()

    def __repr__(self) -> str:
        tables = (f"{name}\n{rows!r}" for name, rows in self.items())
        return "\n\n".join([*tables, *self.notes])

    def _repr_html_(self) -> str:
        parts = []
        for name, rows in self.items():
            table: Any = rows  # the stubs of pandas lack the method
            content = table._repr_html_() or f"<pre>{html.escape(repr(table))}</pre>"
            parts.append(f"<p><strong>{html.escape(name)}</strong></p>{content}")
        parts += [f"<p>{html.escape(note)}</p>" for note in self.notes]
        return "".join(parts)
