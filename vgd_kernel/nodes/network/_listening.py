"""Binds a node's listening port, and retries while the port is in use."""

import asyncio
from collections.abc import Callable

from vgd_kernel.model import Context

RETRY_S = 2.0
"""Delay between attempts. Each costs one system call."""


def keep_binding(ctx: Context, port: int, bind: Callable[[], str | None]) -> OSError | None:
    """Call ``bind`` now, and retry until it succeeds. Return the error of the first attempt.

    ``bind`` may return a fault to report even though the port is bound.
    """

    def attempt() -> OSError | None:
        try:
            cause = bind()
        except OSError as error:
            ctx.report_fault(
                f"cannot listen on port {port}: {error.strerror or error}. Choose another port, "
                "or stop the program that uses it."
            )
            return error
        if cause:
            ctx.report_fault(cause)
        else:
            ctx.report_ready()
        return None

    async def retry() -> None:
        while True:
            await asyncio.sleep(RETRY_S)
            if attempt() is None:
                return

    if (error := attempt()) is not None:
        ctx.spawn(retry(), source=True)
    return error
