"""The interface from table nodes to the lazy query planner in the `plan` package."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from vgd_kernel.features.tables.formats.options import TableError
from vgd_kernel.features.tables.steps.handover import hand_over, unseal_payload
from vgd_kernel.model import Context, Message, Node
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.deferred import is_deferred

if TYPE_CHECKING:
    from vgd_kernel.features.tables.formats.options import Options, Reading
    from vgd_kernel.features.tables.steps.step import TableStep

Write = Callable[[Message], Awaitable[Message]]

_NOT_LOCAL = "Only files on S3, and those that every worker has at the same path, are streamed."
_NO_QUERY = (
    "The next step needs the whole table, or there is none. A pipe does not need it if it has "
    "per_part=True."
)


class PartFunction(NamedTuple):
    """A function of a DataFrame whose results for the parts of a table make up that for the whole.

    Attributes:
        local: Runs it in this process, and blocks.
        packed: The same function for a worker, pickled.
    """

    local: Callable[[Any], Any]
    packed: bytes


Prepare = Callable[[], Awaitable[PartFunction | str]]
"""Returns a node's function for the cluster, or why it cannot run there."""


class Waiting(Protocol):
    """The messages that a node buffers until its other tables arrive."""

    def holds(self, msg: Message) -> bool:
        """Return whether a message is still waiting."""

    def drop(self, msg: Message) -> None:
        """Forget a waiting message."""


class Planner(Protocol):
    """Builds and runs queries. A result of None means that an earlier node reported an error."""

    def scan(
        self, ctx: Context, name: str, options: Options, *, has_failed: bool = False
    ) -> Reading | str:
        """Return a `Reading` with a deferred table, or a string if the files are not scanned.

        The string says why large files must be read into memory, and is empty for small ones.
        The call blocks.

        If the reader ``has_failed``, Parquet partitions of any size are scanned, because a filter
        may skip the damaged ones.
        """

    def uses_cluster(self) -> bool:
        """Return whether the settings send all queries to the cluster."""

    def scan_for_cluster(self, ctx: Context, name: str, options: Options) -> Reading:
        """Scan files of any size for a query on the cluster, or raise `off_cluster`. It blocks."""

    async def step(
        self, ctx: Context, step: TableStep, msg: Message, values: Sequence[Any]
    ) -> Message | None:
        """Return the message with the result of a step that has a deferred input."""

    async def write(self, ctx: Context, node: Node, msg: Message, write: Write) -> Message | None:
        """Stream a deferred table to a file, or else compute it and call ``write``."""

    async def apply(
        self, ctx: Context, node: Node, msg: Message, prepare: Prepare, in_memory: Write
    ) -> Message | None:
        """Apply a function to a deferred table on the cluster, or else call ``in_memory``."""

    async def hold(self, ctx: Context, step: TableStep, msg: Message, waiting: Waiting) -> None:
        """If a deferred table keeps waiting, copy its files and run its steps; drop it on error."""

    async def before_write(self, ctx: Context, name: str) -> None:
        """Load the deferred tables of this run that come from a file that is about to change."""


def planner_of(ctx: Context) -> Planner | None:
    """Return the planner, if the run has one."""
    try:
        return ctx.service(Planner)  # type: ignore[type-abstract]  # by protocol
    except PlatformError:
        return None


def is_on_s3(name: str) -> bool:
    return name.lower().startswith(("s3://", "s3a://"))


def off_cluster(reason: str) -> TableError:
    """Return the error of a *read table* that was asked to run on the cluster, and cannot."""
    return TableError(
        f"This table cannot be streamed on the cluster. {reason} Remove run_in, or spread the "
        'files with for_each_file(…, run_in="dask").',
        field="runIn",
    )


async def scan_or_read(
    ctx: Context,
    name: str,
    options: Options,
    read: Callable[[], Reading],
    *,
    on_cluster: bool = False,
) -> Reading:
    """Scan large files lazily if the next nodes accept that, and otherwise call ``read``.

    Raises:
        TableError: They are to be streamed ``on_cluster``, and cannot be.
    """
    planner, context = planner_of(ctx), platform(ctx)
    has_files = name and ("://" not in name or is_on_s3(name))

    def may_defer() -> bool:
        if context.may_defer:
            return True
        is_for_cluster = on_cluster or (planner is not None and planner.uses_cluster())
        return is_for_cluster and context.may_defer_to_cluster

    if planner is None or not (has_files and may_defer() and any(context.wire_counts)):
        reason = _NO_QUERY if has_files else _NOT_LOCAL
        if on_cluster:
            raise off_cluster(reason)
        if planner is not None and "://" in name and planner.uses_cluster():
            ctx.log(f"This step does not run on the cluster. {reason}")
        return await asyncio.to_thread(read)
    if on_cluster:
        return await asyncio.to_thread(planner.scan_for_cluster, ctx, name, options)

    def scan() -> Reading:
        outcome = planner.scan(ctx, name, options)
        if not isinstance(outcome, str):
            return outcome
        try:
            reading = read()
        except TableError:
            if outcome or "://" in name:  # these files cannot be scanned either
                raise
            retry = planner.scan(ctx, name, options, has_failed=True)
            if isinstance(retry, str):
                raise
            return retry
        if outcome:
            reading.notes.append(f"The whole table was read into memory. {outcome}")
        return reading

    reading = await asyncio.to_thread(scan)
    if is_deferred(reading.frame) and not may_defer():  # the flow was edited meanwhile
        return await asyncio.to_thread(read)
    return reading


def streaming(
    ctx: Context, node: Node, write: Write
) -> Callable[[Message], Awaitable[Message | None]]:
    """Return the *write table* handler for any table; ``write`` gets only in-memory ones."""

    async def work(msg: Message) -> Message | None:
        table = msg.get("payload")
        # A form's download is written from memory, and so are an item's partitions of a folder.
        item = item_of(ctx)
        may_stream = ctx.id not in item.shared_writers if item else platform(ctx).batch is None
        if may_stream and is_deferred(table) and (planner := planner_of(ctx)):
            return await hand_over(ctx, msg, [table], planner.write(ctx, node, msg, write))
        return await hand_over(ctx, msg, [table], write(msg))

    return work


async def apply_to_parts(
    ctx: Context, node: Node, msg: Message, prepare: Prepare, in_memory: Write
) -> Message | None:
    """Handle the deferred table of a node that ``works_on_parts``; see `Planner.apply`."""
    planner = planner_of(ctx)
    assert planner is not None, "only a planner defers tables"
    if result := await planner.apply(ctx, node, msg, prepare, in_memory):
        await unseal_payload(ctx, result)
    return result


def hold(ctx: Context, step: TableStep, msg: Message, waiting: Waiting) -> None:
    """Run `Planner.hold` in the background if a message waits with a deferred table."""
    if is_deferred(msg.get("payload")) and waiting.holds(msg) and (planner := planner_of(ctx)):
        ctx.spawn(planner.hold(ctx, step, msg, waiting))


async def before_write(ctx: Context, name: str) -> None:
    """See `Planner.before_write`."""
    if name and (planner := planner_of(ctx)):
        await planner.before_write(ctx, name)
