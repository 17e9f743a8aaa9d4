"""Manages incoming calls to published tools: dispatch, timeouts, persistence, history, logging.

A call is a message whose ``_linkSource`` names the offer's node, so its answer finds the way back
even when a question has carried the message over a restart. A call that must outlive the process
(an A2A task, or one that waits for an answer) has a record in the node's state.

It also passes the earlier turns of a caller's session to the flow in ``msg.history``.
"""

import asyncio
import secrets
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from itertools import chain
from typing import Any, Protocol

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offering.access_control import ANONYMOUS, RefusalError
from vgd_kernel.features.agents.offering.catalogue import Catalogue, Entry
from vgd_kernel.features.agents.offering.responses import (
    Answer,
    answer_of,
    check_size,
    is_for_caller,
)
from vgd_kernel.features.agents.offers import CHANGED, LOG, PROGRESS, OfferSettings
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.context import Context, Timer
from vgd_kernel.model.errors import CallError, FlowError, VgdError
from vgd_kernel.model.message import Message, clone_value
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX, QUESTION, Question
from vgd_kernel.toolkit.llm.sessions import MAX_EXCHANGES, Sessions
from vgd_kernel.toolkit.llm.streaming import END, TEXT, Piece, piece_of
from vgd_kernel.toolkit.llm.tools import ArgumentError, ExtraResults, Tool
from vgd_kernel.toolkit.llm.usage_accounting import Account, accounts
from vgd_kernel.toolkit.runtime.platform_context import observer_context, platform
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

MAX_OPEN = 5000
"""Limit of running and waiting calls together."""

MAX_ATTEMPTS = 3
"""A task whose worker died this often may be the cause of the crashes."""

HOUR_S = 3600.0
WAIT_S = 30 * 24 * HOUR_S
"""Lifetime of an open question or an unfetched response; one hour for MCP clients."""

SWEEP_S = 2.0

_KEY = f"{DURABLE_PREFIX}call:"


TURN = "turn"
"""The event kind for a call that finishes, starts waiting for its caller, or resumes."""

MAX_QUEUED_CHUNKS = 100_000
"""Limit of chunks queued for a slow caller; further ones are dropped."""

RECORDED = ("caller", "protocol", "kind", "name", "arguments", "properties", "attempts", "since_s")
"""The fields that are kept for a restart."""


_READERS = ("chat", "agent", "answer", "retrieve", "langgraph")
"""The node types that read ``msg.history``. Calls to other flows are not stored."""


MAX_RECENT = 200

QUIET_S = 1.0
"""Refusals are logged, and the status changes, at most this often; all are counted."""


CARD = "/.well-known/agent-card.json"
STRICT_CARD = f"/a2a{CARD}"
"""The card without the fields of A2A 0.3, for 1.0 clients that fetch it without a version."""

CALLER, BASE = "vgd.caller", "vgd.base"
"""ASGI scope keys of an accepted request: its `CallerIdentity`, and the offer's base URL."""


class Audit:
    """Records an offer's calls and rejected requests in the log, metrics and node status.

    It never records arguments, responses or tokens.


    Attributes:
        recent: The last calls and refusals, oldest first.
    """

    def __init__(self, ctx: Context, address: str) -> None:
        """Show the address beside the node."""
        self.recent: deque[dict[str, Any]] = deque(maxlen=MAX_RECENT)
        self._ctx = platform(ctx)
        self._address = address
        self._totals = {"calls": 0, "failed": 0, "refused": 0}
        self._shown = dict(self._totals)
        self._unlogged = 0
        self._may_log = True
        ctx.status("green", "dot", address)
        ctx.every(QUIET_S, self._show)

    def call(self, row: dict[str, Any], seconds: float, code: str) -> None:
        """Note a call that has ended, with the code of its error if it has one."""
        outcome = code or "ok"
        self._note({**row, "outcome": outcome, "seconds": round(seconds, 4)}, "calls")
        if code:
            self._count("failed")
        what = f"{row['caller']} called {row['name']} over {row['protocol']}"
        self._ctx.log(f"{what}: {outcome} in {seconds:.3f} s, trace {row['trace']}")

    def refusal(self, caller: str, reason: str) -> None:
        """Note a request that did not reach the flow."""
        self._note({"caller": caller, "outcome": "refused", "reason": reason}, "refused")
        if self._may_log:
            self._may_log = False
            self._ctx.log(f"rejected {caller}: {reason}", level="warn")
        else:
            self._unlogged += 1

    def _note(self, row: dict[str, Any], total: str) -> None:
        self.recent.append({"time_s": self._ctx.time(), **row})
        self._count(total)

    def _count(self, total: str) -> None:
        self._totals[total] += 1
        self._ctx.count({total: 1})

    def _show(self) -> None:
        if self._unlogged:
            self._ctx.log(f"rejected {self._unlogged:,} more requests", level="warn")
        self._may_log, self._unlogged = True, 0
        if self._totals != self._shown:
            self._shown = dict(self._totals)
            counts = ", ".join(f"{name}: {n:,}" for name, n in self._totals.items() if n)
            text = f"{self._address} · {counts}"
            self._ctx.status("yellow" if self._totals["failed"] else "green", "dot", text)


class _Call(Protocol):
    kind: str
    name: str
    arguments: dict[str, Any]
    properties: dict[str, Any]


class Conversations:
    """Gives the calls of an offer their conversation in ``msg.history``, as *chat in* does.

    The questions and answers of each tool and session. A question is a sole text argument.
    """

    def __init__(self, ctx: Context) -> None:
        self._ctx = observer_context(ctx)
        self._sessions = Sessions(ctx, MAX_EXCHANGES)

    def before(self, call: _Call) -> Message:
        """Return the message properties that describe the earlier turns."""
        history = self._sessions.read(self._key(call))
        turns = clone_value([*chain(*history.exchanges)])
        mark = {"untrusted": True} if history.is_untrusted else {}
        return {"history": turns, **mark} if turns else {}

    async def add(self, call: _Call, answer: Answer, msg: Message) -> None:
        """Remember a call, which ``msg`` has answered."""
        key = self._key(call)
        if not key or isinstance(answer.value, bytes):
            return
        if msg.get("reset") is True:
            await self._sessions.forget(key)
        (question,) = call.arguments.values()
        exchange = [
            {"role": "user", "content": question},
            {"role": "assistant", "content": answer.data.decode()},
        ]
        is_untrusted = bool(answer.sources or msg.get("untrusted"))
        await self._sessions.add(key, exchange, is_untrusted=is_untrusted)

    def _key(self, call: _Call) -> str:
        """Return the ID of a call's conversation; empty if it has none."""
        match call.kind, call.properties.get("session"), [*call.arguments.values()]:
            case "tool", str(session), [str(question)] if question.strip():
                if any(builtin_type(each) in _READERS for each in self._ctx.configs().values()):
                    return f"{call.name}:{session}"
        return ""


@dataclass(eq=False)
class IncomingCall:
    """An incoming call, managed by `Calls`.

    Attributes:
        id: Also the ``_msgid`` of its message; cannot be guessed.
        kind: ``tool``, ``resource`` or ``prompt``.
        name: The name of that tool, resource or prompt.
        arguments: Already validated against its schema.
        properties: Additional message properties.
        attempts: How often it was sent into the flow.
        since_s: When it began, in epoch seconds.
        changed_s: When it last began to wait, or finished.
        timeout_s: How long the flow may work on it between two questions.
        question: The question that it waits for.
        is_asking: That question is for the caller.
        outcome: The response or error, once it has finished.
        listener: Receives the kind and payload of each chunk, and `TURN`.
        timer: The timeout; None while it waits and after it has finished.
        leave: Unsubscribes from the chunks of its message.
        streamed: Characters of text that were streamed.
    """

    id: str
    caller: str
    protocol: str
    kind: str
    name: str
    arguments: dict[str, Any]
    properties: dict[str, Any]
    attempts: int = 0
    since_s: float = 0.0
    changed_s: float = 0.0
    timeout_s: float = 60.0
    question: Question | None = None
    is_asking: bool = False
    outcome: Answer | CallFailedError | None = None
    listener: Callable[[str, Any], None] | None = None
    timer: Timer | None = None
    leave: Callable[[], None] | None = None
    streamed: int = 0
    account: Account = field(default_factory=Account)
    _news: asyncio.Queue[tuple[str, Any]] = field(default_factory=asyncio.Queue)

    def notify(self, kind: str, payload: Any = None) -> None:
        """Pass an event to the listener, or queue it for `news`."""
        if self.listener is not None:
            self.listener(kind, payload)
        elif kind == TURN or self._news.qsize() < MAX_QUEUED_CHUNKS:
            self._news.put_nowait((kind, payload))

    async def news(self) -> tuple[str, Any] | None:
        """Return the next chunk, or None once the call finishes or needs input."""
        while not self._news.empty() or (self.outcome is None and not self.is_asking):
            kind, payload = await self._news.get()
            if kind != TURN:
                return kind, payload
        return None


class Calls:
    """The open calls of one offer.

    Attributes:
        on_change: Called with the list or URI that a *tell the caller* node reports as changed.
    """

    def __init__(
        self, ctx: Context, terms: OfferSettings, catalogue: Catalogue, audit: Audit
    ) -> None:
        """Restore stored calls and listen for responses."""
        self.on_change: Callable[[str], None] | None = None
        self._ctx = platform(ctx)
        self._terms = terms
        self._catalogue = catalogue
        self._audit = audit
        self._open: dict[str, IncomingCall] = {}
        self._working: set[str] = set()
        self._others: dict[str, asyncio.Task[Any] | None] = {}  # calls of other servers' tools
        self._extra = ExtraResults(ctx)
        self._conversations = Conversations(ctx)
        self._ctx.on_link_return(self._on_return)
        self._ctx.on_uncaught(self._fail)
        for key, record in ctx.state.items():
            if key.startswith(_KEY):
                fields = {name: clone_value(record[name]) for name in RECORDED}
                self._add(
                    IncomingCall(key.removeprefix(_KEY), **fields, changed_s=record["changed_s"])
                )
        self._people = ctx.people(self._approved)
        ctx.every(SWEEP_S, self._sweep)
        ctx.on_close(self._close)

    async def resume(self) -> None:
        """Resume stored calls. Call this once, when all nodes are running."""
        questions = {each.msg.get("_msgid"): each for each in self._ctx.open_questions()}
        for call in [call for call in self._open.values() if call.outcome is None]:
            record = self._ctx.state[_KEY + call.id]
            call.timeout_s = record["timeout_s"]
            if call.id in questions:
                self._wait(call, questions[call.id])
                call.changed_s = record["changed_s"]
            elif record["run"] == self._ctx.run_id or call.protocol != "a2a":
                self._work(call)  # its message may be on its way
            elif call.attempts >= MAX_ATTEMPTS:
                text = f"The flow stopped {call.attempts} times while processing this task."
                self._end(call, CallFailedError(text, "ECONNRESET"), is_caught=True)
            else:
                await self._send_again(call)

    async def _send_again(self, call: IncomingCall) -> None:
        try:
            entry = await self._catalogue.find(call.kind, call.name)
        except VgdError as error:
            self._end(call, CallFailedError(str(error), "ENOTOOL"))
            return
        call.attempts += 1
        await self._ctx.persist(self.keep(call))
        self.send(call, entry)

    def get(self, id: str, caller: str, protocol: str) -> IncomingCall | None:
        """Return an open call, but only to its own caller and protocol."""
        call = self._open.get(id)
        return call if call and (call.caller, call.protocol) == (caller, protocol) else None

    def new(
        self,
        entry: Entry,
        arguments: Any,
        *,
        caller: str,
        request: Mapping[str, Any],
        session: str = "",
        trace: TraceContext | None = None,
    ) -> IncomingCall:
        """Return a call that `send` then begins; its ``request`` names the ``protocol``.

        Raises:
            ArgumentError: The arguments do not match the schema.
            RefusalError: The flow has too many calls.
        """
        try:
            entry.check(arguments)
            if len(self._working) >= self._terms.at_once or len(self._open) >= MAX_OPEN:
                text = f"The flow is busy with {len(self._open):,} calls. Try again in a moment."
                raise RefusalError(503, text, {"Retry-After": "1"})
        except FlowError as error:
            is_wrong = isinstance(error, ArgumentError)  # whose text would show the arguments
            self._audit.refusal(
                caller, f"Invalid arguments for {entry.name}" if is_wrong else "busy"
            )
            raise
        id = secrets.token_hex(16)
        properties = {"caller": caller, "request": dict(request)}
        properties |= (trace or TraceContext.of({"_msgid": id})).headers()
        if session:  # a caller cannot access another caller's session
            properties["session"] = session if caller == ANONYMOUS else f"{caller!r}:{session}"
        protocol, now_s = request["protocol"], self._ctx.time()
        call = IncomingCall(
            id, caller, protocol, entry.kind, entry.name, arguments, properties, 1, now_s
        )
        call.timeout_s = entry.flow_tool.timeout_s if entry.flow_tool else HOUR_S
        self._add(call)
        self._working.add(id)
        return call

    def _add(self, call: IncomingCall) -> None:
        self._open[call.id] = call
        call.leave = self._ctx.follow(call.id, partial(self._on_chunk, call))

    def send(self, call: IncomingCall, entry: Entry, *, is_approved: bool = False) -> None:
        """Hand a call to the flow."""
        if call.outcome is not None:
            return
        self._work(call)
        if entry.effect == "asks" and not is_approved:
            details = {"tool": call.name, "args": call.arguments, "caller": call.caller}
            msg, text = {"_msgid": call.id}, f"Run {call.name}?"
            self._ctx.spawn(self._people.ask(msg, text, choices=("yes", "no"), details=details))
        elif entry.flow_tool is None:
            assert isinstance(entry.source, Tool), "resources and prompts are entrances"
            self._ctx.spawn(self._call_other(call, entry.source))
        else:
            back = {"_msgid": call.id, "_linkSource": [{"id": call.id, "node": self._ctx.id}]}
            properties = clone_value(call.properties) | self._conversations.before(call)
            accounts[call.id] = call.account
            try:
                entry.flow_tool.send(call.arguments, properties | back)
            except CallError as error:
                self._end(call, CallFailedError(str(error), "ENOTOOL"))
            except (VgdError, RecursionError) as error:
                self._end(call, CallFailedError(f"Invalid arguments: {error}", "EINVAL"))

    async def _approved(self, question: Question, answer: Any) -> None:
        call = self._open.get(str(question.msg["_msgid"]))
        if call is not None and answer == "yes":
            self.send(call, await self._catalogue.find(call.kind, call.name), is_approved=True)
        elif call is not None:
            self._end(call, CallFailedError(f'The call to "{call.name}" was declined.', "EDENIED"))

    async def _call_other(self, call: IncomingCall, tool: Tool) -> None:
        self._others[call.id] = asyncio.current_task()
        try:
            result = await tool.run(call.arguments, call.properties)
        except VgdError as error:
            self._end(call, CallFailedError(str(error), getattr(error, "code", "ETOOL")))
        else:
            self._on_return(call.id, {"payload": result.value})
        finally:
            del self._others[call.id]

    def keep(self, call: IncomingCall) -> str:
        """Put a call into the node's state, and return its key there."""
        record = {name: getattr(call, name) for name in (*RECORDED, "changed_s", "timeout_s")}
        self._ctx.state[_KEY + call.id] = {**record, "run": self._ctx.run_id}
        return _KEY + call.id

    async def answer(
        self, call: IncomingCall, answer: Any, request: Mapping[str, Any] | None = None
    ) -> None:
        """Answer the question that a call waits for, and resume the call.

        Raises:
            FlowError: The question does not take this answer, and stays open.
        """
        question = call.question
        if question is None or not call.is_asking:
            raise FlowError(
                "The call is not waiting for an answer. It may already have been answered."
            )
        question.accept(answer)
        if request is not None:
            question.msg["request"] = dict(request)
        self._work(call)
        await self._ctx.answer_question(question.id, answer)

    def cancel(self, call: IncomingCall, reason: str = "The caller canceled the call.") -> None:
        self._end(call, CallFailedError(reason, "ECANCELED"))

    def release(self, call: IncomingCall) -> str:
        """Remove a call, canceling it if it is unfinished; return its state key."""
        if self._open.pop(call.id, None) is not None:
            self.cancel(call)
            self._ctx.state.pop(_KEY + call.id, None)
        return _KEY + call.id

    def _work(self, call: IncomingCall) -> None:
        has_waited = call.question is not None
        self._pause(call)
        self._working.add(call.id)
        call.timer = self._ctx.after(call.timeout_s, self._time_out, call)
        if has_waited:
            call.notify(TURN)

    def _pause(self, call: IncomingCall) -> None:
        if call.timer is not None:
            call.timer.cancel()
        call.timer, call.question, call.is_asking = None, None, False
        call.changed_s = self._ctx.time()
        self._working.discard(call.id)

    def _wait(self, call: IncomingCall, question: Question) -> None:
        self._pause(call)
        call.question = question
        call.is_asking = self._terms.asks_caller or is_for_caller(question)
        call.notify(TURN)

    def _time_out(self, call: IncomingCall) -> None:
        text = (
            f'The {call.kind} "{call.name}" did not respond within {call.timeout_s:g} s. Make '
            "sure that the message reaches a link out node in return mode."
        )
        self._end(call, CallFailedError(text, "ETIMEDOUT"), is_caught=True)

    def _on_chunk(self, call: IncomingCall, piece: Piece, payload: Any) -> None:
        if piece.kind == QUESTION:
            questions = self._ctx.open_questions()
            if question := next((each for each in questions if each.id == piece.id), None):
                self._wait(call, question)
        elif piece.kind == CHANGED and self.on_change is not None:
            self.on_change(payload.strip())
        elif piece.kind in (PROGRESS, LOG):
            call.notify(piece.kind, payload)
        elif piece.kind == TEXT and isinstance(payload, str):
            call.streamed += len(payload)
            try:
                check_size(call.streamed)
            except CallFailedError as error:
                self._end(call, error, is_caught=True)
            else:
                call.notify(TEXT, payload)

    def _on_return(self, id: str, msg: Message) -> None:
        call, piece = self._open.get(id), piece_of(msg)
        if piece is not None and piece.kind != END:
            return
        if call is None or call.outcome is not None:
            self._extra.dropped(id, msg)
            return
        try:
            is_cut = call.account.is_truncated
            answer = answer_of({**msg, "truncated": True} if is_cut else msg, self._ctx)
            self._ctx.spawn(self._conversations.add(call, answer, msg))
            self._end(call, answer)
            self._extra.answered(id)
        except CallFailedError as error:
            self._end(call, error, is_caught=True)

    def _fail(self, text: str, msg: Message) -> None:
        sources = msg.get("_linkSource")
        innermost = sources[-1:] if isinstance(sources, list) else ()
        for id in (msg.get("_msgid"), *(s.get("id") for s in innermost if isinstance(s, dict))):
            if isinstance(id, str) and (call := self._open.get(id)):
                self._end(call, CallFailedError(f'"{call.name}" failed: {text:.4000}', "ETOOL"))

    def _end(
        self, call: IncomingCall, outcome: Answer | CallFailedError, *, is_caught: bool = False
    ) -> None:
        if call.outcome is not None:
            return
        self._pause(call)
        call.outcome = outcome
        if call.leave is not None:
            call.leave()
        is_failed = isinstance(outcome, CallFailedError)
        if is_failed or call.attempts > 1:
            self._ctx.cancel(call.id)
            if (task := self._others.get(call.id)) and task is not asyncio.current_task():
                task.cancel()
        row = {"id": call.id, "caller": call.caller, "protocol": call.protocol, "name": call.name}
        row["trace"] = call.properties["traceparent"].split("-")[1]
        self._audit.call(row, self._ctx.time() - call.since_s, getattr(outcome, "code", ""))
        if is_caught and isinstance(outcome, CallFailedError):
            about = {"_msgid": call.id, "topic": call.name, "payload": call.arguments}
            self._ctx.error(outcome, clone_value({**call.properties, **about}))
        call.notify(TURN)

    def _sweep(self) -> None:
        """Notice questions that were answered elsewhere, and calls that have waited too long."""
        resting = [call for call in self._open.values() if call.id not in self._working]
        still_open = {each.id for each in self._ctx.open_questions()} if resting else set()
        for call in resting:
            is_awaited = call.question is not None or _KEY + call.id in self._ctx.state
            wait_s = WAIT_S if is_awaited and call.protocol != "mcp" else HOUR_S
            if call.question is not None and call.question.id not in still_open:
                self._work(call)
            elif self._ctx.time() - call.changed_s > wait_s:
                self.cancel(call, "The question was not answered in time.")
                self.release(call)

    def _close(self) -> None:
        stopped = CallFailedError(
            "The flow has stopped. Call again when it is running.", "ESTOPPED"
        )
        for call in tuple(self._open.values()):
            if _KEY + call.id not in self._ctx.state:
                self._end(call, stopped)
            elif call.listener is None and call.outcome is None:
                call.outcome = stopped  # for a waiting request; the stored record remains
                call.notify(TURN)
            if call.leave is not None:
                call.leave()
        self._open.clear()


@dataclass(frozen=True, slots=True)
class Offering:
    """The components of a running offer that each protocol server uses."""

    ctx: Context
    terms: OfferSettings
    catalogue: Catalogue
    calls: Calls
    audit: Audit
