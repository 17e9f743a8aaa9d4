"""`StreamNode`, the base class of the *anomaly* and *forecast* nodes.

It has their common fields, and extracts a time series for each key from messages or from a table.
"""

from __future__ import annotations

import asyncio
import datetime
import math
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from functools import cache
from numbers import Real
from reprlib import repr as shortened
from typing import TYPE_CHECKING, Any, Self

from pydantic import Field

from vgd_kernel.features.tables.empty_lists import lacks_columns
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import numbers
from vgd_kernel.features.tables.steps.frames import to_frame
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.steps.table import (
    MissingColumnError,
    Table,
    counted,
    kind_of,
    quoted,
)
from vgd_kernel.features.tables.time_series.backtest import CYCLES_S
from vgd_kernel.features.tables.time_series.series import LARGEST, MIN_VALUES, Series
from vgd_kernel.model import UNDEFINED, Context, Message, Node, Receive, text_field
from vgd_kernel.model.errors import ExpressionError, MessageError
from vgd_kernel.model.fields import PathText, Text, checked
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.message import clone
from vgd_kernel.toolkit.js.values import to_json_text, truthy
from vgd_kernel.toolkit.runtime.buffering import Release
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.typed_inputs import compile_input

if TYPE_CHECKING:
    import pandas as pd


MAX_KEYS = 1000
"""Limit on a node's series, so that a new key in every message cannot exhaust memory."""

_LAST_MS = 253_402_300_800_000
"""The end of the year 9999."""

Handle = Callable[[Message, Series, float, float], None]
"""Takes a message with its series, its time in seconds and its value."""


_YEAR = re.compile(r"(?i)(fiscal.?)?(year|yr|fy|jahr|année|año|anno|jaar)")
_UTC_OFFSET = r"(Z| ?[-+]\d\d(:?\d\d)?)"
_ISO_DATE = rf"\d{{4}}-(0\d|1[0-2])(-\d\d([ T][\d:.]+{_UTC_OFFSET}?)?)?"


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
            code = numbers(table := Table("table", self.frame), column, "column")
            self.warnings += table.warnings
            self._values = evaluate(code, {table.name: self.frame})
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
        share = functions()["matching_share"]
        texts = (name for name in self.frame.columns if kind_of(self.frame[name]) == "text")
        names = [name for name in texts if name != key and share(self.frame[name], _ISO_DATE) == 1]
        return names[0] if len(names) == 1 else ""

    def _times(self) -> pd.Series[Any]:
        import pandas as pd

        times = self.frame[self.time]
        if kind_of(times) == "number":
            return times
        share = functions()["matching_share"]
        has_offsets = kind_of(times) == "text" and share(times, rf".*:[\d.]+{_UTC_OFFSET}") == 1
        try:
            dates = pd.to_datetime(times, format="ISO8601", utc=has_offsets)
        except ValueError, TypeError:
            raise FieldError(
                f'Column "{self.time}" must hold dates, years, ISO 8601 strings of one zone or '
                'milliseconds. Convert it with "clean table".',
                field="time_column",
            ) from None
        if has_offsets:  # keep the local time, whose offset changes with daylight saving time
            dates = functions()["parse_times"](times)
        return dates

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
        if skipped := int((~is_usable & ~np.isnan(values)).sum()):  # an empty cell is no loss
            self.warnings.append(
                f"Skipped {counted(skipped, 'row')} without a time or a finite value."
            )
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


HandleTable = Callable[[Context, SeriesTable], Awaitable[tuple[Any, Any]]]
"""Returns the table for the first output, and its rows for the second."""

ROWS_PER_SLICE = 50
"""Rows processed before yielding to the event loop."""

STREAM_FORM: Form = {
    "lower": hint(half=True),
    "upper": hint(half=True),
    "window": hint(section="History"),
    "season_s": hint(section="History"),
    "gap_s": hint(section="History"),
    "key": hint("Key is msg.", section="History"),
    "time": hint("Time is msg.", section="History"),
    "column": hint(section="Table input"),
    "time_column": hint(section="Table input"),
    "key_column": hint(section="Table input"),
}


class StreamNode(Node):
    """A node that keeps a series of numbers for each key."""

    property: PathText = text_field("payload", title="Property")
    lower: float | None = Field(default=None, allow_inf_nan=False, title="Lower limit")
    upper: float | None = Field(default=None, allow_inf_nan=False, title="Upper limit")
    window: int = Field(default=100, ge=MIN_VALUES, le=2000, title="Window size")
    season_s: float = Field(
        default=0,
        ge=0,
        le=1e9,
        title="Season (s)",
        description="86400 for a daily cycle; 0 for no seasonality.",
    )
    gap_s: float = Field(
        default=0,
        ge=0,
        title="Maximum gap (s)",
        description="A longer gap resets the series; 0 never resets it.",
    )
    key: PathText = text_field(
        "topic", title="Key", description="Leave empty to use a single series."
    )
    time: PathText = text_field(
        "", title="Time", description="A date or milliseconds. Leave empty to use the arrival time."
    )
    column: Text = text_field(
        "", title="Value column", description="Leave empty if there is only one numeric column."
    )
    time_column: Text = text_field(
        "", title="Time column", description="Leave empty if there is at most one date column."
    )
    key_column: Text = text_field(
        "", title="Key column", description="Each of its values is a separate series."
    )

    @checked
    def _check_stream(self) -> Self:
        if self.lower is not None and self.upper is not None and self.lower >= self.upper:
            raise ValueError(
                f"a lower limit below the upper limit ({self.upper:g}), but lower is {self.lower:g}"
            )
        if 0 < self.season_s < 0.001:
            raise ValueError(
                f"a season of 0 or at least one millisecond, but season_s is {self.season_s:g}"
            )
        return self

    def receiver(self, ctx: Context, handle: Handle, handle_table: HandleTable) -> Receive:
        """Return a message handler that validates input and passes it to ``handle``."""
        paths = (self.property, self.key, self.time)
        read_value, read_key, read_time = (_reader(path, ctx) for path in paths)
        histories: dict[str, dict[str, Any]] = ctx.state.setdefault("series", {})

        async def work(msg: Message) -> list[Message | None]:
            frame = to_frame(read_value(msg))
            key = self.key_column or (self.key if self.key in frame.columns else "")
            try:
                table = SeriesTable(frame, self.column, self.time_column or self.time, key)
            except FieldError as error:
                is_misspelled = isinstance(error, MissingColumnError) and not lacks_columns(frame)
                if len(frame) or is_misspelled:
                    raise
                return [msg | {"payload": frame}, None]  # without rows, its types may be unknown
            try:
                msg["payload"], alarms = await handle_table(ctx, table)
            finally:
                ctx.status()
            for warning in dict.fromkeys(table.warnings):
                ctx.log(warning, level="warn")
                add_warnings(msg, [warning])
            return [msg, clone({**msg, "payload": alarms}) if len(alarms) else None]

        if self.column or self.time_column or self.key_column:
            return ctx.parallel(work, at_once=1)
        table_handler = cache(lambda: ctx.parallel(work, at_once=1))

        async def receive_table(msg: Message, release: Release | None) -> None:
            try:
                await table_handler()(msg)
            except Exception as error:  # noqa: BLE001 - catch nodes get it with its message
                ctx.error(error, msg)
            if release:
                release()

        def receive(msg: Message) -> None:
            key = _text(read_key(msg))
            if truthy(msg.get("reset")):
                for each in [key] if key else list(histories):
                    histories.pop(each, None)
                return
            if _is_table(value := read_value(msg)):
                ctx.spawn(receive_table(msg, platform(ctx).hold(msg)))
                return
            value = _number(value, self.property)
            time_s = _seconds(read_time(msg), self.time) if self.time else ctx.time()
            history = histories[key] = histories.pop(key, {})  # least recently used first
            if len(histories) > MAX_KEYS:
                del histories[oldest := next(iter(histories))]
                text = (
                    f"Received more than {MAX_KEYS} keys, so the series {shortened(oldest)} was "
                    "dropped"
                )
                ctx.log(text, level="warn")
            series = Series(history, self.window, self.season_s)
            if series.latest_s is not None:
                self._after_pause(ctx, series, time_s - series.latest_s, key)
            handle(msg, series, time_s, value)

        return receive

    async def replay(
        self, ctx: Context, points: Points, series: Series
    ) -> AsyncIterator[tuple[int, float, float]]:
        """Yield each point's row, time and value, showing progress and letting others run."""
        for count, point in enumerate(zip(points.rows, points.times_s, points.values, strict=True)):
            if count % ROWS_PER_SLICE == 0:
                await asyncio.sleep(0)
            if count and count % 10_000 == 0:
                ctx.status("blue", "ring", f"{count:,} of {len(points.rows):,} rows")
            if series.latest_s is not None and 0 < self.gap_s < point[1] - series.latest_s:
                series.reset()
            yield point

    def _after_pause(self, ctx: Context, series: Series, pause_s: float, key: str) -> None:
        if pause_s < 0 and self.time:
            raise MessageError(
                f"msg.{self.time} is {-pause_s:g} s earlier than the previous value in its "
                "series. Sort the values by time, or send msg.reset to start over."
            )
        if pause_s < 0 or 0 < self.gap_s < pause_s:
            cause = (
                "The clock moved backward"
                if pause_s < 0
                else f"No value was received for {pause_s:g} s"
            )
            name = f"the series {shortened(key)}" if key else "the series"
            ctx.log(f"{cause}; {name} was reset", level="warn")
            series.reset()


def _is_table(value: Any) -> bool:
    if isinstance(value, list):
        return bool(value) and isinstance(value[0], Mapping)
    return hasattr(value, "columns") or hasattr(value, "to_frame")


def _reader(path: str, ctx: Context) -> Callable[[Message], Any]:
    """Return a getter for a message property, which gives None if it is missing."""
    if not path:
        return lambda msg: None
    get = compile_input(path, "msg", ctx)

    def read(msg: Message) -> Any:
        try:
            value = get(msg)
        except ExpressionError:
            return None
        return None if value is UNDEFINED else value

    return read


def _text(key: Any) -> str:
    if key is None:
        return ""
    return key if isinstance(key, str) else to_json_text(key)


def _float(value: Any) -> float:
    """Return a number, or the text of one, as a float; NaN for anything else."""
    if isinstance(value, bool) or not isinstance(value, (Real, Decimal, str, bytes)):
        return math.nan
    try:
        return float(value)
    except ValueError, OverflowError:
        return math.nan


def _number(value: Any, path: str) -> float:
    if abs(number := _float(value)) < LARGEST:
        return number
    raise MessageError(
        f"msg.{path} is {'missing' if value is None else shortened(value)}; expected a finite "
        "number, such as 21.5. The value was skipped. Convert it or filter it out upstream."
    )


def _seconds(value: Any, path: str) -> float:
    if abs(milliseconds := _float(value)) < _LAST_MS:
        return milliseconds / 1000
    is_date = isinstance(value, datetime.date)
    try:
        return datetime.datetime.fromisoformat(value.isoformat() if is_date else value).timestamp()
    except TypeError, ValueError, OverflowError, OSError:
        raise MessageError(
            f"msg.{path} is {'missing' if value is None else shortened(value)}; expected a date, "
            "an ISO 8601 string or milliseconds since 1970. Convert it, or clear the Time field."
        ) from None
