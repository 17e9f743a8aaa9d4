"""Runs a JavaScript function node in the flow's V8 isolate and applies its effects.

Consecutive queued messages are sent in one batch (`PlatformContext.following`). Each call returns a
list of effects (send, log, status, timer, done), which are applied in order. If the only wire of
output 0 leads to another function (`_function_chain`) and nothing else is queued, the isolate
forwards messages itself, in queue order, for one time slice per call. Unfinished work resumes
before anything else. Each call includes the changes to the context values that the code may read
(`mirror`). `sidecar` does the same with a Node.js process.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.model import UNDEFINED, Context, Message, Receive, Timer
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.context import Scope
from vgd_kernel.model.document.graphs import StepContext
from vgd_kernel.model.errors import (
    ExpressionError,
    NodeMemoryError,
    NodeTimeoutError,
    PlatformError,
    UnknownNodeError,
    VgdError,
)
from vgd_kernel.model.message import COPY_ID, identity_of
from vgd_kernel.model.services import JavaScript, JavaScriptFactory
from vgd_kernel.nodes.function._delay_timing import warn_of_overflow
from vgd_kernel.nodes.function._javascript.analysis import (
    MessageUse,
    Needs,
    calls_done,
    undeclared_names,
    use_of_msg,
    without_comments,
)
from vgd_kernel.nodes.function._javascript.bridge import Bridge, bridge_of, flat_part
from vgd_kernel.nodes.function._javascript.code import (
    LOAD_S,
    JavaScriptError,
    changes_globals,
    check,
    definition,
    may_wait,
    modules_to_load,
)
from vgd_kernel.nodes.function._javascript.host import Answers, host_handler, load_prelude
from vgd_kernel.nodes.function._javascript.lookahead import MIN_BATCH, lookahead_for
from vgd_kernel.nodes.function._javascript.replicas import NodeContexts
from vgd_kernel.toolkit.js.inspection import inspect
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.js.libraries import MomentLibrary
from vgd_kernel.toolkit.runtime.buffering import Release, derived_id
from vgd_kernel.toolkit.runtime.context_stores import REPLICATED, AllCommitted
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.telemetry.events import LoggedValue, LogLevel, status_arguments

if TYPE_CHECKING:
    from vgd_kernel.nodes.function._javascript.sidecar import TwinOf
    from vgd_kernel.nodes.function.function import Function


TIMEOUT_S = 10.0
"""Default time limit of one call. An infinite loop would block the entire run."""

MAX_BATCH = 1000
"""Messages per call: this amortizes the 15 us overhead, and takes about 2 ms."""

DEFAULT_S = 5.0
"""Default timeout of a link call, the same as in Node-RED."""

_FINITE_INTERVAL_S = 30.0
"""A run waits this long for an interval that may clear itself."""

_CUT_INTERVAL = (
    "The run ends while an interval is running, so what it would send is lost. To wait longer, "
    "set run_for_s, or replace --until-idle with --timeout."
)
_LATE_RESULT = re.compile(r"\bnode\b(?!\.(?:debug|id|log|name|status|trace|warn)\b)|\bthis\b")
"""Without a match, a timer cannot send or fail a message, so its input is finished without it."""

Answer = Callable[[int, bool, Any], None]
"""Callback for a finished call: its number, whether it succeeded, and the result or error."""


class _Work:
    """Inputs that stay pending while the code runs for them, or has timers and promises open."""

    def __init__(self, holds: list[Release]) -> None:
        self._holds, self._users = holds, 1

    def retain(self) -> _Work:
        self._users += 1
        return self

    def release(self) -> None:
        self._users -= 1
        if not self._users:
            for release in self._holds:
                release()


class JavaScriptFunction:
    """A running function node.

    A call into the isolate costs more than a short function, so most of this class avoids calls
    or shortens them. `_flush` is the general path; the fast path and the lookahead are shortcuts.
    """

    _max_batch = MAX_BATCH
    _asks_for_contexts = False

    def __init__(
        self,
        config: Function,
        ctx: Context,
        handler: Receive | None = None,
        *,
        twin_of: TwinOf | None = None,
    ) -> None:
        """Load the code. ``handler`` is the run's entry point, if that is not `receive`.

        A function in the isolate takes ``twin_of``, which creates its twin in the sidecar.

        Raises:
            ExpressionError: The code does not parse.
        """
        self._ctx = platform(ctx)
        self._config = config
        self._key = ctx.new_id()
        self._name = self._key.encode()
        self._timeout_s = config.timeout_s() or TIMEOUT_S
        self._source = without_comments(f"{config.func}\n{config.initialize}\n{config.finalize}")
        self._needs = Needs(self._source, ctx)
        self._env = {name: ctx.env(name) for name in self._needs.env}
        self._waits = may_wait(config, in_nodejs=self._asks_for_contexts)
        self._batch_size = 1 if self._waits and not self._asks_for_contexts else self._max_batch
        self._contexts: NodeContexts | None = None
        self._handler = handler or self.receive
        self._twin_of = twin_of
        # If it is known which properties the code uses, only those are serialized.
        self._use = None if self._waits else use_of_msg(config.func)
        self._sent_use: MessageUse | None = None
        self._ahead = lookahead_for(config, self._source, self._use)
        self._keeps = self._waits or bool(self._needs.env)
        self._queue: list[Message] = []
        self._ready = not config.initialize.strip()
        self._failed, self._last_error = False, ""
        # The isolate refers to an input by its number, so that it need not send the input back.
        self._tokens: dict[int, Message] = {}
        self._as_step = cast("StepContext", ctx)
        self._is_step = False
        self._timers: dict[int, Timer] = {}
        self._intervals: dict[int, Timer | None] = {}  # each with what keeps the run busy for it
        # Such code may still work for an input after the call has returned.
        self._outlasts = self._waits or self._asks_for_contexts or "setTimeout" in self._source
        self._has_late_results = bool(config.libs or _LATE_RESULT.search(self._source))
        self._work: _Work | None = None  # the inputs that the running code works for
        self._awaited: dict[int | str, _Work] = {}  # by token, and by "t" and the id of a timer
        self._ctx.watch_backlog(lambda: self._queue)
        self._links = LinkCalls(ctx, lambda *answer: self._enter({"answer": list(answer)}))
        self._cleared = True
        # The next function of the chain, and the one that the isolate believes to be next.
        self._after: JavaScriptFunction | None = None
        self._known: JavaScriptFunction | None = None
        self._stale = False
        self._is_defined = self._is_routine = False
        self._wire_counts: tuple[int, ...] = ()
        self._twin: Callable[[Message], None] | None = None
        self._isolate, self._bridge = self._engine()
        ctx.on_close(self._close)
        self._begin()

    def _engine(self) -> tuple[JavaScript, Bridge]:
        factory = self._ctx.service(JavaScriptFactory)  # type: ignore[type-abstract]  # by protocol
        isolate, bridge = factory.isolate(self._ctx.run_id), bridge_of(self._ctx)
        bridge.replicas.isolates[isolate] = None
        return isolate, bridge

    def _begin(self) -> None:
        self._define()
        self._is_defined = True
        RUNNING[self._key] = self
        if not self._ready:
            self._ctx.report_starting("running its On Start code")
            self._enter({"init": True})

    def _answers(self) -> Answers:
        process, folder = self._ctx.process_environment, folder_of(self._ctx.service)
        return {
            "cwd": lambda: str(folder.directory.absolute()),
            "date": _date,
            "env": _environment,
            "environment": lambda: dict(process),
            "statusHeard": lambda key: RUNNING[key]._ctx.status_heard,
        }

    def _define(self) -> None:
        config, ctx = self._config, self._ctx
        modules = [library.module for library in config.libs]
        answer = host_handler(self._bridge, self._answers())
        if load_prelude(self._isolate, answer, " ".join((self._source, *modules))):
            self._bridge.replicas.close()
        if self._needs.scopes:
            self._contexts = NodeContexts(self._bridge.replicas, self._needs, ctx)
        has_variables = bool(self._contexts) and _has_variables(self._source, config.initialize)
        for module in modules_to_load(config.libs):
            self._isolate.provide(f"node:{module}")
        self._around = self._wiring()
        spec = {
            "id": ctx.id,
            "name": ctx.name if "name" in config.model_fields_set else None,
            "path": ctx.env("NR_NODE_PATH"),
            "outputs": config.outputs,
            "libs": modules,
            "limitMs": math.ceil(config.timeout_s() * 1000),
            "flow": ctx.flow_id,
            "facts": self._bridge.pack(
                {"env": self._env_values(), "seed": self._needs.seed(ctx)}
            ).decode(),
            "envKnown": self._needs.env_known,
            "stores": self._needs.stores,
            "inSubflow": self._needs.in_subflow,
            "places": self._contexts.places if self._contexts else {},
            "hasVariables": has_variables,
            "retains": has_variables or self._outlasts or "setInterval" in self._source,
            "clones": not {"v8", "worker_threads"}.isdisjoint(modules_to_load(config.libs)),
            **self._around,
            "ownDone": calls_done(config.func),
        }
        try:
            code = definition(self._key, spec, config, waits=self._waits)
            self._isolate.evaluate(code, timeout_s=LOAD_S)
        except ExpressionError:
            for source in (config.func, config.initialize, config.finalize):
                check(source, self._isolate)  # names the line within the code
            raise

    def receive(self, msg: Message) -> None:
        """Handle a message, together with those queued directly behind it for this node."""
        if self._twin is not None:
            self._twin(msg)
            return
        if self._failed:
            if (deliveries := self._ctx.deliveries) is not None:
                deliveries.refuse(self._ctx.id, msg)
            return
        if self._ahead is not None and self._apply_lookahead(msg):
            return
        if self._is_routine and self._try_fast_path(msg):
            return
        self._queue.append(msg)
        # Until On Start has finished, messages only wait; `_started` sends them.
        if self._ready:
            if self._batch_size > 1:  # async code must reach its first await one message at a time
                self._queue += self._ctx.following(self._handler, self._batch_size - 1)
            if not self._run_lookahead():
                self._flush()

    def _try_fast_path(self, msg: Message) -> bool:
        """Try the fast path of `_flush`: a single flat message, with no state to synchronize."""
        ctx, bridge, use = self._ctx, self._bridge, self._use
        # Each of these conditions would need more in the request than the message itself.
        if use is None or use is not self._sent_use or self._known or self._queue:
            return False
        if (
            bridge.released
            or bridge.sidecar_keys
            or bridge.is_busy
            or ctx.behind(self._handler) != 0
        ):
            return False
        if ctx.completion_heard or self._around["heard"] or ctx.wire_counts != self._wire_counts:
            return False
        if (part := flat_part(use, msg)) is None:
            return False
        current = b""
        if self._contexts is not None:
            self._contexts.refresh(self._key)
            if bridge.replicas.outbox:
                return False
            current = b'"current":"%s",' % self._name if self._asks_for_contexts else b""
        first = bridge.numbers(1)
        self._tokens = {first: msg}
        bridge.originals[first] = msg
        # The message is already JSON, so the request is put together as bytes.
        text = b'{"key":"%s","first":%d,%s"parts":[%s]}' % (self._name, first, current, part)
        if self._outlasts and (hold := ctx.hold(msg)):
            self._run_for_inputs(_Work([hold]), partial(self._call, [self], text))
        else:
            self._call([self], text)
        self._tokens = {}
        return True

    def _flush(self) -> None:
        """Send the queued messages to the engine. No other node runs until all are handled."""
        if not self._ready or not self._queue:
            return
        batch, self._queue = self._queue[: self._batch_size], self._queue[self._batch_size :]
        if self._queue:
            self._ctx.next(self._flush)
        first = self._bridge.numbers(len(batch))
        tokens = dict(enumerate(batch, first))
        if self._keeps:
            self._tokens |= tokens
        else:
            self._tokens = tokens
        alone = self._is_alone()
        run = self._function_chain(alone=alone)
        self._bridge.met_sidecar = False
        request = self._state_changes(run)
        if self._is_step:
            for token, msg in tokens.items():
                self._as_step.name_call(msg, f"{self._key}/{token}")
        if alone:
            request["alone"] = True
        # After a call as simple as this, the next message may take the fast path.
        self._is_routine = len(run) == 1 and not (alone or self._keeps)
        if self._is_routine:
            self._wire_counts = self._ctx.wire_counts
        use = self._use_in(run, request)
        parts = None if use is None else self._bridge.pack_parts(use, batch, tokens)
        if parts is None:
            text = self._bridge.pack({"key": self._key, "first": first} | request, batch)
        elif not request:
            text = b'{"key":"%s","first":%d,%s}' % (self._name, first, parts)
        else:
            request |= {"key": self._key, "first": first}
            # The parts are already JSON, so they are inserted before the closing brace.
            text = self._bridge.pack(request)[:-1] + b"," + parts + b"}"
        # A value that lives in Node.js cannot enter the isolate, so the function moves there. The
        # request is then never sent, and neither are its state changes.
        if (self._bridge.met_sidecar or self._reads_sidecar()) and self._twin_of:
            for node in run:
                node._resend_state()
            self._hand_over(batch, self._twin_of)
        elif self._outlasts and (holds := [*filter(None, map(self._ctx.hold, batch))]):
            work = _Work(holds)
            if self._waits:
                for token in tokens:
                    self._awaited[token] = work.retain()
            self._run_for_inputs(work, partial(self._call, run, text))
        else:
            self._call(run, text)
        if not (self._keeps or self._bridge.is_busy):
            self._tokens = {}  # a context value that a message holds would be compared forever

    def _run_for_inputs(self, work: _Work | None, call: Callable[[], None]) -> None:
        """Call a function, attributing the timers that it starts to the inputs in ``work``."""
        self._work = work
        try:
            call()
        finally:
            self._work = None
            if work is not None:
                work.release()

    def _settle(self, key: int | str) -> None:
        if self._awaited and (work := self._awaited.pop(key, None)) is not None:
            work.release()

    def _is_alone(self) -> bool:
        """Return whether other nodes must run before the downstream functions."""
        return self._waits or self._ctx.behind(self._handler) != 0

    def _function_chain(self, *, alone: bool = False) -> list[JavaScriptFunction]:
        """Return this function and the downstream ones that the isolate can call directly."""
        if alone:
            return [self]
        run: list[JavaScriptFunction] = [self]
        while True:
            ctx = run[-1]._ctx
            # A complete node must see each hop, so the chain ends where one listens.
            receiver = None if ctx.completion_heard else ctx.only_receiver
            after = getattr(receiver, "__self__", None)
            if not isinstance(after, JavaScriptFunction) or not after._inside(self._bridge):
                after = None
            run[-1]._after = after
            if after is None or after in run:
                return run
            run.append(after)

    def _is_idle(self) -> bool:
        """Return whether the isolate has finished all its work and reported the effects."""
        busy = self._queue or self._bridge.is_busy
        return self._ready and not busy

    def _inside(self, bridge: Bridge) -> bool:
        """Return whether the engine of a bridge can pass messages to this function directly."""
        busy = self._failed or self._keeps or self._queue or self._ctx.completion_heard
        is_here = self._bridge is bridge and self._twin is None and not self._reads_sidecar()
        return self._ready and is_here and not busy

    def _reads_sidecar(self) -> bool:
        """Return whether the code may read a context value that lives in the sidecar."""
        keys = self._bridge.sidecar_keys
        return bool(keys) and self._needs.reads(keys)

    def _hand_over(self, msgs: list[Message], twin_of: TwinOf) -> None:
        """Pass these messages, and all later ones, to a twin in the sidecar."""
        for token in range(self._bridge.numbers(0) - len(msgs), self._bridge.numbers(0)):
            self._tokens.pop(token, None)
        twin = twin_of(self)
        self._twin = twin.receive
        twin.take([*msgs, *self._queue])
        self._queue = []

    def _use_in(self, run: list[JavaScriptFunction], request: dict[str, Any]) -> MessageUse | None:
        """Return how a chain uses messages, and add that to the request if it has changed."""
        use = self._use
        if len(run) > 1:
            for node in run[1:]:
                use = use and node._use and use.joined(node._use)
        if use is not None and use != self._sent_use:
            self._sent_use = use
            request["use"] = use.as_json()
        return use

    def _state_changes(self, run: list[JavaScriptFunction]) -> dict[str, Any]:
        """Return the state changes that the isolate has not received. Usually there are none."""
        request: dict[str, Any] = {}
        for node in run:
            if node._stale or node._known is not node._after:
                node._known, node._stale = node._after, False
                request.setdefault("next", {})[node._key] = node._after and node._after._key
            around = node._wiring()
            if around != node._around:
                node._around = around
                request.setdefault("around", {})[node._key] = around
            if node._contexts is not None:
                node._contexts.refresh(node._key)
        self._add_contexts(run, request)
        if self._bridge.released:
            request["free"], self._bridge.released[:] = self._bridge.released[:], []
        if self._waits:
            request["waits"] = True
        return request

    def _add_contexts(self, run: list[JavaScriptFunction], request: dict[str, Any]) -> None:
        replicas = self._bridge.replicas
        if not self._asks_for_contexts:
            if replicas.outbox:
                request["contexts"] = replicas.updates()
        elif not replicas.outbox and (users := [node._key for node in run if node._contexts]):
            request["current"] = " ".join(users)  # they need not ask

    def _enter(self, request: dict[str, Any]) -> None:
        """Send the isolate a request other than a batch of messages."""
        run = self._function_chain()
        request |= {"key": self._key, "alone": self._is_alone()} | self._state_changes(run)
        # messages that were left in the isolate may be those of a function that waits for promises
        settle = self._waits or not request.keys().isdisjoint({"answer", "fire", "init", "more"})
        self._call(run, self._bridge.pack(request | {"waits": settle}), settle=settle)

    def _call(self, run: list[JavaScriptFunction], text: bytes, *, settle: bool = False) -> None:
        timeout_s = self._timeout_s
        if len(run) > 1:
            timeout_s = min(node._timeout_s for node in run)
        settle = settle or self._waits
        try:
            effects = self._isolate.enter(text, timeout_s=timeout_s, settle=settle)
        except NodeTimeoutError as error:
            # The terminated call returned nothing, so a second one fetches the effects so far.
            rest: dict[str, Any] = {
                "key": self._key,
                "rest": timed_out(self._config.timeout_s(), error),
            }
            if isinstance(error, NodeMemoryError):
                rest |= {"heavy": True, "retained": error.retained_bytes}
            for node in run:
                node._resend_state()
            self._add_contexts([], rest)
            effects = self._isolate.enter(json.dumps(rest).encode())
        if not self._asks_for_contexts:
            self._bridge.replicas.outbox.clear()
        self._apply_effects(effects)

    def _resend_state(self) -> None:
        """Resend the state with the next call, because the last request may have been lost."""
        self._sent_use, self._stale, self._around = None, True, {}

    def _env_values(self) -> dict[str, Any]:
        return {k: None if v is UNDEFINED else v for k, v in self._env.items()}

    def _wiring(self) -> dict[str, bool]:
        """Return the wiring flags that a deployment can change while this node keeps running."""
        heard = self._ctx.completion_heard
        self._is_step = heard and self._as_step.is_graph_step
        return {
            "several": max(self._ctx.wire_counts, default=0) > 1,
            "heard": heard or self._keeps,
            "completes": heard,
            "isStep": self._is_step,
        }

    def _apply_effects(self, text: bytes) -> None:
        bridge = self._bridge
        bridge.is_busy = apply_effects(bridge, text)
        if not bridge.is_busy:
            bridge.originals.clear()

    def _started(self, good: bool) -> None:
        self._ready, self._failed = good, not good
        if good:
            self._ctx.report_ready()
        else:
            self._ctx.report_fault(f"its On Start code failed: {self._last_error}")
        if self._queue and good:
            self._ctx.next(self._flush)
        elif self._queue and (deliveries := self._ctx.deliveries) is not None:
            refused, self._queue = self._queue, []
            for msg in refused:
                deliveries.refuse(self._ctx.id, msg)

    def _close(self) -> Awaitable[None] | None:
        if self._timers.keys() & self._intervals:
            with suppress(PlatformError):  # other runs are stopped on purpose
                self._ctx.service(EndsWhenIdle)
                self._ctx.log(_CUT_INTERVAL, level="warn")
        try:
            if self._is_defined:
                self._finalize()
            if not self._cleared:
                self._ctx.status()
        finally:
            RUNNING.pop(self._key, None)
            if self._contexts is not None:
                self._contexts.close()
            release = self._release()
        return release

    def _finalize(self) -> None:
        request: dict[str, Any] = {"key": self._key, "close": True}
        if self._contexts is not None:
            self._contexts.refresh(self._key)
        self._add_contexts([], request)
        self._apply_effects(self._isolate.enter(self._bridge.pack(request)))

    def _release(self) -> Awaitable[None] | None:
        replicas = self._bridge.replicas
        if len(replicas.isolates) == 1 and replicas.has_live_values():
            self._ctx.at_run_end(self._leave_engine)
            return None
        return self._leave_engine()

    def _leave_engine(self) -> Awaitable[None] | None:
        replicas = self._bridge.replicas
        if len(replicas.isolates) == 1:
            replicas.close()
        del replicas.isolates[self._isolate]
        self._isolate.close()
        return None

    # running ahead

    def _apply_lookahead(self, msg: Message) -> bool:
        """Apply a message's precomputed effects. Return False if there are none."""
        cached = self._ahead and self._ahead.take(msg)
        if not cached:
            return False
        number, effects = cached
        self._tokens = {number: msg}
        self._bridge.originals[number] = msg
        self._apply_effects(effects)
        return True

    def _run_lookahead(self) -> bool:
        """Run the code on the queued message and later ones. Return whether it was handled."""
        ahead = self._ahead
        if not ahead or len(self._queue) > 1 or self._ctx.completion_heard or self._bridge.is_busy:
            return False
        msgs = [*self._queue, *self._ctx.upcoming(self.receive, ahead.limit)]
        parts = ahead.text_of(msgs) if len(msgs) >= MIN_BATCH else None
        if parts is None:
            return False
        first = self._bridge.numbers(len(msgs))
        request = self._state_changes([self]) | {"key": self._key, "ahead": True, "first": first}
        self._use_in([self], request)
        text = self._bridge.pack(request)[:-1] + b',"parts":' + parts + b"}"
        try:
            ahead.run(msgs, first, lambda: self._isolate.enter(text, timeout_s=self._timeout_s))
        except NodeTimeoutError:
            # A later message may be the slow one. The ordinary path reports the right one.
            self._ahead = None
            self._resend_state()
            self._isolate.enter(b'{"forget":true}')
            return False
        handled = self._apply_lookahead(msgs[0])
        if handled:
            self._queue.clear()
        return handled

    # carrying out effects

    def step_effect(self, kind: str, rest: list[Any]) -> None:
        """Apply an effect of a graph's step. Any call of the engine may continue any input."""
        token = rest[0] if kind in ("s", "d", "f", "e") else None
        self._as_step.act_for(None if token is None else f"{self._key}/{token}")
        try:
            self.effect(kind, rest)
        finally:
            self._as_step.act_for(None)

    def effect(self, kind: str, rest: list[Any]) -> None:
        """Apply one effect. The scripts in ``javascript/prelude`` write its kind as a letter."""
        match kind:
            case "s":  # send
                _send_result(self._ctx, self._tokens, *rest)
            case "d":  # an input is done
                msg = self._tokens.pop(rest[0], None)
                if handled := rest[1] or msg:
                    self._ctx.done(handled)
                self._settle(rest[0])
            case "f":  # an input has failed
                msg = self._tokens.pop(rest[0], {})
                self._ctx.error(JavaScriptError(rest[1]), msg if rest[2] is None else rest[2])
                self._settle(rest[0])
            case "e":  # an error, which finishes no input
                error = JavaScriptError(rest[1])
                self._last_error = str(error)
                self._ctx.error(error, rest[2])
            case "l":  # log
                self._log(*rest)
            case "N":  # warns of an unknown store
                self._ctx.context("global").keys(store=rest[0])
            case "u":  # status
                self._cleared = False
                self._ctx.status(**status_arguments(rest[0]))
            case "t":
                self._start_timer(*rest)
            case "x":
                self._cancel_timer(rest[0])
                self._settle(f"t{rest[0]}")
            case "p":  # messages that the isolate passed on itself
                self._ctx.count_sent(0, rest[0])
            case "q":  # work is left for another call
                self._ctx.next(self._enter, {"more": True})
            case "r":  # On Start has ended
                self._started(rest[0])
            case "k" | "j" | "C":  # a link call, JSONata or a context commit
                self._links.ask(kind, *rest)

    def _log(self, level: LogLevel, text: str | None, value: Any = None) -> None:
        """Log what a function passed; a value that JSON cannot express comes without a text."""
        text = inspect(value, depth=10) if text is None else text
        self._ctx.log(LoggedValue.of(text, value), level=level)

    def _cancel_timer(self, id: int) -> None:
        for timer in (self._timers.pop(id, None), self._intervals.pop(id, None)):
            if timer is not None:
                timer.cancel()

    def _start_timer(
        self, id: int, delay_ms: float, repeat: bool, may_send: bool, ends_itself: bool
    ) -> None:
        warn_of_overflow(self._ctx, delay_ms / 1000)
        begin: Callable[..., Timer] = self._ctx.every if repeat else self._ctx.after
        self._timers[id] = begin(delay_ms / 1000, self._fire, id, repeat)
        if repeat:
            # An interval does not keep a run busy, but a one-shot timer does.
            wait = self._ctx.after(_FINITE_INTERVAL_S, lambda: None) if ends_itself else None
            self._intervals[id] = wait
        if self._work is not None and self._has_late_results and may_send and not repeat:
            self._awaited[f"t{id}"] = self._work.retain()

    def _fire(self, id: int, repeat: bool) -> None:
        if not repeat:
            self._timers.pop(id, None)
        self._run_for_inputs(self._awaited.pop(f"t{id}", None), partial(self._enter, {"fire": id}))


class FileFunction(JavaScriptFunction):
    """A function that uses the isolate's module ``fs``; its paths start at the flow's folder."""

    def __init__(self, config: Function, ctx: Context, *, twin_of: TwinOf) -> None:
        self._folder = folder_of(ctx.service)
        super().__init__(config, ctx, twin_of=twin_of)

    def _call(self, run: list[JavaScriptFunction], text: bytes, *, settle: bool = False) -> None:
        with self._folder.entered():
            super()._call(run, text, settle=settle)

    def _finalize(self) -> None:
        with self._folder.entered():
            super()._finalize()


def _has_variables(source: str, on_start: str) -> bool:
    """Return whether code can keep an object between messages, other than by storing it."""
    is_on_context = re.search(r"\bcontext(?:\.\w+)+\s*(?:\|\||\?\?)?=(?!=)", source)
    setup = source if "typeof" in source else without_comments(on_start)
    return bool(undeclared_names(setup) or changes_globals(source) or is_on_context)


def _environment(key: str, name: str) -> Any:
    return RUNNING[key]._ctx.env(name)


def _date(key: str, pattern: str) -> str:
    return MomentLibrary(RUNNING[key]._ctx).now(pattern)


RUNNING: dict[str, Any] = {}
"""Function nodes by key. An engine reports the effects of all its nodes together."""


def apply_effects(bridge: Bridge, text: bytes) -> bool:
    """Apply a list of effects. Return whether messages are still waiting in the engine."""
    has_more = False
    bridge.replicas.prefetched.clear()
    for key, kind, *rest in bridge.unpack(text):
        if kind == "c":
            bridge.replicas.take(rest[0])
            continue
        if kind == "v":
            bridge.replicas.prefetched[tuple(rest[0])] = rest[1]
            continue
        owner = RUNNING.get(key)
        if owner is None or owner._bridge is not bridge:  # an engine may act only for its nodes
            continue
        if kind == "M":
            bridge.send_merged(rest[0], owner._ctx.send)
        elif kind == "m":
            send = owner._ctx.send
            for msg in rest[0]:
                send(msg)
        else:
            has_more = has_more or kind == "w"
            (owner.step_effect if owner._is_step else owner.effect)(kind, rest)
    return has_more


def _send_result(
    ctx: Context,
    inputs: Mapping[int, Message],
    number: int | None,
    result: Any,
    snapshot: Any,
    comes_back: bool = False,
) -> None:
    """Send a result in Node-RED's format.

    Node-RED gives the first wire the object itself, which the code may modify afterward. The other
    wires get clones that are made immediately.

    Args:
        inputs: The input messages, by number.
        number: The number of the input that produced the result.
        result: The result's current value.
        snapshot: Its value when the code sent it without cloning, or None if it was cloned.
        comes_back: The result is the input message, which must keep its identity.
    """
    msg = inputs.get(number) if comes_back and number is not None else None
    if msg is not None:
        msg.clear()
        msg.update(result)
        ctx.send(msg)
        return
    if snapshot is None:
        ctx.emit(result)
        return
    # Sending only queues, so the first wire's object can still be given its later value.
    ctx.emit(snapshot)
    first, now = _first_of(snapshot), _first_of(result)
    if first is not None and now is not None:
        msgid = first.get("_msgid")
        first.clear()
        first.update({"_msgid": msgid, **now})


def _first_of(result: Any) -> Message | None:
    """Return the first message of a result in Node-RED's shape."""
    if isinstance(result, dict):
        return result
    firsts = (_first_of(item) for item in result if item is not None) if result else ()
    return next((msg for msg in firsts if msg is not None), None)


class LinkCalls:
    """A function node's asynchronous host calls: link calls, JSONata and context commits."""

    def __init__(self, ctx: Context, answer: Answer) -> None:
        self._ctx = platform(ctx)
        self._answer = answer
        self._open: dict[str, tuple[int, Timer, Message, Message | None]] = {}
        self._ctx.on_link_return(self._on_return)

    def ask(self, kind: str, number: int, *rest: Any) -> None:
        if kind == "k":
            self._begin(number, *rest)
        elif kind == "j":
            self._evaluate(number, *rest)
        else:
            self._commit(number, *rest)

    def _commit(self, number: int, places: list[tuple[Scope, str]]) -> None:
        """Answer when values of the store ``replicated`` are committed."""
        commits = [self._ctx.context(scope).commit(path, REPLICATED) for scope, path in places]

        async def answer() -> None:
            try:
                await AllCommitted(commits)
            except VgdError as error:
                self._ctx.after(0, self._answer, number, False, str(error))
            else:
                self._ctx.after(0, self._answer, number, True, None)

        self._ctx.spawn(answer())

    def _begin(
        self,
        number: int,
        target: str,
        msg: Message,
        timeout_ms: float | None,
        origin: tuple[str, str, int] | None,
    ) -> None:
        """Send a message to a link in node, by id or name."""
        try:
            deliver = self._ctx.link(target, by_name=True)
        except UnknownNodeError as error:
            self._ctx.after(0, self._answer, number, False, str(error))
            return
        call = self._ctx.new_id()
        wait_s = DEFAULT_S if timeout_ms is None else timeout_ms / 1000
        own_identity = self._identify(msg, target, *origin) if origin else None
        self._open[call] = (number, self._ctx.after(wait_s, self._end, call), msg, own_identity)
        calls = msg.get("_linkSource")
        calls = msg["_linkSource"] = calls if isinstance(calls, list) else []
        calls.append({"id": call, "node": self._ctx.id})
        deliver(msg)

    def _identify(
        self, msg: Message, target: str, input_id: str, input_copy_id: str, earlier_calls: int
    ) -> Message | None:
        """Give each call for one input an identity that a redelivery of the input reproduces.

        The first call of a subroutine keeps the input's identity, and an ID that the code has
        chosen stays too. Return the identity that a repeated call has replaced, if any.
        """
        deliveries = self._ctx.deliveries
        if deliveries is None or not deliveries.has_stable_ids:
            return None
        id = derived_id(input_id, input_copy_id, self._ctx.id, target, earlier_calls)
        if not msg.get("_msgid"):
            msg["_msgid"] = id
        elif earlier_calls and str(msg["_msgid"]) == input_id:
            own_identity = identity_of(msg)
            msg[COPY_ID] = f"{input_id}/{id}"
            return own_identity
        return None

    def _evaluate(self, number: int, source: str, msg: Message, known: dict[str, Any]) -> None:
        """Evaluate a JSONata expression of ``RED.util``."""
        try:
            value = compile_jsonata(source, self._ctx)(msg, known)
        except ExpressionError as error:
            self._ctx.after(0, self._answer, number, False, str(error))
        else:
            self._ctx.after(0, self._answer, number, True, {"value": value})

    def _on_return(self, call: str, msg: Message) -> None:
        if call in self._open:
            number, timer, sent, own_identity = self._open.pop(call)
            timer.cancel()
            if own_identity:  # the function's output must not depend on how often it has called
                msg.pop(COPY_ID, None)
                if COPY_ID in own_identity:
                    msg[COPY_ID] = own_identity[COPY_ID]
            self._answer(number, True, {"msg": msg, "same": msg is sent})

    def _end(self, call: str) -> None:
        number, *_ = self._open.pop(call)
        self._answer(number, False, "timeout")


def timed_out(limit_s: float, error: NodeTimeoutError) -> dict[str, str]:
    """Return the error for terminated code. An explicit timeout uses Node-RED's message."""
    if not limit_s or isinstance(error, NodeMemoryError):
        return {"message": str(error)}
    return {
        "message": f"Error: Script execution timed out after {limit_s * 1000:.0f}ms",
        "code": "ERR_SCRIPT_EXECUTION_TIMEOUT",
    }
