"""An agent's loop: ask the model, make its calls one by one, and ask again.

Before a call that needs approval the loop ends, and its `Progress` waits with the question. The
answer starts it again at that call, in whichever process has the flow by then.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.ai.chat_models import BudgetError, ModelClient, ModelError
from vgd_kernel.features.ai.nodes import _agent_calls as calls
from vgd_kernel.features.ai.nodes._agent_calls import Call, CirclingError, Outcome
from vgd_kernel.features.ai.nodes._exchange import Exchange
from vgd_kernel.features.ai.nodes._sessions import Sessions, session_of
from vgd_kernel.features.ai.nodes._turns import sources_of
from vgd_kernel.model import Context, Message, clone_value
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.people import LASTING, QUESTION, Question
from vgd_kernel.model.pieces import Pieces
from vgd_kernel.model.tools import Tool, tools_of
from vgd_kernel.model.trace_context import TraceContext

if TYPE_CHECKING:
    from vgd_kernel.features.ai.nodes.agent import Agent

_APPROVED = f"{LASTING}approved:"
"""Before the id of a question, in the state: the `Outcome` of the call that it approved."""


@dataclass(slots=True)
class Progress:
    """How far an agent is with one question; plain data.

    Attributes:
        trace: The question's ``traceparent``, which its calls carry on.
        pending: Calls of the model's last turn that are still to be made.
        records: The calls that were made, as in ``msg.tools``.
        sources: What tools have returned of them.
        steps: Answers of the model so far.
    """

    id: str
    exchange: Exchange
    trace: dict[str, str]
    pending: list[Call] = field(default_factory=list)
    records: list[dict[str, Any]] = field(default_factory=list)
    sources: list[Any] = field(default_factory=list)
    steps: int = 0


class AgentLoop:
    """Answers the messages of one agent node."""

    def __init__(self, ctx: Context, client: ModelClient, config: Agent) -> None:
        """Take up the approvals that are open, or answered and not yet acted on."""
        self._ctx = ctx
        self._client = client
        self._config = config
        self._sessions = Sessions(ctx, config.memory)
        self._streams: dict[str, Pieces] = {}  # open while a person decides, by progress
        self._people = ctx.people(self._go_on, on_change=self._show_waiting)

    async def check(self) -> None:
        """Report now what would make every question fail."""
        try:
            await self._tools()
        except (FlowError, ModelError) as error:
            code = getattr(error, "code", "tools")
            text = (
                "this model's template ignores tools" if code == "no-tools" else f"failed: {code}"
            )
            self._ctx.status("red", "ring", text)
            if not isinstance(error, BudgetError):  # each question will say so
                self._ctx.error(error)

    async def work(self, msg: Message) -> Message | None:
        """Return the answer to a message; None when it waits for a person."""
        async with self._sessions.turn(session_of(msg)):
            exchange = await Exchange.begin(msg, self._config.system, self._sessions)
            if exchange is None:
                return None
            trace = TraceContext.of(msg).headers()
            return await self._run(msg, Progress(self._ctx.new_id(), exchange, trace))

    async def _go_on(self, question: Question, answer: Any) -> None:
        held, key = clone_value(question.held), _APPROVED + question.id
        progress = Progress(**{**held, "exchange": Exchange(**held["exchange"])})
        try:
            async with self._sessions.turn(session_of(question.msg)):
                self._ctx.emit(await self._run(question.msg, progress, (key, answer == "yes")))
        except Exception:
            self._ctx.state.pop(key, None)
            raise
        self._ctx.state.pop(key, None)  # not at a stop, after which this is called again

    async def _run(
        self, msg: Message, progress: Progress, decision: tuple[str, bool] | None = None
    ) -> Message | None:
        ctx, exchange = self._ctx, progress.exchange
        pieces = self._streams.pop(progress.id, None) or ctx.pieces(msg, send=self._config.stream)
        with ExitStack() as stack:
            stack.enter_context(pieces)
            tools = await self._tools()
            if decision is not None:
                self._record(progress, await self._decided(progress, tools, *decision), pieces)
            while True:
                if text := await self._make_calls(progress, tools, pieces):
                    await self._ask_person(msg, progress, text, pieces)
                    stack.pop_all()
                    return None
                self._check_steps(progress)
                reply = await exchange.ask(ctx, self._client, pieces, list(tools.values()))
                progress.steps += 1
                progress.pending = [
                    {**call, "malformed": reply.malformed[call["id"]]}
                    if call["id"] in reply.malformed
                    else call
                    for call in reply.turn.get("tool_calls", ())
                ]
                if not progress.pending:
                    break
            msg["tools"] = progress.records
            if progress.sources:
                msg["sources"] = [*sources_of(msg), *progress.sources]
            return await exchange.end(ctx, msg, reply, self._sessions, pieces)

    async def _tools(self) -> dict[str, Tool]:
        tools = await tools_of(self._ctx, self._config.tools)
        if tools:
            await self._client.need_tools()
        return {tool.name: tool for tool in tools}

    async def _make_calls(
        self, progress: Progress, tools: Mapping[str, Tool], pieces: Pieces
    ) -> str:
        """Make the pending calls; stop at one that needs approval, and return what to ask."""
        while progress.pending:
            self._check_steps(progress)  # no call whose result the model would never read
            call, is_untrusted = progress.pending[0], progress.exchange.is_untrusted
            pieces.add(calls.shown(call), "tool")
            if reason := calls.objection(call, tools):
                outcome = calls.failed(call, reason)
            elif text := calls.approval_question(tools[call["name"]], is_untrusted=is_untrusted):
                return text
            else:
                outcome = await calls.make_call(
                    call, tools[call["name"]], progress.trace, is_untrusted=is_untrusted
                )
            self._record(progress, outcome, pieces)
        return ""

    async def _ask_person(
        self, msg: Message, progress: Progress, text: str, pieces: Pieces
    ) -> None:
        call = progress.pending[0]
        details = {"tool": call["name"], "args": call["args"]}
        self._streams[progress.id] = pieces
        try:
            await self._people.ask(
                msg, text, choices=("yes", "no"), details=details, held=asdict(progress)
            )
        except BaseException:
            self._streams.pop(progress.id, None)
            raise
        for question in self._ctx.open_questions():
            if question.node == self._ctx.id and question.held["id"] == progress.id:
                pieces.pass_on(question.to_json(), QUESTION)  # else a client only sees silence

    async def _decided(
        self, progress: Progress, tools: Mapping[str, Tool], key: str, is_approved: bool
    ) -> Outcome:
        """Return what comes of the call that a person has decided on.

        The outcome is stored at once: a process that dies while the model reads it goes on from the
        person's answer, and must not make the call again.
        """
        state, call = self._ctx.state, progress.pending[0]
        if key in state:
            return Outcome(**clone_value(state[key]))
        if reason := calls.objection(call, tools) if is_approved else calls.REFUSED:
            outcome = calls.failed(call, reason)
        else:
            is_untrusted = progress.exchange.is_untrusted
            outcome = await calls.make_call(
                call, tools[call["name"]], progress.trace, is_untrusted=is_untrusted
            )
        outcome.record["approved"] = is_approved
        state[key] = asdict(outcome)
        await self._ctx.persist(key)
        return outcome

    def _record(self, progress: Progress, outcome: Outcome, pieces: Pieces) -> None:
        call, exchange = progress.pending.pop(0), progress.exchange
        exchange.turns.append({"role": "tool", "tool_call_id": call["id"], "content": outcome.text})
        exchange.is_untrusted |= outcome.is_untrusted
        progress.records.append(outcome.record)
        pieces.add(outcome.record, "tool")
        if sources := [each for each in outcome.sources if each not in progress.sources]:
            progress.sources += sources
            pieces.add(sources, "source")
        calls.check_progress(progress.records)

    def _check_steps(self, progress: Progress) -> None:
        if progress.steps >= self._config.most_steps:
            names = ", ".join(dict.fromkeys(c["name"] for c in progress.records + progress.pending))
            raise CirclingError(
                f"the agent is still calling tools ({names}) after {progress.steps} steps; "
                "expected an answer. Improve its instructions, or allow more steps."
            )

    def _show_waiting(self, count: int) -> None:
        self._ctx.status(*(("yellow", "ring", f"{count} waiting for approval") if count else ()))


__all__ = ("AgentLoop",)
