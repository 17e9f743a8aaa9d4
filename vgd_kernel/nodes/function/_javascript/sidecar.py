"""Runs function nodes that import modules in a Node.js sidecar, with the isolate's protocol.

The functions of a run share one process. If it exits, each message in it fails at its node and the
functions restart in a new process. Their contexts belong to the run and survive.

Functions in the isolate and in the sidecar can exchange more than data. The isolate's values are
copied exactly, and its functions become remote calls. Objects in the sidecar (a client, a package,
an instance) cannot leave, so an isolate function that needs one moves here as a *twin*.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.errors import ExpressionError, FlowError, PlatformError
from vgd_kernel.model.services import FlowLimits, JavaScript, JavaScriptFactory, limits_of
from vgd_kernel.nodes.function._javascript.analysis import undeclared_names, without_comments
from vgd_kernel.nodes.function._javascript.bridge import Bridge, bridge_of
from vgd_kernel.nodes.function._javascript.code import LOAD_S, syntax_errors
from vgd_kernel.nodes.function._javascript.host import Answers
from vgd_kernel.nodes.function._javascript.isolate import RUNNING, JavaScriptFunction, apply_effects
from vgd_kernel.toolkit.js.libraries import engine_for
from vgd_kernel.toolkit.js.sidecar import Sidecar, SidecarExitedError, Sidecars
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, folder_of, module_folder

if TYPE_CHECKING:
    from vgd_kernel.nodes.function.function import Function

MAX_BATCH = 256
"""Messages per call: enough to amortize its 60 us. All of them fail if the process exits."""


def code_limits(ctx: Context) -> FlowLimits:
    """Return the run's limits, with files and ``node_modules`` starting at the flow's folder."""
    limits, folder = limits_of(ctx.service), folder_of(ctx.service)
    if folder is NO_FOLDER or not folder.path.is_dir():
        return limits
    return replace(
        limits,
        module_folder=limits.module_folder or module_folder(folder),
        code_folder=str(folder.directory),
    )


class SharedSidecar:
    """A run's Node.js sidecar and the functions that share it.

    Attributes:
        engine: The sidecar. It is set after construction, because it needs this as its listener.
        caller: The function whose call is in progress.
        senders: The functions whose messages may still be waiting in the process.
        watcher: The function that keeps the run busy until the process is idle.
    """

    bridge_type = Bridge
    engine: Sidecar

    def __init__(self, isolate_bridge: Bridge) -> None:
        self.isolate_bridge = isolate_bridge
        self.functions: list[SidecarFunction] = []
        self.caller: SidecarFunction | None = None
        self.senders: set[SidecarFunction] = set()
        self.watcher: SidecarFunction | None = None
        self._new_bridge()

    def _new_bridge(self) -> None:
        self.bridge = self.isolate_bridge.sidecar = self.bridge_type()
        self.bridge.isolate = self.isolate_bridge

    def on_effects(self, text: bytes) -> None:
        apply_effects(self.bridge, text)

    def on_output(self, line: str) -> None:
        if self.functions:
            self.functions[-1]._ctx.log(line)

    def on_end(self, reason: str, pause_s: float) -> None:
        self.bridge.replicas.close()
        self._new_bridge()
        for function in self.functions:
            function.restart(reason, pause_s)
        self.caller = None

    def in_isolate(self, **request: Any) -> Any:
        """Send a request to the run's isolate. Return None if it has no functions."""
        bridge = self.isolate_bridge
        host = next((each for each in RUNNING.values() if each._bridge is bridge), None)
        if host is None:
            return None
        outcome = bridge.unpack(host._isolate.enter(bridge.pack(request)))
        if "error" in outcome:
            raise ExpressionError(outcome["error"])
        return outcome.get("value")


class SidecarFunction(JavaScriptFunction):
    _max_batch = MAX_BATCH
    _asks_for_contexts = True

    def __init__(self, config: Function, ctx: Context, handler: Receive | None = None) -> None:
        """Load modules and code.

        Raises:
            ExpressionError: The code does not parse, or a module did not load.
            PlatformError: There is no Node.js.
        """
        for _, error in syntax_errors(config, ctx.service(JavaScriptFactory)):  # type: ignore[type-abstract]  # by protocol
            raise error
        super().__init__(config, ctx, handler)

    def _engine(self) -> tuple[JavaScript, Bridge]:
        ctx = self._ctx
        if ctx.run_id not in _SHARED:
            sidecars: Sidecars = engine_for(ctx.service, Sidecars)
            shared = SharedSidecar(bridge_of(ctx))
            limits = code_limits(ctx)
            shared.engine = sidecars.create(limits, ctx.process_environment, shared)
            _SHARED[ctx.run_id] = shared
        self._shared = _SHARED[ctx.run_id]
        self._shared.functions.append(self)
        self._ahead = None
        return self._shared.engine, self._shared.bridge

    def _define(self) -> None:
        modules = [library.module for library in self._config.libs]
        self._shared.engine.load(modules, timeout_s=LOAD_S)
        super()._define()

    def _answers(self) -> Answers:
        shared = self._shared

        def call(function: Any, arguments: list[Any]) -> Any:
            if function not in shared.isolate_bridge.lent:
                raise ExpressionError("This function belongs to a process that cannot be called")
            return shared.in_isolate(call=function, args=arguments)

        changes = shared.bridge.replicas.take
        return {**super()._answers(), "changes": changes, "contexts": _contexts, "call": call}

    def context_updates(self) -> str:
        """Return the pending updates to the context values that the code may read."""
        if self._contexts is not None:
            self._contexts.refresh(self._key)
        replicas = self._bridge.replicas
        updates, replicas.outbox = replicas.updates(), []
        return updates

    def take(self, msgs: list[Message]) -> None:
        """Handle messages that the run has already delivered to the isolate's function."""
        self._queue += msgs
        self._flush()

    def _call(self, run: list[JavaScriptFunction], text: bytes, *, settle: bool = False) -> None:
        shared = self._shared
        if not self._is_defined:  # a response or timer for a process that has exited
            return
        shared.caller = self
        try:  # noqa: SIM105 - `suppress` costs a microsecond
            super()._call(run, text, settle=settle)
        except SidecarExitedError:
            pass  # `restart` has reported it
        shared.caller = None
        shared.senders.add(self)
        if not self._bridge.is_busy:
            for function in shared.senders:
                if not function._keeps:
                    function._tokens = {}
            shared.senders.clear()
        if shared.watcher is None:
            shared.watcher = self
            self._ctx.spawn(self._watch())

    async def _watch(self) -> None:
        """Keep the run busy while callbacks are pending."""
        try:
            await self._shared.engine.rest()
        finally:
            self._shared.watcher = None

    def restart(self, reason: str, pause_s: float) -> None:
        """Fail the messages that were in the exited process, and restart."""
        ctx, was_defined, self._is_defined = self._ctx, self._is_defined, False
        self._bridge, self._contexts = self._shared.bridge, None
        if not was_defined:
            return
        lost, self._tokens = list(self._tokens.values()), {}
        is_start_lost, self._ready = not self._ready, False
        sequel = "; functions that use modules are restarted"
        is_start_fatal = is_start_lost and self._shared.caller is self
        for msg in lost:
            ctx.error(self._loss(reason, sequel), msg)
        if not lost and not is_start_fatal:
            self._report_idle_loss(self._loss(reason, sequel))
        for id in tuple(self._timers):
            self._cancel_timer(id)
        for key in tuple(self._awaited):
            self._settle(key)
        self._resend_state()
        self._known = None
        if is_start_fatal:  # it would crash the next process too
            self._last_error = f"Node.js {reason}"
            self._started(False)
            ctx.error(self._loss(f"{reason} in the On Start code", ""))
        elif pause_s:
            ctx.after(pause_s, self._start_again)
        else:
            ctx.next(self._start_again)

    def _loss(self, reason: str, sequel: str) -> FlowError:
        return SidecarExitedError(f"Node.js {reason}{sequel}")

    def _report_idle_loss(self, error: FlowError) -> None:
        self._ctx.log(str(error), level="warn")

    def _start_again(self) -> None:
        if self._key not in RUNNING or self._is_defined or self._failed:
            return
        self._ready = not self._config.initialize.strip()
        try:
            self._begin()
        except (FlowError, PlatformError) as error:
            self._last_error = str(error)
            self._started(False)
            self._ctx.error(error)
        self._flush()

    def _finalize(self) -> None:
        with suppress(SidecarExitedError):  # `restart` has reported it
            super()._finalize()

    def _release(self) -> Awaitable[None] | None:
        shared = self._shared
        shared.functions.remove(self)
        if shared.watcher is self:  # its task may have been cancelled before it began
            shared.watcher = None
        if not shared.functions and shared.bridge.replicas.has_live_values():
            self._ctx.at_run_end(self._leave_engine)
            return None
        return self._leave_engine()

    def _leave_engine(self) -> Awaitable[None] | None:
        shared = self._shared
        if shared.functions or _SHARED.get(self._ctx.run_id) is not shared:
            return None
        del _SHARED[self._ctx.run_id]
        shared.bridge.replicas.close()
        shared.isolate_bridge.sidecar = None
        shared.isolate_bridge.sidecar_keys.clear()
        return shared.engine.stop()


def _contexts(key: str) -> str:
    return RUNNING[key].context_updates() if key in RUNNING else "[]"


def twin_of(function: JavaScriptFunction) -> SidecarFunction:
    """Return a sidecar function that takes over the messages of an isolate function.

    The On Start code has already run. It runs again only if it sets variables for the body.
    """
    config = function._config
    variables = undeclared_names(without_comments(config.initialize))
    is_needed = not variables.isdisjoint(re.findall(r"[\w$]+", config.func))
    codes = {"initialize": config.initialize if is_needed else "", "finalize": ""}
    copy = config.model_copy(update=codes)
    return SidecarFunction(copy, function._ctx, function._handler)


TwinOf = Callable[[JavaScriptFunction], SidecarFunction]

_SHARED: dict[str, SharedSidecar] = {}
