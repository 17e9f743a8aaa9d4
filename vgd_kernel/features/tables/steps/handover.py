"""Decides whether a table node sends Arrow columns or Python objects.

Only table nodes get Arrow columns. Every other node gets Decimals, dates, arrays and None, as from
``pandas.read_parquet``, unless the flow's own code has made the Arrow columns.

Likewise, only table nodes get arrays that the result cache shares (`toolkit.values.sealed_memory`).
"""

import asyncio
from collections.abc import Awaitable, Sequence
from typing import Any

from vgd_kernel.features.tables.http_errors import warn_of_http_error
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.deep_copies import has_sealed_arrays, unsealed

_FROM_TABLE_NODE = ""
"""The mark in a table's ``attrs`` that a table node, not user code, has made its Arrow columns."""


async def hand_over(
    ctx: Context, msg: Message, inputs: Sequence[Any], work: Awaitable[Message | None]
) -> Message | None:
    """Return the result of a node's work on some tables, in the form that its receivers take."""
    warn_of_http_error(ctx, msg)
    is_foreign = any(map(_has_foreign_columns, inputs))
    try:
        result = await work
    except FlowError:
        if not is_foreign and platform(ctx).failures_are_read:
            await convert_payload(msg, keeps_arrow=False)
        raise
    if result is None:
        return None
    if not is_foreign:
        await convert_payload(result, keeps_arrow=platform(ctx).may_defer)
    await unseal_payload(ctx, result)
    return result


async def unseal_payload(ctx: Context, msg: Message) -> None:
    """Give a table its own copy of the arrays that it shares, if it may reach user code."""
    if has_sealed_arrays(table := msg.get("payload")) and not platform(ctx).may_share_tables:
        msg["payload"] = await asyncio.to_thread(unsealed, table)


async def convert_payload(msg: Message, *, keeps_arrow: bool) -> None:
    """Convert a table's Arrow columns to objects, or mark them as those of a table node."""
    frame: Any = msg.get("payload")
    if not hasattr(frame, "isetitem"):  # tests for a DataFrame without importing pandas
        return
    from vgd_kernel.features.tables.pandas_helpers import arrow_columns  # imports pandas

    held = _held_columns(frame)
    if not held:
        if frame.attrs.get(arrow_columns.ARROW_TYPES) == _FROM_TABLE_NODE:
            del frame.attrs[arrow_columns.ARROW_TYPES]
        return
    dates = (frame.iloc[:, at].array.__arrow_array__() for at in held if "date" in str(held[at]))
    # pandas cannot print Arrow dates outside the years 1 to 9999, so those are always converted.
    if keeps_arrow and not any(map(arrow_columns.has_far_dates, dates)):
        frame.attrs[arrow_columns.ARROW_TYPES] = _FROM_TABLE_NODE
    else:
        msg["payload"] = await asyncio.to_thread(arrow_columns.as_objects, frame)


def _has_foreign_columns(value: Any) -> bool:
    """Return whether a value is a DataFrame with Arrow columns that user code has made."""
    if not hasattr(value, "isetitem"):
        return False
    from vgd_kernel.features.tables.pandas_helpers import arrow_columns  # imports pandas

    return arrow_columns.ARROW_TYPES not in value.attrs and bool(_held_columns(value))


def _held_columns(frame: Any) -> dict[int, Any]:
    """As `held_columns`, but without listing each column's type if none is an Arrow type."""
    from vgd_kernel.features.tables.pandas_helpers import arrow_columns  # imports pandas

    has_arrow = any(hasattr(block.dtype, "pyarrow_dtype") for block in frame._mgr.blocks)
    return arrow_columns.held_columns(frame) if has_arrow else {}
