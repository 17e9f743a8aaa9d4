"""Runs commands in the container ``worker`` of pods, as ``kubectl exec`` does."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import AsyncIterator, Sequence

import aiohttp

from vgd_kernel.features.kubernetes.api import KubernetesApi, KubernetesError
from vgd_kernel.system.tasks import cancel_and_wait

SILENCE_LIMIT_S = 120.0

_STDIN, _STDOUT, _STDERR, _STATUS = b"\0", b"\1", b"\2", b"\3"
"""The first byte of a frame."""

_Socket = aiohttp.ClientWebSocketResponse


async def run(api: KubernetesApi, pod: str, command: Sequence[str]) -> None:
    """Run a command; raise `KubernetesError` unless it succeeds."""
    async with _started(api, pod, command) as socket, asyncio.timeout(SILENCE_LIMIT_S):
        await _finish(socket)


async def pipe(
    api: KubernetesApi, source: str, writer: Sequence[str], target: str, reader: Sequence[str]
) -> int:
    """Send the output of one command to another, and return its size in bytes.

    The reader must recognize the end of its input, because this protocol cannot close a stream.

    Raises:
        KubernetesError: One of the commands failed.
    """
    size_bytes = 0
    async with (
        _started(api, target, reader, has_input=True) as sink,
        _started(api, source, writer) as origin,
        asyncio.timeout(SILENCE_LIMIT_S) as limit,
    ):
        reading = asyncio.ensure_future(_finish(sink))
        try:
            async for chunk in _output(origin):
                limit.reschedule(asyncio.get_running_loop().time() + SILENCE_LIMIT_S)
                size_bytes += len(chunk)
                try:
                    await sink.send_bytes(_STDIN + chunk)
                except ConnectionError:
                    await reading  # it has failed, or needs no more
            await reading
        finally:
            await cancel_and_wait(reading)
    return size_bytes


@contextlib.asynccontextmanager
async def _started(
    api: KubernetesApi, pod: str, command: Sequence[str], *, has_input: bool = False
) -> AsyncIterator[_Socket]:
    access = await asyncio.to_thread(api.access)
    streams = ("stdout", "stderr", "stdin") if has_input else ("stdout", "stderr")
    query = [("container", "worker"), *((stream, "true") for stream in streams)]
    try:
        async with (
            aiohttp.ClientSession(headers=access.headers) as session,
            session.ws_connect(
                f"{access.url.rstrip('/')}/{api.path('Pod', pod, 'exec')}",
                params=[*query, *(("command", part) for part in command)],
                protocols=["v4.channel.k8s.io"],
                ssl=access.tls,
            ) as socket,
        ):
            yield socket
    except aiohttp.ClientResponseError as error:  # its text holds the whole command
        raise KubernetesError(f"exec in {pod} got status {error.status}", error.status) from None
    except (aiohttp.ClientError, OSError) as error:
        raise KubernetesError(f"exec in {pod} failed ({type(error).__name__})") from None


async def _output(socket: _Socket) -> AsyncIterator[bytes]:
    errors = b""
    async for frame in socket:
        if frame.type is not aiohttp.WSMsgType.BINARY:
            break
        stream, data = frame.data[:1], frame.data[1:]
        if stream == _STDOUT:
            yield data
        elif stream == _STDERR:
            errors = (errors + data)[-1000:]
        elif stream == _STATUS and data:
            status = json.loads(data)
            if status["status"] == "Success":
                return
            last_line = errors.decode(errors="replace").strip().rpartition("\n")[2]
            raise KubernetesError(last_line or status["message"][-300:])
    raise KubernetesError("the connection closed before the command ended")


async def _finish(socket: _Socket) -> None:
    async for _ in _output(socket):
        pass
