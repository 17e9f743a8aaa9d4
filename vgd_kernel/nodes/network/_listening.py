"""Opening a port that may be taken: the node tries again until it is free."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from vgd_kernel.model import Context

RETRY_S = 2.0
"""Pause between two attempts; an attempt is one system call."""


def keep_binding(ctx: Context, port: int, bind: Callable[[], str | None]) -> OSError | None:
    """Call ``bind`` now, and again until it does not raise; return the error of the first try.

    ``bind`` may return why the node does not work although it has the port.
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
