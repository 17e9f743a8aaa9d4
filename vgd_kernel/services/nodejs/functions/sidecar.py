"""A Node.js sidecar that function nodes call like an isolate; ``host.js`` is its other side.

A call is one write and one read that block the event loop, so nothing else runs meanwhile and
branches execute in the same order as with an isolate. Requests from the code (contexts,
``msg.res``) are answered during the wait.

Callbacks run between calls. One that makes a request also blocks the loop until it finishes, so
that a context value cannot change between its ``get`` and its ``set``.
"""

import asyncio
import json
from collections.abc import Callable, Sequence
from contextlib import suppress
from time import monotonic
from typing import Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.model.errors import ExpressionError, NodeTimeoutError
from vgd_kernel.services.nodejs.process import (
    START_S,
    Ending,
    Handlers,
    Launch,
    NodeProcess,
)
from vgd_kernel.system.process import Restarts
from vgd_kernel.toolkit.js.sidecar import SidecarExitedError, SidecarListener

CHECK_S = 0.05
"""Interval between memory checks during a call; between calls it is one second."""

SMALL_BYTES = 2**16
QUICK_S = 0.005
"""A small call that is answered this soon needs none of the checks of a longer wait."""

GRACE_S = 0.5
"""Extra time for the process to report a timeout itself, or to flush its output at stop."""

REST_PAUSE_S = 0.02
PROMPT_CALLS = 500
"""An idle check costs more than a call, so under load it is delayed. If no call arrives during the
delay, a caller may be waiting, so the next this many calls skip the delay."""

STEADY_S = 30.0
"""A process that ran this long is restarted without backoff."""


class _Process(NodeProcess):
    """A `NodeProcess` that calls back after handling each received chunk."""

    def __init__(
        self,
        launch: Launch,
        handlers: Handlers,
        on_output: Callable[[str], None],
        on_received: Callable[[], None],
        count_bytes: Callable[[int], None],
    ) -> None:
        self._on_received, self._on_bytes, self._names = on_received, count_bytes, list(handlers)
        super().__init__(launch, handlers, on_output)

    def detach(self) -> None:
        """Ignore everything from the process except its printed output."""
        self._on_received, self._on_bytes = lambda: None, None
        self._handlers = {**self._handlers, **dict.fromkeys(self._names, lambda *_: None)}

    def _receive(self) -> bool | None:
        has_data = super()._receive()
        if has_data:
            self._on_received()
        return has_data


class FunctionSidecar:
    """Implements `vgd_kernel.toolkit.js.sidecar.Sidecar`."""

    def __init__(self, launch: Launch, listener: SidecarListener, memory_bytes: int) -> None:
        self._launch = launch
        self._listener = listener
        self._memory_bytes = memory_bytes
        self._answer: Callable[[bytes], bytes] = lambda question: b""
        self._process: _Process | None = None
        self._endings: set[asyncio.Future[Ending]] = set()
        self._reply: tuple[str, str] | None = None
        self._effects: list[str] = []
        self._is_waiting = self._is_in_callback = False
        self._calls = self._calls_at_rest = self._effects_before_reply = 0
        self._pauses_from = PROMPT_CALLS
        self._restarts = Restarts(STEADY_S)
        self._rested = asyncio.Event()

    def answer(self, answer: Callable[[bytes], bytes]) -> None:
        """Answer what scripts ask by ``__host.ask``."""
        self._answer = answer

    def provide(self, name: str) -> None:
        """Do nothing, because Node.js has its full standard library."""

    def evaluate(self, source: str, *, timeout_s: float = START_S) -> Any:
        """Evaluate a script and return its value (JSON types)."""
        return json.loads(self._call(timeout_s, "evaluate", source.encode("utf-8", "replace")))

    def load(self, modules: Sequence[str], *, timeout_s: float) -> None:
        """Load modules of Node.js and packages of npm."""
        self._call(timeout_s, "load", list(modules))

    def enter(self, text: bytes, *, timeout_s: float = 10.0, settle: bool = False) -> bytes:
        """Call ``__host.enter``; promises always settle before the result is read."""
        self._calls += 1
        effects = self._call(timeout_s, "enter", text)
        if self._effects:  # of callbacks that ran just before the call, or just after it
            self._effects.insert(self._effects_before_reply, effects)
            effects, self._effects = _joined(self._effects), []
        return effects.encode()

    async def rest(self) -> None:
        """Wait until the process is idle, apart from listening sockets."""
        while self._process is not None and self._calls_at_rest != self._calls:
            if (calls := self._calls) >= self._pauses_from:
                await asyncio.sleep(REST_PAUSE_S)
                if calls == self._calls:
                    self._pauses_from = calls + PROMPT_CALLS
            await self._ask_for_rest()

    async def _ask_for_rest(self) -> None:
        if self._process is not None:
            self._rested.clear()
            self._process.notify("rest")
            await self._rested.wait()

    def close(self) -> None:
        if process := self._forget():
            process.kill()

    async def stop(self) -> None:
        """Let the process finish what it writes, then end it."""
        if process := self._forget():
            process.notify("stop")
            await process.stop(GRACE_S)
        if self._endings:  # of killed processes, whose sockets only the running loop can close
            await asyncio.wait(self._endings)

    def _call(self, timeout_s: float, *call: Any) -> str:
        process = self._process or self._start()
        self._reply = None
        if call[0] == "enter" and len(call[1]) < SMALL_BYTES:
            self._wait(process, timeout_s, self._has_reply, call)
        else:
            process.notify(*call)
            self._wait(process, timeout_s, self._has_reply)
        assert self._reply is not None, "the wait has ended"
        outcome, text = self._reply
        if self._effects:  # unless `enter` takes them
            asyncio.get_running_loop().call_soon(self._on_received)
        if outcome == "value":
            return text
        raise NodeTimeoutError(text) if outcome == "late" else ExpressionError(text)

    def _has_reply(self) -> bool:
        return self._reply is not None and not self._is_in_callback

    def _wait(
        self,
        process: NodeProcess,
        limit_s: float,
        is_over: Callable[[], bool],
        call: tuple[Any, ...] = (),
    ) -> None:
        """Send an optional small call, and block the loop until ``is_over`` returns true.

        Raises:
            SidecarExitedError: The process ended, or was ended for its time or its memory.
        """
        began_s = monotonic()
        check_s, reason, self._is_waiting = began_s + CHECK_S, "", True
        try:
            if call:
                process.exchange(call, QUICK_S)
                reason = "" if process is self._process else "was stopped"
            while not reason and not is_over():
                is_alive = process.pump(CHECK_S)
                if process is not self._process:  # a handler has ended it
                    reason = "was stopped"
                elif not is_alive:
                    reason = self._ended(process)
                elif (now_s := monotonic()) > check_s and not is_over():
                    check_s, reason = now_s + CHECK_S, self._excess(process)
                    if process.pid == 0 and now_s - began_s > self._launch.silence_s:
                        reason = f"could not be started ({self._launch.nodejs.path})"
                    elif now_s - began_s > limit_s + GRACE_S:
                        reason = self._too_long(limit_s)
        except BaseException:  # an interrupt: the reply would be taken for the next call's
            self._lose(process, "was interrupted")
            raise
        finally:
            self._is_waiting = False
        if reason:
            self._lose(process, reason)
            raise SidecarExitedError(f"Node.js {reason}")

    def _start(self) -> NodeProcess:
        process = _Process(
            self._launch, self._handlers(), self._on_output, self._on_received, self._on_bytes
        )
        self._process = process
        self._restarts.started()
        self._calls = self._calls_at_rest = 0
        self._pauses_from = PROMPT_CALLS
        process.ended.add_done_callback(lambda ended: self._on_end(process, ended.result()))
        self._endings.add(process.ended)
        process.ended.add_done_callback(self._endings.discard)
        self._check_resources(process)
        return process

    def _handlers(self) -> Handlers:
        return {
            "reply": self._on_reply,
            "question": self._on_question,
            "effects": self._on_effects,
            "rested": self._on_rested,
        }

    def _too_long(self, limit_s: float) -> str:
        return f"ran longer than {limit_s:g} s without yielding and was stopped"

    def _ended(self, process: NodeProcess) -> str:
        return "ended"

    def _on_bytes(self, count: int) -> None:
        """A hook for subclasses that limit the process's output."""

    def _on_output(self, line: str) -> None:
        self._on_bytes(len(line))
        self._listener.on_output(line)

    def _on_reply(self, outcome: str, text: str) -> None:
        self._reply, self._effects_before_reply = (outcome, text), len(self._effects)

    def _on_question(self, text: str, is_of_callback: bool) -> bytes:
        self._is_in_callback = is_of_callback
        return self._answer(text.encode())

    def _on_effects(self, text: str) -> None:
        self._is_in_callback = False
        self._effects.append(text)

    def _on_rested(self, calls: int) -> None:
        self._calls_at_rest = calls
        self._rested.set()

    def _on_received(self) -> None:
        if self._is_waiting or self._process is None:
            return
        if self._is_in_callback:
            with suppress(SidecarExitedError):
                self._wait(self._process, self._launch.silence_s, lambda: not self._is_in_callback)
        if self._effects:
            effects, self._effects = _joined(self._effects), []
            self._listener.on_effects(effects.encode())

    def _excess(self, process: NodeProcess) -> str:
        """Return why the process must be killed for its resource use, or an empty string."""
        with suppress(psutil.Error):
            if process.pid and psutil.Process(process.pid).memory_info().rss > self._memory_bytes:
                return f"used more than {self._memory_bytes >> 20} MiB and was stopped"
        return ""

    def _check_resources(self, process: NodeProcess) -> None:
        if process is not self._process:
            return
        if reason := self._excess(process):
            self._lose(process, reason)
        else:
            asyncio.get_running_loop().call_later(1.0, self._check_resources, process)

    def _on_end(self, process: NodeProcess, ending: Ending) -> None:
        self._lose(process, ending.reason)

    def _lose(self, process: NodeProcess, reason: str) -> None:
        if process is not self._process:
            return
        self.close()
        effects, self._effects = _joined(self._effects), []
        self._listener.on_effects(effects.encode())
        self._listener.on_end(reason, self._restarts.failed())

    def _forget(self) -> NodeProcess | None:
        process, self._process, self._is_in_callback = self._process, None, False
        self._rested.set()
        if process is not None:
            process.detach()
        return process


def _joined(lists: Sequence[str]) -> str:
    """Concatenate JSON arrays."""
    return f"[{','.join(text[1:-1] for text in lists if text != '[]')}]"
