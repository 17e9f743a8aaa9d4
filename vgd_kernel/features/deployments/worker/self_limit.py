"""Ends a worker whose event loop is stuck, also when no server can reach its process.

The timer is `faulthandler`'s, which needs no GIL. It prints the stack of every thread and exits
with code 1, so that the worker's supervisor starts it again.
"""

from __future__ import annotations

import asyncio
import faulthandler
from collections.abc import Callable

from vgd_kernel.system import posix
from vgd_kernel.system.host import CAN_FORK

REARM_S = 5.0
"""How often the loop restarts the timer; each restart costs a thread."""

_STDERR = 2


async def exit_when_stuck(limit_s: Callable[[], float]) -> None:
    """Exit the process if its event loop is blocked for a few seconds beyond a limit.

    This works even if no server can reach the process. The timer is `faulthandler`'s, which needs
    no GIL. It prints every thread's stack and exits with code 1, so that a supervisor restarts it.
    """
    is_active = True

    def arm() -> None:
        if is_active:  # after the server's own verdict, which says why
            faulthandler.dump_traceback_later(limit_s() + 2 * REARM_S, exit=True, file=_STDERR)

    if CAN_FORK:  # at its exit, a child would wait for the timer's thread
        posix.register_at_fork(before=faulthandler.cancel_dump_traceback_later, after_in_parent=arm)
    try:
        while True:
            arm()
            await asyncio.sleep(REARM_S)
    finally:
        is_active = False
        faulthandler.cancel_dump_traceback_later()
