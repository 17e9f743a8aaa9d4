"""Handlers for Python nodes that run in a sandbox or in their flow's own environment.

It also performs a sandboxed node's file operations, and locks the context stores for it.
"""

import asyncio

# ruff: noqa: PTH102, PTH105, PTH107, PTH112, PTH114, PTH116, PTH118 - as the worker calls them
import errno
import io
import marshal
import math
import os
import stat
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, get_args

from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard
from vgd_kernel.model import UNDEFINED, Context, Message, Timer
from vgd_kernel.model.context import ContextStore, Scope
from vgd_kernel.model.errors import FlowError
from vgd_kernel.nodes.function._python_code import compile_code, is_body
from vgd_kernel.nodes.function._python_display import PLOTLY
from vgd_kernel.services.confinement.frames import MESSAGE
from vgd_kernel.services.confinement.layers import level_of
from vgd_kernel.services.confinement.meter import limit_error
from vgd_kernel.services.confinement.objects import ColumnCodec, OuterCodec
from vgd_kernel.services.confinement.supervisor import Promise, Supervisor, error_of
from vgd_kernel.services.confinement.zygotes import Zygote
from vgd_kernel.services.interrupts import interruptible
from vgd_kernel.system import posix
from vgd_kernel.system.process import describe_exit
from vgd_kernel.system.signals import INTERRUPT
from vgd_kernel.toolkit.python.environment import Installation
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.batch_handler import Pipeline, Ticket
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.security.confinement import NodeCode, Policy, SandboxError
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.events import LogLevel, StatusFill, StatusShape

MAX_TIMERS = 10_000
MAX_CHARACTERS = 10_000

LINE_BYTES = 4096
"""The amount that a log line, status or error counts toward the output limit."""

RESTART_S = 1.0
"""Delay before reloading code that runs without input messages."""

STOP_S = 3.0

DISPLAY_TYPES = frozenset({"text/plain", "image/png", "image/jpeg", PLOTLY})
"""Allowed MIME types. HTML, SVG and scripts would run with the viewer's permissions."""


_WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND


MAX_HOLD_S = 1.0
"""A node that keeps others waiting longer than that loses its turn."""


class ContextLock:
    """A lock that gives sandboxed nodes exclusive turns at a run's context stores.

    A first-come, first-served lock with a time limit for its holder.

    Trusted handlers run one at a time, so reading and setting a counter is atomic. Sandboxed
    handlers run in parallel, so a node holds this lock from its first access until its code returns
    or awaits.
    """

    def __init__(self) -> None:
        self._holder: object = None
        self._waiting: dict[object, asyncio.Future[None]] = {}
        self._timer: asyncio.TimerHandle | None = None

    def take(self, node: object) -> asyncio.Future[None] | None:
        """Return a future to await for the lock, or None if the node now holds it."""
        if self._holder is None or self._holder is node:
            self._holder = node
            return None
        turn = self._waiting[node] = asyncio.get_running_loop().create_future()
        self._limit()
        return turn

    def end(self, node: object) -> None:
        self._waiting.pop(node, None)
        if self._holder is not node:
            return
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._holder = None, next(iter(self._waiting), None)
        if self._holder is not None and not (turn := self._waiting.pop(self._holder)).done():
            turn.set_result(None)
        self._limit()

    def _limit(self) -> None:
        if self._waiting and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(MAX_HOLD_S, self.end, self._holder)


class FileRequests:
    """Carries out the file operations of one node; relative paths start at the flow's folder.

    Landlock can grant only entire folders, including hidden files. A worker therefore has no access
    to the flow's files and requests each one (`inside.files`). Every argument is untrusted.
    """

    def __init__(self, guard: PolicyGuard) -> None:
        self._guard = guard

    def perform(self, operation: str, arguments: list[Any]) -> Any:
        """Return the result of an operation. Blocks.

        Raises:
            SandboxError: The guard refuses it.
            OSError: It failed.
        """
        operations: dict[str, Callable[..., Any]] = {
            "open": self._open,
            "stat": lambda name: _status(os.stat(self._path(name))),
            "list": self._list,
            "mkdir": self._make_folder,
            "remove": lambda name: os.remove(self._entry(name)),
            "rename": self._rename,
        }
        return operations[operation](*arguments)

    def _path(self, name: str, *, write: bool = False) -> str:
        path = os.path.join(self._guard.folder, name)
        self._guard.check_path(path, write=write)
        return os.path.realpath(path)

    def _entry(self, name: str) -> str:
        """Return a plain file that may be removed or renamed; a folder may hold hidden files."""
        path, real = os.path.join(self._guard.folder, name), self._path(name, write=True)
        if os.path.islink(path) or os.path.isdir(real):
            raise OSError(errno.EPERM, "The sandbox can remove and rename only regular files")
        return real

    def _open(self, name: str, flags: int) -> io.FileIO:
        path = self._path(name, write=bool(flags & _WRITING))
        flags = (
            flags & (_WRITING | os.O_EXCL) | posix.O_NOFOLLOW | posix.O_NONBLOCK | posix.O_NOCTTY
        )
        descriptor = os.open(path, flags, 0o666)
        if not stat.S_ISREG(mode := os.fstat(descriptor).st_mode):
            os.close(descriptor)
            number = errno.EISDIR if stat.S_ISDIR(mode) else errno.EPERM
            raise OSError(number, os.strerror(number))
        return io.FileIO(descriptor)  # which is closed even if the worker is gone by then

    def _list(self, name: str) -> list[tuple[str, bool]]:
        with os.scandir(self._path(name)) as entries:
            return [(e.name, e.is_dir()) for e in entries if self._guard.allows_path(e.path)]

    def _make_folder(self, name: str) -> None:
        existed = os.path.lexists(os.path.join(self._guard.folder, name))
        path = self._path(name, write=True)  # this creates the output folder
        if existed or not os.path.isdir(path):
            os.mkdir(path)

    def _rename(self, old: str, new: str) -> None:
        os.replace(self._entry(old), self._entry(new))  # noqa: TID251 - confined code asked for it


def _status(status: os.stat_result) -> list[Any]:
    times = {name: getattr(status, name) for name in dir(status) if "time" in name}
    return [list(status), times]


class ConfinedNode(Supervisor, Pipeline):
    """Forwards a node's messages to its worker, and applies the worker's effects."""

    loading = "loading its code in the sandbox"

    def __init__(
        self,
        zygote: Zygote,
        policy: Policy,
        ctx: Context,
        code: NodeCode,
        *,
        turns: ContextLock,
        hidden: Mapping[str, str],
    ) -> None:
        """Start the worker, unless the code does nothing before the first message.

        ``hidden`` holds the environment variables that the code must not see.
        """
        super().__init__(zygote, policy)
        self._ctx, self._code, self._turns, self._hidden = ctx, code, turns, hidden
        guard = guard_of(ctx.service).under(policy)
        self._guard = guard if isinstance(guard, PolicyGuard) else PolicyGuard(policy, ctx.service)
        self._text = f"{code.source}\n{code.on_start}\n{code.on_stop}"
        self._is_concurrent = any(word in self._text for word in ("await ", "async ", "spawn"))
        self._acts_alone = bool(code.on_start or code.on_stop) or not is_body(code.source)
        self._timers: dict[int, Timer] = {}
        self._due: set[int] = set()
        self._tasks, self._tasks_ended = 0, asyncio.Event()
        self._loaded = asyncio.Event()
        self._is_stopping = self._is_marked = self._has_status = False
        ctx.on_close(self._stop)
        interruptible.add(self)
        if self._acts_alone:
            self._load()

    def submit(self, msg: Message, ticket: Ticket) -> None:
        self._add(MESSAGE, msg, ticket)

    def expect(self) -> None:
        if self._is_open and len(self._jobs) == 1:
            self._inlet.expect()

    async def __call__(self, msg: Message) -> None:
        """Handle one message for a caller that does not use tickets."""
        self.submit(msg, promise := Promise())
        self.flush()
        await promise.result()

    async def call_with_table(
        self, arguments: Mapping[str, Any], /, *tables: Any, **named_tables: Any
    ) -> Any:
        """Return the result of ``handle(*tables, **named_tables, **arguments)`` in the worker."""
        keywords = {**named_tables, **arguments}
        return await self._request("table", tables=list(tables), arguments=keywords).result()

    def _load(self) -> None:
        async def keep_busy() -> None:
            await self._loaded.wait()

        self._ctx.report_starting(self.loading)
        self._loaded.clear()
        self._begin()
        self._ctx.spawn(keep_busy())

    async def interrupt(self) -> None:
        """See `Interruptible`."""
        self._is_stopping = True
        if self._is_open and self.fork is not None and (self._jobs or self._tasks):
            self.fork.send_signal(INTERRUPT)
            with suppress(FlowError):
                await self._request("interrupted").result()

    async def _stop(self) -> None:
        self._is_stopping = True
        try:
            may_clean_up = self._code.on_stop or "close" in self._text or not self.is_limited
            if self._is_open and may_clean_up:
                with suppress(TimeoutError):
                    await asyncio.wait_for(self._request("stop").result(), STOP_S)
        finally:
            self._turns.end(self)
            await self.close()

    def _opening(self) -> dict[str, Any]:
        code, ctx = self._code, self._ctx
        return {
            "call": "load",
            "id": ctx.id,
            "name": ctx.name,
            "outputs": len(ctx.outputs),
            # compiling takes a worker 0.4 MB, and this process has done it already
            "code": [marshal.dumps(compile_code(code.source)), code.on_start, code.on_stop],
            "state": dict(ctx.state) if "state" in self._text else None,
            "waits": self._is_concurrent,
            "folder": str(self._guard.folder),
            "import_refusal": self._guard.refusal(self._guard.folder),
        }

    def _ask_file(self, operation: str, arguments: list[Any]) -> Any:
        return asyncio.to_thread(FileRequests(self._guard).perform, operation, arguments)

    def _opened(self) -> None:
        self._ctx.report_ready()
        self._loaded.set()
        level = level_of(self.layers)
        if level == "process" and not self._is_marked:
            warning = (
                "on this machine, the sandbox enforces limits but does not protect files or the "
                "network"
            )
            self._ctx.log(f"{warning}; run `vgd sandbox status` for details", level="warn")
        if not self._has_status and not self._is_marked:
            self.show("yellow" if level == "process" else "grey", f"sandboxed: {level}")
        self._is_marked = True

    def _lost(self, error: FlowError, *, was_open: bool, is_reported: bool) -> None:
        self._turns.end(self)
        for timer in self._timers.values():
            timer.cancel()
        self._timers.clear()
        self._do_tasks(-self._tasks)
        self._loaded.set()
        if self._is_stopping:
            return
        if not was_open:
            self._ctx.report_fault(str(error))
        if not is_reported:
            self._ctx.error(error, {"_msgid": self._ctx.new_id()})
        status = error.seen if isinstance(error, SandboxError) else str(error)
        self._ctx.status("red", "ring", status[:80])
        if was_open and self._acts_alone:
            self._ctx.spawn(self._restart(), source=True)

    async def _restart(self) -> None:
        await asyncio.sleep(RESTART_S)
        self._begin()

    # effects

    def _send(self, msg: Any) -> None:
        if type(msg) is not dict:
            raise TypeError("the message is not an object")
        if not self._is_stopping:
            self._ctx.send(msg)

    def _do_emit(self, msg: Any) -> None:
        if not self._is_stopping:
            self._ctx.emit(msg)

    def _do_done(self, msg: Message) -> None:
        self._ctx.done(dict(msg))

    def _do_error(self, failure: Mapping[str, Any], msg: Message | None) -> None:
        self._inlet.used_bytes += LINE_BYTES
        self._ctx.error(error_of(failure), msg if type(msg) is dict else None)

    def _do_log(self, text: str, level: Any) -> None:
        self._inlet.used_bytes += LINE_BYTES
        self._ctx.log(str(text)[:MAX_CHARACTERS], level=_one_of(LogLevel, level, "info"))

    def _do_print(self, text: str) -> None:
        self._do_log(text, "info")

    def _do_status(self, fill: Any, shape: Any, text: str) -> None:
        self._inlet.used_bytes += LINE_BYTES
        self._has_status = True
        fill, shape = _one_of(StatusFill, fill, ""), _one_of(StatusShape, shape, "")
        self._ctx.status(fill, shape, str(text)[:MAX_CHARACTERS])

    def _do_display(self, bundle: Mapping[str, Any]) -> None:
        self._inlet.used_bytes += LINE_BYTES
        shown = {kind: data for kind, data in bundle.items() if kind in DISPLAY_TYPES}
        self._ctx.display(
            shown or {"text/plain": "Sandboxed code can display only text and images."}
        )

    def _do_datasets(self, lines: str) -> None:
        self._inlet.used_bytes += LINE_BYTES
        if recorder := recorder_of(self._ctx):
            recorder.log.add_from_sandbox(lines[:MAX_CHARACTERS], recorder.step, self._guard)

    def _do_state(self, state: dict[str, Any]) -> None:
        state = dict(state)
        self._ctx.state.clear()
        self._ctx.state.update(state)

    def _do_timer(self, number: int, delay_s: float, repeats: bool) -> None:
        if len(self._timers) >= MAX_TIMERS:
            raise limit_error("output", f"set more than {MAX_TIMERS:,} timers")
        if number in self._timers or not math.isfinite(delay_s):
            raise ValueError(f"a timer after {delay_s} s")
        if not self._is_stopping:
            set_timer = self._ctx.every if repeats else self._ctx.after
            delay_s = max(delay_s, 0.001 if repeats else 0)
            self._timers[number] = set_timer(delay_s, self._fire, number, repeats)

    def _do_cancel(self, number: int) -> None:
        if (timer := self._timers.pop(number, None)) is not None:
            timer.cancel()

    def _fire(self, number: int, repeats: bool) -> None:
        async def call() -> None:
            try:
                await self._request("timer", number=number).result()
            except SandboxError as error:
                self._ctx.error(error, {"_msgid": self._ctx.new_id()})
            finally:
                self._due.discard(number)

        if not repeats:
            self._timers.pop(number, None)
        if number not in self._due:  # calls of a slow interval do not pile up
            self._due.add(number)
            self._ctx.spawn(call())

    def _do_tasks(self, change: int) -> None:
        """Keep the run busy while the code has tasks."""

        async def keep_busy(ended: asyncio.Event) -> None:
            await ended.wait()

        before, self._tasks = self._tasks, max(0, self._tasks + change)
        if not self._tasks:
            self._tasks_ended.set()
        elif not before:
            self._tasks_ended = asyncio.Event()
            self._ctx.spawn(keep_busy(self._tasks_ended))

    def _do_end_turn(self) -> None:
        self._turns.end(self)

    # questions

    def _ask_env(self, name: str) -> Any:
        value = self._ctx.env(str(name))
        is_hidden = value == self._hidden.get(str(name).replace("$parent.", ""), UNDEFINED)
        return UNDEFINED if is_hidden else value

    def _ask_get(self, scope: Scope, store: str, path: str) -> Any:
        return self._in_turn(scope, lambda context: context.get(path, store))

    def _ask_set(self, scope: Scope, store: str, path: str, value: Any) -> Any:
        return self._in_turn(scope, lambda context: context.set(path, value, store))

    def _ask_keys(self, scope: Scope, store: str, path: str) -> Any:
        return self._in_turn(scope, lambda context: context.keys(store))

    def _ask_commit(self, scope: Scope, store: str, path: str) -> Any:
        self._turns.end(self)
        return self._ctx.context(scope).commit(path, store)

    def _in_turn(self, scope: Scope, use: Callable[[ContextStore], Any]) -> Any:
        context = self._ctx.context(_one_of(Scope, scope, "node"))
        turn = None if scope == "node" else self._turns.take(self)
        if turn is None:
            return use(context)

        async def later() -> Any:
            await turn
            return use(context)

        return later()


def _one_of(choices: Any, value: Any, default: str) -> Any:
    return value if value in get_args(choices) else default


class ConfinedEnvironmentNode(ConfinedNode):
    """Runs the code in a sandbox that can read the flow's environment."""

    codec_class = ColumnCodec

    def _opening(self) -> dict[str, Any]:
        own = self._ctx.service(Installation)
        environment = {"packages": own.packages, "modules": own.modules, "names": list(own.names)}
        return {**super()._opening(), "environment": environment}


class TrustedEnvironmentNode(ConfinedEnvironmentNode):
    """Runs the code with the platform's permissions and without limits.

    Attributes:
        variables: The environment variables of its process.
    """

    codec_class, is_limited, loading = OuterCodec, False, "loading its code"
    variables: Mapping[str, str]

    def _opening(self) -> dict[str, Any]:
        opening, folder = super()._opening(), folder_of(self._ctx.service)
        path, environment = str(folder.path.absolute()), opening["environment"]
        environment.update(modules=environment["modules"] or path, folder=path)
        variables = dict(self.variables)
        if packages := environment["packages"]:  # for the programs that the code starts
            for name, first in (("PATH", f"{packages}/bin"), ("PYTHONPATH", packages)):
                variables[name] = os.pathsep.join(filter(None, (first, variables.get(name))))
        place = {"path": path, "directory": str(folder.directory.absolute())}
        return {**opening, "folder": path, "trusted": {**place, "variables": variables}}

    def _opened(self) -> None:
        self._is_marked = True  # it is not shown as sandboxed
        super()._opened()

    def _do_print(self, text: str) -> None:
        super()._do_print(text)
        with suppress(OSError, ValueError):  # a closed output must not end the node
            print(redact(text), flush=True)  # noqa: T201 - as in a node without an environment

    def _do_display(self, bundle: Mapping[str, Any]) -> None:
        self._ctx.display(dict(bundle))

    def _cause_of_death(self, code: int | None) -> SandboxError:
        how = "was lost" if code is None else describe_exit(code, explain_signal=True)
        return SandboxError(f"The node's process {how}. A new one takes over.", "crash")
