"""Notebook types that show messages as a tree or table, stream them, or make a DataFrame."""

from __future__ import annotations

import asyncio
import queue
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from pprint import pformat
from typing import TYPE_CHECKING, Any, SupportsIndex, overload

from vgd_kernel.model import Message
from vgd_kernel.notebook.cards import card
from vgd_kernel.toolkit.units.times import Duration, to_seconds
from vgd_kernel.toolkit.values.serialize import to_jsonable

if TYPE_CHECKING:
    import pandas as pd

Listener = Callable[[Message | None], None]
"""Takes each message that arrives, on the engine's thread; None when the run has stopped."""

Subscribe = Callable[[Listener], tuple[list[Message], Callable[[], None]]]
"""Returns the messages so far and an unsubscribe function. No message is missed."""


MAX_BUFFERED = 10_000
"""The number of messages buffered for a slow reader. The oldest are dropped first."""


MAX_ROWS = 10
"""The number of trailing messages that are displayed from a long list."""


class ShownMessage(Message):
    """A message (a ``dict``) that is displayed as a tree."""

    def _repr_mimebundle_(self, **_: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        text = pformat(dict(self), width=100, sort_dicts=False)
        bundle = {"application/json": to_jsonable(dict(self)), "text/plain": text}
        return bundle, {"application/json": {"expanded": True}}


class ShownMessages(list[Message]):
    """A list of messages that is displayed as a table."""

    @overload
    def __getitem__(self, index: SupportsIndex) -> Message: ...
    @overload
    def __getitem__(self, index: slice) -> list[Message]: ...
    def __getitem__(self, index: Any) -> Any:
        """Return a copy of a message, or a list of some."""
        item = super().__getitem__(index)
        return ShownMessages(item) if isinstance(index, slice) else ShownMessage(item)

    def _repr_html_(self) -> str:
        begin = max(0, len(self) - MAX_ROWS)
        usual = ("topic", "payload", "_msgid")
        rows = (
            (
                number,
                msg.get("topic", ""),
                msg.get("payload", ""),
                ", ".join(key for key in msg if key not in usual),
            )
            for number, msg in enumerate(self[begin:], begin)
        )
        about = f"the last {MAX_ROWS}" if begin else ""
        columns = ("", "topic", "payload", "and")
        return card(f"{len(self):,} messages", about=about, columns=columns, rows=rows)


class Messages(ShownMessages):
    """A list of the messages so far. ``async for`` also yields new ones as they arrive.

        async for msg in run.messages("out"):
            ...

    Both ``async for`` and `follow` start with the existing messages and end when the run stops.
    """

    def __init__(self, messages: Iterable[Message], subscribe: Subscribe) -> None:
        super().__init__(messages)
        self._subscribe = subscribe

    async def __aiter__(self) -> AsyncIterator[Message]:
        """Yield the messages so far, then each that comes, until the run stops."""
        loop, arrived, some = asyncio.get_running_loop(), deque[Message | None](), asyncio.Event()

        def take(msg: Message | None) -> None:
            if len(arrived) >= MAX_BUFFERED:
                arrived.popleft()
            arrived.append(msg)
            some.set()

        def listen(msg: Message | None) -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(take, msg)

        before, unsubscribe = self._subscribe(listen)
        try:
            for msg in before:
                yield msg
            while True:
                await some.wait()
                some.clear()
                while arrived:
                    item = arrived.popleft()
                    if item is None:
                        return
                    yield item
        finally:
            unsubscribe()

    def follow(self, timeout_s: Duration = 10.0) -> Iterator[Message]:
        """Yield the existing messages and then new ones, until none arrives within the timeout.

        Args:
            timeout_s: The timeout for the next message, in seconds.
        """
        timeout_s = to_seconds(timeout_s)
        arrived: queue.SimpleQueue[Message | None] = queue.SimpleQueue()
        before, unsubscribe = self._subscribe(arrived.put)
        try:
            yield from before
            while True:
                try:
                    item = arrived.get(timeout=timeout_s)
                except queue.Empty:
                    return
                if item is None:
                    return
                yield item
        finally:
            unsubscribe()


def payload_frame(values: Iterable[Any]) -> pd.DataFrame:
    """Return payloads as one DataFrame: a row per dict, with lists and tables concatenated.

    Other values go in the column ``payload``.
    """
    import pandas as pd

    tables = []
    for value in values:
        rows = value if isinstance(value, (pd.DataFrame, list)) else [value]
        if isinstance(rows, list) and not any(isinstance(row, (dict, list)) for row in rows):
            rows = [{"payload": row} for row in rows]
        tables.append(rows if isinstance(rows, pd.DataFrame) else pd.DataFrame(rows))
    return pd.concat(tables, ignore_index=True) if tables else pd.DataFrame()
