"""Keeps a JSON value, the *view*, up to date in any number of browsers.

A change is encoded once for all viewers. Nothing is queued: a viewer that has missed a change gets
the whole view instead, so a slow connection costs no memory.
"""

import asyncio
import json
from collections.abc import Iterator
from typing import Any

from vgd_kernel.features.tables.reports.pages.app import Visitor

MAX_SHIFT = 100
"""A list that has moved by more items since the last update is sent whole."""


class Broadcast:
    """A view and its viewers. A view must not be modified once it is published."""

    def __init__(self, view: dict[str, Any]) -> None:
        self._view = self._previous = view
        self._changes_frame = ""
        self._changed = asyncio.Event()

    def publish(self, view: dict[str, Any]) -> None:
        self._previous, self._view = self._view, view
        self._changes_frame = ""
        self._changed.set()
        self._changed = asyncio.Event()

    async def serve(self, visitor: Visitor) -> None:
        """Send the view and its changes until the visitor leaves."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.follow(visitor))
            while True:
                await visitor.receive()

    async def follow(self, visitor: Visitor) -> None:
        """Like `serve`, for a caller that reads the visitor's frames itself."""
        sent = None
        while True:
            changed = self._changed
            frame = self._frame_after(sent)
            sent = self._view
            await visitor.send(frame)
            await changed.wait()

    def _frame_after(self, sent: dict[str, Any] | None) -> str:
        if sent is not self._previous:
            return json.dumps({"view": self._view}, separators=(",", ":"))
        if not self._changes_frame:
            frame = {"changes": list(changes(self._previous, self._view, []))}
            self._changes_frame = json.dumps(frame, separators=(",", ":"))
        return self._changes_frame


def changes(old: Any, new: Any, path: list[str | int]) -> Iterator[dict[str, Any]]:
    """Yield the changes that turn one JSON value into another.

    >>> list(changes({"y": [1, 2, 3], "a": 1}, {"y": [2, 3, 4], "a": 2}, []))
    [{'path': ['y'], 'drop': 1, 'append': [4]}, {'path': ['a'], 'value': 2}]
    """
    if old is new or old == new:
        return
    are_lists = isinstance(old, list) and isinstance(new, list)
    if isinstance(old, dict) and isinstance(new, dict) and old.keys() == new.keys():
        for key in new:
            yield from changes(old[key], new[key], [*path, key])
    elif are_lists and len(old) == len(new) and isinstance(new[0], dict):
        for index, item in enumerate(new):
            yield from changes(old[index], item, [*path, index])
    elif are_lists and (shift := _shift(old, new)) is not None:
        yield {"path": path, "drop": shift, "append": new[len(old) - shift :]}
    else:
        yield {"path": path, "value": new}


def _shift(old: list[Any], new: list[Any]) -> int | None:
    """Return how many items a rolling window has dropped, or None if it is another list."""
    for shift in range(min(len(old), MAX_SHIFT)):
        if new and old[shift] == new[0] and old[shift:] == new[: len(old) - shift]:
            return shift
    return None
