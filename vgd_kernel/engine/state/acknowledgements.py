"""At-least-once delivery: tracks messages from sources that expect an acknowledgement.

A source hands over messages with `Custody.accept`, and is acknowledged in order, after a
*checkpoint*. That is one consistent snapshot of

* the contexts and node states, and the messages that nodes hold (`Context.keep`),
* the *pending* messages: those in the queue, and those that nodes are working on,
* the *receipts*: what the sources have delivered, so that a redelivery is dropped.

A checkpoint begins when a barrier reports that messages are handled, or after `OVERDUE_S` if a node
is slow. It writes only what changed; a stateless flow that keeps up writes nothing.

Pending messages are redelivered, in order, when their node or the run restarts. A node's held
messages go to its successor. Messages that no node can take become *dead letters*. A message that
cannot be stored leaves a placeholder, so that the next run counts its loss. The inputs of a graph's
steps are neither stored nor redelivered, because the graph repeats an unfinished step itself.

A pending message can kill the process before any checkpoint. So after a crash the queue waits until
the crash counts are stored. If the next crash comes without progress, the messages are delivered
one at a time, each after a checkpoint that names it, so that the third blames the right one. In a
long backlog, later checkpoints name only a group, which takes one more crash. Wires deliver nothing
during this *replay*, because their senders would blame the crashes on their own messages.

Tracking is off until a source calls `enable`, and stays on after a restart from a checkpoint.
"""

import asyncio
import contextlib
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from itertools import count, takewhile
from typing import Any, Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.lineage import handling
from vgd_kernel.engine.delivery.running_node import Nodes, RunningNode
from vgd_kernel.engine.reporting.event_dispatch import Reports
from vgd_kernel.engine.scheduling.activity import Activity
from vgd_kernel.engine.scheduling.barrier import AfterHandled
from vgd_kernel.engine.scheduling.clock import Clock
from vgd_kernel.engine.scheduling.ports import Target
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.engine.scheduling.streams import MessageStream
from vgd_kernel.engine.scheduling.timers import QueuedCall
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message, clone
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.net.http import HttpResponse
from vgd_kernel.toolkit.runtime.buffering import Release, group_in, loss_in, message_in
from vgd_kernel.toolkit.telemetry.faults import Fault

PENDING, RECEIPTS, DEAD_LETTERS = ":pending", ":receipts", ":dead-letters"
"""Names of the run's own logs, beside those of the nodes."""

OVERDUE_S = 0.05
"""Messages that are not handled after this time are stored, so that their source can continue."""

MAX_IDS = 128
"""Ids of delivered messages that are remembered; a broker has 20 in flight by default."""

LOSS_SHOWN_S = 600.0
"""A run has a fault for this long after it has lost a message."""

_NO_ROOM = "the dead-letter queue is full. Fix the cause, then resend or delete its messages."
_UNSAVED = "they could not be stored before a restart. See the log for the messages and causes."

MAX_LOSSES_LOGGED = 20
"""Messages lost in one restart that the log names one by one."""

MAX_CRASHES = 3
"""A message that a node was working on at this many crashes in a row is a dead letter."""

REPLAY_GROUP = 64
"""Messages that get a checkpoint each after repeated crashes, and the size of the later groups."""

REPLAY_LIMIT_S = 30.0
"""Longest time for which messages are delivered one at a time after repeated crashes."""

REPLAY_HEAD_START_S = 1.0
"""Longest time for which wires then wait for the stored messages, whose nodes may be slow."""

SAVE_RETRY_S = 0.1


class Holdings(Protocol):
    """The items that nodes hold, and the logs of the last checkpoint; see `Contexts`."""

    holders: dict[str, tuple[Callable[[], Iterable[Any]], str]]
    logs: dict[str, list[Any]]

    def take_orphans(self) -> list[tuple[str, list[Any]]]:
        """Remove and return the logs that no started node has claimed."""

    def take_discarded(self) -> list[tuple[str, Message]]:
        """Remove and return the messages that waited in dropped states, each with its node."""


@dataclass(slots=True)
class _Ticket:
    """One call of `accept`; it counts as handled when ``barriers`` reaches 0."""

    acknowledge: Callable[[], None]
    accepted_s: float
    barriers: int = 1


class Custody:
    """The unacknowledged and pending messages of a run. Use it only on the run's loop.

    Attributes:
        is_on: A source expects acknowledgements.
        is_available: Sources may enable tracking; set by the code that starts the run.
        has_stable_ids: See `vgd_kernel.engine.delivery.part_ids`.
        on_stable_ids: Called when `has_stable_ids` or `is_on` becomes true.
        positions: The last message that each numbered source has delivered.
        ids: The latest message IDs from sources without sequence numbers.
        dead_letters: Records of failed messages, oldest first, until a server has stored them.
        lost: Failed messages for which `dead_letters` had no room, and those that the previous run
            could not store.
        has_stored_work: Pending messages were stored, so they may already be acknowledged.
        checkpoint: Schedules a checkpoint; None if the run's state is not persisted.
        save: Writes a checkpoint now, and returns whether it is durable; set with `checkpoint`.
        when_sent: Calls back once everything sent to other workers is durable.
        on_waiting: Called every `OVERDUE_S` while any message is unacknowledged.
        storage_failure: Returns a clause that says why checkpoints fail; empty if they do not.
        is_repeated: Returns whether a graph gives a node this unfinished message again.
        owner: Returns the node that a queued target belongs to.
        after_handled: Calls back once the queued messages and their results are handled.
        is_replaying: The messages that were pending at a crash are being delivered again.
        on_replayed: Called when that has ended.
        has_paused_queue: The queue is paused for the replay, and not by a debugger.
    """

    def __init__(
        self,
        holdings: Holdings,
        nodes: Nodes,
        queue: Scheduler,
        activity: Activity,
        reports: Reports,
        clock: Clock,
        owner: Callable[[Target], RunningNode | None],
        after_handled: AfterHandled,
    ) -> None:
        """Continue from the logs that the run's contexts were restored with."""
        self._holdings, self._nodes, self._queue = holdings, nodes, queue
        self._activity, self._reports, self._clock = activity, reports, clock
        self.owner, self.after_handled = owner, after_handled
        logs = holdings.logs
        receipts = next(iter(logs.pop(RECEIPTS, ())), None)
        self.is_on = self.has_stable_ids = receipts is not None
        self.is_available = False
        self.on_stable_ids: Callable[[], None] = lambda: None
        self.positions: dict[str, list[Any]] = receipts["positions"] if receipts else {}
        self.ids: dict[str, None] = dict.fromkeys(receipts["ids"] if receipts else ())
        self.dead_letters: deque[Any] = deque(logs.pop(DEAD_LETTERS, ()))
        self.checkpoint: Callable[[], None] | None = None
        self.save: Callable[[], Awaitable[bool]] | None = None
        self.when_sent: Callable[[Callable[[], None]], None] = lambda call: call()
        self.on_waiting: Callable[[], None] = lambda: None
        self.storage_failure: Callable[[], str] = str
        self.is_repeated: Callable[[str, Message], bool] | None = None
        self.is_replaying = self.has_paused_queue = False
        self.on_replayed: Callable[[], None] = lambda: None
        self._tickets: deque[_Ticket] = deque()
        self._timer: asyncio.TimerHandle | None = None
        self._numbers = count()
        self._in_flight: dict[int, tuple[str, Message, asyncio.Future[None] | None]] = {}
        self._backlogs: dict[str, Callable[[], Collection[Message]]] = {}
        self._unfinished: list[tuple[str, Message]] = []  # of restarting nodes
        self._parked: list[tuple[str, Message]] = []  # arrived during the restart
        self._last_held: Message | None = None
        self._crashes: dict[tuple[str, Any], int] = {}
        self._stopping: set[str] = set()
        self._removed: Collection[str] = ()
        self._after_restart: list[Callable[[], None]] = []
        self._has_stopped = False
        self.lost, self._lost_s = 0, 0.0
        self._losses: dict[str, int] = {}  # by cause
        self._unsaved = _take_placeholders(logs)
        self._restored = logs.pop(PENDING, ())
        self.has_stored_work = bool(self._restored)

    # sources

    def enable(self) -> None:
        """Track messages from now on, because a source expects acknowledgements."""
        if not self.is_on:
            self.is_on = self.has_stable_ids = True
            self.on_stable_ids()

    def use_stable_ids(self) -> None:
        if not self.has_stable_ids:
            self.has_stable_ids = True
            self.on_stable_ids()

    def accept(self, send: Callable[[], None], acknowledge: Callable[[], None]) -> None:
        """Queue messages with ``send``, and call ``acknowledge`` once they are safe."""
        if self._has_stopped:
            return
        if not self.is_on:
            self.enable()
        loop = asyncio.get_running_loop()
        ticket = _Ticket(acknowledge, loop.time(), 1 + bool(self._stopping))
        self._tickets.append(ticket)
        if self._timer is None and self.checkpoint is not None:
            self._timer = loop.call_later(OVERDUE_S, self._on_timer)
        self.after_handled(partial(self._pass, (ticket,)), send)

    def is_repeat(self, id: str) -> bool:
        """Return whether a message id was delivered recently, and remember it."""
        if id in self.ids or self._has_stopped:
            return True
        self.ids[id] = None
        if len(self.ids) > MAX_IDS:
            del self.ids[next(iter(self.ids))]
        return False

    def count_repeats(self, source: str, life: str, last: int, size: int) -> int:
        """Return how many messages of a numbered batch were delivered before, and remember it."""
        if self._has_stopped:
            return size
        known_life, known = self.positions.get(source, ("", 0))
        known = known if known_life == life else 0
        self.positions[source] = [life, max(last, known)]
        return max(0, min(size, size - (last - known)))

    def _pass(self, tickets: Iterable[_Ticket]) -> None:
        for ticket in tickets:
            ticket.barriers -= 1
        if self.checkpoint is None:
            self.acknowledge(self.count_handled())
        elif self._tickets and not self._tickets[0].barriers:
            # Once pending messages are stored, every checkpoint writes until one finds none. A flow
            # that has caught up gets there if the newest finish first; else the timer steps in.
            is_catching_up = self.has_stored_work and self._tickets[-1].barriers
            if not is_catching_up:
                self.checkpoint()

    def _on_timer(self) -> None:
        self._timer = None
        if self._tickets and self.checkpoint is not None and not self._has_stopped:
            self._timer = asyncio.get_running_loop().call_later(OVERDUE_S, self._on_timer)
            self.on_waiting()
            self.checkpoint()

    # checkpoints

    @property
    def unacknowledged(self) -> int:
        """The number of `accept` calls that are not yet acknowledged."""
        return len(self._tickets)

    def count_handled(self) -> int:
        """Return how many of the oldest calls of `accept` are handled."""
        return sum(1 for _ in takewhile(lambda ticket: not ticket.barriers, self._tickets))

    @property
    def is_overdue(self) -> bool:
        """Whether messages have waited for `OVERDUE_S` and are not handled."""
        slow = next((ticket for ticket in self._tickets if ticket.barriers), None)
        return slow is not None and asyncio.get_running_loop().time() - slow.accepted_s >= OVERDUE_S

    @property
    def hides_messages(self) -> bool:
        """Whether there may be messages that no barrier sees."""
        return self._has_stopped or self._may_hold

    @property
    def owes_messages(self) -> bool:
        """Whether pending messages may be ones that their source no longer has."""
        return self.has_stored_work or self._may_hold

    @property
    def _may_hold(self) -> bool:
        return bool(self._holdings.holders) or any(held() for held in self._backlogs.values())

    @property
    def is_busy(self) -> bool:
        """Whether the queue has entries."""
        return bool(self._queue.pending)

    @property
    def progress(self) -> int:
        """A number that grows whenever the run handles a message or a timer."""
        return self._queue.handled

    def acknowledge(self, number: int) -> None:
        """Acknowledge the oldest calls of `accept`."""
        for _ in range(number):
            self._tickets.popleft().acknowledge()

    def receipts(self) -> list[dict[str, Any]]:
        """Return the single item of the `RECEIPTS` log."""
        return [{"positions": self.positions, "ids": list(self.ids)}]

    def pending(self) -> tuple[list[dict[str, Any]], bool]:
        """Return the items of the `PENDING` log, and whether they cover all unfinished work."""
        queued = self._queue.waiting()
        is_complete = not any(isinstance(item, QueuedCall | MessageStream) for _, item in queued)
        pairs = [
            *self._unfinished,
            *((id, msg) for id, msg, _ in self._in_flight.values()),
            *((id, msg) for id, held in self._backlogs.items() for msg in held()),
            *self._parked,
            *self._messages(queued),
        ]
        crashes = self._crashes
        pieces = [
            {"node": id, "msg": msg, "crashes": crashes.get((id, _id_of(msg)), 0)}
            for id, msg in self._without_steps(pairs)
            if not _is_request(msg)
        ]
        if self._has_stopped:  # a clean stop must not count as a crash
            pieces = [piece | {"crashes": -1} for piece in pieces]
        return pieces, is_complete

    def _without_steps(self, pairs: list[tuple[str, Message]]) -> list[tuple[str, Message]]:
        if self.is_repeated is None:
            return pairs
        return [pair for pair in pairs if not self.is_repeated(*pair)]

    def count_by_node(self) -> Counter[str]:
        """Return how many pending messages each node has taken from the queue."""
        counts = Counter(id for id, _, _ in self._in_flight.values())
        counts.update({id: len(backlog()) for id, backlog in self._backlogs.items()})
        return counts

    def copies(self) -> set[int]:
        """Return the identities of the pending messages that are copies, and so never change."""
        return {id(msg) for _, msg, _ in self._in_flight.values()}

    def _messages(self, queued: Iterable[tuple[Target, Any]]) -> Iterator[tuple[str, Message]]:
        for target, item in queued:
            if isinstance(item, dict):
                if isinstance(target, _Parking):
                    yield target.node, item
                elif (node := self.owner(target)) is not None:
                    yield node.id, item

    # nodes

    def take(self, node: str, msg: Message) -> int:
        """Note that an asynchronous handler works on a message; return the key for `drop`."""
        key = next(self._numbers)
        self._in_flight[key] = node, clone(msg), None
        return key

    def drop(self, key: int) -> None:
        """Note that a message is no longer pending."""
        _, _, waiter = self._in_flight.pop(key, ("", None, None))
        if waiter is not None:
            waiter.cancel()

    def drop_after(self, key: int, task: asyncio.Future[None]) -> None:
        """Handle the end of a message's task; a canceled task does not count as success."""
        if not task.cancelled():
            self.drop(key)
        elif key in self._in_flight and not self.is_stopping(self._in_flight[key][0]):
            node, msg, _ = self._in_flight.pop(key)
            self.give_up(node, msg, "its handler was canceled")

    def hold(self, node: str, msg: Message) -> Release:
        """Keep a message pending, and barriers waiting, until the result is called."""
        key, self._last_held = next(self._numbers), (self._queue.current() or (0, None))[1]
        self._in_flight[key] = node, clone(msg), self._activity.promise()
        return partial(self.drop, key)

    def current_input(self) -> Message:
        """Return the message that is being handled, or an empty one."""
        return self._reports.handled() or {}

    def task_mark(self, node: str) -> str:
        """Return a suffix that identifies an asynchronous handler's current input, if any."""
        owner, msg = handling.get() or (None, None)
        is_own = owner is not None and owner.id == node and self._queue.current() is None
        return f"/{id(msg)}" if is_own else ""

    def was_held(self, msg: Message) -> bool:
        """Return whether the latest `hold` was made while this message was handled."""
        return msg is self._last_held

    def watch(self, node: str, backlog: Callable[[], Collection[Message]]) -> None:
        """Count the messages in a node's own input queue as pending."""
        self._backlogs[node] = backlog

    def is_stopping(self, node: str) -> bool:
        return self._has_stopped or node in self._stopping

    def is_removed(self, node: str) -> bool:
        """Return whether a deploy is stopping a node that the new revision does not have."""
        return node in self._removed

    def after_restart(self, call: Callable[[], None]) -> None:
        """Call when the nodes that are being stopped have started again in this run."""
        self._after_restart.append(call)

    def refuse(self, node: str, msg: Message) -> None:
        """Make a dead letter of a message for a node that did not start."""
        if self.is_on:
            self.give_up(node, msg, "it failed to start")

    def give_up(self, node: str, msg: Message, why: str) -> None:
        """Make a message a dead letter; ``why`` completes "because"."""
        name = self._nodes[node].display_name if node in self._nodes else node
        text = f'Node "{name}" could not process the message because {why}.'
        self._reports.notify_error(node, node, MessageError(text), msg)
        self._reports.log(self._nodes.get(node), "error", text, msg)

    def give_up_discarded(self) -> None:
        """Make dead letters of the questions and held messages that a new revision has dropped."""
        for node, msg in self._holdings.take_discarded():
            if self.is_available:  # other runs have no dead-letter queue
                self.give_up(node, msg, "a deploy removed or restarted it while the message waited")

    def count_lost(self) -> None:
        """Count a failed message for which `dead_letters` has no room."""
        if _NO_ROOM not in self._losses or not self.faults():
            self._reports.log(None, "error", f"Failed messages are being lost: {_NO_ROOM}")
        self._count(_NO_ROOM, 1)

    def _count(self, cause: str, number: int) -> None:
        self._losses[cause] = self._losses.get(cause, 0) + number
        self.lost, self._lost_s = self.lost + number, self._clock.now()

    def _report_unsaved(self) -> None:
        unsaved, self._unsaved = self._unsaved, []
        for node, text in unsaved[:MAX_LOSSES_LOGGED]:
            self._reports.log(self._nodes.get(node), "error", text)
        if unsaved:
            self._count(_UNSAVED, len(unsaved))

    def faults(self) -> list[Fault]:
        """Return a fault if messages were lost recently."""
        if not self.lost or self._clock.now() - self._lost_s > LOSS_SHOWN_S:
            return []
        texts = []
        for cause, number in self._losses.items():
            what = "failed messages" if cause == _NO_ROOM else "messages"
            texts.append(f"{number:,} {what} were lost: {cause}")
        return [Fault("", "", "", "interrupted", " ".join(texts))]

    # restarts

    def begin_restart(self, nodes: Iterable[str], removed: Collection[str]) -> None:
        """Stop trusting barriers, because tasks will be cancelled and messages unqueued."""
        self._stopping, self._removed = set(nodes), removed
        for ticket in self._tickets:
            ticket.barriers += 1

    def parking(self, node: str) -> Target:
        """Return a target that collects a node's input while it restarts."""
        return _Parking(self, node)

    def park(self, node: str, msg: Message) -> None:
        """Keep a message for a node that is not running now."""
        self._parked.append((node, msg))

    def park_queued(self, pairs: Iterable[tuple[Target, Any]]) -> None:
        """Park the messages among entries that are removed from the queue."""
        self._parked += self._messages(pairs)

    def carried(self) -> set[str]:
        """Return the restarting nodes that get an unfinished or parked message again."""
        return {node for node, _ in (*self._unfinished, *self._parked)}

    def discard(self, nodes: Collection[str]) -> None:
        """Do not deliver the `carried` messages of some nodes."""
        for pairs in (self._unfinished, self._parked):
            pairs[:] = [pair for pair in pairs if pair[0] not in nodes]

    def end_restart(self) -> None:
        """Redeliver the unfinished messages of nodes that have now restarted."""
        self._stopping, self._removed = set(), ()
        if self.is_on:
            self._parked += self._messages(self._queue.extract(_Parking))
            self._warn_of_repeats(self._without_steps(self._unfinished))
            parked, self._unfinished, self._parked = [*self._unfinished, *self._parked], [], []
            self._deliver(self._without_steps([*self._orphans(), *parked]))
            self.after_handled(partial(self._pass, tuple(self._tickets)))
        calls, self._after_restart = self._after_restart, []
        for call in calls:
            call()

    def collect(self, nodes: Collection[str]) -> None:
        """Take over the unfinished messages of nodes that have closed."""
        for key, (node, msg, _) in tuple(self._in_flight.items()):
            if node in nodes:
                self._unfinished.append((node, msg))
                self.drop(key)
        for node in nodes:
            if (backlog := self._backlogs.pop(node, None)) is not None and self.is_on:
                self._unfinished += [(node, msg) for msg in backlog()]

    def _orphans(self) -> Iterator[tuple[str, Message]]:
        """Yield the messages that nodes held and no successor has taken over."""
        for node, pieces in self._holdings.take_orphans():
            for piece in pieces:
                if (msg := message_in(piece)) is not None:
                    yield node, msg
                elif (group := group_in(piece)) is not None:
                    why = "it was changed or removed while buffering this incomplete group"
                    self.give_up(node, group, why)

    def _deliver(self, pairs: Iterable[tuple[str, Message]]) -> None:
        entries: list[Any] = []
        for id, msg in pairs:
            if (node := self._nodes.get(id)) is None:
                self.give_up(id, msg, "it was removed or disabled")
            else:
                entries += node.inbox.target, msg
        self._queue.queue_all_first(entries)

    def _warn_of_repeats(self, pairs: Iterable[tuple[str, Message]]) -> None:
        for id, number in Counter(id for id, _ in pairs).items():
            if (node := self._nodes.get(id)) is not None and node.plan.builtin_type == "function":
                text = (
                    f"Unfinished messages are delivered again after the restart: {number:,}. "
                    "What the code had already sent or counted for them happens twice."
                )
                self._reports.log(node, "warn", text)

    def restored_receivers(self) -> set[str]:
        """Return the nodes to which `resume` will deliver pending messages."""
        return {piece["node"] for piece in self._restored}

    def resume(self) -> None:
        """Deliver the pending messages of the last checkpoint; the nodes have started."""
        self._report_unsaved()
        self.give_up_discarded()
        restored, self._restored = self._restored, ()
        pairs, seen = list(self._orphans()), set()
        for piece in restored:
            id, msg = piece["node"], piece["msg"]
            if self.is_repeated is not None and self.is_repeated(id, msg):
                continue
            if id not in seen:  # the others waited behind it
                seen.add(id)
                crashes = self._crashes[id, _id_of(msg)] = piece["crashes"] + 1
                if crashes >= MAX_CRASHES:
                    self.give_up(id, msg, f"the worker crashed {crashes} times while processing it")
                    continue
            pairs.append((id, msg))
        self._warn_of_repeats(pairs)
        self._deliver(pairs)
        if restored and self.checkpoint is not None:
            self.accept(lambda: None, lambda: None)
        crashes = max((self._crashes.get((id, _id_of(msg)), 0) for id, msg in pairs), default=0)
        if any(self._crashes.values()) and self.save is not None:
            self._queue.paused = self.has_paused_queue = self.is_replaying = True
            self._activity.spawn(self._replay(crashes), owner="custody", source=True)

    async def _replay(self, crashes: int) -> None:
        """Handle the stored messages, so that another crash is counted against them alone."""
        await self._resume_when_saved(crashes)
        is_handled = asyncio.Event()
        self.after_handled(is_handled.set)
        await wait_for_event(is_handled, REPLAY_HEAD_START_S)
        self.is_replaying = False
        self.on_replayed()

    async def _resume_when_saved(self, crashes: int) -> None:
        """Resume the queue when another crash would be counted."""
        try:
            if crashes == MAX_CRASHES - 1:
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(self._step_through(), REPLAY_LIMIT_S)
                # from now on, a crash may blame the last step's message only if it is still in work
                in_work = {(id, _id_of(msg)) for id, msg, _ in self._in_flight.values()}
                self._crashes = {key: n for key, n in self._crashes.items() if key in in_work}
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._save_durably(), REPLAY_LIMIT_S)
        finally:
            self.has_paused_queue = False
            self._queue.resume()

    async def _save_durably(self) -> None:
        """Repeat a checkpoint until it is durable; the server may be slow, or not connected yet."""
        assert self.save is not None, "only a run that saves its state replays"
        while not await self.save():  # noqa: ASYNC110 - a retry, not a poll
            await asyncio.sleep(SAVE_RETRY_S)

    async def _step_through(self) -> None:
        """Handle queued messages one at a time, so that a crash identifies its cause."""
        is_handled, steps = asyncio.Event(), 0
        self.after_handled(is_handled.set)
        while self._queue.oldest() and not is_handled.is_set():
            is_single = steps < REPLAY_GROUP
            if self._suspect_oldest(crashes_left=1 if is_single else 2):
                if is_single or steps % REPLAY_GROUP == 0:
                    await self._save_durably()
                steps += 1
            begun = self._activity.begun
            self._queue.step()
            if tasks := self._activity.working_since(begun):
                await asyncio.wait(tasks)
            self._suspect_oldest(crashes_left=2)  # for checkpoints that others begin
            await asyncio.sleep(0)

    def _suspect_oldest(self, crashes_left: int) -> bool:
        """Make the queue's oldest entry the only suspect; return whether it is a message."""
        messages = self._messages(filter(None, [self._queue.oldest()]))
        self._crashes = {(id, _id_of(msg)): MAX_CRASHES - crashes_left for id, msg in messages}
        return bool(self._crashes)

    def stop(self) -> None:
        """Park queued messages, and any sent later, for the final checkpoint."""
        if self.is_on and not self._has_stopped:
            self._has_stopped = True
            queue = self._queue
            queue.unroll()
            self.park_queued(queue.waiting())
            queue.on_closed = lambda sent: self.park_queued(zip(sent[::2], sent[1::2], strict=True))


class _Parking:
    """The target of a node while it restarts."""

    def __init__(self, custody: Custody, node: str) -> None:
        self._custody, self.node = custody, node

    def __call__(self, msg: Message) -> None:
        self._custody.park(self.node, msg)


def _take_placeholders(logs: dict[str, list[Any]]) -> list[tuple[str, str]]:
    """Remove the placeholders from restored logs; return the node and the loss of each."""
    losses = []
    for name, pieces in logs.items():
        losses += [(each.get("node", name), text) for each in pieces if (text := loss_in(each))]
        pieces[:] = [each for each in pieces if not loss_in(each)]
    return losses


def _id_of(msg: Mapping[str, Any]) -> str:
    return str(msg.get("_msgid"))


def _is_request(msg: Message) -> bool:
    """Return whether a message has an open HTTP request, which ends with the process."""
    return isinstance(msg.get("res"), HttpResponse)
