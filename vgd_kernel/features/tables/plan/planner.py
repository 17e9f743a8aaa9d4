"""`LazyPlanner`, which turns table nodes into a query; imports polars only for large files."""

from __future__ import annotations

import asyncio
import contextlib
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, lru_cache
from importlib import metadata, util
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.plan.files import NotScannedError
from vgd_kernel.features.tables.plan.query_resources import OutOfMemoryError, Work
from vgd_kernel.features.tables.settings import DEFAULT_LAZY_ROWS, TableSettings
from vgd_kernel.features.tables.steps.planning import is_on_s3, off_cluster
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import whole_environment
from vgd_kernel.system.address_space import address_limit_bytes
from vgd_kernel.system.live_files import first_bytes
from vgd_kernel.toolkit.python.garbage import importing
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import guard_of

if TYPE_CHECKING:
    from vgd_kernel.features.tables.steps.planning import Prepare, Waiting, Write
    from vgd_kernel.features.tables.steps.step import TableStep

_WIDE_COLUMNS = 20
"""A row of a wider table counts as several."""

_MIN_JOINED_ROWS = 50_000
"""A smaller file is read sooner than its steps are planned, even if it joins a query."""

_OBJECT_BYTES_PER_ROW = 100
"""Objects on S3 count as large by their size, since their rows are unknown before a download."""

_GRACE_S = 0.5
"""A second table that arrives within this time of the last scan or query costs no extra pass."""

_MIN_POLARS = (2, 2)

_PLANNING_BYTES, _LIBRARY_BYTES = 80e6, 220e6
"""The addresses that planning and importing polars need; it aborts a process that has none left."""


class LazyPlanner:
    """See `vgd_kernel.features.tables.steps.planning.Planner`."""

    def __init__(self, settings: TableSettings) -> None:
        self._at_start = settings
        self._has_scanned = False
        self._busy: list[str] = []

    @property
    def _settings(self) -> TableSettings:
        """The settings, with the cluster as it is set now: a notebook may do that after a run."""
        if text := whole_environment().get("VGD_TABLE_CLUSTER"):
            return TableSettings(**self._at_start.model_dump() | {"table_cluster": text})
        return self._at_start

    def uses_cluster(self) -> bool:
        return self._settings.table_cluster

    def scan_for_cluster(self, ctx: Context, name: str, options: Options) -> Reading:
        from vgd_kernel.features.tables.formats.sources import local_files

        if options.guard.is_active:
            raise off_cluster("The flow's sandbox cannot be enforced on other workers.")
        outcome: Any = ""
        if is_on_s3(name):
            outcome = self._scan_objects(ctx, name, options, 1, is_for_cluster=True)
        elif format := _format_if_large(paths := local_files(name, options.guard), options, 1):
            outcome = self._scan(ctx, name, paths, format, options)
        if isinstance(outcome, str):
            raise off_cluster(outcome or "Only CSV and Parquet files with rows are streamed.")
        outcome.frame.needs_cluster = True
        return cast(Reading, outcome)

    def scan(
        self, ctx: Context, name: str, options: Options, *, has_failed: bool = False
    ) -> Reading | str:
        from vgd_kernel.features.tables.formats.sources import local_files

        if is_on_s3(name):
            min_bytes = _OBJECT_BYTES_PER_ROW * self._settings.table_lazy_rows
            if options.guard.is_active or not min_bytes:
                return ""
            return self._scan_objects(
                ctx, name, options, min_bytes, is_for_cluster=self.uses_cluster()
            )
        try:
            paths = local_files(name, options.guard)
            min_rows = self._settings.table_lazy_rows
            format = _format_if_large(paths, options, min(min_rows, 1) if has_failed else min_rows)
            may_choose = self._may_choose() and not has_failed
            if may_choose and format and self._prefers_pandas(ctx, paths, format):
                return ""
            is_optional = may_choose and not format and self._prefers_query(ctx, paths, options)
        except OSError, ValueError:
            return ""  # the reader reports it
        if is_optional:
            with contextlib.suppress(OutOfMemoryError):
                outcome = self._scan(ctx, name, paths, "parquet", options)
                return "" if isinstance(outcome, str) else outcome
        if not format or (has_failed and not (format == "parquet" and "=" in paths[0].parent.name)):
            return ""
        return self._scan(ctx, name, paths, format, options)

    def _may_choose(self) -> bool:
        """Return whether the steps have a say; a threshold or cluster that was set is obeyed."""
        settings = self._settings
        return settings.table_lazy_rows == DEFAULT_LAZY_ROWS and not settings.table_cluster

    def _prefers_pandas(self, ctx: Context, paths: Sequence[Path], format: str) -> bool:
        """Return whether a query over large files would only add a detour."""
        from vgd_kernel.features.tables.plan.executor_choice import (
            is_loaded_anyway,
            is_loaded_sooner,
        )

        work = Work(self._settings)
        if format == "csv" and is_loaded_sooner(paths, work):
            return True
        is_loaded = is_loaded_anyway(ctx, paths, format, work)
        return is_loaded and not self._is_joined_to_large_file(ctx)

    def _prefers_query(self, ctx: Context, paths: Sequence[Path], options: Options) -> bool:
        """Return whether a query reads smaller files faster, because it skips unused columns."""
        is_worth_planning = _format_if_large(paths, options, _MIN_JOINED_ROWS) == "parquet"
        return is_worth_planning and self._is_joined_to_large_file(ctx)

    def _is_joined_to_large_file(self, ctx: Context) -> bool:
        from vgd_kernel.features.tables.files.file_node import locator
        from vgd_kernel.features.tables.formats.sources import local_files
        from vgd_kernel.features.tables.plan.executor_choice import is_joined_to_large_file

        options = Options(guard=guard_of(ctx.service))

        def is_large(name: str) -> bool:
            with contextlib.suppress(OSError, ValueError, FlowError):  # its own reader reports it
                paths = local_files(locator(ctx)(name), options.guard)
                return bool(_format_if_large(paths, options, DEFAULT_LAZY_ROWS))
            return False

        return is_joined_to_large_file(ctx, lambda name: _is_fixed_path(name) and is_large(name))

    def _scan(
        self, ctx: Context, name: str, paths: Sequence[Path], format: str, options: Options
    ) -> Reading | str:
        return self._plan(
            ctx,
            lambda sources, work: sources.plan_source(name, paths, format, options, work),
            lambda: sum(path.stat().st_size for path in paths),
        )

    def _scan_objects(
        self, ctx: Context, name: str, options: Options, min_bytes: int, *, is_for_cluster: bool
    ) -> Reading | str:
        from vgd_kernel.features.tables.plan.objects import ObjectStore, format_of

        objects = ObjectStore(options).tables_at(name)
        size_bytes, format = sum(each.size_bytes for each in objects), format_of(objects, options)
        if not format or size_bytes < min_bytes:
            return ""
        return self._plan(
            ctx,
            lambda sources, work: sources.plan_objects(
                name, objects, format, options, work, is_for_cluster=is_for_cluster
            ),
            lambda: size_bytes,
        )

    def _plan(
        self, ctx: Context, plan: Callable[[Any, Work], Any], size_bytes: Callable[[], int]
    ) -> Reading | str:
        """Call ``plan`` with the module `sources`, if there is room to import it."""
        if not _has_polars():
            return 'To stream large files, run pip install "polars>=2.2".'
        work = Work(self._settings)
        needed_bytes = _PLANNING_BYTES
        if "polars" not in sys.modules:
            needed_bytes += _LIBRARY_BYTES
        if _free_address_bytes() < needed_bytes:
            reason = "Streaming needs more address space than ulimit -v allows."
            try:
                work.need(2 * size_bytes())
            except OutOfMemoryError:
                raise OutOfMemoryError("the files cannot be streamed", reason) from None
            return reason
        with importing():
            from vgd_kernel.features.tables.plan import chain, sources

        self._busy.append(run_id := platform(ctx).run_id)
        try:
            table = plan(sources, work)
        except NotScannedError as reason:
            if size_bytes() > work.room_bytes():
                raise OutOfMemoryError("the files cannot be streamed", str(reason)) from None
            return str(reason)
        except MemoryError:
            raise OutOfMemoryError("the files cannot be scanned", "Raise the limit.") from None
        finally:
            self._busy.remove(run_id)
        chain.begin(ctx, table)
        self._has_scanned = True
        reading: Reading = replace(table.scan.reading, files=[file.name for file in table.files])
        reading.frame = table
        return reading

    async def step(
        self, ctx: Context, step: TableStep, msg: Message, values: Sequence[Any]
    ) -> Message | None:
        from vgd_kernel.features.tables.plan.chain import Link

        link = Link(ctx, step, self._settings)
        self._busy.append(run_id := platform(ctx).run_id)
        try:
            return await link.handle(msg, link.step(step, msg, values))
        finally:
            self._busy.remove(run_id)

    async def write(self, ctx: Context, node: Any, msg: Message, write: Write) -> Message | None:
        from vgd_kernel.features.tables.plan.chain import Link

        link = Link(ctx, node, self._settings)
        return await link.handle(msg, link.write(node, msg, write))

    async def apply(
        self, ctx: Context, node: Any, msg: Message, prepare: Prepare, in_memory: Write
    ) -> Message | None:
        from vgd_kernel.features.tables.plan.chain import Link

        link = Link(ctx, node, self._settings)
        self._busy.append(run_id := platform(ctx).run_id)
        try:
            return await link.handle(msg, link.apply(msg, prepare, in_memory))
        finally:
            self._busy.remove(run_id)

    async def hold(self, ctx: Context, step: TableStep, msg: Message, waiting: Waiting) -> None:
        from vgd_kernel.features.tables.plan.chain import Link

        since_s = time.monotonic()
        while waiting.holds(msg):
            if platform(ctx).run_id in self._busy:
                since_s = time.monotonic()
            elif time.monotonic() - since_s > _GRACE_S:
                link = Link(ctx, step, self._settings)
                await link.handle(msg, link.settle(msg, waiting))
                return
            await asyncio.sleep(0.02)

    async def before_write(self, ctx: Context, name: str) -> None:
        if self._has_scanned and "://" not in name:
            from vgd_kernel.features.tables.plan.chain import load_sources

            await load_sources(ctx, Path(name), self._settings)


def _free_address_bytes() -> float:
    import psutil  # type: ignore[import-untyped]  # it has no types

    return float(address_limit_bytes() - psutil.Process().memory_info().vms)


@cache
def _polars_version() -> tuple[int, ...]:
    return tuple(map(int, metadata.version("polars").split(".")[:2]))


def _has_polars() -> bool:
    try:
        return util.find_spec("polars") is not None and _polars_version() >= _MIN_POLARS
    except ImportError, ValueError:
        return False


def _is_fixed_path(name: str) -> bool:
    return bool(name) and "://" not in name and "{" not in name


@lru_cache(64)
def _parquet_shape(path: Path, size_bytes: int, modified_ns: int) -> tuple[int, float]:
    """Return the rows and columns of a file in one state; a large footer takes milliseconds."""
    from pyarrow import parquet

    footer = parquet.read_metadata(path)
    return footer.num_rows, footer.num_columns


def _format_if_large(paths: Sequence[Path], options: Options, min_rows: int) -> str:
    """Return ``parquet`` or ``csv`` if all files are that, and have about enough rows together."""
    sizes = {path: path.stat().st_size for path in paths}
    size = sum(sizes.values())
    if not min_rows or size < min_rows / 4:
        return ""
    largest = max(sizes, key=sizes.__getitem__)
    start = first_bytes(largest, 2**16)
    if start.startswith(b"PAR1"):
        row_count, columns = _parquet_shape(largest, sizes[largest], largest.stat().st_mtime_ns)
        format, rows = "parquet", row_count / sizes[largest]
    elif b"\0" not in start and all(
        path.suffix.lower() in (".csv", ".tsv", ".tab", ".txt") for path in paths
    ):
        lines = start.count(b"\n")
        format, rows, columns = "csv", lines / len(start), len(start) / 8 / max(1, lines)
    else:
        return ""
    is_large = round(rows * size * max(1, columns / _WIDE_COLUMNS)) >= min_rows
    return format if is_large and options.format in ("", format) else ""
