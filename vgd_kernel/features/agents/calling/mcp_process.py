"""Runs an MCP server as a child process with the stdio transport.

The SDK's transport has no limit on line length, does not report why a process exited, and stops
more slowly than a run allows.
"""

import asyncio
import contextlib
import re
import shutil
from collections import deque
from collections.abc import AsyncIterator
from typing import Any

import anyio
from anyio.streams.memory import MemoryObjectReceiveStream, MemoryObjectSendStream
from mcp.client.stdio import get_default_environment
from mcp.shared.message import SessionMessage
from mcp.types import ErrorData, JSONRPCError, jsonrpc_message_adapter

from vgd_kernel.features.agents.calls import CallFailedError, Target, too_large
from vgd_kernel.system.process import PIPE, Process, descendants, kill_all, start
from vgd_kernel.system.tasks import cancel_and_wait

TOO_LARGE = -31999
"""JSON-RPC error code for an oversized response; outside the reserved range."""

END_S = 0.3
"""Grace period for a server to exit after its stdin is closed."""

_CHUNK_BYTES = 256 * 1024
_EDGE_BYTES = 200
_VERSION = rb'"jsonrpc"\s*:\s*"2.0"\s*'
_FIRST_ID = re.compile(rb"\s*\{\s*(?:%b,\s*)?\"id\"\s*:\s*(\d+)\s*," % _VERSION)
_LAST_ID = re.compile(rb'"id"\s*:\s*(\d+)\s*(?:,\s*%b)?\}\s*$' % _VERSION)


class ServerProcess:
    """One process of an MCP server.

    Attributes:
        ended: The reason it exited; None while it runs.
    """

    def __init__(self, target: Target) -> None:
        """Take a target with the options ``command`` (its words), ``env`` and ``cwd``."""
        self.ended: CallFailedError | None = None
        self._target = target
        self._last_lines: deque[str] = deque(maxlen=5)

    @contextlib.asynccontextmanager
    async def streams(self) -> AsyncIterator[tuple[Any, Any]]:
        """Start the server and yield the SDK's streams; on exit, stop its process tree.

        Raises:
            CallFailedError: It cannot be started.
        """
        process = await self._start()
        arriving, read = anyio.create_memory_object_stream[SessionMessage | Exception]()
        write, leaving = anyio.create_memory_object_stream[SessionMessage]()
        stderr_reader = asyncio.ensure_future(self._read_stderr(process))
        pumps = [
            asyncio.ensure_future(self._read(process, arriving, stderr_reader)),
            asyncio.ensure_future(_write(process, leaving)),
            stderr_reader,
        ]
        with arriving, read, write, leaving:
            try:
                yield read, write
            finally:
                with anyio.CancelScope(shield=True):
                    await cancel_and_wait(*pumps, ignore_errors=True)
                    await _end(process)

    async def _start(self) -> Process:
        options, login = self._target.options, self._target.login
        program, *arguments = options["command"]
        environment = {**get_default_environment(), **options.get("env", {})}
        if login.kind == "key":
            environment[login.name or "API_KEY"] = login.secret
        try:
            command = [shutil.which(program, path=environment.get("PATH")) or program, *arguments]
            folder = options.get("cwd") or None
            return await start(
                command, stdin=PIPE, stdout=PIPE, stderr=PIPE, env=environment, cwd=folder
            )
        except (OSError, ValueError) as error:
            raise CallFailedError(
                f"Could not start the server ({error}). Check that the program is on the PATH and "
                "that the working directory exists.",
                "ENOENT",
            ) from None

    async def _read_stderr(self, process: Process) -> None:
        assert process.stderr is not None
        while chunk := await process.stderr.read(_CHUNK_BYTES):
            self._remember(chunk[-2000:])

    def _remember(self, output: bytes) -> None:
        lines = output.decode("utf-8", "replace").splitlines()
        self._last_lines.extend(line.strip()[:200] for line in lines if line.strip())

    async def _read(
        self,
        process: Process,
        arriving: MemoryObjectSendStream[SessionMessage | Exception],
        stderr_reader: asyncio.Future[None],
    ) -> None:
        assert process.stdout is not None
        max_bytes, line, is_cut = self._target.policy.max_bytes, bytearray(), False
        with arriving:
            while chunk := await process.stdout.read(_CHUNK_BYTES):
                for number, part in enumerate(chunk.split(b"\n")):
                    if number:
                        if message := self._error_for(line) if is_cut else self._parse(line):
                            await arriving.send(SessionMessage(message))
                        elif is_cut:  # whose answer it was is unknown, so all calls fail
                            self.ended = too_large(self._target)
                            return
                        line, is_cut = bytearray(), False
                    line += part
                    if is_cut or len(line) > max_bytes:
                        del line[_EDGE_BYTES:-_EDGE_BYTES]
                        is_cut = True
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(1):
                    await asyncio.gather(asyncio.shield(stderr_reader), process.wait())
            output = f", after: {' | '.join(self._last_lines)}" if self._last_lines else ""
            self.ended = CallFailedError(
                f"The server exited with code {process.returncode}{output}. The next call "
                "restarts it.",
                "ECONNRESET",
                "unknown",
            )

    def _parse(self, line: bytearray) -> Any:
        try:
            return jsonrpc_message_adapter.validate_json(line, by_name=False)
        except ValueError:  # many servers print a greeting
            self._remember(bytes(line[:2000]))
            return self._error_for(
                line, ErrorData(code=-32700, message="the response is not valid JSON-RPC")
            )

    def _error_for(self, line: bytearray, error: ErrorData | None = None) -> JSONRPCError | None:
        """Build an error response for an unusable line, if its start or end has a request ID."""
        id = _FIRST_ID.match(line[:_EDGE_BYTES]) or _LAST_ID.search(line[-_EDGE_BYTES:])
        if id is None or b'"jsonrpc"' not in line:
            return None
        error = error or ErrorData(code=TOO_LARGE, message="too large")
        return JSONRPCError(jsonrpc="2.0", id=int(id[1]), error=error)


async def _write(process: Process, leaving: MemoryObjectReceiveStream[SessionMessage]) -> None:
    assert process.stdin is not None
    async for outgoing in leaving:
        text = outgoing.message.model_dump_json(by_alias=True, exclude_unset=True)
        with contextlib.suppress(OSError, RuntimeError):  # the reader says why it is gone
            process.stdin.write(text.encode() + b"\n")
            await process.stdin.drain()


async def _end(process: Process) -> None:
    """Close stdin, as MCP specifies, then kill the process and its children (as of npx)."""
    assert process.stdin is not None
    family = await asyncio.to_thread(descendants, process.pid) if process.returncode is None else []
    process.stdin.close()
    try:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(process.communicate(), END_S)
    finally:
        kill_all(family)
        await process.stop()
