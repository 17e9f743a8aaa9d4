"""A function node in JavaScript: its code in the flow's isolate, its effects carried out here.

Messages that stand in the queue in a row cross the border together (`PlatformContext.following`). A
call into the isolate returns a list of effects (send, log, status, timer, done), which are carried
out in their order. Where the only wire of output 0 leads to another function (`_run_of_functions`)
and nothing else waits in the run, the isolate hands messages over itself, in the queue's order, a
slice of time per call. What it could not finish goes on before anything else. Each call takes along
the context values that the code may read (`Needs`). `_javascript_companion` does all this with a
process of Node.js in the place of the isolate.
"""

from __future__ import annotations

import json
import math
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import UNDEFINED, Context, Message, Receive, Timer
from vgd_kernel.model.code_paths import quoted_paths
from vgd_kernel.model.errors import ExpressionError, NodeMemoryError, NodeTimeoutError
from vgd_kernel.model.folders import folder_of
from vgd_kernel.model.moments import MomentLibrary
from vgd_kernel.model.platform_context import platform
from vgd_kernel.model.services import JavaScript, JavaScriptFactory
from vgd_kernel.nodes.function._javascript_ahead import RunsAhead, ahead_of
from vgd_kernel.nodes.function._javascript_border import Border, border_of
from vgd_kernel.nodes.function._javascript_code import (
    LOAD_S,
    check,
    definition,
    may_wait,
    modules_to_load,
)
from vgd_kernel.nodes.function._javascript_effects import RUNNING, Effects, carry_out
from vgd_kernel.nodes.function._javascript_host import Answers, answering
from vgd_kernel.nodes.function._javascript_links import LinkCalls, timed_out
from vgd_kernel.nodes.function._javascript_message import MessageUse, use_of_msg
from vgd_kernel.nodes.function._javascript_needs import Needs, calls_done, without_comments
from vgd_kernel.nodes.function._javascript_scripts import load_prelude

if TYPE_CHECKING:
    from vgd_kernel.nodes.function.function import Function

TIMEOUT_S = 10.0
"""Longest time of one call when the node sets none: a loop would stop the whole run."""

MOST_AT_ONCE = 1000
"""Messages that cross the border in one call: its 15 us are nothing then, and it takes 2 ms."""


class JavaScriptFunction(RunsAhead, Effects):
    """One function node in the isolate of its flow."""

    _most_at_once = MOST_AT_ONCE
    _asks_for_contexts = False

    def __init__(self, config: Function, ctx: Context, handler: Receive | None = None) -> None:
        """Load the code; ``handler`` is what the run calls, where that is not `receive`.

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
        self._env_asked = False
        self._waits = may_wait(config, in_nodejs=self._asks_for_contexts)
        self._at_once = 1 if self._waits and not self._asks_for_contexts else self._most_at_once
        self._needs_along = bool(self._needs.scopes) and not self._asks_for_contexts
        self._handler = handler or self.receive
        self._use = None if self._waits else use_of_msg(config.func)
        self._told_use: MessageUse | None = None
        self._ahead = ahead_of(config, self._source, self._use)
        self._keeps = self._waits or bool(self._needs.env)
        self._queue: list[Message] = []
        self._ready = not config.initialize.strip()
        self._failed, self._last_error = False, ""
        self._tokens: dict[int, Message] = {}
        self._timers: dict[int, Timer] = {}
        self._links = LinkCalls(ctx, lambda *answer: self._enter({"answer": list(answer)}))
        self._cleared = True
        self._after: JavaScriptFunction | None = None
        self._own: dict[str, Any] = {}
        self._syncs = False
        self._known: JavaScriptFunction | None = None
        self._stale = False
        self._is_defined = False
        self._twin: Callable[[Message], None] | None = None
        self._isolate, self._border = self._engine()
        ctx.on_close(self._close)
        self._begin()

    def _engine(self) -> tuple[JavaScript, Border]:
        factory = self._ctx.service(JavaScriptFactory)  # type: ignore[type-abstract]  # by protocol
        return factory.isolate(self._ctx.run_id), border_of(self._ctx)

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
        }

    def _define(self) -> None:
        config, ctx = self._config, self._ctx
        modules = [library.module for library in config.libs]
        answer = answering(self._border, self._answers())
        if load_prelude(self._isolate, answer, " ".join((self._source, *modules))):
            self._border.told.clear()
        for module in modules_to_load(config.libs):
            self._isolate.provide(f"node:{module}")
        has_clock = any(name.endswith("perf_hooks") for name in modules)
        self._clocked = has_clock and not self._isolate.evaluate("'clock' in __host")
        self._around = self._look_around()
        spec = {
            "id": ctx.id,
            "name": ctx.name,
            "path": ctx.env("NR_NODE_PATH"),
            "outputs": config.outputs,
            "libs": modules,
            "limitMs": math.ceil(config.timeout_s() * 1000),
            "flow": ctx.flow_id,
            "facts": self._border.pack(
                {"env": self._env_values(), "seed": self._needs.seed(ctx)}
            ).decode(),
            "envKnown": self._needs.env_known,
            "stores": self._needs.stores,
            "inSubflow": self._needs.in_subflow,
            "needs": {s: k if k is None else sorted(k) for s, k in self._needs.scopes.items()},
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
        """Handle a message, and with it those that come next for this node."""
        if self._twin is not None:
            self._twin(msg)
            return
        if self._failed or (self._ahead is not None and self._was_ahead(msg)):
            return
        self._queue.append(msg)
        if self._ready:
            if self._at_once > 1:  # else each has to come to its first pause alone
                self._queue += self._ctx.following(self._handler, self._at_once - 1)
            if not self._runs_ahead():
                self._flush()

    def _flush(self) -> None:
        """Hand over what is queued; nothing else has its turn before all of it was handled."""
        if not self._ready or not self._queue:
            return
        batch, self._queue = self._queue[: self._at_once], self._queue[self._at_once :]
        if self._queue:
            self._ctx.next(self._flush)
        first = self._border.numbers(len(batch))
        tokens = dict(enumerate(batch, first))
        if self._keeps:
            self._tokens |= tokens
        else:
            self._tokens = tokens
        alone = self._is_alone()
        run = self._run_of_functions(alone=alone)
        given = self._news(run)
        if alone:
            given["alone"] = True
        use, self._border.met_companion = self._use_in(run, given), False
        parts = None if use is None else self._border.pack_parts(use, batch, tokens)
        if parts is None:
            text = self._border.pack({"key": self._key, "first": first} | given, batch)
        elif not given:
            text = b'{"key":"%s","first":%d,%s}' % (self._name, first, parts)
        else:
            given |= {"key": self._key, "first": first}
            text = self._border.pack(given)[:-1] + b"," + parts + b"}"
        if self._border.met_companion or self._reads_companion():
            for node in run:
                node._tell_again()
            self._hand_over(batch)
        else:
            self._call(run, text)

    def _is_alone(self) -> bool:
        """Tell whether others have their turn before the functions behind this one."""
        return self._waits or self._ctx.behind(self._handler) != 0

    def _run_of_functions(self, *, alone: bool = False) -> list[JavaScriptFunction]:
        """Return this and those behind it that take over in the isolate: no complete node hears."""
        if alone:
            return [self]
        run: list[JavaScriptFunction] = [self]
        while True:
            ctx = run[-1]._ctx
            receiver = None if ctx.completion_heard else ctx.only_receiver
            after = getattr(receiver, "__self__", None)
            if not isinstance(after, JavaScriptFunction) or not after._inside(self._border):
                after = None
            run[-1]._after = after
            if after is None or after in run:
                return run
            run.append(after)

    def _rests(self) -> bool:
        """Tell whether the isolate has done all that it was given, and has told what came of it."""
        busy = self._queue or self._syncs or self._border.is_busy
        return self._ready and not busy

    def _inside(self, border: Border) -> bool:
        """Tell whether messages may come without leaving the engine behind a border."""
        busy = self._failed or self._keeps or self._queue or self._ctx.completion_heard
        is_here = self._border is border and self._twin is None and not self._reads_companion()
        return self._ready and is_here and not busy

    def _reads_companion(self) -> bool:
        """Tell whether the code may read a context value that lives in the companion."""
        keys = self._border.companion_keys
        return bool(keys) and self._needs.reads(keys)

    def _hand_over(self, msgs: list[Message]) -> None:
        """Let a twin in the companion handle these messages and all later ones."""
        from vgd_kernel.nodes.function._javascript_companion import twin_of  # it builds on this

        for token in range(self._border.numbers(0) - len(msgs), self._border.numbers(0)):
            self._tokens.pop(token, None)
        twin = twin_of(self)
        self._twin = twin.receive
        twin.take([*msgs, *self._queue])
        self._queue = []

    def _use_in(self, run: list[JavaScriptFunction], given: dict[str, Any]) -> MessageUse | None:
        """Return what a run of functions may do with messages, and tell it to the isolate."""
        use = self._use
        if len(run) > 1:
            for node in run[1:]:
                use = use and node._use and use.joined(node._use)
        if use is not None and use != self._told_use:
            self._told_use = use
            given["use"] = use.as_json()
        return use

    def _news(self, run: list[JavaScriptFunction]) -> dict[str, Any]:
        """Return what the isolate does not know yet; usually that is nothing."""
        given: dict[str, Any] = {}
        for node in run:
            if node._stale or node._known is not node._after:
                node._known, node._stale = node._after, False
                given.setdefault("next", {})[node._key] = node._after and node._after._key
            around = node._look_around()
            if around != node._around:
                node._around = around
                given.setdefault("around", {})[node._key] = around
            if node._clocked:
                given["now"] = self._ctx.now() * 1000
            if node._needs_along:
                contexts = node._contexts()
                if contexts and node is not self:
                    given.setdefault("also", {})[node._key] = contexts
                elif contexts:
                    given["contexts"] = contexts
        if self._border.let_go:
            given["free"], self._border.let_go[:] = self._border.let_go[:], []
        if self._env_asked:
            self._env_asked = False
            given["env"] = self._env_values()
        if self._waits:
            given["waits"] = True
        return given

    def _enter(self, given: dict[str, Any]) -> None:
        """Have the isolate do something else than to take messages."""
        run = self._run_of_functions()
        given |= {"key": self._key, "alone": self._is_alone()} | self._news(run)
        # messages that were left in the isolate may be those of a function that waits for promises
        settle = self._waits or not given.keys().isdisjoint({"answer", "fire", "init", "more"})
        self._call(run, self._border.pack(given | {"waits": settle}), settle=settle)

    def _call(self, run: list[JavaScriptFunction], text: bytes, *, settle: bool = False) -> None:
        timeout_s = self._timeout_s
        if len(run) > 1:
            timeout_s = min(node._timeout_s for node in run)
        settle = settle or self._waits
        try:
            told = self._isolate.enter(text, timeout_s=timeout_s, settle=settle)
        except NodeTimeoutError as error:
            rest = {"key": self._key, "rest": timed_out(self._config.timeout_s(), error)}
            heavy = isinstance(error, NodeMemoryError)
            for node in run:
                node._tell_again()
            told = self._isolate.enter(json.dumps(rest | {"heavy": heavy}).encode())
        self._carry_out(told)

    def _tell_again(self) -> None:
        """Take note that the isolate may not have heard what it was told last."""
        self._told_use, self._stale, self._own, self._around = None, True, {}, {}
        self._border.told.clear()

    def _env_values(self) -> dict[str, Any]:
        return {k: None if v is UNDEFINED else v for k, v in self._env.items()}

    def _contexts(self) -> dict[str, Any]:
        """Return the values that the code may read; of the own context what is not known there."""
        found: dict[str, Any] = self._needs.contexts(self._ctx)
        self._border.told.drop_known(found, self._needs.scopes, self._ctx.flow_id)
        if "node" in self._needs.scopes:
            own, known = self._ctx.context("node").values(), self._own
            if len(own) != len(known) or any(known.get(k, self) is not own[k] for k in own):
                self._own = dict(own)
                news = {k: v for k, v in own.items() if known.get(k, self) is not v}
                gone = [key for key in known if key not in own]
                found["node"] = news | dict.fromkeys(gone)
                if gone:
                    found["gone"] = gone
        return found

    def _look_around(self) -> dict[str, bool]:
        """Return what a deployment may change while this node goes on."""
        heard = self._ctx.completion_heard
        return {
            "several": max(self._ctx.wire_counts, default=0) > 1,
            "heard": heard or self._keeps,
            "completes": heard,
        }

    def _carry_out(self, text: bytes) -> None:
        border = self._border
        border.is_busy = carry_out(border, text)
        if not border.is_busy:
            border.wholes.clear()

    def _started(self, good: bool) -> None:
        self._ready, self._failed = good, not good
        if good:
            self._ctx.report_ready()
        else:
            self._ctx.report_fault(f"its On Start code failed: {self._last_error}")
        if self._queue and good:
            self._ctx.next(self._flush)

    def _close(self) -> Awaitable[None] | None:
        try:
            if self._is_defined:
                self._finalize()
            if not self._cleared:
                self._ctx.status()
        finally:
            RUNNING.pop(self._key, None)
            release = self._release()
        return release

    def _finalize(self) -> None:
        given: dict[str, Any] = {"key": self._key, "close": True}
        if self._needs_along:
            given["contexts"] = self._contexts()
        self._carry_out(self._isolate.enter(self._border.pack(given)))

    def _release(self) -> Awaitable[None] | None:
        self._isolate.close()
        return None


class FileFunction(JavaScriptFunction):
    """A function that uses the isolate's module ``fs``; its paths start at the flow's folder."""

    def __init__(self, config: Function, ctx: Context) -> None:
        """Load the code."""
        paths = quoted_paths(config.func + config.initialize)
        self._folder = folder_of(ctx.service).for_code(paths)
        super().__init__(config, ctx)

    def _call(self, run: list[JavaScriptFunction], text: bytes, *, settle: bool = False) -> None:
        with self._folder.entered():
            super()._call(run, text, settle=settle)

    def _finalize(self) -> None:
        with self._folder.entered():
            super()._finalize()


def _environment(key: str, name: str) -> Any:
    return RUNNING[key]._ctx.env(name)


def _date(key: str, pattern: str) -> str:
    return MomentLibrary(RUNNING[key]._ctx).now(pattern)


__all__ = ("FileFunction", "JavaScriptFunction")
