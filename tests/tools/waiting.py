"""Polling for what other threads and processes do. Prefer the event itself where there is one."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import time
from collections.abc import Awaitable, Callable
from typing import Any

from patience import PATIENCE_S


def wait_until(look: Callable[[], Any], what: str = "", **options: Any) -> Any:
    """Return the first true value of a function. `_Wait` has the options."""
    wait = _Wait(what, **options)
    while True:
        with wait:
            if seen := look():
                return seen
        time.sleep(wait.pause_s())


async def until(
    look: Callable[[], Any],
    what: str = "",
    *,
    woken_by: asyncio.Event | None = None,
    **options: Any,
) -> Any:
    """Like `wait_until`, on an event loop; the function may return a coroutine.

    An event that is set on each change ends a pause early, so that no brief state is missed.
    """
    wait, changed = _Wait(what, **options), woken_by or asyncio.Event()
    while True:
        changed.clear()
        with wait:
            seen = look()
            if inspect.iscoroutine(seen):
                seen = await seen
            if seen:
                return seen
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(wait.pause_s()):
                await changed.wait()


async def until_value(look: Callable[[], Awaitable[Any]], fits: Callable[[Any], Any]) -> Any:
    """Return the first result of a coroutine function that fits."""

    async def fitting() -> list[Any]:
        return [seen] if fits(seen := await look()) else []

    return (await until(fitting))[0]


class _Wait:
    """The deadline and the pace of a wait; entered for each look.

    Args:
        what: What is awaited, for the failure's message.
        within_s: The deadline.
        every_s: A fixed pause, for measurements. By default it grows with the cost of a look,
            and with the time waited.
        despite: Errors that mean "not yet". The last one is the cause of the failure.
    """

    def __init__(
        self,
        what: str,
        *,
        within_s: float = PATIENCE_S,
        every_s: float | None = None,
        despite: type[Exception] | tuple[type[Exception], ...] = (),
    ) -> None:
        self._failure = f"waited {within_s:g} s for {what or 'a condition'}"
        self._began_s = time.monotonic()
        self._deadline_s = self._began_s + within_s
        self._every_s, self._despite = every_s, despite
        self._error: BaseException | None = None

    def __enter__(self) -> None:
        self._looked_s = time.monotonic()

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> bool:
        self._error = error
        return isinstance(error, self._despite)

    def pause_s(self) -> float:
        now_s = time.monotonic()
        if now_s > self._deadline_s:
            raise AssertionError(self._failure) from self._error
        looked_s, waited_s = now_s - self._looked_s, now_s - self._began_s
        return self._every_s or min(0.005 + 4 * looked_s + waited_s / 50, 0.25)
