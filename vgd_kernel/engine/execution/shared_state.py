"""State that a run's nodes share: objects, endpoints, streams, concurrency limits and approvals.

Also implements the ``ctx`` methods that use it, such as ``ctx.parallel``, which handles several
messages concurrently and can cancel each of them.
"""

import asyncio
import contextlib
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import fields
from typing import Any, NamedTuple, cast

from vgd_kernel.engine.delivery.lineage import handling
from vgd_kernel.engine.execution.mapped_calls import MappedCall
from vgd_kernel.engine.reporting.readiness import Readiness
from vgd_kernel.engine.state.change_tracker import Persister
from vgd_kernel.engine.state.snapshot import is_plain
from vgd_kernel.model.context import Context, Timer
from vgd_kernel.model.errors import FlowError, Problem
from vgd_kernel.model.message import SHARED_KEYS, Message, clone_value
from vgd_kernel.toolkit.llm.questions import (
    MAX_OPEN,
    QUESTION,
    QUESTION_KEY,
    AnswerHandler,
    Question,
    UnknownQuestionError,
)
from vgd_kernel.toolkit.llm.streaming import Follower, Piece, Pieces
from vgd_kernel.toolkit.runtime.batch_handler import GroupWork
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.step_progress import StepProgress
from vgd_kernel.toolkit.telemetry.faults import Fault

BACKLOG = 8
"""Messages per concurrency slot that a node buffers before sources wait, so it never starves."""


class Offer(NamedTuple):
    """An endpoint that a node publishes; ``reads`` marks it as read-only."""

    answer: Callable[..., Any]
    reads: bool


class SharedRunState:
    """The state that the nodes of one run share. Use it only on the run's loop.

    Attributes:
        shared: The object that each node shares, by node ID.
        offers: Each node's endpoints by name, by node ID.
        left_out: The problems of each node that did not start; maintained by `Starter`.
        readiness: The health of the nodes that did start.
        questions: Each node's pending questions to users, by node ID.
        question_watchers: The callbacks of `CooperationMixin.watch_questions`.
        missing_inputs: The function that names the input that a node waits for, by node ID.
        held_inputs: The same for the nodes whose messages the engine holds.
        on_cancel: Called with the ID of each message whose work is canceled.
        cancelers: The same for work without a task of its own; each returns whether it had any.
        mapped_calls: The pending calls of ``map()``, by message ID.
        persister: Persists the run's state; None if it is not persisted.
        items: The `ItemRecord` objects of each loop's latest round, by the ID of its start.
        retains_items: A data panel may show what the steps of a loop send for an item.
    """

    def __init__(self) -> None:
        self.shared: dict[str, object] = {}
        self.offers: dict[str, dict[str, Offer]] = {}
        self.left_out: Mapping[str, tuple[Problem, ...]] = {}
        self.readiness = Readiness()
        self.questions: dict[str, OpenQuestions] = {}
        self.question_watchers: list[Callable[[Question | None], None]] = []
        self.missing_inputs: dict[str, Callable[[], str]] = {}
        self.held_inputs: dict[str, Callable[[], str]] = {}
        self.on_cancel: list[Callable[[str], None]] = []
        self.cancelers: list[Callable[[str], bool]] = []
        self.mapped_calls: dict[str, MappedCall] = {}
        self.persister: Persister | None = None
        self.items: dict[str, Sequence[Any]] = {}
        self.retains_items = False
        self._followers: dict[str, list[Follower]] = {}
        self._working: dict[str, set[asyncio.Task[Any]]] = {}
        self._canceled: set[asyncio.Task[Any]] = set()

    def offered(self, node: str, name: str) -> Offer:
        """Return a node's endpoint.

        Raises:
            FlowError: The node is not running, or has no such endpoint.
        """
        offers = self.offers.get(node, {})
        if name not in offers:
            known = (
                f"one of {', '.join(sorted(offers))}"
                if offers
                else "a running node that supports it"
            )
            raise FlowError(f'Node "{node}" does not support {name!r}; expected {known}.')
        return offers[name]

    def open_questions(self) -> list[Question]:
        """Return the pending questions of all nodes, oldest first."""
        questions = [question for node in self.questions.values() for question in node.open()]
        return sorted(questions, key=lambda question: question.asked_s)

    async def answer_question(self, id: str, answer: Any) -> None:
        """Pass an answer to the node that asked the question."""
        node = next((node for node in self.questions.values() if id in node), None)
        if node is None:
            raise UnknownQuestionError(id)
        await node.answer(id, answer)

    def progress(self) -> StepProgress | None:
        """Return the progress of a slow step that is at work. Any thread may ask."""
        steps = (each for each in tuple(self.shared.values()) if isinstance(each, StepProgress))
        return next((step for step in steps if step.total), None)

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Subscribe to the streams written for a message; return an unsubscribe function."""
        followers = self._followers.setdefault(msgid, [])
        followers.append(follower)

        def forget() -> None:
            if follower in followers:
                followers.remove(follower)
                if not followers:
                    del self._followers[msgid]

        return forget

    def followers(self, msgid: str) -> tuple[Follower, ...]:
        """Return the current subscribers of a message."""
        return tuple(self._followers.get(msgid, ()))

    def cancel(self, msgid: str) -> bool:
        """Cancel a message's `cancellable` blocks and questions; return whether it had any."""
        for call in self.on_cancel:
            call(msgid)
        was_asked = [node.cancel(msgid) for node in self.questions.values()]
        was_waiting = [cancel(msgid) for cancel in self.cancelers]
        tasks = self._working.get(msgid, set())
        for task in tasks - self._canceled:
            self._canceled.add(task)
            task.cancel()
        return bool(tasks) or any(was_asked) or any(was_waiting)

    def mapped_call(self, msg: Message) -> MappedCall | None:
        return self.mapped_calls.get(str(msg.get("_msgid", "")))

    def queued(self, msg: Message) -> contextlib.AbstractContextManager[None]:
        """Mark a block in which a message only waits for others."""
        call = self.mapped_call(msg)
        return call.queued() if call else contextlib.nullcontext()

    @contextlib.contextmanager
    def cancellable(self, msgid: str) -> Iterator[None]:
        """Run a block that `cancel` exits without an error; other cancellations propagate."""
        task = asyncio.current_task()
        assert task is not None, "handlers that wait run in tasks"
        tasks = self._working.setdefault(msgid, set())
        tasks.add(task)
        try:
            yield
        except asyncio.CancelledError:
            if task not in self._canceled or task.uncancel():
                raise
        finally:
            self._canceled.discard(task)
            tasks.discard(task)
            if not tasks:
                self._working.pop(msgid, None)


class CooperationMixin:
    """Implements `vgd_kernel.model.context.Cooperation` on top of a `SharedRunState`."""

    __slots__ = ()

    @property
    def commons(self) -> SharedRunState:
        raise NotImplementedError

    @property
    def _ctx(self) -> Context:
        return cast("Context", self)

    def parallel(
        self, work: Callable[[Message], Awaitable[Any]], *, at_once: int, in_order: bool = True
    ) -> Callable[[Message], Awaitable[None]]:
        """Return a handler that processes several messages concurrently."""
        return Parallel(self._ctx, self.commons, work, at_once=at_once, in_order=in_order).receive

    def grouped(self, work: GroupWork) -> Callable[[Message], Awaitable[None]]:
        """Return a handler that processes the waiting messages together."""
        from vgd_kernel.engine.execution.groups import Grouped  # few flows need it

        return Grouped(self._ctx, self.commons, work, BACKLOG)

    def cancel(self, msgid: str) -> bool:
        """Cancel the processing of a message in all nodes."""
        return self.commons.cancel(msgid)

    def places(self, size: int) -> ConcurrencyLimit:
        """Return a new concurrency limit."""
        return ConcurrencyLimit(self._ctx, self.commons, size)

    def has_default_timestamp(self, msg: Message) -> bool:
        call = self.commons.mapped_call(msg)
        return call is not None and call.is_timestamp(msg.get("payload"))

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Start streaming the response to a message."""
        ctx, shared_state, msgid = self._ctx, self.commons, str(msg.get("_msgid", ""))
        port = ctx.send if send else None
        return Pieces(ctx.new_id(), msg, port, lambda: shared_state.followers(msgid))

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Subscribe to the streams written for a message."""
        return self.commons.follow(msgid, follower)

    def share(self, thing: object) -> None:
        """Share an object with other nodes until this node stops."""
        self._keep_until_stop(self.commons.shared, thing)

    def shared(self, node: str) -> Any:
        """Return the object that a node currently shares."""
        return self.commons.shared.get(node)

    def offer(self, name: str, answer: Callable[..., Any], *, reads: bool = False) -> None:
        """Publish an endpoint until this node stops."""
        offers = self.commons.offers
        if self._ctx.id not in offers:
            self._keep_until_stop(offers, {})
        offers[self._ctx.id][name] = Offer(answer, reads)

    def people(
        self, go_on: AnswerHandler, *, on_change: Callable[[int], None] | None = None
    ) -> OpenQuestions:
        """Return the object through which this node asks users questions."""
        questions = OpenQuestions(self._ctx, self.commons, go_on, on_change)
        self._keep_until_stop(self.commons.questions, questions)
        return questions

    def open_questions(self) -> list[Question]:
        """Return the pending questions of all nodes in the run."""
        return self.commons.open_questions()

    async def answer_question(self, id: str, answer: Any) -> None:
        """Answer a question of any node of the run."""
        await self.commons.answer_question(id, answer)

    def watch_questions(self, call: Callable[[Question | None], None]) -> None:
        """Report the changes of the run's pending questions until this node stops."""
        self.commons.question_watchers.append(call)
        self._ctx.on_close(lambda: self.commons.question_watchers.remove(call))

    async def persist(self, *keys: str) -> None:
        """Save the given keys of the node's state now."""
        if self.commons.persister is not None:
            await self.commons.persister.flush_state(self._ctx.id, keys)

    def report_starting(self, text: str) -> None:
        """Report that this node is not ready yet."""
        self.commons.readiness.starting(self._ctx.id, text)

    def report_ready(self) -> None:
        """Report that this node works."""
        self.commons.readiness.ready(self._ctx.id)

    def report_fault(self, cause: str) -> None:
        """Report that this node does not work."""
        self.commons.readiness.fault(self._ctx.id, cause)

    def report_no_match(self, msg: Message) -> None:
        """Do nothing: without an engine no caller waits."""

    def on_request_end(self, msg: Message, call: Callable[[Message, str], None]) -> None:
        """Do nothing: without an engine there are no wires."""

    def obstacle(self, is_end: Callable[[Mapping[str, Any]], bool]) -> Fault | None:
        """Return None: without an engine no node is left out."""
        return None

    def _keep_until_stop(self, by_node: dict[str, Any], value: object) -> None:
        id = self._ctx.id
        by_node[id] = value

        def forget() -> None:
            by_node.pop(id, None)

        self._ctx.on_close(forget)


class ConcurrencyLimit:
    """A semaphore that can be paused; implements `vgd_kernel.model.context.Places`."""

    def __init__(self, ctx: Context, shared_state: SharedRunState, size: int) -> None:
        self._shared_state = shared_state
        self._ctx = ctx
        self._places = asyncio.Semaphore(max(1, size))
        self._open = asyncio.Event()
        self._open.set()
        self._pause: tuple[float, Timer] | None = None

    def pause(self, delay_s: float) -> None:
        """Block entry for a time; of overlapping pauses, the later deadline wins."""
        until_s = self._ctx.now() + delay_s
        if self._pause is not None:
            if self._pause[0] >= until_s:
                return
            self._pause[1].cancel()
        self._open.clear()
        self._pause = until_s, self._ctx.after(delay_s, self._open.set)

    async def __aenter__(self) -> None:
        """Wait for a free slot and for any pause to end."""
        current = handling.get()
        with self._shared_state.queued(current[1] if current else {}):
            await self._places.acquire()
            try:
                await self._open.wait()
            except asyncio.CancelledError:
                self._places.release()
                raise

    async def __aexit__(self, *ended: object) -> None:
        self._places.release()


class Parallel:
    """A handler that processes several messages concurrently, each in an engine task."""

    def __init__(
        self,
        ctx: Context,
        shared_state: SharedRunState,
        work: Callable[[Message], Awaitable[Any]],
        *,
        at_once: int,
        in_order: bool,
    ) -> None:
        """See `vgd_kernel.model.context.Cooperation.parallel`."""
        self._ctx = platform(ctx)
        self._commons = shared_state
        self._work = work
        self._places = asyncio.Semaphore(max(1, at_once))
        self._max_held = max(1, at_once) * BACKLOG
        self._in_order = in_order
        self._turns: OrderedDict[asyncio.Event, None] = OrderedDict()  # oldest message first
        self._release: Callable[[], None] | None = None

    async def receive(self, msg: Message) -> None:
        """Process a message once a slot is free, and send the result in its turn."""
        turn = self._enter()
        try:
            with self._commons.cancellable(str(msg.get("_msgid", ""))):
                try:
                    result = await self._work_in_slot(msg)
                except Exception:
                    await self._wait_for_turn(turn, msg)
                    raise
                await self._wait_for_turn(turn, msg)
                self._ctx.emit(result)
        finally:
            self._leave(turn)

    async def _work_in_slot(self, msg: Message) -> Any:
        call = self._commons.mapped_call(msg)
        if call is None:
            async with self._places:
                return await self._work(msg)
        with call.queued():
            await self._places.acquire()
        try:
            with call.handled_by(self._ctx.label):
                return await self._work(msg)
        finally:
            self._places.release()

    async def _wait_for_turn(self, turn: asyncio.Event, msg: Message) -> None:
        if not turn.is_set():
            with self._commons.queued(msg):
                await turn.wait()

    def _enter(self) -> asyncio.Event:
        turn = asyncio.Event()
        if not self._turns or not self._in_order:
            turn.set()
        self._turns[turn] = None
        if self._release is None and len(self._turns) > self._max_held:
            self._release = self._ctx.press()
        return turn

    def _leave(self, turn: asyncio.Event) -> None:
        del self._turns[turn]
        if self._turns:
            next(iter(self._turns)).set()
        if self._release is not None and len(self._turns) <= self._max_held // 2:
            release, self._release = self._release, None
            release()


def to_record(question: Question) -> dict[str, Any]:
    record = {each.name: getattr(question, each.name) for each in fields(Question)}
    return {**record, "choices": list(question.choices)}


class OpenQuestions:
    """One node's pending questions to users; implements `vgd_kernel.toolkit.llm.questions.People`.

    Attributes:
        go_on: The node's handler for an answer.
        divert: Set by a graph that runs the node as a step; returns whether it took the question.
        on_cancel: Called with each question that is closed because its message was canceled.
    """

    def __init__(
        self,
        ctx: Context,
        shared_state: SharedRunState,
        go_on: AnswerHandler,
        on_change: Callable[[int], None] | None,
    ) -> None:
        """Restore saved questions: unanswered ones stay open, and answered ones are resumed."""
        self.go_on = go_on
        self.divert: Callable[[Question], bool] | None = None
        self.on_cancel: Callable[[Question], None] | None = None
        self._ctx = ctx
        self._commons = shared_state
        self._on_change = on_change
        self._in_graph = 0
        self._open: dict[str, Question] = {}
        records = [
            dict(record) for key, record in ctx.state.items() if key.startswith(QUESTION_KEY)
        ]
        for record in sorted(records, key=lambda record: record["asked_s"]):
            answers = record.pop("answer", [])
            if not record.get("graph"):  # a deploy may have given the node another ID
                record["node"] = ctx.id
            question = Question(**clone_value(record))
            if answers:
                ctx.spawn(self._resume(question, answers[0]))
            else:
                self._open[question.id] = question
        if self._open:
            self._changed()

    def __contains__(self, id: object) -> bool:
        return isinstance(id, str) and id in self._open

    def open(self) -> list[Question]:
        """Return the questions that wait for an answer, oldest first."""
        return list(self._open.values())

    async def ask(
        self,
        msg: Message,
        text: str,
        *,
        choices: Sequence[str] = (),
        details: Any = None,
        held: Any = None,
    ) -> None:
        """Open a question, and return once it is saved."""
        if not is_plain(held):
            raise FlowError(
                f"The data attached to the question {text!r:.80} cannot be stored. Use only "
                "strings, numbers, bytes, lists and dicts."
            )
        ctx = self._ctx
        shown = _jsonable(details)
        question = Question(ctx.new_id(), ctx.id, text, choices, shown, ctx.time(), "", msg, held)
        if self.divert is None or not self.divert(question):
            await self.put(question)

    async def put(self, question: Question) -> None:
        if len(self._open) >= MAX_OPEN:
            raise FlowError(
                f"The limit of {MAX_OPEN:,} pending questions has been reached. Answer some, or "
                "ask less often."
            )
        record = {**to_record(question), "msg": self._serializable(question.msg)}
        self._ctx.state[QUESTION_KEY + question.id] = clone_value(record)
        try:
            await self._ctx.persist(QUESTION_KEY + question.id)
        finally:  # show it only after saving, and even if this is canceled
            self._open[question.id] = question
            self._changed(opened=question)
        for follower in self._commons.followers(str(question.msg.get("_msgid", ""))):
            follower(Piece(question.id, 0, QUESTION), question.to_json())

    def _serializable(self, msg: Message) -> Message:
        """Return the serializable part of a message, and log what a restart would lose."""
        names = [name for name in msg if name not in SHARED_KEYS]
        plain = {name: msg[name] for name in names if is_plain(msg[name])}
        if lost := [f"msg.{name}" for name in names if name not in plain]:
            text = (
                "These values are not serializable and will be lost if the flow restarts: "
                f"{', '.join(lost)}"
            )
            self._ctx.log(text, level="warn", msg=msg)
        return plain

    async def answer(self, id: str, answer: Any) -> None:
        """Save the answer to an open question, and resume the node.

        Raises:
            FlowError: The answer is invalid; the question stays open.
        """
        accepted = self._open[id].accept(answer)
        question = self._open.pop(id)
        self._ctx.state[QUESTION_KEY + id]["answer"] = [clone_value(accepted)]
        self._changed()
        self._ctx.spawn(self._resume(question, accepted))  # whether or not the caller waits
        await self._ctx.persist(QUESTION_KEY + id)

    async def _resume(self, question: Question, answer: Any) -> None:
        await self._ctx.persist(QUESTION_KEY + question.id)
        try:
            with self._commons.cancellable(str(question.msg.get("_msgid", ""))):
                await self.go_on(question, answer)
        except Exception as error:  # noqa: BLE001 - the boundary of a node
            self._ctx.error(error, question.msg)
        await self._drop(question.id)

    async def withdraw(self, id: str) -> None:
        """Close a question without an answer."""
        if self._open.pop(id, None) is not None:
            self._changed()
            await self._drop(id)

    def cancel(self, msgid: str) -> bool:
        """Close the questions about a message; return whether there were any."""
        questions = [each for each in self._open.values() if each.msg.get("_msgid") == msgid]
        for question in questions:
            del self._open[question.id]
            del self._ctx.state[QUESTION_KEY + question.id]
            self._ctx.spawn(self._drop(question.id))
            self._changed()
            if self.on_cancel is not None:
                self.on_cancel(question)
        return bool(questions)

    async def _drop(self, id: str) -> None:
        self._ctx.state.pop(QUESTION_KEY + id, None)
        await self._ctx.persist(QUESTION_KEY + id)

    def count_in_graph(self, count: int) -> None:
        """Set how many of this node's open questions are stored by the graph that it is in."""
        if count != self._in_graph:
            self._in_graph = count
            self._changed()

    def _changed(self, opened: Question | None = None) -> None:
        if self._on_change is not None:
            self._on_change(len(self._open) + self._in_graph)
        for watcher in self._commons.question_watchers:
            watcher(opened)


def _jsonable(value: Any, depth: int = 0) -> Any:
    """Return a value as JSON data; unsupported and deeply nested values become strings."""
    if value is None or isinstance(value, (str, bool, int)):
        return value
    if isinstance(value, float) and value - value == 0:
        return value
    if isinstance(value, dict) and depth < 20:
        return {str(key): _jsonable(item, depth + 1) for key, item in value.items()}
    if isinstance(value, (list, tuple)) and depth < 20:
        return [_jsonable(item, depth + 1) for item in value]
    return f"{value!s:.2000}"
