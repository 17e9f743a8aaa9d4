"""Sends HTTP responses, including streamed ones, over ASGI."""

import asyncio
import email.utils
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from vgd_kernel.toolkit.net.http import Body, StreamedBody

Send = Callable[[dict[str, Any]], Awaitable[None]]
Receive = Callable[[], Awaitable[dict[str, Any]]]

Answer = tuple[int, Sequence[tuple[str, str]], Body]
"""Status, headers and body."""


async def send_answer(send: Send, answer: Answer | None, receive: Receive | None = None) -> None:
    """Send a response over ASGI, if there is one. Streaming stops if the client disconnects."""
    if answer is None:
        return
    status, headers, body = answer
    named = [
        (name.encode("latin-1", "replace"), value.encode("latin-1", "replace"))
        for name, value in headers
    ]
    lowered = {name.lower() for name, _ in named}
    needs_length = lowered.isdisjoint((b"content-length", b"transfer-encoding"))
    if needs_length and status not in (204, 304) and not isinstance(body, StreamedBody):
        named.append((b"Content-Length", str(len(body)).encode()))
    if b"date" not in lowered:
        named.append((b"Date", date_header()))
    await send({"type": "http.response.start", "status": status, "headers": named})
    if isinstance(body, StreamedBody):
        await _send_parts(send, body, receive)
    else:
        await send({"type": "http.response.body", "body": body})


async def _send_parts(send: Send, body: StreamedBody, receive: Receive | None) -> None:
    async def watch() -> None:
        if receive is not None:
            await wait_for_disconnect(receive)
            body.abandon()

    changed = asyncio.Event()
    body.on_change = changed.set
    watching = asyncio.ensure_future(watch())
    try:
        while True:
            changed.clear()
            has_more = not body.has_ended
            await send({"type": "http.response.body", "body": body.take(), "more_body": has_more})
            if not has_more:
                return
            await changed.wait()
    finally:
        watching.cancel()
        body.abandon()


async def wait_for_disconnect(receive: Receive) -> None:
    while (await receive())["type"] != "http.disconnect":
        pass


_dates: dict[int, bytes] = {}


def date_header() -> bytes:
    """Return the value of the Date header, cached for the current second."""
    second = int(time.time())
    known = _dates.get(second)
    if known is None:
        _dates.clear()
        known = _dates[second] = email.utils.formatdate(second, usegmt=True).encode()
    return known
