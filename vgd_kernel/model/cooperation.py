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
from vgd_kernel.model.people import GoOn, People, Question
from vgd_kernel.model.pieces import Follower, Pieces


class Places(Protocol):
    """A limit on what is asked of one provider at once; ``async with`` takes a place, in turn."""

    def pause(self, delay_s: float) -> None:
        """Let nobody in for so long, as a provider asks by ``Retry-After``."""

    async def __aenter__(self) -> None:
        """Wait for a place."""

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Give the place back."""


class Cooperation(Protocol):
    """See the module."""

    def parallel(
        self, work: Callable[[Message], Awaitable[Any]], *, at_once: int, in_order: bool = True
    ) -> Callable[[Message], Awaitable[None]]:
        """Return a handler that works on several messages side by side.

        While many more wait than are worked on, the sources of the flow wait too.

        Args:
            work: Returns what to send, in the shapes of ``ctx.emit``; what it raises goes to the
                catch nodes.
            at_once: Most messages that are worked on at the same time.
            in_order: Results and errors leave in the order of their messages; else as they come.
        """

    def cancel(self, msgid: str) -> bool:
        """Give up a message wherever `parallel` handlers of the run have it; tell if any had.

        Nothing is sent for it and no error is raised; the other messages go on. Questions to
        people about it are closed.
        """

    def places(self, size: int) -> Places:
        """Return a new limit; a config node shares it among the nodes that use its provider."""

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Begin the answer to a message as a stream; see `vgd_kernel.model.pieces`.

        Args:
            msg: The message that is answered.
            send: The pieces leave by port 0; without it only those who `follow` hear them.
        """

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Hear every stream that nodes of this run write for a message; return what ends that."""

    def share(self, thing: object) -> None:
        """Let other nodes use something, such as a client, until this node stops.

        Config nodes start before their users and stop after them.
        """

    def shared(self, node: str) -> Any:
        """Return what a node shares now, None when it shares nothing or does not run."""

    def offer(self, name: str, answer: Callable[..., Any], *, reads: bool = False) -> None:
        """Answer a question of people, from the canvas or by ``run.ask``, until this node stops.

        Args:
            name: Of the question.
            answer: Takes its arguments by name; returns JSON data, or an awaitable of it.
            reads: It changes nothing, so those who may only watch a deployment may ask it.
        """

    def people(self, go_on: GoOn, *, on_change: Callable[[int], None] | None = None) -> People:
        """Return what asks people for this node; once, in ``start``. See `vgd_kernel.model.people`.

        Args:
            go_on: Called with each answer, also to questions of before a restart.
            on_change: Called with the number of open questions, for a status.
        """

    def open_questions(self) -> list[Question]:
        """Return what all nodes of the run wait for, oldest first."""

    async def answer_question(self, id: str, answer: Any) -> None:
        """Answer a question of any node of the run; return when the answer is kept.

        Raises:
            UnknownQuestionError: It is not open.
            FlowError: It does not take this answer.
        """

    async def persist(self, *keys: str) -> None:
        """Keep these keys of ``ctx.state`` now, or that they are gone, not only at the next look.

        Returns at once in a run whose state is not kept.
        """

    def report_starting(self, text: str) -> None:
        """Report that this node is not ready yet; ``vgd deploy`` waits for what it reports next.

        Args:
            text: What it waits for, such as ``connecting to HOST``.
        """

    def report_ready(self) -> None:
        """Report that this node works, or works again."""

    def report_fault(self, cause: str) -> None:
        """Report that this node does not work; its deployment is degraded until `report_ready`.

        Nothing is logged or shown beside the node. Of a node that calls none of these three, a red
        status or an error at the start is taken as a fault.
        """

    def obstacle(self, is_end: Callable[[Mapping[str, Any]], bool]) -> Fault | None:
        """Return a left-out node that keeps this node's messages from arriving, else None.

        Args:
            is_end: Tells by the entry of a node whether the messages are meant for it.
        """
