"""When is everything handled that came of some messages? Marks that pass the queue tell.

The queue is first in, first out. So all that the handlers of one *generation* of messages send
stands behind that generation, and two marks around it pass one hop at a time:

    front m1 m2 back …            the messages that are asked about, between their marks
    … front' c1 c2 back'          what came of them: the front mark queues itself when handled,
                                  the back mark when it finds something behind the front mark

When the back mark finds nothing there, nothing is left. Only what comes between the marks is waited
for: other messages, even such that go round in a circle for ever, stand outside of them. (What a
task or a timer sends in the middle of a generation gets between them; it makes the answer late,
never early.) Marks of others are no messages: two barriers would else wait for each other.

Asynchronous handlers that took one of these messages count while they run, and so does what is
queued when the last of them ends. That cannot be told from other messages, so there a message that
passed more hops than the run has nodes goes in a circle, and is not waited for. The handlers that
began meanwhile may have got their results already, and are waited for in turn: for as many rounds
as there are nodes among them, so that steady traffic does not keep a barrier open.

A barrier only observes that work has ended. Whether a source may be acknowledged is decided by
`custody`, which knows of cancelled tasks, and of the messages that nodes hold (delay, join).
"""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import Callable, Hashable
from typing import Protocol

from vgd_kernel.engine.activity import Activity
from vgd_kernel.engine.clock import Clock
from vgd_kernel.engine.scheduler import Scheduler

logger = logging.getLogger(__name__)

LIMIT_S = 30.0
"""A barrier whose messages are still in the queue after this time, as in a loop, is abandoned."""

MANY_HOPS = 10_000
"""Fewer hops than this are slow nodes, and not a loop."""


class AfterHandled(Protocol):
    """See `Barriers.after`."""

    def __call__(
        self,
        call: Callable[[], None],
        send: Callable[[], None] | None = None,
        *,
        limit_s: float = LIMIT_S,
    ) -> None:
        """Call when messages, and all that came of them, are handled."""


class _Barrier:
    """One question; ``call`` is None when it is answered."""

    __slots__ = ("begun", "call", "due_s", "first", "hops", "owners", "rounds", "steps", "tasks")

    def __init__(self, call: Callable[[], None], due_s: float, begun: int, hops: int) -> None:
        self.call: Callable[[], None] | None = call
        self.due_s = due_s
        self.begun = self.first = begun
        self.hops = hops
        self.steps = self.rounds = 0
        self.owners: set[Hashable] = set()
        self.tasks: set[asyncio.Future[None]] = set()


class Barriers:
    """The barriers of a run.

    Attributes:
        passed: How many marks were taken from the queue; they are no messages.
    """

    def __init__(
        self, scheduler: Scheduler, activity: Activity, clock: Clock, count_nodes: Callable[[], int]
    ) -> None:
        """Pass the queue of a scheduler; ``count_nodes`` says how many hops a path may have."""
        self.passed = 0
        self._scheduler = scheduler
        self._activity = activity
        self._clock = clock
        self._count_nodes = count_nodes
        self._fronts, self._backs = scheduler.inbox(), scheduler.inbox()
        self._fronts.bind(self._front)
        self._backs.bind(self._back)
        self._marks = (self._fronts.target, self._backs.target)

    def after(
        self,
        call: Callable[[], None],
        send: Callable[[], None] | None = None,
        *,
        limit_s: float = LIMIT_S,
    ) -> None:
        """Call when messages, and all that came of them, are handled.

        Args:
            call: Called once, on the loop; never when the run stops or the barrier is abandoned.
            send: Queues the messages, at once; all that is queued now is meant when absent.
            limit_s: How long messages are followed through the queue.
        """
        due_s = self._clock.now() + limit_s
        if send is None:
            self._follow(call, due_s)
            return
        barrier = _Barrier(call, due_s, self._activity.begun, sys.maxsize)
        self._fronts.deliver(barrier)
        try:
            send()
        finally:
            self._backs.deliver(barrier)

    def _follow(self, call: Callable[[], None], due_s: float) -> _Barrier:
        """Wait for what is queued now; no mark stands in front of it."""
        hops = 2 * self._count_nodes() + 1  # a node may queue a call to itself (`ctx.soon`)
        barrier = _Barrier(call, due_s, self._activity.begun, hops)
        self._backs.deliver(barrier)
        self._fronts.deliver(barrier)
        return barrier

    def _front(self, barrier: _Barrier) -> None:
        self.passed += 1
        if barrier.call is not None:
            barrier.begun = self._activity.begun
            self._fronts.deliver(barrier)

    def _back(self, barrier: _Barrier) -> None:
        self.passed += 1
        if self._activity.begun != barrier.begun:
            tasks = self._activity.working_since(barrier.begun)
            barrier.tasks |= tasks
            barrier.owners |= self._activity.owners_of(tasks)
        barrier.hops -= 1
        if barrier.hops and self._has_followers(barrier):
            barrier.steps += 1
            if barrier.steps > MANY_HOPS and self._clock.now() > barrier.due_s:
                barrier.call = None
            else:
                self._backs.deliver(barrier)
            return
        call, barrier.call = barrier.call, None
        assert call is not None, "a barrier has one back mark, and this was its last"
        if barrier.tasks:
            self._wait(barrier, call)
        else:
            _answer(call)

    def _has_followers(self, barrier: _Barrier) -> bool:
        """Tell whether a message stands behind the front mark."""
        for target, item in self._scheduler.newest():
            if item is barrier:
                return False
            if target not in self._marks:
                return True
        raise AssertionError("the front mark stands behind the back mark that is handled")

    def _wait(self, barrier: _Barrier, call: Callable[[], None]) -> None:
        """Wait until the tasks of a barrier have ended, and for what they queued or began."""
        left = len(barrier.tasks)

        def ended(task: asyncio.Future[None]) -> None:
            nonlocal left
            left -= 1
            if left == 0:
                later = self._activity.working_since(barrier.first)
                following = self._follow(call, barrier.due_s)
                following.rounds = barrier.rounds + 1
                following.owners = barrier.owners | self._activity.owners_of(later)
                if following.rounds < len(following.owners):
                    following.tasks = later

        for task in barrier.tasks:
            task.add_done_callback(ended)


def _answer(call: Callable[[], None]) -> None:
    try:
        call()
    except Exception:
        logger.exception("A callback failed after messages were handled")
