"""Supervises a sandbox worker: starts it, kills it at a limit and restarts it.

Jobs are pipelined, so many may be in flight. If the worker is killed, the oldest open job fails
with the reason and the rest go to the next worker. Its output is untrusted: an invalid frame kills
it.
"""

import asyncio
import signal
import sys
from collections import OrderedDict
from collections.abc import Mapping
from itertools import count
from typing import Any, get_args
from weakref import WeakValueDictionary

from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.services.confinement import frames
from vgd_kernel.services.confinement.connection import Answers, FrameReader, SocketWriter, connect
from vgd_kernel.services.confinement.layers import Layers, refusal
from vgd_kernel.services.confinement.meter import Meter, limit_error, memory_error
from vgd_kernel.services.confinement.zygotes import Fork, Zygote
from vgd_kernel.system import posix
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse
from vgd_kernel.toolkit.runtime.batch_handler import Ticket
from vgd_kernel.toolkit.security.confinement import CodeError, Policy, SandboxError, Violation

BUSY_CHECK_S, IDLE_CHECK_S = 0.05, 1.0

_OPENING = 0xFFFFFFFF
"""Number of the first job of each worker."""


class Promise:
    """An awaitable `Ticket` for one job.

    Attributes:
        future: Gets the result, or the error as its result.
    """

    def __init__(self) -> None:
        self.future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

    def resume(self, msg: Any) -> None:
        """Do nothing, because this job belongs to no message of the run."""

    def finish(self, msg: Any, outcome: Any) -> None:
        if not self.future.done():
            self.future.set_result(outcome)

    async def result(self) -> Any:
        outcome = await self.future
        if isinstance(outcome, Exception):
            raise outcome
        return outcome


def error_of(failure: Mapping[str, Any]) -> FlowError:
    """Return the error that a worker has described."""
    if failure.get("kind") in get_args(Violation):
        return SandboxError(str(failure["error"]), failure["kind"])
    error = CodeError(str(failure["error"]), str(failure.get("stack", "")))
    error.original_type = str(failure.get("type", ""))
    return error


class Supervisor:
    """Runs one worker at a time; subclasses define its first job and its allowed calls.

    Attributes:
        layers: The isolation layers of the latest worker; empty before the first.
        fork: The running worker, if any.
    """

    codec_class, is_limited = frames.Codec, True

    def __init__(self, zygote: Zygote, policy: Policy) -> None:
        self.layers: Layers = {}
        self.fork: Fork | None = None
        self._zygote, self._policy = zygote, policy
        self._responses: WeakValueDictionary[int, HttpResponse] = WeakValueDictionary()
        self._codec = self.codec_class(self._lend, self._borrow)
        self._jobs: OrderedDict[int, tuple[bytes, Any, Ticket]] = OrderedDict()
        self._numbers = count()
        self._unsent: list[bytes] = []
        self._life: asyncio.Task[None] | None = None
        self._is_confined = self._is_open = self._is_closed = self._is_idle = False
        self._is_concurrent = self._has_sent = False

    # hooks for subclasses

    def _opening(self) -> dict[str, Any]:
        """Return the first job of a worker."""
        raise NotImplementedError

    def _opened(self) -> None:
        """Handle the success of the first job."""

    def _lost(self, error: FlowError, *, was_open: bool, is_reported: bool) -> None:
        """Handle a worker's exit; ``is_reported`` means that a job failed with the error."""

    def _send(self, msg: Any) -> None:
        """Handle the result of a message."""
        raise ValueError("a message from a worker that handles none")

    def _ask_connect(self, host: str, port: int) -> Any:
        return connect(self._policy, host, port)

    # jobs

    def _add(self, kind: int, value: dict[str, Any], ticket: Ticket) -> None:
        number = next(self._numbers) % (_OPENING - 1) + 1
        try:
            frame = self._codec.write(kind, number, value)
        except MessageError as error:
            ticket.finish(value, error)
            return
        self._jobs[number] = frame, value, ticket
        self._unsent.append(frame)

    def flush(self) -> None:
        """Hand the new jobs to the worker; start one when there is none."""
        if not self._is_open:
            self._begin()
        elif self._unsent:
            self._outlet.write(b"".join(self._unsent))
            self._unsent.clear()
            if self._is_idle:
                self._timer.cancel()
                self._schedule_check(BUSY_CHECK_S)

    def _request(self, call: str, /, **arguments: Any) -> Promise:
        promise = Promise()
        if self._is_closed:
            promise.finish(None, SandboxError("The sandbox is closed.", "refused"))
        else:
            self._add(frames.JOB, {"call": call, **arguments}, promise)
            self.flush()
        return promise

    async def close(self) -> None:
        """Stop the worker permanently and fail the open jobs."""
        self._is_closed = True
        error = SandboxError("The sandbox was closed before the code returned.", "refused")
        self._fail(len(self._jobs), error)
        self._kill(error)
        if self._life is not None:
            await asyncio.shield(self._life)

    def _fail(self, number: int, error: FlowError) -> None:
        for _ in range(min(number, len(self._jobs))):
            _, (_, value, ticket) = self._jobs.popitem(last=False)
            ticket.finish(value, error)

    # the life of a worker

    def _begin(self) -> None:
        if self._life is None and not self._is_closed:
            self._life = asyncio.ensure_future(self._live())

    async def _live(self) -> None:
        self._death: asyncio.Future[FlowError | None] = asyncio.get_running_loop().create_future()
        self._was_open = False
        error: FlowError
        try:
            fork = await asyncio.to_thread(self._zygote.fork, self._policy)
        except OSError as reason:
            error = SandboxError(
                f"The sandbox failed to start: {reason}. See `vgd sandbox status`.", "refused"
            )
        else:
            try:
                if not self._is_closed:
                    self._attach(fork)
                verdict = None if self._is_closed else await self._death
            finally:
                self._kill(None)
                code = await asyncio.to_thread(fork.end)
            error = verdict or self._cause_of_death(code)
        self._life = None
        if not self._is_closed:
            is_alone = self._was_open and not self._is_concurrent
            failing = min(1, self._under_way) if is_alone else self._at_fault()
            is_reported = bool(self._jobs and failing)
            self._fail(failing, error)
            self._lost(error, was_open=self._was_open, is_reported=is_reported)
            if self._jobs:
                self._begin()

    def _at_fault(self) -> int:
        return self._under_way if self._was_open else len(self._jobs)

    def _attach(self, fork: Fork) -> None:
        self.fork, self._is_confined = fork, False
        self._outlet, self._answers = SocketWriter(fork.channel), Answers(fork.answers, self._codec)
        max_bytes = self._policy.output_mib << 20 if self.is_limited else sys.maxsize
        self._inlet = FrameReader(fork.channel, max_bytes, self._take, self._hang_up)
        self._meter = Meter(fork.process, self._policy, fork.scratch)
        self._schedule_check(BUSY_CHECK_S)

    def _kill(self, verdict: FlowError | None) -> None:
        """Kill the worker. Without a ``verdict``, its exit code determines the error."""
        if self.fork is None:
            return
        self.fork.kill()
        self.fork, self._is_open = None, False
        self._under_way = len(self._jobs) - len(self._unsent)
        self._timer.cancel()
        for part in (self._inlet, self._outlet, self._answers):
            part.close()
        if not self._death.done():
            self._death.set_result(verdict)

    def _hang_up(self, is_flood: bool) -> None:
        seen = f"produced more than {self._policy.output_mib} MiB of output at once"
        self._kill(limit_error("output", seen, "output_mib") if is_flood else None)

    def _cause_of_death(self, code: int | None) -> SandboxError:
        if code == frames.OUT_OF_MEMORY:
            return memory_error(self._policy)
        if code == -posix.SIGSYS:
            tried = "start, signal or trace a process, or to change the system"
            return limit_error("system", f"made a forbidden system call (to {tried})")
        how = f"with exit code {code}"
        if code is None or code < 0:
            how = "with its zygote" if code is None else f"on a signal: {signal.strsignal(-code)}"
        return SandboxError(f"The sandbox process exited {how}. A new one takes over.", "crash")

    def _schedule_check(self, delay_s: float) -> None:
        self._is_idle = delay_s == IDLE_CHECK_S
        self._timer = asyncio.get_running_loop().call_later(delay_s, self._check_limits)

    def _check_limits(self) -> None:
        if not self.is_limited:
            return
        job = next(iter(self._jobs), 0) if self._is_open else _OPENING
        has_sent, self._has_sent = self._has_sent, False
        if not job and self._is_idle:
            self._inlet.used_bytes = 0
        self._schedule_check(BUSY_CHECK_S if job else IDLE_CHECK_S)
        verdict = self._meter.check_limits(job, is_loading=not self._is_open, has_sent=has_sent)
        if verdict is not None:
            self._kill(verdict)

    # what a worker sends

    def _take(self, kind: int, job: int, body: bytes) -> None:
        try:
            value: Any = self._codec.read(kind, body) if body else None
            kind &= ~frames.IN_PARTS
            self._has_sent = True
            if kind == frames.DONE:
                return self._end(job, value)
            if (open_job := self._jobs.get(job)) is not None:
                open_job[2].resume(open_job[1])
            if kind == frames.SEND:
                self._send(value)
            elif kind == frames.EFFECT:
                getattr(self, f"_do_{value.pop('call')}")(**value)
            elif kind == frames.QUESTION:
                find = getattr(self, f"_ask_{value.pop('call')}")
                self._answers.answer(lambda: find(**value))
            elif kind == frames.READY and not self._is_confined:
                self._ready(value)
            else:
                raise ValueError(f"a frame of the kind {kind}")
        except SandboxError as error:
            self._kill(error)
        except Exception as error:  # noqa: BLE001 - the boundary of a peer that is not trusted
            self._kill(limit_error("crash", f"sent unreadable data ({error!r:.200})"))
        return None

    def _ready(self, layers: Layers) -> None:
        """Send the code if the worker's isolation meets the policy; it has run no code yet."""
        assert self.fork is not None, "frames come from a worker"
        self._is_confined, self.layers = True, {**layers, "bubblewrap": self.fork.unwrapped}
        try:
            if self.is_limited and (error := refusal(self.layers, self._policy)):
                raise error
            self._outlet.write(self._codec.write(frames.JOB, _OPENING, self._opening()))
        except FlowError as error:
            self._kill(error)

    def _end(self, job: int, value: Any) -> None:
        outcome = value and (error_of(value) if "error" in value else value["result"])
        self._inlet.used_bytes = 0
        if self._is_open:
            _, msg, ticket = self._jobs.pop(job)
            ticket.finish(msg, outcome)
        elif isinstance(outcome, FlowError):
            self._kill(outcome)
        else:
            self._is_open = self._was_open = True
            self._unsent = [frame for frame, _, _ in self._jobs.values()]
            self._opened()
            self.flush()

    def _lend(self, response: HttpResponse) -> int:
        self._responses[id(response)] = response
        return id(response)

    def _borrow(self, number: int, request: HttpRequest) -> HttpResponse:
        # an unknown request has no client waiting for its response
        return self._responses.get(number) or HttpResponse(request, lambda *_: True)
