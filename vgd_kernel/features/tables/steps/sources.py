"""Triggers a reader node once at startup, if no wire leads to it."""

from collections.abc import Awaitable, Callable

from vgd_kernel.model import Context, Message
from vgd_kernel.toolkit.runtime.platform_context import platform

START_DELAY_S = 0.1
"""Startup delay, as for an inject node, so that the caller can attach listeners."""


def read_at_start(
    ctx: Context, receive: Callable[[Message], Awaitable[None]], activity: str
) -> None:
    """Give an unwired node one empty message. A deployment waits for its ``activity``."""

    async def read(msg: Message) -> None:
        try:
            await receive(msg)
        except Exception as error:  # noqa: BLE001 - a source may run the user's code
            ctx.report_fault(str(error))
            ctx.error(error, msg)  # with a message, so that catch nodes get it

    def begin() -> None:
        if platform(ctx).senders or platform(ctx).awaits_batch:
            ctx.report_ready()
        else:
            ctx.spawn(read({"_msgid": ctx.new_id()}))

    if not platform(ctx).senders:
        ctx.report_starting(activity)
    platform(ctx).after_start(START_DELAY_S, begin)
