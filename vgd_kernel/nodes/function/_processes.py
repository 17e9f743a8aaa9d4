"""Processes of the exec node: starting, reading, ending them."""

from __future__ import annotations

import asyncio
import contextlib
import signal
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.javascript_text import readable
from vgd_kernel.model.well_formed import well_formed
from vgd_kernel.system.process import PIPE, Process, start

MOST_BYTES = 10_000_000
"""How much of an output is gathered before the command is ended; Node-RED's default."""

CHUNK_BYTES = 64 * 1024
"""How much is read at a time from a running command."""

GRACE_S = 1.0
"""How long a command that is told to end at stop may take before it is killed."""

_BASH = "/bin/bash"


def _let_commands_hear_interrupts() -> None:
    """Ignore SIGINT by a handler where it is ignored as such, which commands would inherit.

    Shells start what they put into the background like that. Only the main thread can.
    """
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        with contextlib.suppress(ValueError):
            signal.signal(signal.SIGINT, lambda *_: None)


async def start_shell(line: str, directory: Path | None = None) -> Process:
    """Start a line in a shell: bash where there is one."""
    has_bash = await asyncio.to_thread(Path(_BASH).exists)
    shell = _BASH if has_bash else None
    return await _start(well_formed(line), cwd=directory, shell=True, executable=shell)  # noqa: S604 - the node's purpose


async def start_program(arguments: list[str], directory: Path | None = None) -> Process:
    """Start a program without a shell.

    Raises:
        OSError: There is no such program, or it must not be started.
    """
    return await _start(well_formed([*arguments]), cwd=directory)


async def _start(command: str | list[str], **options: Any) -> Process:
    _let_commands_hear_interrupts()
    return await start(
        command, stdin=PIPE, stdout=PIPE, stderr=PIPE, start_new_session=False, **options
    )


class TooMuchOutputError(ExpressionError):
    """A command wrote more than `MOST_BYTES`; the argument names the output."""


async def gather(process: Process) -> tuple[bytes, bytes]:
    """Return all that a process writes to its two outputs, once both are closed.

    Raises:
        TooMuchOutputError: It writes too much.
    """
    gathered = {"stdout": bytearray(), "stderr": bytearray()}

    async def read(name: str, stream: asyncio.StreamReader) -> None:
        async for data in chunks(stream):
            gathered[name] += data
            if len(gathered[name]) > MOST_BYTES:
                raise TooMuchOutputError(f"{name} maxBuffer length exceeded")

    assert process.stdout is not None, "it was asked for"
    assert process.stderr is not None, "it was asked for"
    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(read("stdout", process.stdout))
            group.create_task(read("stderr", process.stderr))
    except* TooMuchOutputError as errors:
        raise errors.exceptions[0] from None
    return bytes(gathered["stdout"]), bytes(gathered["stderr"])


async def chunks(stream: asyncio.StreamReader) -> AsyncIterator[bytes]:
    """Yield what comes from a stream until it is closed."""
    while data := await stream.read(CHUNK_BYTES):
        yield data


def text_or_bytes(data: bytes) -> str | bytes:
    """Return data as text where it can be read as such."""
    text = readable(data)
    return data if text is None else text


class Processes:
    """The running processes of a node, by id of the process."""

    def __init__(self) -> None:
        """Start with none."""
        self._running: dict[int, Process] = {}

    @contextlib.asynccontextmanager
    async def kept(self, process: Process) -> AsyncIterator[Callable[[], None]]:
        """Keep a process until it has ended; give what tells it to end.

        When the block ends early (at stop, or by an error) the process is ended.
        """
        self._running[process.pid] = process
        try:
            yield process.popen.terminate
        finally:
            del self._running[process.pid]
            await process.stop(GRACE_S)

    def kill(self, name: Any, pid: Any) -> bool:
        """Send a signal to one process, or to the only one; False when there is none.

        Args:
            name: Name of the signal; anything that is none means ``SIGTERM``.
            pid: Id of the process, None for the only one.

        Raises:
            ExpressionError: There is no such signal.
        """
        wanted = name.upper() if isinstance(name, str) and name.upper()[:3] == "SIG" else "SIGTERM"
        if pid is None:
            found = next(iter(self._running.values())) if len(self._running) == 1 else None
        else:
            found = self._running.get(pid)
        if found is None:
            return False
        if wanted not in signal.Signals.__members__:
            raise ExpressionError(f"Unknown signal: {wanted}")
        found.popen.send_signal(signal.Signals[wanted])
        return True


__all__ = (
    "Processes",
    "TooMuchOutputError",
    "chunks",
    "gather",
    "start_program",
    "start_shell",
    "text_or_bytes",
)
