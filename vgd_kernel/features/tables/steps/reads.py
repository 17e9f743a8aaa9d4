"""`Reads`: the columns that a table step reads, and whether it uses the clock."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.steps.table import kind_of

if TYPE_CHECKING:
    import pandas as pd

CLOCK_WORD = r"(?i)^\s*(?:now|today)\s*$"
"""The strings that pandas may parse as the current time."""

_LOWERCASE_BIT = 0x20


@dataclass(frozen=True, slots=True)
class Reads:
    """The inputs on which the result of a step depends.

    Attributes:
        columns: The columns whose values it uses, not those that it only passes on; None means all.
        clock: It uses the current time, whatever the rows are.
    """

    columns: Collection[str] | None = None
    clock: bool = False

    @classmethod
    def of_formula(cls, text: str) -> Reads:
        """Return the inputs of a formula, which may be empty."""
        if not text.strip():
            return cls(())
        syntax = parse(text)
        dates = (call for call in syntax.find("call") if call.value in ("date", "datetime"))
        constants = (str(node.value) for call in dates for node in call.find("constant"))
        parses_now = any(re.match(CLOCK_WORD, constant) for constant in constants)
        columns = {node.value for node in syntax.find("column")}
        uses_today = syntax.has("call", "today") or syntax.has("call", "due_date")
        return cls(columns, clock=parses_now or uses_today)

    def includes(self, column: object) -> bool:
        """Return whether the step reads a column."""
        return self.columns is None or str(column) in self.columns

    def depends_on_time(self, tables: Iterable[pd.DataFrame]) -> bool:
        """Return whether the step uses the clock, or reads a cell that is a `CLOCK_WORD`."""
        if self.clock:
            return True
        columns = (
            table.iloc[:, at]  # `items` would build a Series of every column
            for table in tables
            for at, name in enumerate(table.columns.tolist())
            if self.includes(name)
        )
        texts = (cells for cells in columns if kind_of(cells) == "text")
        return any(map(_has_clock_word, texts))


def _has_clock_word(cells: pd.Series[Any]) -> bool:
    if getattr(cells.dtype, "storage", "") == "pyarrow" and not _may_have_clock_word(cells):
        return False
    distinct = cells.astype("string").drop_duplicates()
    # pandas matches \s in Python, so Arrow first finds the few cells that have the words.
    suspects = distinct[distinct.str.contains("(?i)now|today", na=False)]
    return bool(suspects.str.contains(CLOCK_WORD).any())


def _may_have_clock_word(cells: pd.Series[Any]) -> bool:
    """Search the bytes of a column in Arrow, which is many times faster than testing its cells."""
    import numpy as np
    import pyarrow as pa

    texts = pa.array(cells).cast(pa.large_string())
    for chunk in getattr(texts, "chunks", [texts]):
        letters = np.frombuffer(chunk.buffers()[2] or b"", "uint8") | _LOWERCASE_BIT
        if _contains(letters, b"now") or _contains(letters, b"today"):
            return True
    return False


def _contains(letters: Any, word: bytes) -> bool:
    """Search an array of bytes; for short words, NumPy is several times faster than ``in``."""
    start_count = max(len(letters) - len(word) + 1, 0)
    is_start = letters[:start_count] == word[0]
    for at in range(1, len(word)):
        is_start &= letters[at : at + start_count] == word[at]
    return bool(is_start.any())
