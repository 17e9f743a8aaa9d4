"""What the nodes of a run have in common: shared things, questions, streams, work to give up."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from vgd_kernel.engine.ledger import Keeper
from vgd_kernel.engine.parallel import Gate, Parallel
from vgd_kernel.engine.people import OpenQuestions
from vgd_kernel.engine.readiness import Readiness
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, Problem
from vgd_kernel.model.faults import Fault
from vgd_kernel.model.message import Message
from vgd_kernel.model.people import GoOn, Question, UnknownQuestionError
from vgd_kernel.model.pieces import Follower, Pieces

if TYPE_CHECKING:
    from vgd_kernel.engine.graph_steps import GraphSteps


class Offer(NamedTuple):
    """A question that a node answers, and whether that changes nothing."""

    answer: Callable[..., Any]
    reads: bool


class Commons:
    """One for each run. All calls on its loop.

    Attributes:
        shared: Id of a node to what it shares.
        offers: Id of a node to its questions by name.
        left_out: Id of each node that did not start to the reasons; the starter keeps it.
        readiness: Which of the nodes that did start do not work.
        people: Id of a node to what it has asked people.
        keeper: Keeps the states of the run; None when nothing does.
        graph_steps: Returns what runs the steps behind a ``langgraph`` node; set by the run.
    """

    graph_steps: Callable[[str], GraphSteps]

    def __init__(self) -> None:
        """Begin with nothing."""
        self.shared: dict[str, object] = {}
        self.offers: dict[str, dict[str, Offer]] = {}
        self.left_out: Mapping[str, tuple[Problem, ...]] = {}
        self.readiness = Readiness()
        self.people: dict[str, OpenQuestions] = {}
        self.keeper: Keeper | None = None
        self._followers: dict[str, list[Follower]] = {}
        self._working: dict[str, set[asyncio.Task[Any]]] = {}
        self._given_up: set[asyncio.Task[Any]] = set()

    def offered(self, node: str, name: str) -> Offer:
        """Return a question of a node.

        Raises:
            FlowError: The node does not run, or has no such question.
        """
        offers = self.offers.get(node, {})
        if name not in offers:
            known = f"one of {', '.join(sorted(offers))}" if offers else "a running node that does"
            raise FlowError(f'node "{node}" does not answer {name!r}; expected {known}.')
        return offers[name]

    def open_questions(self) -> list[Question]:
        """Return what all nodes wait for, oldest first."""
        questions = [question for node in self.people.values() for question in node.open()]
        return sorted(questions, key=lambda question: question.asked_s)

    async def answer_question(self, id: str, answer: Any) -> None:
        """Hand an answer to the node that has the question."""
        node = next((node for node in self.people.values() if id in node), None)
        if node is None:
            raise UnknownQuestionError(id)
        await node.answer(id, answer)

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Hear the streams that are written for a message; return what ends that."""
        followers = self._followers.setdefault(msgid, [])
        followers.append(follower)

        def forget() -> None:
            if follower in followers:
                followers.remove(follower)
                if not followers:
                    del self._followers[msgid]

        return forget

    def followers(self, msgid: str) -> tuple[Follower, ...]:
        """Return who follows a message now."""
        return tuple(self._followers.get(msgid, ()))

    def cancel(self, msgid: str) -> bool:
        """End the `cancellable` blocks and the questions of a message; tell if there were any."""
        was_asked = [node.cancel(msgid) for node in self.people.values()]
        tasks = self._working.get(msgid, set())
        for task in tasks - self._given_up:
            self._given_up.add(task)
            task.cancel()
        return bool(tasks) or any(was_asked)

    @contextlib.contextmanager
    def cancellable(self, msgid: str) -> Iterator[None]:
        """Run a block of the present task that `cancel` ends quietly; a stop still cancels it."""
        task = asyncio.current_task()
        assert task is not None, "handlers that wait run in tasks"
        tasks = self._working.setdefault(msgid, set())
        tasks.add(task)
        try:
            yield
        except asyncio.CancelledError:
            if task not in self._given_up or task.uncancel():
                raise
        finally:
            self._given_up.discard(task)
            tasks.discard(task)
            if not tasks:
                self._working.pop(msgid, None)


class Cooperating:
    """Implements `vgd_kernel.model.cooperation.Cooperation` for a context that has `commons`."""

    __slots__ = ()

    @property
    def commons(self) -> Commons:
        """What the nodes of the run have in common."""
        raise NotImplementedError

    @property
    def _ctx(self) -> Context:
        return cast("Context", self)

    def parallel(
        self, work: Callable[[Message], Awaitable[Any]], *, at_once: int, in_order: bool = True
    ) -> Callable[[Message], Awaitable[None]]:
        """Return a handler that works on several messages side by side."""
        return Parallel(self._ctx, self.commons, work, at_once=at_once, in_order=in_order).receive

    def cancel(self, msgid: str) -> bool:
        """Give up a message wherever it is worked on."""
        return self.commons.cancel(msgid)

    def places(self, size: int) -> Gate:
        """Return a new limit."""
        return Gate(self._ctx, size)

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Begin the answer to a message as a stream."""
        ctx, commons, msgid = self._ctx, self.commons, str(msg.get("_msgid", ""))
        port = ctx.send if send else None
        return Pieces(ctx.new_id(), msg, port, lambda: commons.followers(msgid))

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Hear the streams that are written for a message."""
        return self.commons.follow(msgid, follower)

    def share(self, thing: object) -> None:
        """Let other nodes use something until this node stops."""
        self._keep_until_stop(self.commons.shared, thing)

    def shared(self, node: str) -> Any:
        """Return what a node shares now."""
        return self.commons.shared.get(node)

    def offer(self, name: str, answer: Callable[..., Any], *, reads: bool = False) -> None:
        """Answer a question of people until this node stops."""
        offers = self.commons.offers
        if self._ctx.id not in offers:
            self._keep_until_stop(offers, {})
        offers[self._ctx.id][name] = Offer(answer, reads)

    def people(
        self, go_on: GoOn, *, on_change: Callable[[int], None] | None = None
    ) -> OpenQuestions:
        """Return what asks people for this node."""
        questions = OpenQuestions(self._ctx, self.commons, go_on, on_change)
        self._keep_until_stop(self.commons.people, questions)
        return questions

    def open_questions(self) -> list[Question]:
        """Return what all nodes of the run wait for."""
        return self.commons.open_questions()

    async def answer_question(self, id: str, answer: Any) -> None:
        """Answer a question of any node of the run."""
        await self.commons.answer_question(id, answer)

    async def persist(self, *keys: str) -> None:
        """Keep keys of the node's state now."""
        if self.commons.keeper is not None:
            await self.commons.keeper.flush_state(self._ctx.id, keys)

    def report_starting(self, text: str) -> None:
        """Report that this node is not ready yet."""
        self.commons.readiness.starting(self._ctx.id, text)

    def report_ready(self) -> None:
        """Report that this node works."""
        self.commons.readiness.ready(self._ctx.id)

    def report_fault(self, cause: str) -> None:
        """Report that this node does not work."""
        self.commons.readiness.fault(self._ctx.id, cause)

    def obstacle(self, is_end: Callable[[Mapping[str, Any]], bool]) -> Fault | None:
        """Return None: without an engine no node is left out."""
        return None

    def _keep_until_stop(self, by_node: dict[str, Any], value: object) -> None:
        id = self._ctx.id
        by_node[id] = value

        def forget() -> None:
            by_node.pop(id, None)

        self._ctx.on_close(forget)


__all__ = ("Commons", "Cooperating", "Offer")
