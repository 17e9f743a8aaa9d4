"""Connects a run to the wires that carry its messages to and from other workers.

    wires = RunWires(exchange, "plant", epoch=3)
    wires.route_to(crossing, [Peer(…)])       # for each that begins here; again when it is moved
    run = await start(document, registry, replace(
        options, services=wires.beside(services), prepare=wires.prepare))
    wires.take(crossing)                      # for each that ends here
    …
    await run.stop()
    wires.close()

An incoming batch is acknowledged when everything that it caused was handled here *and* what it sent
over further wires is in their logs on this machine's disk, or acknowledged. Its output cannot be
distinguished from other messages that left meanwhile, so those are awaited too. Nothing waits for
another worker for longer than `lane.DEFERRAL_S`.

Sources that support it are acknowledged in the same way (`RunWires.beside`): an MQTT broker holds a
message of QoS 1 or 2 until then, in a persistent session (*clean session* off, a client ID).

Messages that a node holds (delay, join, batch), or is slow with, are acknowledged once a checkpoint
has stored them; see `vgd_kernel.engine.state.acknowledgements`.
"""

import asyncio
import math
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.delivery.limits import Load
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.wires.canary_split import RECALLED, Shift
from vgd_kernel.features.deployments.wires.exchange import Exchange
from vgd_kernel.features.deployments.wires.frames import channel_to
from vgd_kernel.features.deployments.wires.lane import when_all
from vgd_kernel.features.deployments.wires.link import Peer
from vgd_kernel.features.deployments.wires.outlet_events import Loss
from vgd_kernel.features.deployments.wires.receiver import Delivery, Receiver
from vgd_kernel.features.deployments.wires.wire import Wire
from vgd_kernel.model.context import Send
from vgd_kernel.model.document.forks import on_branch
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.message import SENDER, Message, clone
from vgd_kernel.services.message_serialization import Incomplete
from vgd_kernel.toolkit.distribution.wires import OnError, PoisonError, Wires
from vgd_kernel.toolkit.net.mqtt import MqttConnector
from vgd_kernel.toolkit.python.libraries import install_command
from vgd_kernel.toolkit.telemetry.faults import Fault
from vgd_kernel.toolkit.telemetry.tracing import TRACE_KEY

SHORT_QUEUE = 2000
"""A backlog enters a run while its queue is shorter than this: every checkpoint stores it."""

QUEUE_CHECK_S = 0.002

LOSS_LOGGED_S = 10.0
"""A wire that keeps losing messages logs their number this often."""

LOSS_SHOWN_S = 600.0
"""A replica is degraded for this long after it has lost messages."""


@dataclass(frozen=True, slots=True)
class _End:
    """The receiving state of a crossing that ends here."""

    receiver: Receiver
    load: Load
    forget: Callable[[], None]


@dataclass(frozen=True, slots=True)
class _Destination:
    """The destination of a crossing that begins here; see `RunWires.route_to`."""

    peers: Sequence[Peer | None] = ()
    key: str = ""
    looped: bool = False
    about: Mapping[str, Any] | None = None
    backlog_epoch: int = 0


class RunWires:
    """The wires of one run; implements `vgd_kernel.toolkit.distribution.wires.Wires`.

    Attributes:
        acknowledges_end_to_end: A batch is acknowledged only after the next workers have handled
            its results. During a canary, this tells a shift when a key can change sides.
    """

    acknowledges_end_to_end = False

    def __init__(self, exchange: Exchange, deployment: str, *, epoch: int, copy: int = 0) -> None:
        """Create the object without any wires.

        Args:
            deployment: The deployment's name, which namespaces its crossings.
            epoch: This replica's epoch, which grows with every restart.
            copy: This replica's number.
        """
        self._exchange = exchange
        self._deployment = deployment
        self._epoch = epoch
        self._copy = copy
        self._run: Run
        self._destinations: dict[str, _Destination] = {}
        self._losses: dict[str, tuple[float, str]] = {}  # by crossing: when last, and why
        self._wires: dict[str, Wire] = {}
        self._canary_slots: dict[str, tuple[int, str]] = {}
        self._shifts: dict[str, tuple[Shift, Receiver]] = {}
        self._taken_before = 0  # by wires that were cut
        self._receivers: dict[str, _End] = {}
        self._ends: dict[str, Crossing] = {}

    def beside(self, services: Mapping[type, Any]) -> dict[type, Any]:
        """Return the run's services with these wires, and MQTT acknowledged after handling."""
        combined: dict[type, Any] = {**services, Wires: self}
        if MqttConnector in combined:
            combined[MqttConnector] = combined[MqttConnector].acknowledging(self.handle)
        return combined

    def prepare(self, run: Run) -> None:
        """Attach to the run before its nodes start; for `RunOptions.prepare`."""
        self._run = run
        run.custody.is_available = True
        run.custody.when_sent = self._when_forwarded
        run.custody.on_replayed = self._resume_receivers

    # out

    def route_to(
        self,
        crossing: Crossing,
        peers: Sequence[Peer | None],
        *,
        key: str = "",
        created: float | None = None,
        revision: int = 0,
        backlog_epoch: int = 0,
    ) -> None:
        """Set the destination of a crossing that begins here; call it again on any change.

        Args:
            peers: The location of each receiving replica; see `Wire.route_to`.
            key: The ``msg`` property that selects a replica (`Placement.partition_key`).
            created: When the deployment was created; a later one of its name gets no old messages.
            revision: The one whose node IDs the crossing has, for dead letters.
            backlog_epoch: See `Exchange.connect`.
        """
        about = {"deployment": self._deployment, "created": created, "crossing": asdict(crossing)}
        about["revision"] = revision
        self._destinations[crossing.id] = _Destination(
            peers, key, crossing.looped, about, backlog_epoch
        )
        if crossing.id in self._wires:
            self._wires[crossing.id].route_to(peers)

    def wire(self, id: str, error: OnError) -> Wire:
        """Return the wire of a crossing, for the hidden node that represents it."""
        wire = self._wires.get(id)
        if wire is None:
            target = self._destinations.get(id, _Destination())
            load, hold_back = self._run.load(id), self._run.presser(id)
            if id not in self._canary_slots:  # a sink on another worker may rely on the IDs
                self._run.custody.use_stable_ids()
            ease: list[Callable[[], None]] = []

            def press(full: bool) -> None:
                if full:
                    ease.append(hold_back())
                else:
                    ease.pop()()

            unlogged: list[Loss] = []

            def log_losses() -> None:
                if unlogged:
                    error(_explain(unlogged.pop()), None)

            def lose(lost: Loss) -> None:
                if lost.is_poison:
                    error(_explain(lost), self._exchange.read(lost.parcels[0]))
                    return
                load.dropped += lost.count
                last_s, _ = self._losses.get(id, (-LOSS_LOGGED_S, ""))
                self._losses[id] = time.monotonic(), f"were lost: {lost.reason}"
                if unlogged:
                    unlogged[0] = replace(lost, count=unlogged[0].count + lost.count)
                    return
                unlogged.append(lost)
                is_first = time.monotonic() - last_s >= LOSS_LOGGED_S
                asyncio.get_running_loop().call_later(0 if is_first else LOSS_LOGGED_S, log_losses)

            wire = self._wires[id] = self._exchange.connect(
                self._channel(id),
                target.peers,
                copy=str(self._copy),
                epoch=self._epoch,
                key=target.key,
                policy=load.limit.policy,
                looped=target.looped,
                about=target.about,
                backlog_epoch=target.backlog_epoch,
                pressed=press,
                lost=lose,
                refused=lambda reason: error(
                    f"another worker is not accepting messages: {reason}", None
                ),
            )
        return wire

    def set_canary_slots(self, id: str, slots: int, key: str) -> None:
        """Set the number of slots for the canary behind a crossing."""
        self._canary_slots[id] = slots, key
        if id in self._shifts:
            self._shifts[id][0].set_canary_slots(slots, key)

    def shift(self, id: str, keep: Send, error: OnError) -> Shift:
        """Return the shift of a crossing to a canary, for the hidden node that represents it."""

        def handle(send: Callable[[], None], done: Callable[[], None]) -> None:
            self._run.after_handled(partial(self._when_forwarded, done, shifts=False), send)

        def take_back(messages: list[Message], done: Callable[[], None]) -> None:
            def send() -> None:
                for msg in messages:
                    keep(msg)

            handle(send, done)

        self._end_shift(id)
        press = self._run.presser(id)
        shift = Shift(self.wire(id, error), keep, handle, press, self._when_delivered)
        channel = channel_to(self._channel(id), RECALLED + self._copy)
        self._shifts[id] = shift, self._exchange.receive(channel, take_back)
        shift.set_canary_slots(*self._canary_slots.get(id, (0, "")))
        return shift

    def _end_shift(self, id: str) -> None:
        if id in self._shifts:
            self._shifts.pop(id)[1].close()

    def cut_unused(self) -> None:
        """Close the wires whose nodes a deploy has removed; their logs become backlogs."""
        for id in [id for id in self._wires if self._run.plan_of(id) is None]:
            wire = self._wires.pop(id)
            self._end_shift(id)
            self._taken_before += wire.taken + sum(len(lane.pending) for lane in wire.lanes[:1])
            wire.close()

    def faults(self) -> list[Fault]:
        """Return a fault for each wire whose log takes no messages, or that has lost some."""
        if not (self._wires or self._losses):
            return []
        causes = [
            f'Messages on the wire "{id}" {fate}'
            for id, (at_s, fate) in self._losses.items()
            if time.monotonic() - at_s < LOSS_SHOWN_S
        ]
        causes += [
            f'The wire "{id}" cannot store messages: {lane.outlet.obstacle}'
            for id, wire in self._wires.items()
            for lane in wire.lanes
            if lane.outlet.obstacle
        ]
        return [Fault("", "", "", "interrupted", cause) for cause in dict.fromkeys(causes)]

    @property
    def taken(self) -> int:
        """The number of messages sent into wires, which are deliveries to hidden nodes."""
        return self._taken_before + sum(wire.taken for wire in self._wires.values())

    def all(self) -> tuple[Wire, ...]:
        """Return the wires that lead out of the run."""
        return tuple(self._wires.values())

    def renew(self, epoch: int) -> None:
        """Switch to another epoch while the run continues."""
        self._epoch = epoch
        for wire in self._wires.values():
            wire.renew(epoch)

    # in

    def take(self, crossing: Crossing) -> None:
        """Start delivering the messages of a crossing that ends here to its targets.

        While the targets have no room they wait here, which applies backpressure to the sender.
        """
        id, load = crossing.id, self._run.load(crossing.targets[0])
        gate_id = f"{id}:end"  # the sending node has the ID itself
        self._ends[id] = crossing
        self._run.custody.enable()
        if id in self._receivers and self._receivers[id].load is load:
            self._run.backpressure.gates[gate_id].nodes = crossing.targets
            self._run.backpressure.refresh()
            return  # further messages go to the new targets
        self.leave(id)
        gate = self._run.backpressure.add_gate(gate_id, crossing.targets, load)
        held: deque[Callable[[], None]] = deque()

        timer: asyncio.TimerHandle | None = None
        turn = 0  # at this handled count, a batch enters however long the queue is

        def take(messages: list[Message], done: Callable[[], None]) -> None:
            held.append(partial(self._accept, id, messages, done))
            release(True)

        def release(room: bool) -> None:
            nonlocal timer, turn
            run = self._run
            # in a cycle of full workers, each would wait for the next one
            while held and (self._ends[id].looped or gate.is_open):
                if run.queued >= SHORT_QUEUE and run.handled < turn:
                    if timer is not None:
                        timer.cancel()
                    timer = asyncio.get_running_loop().call_later(QUEUE_CHECK_S, release, True)
                    return
                held.popleft()()
                turn = run.handled + run.queued

        gate.listen(release)

        def forget() -> None:
            held.clear()
            self._run.backpressure.forget(gate_id)

        channel = channel_to(self._channel(id), self._copy)
        receiver = self._exchange.receive(channel, take, is_paused=self._run.custody.is_replaying)
        receiver.on_unreadable = lambda error: self._give_up(
            id,
            {"payload": None},
            f"its batch from another worker cannot be read here ({error!r:.200})",
        )
        self._receivers[id] = _End(receiver, load, forget)

    def _resume_receivers(self) -> None:
        for end in self._receivers.values():
            end.receiver.resume()

    def _give_up(self, id: str, msg: Message, reason: str) -> None:
        is_lost = not isinstance(msg, Incomplete)  # which still has the bytes of its values
        fate = "were lost" if is_lost else "went to the dead-letter queue"
        self._losses[id] = time.monotonic(), f"{fate}: {reason}"
        self._receivers[id].load.dropped += is_lost
        self._run.custody.give_up(self._ends[id].targets[0], msg, reason)

    def _is_complete(self, id: str, msg: Message) -> bool:
        """Return whether all values of a message were read; if not, it becomes a dead letter."""
        if not isinstance(msg, Incomplete):
            return True
        remedy = "Install the same versions of its library on both workers"
        if isinstance(msg.error, ImportError):
            remedy = f"Send plain lists instead, or run {install_command('tables')} there"
        reason = f"the receiving worker cannot read a value ({msg.error!s:.200}). {remedy}"
        self._give_up(id, msg, reason)
        return False

    def _accept(self, id: str, messages: list[Message], done: Callable[[], None]) -> None:
        if isinstance(done, Delivery):  # a checkpoint may have them, though they were sent again
            take, custody = done.take, self._run.custody
            size = len(messages)
            if repeats := custody.count_repeats(f"{id}/{take.lane}", take.sender, take.last, size):
                messages = messages[repeats:]
            if done.has_incomplete:
                messages = [msg for msg in messages if self._is_complete(id, msg)]
        if self.acknowledges_end_to_end:  # it is not enough that a checkpoint has the messages
            delivered = partial(self._when_delivered, done)
            done = partial(self._run.after_handled, delivered, limit_s=math.inf)
        self.handle(partial(self._deliver, messages, self._ends[id]), done)

    def handle(self, send: Callable[[], None], done: Callable[[], None]) -> None:
        """Call ``send``, and then ``done`` once its messages are fully handled or logged.

        ``done`` is called once, or never if the run stops first.
        """
        self._run.custody.accept(send, partial(self._when_forwarded, done))

    def _deliver(self, messages: list[Message], crossing: Crossing) -> None:
        running = [id for id in crossing.targets if self._run.plan_of(id) is not None]
        if any(TRACE_KEY in msg for msg in messages):
            self._run.tracer.wake()
        plans = {id: self._run.plan_of(id) for id in running}
        signed = {id for id, plan in plans.items() if plan and plan.traits.knows_remote_senders}
        self._reject_undeliverable(messages, crossing, running)
        forks = next((plan.forks for plan in plans.values() if plan), None)
        if len(running) == 1 and not signed and not forks:
            self._run.send_all(running[0], messages)
            return
        for msg in messages:
            copies = [msg, *(clone(msg) for _ in running[1:])]
            for target, copied in zip(running, copies, strict=False):
                if forks and target in forks.receivers:
                    copied = on_branch(copied, target)
                if target in signed:
                    copied[SENDER] = crossing.source
                self._run.send_all(target, (copied,))  # `send` would sample it again

    def _reject_undeliverable(
        self, messages: list[Message], crossing: Crossing, running: list[str]
    ) -> None:
        """Refuse messages for targets that failed to start, and give up if no target is left."""
        dropped = [id for id in crossing.targets if id not in running and self._run.reasons(id)]
        for id in dropped:
            for msg in messages:
                self._run.custody.refuse(id, msg)
        if not running and not dropped:
            for msg in messages:
                self._run.custody.give_up(crossing.targets[0], msg, "it was removed or disabled")

    def when_safe(self, call: Callable[[], None]) -> None:
        """Call back once everything sent over wires so far is on disk or acknowledged."""
        self._when_forwarded(call)

    def _when_forwarded(self, done: Callable[[], None], *, shifts: bool = True) -> None:
        """Call back once everything sent over wires so far is on disk or acknowledged.

        A shift's own output passes ``shifts=False``, or it would wait for itself.
        """
        onward = [wire.when_safe for id, wire in self._wires.items() if id not in self._shifts]
        if shifts:
            onward += [shift.when_safe for shift, _ in self._shifts.values()]
        if not when_all(onward, done):
            done()

    def _when_delivered(self, done: Callable[[], None]) -> None:
        """Call back once the next workers have acknowledged everything sent so far.

        It leaves out wires to a canary, and those in a cycle, which would wait for this worker.
        """
        ids = self._wires.keys() - self._shifts.keys()
        onward = (id for id in ids if not self._destinations.get(id, _Destination()).looped)
        if not when_all((self._wires[id].when_settled for id in onward), done):
            done()

    def leave(self, id: str) -> None:
        """Stop receiving from a crossing; unacknowledged messages are resent elsewhere."""
        if id in self._receivers:
            end = self._receivers.pop(id)
            end.forget()
            end.receiver.close()

    def close(self) -> None:
        """Close all wires. Call it after the run has stopped."""
        for id in tuple(self._receivers):
            self.leave(id)
        for id in tuple(self._shifts):
            self._end_shift(id)
        for wire in self._wires.values():
            wire.close()
        self._wires.clear()

    def _channel(self, id: str) -> str:
        return f"{self._deployment}/{id}"


def _explain(lost: Loss) -> FlowError:
    what = "a message" if lost.count == 1 else f"{lost.count:,} messages"
    if lost.is_poison:
        return PoisonError(f"{what} to another worker could not be delivered: {lost.reason}")
    return MessageError(f"lost {what} to another worker: {lost.reason}")
