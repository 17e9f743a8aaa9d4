"""Moves a run through virtual time, and waits for its real work, such as threads, on the way."""

from vgd_kernel.engine import Run
from vgd_kernel.testing.clock import VirtualClock

GRACE_S = 0.25
"""The longest real wait for a thread or request before the next timer fires. The work may be
waiting for that timer, which cannot be detected."""


async def advance(run: Run, clock: VirtualClock, seconds: float) -> None:
    """Advance the clock, and let the run work before and after each timer."""
    until_s = clock.now() + seconds
    await settle(run, clock)
    while clock.ring_next(until_s):
        await settle(run, clock)


async def settle(run: Run, clock: VirtualClock) -> None:
    """Let the flow run as far as it can without advancing the clock."""
    await clock.settle()
    await run.settled(None if clock.next_s is None else GRACE_S)
    await clock.settle()
