"""Runs a sandboxed JavaScript function node in its own process, one message at a time.

The process hosts an isolate, or is Node.js if the node needs it. No user code runs in the flow's
process, so nothing is translated to Python. The process is untrusted: it can act only for its own
node, and can access only the HTTP requests that were sent to it.
"""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary, WeakValueDictionary

from vgd_kernel.model import Context, Message, Timer
from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.model.services import JavaScript
from vgd_kernel.nodes.function._javascript.bridge import Bridge
from vgd_kernel.nodes.function._javascript.code import runs_in_nodejs
from vgd_kernel.nodes.function._javascript.host import Answers
from vgd_kernel.nodes.function._javascript.isolate import RUNNING
from vgd_kernel.nodes.function._javascript.sidecar import (
    SharedSidecar,
    SidecarFunction,
    code_limits,
)
from vgd_kernel.toolkit.js.libraries import engine_for
from vgd_kernel.toolkit.js.sidecar import Sidecars
from vgd_kernel.toolkit.security.confinement import Policy, SandboxError

if TYPE_CHECKING:
    from vgd_kernel.nodes.function.function import Function

MAX_TIMERS = 10_000
"""Maximum number of timers per node, because they use memory in the flow's process."""

EAGER_PROCESSES = 16
"""Further functions of a run get a process at their first message, because starting one blocks."""

_START = -1
"""The message number that represents the On Start code."""


class _PrivateBridge(Bridge):
    """A bridge that shares no open HTTP requests with other bridges."""

    def __init__(self) -> None:
        super().__init__()
        own = {"_responses": WeakValueDictionary, "_requests": WeakValueDictionary}
        vars(self).update(
            {name: kind() for name, kind in own.items()}, _numbers=WeakKeyDictionary()
        )


class _PrivateSidecar(SharedSidecar):
    """One node's own process, which shares no state with the run's isolate."""

    bridge_type = _PrivateBridge


class ConfinedFunction(SidecarFunction):
    _max_batch = 1  # the limits are those of one message

    def __init__(self, config: Function, ctx: Context, policy: Policy) -> None:
        """Start the process and load the code.

        Raises:
            ExpressionError: The code does not parse, or a module did not load.
            SandboxError: This machine cannot confine it as well as the policy demands.
        """
        self._policy = policy
        self._asks_for_contexts = runs_in_nodejs(config.libs, ctx.service, confined=True)
        self._deadlines: dict[int, Timer] = {}
        self._is_dormant = False
        super().__init__(config, ctx)

    def _engine(self) -> tuple[JavaScript, Bridge]:
        ctx, policy = self._ctx, self._policy
        sidecars: Sidecars = engine_for(ctx.service, Sidecars)
        self._timeout_s, self._ahead = self._config.timeout_s() or policy.time_s, None
        self._shared = _PrivateSidecar(Bridge())
        self._shared.functions.append(self)
        self._shared.engine = self._process = sidecars.confined(
            policy,
            code_limits(ctx),
            policy.visible(ctx.process_environment),
            self._shared,
            needs_nodejs=self._asks_for_contexts,
        )
        return self._process, self._shared.bridge

    def _answers(self) -> Answers:
        answers, visible = super()._answers(), self._policy.visible(self._ctx.process_environment)

        def for_itself(answer: Callable[..., Any]) -> Callable[..., Any]:
            return lambda _key, *arguments: answer(self._key, *arguments)

        return {
            **answers,
            **{name: for_itself(answers[name]) for name in ("contexts", "date", "env")},
            "cwd": lambda: os.sep,
            "environment": lambda: visible,
            "jsonata": _refuse_jsonata,
        }

    def _is_alone(self) -> bool:
        return True

    def _can_start_later(self) -> bool:
        config, run = self._config, self._ctx.run_id
        if self._key in RUNNING or config.initialize or config.finalize or config.libs:
            return False
        others = (each for each in tuple(RUNNING.values()) if isinstance(each, ConfinedFunction))
        return sum(each._ctx.run_id == run for each in others) >= EAGER_PROCESSES

    def _begin(self) -> None:
        if self._can_start_later():
            RUNNING[self._key], self._is_dormant, self._ready = self, True, False
            return
        super()._begin()
        if self._is_defined and not (self._ready or self._failed):
            self._set_deadline(_START)

    def _flush(self) -> None:
        bridge = self._bridge
        token = bridge.numbers(0)
        super()._flush()
        if self._waits and bridge is self._bridge and token in self._tokens:
            self._set_deadline(token)

    def _set_deadline(self, token: int) -> None:
        limit_s = self._policy.time_s
        reason = f"waited longer than {limit_s:g} s"
        self._deadlines[token] = self._ctx.after(limit_s, self._overdue, token, reason)

    def _overdue(self, token: int, reason: str) -> None:
        self._shared.caller = self if token == _START else None
        self._process.end(reason, "time")

    def effect(self, kind: str, rest: list[Any]) -> None:
        """Apply one effect, except work that would escape the sandbox's limits."""
        if kind in ("d", "f", "r") and (
            deadline := self._deadlines.pop(_START if kind == "r" else rest[0], None)
        ):
            deadline.cancel()
        if kind == "t" and len(self._timers) >= MAX_TIMERS:
            self._process.end(f"set more than {MAX_TIMERS:,} timers", "memory")
        elif kind == "j":
            self._ctx.after(0, self._enter, {"answer": [rest[0], False, _NO_JSONATA]})
        else:
            super().effect(kind, rest)

    def restart(self, reason: str, pause_s: float) -> None:
        """Report why the process exited, even if it was idle, and restart."""
        while self._deadlines:
            self._deadlines.popitem()[1].cancel()
        super().restart(reason, pause_s)

    def _start_again(self) -> None:
        """Start a new process only when there is something for it to do."""
        self._is_dormant = not (self._queue or self._config.is_source() or self._config.finalize)
        if not self._is_dormant:
            super()._start_again()

    def receive(self, msg: Message) -> None:
        """Handle a message, in a new process if the last one was killed."""
        super().receive(msg)
        if self._is_dormant:
            self._start_again()

    def _loss(self, reason: str, sequel: str) -> FlowError:
        return SandboxError(
            f"JavaScript {reason}, so its sandbox was terminated. Do less work per message, or "
            "ask for higher limits.",
            self._process.overstep,
        )

    def _report_idle_loss(self, error: FlowError) -> None:
        self._ctx.error(error, {})

    def _release(self) -> Awaitable[None] | None:
        self._shared.functions.clear()
        self._bridge.replicas.close()
        return self._process.stop()


_NO_JSONATA = "JSONata would run outside the sandbox. Evaluate it in a change node"


def _refuse_jsonata(expression: str) -> None:
    raise ExpressionError(_NO_JSONATA)
