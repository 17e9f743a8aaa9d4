"""The series in a table, for *anomaly* and *forecast*."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.nodes._backtest import CYCLES_S
from vgd_kernel.features.tables.nodes._helpers import functions
from vgd_kernel.features.tables.nodes._series import LARGEST
from vgd_kernel.features.tables.nodes._table import Table, counted, kind_of, quoted
from vgd_kernel.features.tables.preview import FieldError

if TYPE_CHECKING:
    import pandas as pd

_YEAR = re.compile(r"(?i)(fiscal.?)?(year|yr|fy|jahr|année|año|anno|jaar)")


@dataclass(frozen=True, slots=True)
class Points:
    """One series in the order of time, with the position of each value in its table."""

    rows: list[int]
    times_s: list[float]
    values: list[float]


class SeriesTable:
    """A table with its value, time and key columns; the last two are optional.

    Attributes:
        times: Dates or numbers. None without a time column; rows are then a second apart.
        unit_s: The unit of numeric times: a year or a millisecond.
    """

    def __init__(self, frame: pd.DataFrame, column: str, time: str, key: str) -> None:
        """Find the columns; one that is not named must be the only one of its type.

        Raises:
            FieldError: A column is missing, ambiguous or of the wrong type.
        """
        import pandas as pd

        if frame.index.dtype.kind == "M" and frame.index.name not in frame.columns:
            frame = frame.reset_index(names=frame.index.name or "time")
        self.frame, self.key = frame.rename(columns=str), key
        self.warnings: list[str] = []
        for field, name in (("column", column), ("time_column", time), ("key_column", key)):
            Table("table", self.frame).need(filter(None, [name]), field)
        self.time = time or self._only("date", "time_column", key) or self._dates_in_text(key)
        self.time = self.time or self._years(key, column)
        self.column = column or self._only("number", "column", key, self.time)
        self._values: Any = self.frame[self.column] if self.column else pd.Series()
        if (
            column
            and kind_of(self._values) == "text"
            and functions()["is_numeric_text"](self._values)
        ):
            self._values = functions()["parse_numbers"](functions()["plain_numbers"](self._values))
        if not self.column or kind_of(self._values) not in ("number", "unknown"):
            raise FieldError(
                'Choose a numeric value column, or convert one with "clean table".', field="column"
            )
        self.times = self._times() if self.time else None
        self.unit_s = CYCLES_S["year"] if self.time and _are_years(self.times) else 0.001

    def _years(self, *taken: str) -> str:
        """Return a column whose name and values suggest years, if it identifies the rows."""
        for name in self.frame.columns:
            if name not in taken and _YEAR.fullmatch(name) and _are_years(self.frame[name]):
                return "" if self.frame.duplicated([name, self.key or name]).any() else name
        return ""

    def _only(self, kind: str, field: str, *taken: str) -> str:
        names = [
            str(n) for n, each in self.frame.items() if kind_of(each) == kind and n not in taken
        ]
        if len(names) > 1:
            role = "time" if kind == "date" else "value"
            raise FieldError(f"Choose the {role} column: one of {quoted(names)}.", field=field)
        return names[0] if names else ""

    def _dates_in_text(self, key: str) -> str:
        """Return the only column of ISO dates or months, as SQL and JSON give them."""
        share, pattern = (
            functions()["matching_share"],
            r"\d{4}-(0\d|1[0-2])(-\d\d([ T][\d:.]+Z?)?)?",
        )
        texts = (name for name in self.frame.columns if kind_of(self.frame[name]) == "text")
        names = [name for name in texts if name != key and share(self.frame[name], pattern) == 1]
        return names[0] if len(names) == 1 else ""

    def _times(self) -> pd.Series[Any]:
        import pandas as pd

        times = self.frame[self.time]
        try:
            return times if kind_of(times) == "number" else pd.to_datetime(times, format="ISO8601")
        except (ValueError, TypeError):
            raise FieldError(
                f'Column "{self.time}" must hold dates, years, ISO 8601 strings of one zone or '
                'milliseconds. Convert it with "clean table".',
                field="time_column",
            ) from None

    def series(self) -> Iterator[Points]:
        """Yield the series of each key, without the rows that lack a value or a time."""
        import numpy as np
        import pandas as pd

        frame, times = self.frame, self.times
        values = self._values.to_numpy(dtype=float, na_value=np.nan)
        if times is None:
            seconds: Any = np.zeros(len(frame))
        elif times.dtype.kind == "M":
            elapsed = pd.to_datetime(times, utc=True) - pd.Timestamp("1970-01-01", tz="UTC")
            seconds = elapsed.dt.total_seconds().to_numpy()
        else:
            seconds = times.to_numpy(dtype=float, na_value=np.nan) * self.unit_s
        is_usable = (abs(values) < LARGEST) & np.isfinite(seconds)
        if skipped := int((~is_usable).sum()):
            self.warnings.append(f"Skipped {counted(skipped, 'row')} without a value or a time.")
        keys = pd.factorize(frame[self.key])[0] if self.key else np.zeros(len(frame))
        order = np.lexsort((seconds, keys))
        for group in np.split(order, np.flatnonzero(np.diff(keys[order])) + 1):
            if len(rows := group[is_usable[group]]):
                at: Any = np.flatnonzero(is_usable[group]) if times is None else seconds[rows]
                if 2 * len(np.unique(at)) <= len(at):
                    self.warnings.append(
                        "Many rows have the same time. If the table holds several series, choose "
                        "the key column."
                    )
                yield Points(rows.tolist(), at.tolist(), values[rows].tolist())


def _are_years(times: Any) -> bool:
    return times.dtype.kind in "iuf" and bool(times.dropna().between(1500, 2200).all())
