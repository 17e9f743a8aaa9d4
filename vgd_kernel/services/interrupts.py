"""Interrupts node code that runs outside the event loop, so that its ``finally`` blocks run.

Only the process of a job's run does this, when the run is stopped. Everywhere else a node that
stops kills its process and abandons its thread.
"""

import asyncio
from typing import Protocol
from weakref import WeakSet

STOP_GRACE_S = 10.0
"""Time that a stopped run has to clean up before it is killed; the same as ``docker stop``."""


class Interruptible(Protocol):
    """Runs node code in threads or processes."""

    async def interrupt(self) -> None:
        """Raise `KeyboardInterrupt` in the code that is running, and wait until it has ended."""


interruptible: WeakSet[Interruptible] = WeakSet()
"""All instances in this process; each registers itself."""


def interrupt_all() -> list[asyncio.Task[None]]:
    """Start to interrupt all of them."""
    return [asyncio.ensure_future(each.interrupt()) for each in interruptible]
