"""Runs nodes as the steps of a graph, and collects the results of each step.

Messages pass through the node's normal input, so taps, breakpoints and the watchdog see them. The
node's output comes back through `GraphSteps.report`. A step ends when the node has completed every
message and its queued output has arrived. Synchronous nodes run one step at a time; asynchronous
nodes run several.

A result belongs to the call that sends it, whatever its ID, so its step is looked up while it is
being sent. If that step has ended, the result enters no thread. Output without a known call, as
from a timer, is matched by ID, or else goes to the only open step.
"""

import asyncio
from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from contextvars import Context
from dataclasses import field, replace
from functools import partial
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.lineage import handling
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.step_inputs import is_step
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.timers import QueuedCall
from vgd_kernel.model.document.graphs import DONE, GraphShape
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message, clone
from vgd_kernel.model.registry import canonical_type
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.llm.streaming import END, piece_of
from vgd_kernel.toolkit.runtime.batch_handler import Pipeline

_SILENT = frozenset({"batch", "csv", "debug", "join", "rbe", "sort", "split", "switch", "xml"})
"""Synchronous node types that do not report completion for every message."""


class StepError(FlowError):
    """A step has failed; its node has reported that already.

    Attributes:
        step: Id of the node.
    """

    def __init__(self, step: str, text: str) -> None:
        super().__init__(text)
        self.step = step


class _RestartedError(StepError):
    """A deployment has stopped the node during its step."""


@dataclass(slots=True, eq=False)
class Outcome:
    """The result of a step.

    Attributes:
        inputs: The objects that the node has received for the step by identity, and call names.
        sent: The ports and messages that the node sent, in order.
        questions: The questions that the node asked users.
    """

    msgids: set[str]
    undone: int
    ended: asyncio.Future[None]
    inputs: dict[int | str, Message | str]
    sent: list[tuple[int, Message]] = field(default_factory=list)
    questions: list[Question] = field(default_factory=list)

    def end(self, error: Exception | None = None) -> None:
        """Complete the step; only the first call has an effect."""
        if self.ended.done():
            return
        if error is None:
            self.ended.set_result(None)
        else:
            self.ended.set_exception(error)


class GraphSteps:
    """The steps of one graph; implements `vgd_kernel.model.document.graphs.StepReports`.

    Attributes:
        on_exit: Called when a step's result leaves the graph.
    """

    def __init__(self, components: RunComponents, start: str) -> None:
        self._components = components
        self._start = components.nodes[start]
        self._open: defaultdict[str, list[Outcome]] = defaultdict(list)
        self._watched: set[str] = set()
        # The step of each queued result, by the result's identity; one object may be sent twice.
        self._senders: dict[int, deque[tuple[Message, Outcome | None]]] = {}
        self.on_exit: Callable[[], None] = lambda: None
        components.custody.is_repeated = partial(_is_repeated, components)

    @property
    def shape(self) -> GraphShape:
        """The graph as it is drawn now; a deployment may change it."""
        shape: GraphShape = self._components.plan.flow.graphs[self._start.id]
        return shape

    def entry(self, step: str) -> Mapping[str, Any]:
        return self._components.plan.flow.nodes[step]

    def describe(self, step: str) -> tuple[str, str]:
        entry = self.entry(step)
        return canonical_type(entry), str(entry.get("name") or "")

    def may_ask(self, step: str) -> bool:
        return step in self._components.shared_state.questions

    def resume(self, msg: Message) -> None:
        """Note that a thread repeats its unfinished steps for the message that began its turn."""
        for step in self.shape.edges.keys() - {self._start.id}:
            self._components.step_inputs.add(step, [str(msg.get("_msgid"))])

    async def take(self, step: str, msgs: Sequence[Message]) -> Outcome:
        """Deliver messages to a node, and return the outcome.

        Raises:
            StepError: The node failed, does not run, or was restarted meanwhile.
        """
        if not self._components.custody.is_on:
            return await self._take(step, msgs)
        return await _until_finished(lambda: self._take(step, [clone(msg) for msg in msgs]))

    async def _take(self, step: str, msgs: Sequence[Message]) -> Outcome:
        node, outcome = await self._turn(step, msgs)

        def deliver() -> None:
            node.extra += len(msgs)
            for msg in msgs:
                node.inbox.deliver(msg)
            if node.on_given is not None:
                node.on_given(msgs)
            if node.plan.config is None or node.plan.builtin_type in _SILENT:
                self._after_queue(outcome, passes=len(msgs) + 1)  # a switch takes a turn for each

        try:
            # nodes must not see LangGraph's context: another graph would be taken for a subgraph
            Context().run(self._components.queue.at_once, deliver)
            await outcome.ended
        finally:
            self._leave(step, outcome)
        return outcome

    async def answer(self, question: Question, answer: Any) -> Outcome:
        """Resume the node that asked a question, and return the outcome.

        Raises:
            StepError: See `take`.
        """
        if not self._components.custody.is_on:
            return await self._answer(question, answer)
        return await _until_finished(
            lambda: self._answer(replace(question, msg=clone(question.msg)), answer)
        )

    async def _answer(self, question: Question, answer: Any) -> Outcome:
        node, outcome = await self._turn(question.node, [question.msg])

        async def go_on() -> None:
            handling.set((node, question.msg))
            try:
                await self._components.shared_state.questions[node.id].go_on(question, answer)
            except Exception as error:  # noqa: BLE001 - the boundary of a node
                self._components.reports.error(node, error, question.msg)
            self._after_queue(outcome)

        task = Context().run(self._components.activity.spawn, go_on(), owner=node)
        try:
            await outcome.ended
        finally:
            self._leave(node.id, outcome)
            if task is not None:
                task.cancel()
        return outcome

    def _node(self, step: str) -> RunningNode:
        """Return a step's running node, and subscribe to its errors, questions and shutdown."""
        components = self._components
        node = components.nodes.get(step)
        if node is None or node.target is None:
            raise FlowError(
                f'The step "{step}" is not running. Fix the node, then retry the thread.'
            )
        if step not in self._watched:
            self._watched.add(step)
            components.reports.failing[step] = partial(self._fail, step)
            components.closers.append((node, partial(self._lose, step)))
            node.on_alias = partial(self._note_alias, step)
            if step in components.shared_state.questions:
                components.shared_state.questions[step].divert = self._take_question
        for port in node.plan.wires:
            for output in port:
                components.nodes[output].on_sent = partial(self._note_sender, step)
        return node

    async def _turn(self, step: str, msgs: Sequence[Message]) -> tuple[RunningNode, Outcome]:
        """Wait until the node's output can be attributed to this step, then open the step."""
        msgids = {str(msg.get("_msgid")) for msg in msgs}
        others, custody = self._open[step], self._components.custody
        while True:
            while custody.is_stopping(step):
                is_restarted = asyncio.Event()
                custody.after_restart(is_restarted.set)
                await is_restarted.wait()
            node = self._node(step)
            if not others or (other := _blocking_step(node, msgids, others)) is None:
                break
            await asyncio.wait((other.ended,))
            await asyncio.sleep(0)  # its task needs one loop iteration to remove it
        ended = asyncio.get_running_loop().create_future()
        outcome = Outcome(msgids, len(msgs), ended, {id(msg): msg for msg in msgs})
        others.append(outcome)
        self._components.step_inputs.add(step, msgids)
        return node, outcome

    def _leave(self, step: str, outcome: Outcome) -> None:
        self._open[step].remove(outcome)
        outcome.end()

    def _after_queue(self, outcome: Outcome, passes: int = 1) -> None:
        """End a step after the given number of passes through the queue."""
        call: Callable[..., None] = outcome.end
        if passes > 1:
            call = partial(self._after_queue, outcome, passes - 1)
        self._components.fire(self._start).deliver(QueuedCall(call, ()))

    def _outcome_of(self, step: str, msg: Message) -> Outcome | None:
        """Return the open step for which a node is sending, completing or failing a message."""
        components = self._components
        if (node := components.nodes.get(step)) is None:
            return None
        if (name := components.step_inputs.acting_for) is not None:
            return next((each for each in self._open[step] if name in each.inputs), None)
        if (call := self._current_call(node)) is None:
            return self._step_without_call(node, msg)
        if node.plan.traits.defers_done and msg.get("_msgid") != call.get("_msgid"):
            # Such a node may release what it holds for earlier calls, as a flushed delay does.
            is_held = components.step_inputs.has(step, msg)
            if is_held and node.plan.builtin_type not in _SILENT:
                return self._step_with_id(step, msg)
        return self._step_of_call(step, call)

    def _current_call(self, node: RunningNode) -> Message | None:
        """Return the input that a node is handling now, if that is known."""
        owner, call = handling.get() or (None, None)
        # A slice of the queue inherits the context of any task. Only a pipeline renews it there.
        current = self._components.queue.current()
        if current is not None and not (owner is node and isinstance(node.handler, Pipeline)):
            owner, call = self._components.custody.owner(current[0]), current[1]
        return call if owner is node and isinstance(call, dict) else None

    def _step_with_input(self, step: str, msg: Message) -> Outcome | None:
        return next((each for each in self._open[step] if id(msg) in each.inputs), None)

    def _step_with_id(self, step: str, msg: Message) -> Outcome | None:
        msgid = str(msg.get("_msgid"))
        return next((each for each in self._open[step] if msgid in each.msgids), None)

    def _step_of_call(self, step: str, call: Message) -> Outcome | None:
        outcome = self._step_with_input(step, call)
        if outcome is None and self._components.reports.completed is not None:
            return self._step_with_id(step, call)  # a hook may have replaced the object
        return outcome

    def _step_without_call(self, node: RunningNode, msg: Message) -> Outcome | None:
        if outcome := self._step_with_id(node.id, msg):
            return outcome
        outcomes, msgid = self._open[node.id], str(msg.get("_msgid"))
        if len(outcomes) == 1 and node.plan.builtin_type in _SILENT:
            return outcomes[0]
        if not outcomes or self._components.step_inputs.has(node.id, msg):
            return None  # a late result
        parents = {ancestor.parent for ancestor in self._components.lineage(msgid)} - {""}
        if not parents and len(outcomes) == 1:  # made by a timer or a task of the node
            return outcomes[0]
        return next((outcome for outcome in outcomes if outcome.msgids & parents), None)

    def _note_sender(self, step: str, msg: Message) -> None:
        self._senders.setdefault(id(msg), deque()).append((msg, self._outcome_of(step, msg)))

    def _note_alias(self, step: str, msg: Message, alias: Message | str) -> None:
        if outcome := self._step_of_call(step, msg):
            outcome.inputs[alias if isinstance(alias, str) else id(alias)] = alias

    def _sender_of(self, step: str, msg: Message) -> Outcome | None:
        """Return the step that has sent a queued message, if it is still open."""
        if (senders := self._senders.get(id(msg))) is None:
            return self._step_of_call(step, msg)  # restored, or replaced by a hook
        _, outcome = senders.popleft()
        if not senders:
            del self._senders[id(msg)]
        return outcome if outcome in self._open[step] else None

    def report(self, step: str, port: int, msg: Message) -> None:
        """Record a message that a step sent or completed; of a stream, only the end counts."""
        outcome = self._outcome_of(step, msg) if port == DONE else self._sender_of(step, msg)
        piece = None if port == DONE else piece_of(msg)
        if piece is not None and piece.kind != END:
            return
        if outcome is None:
            if port != DONE and any(self.shape.edges.get(step, ())[port : port + 1]):
                text = (
                    "This message does not belong to a step of a thread, so it does not continue "
                    "through the graph. Send messages before the node finishes processing its "
                    "input."
                )
                self._components.reports.log(self._components.nodes.get(step), "warn", text, msg)
        elif port != DONE:
            if piece is not None:
                del msg["piece"]
            outcome.sent.append((port, msg))
        elif self._components.nodes[step].plan.builtin_type not in _SILENT:
            outcome.undone -= 1
            if not outcome.undone:
                self._after_queue(outcome)

    def _take_question(self, question: Question) -> bool:
        outcome = self._outcome_of(question.node, question.msg)
        if outcome is not None:
            outcome.questions.append(question)
        # A call that has lost its step must not ask: its thread asks when it repeats the step.
        return outcome is not None or self._components.step_inputs.has(question.node, question.msg)

    def _fail(self, step: str, error: str | BaseException, msg: Message) -> None:
        if outcome := self._step_with_input(step, msg) or self._outcome_of(step, msg):
            outcome.end(StepError(step, error_text(error)))

    def _lose(self, step: str) -> None:
        self._watched.discard(step)
        self._components.reports.failing.pop(step, None)
        for outcome in self._open[step]:
            outcome.end(_RestartedError(step, "The node was restarted during its step."))


async def _until_finished(run_step: Callable[[], Awaitable[Outcome]]) -> Outcome:
    """Repeat a step whose node is restarted, in place of the redelivery that other nodes get."""
    while True:
        with suppress(_RestartedError):
            return await run_step()


def _is_repeated(components: RunComponents, node: str, msg: Message) -> bool:
    return components.step_inputs.has(node, msg) and is_step(components.plan, node)


def _blocking_step(node: RunningNode, msgids: set[str], others: list[Outcome]) -> Outcome | None:
    """Return an open step that must end before a step with these messages can start."""
    waits = node.plan.builtin_type not in _SILENT and (
        (node.samples is not None and node.samples.waits) or node.plan.traits.defers_done
    )
    return next((other for other in others if not waits or other.msgids & msgids), None)
