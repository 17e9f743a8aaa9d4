"""`RunningNode`: a node in a run, with its plan, compiled input and outputs, and counters."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from types import CellType
from typing import Any, Protocol

from vgd_kernel.engine.delivery.part_ids import PartIds
from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.engine.scheduling.ports import Inbox, Port, Target
from vgd_kernel.engine.scheduling.sampling import Samples
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.document.forks import Stamp
from vgd_kernel.model.document.node_names import name_and_type
from vgd_kernel.model.message import SENDER, Message

Tap = Callable[[Message], None]

Refuse = Callable[[str, Message], None]
"""Takes the ID of a node that is not running, and a message for it."""

Nodes = Mapping[str, "RunningNode"]

LISTENERS = frozenset({"catch", "complete", "link in", "status"})
"""No wire leads to these nodes, yet their messages come from inside the flow."""

_NOBODY = frozenset[str]()


class Retrier(Protocol):
    """Repeats the failed attempts of one node; see `vgd_kernel.engine.execution.retries`."""

    def receiving(self, target: Target) -> Target:
        """Return a target that remembers each message before the node handles it."""

    def take_failure(self, error: str | BaseException, msg: Message | None) -> bool:
        """Return whether an error leads to another attempt, and so must not be reported."""

    def admit(self, msg: Message) -> bool:
        """Return whether the node may send a message, which a failed attempt may not."""

    def complete(self, msg: Message) -> bool:
        """Note that the node has finished a message; return False if that attempt has failed."""


class RunningNode:
    """A node of a run. It remains the same object, with the same inbox, across restarts.

    Attributes:
        extra: The number of messages that did not arrive over a current wire.
        from_former_wires: The part of ``extra`` that arrived over earlier wires.
        handler: The result of the node's ``start``; None until it has started.
        target: The handler with its wrappers; None until the node has started.
        ports: Empty until the node is connected, which is deferred for a lazy start.
        sent_before: The counts of its earlier ports.
        fire: The inbox for its due timers.
        resumed: The inbox for its messages that have waited, or are tried again.
        retrier: Set if it has retries.
        samples: None until something has been measured.
        refuse: If set, takes the messages sent to the plan's dead ends.
        refresh: See `PlatformContext.refresh`.
        on_given: If set, sees the messages that arrive without a wire.
        on_sent: If set on a graph's step output, sees each message while its step is sending it.
        on_alias: If set, called with an input and an alias by which its graph can recognize it:
            its copy for a retry, or the name of its call.
        wireless_senders: The IDs of the nodes whose link calls, errors or reports have reached it.
    """

    __slots__ = (
        "errors",
        "extra",
        "fire",
        "from_former_wires",
        "handler",
        "id",
        "inbox",
        "on_alias",
        "on_given",
        "on_sent",
        "part_ids",
        "plan",
        "ports",
        "refresh",
        "refuse",
        "resumed",
        "retrier",
        "samples",
        "sent_before",
        "taps",
        "target",
        "wireless_senders",
    )

    def __init__(self, plan: NodePlan, inbox: Inbox) -> None:
        self.plan = plan
        self.id = plan.id
        self.inbox = inbox
        self.ports: tuple[Port, ...] = ()
        self.sent_before: tuple[int, ...] = ()
        self.errors = 0
        self.extra = self.from_former_wires = 0
        self.on_given: Callable[[Sequence[Message]], None] | None = None
        self.on_sent: Tap | None = None
        self.on_alias: Callable[[Message, Message | str], None] | None = None
        self.wireless_senders: frozenset[str] = _NOBODY
        self.handler: Target | None = None
        self.target: Target | None = None
        self.fire: Inbox | None = None
        self.resumed: Inbox | None = None
        self.retrier: Retrier | None = None
        self.taps: tuple[Tap, ...] = ()
        self.samples: Samples | None = None
        self.part_ids: PartIds | None = None
        self.refuse: Refuse | None = None
        self.refresh: Callable[[Iterable[Message]], None] | None = None

    @property
    def type(self) -> str:
        return self.plan.type

    @property
    def name(self) -> str:
        return self.plan.name

    @property
    def display_name(self) -> str:
        return self.plan.label

    @property
    def group(self) -> str:
        return self.plan.group

    def connect(self, nodes: Nodes, scheduler: Scheduler) -> None:
        """Compile the output ports; after a restart they continue the earlier counts."""
        self.ports = tuple(
            scheduler.port(self._inboxes(self.plan, index, nodes), count)
            for index, count in enumerate(self.sent[: len(self.plan.wires)])
        )

    @property
    def sent(self) -> tuple[int, ...]:
        """The number of messages sent, per port."""
        if self.ports:
            return tuple(port.sent for port in self.ports)
        count = len(self.plan.wires)
        new_port_count = count - len(self.sent_before)
        return self.sent_before[:count] + (0,) * new_port_count

    def disconnect(self, nodes: Nodes) -> None:
        """Drop the node's future output; its receivers keep their counts."""
        self._rewire(nodes, None, nodes)
        self.sent_before, self.ports = self.sent, ()

    def rewire(self, plan: NodePlan, before: Nodes, nodes: Nodes) -> None:
        """Switch the running node to a plan with different wires, ignoring any added ports.

        ``before`` and ``nodes`` are the running nodes of the old and the new plan.
        """
        self._rewire(before, plan, nodes)
        self.plan = plan

    def _rewire(self, before: Nodes, plan: NodePlan | None, nodes: Nodes) -> None:
        for index, port in enumerate(self.ports):
            # Only senders count messages (`Run.counters`), so the receivers are credited before
            # their wires go.
            if index < len(self.plan.wires):
                for id in self.plan.wires[index]:
                    if id in before:
                        before[id].extra += port.sent_since_wired
                        before[id].from_former_wires += port.sent_since_wired
            if plan is not None and index < len(plan.wires):
                port.wire(self._inboxes(plan, index, nodes))
            else:
                port.wire(())

    def _inboxes(self, plan: NodePlan, port: int, nodes: Nodes) -> tuple[Inbox, ...]:
        """Return the inboxes that a port is wired to, with the dead ends last."""
        inboxes = [nodes[id].wire_end(plan, port) for id in plan.wires[port]]
        if plan.dead_ends and self.refuse is not None:
            inboxes += [DeadEnd(partial(self.refuse, id)) for id in plan.dead_ends[port]]
        return tuple(inboxes)

    def wire_end(self, sender: NodePlan, port: int) -> Inbox:
        """Return the inbox for a sender's port. Where a branch begins, it also sets copy IDs."""
        inbox = self.inbox_for(sender.id)
        if sender.forks is not None:
            for stamp in reversed(sender.forks.stamps(sender.entry, port, self.id)):
                inbox = BranchInbox(inbox, stamp)
        return inbox

    def inbox_for(self, sender: str) -> Inbox:
        """Return the end of a wire from a node to this one."""
        if self.plan.config is not None and "step output" in self.plan.config.spec.roles:
            return StepOutputInbox(self)
        needs_sender = self.knows_senders or self.plan.may_wait or self.plan.loop
        return SenderInbox(self.inbox, sender) if needs_sender else self.inbox

    @property
    def knows_senders(self) -> bool:
        """Whether its handler expects the ID of the sender in each message."""
        return declares(type(self.plan.config), "knows_senders")

    def receive(self, item: Any) -> None:
        """Handle a message synchronously, without a wire, like Node-RED's ``node.receive``."""
        self.extra += 1
        if self.on_given is not None:
            self.on_given((item,))
        self.inbox.target(item)

    def note_sender(self, id: str) -> None:
        """Remember that a node leads here without a wire, so that backpressure can reach it."""
        if id not in self.wireless_senders:
            self.wireless_senders |= {id}

    def measured(self) -> Samples:
        if self.samples is None:
            self.samples = Samples()
        return self.samples

    def source(self) -> dict[str, Any]:
        """Return the ``source`` object of the node's error, status and completion messages.

        As in Node-RED an empty name is omitted, unless the class sets ``shows_empty_name``.
        """
        plan = self.plan
        shown = plan.name or ("name" in plan.entry and plan.traits.shows_empty_name)
        named = {"name": self.name} if shown else {}
        return {"id": self.id, "type": self.type, **named}

    def __str__(self) -> str:
        return f"node {name_and_type(self.display_name, self.type)}"


class SenderInbox(Inbox):
    """The end of one wire, which adds the sender's ID to each message.

    A node type whose wires have different meanings, such as a join, opts in with ``knows_senders:
    ClassVar[bool] = True``. Other wires pay nothing.
    """

    __slots__ = ("_inbox", "_sender")

    def __init__(self, inbox: Inbox, sender: str) -> None:
        self._inbox = inbox
        self._sender = sender

    @property
    def cell(self) -> CellType:  # type: ignore[override]  # it is only read
        """A new, unshared cell, so that no port can bypass `deliver`."""
        return CellType()

    @property
    def deliver(self) -> Callable[[Any], None]:
        """The function that queues one message for the node."""
        return lambda msg: self._inbox.deliver({**msg, SENDER: self._sender})

    @property
    def target(self) -> Target:
        """The function that passes one message to the node synchronously."""
        return lambda msg: self._inbox.target({**msg, SENDER: self._sender})


class BranchInbox(Inbox):
    """The end of a wire on which a branch begins; see `vgd_kernel.model.document.forks`."""

    __slots__ = ("_inbox", "_stamp")

    def __init__(self, inbox: Inbox, stamp: Stamp) -> None:
        self._inbox = inbox
        self._stamp = stamp

    @property
    def cell(self) -> CellType:  # type: ignore[override]  # it is only read
        """A new, unshared cell, so that no port can bypass `deliver`."""
        return CellType()

    @property
    def deliver(self) -> Callable[[Any], None]:
        """The function that queues one message for the node."""
        return lambda msg: self._inbox.deliver(self._stamp(msg))

    @property
    def target(self) -> Target:
        """The function that passes one message to the node synchronously."""
        return lambda msg: self._inbox.target(self._stamp(msg))


class StepOutputInbox(Inbox):
    """The end of a wire from a graph's step, whose graph must know which call sends a message."""

    __slots__ = ("_node",)

    def __init__(self, node: RunningNode) -> None:
        self._node = node

    @property
    def cell(self) -> CellType:  # type: ignore[override]  # it is only read
        """A new, unshared cell, so that no port can bypass `deliver`."""
        return CellType()

    @property
    def deliver(self) -> Callable[[Any], None]:
        """The function that queues one message for the node."""
        return lambda msg: self._node.inbox.deliver(self._shown(msg))

    @property
    def target(self) -> Target:
        """The function that passes one message to the node synchronously."""
        return lambda msg: self._node.inbox.target(self._shown(msg))

    def _shown(self, msg: Message) -> Message:
        if self._node.on_sent is not None:
            self._node.on_sent(msg)
        return msg


class DeadEnd(Inbox):
    """The end of a wire to a node that was left out of the plan; nothing is queued for it."""

    __slots__ = ("_refuse",)

    def __init__(self, refuse: Target) -> None:
        self._refuse = refuse

    @property
    def cell(self) -> CellType:  # type: ignore[override]  # it is only read
        """A new, unshared cell, so that no port can bypass `deliver`."""
        return CellType()

    @property
    def deliver(self) -> Callable[[Any], None]:
        """The function that rejects one message synchronously."""
        return self._refuse

    @property
    def target(self) -> Target:
        """The same as `deliver`."""
        return self._refuse
