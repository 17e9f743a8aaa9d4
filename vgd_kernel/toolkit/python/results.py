"""Sends the return value of Python code as messages, and warns of any without an output."""

from collections.abc import Iterable
from typing import Any

from vgd_kernel.model.context import Context


def is_message_list(result: Any) -> bool:
    """Return whether a result has one item per output or per message."""
    is_single = isinstance(result, (dict, str, bytes)) or _is_table(result)
    return not is_single and isinstance(result, Iterable)


def emit_result(ctx: Context, result: Any, *, clone_first: bool = False) -> None:
    """Send a result as `Context.emit` does, and warn of messages without an output."""
    count = len(ctx.outputs)
    if count and is_message_list(result):
        result = [list(item) if is_message_list(item) else item for item in result]
        if any(map(_has_message, result[count:])):
            outputs = "outputs" if count > 1 else "output"
            ctx.log(
                f"Messages were dropped: the result has {len(result)} items, one per output, but "
                f"the node has {count} {outputs}. To send several messages to one "
                "output, return [[first, second]]. Otherwise, increase outputs.",
                level="warn",
            )
    ctx.emit(result, clone_first=clone_first)


def _is_table(value: Any) -> bool:
    return hasattr(type(value), "columns")  # iterating would give its columns


def _has_message(item: Any) -> bool:
    return any(map(_has_message, item)) if isinstance(item, list) else item is not None
