"""The sending end of a wire, as a pure state machine: no socket, no clock, no disk.

    away --Connected--> opening --Welcome--> open        any --Disconnected--> away
                        any --Refuse--> refused --Connected--> opening

Messages are numbered from 1 and appended to a log, where they stay until the receiver acknowledges
them. They are sent while they are written. Only part of the queue is also in memory:

    [ settled | sent, not acknowledged | read ahead | only in the log | unwritten ]

* A message is *safe*, and its source may be acknowledged, when it is in the log or settled.
* A write costs a flash card two or more blocks, however small the message is. So when a few
  messages enter an idle wire, their write is *deferred*, and skipped if the receiver acknowledges
  them first. Their source waits meanwhile, because they are not safe yet.
* At most `Bounds.window_bytes` are in flight. A receiver that needs a snapshot before it can
  acknowledge takes one immediately, so the window does not wait for the usual interval.
* When the log has reached `Bounds.disk_bytes`, the flow's overflow policy applies. With ``wait``,
  and when the disk is full, new messages stay unwritten and the flow's sources wait. If sources
  that cannot wait bring more than `Bounds.overflow_bytes`, the newest messages are lost.
* In a cycle of workers, each would wait for room in the next one's log. So the log of a looped wire
  keeps accepting messages while the sources wait, up to twice its limit.
* A new connection starts with Open and Welcome. The same receiver reports what it has received and
  gets the rest; a restarted one (a new *life*) gets everything that was not acknowledged.
* A receiver that restarts without having sent Leave has crashed, and an in-flight message may be
  the cause. Those messages are resent one group at a time, and each further crash shrinks the
  groups, down to single messages. A message that was alone in flight at the last of `Bounds.tries`
  crashes goes to the dead-letter queue. A sender on the receiver's worker crashes with it, and
  detects that from its log (`recover`).

The outlet cannot know whether a receiver crashed for another reason. So it blames a message only if
the receiver crashed every time, the last time with no other message in flight.
"""

import math
from collections import deque
from dataclasses import dataclass
from itertools import pairwise
from typing import Literal, assert_never

from vgd_kernel.features.deployments.wires.frames import Ack, Leave, Refuse, Welcome
from vgd_kernel.features.deployments.wires.outlet_events import (
    Backpressure,
    Batch,
    Begin,
    Bounds,
    Connected,
    Deferral,
    Disconnected,
    Effect,
    Enqueued,
    Event,
    Loss,
    Overdue,
    Rejection,
    Retry,
    Secured,
    Send,
    SettledUpTo,
    Sync,
    Synced,
)
from vgd_kernel.model.document.queue_limits import QueuePolicy
from vgd_kernel.services.message_serialization import Parcel

READ_AHEAD = 4
"""The read-ahead buffer, in multiples of `Bounds.group_bytes`."""

MAX_DEFERRED = 8
"""More messages are written at once, so that an MQTT broker's window of 20 never fills up."""

_EMPTY = Synced(0, 0, 0)


@dataclass(frozen=True, slots=True)
class _Suspects:
    """The messages up to ``last`` were in flight in a crash; ``group`` 0 marks the culprit."""

    last: int
    deaths: int
    group: int


class _Queue:
    """A queue of batches that tracks its total size."""

    __slots__ = ("batches", "bytes")

    def __init__(self) -> None:
        self.batches: deque[Batch] = deque()
        self.bytes = 0

    def append(self, batch: Batch) -> None:
        self.batches.append(batch)
        self.bytes += batch.bytes

    def drop(self, upto: int) -> None:
        """Forget the messages up to a number."""
        batches = self.batches
        while batches and batches[0].first <= upto:
            batch = batches.popleft()
            self.bytes -= batch.bytes
            if batch.last > upto:
                batches.appendleft(batch.part(upto + 1, batch.last))
                self.bytes += batches[0].bytes

    def head(self, last: int, size_bytes: int) -> Batch:
        """Return the oldest messages as one batch, up to a number and about a size."""
        batches = iter(self.batches)
        head = next(batches).part(0, last)
        parcels, total = list(head.parcels), head.bytes
        for batch in batches:
            if batch.first > last or not batch.parcels or total + batch.bytes > size_bytes:
                break
            part = batch.part(0, last)
            parcels += part.parcels
            total += part.bytes
        return Batch(head.first, head.first + len(parcels) - 1, total, parcels)


class Outlet:
    """The sending end of one lane of a wire.

    Attributes:
        last: The number of the last message that it accepted.
        settled: All messages up to this number are acknowledged or dropped.
        safe: All messages up to this number are in the log or settled.
        policy: The overflow policy for a log at its limit.
        is_looped: The wire is part of a cycle of workers.
        full: The flow's sources must wait.
        error: Why the log has failed; empty if it works.
    """

    def __init__(self, bounds: Bounds, policy: QueuePolicy, log: Synced = _EMPTY) -> None:
        self.last = self.safe = log.stored
        self.settled = log.released
        self.policy = policy
        self.is_looped = self.full = False
        self.error = ""
        self._bounds = bounds
        self._state: Literal["away", "opening", "open", "refused"] = "away"
        self._attempt = 0
        self._life = ""
        self._left = False
        self._log = log
        self._sync: Sync | None = None  # in progress
        self._may_write = self._may_read = True  # False from a failure until `Retry`
        self._is_deferring = False
        self._loaded = self.settled  # the last message that is sent or read ahead
        self._sent, self._waiting, self._unwritten = _Queue(), _Queue(), _Queue()
        self._suspects: list[_Suspects] = []  # the narrowest last

    @property
    def count(self) -> int:
        """How many messages are not acknowledged."""
        return self.last - self.settled

    @property
    def is_open(self) -> bool:
        """Whether a receiver takes messages."""
        return self._state == "open"

    @property
    def is_at_limit(self) -> bool:
        return self._log.size_bytes >= self._bounds.disk_bytes

    @property
    def obstacle(self) -> str:
        """Why the log takes no messages; empty when it does."""
        if self.error and self.count:
            return f"the log is unusable ({self.error}). Free some space on the worker's disk."
        if self.is_at_limit:
            return (
                f"the log has reached its limit of {self._bounds.disk_bytes:,} bytes. Restart the "
                "receiving worker, or make it faster."
            )
        return ""

    def handle(self, event: Event) -> list[Effect]:
        effects: list[Effect] = []
        settled, wants_deferral = self.settled, self._is_deferring
        match event:
            case Enqueued():
                wants_deferral |= event.may_defer and not self.count
                self._take(event.parcels, effects)
            case Overdue():
                wants_deferral = False
            case Ack():
                self._settle(min(event.upto, self.last))
            case Synced():
                self._note_synced(event, effects)
            case Retry():
                self._may_write = self._may_read = True
            case Connected():
                self._state = "opening"
                self._attempt += 1
                effects.append(Begin(self._attempt))
            case Disconnected():
                self._state = "away"
            case Welcome():
                if event.attempt == self._attempt:
                    self._resume(event)
            case Refuse():
                self._state = "refused"
                self._rewind(self.settled)
                effects.append(Rejection(event.reason))
            case Leave():
                if event.life == self._life:
                    self._left = True
                    self._state = "opening"
            case _:
                assert_never(event)
        self._pump(effects)
        if (wants_deferral and self._can_defer()) != self._is_deferring:
            self._is_deferring = not self._is_deferring
            effects.append(Deferral(self._is_deferring))
        self._use_log(effects)
        self._report(settled, effects)
        return effects

    def peek(self, count: int) -> Batch | None:
        """Return some of the oldest messages, for a reader that takes the receiver's place.

        An `Ack` removes them. The result is None while they are not in memory; `Retry` reads them.
        """
        self._rewind(self.settled)
        if not self._waiting.batches or not self._waiting.batches[0].parcels:
            return None
        return self._waiting.head(self.settled + count, self._bounds.group_bytes)

    def in_flight(self) -> tuple[int, int, int]:
        """Return `settled`, the number of the last message in flight, and their crash count."""
        deaths = self._suspects[-1].deaths if self._suspects else 0
        return self.settled, self._sent.batches[-1].last if self._sent.batches else 0, deaths

    def recover(self, settled: int, last: int, deaths: int) -> None:
        """Restore the `in_flight` of a crashed process that was its own receiver."""
        self._settle(min(settled, self.last))
        if self.settled < min(last, self.last):
            self._suspect(min(last, self.last), deaths)

    def last_sync(self) -> Sync:
        """Return what remains to be written when the process ends."""
        return Sync(self.settled, tuple(self._unwritten.batches))

    def check(self) -> None:
        """Assert that the counters match the queues."""
        in_memory = [*self._sent.batches, *self._waiting.batches]
        assert all(a.last + 1 == b.first for a, b in pairwise(in_memory)), "no gaps"
        assert self._loaded == (in_memory[-1].last if in_memory else self.settled)
        assert self.settled <= self._loaded <= self.last
        for line in (self._sent, self._waiting, self._unwritten):
            assert line.bytes == sum(batch.bytes for batch in line.batches)

    # the queue

    def _take(self, parcels: list[Parcel], effects: list[Effect]) -> None:
        if self._is_overflowing():
            by_policy = self.policy in ("drop-newest", "drop-oldest")
            effects.append(Loss((), len(parcels), self.obstacle, wanted=by_policy))
            return
        batch = Batch.of(self.last + 1, parcels)
        if batch.bytes > 2 * self._bounds.group_bytes and len(parcels) > 1:
            middle = len(parcels) // 2
            self._take(parcels[:middle], effects)
            self._take(parcels[middle:], effects)
            return
        if self._loaded == self.last and self._wants_more():
            self._load(batch)
        self._unwritten.append(batch)
        self.last = batch.last
        if self.policy == "fail" and self.is_at_limit:
            text = f"{self.obstacle} They are dropped according to the tab's vgd.queue policy."
            effects.append(Loss((), self.count, text))
            self._settle(self.last)
            self._log = Synced(self._log.stored, self._log.released, 0)

    def _is_overflowing(self) -> bool:
        """Return whether new messages have no room."""
        bounds, unwritten = self._bounds, self._unwritten.bytes
        if self.error:
            return unwritten > bounds.overflow_bytes
        if self.policy == "drop-newest":
            return self.is_at_limit
        if self.policy != "wait":
            return False
        if self.is_looped:
            return self._log.size_bytes >= 2 * bounds.disk_bytes
        return self.is_at_limit and unwritten > bounds.overflow_bytes

    def _wants_more(self) -> bool:
        return self._waiting.bytes < READ_AHEAD * self._bounds.group_bytes

    def _load(self, batch: Batch) -> None:
        """Queue those messages of a batch that are next to be sent."""
        if batch.first <= self._loaded + 1 <= batch.last:
            self._waiting.append(batch.part(self._loaded + 1, batch.last))
            self._loaded = batch.last

    def _settle(self, upto: int) -> None:
        if upto > self.settled:
            self.settled, self._loaded = upto, max(upto, self._loaded)
            for line in (self._sent, self._waiting, self._unwritten):
                line.drop(upto)
            if self._suspects:
                self._suspects = [each for each in self._suspects if each.last > upto]

    # the log

    def _can_defer(self) -> bool:
        """Return whether the receiver may soon acknowledge all that is not written."""
        if self.is_looped:  # that receiver may be waiting for this worker
            return False
        if self.error:  # only a write shows that the log works again
            return False
        is_small = self._unwritten.bytes <= self._bounds.group_bytes
        return self.is_open and 0 < self.count <= MAX_DEFERRED and is_small

    def _use_log(self, effects: list[Effect]) -> None:
        """Request a `Sync` that writes new messages, releases settled ones, and reads ahead."""
        if self._sync is not None:
            return
        bounds, log = self._bounds, self._log
        batches: list[Batch] = []
        is_trimming = self.policy == "drop-oldest" and self.is_at_limit
        if self._may_write and not self._is_deferring:
            is_limited = self.policy == "wait" and not self.is_looped
            room = bounds.disk_bytes - log.size_bytes if is_limited else math.inf
            room = min(room, bounds.memory_bytes)
            for batch in self._unwritten.batches:
                if room <= 0:
                    break
                batches.append(batch)
                room -= batch.bytes
        is_needed = self._loaded < log.stored and self._wants_more()
        fetch_after = self._loaded if is_needed and self._may_read else None
        if batches or is_trimming or fetch_after is not None or self.settled > log.released:
            trim_bytes = bounds.disk_bytes * 9 // 10 if is_trimming else None
            self._sync = Sync(self.settled, batches, fetch_after, trim_bytes)
            effects.append(self._sync)

    def _note_synced(self, synced: Synced, effects: list[Effect]) -> None:
        sync, self._sync = self._sync, None
        assert sync is not None, "the log only answers"
        self._log = Synced(synced.stored, synced.released, synced.size_bytes)
        if synced.error:
            self._may_write = False
            self._may_read = sync.fetch_after is None or bool(synced.fetched)
        if synced.error or sync.batches or (synced.fetched and not self._unwritten.batches):
            self.error = synced.error
        self._unwritten.drop(synced.stored)
        if synced.released > self.settled:
            effects.append(Loss((), synced.released - self.settled, _DROPPED_OLDEST, wanted=True))
            self._settle(synced.released)
        for batch in synced.fetched:
            self._load(batch)

    # the receiver

    def _resume(self, welcome: Welcome) -> None:
        """Resend the messages that the receiver has not received."""
        self._state = "open"
        taken = welcome.taken if welcome.life == self._life else 0
        # Leave can get lost, so the part of a life before its colon changes only with a crash
        is_new = self._life.partition(":")[0] not in ("", welcome.life.partition(":")[0])
        if is_new and self._sent.batches and not self._left:
            self._suspect(*self.in_flight()[1:])
        self._life, self._left = welcome.life, False
        self._rewind(taken)

    def _rewind(self, taken: int) -> None:
        """Requeue the sent messages after a number."""
        while self._sent.batches and self._sent.batches[-1].last > taken:
            batch = self._sent.batches.pop()
            self._sent.bytes -= batch.bytes
            self._waiting.batches.appendleft(batch)
            self._waiting.bytes += batch.bytes

    def _suspect(self, last: int, deaths_before: int) -> None:
        """Record that the receiver crashed with the messages up to a number in flight."""
        tries, count = self._bounds.tries, last - self.settled
        deaths = deaths_before + 1
        group = math.ceil(count ** (max(0, tries - 1 - deaths) / (tries - 1)))
        is_culprit = count == 1 and deaths >= tries
        self._suspects.append(_Suspects(last, deaths, 0 if is_culprit else group))

    def _pump(self, effects: list[Effect]) -> None:
        """Send as much as the window allows."""
        while self._waiting.batches or self._load_unwritten():
            head, last = self._waiting.batches[0], self.last
            suspects = self._suspects[-1] if self._suspects else None
            if self._sent.batches and (suspects or not head.parcels):
                return
            if not head.parcels or (suspects and not suspects.group):
                self._give_up(head, suspects, effects)
                continue
            if not self.is_open or self._sent.bytes > self._bounds.window_bytes:
                return
            if suspects:
                last = min(suspects.last, head.first + suspects.group - 1)
            batch = self._waiting.head(last, self._bounds.group_bytes)
            self._waiting.drop(batch.last)
            self._sent.append(batch)
            effects.append(Send(batch))

    def _load_unwritten(self) -> bool:
        """Queue messages that the log does not have yet, if it is their turn."""
        batches = self._unwritten.batches
        if self._loaded < self.last and batches and batches[0].first <= self._loaded + 1:
            for batch in batches:
                self._load(batch)
                if not self._wants_more():
                    break
        return bool(self._waiting.batches)

    def _give_up(self, head: Batch, suspects: _Suspects | None, effects: list[Effect]) -> None:
        """Settle the next message as poison, or the next batch as lost from the log."""
        if head.parcels and suspects:
            text = (
                f"the receiving worker crashed {suspects.deaths} times while processing it, so it "
                "was moved to the dead-letter queue. Check the worker's log and the message."
            )
            effects.append(Loss(head.parcels[:1], 1, text, is_poison=True))
            self._settle(head.first)
        else:
            effects.append(Loss((), head.count, _DAMAGED))
            self._settle(head.last)

    def _report(self, settled_before: int, effects: list[Effect]) -> None:
        """Emit the effects that report progress and backpressure to the flow."""
        if self.settled > settled_before:
            effects.append(SettledUpTo(self.settled))
        safe = max(self.settled, self._log.stored)
        if safe > self.safe:
            self.safe = safe
            effects.append(Secured(safe))
        bounds = self._bounds
        memory = bounds.memory_bytes // 2 if self.full else bounds.memory_bytes
        disk = bounds.disk_bytes * 9 // 10 if self.full else bounds.disk_bytes
        is_over = self._unwritten.bytes > memory or self._log.size_bytes >= disk
        full = self.policy == "wait" and is_over
        if full != self.full:
            self.full = full
            effects.append(Backpressure(full))


_DAMAGED = "the log is corrupt where they were stored. Check the worker's disk."
_DROPPED_OLDEST = "the log has reached its size limit, and the tab's policy drops the oldest."
