"""Gets a source's watermark from its job, and proposes the next one."""

import asyncio
import contextlib
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any

from vgd_kernel.features.tables.incremental.source_keys import KeySource, ReadKeys, offer_keys
from vgd_kernel.features.tables.incremental.window import Window, digest
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.watermarks import (
    OverriddenParameters,
    RunWatermarks,
    Watermark,
    WatermarkLog,
)
from vgd_kernel.toolkit.security.redaction import redact

_NOT_REMEMBERED = (
    "This run does not advance the watermark, so the next read gets the same records again. Only a "
    "job that runs the whole flow advances it, once per run, and not from a sandboxed notebook."
)
_OVERLAPS = (
    "This job allows several runs at once, which would load the same records. Set its concurrent "
    "runs (at_once) to 1."
)

_FAR_AHEAD = timedelta(days=365)
"""A stored watermark that is less far ahead may be meant, as in a table of bookings."""

_NAMED_ROWS = 10


@dataclass(frozen=True, slots=True)
class Increment:
    """One read of a source.

    Attributes:
        source: The key under which the job stores the watermark.
        stored: The job's watermark; None in a first load.
        reset_command: Makes the step load all records again.
    """

    source: str
    window: Window
    stored: Watermark | None = None
    reset_command: str = ""

    @property
    def follows_full_load(self) -> bool:
        """Whether earlier runs should have delivered all records before the window."""
        return self.stored is not None and self.window.is_bounded and not self.window.first_value

    def describe(self, proposal: Watermark | None) -> str:
        """Return the range of the read, as the end of a status."""
        phrase = ""
        if self.window.is_bounded:
            phrase += f", since {self.window.lower_bound_text()}"
        if proposal and proposal.value:
            phrase += f", up to {proposal.value}"
        return phrase


class IncrementalLoad:
    """The watermarks of a running source node. Create it when the node starts."""

    def __init__(self, ctx: Context, column: str) -> None:
        self._ctx, self._column = platform(ctx), column
        self._log: WatermarkLog | None = None
        self._advancing: set[str] = set()
        self._first_source, self._has_several_sources = "", False
        self._failed_step = self._reset_command = ""
        self._has_explained = False
        with contextlib.suppress(PlatformError, KeyError):  # the run is not a job's
            self._log = ctx.service(WatermarkLog)
            self._ctx.on_any_error(self._note_error)

    @property
    def is_remembered(self) -> bool:
        """Whether a proposal may become the watermark of a job."""
        return self._log is not None and not self._log.is_partial

    async def begin(self, request: str, first_value: str = "", lookback: float = 0) -> Increment:
        """Return the increment that a read has to deliver.

        Args:
            request: Identifies what is read, so that a run for another region skips nothing. It
                must not contain secrets, which are rotated, or the watermark.
            first_value: Where the first load begins.
            lookback: See `Window`.

        Raises:
            FlowError: The job's runs may overlap, or its watermark is far in the future.
        """
        watermarks = await asyncio.to_thread(self._log.read) if self._log else RunWatermarks()
        if watermarks.may_overlap:
            raise FlowError(_OVERLAPS)
        self._explain_if_not_remembered()
        source = digest([self._ctx.id, self._column, request])
        if watermarks.overrides:  # any later step may use them to drop or redirect records
            source = digest([source, watermarks.overrides])
        self._first_source = self._first_source or source
        self._has_several_sources |= source != self._first_source
        self._advancing.add(source)
        self._hold_after_error()
        stored, end = watermarks.stored.get(source), watermarks.proposed.get(source)
        start = stored or first_window(self._column, first_value).start
        window = Window(self._column, start, end, lookback, first_value, self._now())
        self._reset_command = watermarks.reset_command(source, self._ctx.label)
        if stored and window.starts_ahead_by(_FAR_AHEAD):
            raise FlowError(
                f"The watermark {stored.value} is more than a year in the future, so new rows "
                f"would not be loaded. To load all rows again, run `{self._reset_command}`."
            )
        return Increment(source, window, stored, self._reset_command)

    def _now(self) -> datetime:
        """Return the time in the zone of the machine or of the job, whichever is further behind."""
        times = [datetime.fromtimestamp(self._ctx.time(), UTC).astimezone()]
        with contextlib.suppress(ValueError):  # the run is not a job's
            due_time = datetime.fromisoformat(str(self._ctx.env(DUE_TIME_VARIABLE)))
            times.append(times[0].astimezone(due_time.tzinfo))
        return min(times, key=lambda time: time.replace(tzinfo=None))

    def offer_keys(self, read: ReadKeys) -> None:
        """Let the steps that store the latest read find its deleted rows."""
        offer_keys(self._ctx, KeySource(read, self._objection, self._reset_command))

    async def _objection(self) -> str:
        """Return why a read may cover other rows than its copy has; see `KeySource`."""
        ctx = self._ctx
        is_overridden = bool(ctx.batch and ctx.batch.parameters)
        if self._log:  # in a job, the job's own values are the usual ones
            is_overridden |= bool((await asyncio.to_thread(self._log.read)).overrides)
        elif ctx.env(DUE_TIME_VARIABLE):
            return "this run of a job cannot tell whether its parameters are overridden"
        else:
            with contextlib.suppress(PlatformError, KeyError):
                is_overridden |= bool(ctx.service(OverriddenParameters))
        if is_overridden:
            return "this run has overridden parameters"
        if self._has_several_sources:
            raise FlowError(f'"{ctx.label}" has read with different values, each only a part')
        return ""

    def time_warnings(
        self,
        increment: Increment,
        proposal: Watermark | None,
        values: Sequence[Any],
        row_at: Callable[[int], Mapping[str, Any]],
    ) -> list[str]:
        """Return the warnings about delivered rows in the future.

        Args:
            values: The watermark column of the delivered rows.
            row_at: Returns the delivered row at a position.
        """
        window, warnings = increment.window, []
        if proposal and self.is_remembered and (positions := window.future_rows(values, proposal)):
            rows = [f"{self._row_name(row_at(at))}{values[at]}" for at in positions[:_NAMED_ROWS]]
            if more := len(positions) - len(rows):
                rows.append(f"{more:,} more")
            warnings.append(
                f'Read {counted(len(positions), "row")} with a future time in "{self._column}", '
                f"which does not move the watermark ({'; '.join(rows)}). If that is a mistake, "
                "correct the row in the source. A true time before the watermark and its look-back "
                f"is not loaded, so in that case also run `{increment.reset_command}`."
            )
        return warnings

    def _row_name(self, row: Mapping[str, Any]) -> str:
        """Return a row's keys in the step that stores it, or else its first cell, as a prefix."""
        later_keys = (getattr(node, "key_columns", ()) for node in self._ctx.downstream())
        keys = [key for key in next(filter(None, later_keys), ()) if key in row]
        names = keys or [name for name in row if name != self._column][:1]
        cells = [f"{name} {json.dumps(row[name], default=str):.60}" for name in names]
        return f"{', '.join(cells)}: " if cells else ""

    async def propose(self, increment: Increment, watermark: Watermark | None) -> None:
        """Have the job store a watermark if its run succeeds."""
        if self._log and watermark:
            watermark = replace(watermark, node=self._ctx.id, step=self._ctx.label)
            entry = RunWatermarks(proposed={increment.source: watermark})
            await asyncio.to_thread(self._log.add, entry)

    async def warn(self, warnings: list[str]) -> None:
        """Show warnings about the watermark beside the job's run, and not only in its log."""
        if self._log and warnings:
            doubts = [redact(f'"{self._ctx.label}": {warning}') for warning in warnings]
            await asyncio.to_thread(self._log.add, RunWatermarks(doubts=doubts))

    def _note_error(self, failed: str, msg: Message | None) -> None:
        self._failed_step = self._ctx.label_of(failed)
        self._hold_after_error()

    def _hold_after_error(self) -> None:
        """Keep the watermarks after any error: with a *catch* node, a failed write ends well."""
        if self._log and self._advancing and self._failed_step:
            self._log.add(RunWatermarks(held=dict.fromkeys(self._advancing, self._failed_step)))
            self._advancing.clear()

    def _explain_if_not_remembered(self) -> None:
        """Warn where reads repeat unattended. While a user tries the flow, a note is enough."""
        if self._has_explained:
            return
        self._has_explained = True
        configs = [each.config for each in self._ctx.upstream().values()]
        repeats = any(config and config.listens_or_repeats() for config in configs)
        if repeats or (self._log is None and self._ctx.env(DUE_TIME_VARIABLE)):
            self._ctx.log(_NOT_REMEMBERED, level="warn")
        elif not self.is_remembered:
            self._ctx.log(_NOT_REMEMBERED)


def first_window(column: str, first_value: str) -> Window:
    """Return the window of a first load, which is also that of a preview."""
    start = Watermark("", column, first_value, []) if first_value else None
    return Window(column, start, first_value=first_value)
