"""Captures a run's messages for the data panel and run history, within a CPU time budget.

The data panel's store retains the latest messages (`retention`), and run history's the first ones.
A store gets a message when it is sent, before another node can change it.

The first messages of every port are always passed on. After those, a port stays tapped while the
budget lasts and no burst is passing. Then it is *paused*, which restores its unobserved code. It
resumes for the last messages of a burst (`engine.scheduling.burst_end`). While a canvas is
attached, the budget grows by `TIME_SHARE` and paused ports are sampled; without a canvas it does
not grow, so a long run pays nothing.
"""

import asyncio
import logging
import time
from collections.abc import Sequence
from typing import Any, Protocol

from vgd_kernel.engine import Run
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.scheduling.burst_end import TAIL
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.telemetry.events import Event

logger = logging.getLogger(__name__)

BUDGET_S = 0.05
"""The CPU time budget that a run starts with."""

OVERDRAFT_S = 0.02
"""The amount by which copying the ends of bursts may exceed the budget."""

TIME_SHARE = 0.003
SAMPLE_EVERY_S = 0.5

NO_WIRE = -1
"""The pseudo port number for messages that a node receives without a wire."""

_FIRST_MESSAGES = 20
_FIRST_TOTAL = 2_000
_SLOW_COPY_S = 0.001
_BURST = 2_000
"""A queue longer than this indicates a burst."""


class MessageStore(Protocol):
    """Holds the messages, errors and events that a `Recorder` passes on.

    Attributes:
        is_shown: A user watches the latest messages, so the ends of bursts matter.
    """

    is_shown: bool
    wants_debug: bool

    def accept(self, tap: Tap, /) -> bool:
        """Return whether to attach a new tap. A node that starts is offered `NO_WIRE` first."""

    def needs_all(self, node: str, /) -> bool:
        """Return whether a node's ports stay tapped whatever the budget says."""

    def keep(self, tap: Tap, msgs: Sequence[Message], /) -> None:
        """Copy messages that a port has just counted. Close the tap to get no more."""

    def failed(
        self, id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
    ) -> None:
        """Take a node's error."""

    def __call__(self, event: Event, /) -> None:
        """Take an event of the run."""


class Tap:
    """The `PortObserver` of one port.

    Attributes:
        node: None once the tap is closed.
        free: Messages that are passed on whatever the budget says.
    """

    __slots__ = ("_final", "_recorder", "free", "id", "is_paused", "is_shown", "node", "port")

    def __init__(self, recorder: Recorder, node: RunningNode, port: int, free: int) -> None:
        self._recorder, self.id, self.port, self.free = recorder, node.id, port, free
        self.node: RunningNode | None = node
        self.is_paused = False
        self.is_shown = recorder.store.is_shown
        self._final: tuple[int, Sequence[str]] = 0, ()

    def state(self) -> tuple[int, Sequence[str]]:
        """Return the number of messages, and the ids of the nodes that receive them."""
        node, port = self.node, self.port
        if node is None:
            return self._final
        if port == NO_WIRE:
            return node.extra - node.from_former_wires, (self.id,)
        if port >= len(node.plan.wires):
            return 0, ()
        if port < len(node.ports):
            return node.ports[port].sent, node.plan.wires[port]
        return (0 if node.ports else node.sent[port]), node.plan.wires[port]

    @property
    def needs_all(self) -> bool:
        return self._recorder.store.needs_all(self.id)

    def observe(self, *, is_on: bool) -> None:
        node, self.is_paused = self.node, not is_on
        if node is not None and self.port == NO_WIRE:
            node.on_given = self.sent if is_on else None
        elif node is not None and self.port < len(node.ports):
            node.ports[self.port].observe(self)

    def close(self) -> None:
        """Detach from the run, and freeze the counts."""
        node, self._final = self.node, self.state()
        if node is not None and 0 <= self.port < len(node.ports):
            node.ports[self.port].observe(self, is_attached=False)
        elif node is not None and self.port == NO_WIRE:
            node.on_given = None
        self.node = None

    def sent(self, msgs: Sequence[Message]) -> None:
        self._recorder.take(self, msgs)

    def streaming(self, msgs: Sequence[Message], entries: list[Any] | None) -> None:
        if self.is_shown:
            self._recorder.take_stream(self, msgs, entries)
        else:
            self.sent(msgs)


class Recorder:
    """Taps every port of a run until `stop`. Use it on the run's loop.

    Attributes:
        budget_s: The CPU time that the store may still use.
    """

    def __init__(self, run: Run, store: MessageStore) -> None:
        self._run, self.store = run, store
        self.budget_s = BUDGET_S
        self._taps: dict[str, dict[int, Tap]] = {}
        self._paused: set[Tap] = set()
        self._is_sampling = False
        self._timer: asyncio.TimerHandle | None = None
        self._unsubscribe = run.observe_nodes(self._connected, store.failed, store)

    def stop(self) -> None:
        """Detach from the run."""
        self._unsubscribe()
        if self._timer is not None:
            self._timer.cancel()
        for id in tuple(self._taps):
            self._close(id)

    def renew(self) -> None:
        """Restore the budget and resume all ports."""
        self.budget_s = BUDGET_S
        self._resume(1)

    def sample(self, *, is_on: bool) -> None:
        """Start or stop sampling the paused ports."""
        self._is_sampling = is_on
        if self._paused and self._timer is None:
            self._sample()

    def resume_for_burst_end(self) -> bool:
        """Resume the paused ports for the end of a burst, if the budget allows."""
        if self.budget_s > -OVERDRAFT_S:
            self._resume(4 * TAIL)
        return self.budget_s > -OVERDRAFT_S

    def _connected(self, node: RunningNode) -> None:
        """Tap a node that starts, or has new ports."""
        if any(tap.node is not node for tap in self._taps.get(node.id, {}).values()):
            self._close(node.id)
        taps = self._taps.setdefault(node.id, {})
        free = max(1, min(_FIRST_MESSAGES, _FIRST_TOTAL // self._run.node_count))
        for port in range(NO_WIRE, len(node.plan.wires)):
            if port not in taps and self.store.accept(tap := Tap(self, node, port, free)):
                taps[port] = tap
            if port in taps:
                taps[port].observe(is_on=True)

    def _close(self, id: str) -> None:
        for tap in self._taps.pop(id).values():
            tap.close()
            self._paused.discard(tap)

    def take(self, tap: Tap, msgs: Sequence[Message]) -> None:
        """Pass on messages that a port has just counted, and pause it if they cost too much."""
        if tap.node is None or not msgs:
            return
        began_s, needs_all = time.thread_time(), tap.needs_all
        last = msgs if self.budget_s > 0 or needs_all else msgs[-TAIL:]
        try:
            self.store.keep(tap, last)
        except Exception:  # a node must not fail because it is observed
            logger.exception("The output of a node could not be recorded.")
        spent_s = time.thread_time() - began_s
        self.budget_s -= spent_s
        tap.free -= len(last) + int(spent_s / _SLOW_COPY_S)
        if tap.free > 0 or needs_all:
            return
        burst_end = self._run.burst_end
        if burst_end.is_following or self.budget_s <= 0 or self._run.queued > _BURST:
            self._pause(tap)
            if not burst_end.is_following and self.budget_s > -OVERDRAFT_S:
                burst_end.follow()

    def take_stream(self, tap: Tap, msgs: Sequence[Message], entries: list[Any] | None) -> None:
        """Pass on a batch of a long stream; the last batch comes with its queue entries."""
        is_affordable = self.budget_s > -OVERDRAFT_S
        if entries is None and is_affordable:
            self._run.burst_end.expect()
        elif entries is not None and is_affordable:
            self._run.burst_end.enclose(entries)
        if tap not in self._paused:
            self.take(tap, msgs)
        elif entries is not None and is_affordable:
            self.take(tap, msgs[-TAIL:])

    def _pause(self, tap: Tap) -> None:
        tap.observe(is_on=False)
        self._paused.add(tap)
        if self._is_sampling and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(SAMPLE_EVERY_S, self._sample)

    def _resume(self, free: int) -> None:
        began_s = time.thread_time()
        for tap in self._paused:
            tap.free = free
            tap.observe(is_on=True)
        self._paused.clear()
        self.budget_s -= time.thread_time() - began_s

    def _sample(self) -> None:
        self._timer = None
        if not self._is_sampling:
            return
        if not self._run.queued:
            self._run.burst_end.forget()  # a stream that failed has no end
        self.budget_s = min(BUDGET_S, self.budget_s + TIME_SHARE * SAMPLE_EVERY_S)
        if self.budget_s > 0:
            self._resume(1)
        if self.budget_s < BUDGET_S:
            self._timer = asyncio.get_running_loop().call_later(SAMPLE_EVERY_S, self._sample)
