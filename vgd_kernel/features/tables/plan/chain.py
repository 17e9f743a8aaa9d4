"""Runs a table node on a lazy (deferred) table: extends its polars query, or executes it.

The node that executes the query reports the status, warnings and errors of every node in the chain.
"""

import asyncio
import contextlib
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, TypeVar, cast
from weakref import WeakSet

import pandas as pd
import polars as pl

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.files.file_node import locator
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.nodes.write_table import WriteTable
from vgd_kernel.features.tables.plan import sinks
from vgd_kernel.features.tables.plan.cluster.tasks import ClusterError
from vgd_kernel.features.tables.plan.function_table import plan_function
from vgd_kernel.features.tables.plan.group_table import GroupTable, table_of
from vgd_kernel.features.tables.plan.join_gaps import (
    check_sums,
    gaps_for_step,
    has_gaps,
    outline_of,
)
from vgd_kernel.features.tables.plan.lowering import NotLowered
from vgd_kernel.features.tables.plan.lowering.query import hidden
from vgd_kernel.features.tables.plan.query_resources import OutOfMemoryError, Work
from vgd_kernel.features.tables.plan.table import (
    LazyTable,
    SourceTable,
    StepTable,
    TableFailedError,
)
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.file_rows import keeps_index, numbered_by
from vgd_kernel.features.tables.steps.gap_notes import input_gaps, note_inputs, note_output
from vgd_kernel.features.tables.steps.handover import convert_payload, unseal_payload
from vgd_kernel.features.tables.steps.planning import Prepare, Waiting, Write
from vgd_kernel.features.tables.steps.step import TableStep, add_warnings
from vgd_kernel.features.tables.steps.table import counted, quoted
from vgd_kernel.features.tables.steps.warnings import show_result
from vgd_kernel.model import Context, Message, Node
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.services import HeavyWork, limits_of
from vgd_kernel.services.heavy.cluster_tasks import NoClusterError
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.settings import SERVER_FOLDER_VARIABLE, whole_environment
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.reuse import reuse_of
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.values.row_numbers import note_jumps

T = TypeVar("T")

_PROGRESS_S = 0.5
_NOT_RUN = "not run: an earlier node failed"
_OFF_CLUSTER = "This step does not run on the cluster."
_GROUPS_LEAVE = "The later steps do not run on the cluster, because groups are loaded into memory."
_ROWS_LEAVE = (
    "The later steps do not run on the cluster, because the next one needs the whole table. A pipe "
    "does not need it if it has per_part=True."
)

_query_lock = threading.Lock()
"""Serializes queries: each one uses all cores and assumes that all free memory is its own."""

_sources: WeakSet[SourceTable] = WeakSet()
_sources_lock = threading.Lock()


@dataclass(slots=True)
class Origin:
    """The node that planned a table, and the message that it received."""

    ctx: Context
    msg: Message | None = None
    has_reported: bool = False
    has_failed: bool = False
    began_s: float | None = None


def begin(ctx: Context, source: SourceTable) -> None:
    """Register a source table, and record the node that scanned it."""
    source.origin = Origin(ctx)
    with _sources_lock:
        _sources.add(source)


async def load_sources(ctx: Context, path: Path, settings: TableSettings) -> None:
    """Load the run's sources that have a file; one that does not fit fails when it is needed."""
    with _sources_lock:
        own = [each for each in _sources if each.origin.ctx.run_id == platform(ctx).run_id]
    for source in own:
        with contextlib.suppress(FlowError, ValueError):
            if source.has_file(path):
                await _in_thread(ctx, settings, source.load)


async def _in_thread[T](
    ctx: Context, settings: TableSettings, compute: Callable[[Work], T], *, is_quiet: bool = False
) -> T:
    """Compute with a progress status; the work stops when the caller is cancelled."""
    work = Work(settings)

    def in_turn() -> T:
        while not _query_lock.acquire(timeout=0.05):
            work.progress("waiting for another query")
        try:
            return compute(work)
        except MemoryError:
            raise OutOfMemoryError("the table does not fit") from None
        except pl.exceptions.PanicException as error:  # no Exception, so the node would not fail
            advice = "Set VGD_TABLE_LAZY_ROWS=0 to run in memory."
            raise FlowError(f"The query engine crashed ({error}). {advice}") from None
        finally:
            _query_lock.release()

    def show() -> None:
        if not is_quiet:
            ctx.status(
                "blue", "ring", f"{work.activity} ({time.monotonic() - work.started_s:.0f} s)"
            )

    show()
    ticks = ctx.every(_PROGRESS_S, show)
    try:
        async with cluster_access(ctx, work):
            try:
                return await asyncio.to_thread(in_turn)
            finally:
                work.is_cancelled = True  # before the connection closes
    except asyncio.CancelledError:
        if not is_quiet:
            ctx.status("grey", "ring", "cancelled")
        raise
    finally:
        ticks.cancel()


class Link:
    """Handles one message with a deferred table at one node of the chain."""

    def __init__(self, ctx: Context, config: Node, settings: TableSettings) -> None:
        self._ctx, self._config, self._settings = platform(ctx), config, settings
        self._inputs: Sequence[Any] = ()
        self._began_s = time.perf_counter()

    async def handle(self, msg: Message, work: Awaitable[Message]) -> Message | None:
        """Return the result, or give an error to the node that caused it."""
        try:
            return await work
        except TableFailedError as failure:
            origin, error = failure.table.origin, failure.error
            for table in (each for each in self._inputs if isinstance(each, LazyTable)):
                for step in table.steps():
                    if step.outcome is None and failure.table in step.walk()[:-1]:
                        step.origin.ctx.status("grey", "ring", _NOT_RUN)
        except FlowError as own:
            origin, error = Origin(self._ctx), own
        if origin.ctx is self._ctx:
            await self._prepare_failed(msg, error)
            self._ctx.status("red", "ring", error.seen[:80])
            raise error
        if not origin.has_failed:
            origin.has_failed = True
            failed = origin.msg or {key: value for key, value in msg.items() if key != "payload"}
            await self._prepare_failed(failed, error)
            origin.ctx.status("red", "ring", error.seen[:80])
            origin.ctx.error(error, failed)
        self._ctx.status("grey", "ring", _NOT_RUN)
        return None

    async def _prepare_failed(self, msg: Message, error: FlowError) -> None:
        """Give catch nodes and the dead-letter queue a DataFrame, or None if there can be none."""
        table = msg.get("payload")
        if isinstance(table, LazyTable) and self._ctx.failures_are_read:
            msg["payload"] = None
            if not isinstance(error, OutOfMemoryError):
                with contextlib.suppress(FlowError):
                    msg["payload"] = await _in_thread(self._ctx, self._settings, table.evaluate)
                    _report(table, msg)
                    await convert_payload(msg, keeps_arrow=False)

    async def step(self, step: TableStep, msg: Message, values: Sequence[Any]) -> Message:
        """Add a step to the query, and run that unless the next nodes continue it."""
        ctx, self._inputs = self._ctx, values
        jumps, gaps = step.file_lines(ctx, msg), input_gaps(ctx, msg)
        try:
            with numbered_by(*jumps):
                table = await asyncio.to_thread(table_of, step, values, self._settings)
        except NotLowered as reason:
            ctx.log(f"This step runs in memory. {reason}")
            frames = [await self._computed(value, msg, str(reason)) for value in values]
            msg["payload"] = frames[0]
            find_gaps = partial(gaps_for_step, step, values, gaps)
            if any(gaps) or has_gaps(*values):
                note_inputs(ctx, msg, await _in_thread(ctx, self._settings, find_gaps))
            return await step.in_memory(ctx, msg, *frames)
        note_jumps(ctx.id, msg, jumps[0] if keeps_index(step) else ())
        table.input_gaps = gaps
        return await self._pass_on(table, msg)

    async def apply(self, msg: Message, prepare: Prepare, in_memory: Write) -> Message:
        """Add a function to a query on the cluster, or else give it the whole table."""
        ctx, source = self._ctx, msg["payload"]
        self._inputs = [source]
        try:
            if isinstance(function := await prepare(), str):
                raise NotLowered(function)
            table = await _in_thread(ctx, self._settings, partial(plan_function, source, function))
        except NotLowered as refusal:
            reason = str(refusal)
        else:
            return await self._pass_on(table, msg)
        ctx.log(f"{_OFF_CLUSTER} {reason}")
        msg["payload"] = await self._computed(source, msg, reason)
        await convert_payload(msg, keeps_arrow=False)
        await unseal_payload(ctx, msg)
        return await in_memory(msg)

    async def _pass_on(self, table: StepTable, msg: Message) -> Message:
        ctx = self._ctx
        table.origin = Origin(ctx, dict(msg), began_s=self._began_s)
        if table.is_summary or not self._continues(table):
            try:
                msg["payload"] = await self._computed(table, msg)
            except OutOfMemoryError as error:
                may_stream = error.is_of_loading and self._continues(table)
                if isinstance(table, GroupTable) or not may_stream:
                    raise
            else:
                if table.why_local == "" and any(ctx.wire_counts[:1]):
                    ctx.log(_GROUPS_LEAVE if table.is_summary else _ROWS_LEAVE)
                note_output(ctx, msg, await asyncio.to_thread(outline_of, table))
                return msg
        table.origin.began_s = None  # the node that runs the query shows its time
        ctx.status("grey", "ring", "planned")
        msg["payload"] = table
        return msg

    async def settle(self, msg: Message, waiting: Waiting) -> Message:
        """Protect a waiting table against changes to its files, and report for its steps."""
        table = msg["payload"]
        self._inputs = [table]

        def settle(work: Work) -> None:
            for source in table.sources():
                source.keep_files(work)
            table.verify(work)
            check_sums(table, work)

        task = asyncio.create_task(_in_thread(self._ctx, self._settings, settle, is_quiet=True))
        try:
            while waiting.holds(msg) and not task.done():
                await asyncio.wait([task], timeout=0.05)
        finally:
            task.cancel()
            (error,) = await asyncio.gather(task, return_exceptions=True)
        if waiting.holds(msg):
            _report(table, msg)
            if isinstance(error, TableFailedError):
                waiting.drop(msg)
                raise error
            if error and not isinstance(error, FlowError):  # the whole query may still succeed
                raise error
        return msg

    def _continues(self, table: LazyTable) -> bool:
        ctx = self._ctx
        may_defer = ctx.may_defer_to_cluster if table.asks_for_cluster else ctx.may_defer
        return may_defer and any(ctx.wire_counts[:1])

    async def write(self, node: WriteTable, msg: Message, write: Write) -> Message:
        """Write the table in batches, unless its format or the next nodes need all of it."""
        ctx, table = self._ctx, msg["payload"]
        self._inputs = [table]
        name, style = node.file_name(ctx, msg), node.file_style()
        path = locator(ctx, "write")(name)
        publishing = ctx.service(Publishing)  # type: ignore[type-abstract]  # by protocol

        guard = guard_of(ctx.service)

        def stream(work: Work) -> sinks.Written | None:
            with (
                contextlib.suppress(NotLowered),
                table.spooled(work, lambda x: x.drop(hidden())) as result,
            ):
                if result is not None:
                    check_sums(table, work)
                    written = sinks.stream(result, path, style, publishing, work, guard)
                    table.count(written[0])
                    return written
            return None

        why_local = "The workers write only partitions, and not a single file."

        def stream_or_reuse(work: Work) -> sinks.Written | None:
            nonlocal why_local
            if style.partition_by and table.asks_for_cluster:
                from vgd_kernel.features.tables.plan.cluster.writing import write_on_workers

                try:
                    written = write_on_workers(table, path, style, publishing, work, guard)
                except NotLowered as refusal:
                    why_local = str(refusal)
                else:
                    why_local = ""
                    return written
            if style.partition_by:
                return stream(work)
            return self._reused(table, partial(stream, work), Path(path).expanduser())

        reason = "Only local CSV, JSON Lines and Parquet files are written in batches."
        if not ctx.may_defer:
            reason = "The nodes after this one need the whole table."
        elif sinks.can_stream(path, style, table.query.sample):
            await load_sources(ctx, Path(path), self._settings)
            try:
                written, reason = await _in_thread(ctx, self._settings, stream_or_reuse), ""
            finally:
                _report(table, msg)
            if written is not None:
                rows, escaped, warnings, notes = written
                await node.record_write(ctx, msg, path, rows)
                for note in notes:
                    ctx.log(note, level="info")
                if warning := node.escape_warning(escaped):
                    ctx.log(warning, level="warn")
                add_warnings(msg, warnings)
                text = node.status_text(rows, escaped)
                if table.asks_for_cluster:
                    text += _place_text(is_local=bool(why_local))
                    if why_local:
                        ctx.log(f"{_OFF_CLUSTER} {why_local}")
                show_result(ctx, text, warnings, self._began_s)
                msg["filename"] = path if limits_of(ctx.service).file_folder else name
                if not ctx.may_defer:  # the flow was edited meanwhile
                    msg["payload"] = await self._computed(table, msg)
                return msg
        if table.asks_for_cluster:
            ctx.log(f"{_OFF_CLUSTER} {reason or why_local}")
        msg["payload"] = await self._computed(table, msg, reason)
        return await write(msg)

    async def _computed(self, value: Any, msg: Message, reason: str = "") -> Any:
        if not isinstance(value, LazyTable):
            return value
        try:
            return await _in_thread(self._ctx, self._settings, partial(self._evaluate, value))
        except OutOfMemoryError as error:
            raise error.because(reason) from None
        finally:
            _report(value, msg)

    def _evaluate(self, table: LazyTable, work: Work) -> pd.DataFrame:
        def evaluate() -> pd.DataFrame:
            frame = table.evaluate(work)
            check_sums(table, work, frame)
            return frame

        return self._reused(table, evaluate)

    def _reused(self, table: LazyTable, compute: Callable[[], T], writes: Path | None = None) -> T:
        """Compute, unless an earlier run on the canvas has run the same query on the same files."""
        steps = table.steps()
        result, outcomes = reuse_of(self._ctx, self._config, shares_tables=True)(
            lambda: (compute(), [each.outcome for each in steps]),
            inputs=table.key,
            writes=writes,
            is_pure=lambda _: all(each.is_pure for each in steps),
        )
        for each, outcome in zip(steps, outcomes, strict=True):
            each.outcome = outcome
        return result


def _place_text(*, is_local: bool) -> str:
    return " (not distributed)" if is_local else " (cluster)"


def _report(table: LazyTable, msg: Message) -> None:
    """Show at each node what its step has done; every branch's message gets the warnings."""
    for each in table.steps():
        outcome, origin = each.outcome, each.origin
        if outcome is None:
            continue
        warnings = list(outcome.warnings)
        add_warnings(msg, warnings)
        if origin.has_reported:
            continue
        origin.has_reported = True
        if each.refusal:
            origin.ctx.log(f"This step runs in memory. {each.refusal}")
        elif each.why_local:
            origin.ctx.log(f"{_OFF_CLUSTER} {each.why_local}")
        for warning in warnings:
            origin.ctx.log(warning, level="warn", msg=origin.msg)
        text = outcome.rows_text or "ran in query"
        if each.common_keys and not outcome.rows_text:
            text += f", on {quoted(each.common_keys)}"
        text += outcome.dropped_text
        if each.why_local is not None:
            text += _place_text(is_local=bool(each.why_local) or outcome.is_by_reference)
        if outcome.warnings:
            text += f", {counted(len(outcome.warnings), 'warning')}"
        details: dict[str, object] = {"highlight": outcome.highlight} if outcome.highlight else {}
        if origin.began_s:
            details["duration_s"] = time.perf_counter() - origin.began_s
        origin.ctx.status("yellow" if outcome.warnings else "green", "dot", text, details=details)


_NO_CLUSTER = (
    "VGD_TABLE_CLUSTER is on, but there is no Dask cluster. Start `vgd serve`, set VGD_SCHEDULER "
    "to a scheduler's address, or create a distributed.Client."
)
_NO_WORKER = "has no Dask worker for its query. It continues when one joins, as with `vgd worker`"


@contextlib.asynccontextmanager
async def cluster_access(ctx: Context, work: Work) -> AsyncIterator[None]:
    """Set `Work.connect` if a query may ask for the cluster; nothing connects before its call."""
    with _sources_lock:
        may_need_it = any(each.needs_cluster for each in _sources)
    if not (may_need_it or work.settings.table_cluster):
        yield
        return
    heavy = cast(Heavy, ctx.service(HeavyWork))  # type: ignore[type-abstract]  # by protocol
    tasks, loop = heavy.tasks, asyncio.get_running_loop()

    def connect(is_required: bool) -> Any:
        if heavy.is_in_task:
            return "It is part of a task on a worker already."
        work.progress("connecting to the cluster")
        try:
            return asyncio.run_coroutine_threadsafe(tasks.client(), loop).result()
        except PlatformError as error:
            if is_required:
                raise ClusterError(str(error)) from None
            if isinstance(error, NoClusterError) and SERVER_FOLDER_VARIABLE in whole_environment():
                return "The job has no cluster."  # it has only inherited the setting
            advice = "To run table queries on this machine, turn off VGD_TABLE_CLUSTER."
            cause = _NO_CLUSTER if isinstance(error, NoClusterError) else error
            raise ClusterError(f"{cause} {advice}") from None

    end_stall: Callable[[], None] | None = None

    def report(*, is_stalled: bool) -> None:
        nonlocal end_stall
        if is_stalled and end_stall is None:
            end_stall = platform(ctx).report_stall(_NO_WORKER)
        elif not is_stalled and end_stall is not None:
            end_stall()
            end_stall = None

    tasks.open()
    work.connect = connect
    ticks = ctx.every(_PROGRESS_S, lambda: report(is_stalled=work.lacks_workers))
    try:
        yield
    finally:
        ticks.cancel()
        report(is_stalled=False)
        await tasks.release()
