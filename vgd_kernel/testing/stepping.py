"""Moves a run through virtual time, and waits for its real work, such as threads, on the way."""

import math
import time

from vgd_kernel.engine import Run
from vgd_kernel.testing.clock import VirtualClock

GRACE_S = 0.25
"""The longest real wait for a thread or request before the next timer fires. The work may be
waiting for that timer, which cannot be detected."""


async def advance(
    run: Run, clock: VirtualClock, seconds: float, deadline_s: float = math.inf
) -> None:
    """Advance the clock, and let the run `settle` before and after each timer."""
    until_s = clock.now() + seconds
    await settle(run, clock, deadline_s)
    while clock.ring_next(until_s):
        await settle(run, clock, deadline_s)


async def settle(run: Run, clock: VirtualClock, deadline_s: float = math.inf) -> None:
    """Let the flow run as far as it can without advancing the clock.

    Real work is awaited only until `time.monotonic` reaches ``deadline_s``.
    """
    await clock.settle()
    wait_s = max(0.0, deadline_s - time.monotonic())
    if clock.next_s is not None:
        wait_s = min(wait_s, GRACE_S)
    await run.settled(None if wait_s == math.inf else wait_s)
    await clock.settle()
