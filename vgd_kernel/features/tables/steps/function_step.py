"""Runs a function of the user as a table step, for *pipe* and for annotated *python* nodes."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.empty_lists import as_partial, is_named, lacks_columns, note_origin
from vgd_kernel.features.tables.http_errors import warn_of_http_error
from vgd_kernel.features.tables.steps.frames import table_payload, to_frame
from vgd_kernel.features.tables.steps.handover import unseal_payload
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.features.tables.steps.warnings import show_result
from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import SENDER, clone_value
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.python.table_functions import TableCall, checked_table
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.reuse import keeps_results
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.values.deep_copies import private_copy, sealed_copy
from vgd_kernel.toolkit.values.deferred import is_deferred

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.steps.planning import Write


class FunctionSteps:
    """Implements `vgd_kernel.toolkit.python.table_functions.TableFunctions`."""

    def handler(
        self,
        ctx: Context,
        call: TableCall,
        on_cluster: Callable[[Message, Write], Awaitable[Message | None]] | None = None,
    ) -> Receive:
        """Return a handler that works on one table at a time, as the other steps do.

        ``on_cluster`` gets a message with a deferred table, and the handler for one in memory.
        """
        import_in_background("pandas")

        async def in_memory(msg: Message) -> Message:
            return await run_function(ctx, call, msg, [msg], {})

        async def work(msg: Message) -> Message | None:
            msg.pop(SENDER, None)  # only a pipe with several inputs needs the sender
            warn_of_http_error(ctx, msg)
            if on_cluster and is_deferred(msg.get("payload")):
                return await on_cluster(msg, in_memory)
            return await in_memory(msg)

        return ctx.parallel(work, at_once=1)


async def run_function(
    ctx: Context,
    call: TableCall,
    msg: Message,
    inputs: Sequence[Message],
    named_inputs: Mapping[str, Message],
) -> Message:
    """Return ``msg`` with the result of `apply_function`, and update the status."""
    began_s = time.perf_counter()
    ctx.status("blue", "ring", "working")
    try:
        table = await apply_function(call, inputs, named_inputs)
    except BaseException:
        ctx.status()
        raise
    if keeps_results(ctx) and platform(ctx).may_share_tables:
        # The function may keep a reference to its result. The cache and later steps share one
        # sealed copy, instead of each making their own.
        table = await asyncio.to_thread(sealed_copy, table, clone_value)
    show_result(ctx, counted(len(table), "row"), [], began_s)
    msg["payload"] = table
    await unseal_payload(ctx, msg)
    return msg


async def apply_function(
    call: TableCall, inputs: Sequence[Any], named_inputs: Mapping[str, Any]
) -> pd.DataFrame:
    """Return the function's result for the tables in some messages, which stay unchanged.

    Raises:
        ExpressionError: A payload or the result is not a table.
    """
    messages = [*inputs, *named_inputs.values()]
    tables = [await asyncio.to_thread(_private_table, msg) for msg in messages]
    if len(tables) == 1 and lacks_columns(tables[0]):
        return tables[0]  # the function would fail on the first column that it names
    notes = [dict(table.attrs) for table in tables]
    # A first table that was made from an empty list is copied, as the fallback for a failure.
    untyped = [table.copy() for table in tables[:1] if is_named(table) or lacks_columns(table)]
    named_tables = dict(zip(named_inputs, tables[len(inputs) :], strict=True))
    try:
        # a sandbox's own check cannot be trusted
        result = checked_table(await call(*tables[: len(inputs)], **named_tables))
    except Exception as error:
        if not untyped or isinstance(error, SandboxError | ExpressionError):
            raise
        return as_partial(untyped[0])  # its columns have no types, which `.dt` and `.str` need
    table = await asyncio.to_thread(with_declared_types, result, notes)
    note_origin(table, untyped)
    return table


def _private_table(msg: Message) -> pd.DataFrame:
    """Return a copy of the input table that shares no array or cell with other nodes."""
    table: pd.DataFrame = private_copy(to_frame(table_payload(msg)), clone_value)
    return table


def with_declared_types(result: Any, notes: Sequence[dict[Any, Any]]) -> pd.DataFrame:
    """Restore the inputs' notes on column types, which operations such as ``merge`` drop."""
    from vgd_kernel.features.tables.pandas_helpers import arrow_columns  # imports pandas

    table = to_frame(result).copy(deep=False)  # the function may keep its result
    for key in (arrow_columns.ARROW_TYPES, arrow_columns.STRING_TYPES):
        if declared := [attrs[key] for attrs in notes if key in attrs]:
            table.attrs.setdefault(key, declared[0])
    return table
