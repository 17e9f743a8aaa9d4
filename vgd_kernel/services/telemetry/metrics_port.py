"""A port that answers ``GET /metrics`` and nothing else, for processes without a web server.

``?probe=live`` and ``?probe=ready`` return no metrics and need no token. They are queries so that
the same probes pass on the image of any release.
"""

import asyncio
import contextlib
import hmac
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from http import HTTPStatus

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.services.telemetry.snapshot import CONTENT_TYPE, Sample, expose
from vgd_kernel.system.tasks import TaskSet

REQUEST_LIMIT_S = 10.0
HEAD_BYTES = 16_384

Samples = Iterable[Sample]

logger = logging.getLogger(__name__)


@contextlib.asynccontextmanager
async def metrics_port(
    settings: TelemetrySettings | None,
    samples: Callable[[], Samples | Awaitable[Samples]],
    why_not_ready: Callable[[], str] = str,
) -> AsyncIterator[int | None]:
    """Listen while the block runs; its value is the port, None when the settings name none.

    Raises:
        PlatformError: The port is taken, or the address is not one of this machine.
    """
    if settings is None or settings.metrics_port is None:
        yield None
        return
    token = settings.metrics_token.get_secret_value() if settings.metrics_token else ""
    tasks = TaskSet("metrics port")

    async def respond(head: bytes) -> tuple[HTTPStatus, bytes]:
        if head.startswith(b"GET /metrics?probe=live "):
            return HTTPStatus.OK, b"OK"
        if head.startswith(b"GET /metrics?probe=ready "):
            reason = why_not_ready().encode()
            return (HTTPStatus.SERVICE_UNAVAILABLE, reason) if reason else (HTTPStatus.OK, b"OK")
        if (status := _status(head, token)) is not HTTPStatus.OK:
            return status, status.phrase.encode()
        reading = samples()
        return status, expose(await reading if isinstance(reading, Awaitable) else reading)

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        unanswerable = (OSError, asyncio.IncompleteReadError, asyncio.LimitOverrunError)
        with contextlib.closing(writer), contextlib.suppress(*unanswerable):
            async with asyncio.timeout(REQUEST_LIMIT_S):
                status, body = await respond(await reader.readuntil(b"\r\n\r\n"))
                head = (
                    f"HTTP/1.1 {status.value} {status.phrase}\r\nContent-Type: {CONTENT_TYPE}\r\n"
                    f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n"
                )
                writer.write(head.encode() + body)
                await writer.drain()

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.spawn(serve(reader, writer))

    host = settings.metrics_host
    try:
        server = await asyncio.start_server(accept, host, settings.metrics_port, limit=HEAD_BYTES)
    except OSError as error:
        raise PlatformError(
            f"Cannot serve metrics on {host}:{settings.metrics_port}: {error.strerror}. Give each "
            "process its own free VGD_METRICS_PORT."
        ) from None
    port = server.sockets[0].getsockname()[1]
    logger.info("Serving metrics at http://%s:%d/metrics", host, port)
    try:
        yield port
    finally:
        server.close()
        await tasks.close()


def _status(head: bytes, token: str) -> HTTPStatus:
    request, *lines = head.split(b"\r\n")
    method, _, target = request.rpartition(b" ")[0].partition(b" ")
    if target.partition(b"?")[0] != b"/metrics":
        return HTTPStatus.NOT_FOUND
    if method != b"GET":
        return HTTPStatus.METHOD_NOT_ALLOWED
    headers = {name.lower(): text for name, _, text in (line.partition(b":") for line in lines)}
    scheme, _, shown = headers.get(b"authorization", b"").strip().partition(b" ")
    is_known = scheme.lower() == b"bearer" and hmac.compare_digest(shown, token.encode())
    return HTTPStatus.OK if is_known or not token else HTTPStatus.UNAUTHORIZED
