"""Queue barriers, which detect when messages and everything they caused have been handled.

The queue is FIFO, so everything that one *generation* of messages sends is queued behind that
generation. Two markers around it advance one hop at a time:

    front m1 m2 back …            the tracked messages, between their markers
    … front' c1 c2 back'          their results: the front marker always requeues itself, and
                                  the back marker does if anything is behind the front marker

The barrier completes when the back marker finds nothing there. Messages outside the markers are
ignored, even if they loop forever. (A message that a task or timer sends in the middle of a
generation lands between them, which delays completion but never makes it early.) Markers of other
barriers do not count as messages, or two barriers would wait for each other.

Asynchronous handlers that took a tracked message are awaited, and so is whatever is queued when the
last of them finishes. Those entries cannot be distinguished from unrelated ones, so a message that
makes more hops than the run has nodes is assumed to loop and is ignored. Handlers started in the
meantime may already have received results, and are awaited too, for at most one round per node
among them, so that steady traffic cannot hold a barrier open. Barriers that would follow the same
entries become one, or the markers of a burst would keep the queue, and so themselves, busy.

A barrier only observes that work has finished. `custody` decides whether a source may be
acknowledged, because it knows about canceled tasks and messages that nodes hold (delay, join).
"""

import asyncio
import logging
import sys
from collections.abc import Callable, Hashable
from typing import Protocol

from vgd_kernel.engine.scheduling.activity import Activity
from vgd_kernel.engine.scheduling.clock import Clock
from vgd_kernel.engine.scheduling.scheduler import Scheduler

logger = logging.getLogger(__name__)

LIMIT_S = 30.0
"""A barrier whose messages are still in the queue after this time, as in a loop, is abandoned."""

MANY_HOPS = 10_000
"""With fewer hops than this, a delay is attributed to slow nodes rather than a loop."""

_Calls = list[Callable[[], None]]


class AfterHandled(Protocol):
    """See `Barriers.after`."""

    def __call__(
        self,
        call: Callable[[], None],
        send: Callable[[], None] | None = None,
        *,
        limit_s: float = LIMIT_S,
    ) -> None:
        """Call back once messages and everything they caused have been handled."""


class _Barrier:
    """One barrier; ``calls`` is empty once it has completed or been abandoned."""

    __slots__ = ("begun", "calls", "due_s", "first", "hops", "owners", "rounds", "steps", "tasks")

    def __init__(self, calls: _Calls, due_s: float, begun: int, hops: int) -> None:
        self.calls = calls
        self.due_s = due_s
        self.begun = self.first = begun
        self.hops = hops
        self.steps = self.rounds = 0
        self.owners: set[Hashable] = set()
        self.tasks: set[asyncio.Future[None]] = set()

    def includes(self, other: _Barrier) -> bool:
        """Return whether its next round waits for everything that another barrier's would."""
        is_alike = self.rounds == other.rounds and self.owners == other.owners
        return is_alike and self.first <= other.first


class Barriers:
    """The barriers of a run.

    Attributes:
        passed: The number of markers taken from the queue, which do not count as messages.
    """

    def __init__(
        self, scheduler: Scheduler, activity: Activity, clock: Clock, count_nodes: Callable[[], int]
    ) -> None:
        """``count_nodes`` returns the number of nodes, which bounds the hops of a path."""
        self.passed = 0
        self._scheduler = scheduler
        self._activity = activity
        self._clock = clock
        self._count_nodes = count_nodes
        self._fronts, self._backs = scheduler.inbox(), scheduler.inbox()
        self._fronts.bind(self._front)
        self._backs.bind(self._back)
        self._marks = (self._fronts.target, self._backs.target)
        self._joinable: _Barrier | None = None
        self._last_round: tuple[_Barrier, _Barrier] | None = None  # a barrier and its successor

    def after(
        self,
        call: Callable[[], None],
        send: Callable[[], None] | None = None,
        *,
        limit_s: float = LIMIT_S,
    ) -> None:
        """Call back once messages and everything they caused have been handled.

        Args:
            call: Called once, on the loop; never if the run stops or the barrier is abandoned.
            send: Queues the messages synchronously. Without it, the whole current queue is tracked.
            limit_s: How long messages are followed through the queue.
        """
        due_s = self._clock.now() + limit_s
        if send is None:
            self._follow([call], due_s)
            return
        barrier = _Barrier([call], due_s, self._activity.begun, sys.maxsize)
        self._fronts.deliver(barrier)
        try:
            send()
        finally:
            self._backs.deliver(barrier)

    def _follow(self, calls: _Calls, due_s: float) -> _Barrier:
        """Track everything that is queued now, with no marker in front of it."""
        hops = 2 * self._count_nodes() + 1  # a node may queue a call to itself (`ctx.soon`)
        barrier = _Barrier(calls, due_s, self._activity.begun, hops)
        self._backs.deliver(barrier)
        self._fronts.deliver(barrier)
        return barrier

    def _front(self, barrier: _Barrier) -> None:
        self.passed += 1
        if barrier.calls:
            barrier.begun = self._activity.begun
            self._fronts.deliver(barrier)

    def _back(self, barrier: _Barrier) -> None:
        self.passed += 1
        if barrier is self._joinable:
            self._joinable = None
        if self._last_round is not None and barrier is self._last_round[1]:
            self._last_round = None
        # Tasks that began between the two markers were started by the tracked messages.
        if self._activity.begun != barrier.begun:
            tasks = self._activity.working_since(barrier.begun)
            barrier.tasks |= tasks
            barrier.owners |= self._activity.owners_of(tasks)
        barrier.hops -= 1
        if barrier.hops and self._has_followers(barrier):
            barrier.steps += 1
            if barrier.steps > MANY_HOPS and self._clock.now() > barrier.due_s:
                barrier.calls = []
            else:
                self._backs.deliver(barrier)
            return
        calls, barrier.calls = barrier.calls, []
        assert calls, "a barrier has one back mark, and this was its last"
        if barrier.tasks:
            self._wait(barrier, calls)
        else:
            for call in calls:
                _answer(call)

    def _has_followers(self, barrier: _Barrier) -> bool:
        """Return whether a message is queued behind the front marker."""
        for target, item in self._scheduler.newest():
            if item is barrier:
                return False
            if target not in self._marks:
                return True
        raise AssertionError("the front mark stands behind the back mark that is handled")

    def _wait(self, barrier: _Barrier, calls: _Calls) -> None:
        """Wait for a barrier's tasks, and then for the work that they queued or started."""
        left = len(barrier.tasks)

        def ended(task: asyncio.Future[None]) -> None:
            nonlocal left
            left -= 1
            if left == 0:
                self._next_round(barrier, calls)

        for task in barrier.tasks:
            task.add_done_callback(ended)

    def _next_round(self, barrier: _Barrier, calls: _Calls) -> None:
        _, newest = next(self._scheduler.newest(), (None, None))
        if self._last_round is not None:
            leader, successor = self._last_round
            if newest is successor and leader.includes(barrier):
                # Otherwise each message of a backlog would wait for the tasks of all the others.
                successor.calls += calls
                return
        later = self._activity.working_since(barrier.first)
        rounds, owners = barrier.rounds + 1, barrier.owners | self._activity.owners_of(later)
        # One round for each node is enough, and steady traffic cannot add more.
        awaits_later = rounds < len(owners)
        # A barrier at the very end of the queue follows the same entries, so this one can join it.
        other = self._joinable if newest is self._joinable else None
        if other is not None and other.owners == owners and not awaits_later:
            other.calls += calls
            other.rounds = min(other.rounds, rounds)
            return
        following = self._follow(calls, barrier.due_s)
        following.rounds, following.owners = rounds, owners
        self._last_round = barrier, following
        if awaits_later:
            following.tasks = later
        else:
            self._joinable = following


def _answer(call: Callable[[], None]) -> None:
    try:
        call()
    except Exception:
        logger.exception("A callback failed after messages were handled")
