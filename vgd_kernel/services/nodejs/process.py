"""Manages one Node.js process: its lifetime, calls in both directions, and its heartbeat.

The script's side is ``scripts/border.js``. All handlers run on the loop in call order, including
those that Node.js waits for. They therefore need no locks, and a context value that is set before a
message is sent arrives first. Python blocks on Node.js only in `NodeProcess.pump`, which keeps
answering its requests.
"""

import asyncio
import atexit
import logging
import signal
import subprocess
import threading
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import msgpack

from vgd_kernel.services.nodejs.channel import Channel
from vgd_kernel.services.nodejs.codec import Codec
from vgd_kernel.services.nodejs.executable import NodeJs
from vgd_kernel.system.host import CAN_INTERRUPT_PROGRAMS
from vgd_kernel.system.process import (
    DEVNULL,
    PIPE,
    STDOUT,
    describe_exit,
    kill_group,
    parent_watch,
    spawn,
)
from vgd_kernel.system.selector import poller, selector_of, wait_for_sockets

logger = logging.getLogger(__name__)

SCRIPTS = Path(__file__).with_name("scripts")

START_S = 60.0
"""Timeout for the first heartbeat; small devices load packages slowly."""

TRACE_S = 3.0
"""Time for a hung process to print its stack, which identifies the package at fault."""

_LINE_BYTES = 4000
_LAST_LINES = 40

Handlers = Mapping[str, Callable[..., Any]]


@dataclass(frozen=True, slots=True)
class Launch:
    """The command and environment of a Node.js process.

    Attributes:
        nodejs: The program.
        script: What it runs; it requires ``border.js`` and calls its ``listen``.
        arguments: The script's ``process.argv`` from index 2 on.
        options: Options of Node.js, such as ``--permission``.
        environment: All of its variables.
        silence_s: How long it may leave heartbeats unanswered.
        launcher: A command that gets the whole command as its arguments, and confines it.
        inherited: Further file descriptors that it gets.
    """

    nodejs: NodeJs
    script: Path
    arguments: tuple[str, ...] = ()
    options: tuple[str, ...] = ()
    folder: Path | None = None
    environment: Mapping[str, str] = field(default_factory=dict)
    silence_s: float = 10.0
    launcher: tuple[str, ...] = ()
    inherited: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Ending:
    """The reason that a process exited.

    Attributes:
        reason: Completes "Node.js …", such as ``ended with code 1``.
        is_hung: Whether it was killed for missing heartbeats.
        output: Its last output lines; for a hung process, these include its stack.
    """

    reason: str
    is_hung: bool
    output: tuple[str, ...]


class NodeProcess:
    """A Node.js process. Create and use it on the event loop.

    Attributes:
        ended: Resolves with the `Ending`, after all of its calls were handled.
        pid: Its process ID; 0 until it starts.
        cleanups: Called in another thread after the process exits.
    """

    _on_bytes: Callable[[int], None] | None = None
    """Called with the size of received data, before it is handled."""

    def __init__(
        self, launch: Launch, handlers: Handlers, on_output: Callable[[str], None] | None = None
    ) -> None:
        """Start the process; calls may be made immediately.

        Args:
            handlers: Functions for the script's ``notify`` and ``ask`` calls, by name.
            on_output: Gets each line of its standard output and standard error.
        """
        self._loop = asyncio.get_running_loop()
        self._selector = selector_of(self._loop)
        self._codec = Codec()
        own: Handlers = {"?": self._answer, "heartbeat": self._on_heartbeat}
        self._handlers: Handlers = {**handlers, **own}
        self._on_output = on_output
        self._calls, self._answers = Channel(self._selector), Channel(self._selector)
        self._pack_plain = msgpack.Packer(use_bin_type=False).pack
        self._poll = poller(self._answers.socket)
        self._output: deque[str] = deque(maxlen=_LAST_LINES)
        self._child: subprocess.Popen[bytes] | None = None
        self._kill_reason = ""
        self._is_hung = self._is_flush_due = self._is_reading = self._has_answered = False
        self._silent_s = self._hung_s = 0.0
        self.silence_s = launch.silence_s
        self.pid = 0
        self.cleanups: list[Callable[[], None]] = []
        self._is_silent = threading.Event()
        self.ended: asyncio.Future[Ending] = self._loop.create_future()
        self.read(True)
        self._beat()
        threading.Thread(target=self._run, args=(launch,), name="vgd-nodejs", daemon=True).start()

    def pack(self, *call: Any) -> bytes:
        """Encode a call; the result is valid only for this process.

        Raises:
            ThrownError: A value is too deep or too large.
        """
        return self._codec.pack(call)

    def notify(self, *call: Any) -> None:
        """Call a script handler by name. The call is encoded now and sent soon.

        Raises:
            ThrownError: A value is too deep or too large.
        """
        if not self.ended.done():
            self._calls.put(self._codec.pack(call))
            if not self._is_flush_due:
                self._is_flush_due = True
                self._loop.call_soon(self.flush)

    def exchange(self, call: tuple[Any, ...], timeout_s: float) -> None:
        """Send a call of plain values now, and handle the first reply within the timeout.

        Bytes arrive as a string, and must be UTF-8.
        """
        if self.ended.done():
            return
        is_sent = self._calls.send(self._pack_plain(call))
        if is_sent and self._poll(timeout_s * 1000):
            self._receive()

    def flush(self) -> None:
        """Send the queued calls now."""
        self._is_flush_due = False
        self._calls.flush()

    def read(self, is_reading: bool) -> None:
        """Pause or resume reading; a paused process blocks once its buffer is full."""
        if is_reading != self._is_reading and not self.ended.done():
            self._is_reading = is_reading
            if is_reading:
                self._selector.add_reader(self._answers.socket, self._receive)
            else:
                self._selector.remove_reader(self._answers.socket)

    def pump(self, timeout_s: float) -> bool:
        """Block the loop until data arrives, and handle it; False if the process exited."""
        if self.ended.done():
            return False
        channels = (self._calls, self._answers)
        for channel in channels:
            channel.flush()
        sending = [channel.socket for channel in channels if channel.unsent_bytes]
        wait_for_sockets(self._answers.socket, sending, timeout_s)
        return self._receive() is not None

    def kill(self, reason: str = "was stopped") -> None:
        """Kill the process and its children immediately."""
        self._kill_reason = self._kill_reason or reason
        child = self._child
        if child is not None and child.returncode is None:
            kill_group(child)

    async def stop(self, grace_s: float = 0.0) -> None:
        """Give the process some time to end by itself, then kill it; returns when it is gone."""
        try:
            self.read(True)
            await asyncio.wait([self.ended], timeout=grace_s)
        finally:
            self.kill()
        await asyncio.shield(self.ended)

    def final_output(self) -> tuple[str, ...]:
        """Return an exiting process's last output lines; blocks the loop for up to 1 s."""
        self._is_silent.wait(1.0)
        return tuple(self._output)

    def _receive(self) -> bool | None:
        count = self._answers.receive()
        if count is None:
            self.read(False)
            return None
        if count:
            self._silent_s = 0.0
            if self._on_bytes is not None:
                self._on_bytes(count)
            for frame in self._answers.frames():
                try:
                    name, *arguments = self._codec.unpack(frame)
                    self._handlers[name](*arguments)
                except Exception:  # the boundary of a peer
                    logger.exception("A Node.js call failed")
        return count > 0

    def _answer(self, name: str, *arguments: Any) -> None:
        try:
            data = self._codec.pack((None, self._handlers[name](*arguments)))
        except Exception as error:  # noqa: BLE001 - thrown in the code that asked
            data = self._codec.pack((str(error), None))
        self._answers.put(data)
        self._answers.flush()

    def _on_heartbeat(self, collected: list[int]) -> None:
        self._has_answered = True
        self._codec.release(collected)

    def _beat(self) -> None:
        """Send a heartbeat. Counting beats instead of time tolerates a blocked loop."""
        interval_s = min(1.0, self.silence_s / 4)
        limit_s = self.silence_s if self._has_answered else max(self.silence_s, START_S)
        if self._is_hung:
            self._hung_s += interval_s
            if self._hung_s >= TRACE_S or not CAN_INTERRUPT_PROGRAMS:
                self.kill()
        elif self._silent_s >= limit_s:
            self._is_hung, self._kill_reason = True, f"did not respond for {limit_s:g} s"
            if self._child is not None and CAN_INTERRUPT_PROGRAMS:
                self._child.send_signal(signal.SIGINT)  # --trace-sigint prints where it is
        else:
            if self._is_reading:
                self._silent_s += interval_s
            let_go = self._codec.let_go
            self.notify("heartbeat", [let_go.popleft() for _ in range(len(let_go))])
        self._heartbeat = self._loop.call_later(interval_s, self._beat)

    def _run(self, launch: Launch) -> None:
        """Start the process and wait for it to exit; runs in a dedicated thread."""
        channels = (self._calls, self._answers)
        calls_at, stdin = self._calls.address, DEVNULL
        if "--permission" in launch.options and self._calls.inherited:
            # Without --allow-net, standard input is the only socket that Node.js may open.
            calls_at, stdin = "0", self._calls.inherited[0]
        command: tuple[str | Path, ...] = (
            *launch.launcher,
            launch.nodejs.path,
            *("--expose-gc", "--trace-sigint", *launch.options),
            launch.script,
            *(calls_at, self._answers.address),
            *launch.arguments,
        )
        try:
            child = self._child = spawn(
                command,
                cwd=launch.folder,
                env=launch.environment,
                stdin=stdin,
                stdout=PIPE,
                stderr=STDOUT,
                pass_fds=[*self._calls.inherited, *self._answers.inherited, *launch.inherited],
            )
        except (OSError, ValueError) as error:
            self._on_loop(self._end, f"could not be started ({error})")
            return
        self.pid = child.pid
        for channel in channels:
            channel.handed_over()
        atexit.register(self.kill)
        if self._kill_reason:
            self.kill()
        reader = threading.Thread(target=self._read_output, args=(child,), daemon=True)
        reader.start()
        with parent_watch(child.pid):
            code = child.wait()
            kill_group(child)
        atexit.unregister(self.kill)
        reader.join(1.0)
        for cleanup in self.cleanups:
            cleanup()
        self._on_loop(self._end, describe_exit(code, explain_signal=True))

    def _read_output(self, child: subprocess.Popen[bytes]) -> None:
        assert child.stdout is not None
        room = threading.Semaphore(100)  # a process that floods its output waits for the loop
        with child.stdout as output:
            while data := output.readline(_LINE_BYTES):
                if line := data.decode(errors="replace").rstrip():
                    self._output.append(line)
                    if self._on_output is not None and room.acquire(timeout=0.1):
                        self._on_loop(room.release)
                        self._on_loop(self._on_output, line)
        self._is_silent.set()

    def _on_loop(self, call: Callable[..., None], *arguments: Any) -> None:
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(call, *arguments)

    def _end(self, reason: str) -> None:
        while self._receive():
            pass
        self.read(False)
        self._heartbeat.cancel()
        self._calls.close()
        self._answers.close()
        output = tuple(self._output)
        if any("heap out of memory" in line for line in output):
            reason = "ran out of memory"
        self.ended.set_result(Ending(self._kill_reason or reason, self._is_hung, output))
