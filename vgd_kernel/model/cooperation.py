"""The part of a node's context for slow work, and for what nodes have in common.

``Context`` includes it. A node that asks a model uses all of it::

    def start(self, ctx):
        client = ctx.shared(self.model)              # the config node has shared it

        async def work(msg):
            with ctx.pieces(msg, send=self.stream) as pieces:
                async with client.places:            # one limit for all users of the provider
                    async for text in client.ask(msg["payload"]):
                        pieces.add(text)
                return pieces.end({**msg, "payload": ...})

        return ctx.parallel(work, at_once=4)
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from types import TracebackType
from typing import Any, Protocol

from vgd_kernel.model.faults import Fault
from vgd_kernel.model.message import Message
from vgd_kernel.model.people import AnswerHandler, People, Question
from vgd_kernel.model.pieces import Follower, Pieces


class Places(Protocol):
    """A concurrency limit for one provider. ``async with`` acquires a slot, in FIFO order."""

    def pause(self, delay_s: float) -> None:
        """Admit no callers for a while, such as after a ``Retry-After`` response."""

    async def __aenter__(self) -> None:
        """Wait for a free slot."""

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Release the slot."""


class Cooperation(Protocol):
    """The methods of `Context` for concurrent work, streams, shared resources and approvals.

    A node that calls a language model uses most of them::

        def start(self, ctx):
            client = ctx.shared(self.model)              # shared by the config node

            async def work(msg):
                with ctx.pieces(msg, send=self.stream) as pieces:
                    async with client.places:            # one limit for all users of the provider
                        async for text in client.ask(msg["payload"]):
                            pieces.add(text)
                    return pieces.end({**msg, "payload": ...})

            return ctx.parallel(work, at_once=4)
    """

    def parallel(
        self, work: Callable[[Message], Awaitable[Any]], *, at_once: int, in_order: bool = True
    ) -> Callable[[Message], Awaitable[None]]:
        """Return a handler that processes several messages concurrently.

        If many more messages are waiting than are in progress, the flow's sources are paused.

        Args:
            work: Returns what to send, as for ``ctx.emit``. Its exceptions go to the catch nodes.
            at_once: The maximum number of messages in progress.
            in_order: Send results and errors in input order, instead of as they complete.
        """

    def cancel(self, msgid: str) -> bool:
        """Cancel a message in all `parallel` handlers of the run. Return whether any had it.

        Nothing is sent for it, no error is raised, and other messages are unaffected. Pending
        questions about it are closed.
        """

    def places(self, size: int) -> Places:
        """Return a new concurrency limit, for a config node to share among its users."""

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Start a streamed answer to a message; see `vgd_kernel.model.pieces`.

        Args:
            msg: The message to answer.
            send: Send the chunks on port 0. If False, only callers of `follow` receive them.
        """

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Subscribe to all streams for a message. Returns a function that unsubscribes."""

    def share(self, thing: object) -> None:
        """Share an object, such as a client, with other nodes until this node stops.

        Config nodes start before their users and stop after them.
        """

    def shared(self, node: str) -> Any:
        """Return the object that a node shares, or None if it has none or is not running."""

    def offer(self, name: str, answer: Callable[..., Any], *, reads: bool = False) -> None:
        """Register a query that the canvas and ``run.ask`` can call until this node stops.

        Args:
            name: The name of the query.
            answer: Takes keyword arguments, and returns JSON data or an awaitable of it.
            reads: The query changes nothing, so users with read-only access may call it.
        """

    def people(
        self, go_on: AnswerHandler, *, on_change: Callable[[int], None] | None = None
    ) -> People:
        """Return the object with which this node asks a person. Call it once, in ``start``.

        Args:
            go_on: Called with each answer, including answers to questions from before a restart.
            on_change: Called with the number of pending questions, for a status.
        """

    def open_questions(self) -> list[Question]:
        """Return the pending questions of all nodes in the run, oldest first."""

    async def answer_question(self, id: str, answer: Any) -> None:
        """Answer a question of any node in the run, and wait until the answer is stored.

        Raises:
            UnknownQuestionError: The question is not pending.
            FlowError: The answer is invalid.
        """

    async def persist(self, *keys: str) -> None:
        """Store these keys of ``ctx.state``, or their deletion, before the next checkpoint.

        Returns immediately if the run does not store its state.
        """

    def report_starting(self, text: str) -> None:
        """Report that this node is not ready yet; ``vgd deploy`` waits for what it reports next.

        Args:
            text: What it waits for, such as ``connecting to HOST``.
        """

    def report_ready(self) -> None:
        """Report that this node works, or works again."""

    def report_fault(self, cause: str) -> None:
        """Report that this node does not work. Its deployment is degraded until `report_ready`.

        Nothing is logged or shown next to the node. If a node calls none of these three methods, a
        red status or an error at startup counts as a fault.
        """

    def obstacle(self, is_end: Callable[[Mapping[str, Any]], bool]) -> Fault | None:
        """Return the fault of a skipped node that blocks this node's messages, if there is one.

        Args:
            is_end: Returns whether a node's entry is a destination of the messages.
        """
