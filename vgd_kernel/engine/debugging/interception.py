"""Routes messages through hooks and the tracer while any are active.

Without hooks, none of this code is on the hot path. With hooks, each port's send function is
replaced (`closures.routed`) to call `Interception.send`, and each input is bound to the result of
`receiving`. The steps and their order are Node-RED's; see `vgd_kernel.toolkit.runtime.hooks`.
Tracing uses the same mechanism, with or without hooks (`tracer`).
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from vgd_kernel.engine.debugging.hooks import Failed, Hooks
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.reporting.event_dispatch import Reports
from vgd_kernel.engine.scheduling.ports import Outgoing, Route, Target
from vgd_kernel.model.message import Message, clone
from vgd_kernel.toolkit.runtime.hooks import (
    CompleteEvent,
    Destination,
    HookNode,
    ReceiveEvent,
    SendEvent,
    Source,
)


class _NodeRoute:
    """The `Route` of one output port while hooks are active."""

    __slots__ = ("_interception", "_node", "_number")

    def __init__(self, interception: Interception, node: RunningNode, number: int) -> None:
        self._interception = interception
        self._node = node
        self._number = number

    def __call__(self, msg: Message) -> None:
        self._interception.send(self._node, self._number, msg)

    def emit(self, outgoing: Iterable[Outgoing], *, clone_first: bool = False) -> None:
        self._interception.emit(self._node, outgoing, clone_first=clone_first)


class Interception:
    """Calls a run's hooks at each step of a message's delivery."""

    def __init__(
        self,
        nodes: Mapping[str, RunningNode],
        hooks: Hooks,
        reports: Reports,
        new_id: Callable[[], str],
    ) -> None:
        self._nodes = nodes
        self._hooks = hooks
        self._reports = reports
        self._new_id = new_id

    def begin(self) -> None:
        for node in self._nodes.values():
            self.connect(node)

    def connect(self, node: RunningNode) -> None:
        for number, port in enumerate(node.ports):
            route: Route | None = _NodeRoute(self, node, number) if self._hooks else None
            if (tracer := self._reports.tracer) is not None:
                route = tracer.route(node, number, route, self._new_id)
            port.intercept(route)

    def end(self) -> None:
        for node in self._nodes.values():
            for port in node.ports:
                port.intercept(None)

    def send(self, node: RunningNode, number: int, msg: Message) -> None:
        if not msg.get("_msgid"):
            msg["_msgid"] = self._new_id()
        ends = node.plan.wires[number]
        count = len(node.ports[number].inboxes if node.plan.dead_ends and node.ports else ends)
        self.emit(node, [(number, wire, msg) for wire in range(count)])

    def emit(
        self, node: RunningNode, outgoing: Iterable[Outgoing], *, clone_first: bool = False
    ) -> None:
        """Send the messages of one call, which already have IDs.

        All but the first are cloned; with ``clone_first``, the first is too.
        """
        source = _facts(node)
        if node.plan.dead_ends:
            outgoing = _past_dead_ends(node, outgoing)
        events = [
            SendEvent(
                msg,
                Source(node.id, source, number),
                Destination(node.plan.wires[number][wire]),
                clone_message=clone_first or index > 0,
            )
            for index, (number, wire, msg) in enumerate(outgoing)
        ]
        if not events:
            return
        failed = self._failed(node)

        def route() -> None:
            for event in events:
                self._route(node, event, failed)

        self._hooks.trigger("onSend", events, route, failed)

    def _route(self, sender: RunningNode, event: SendEvent, failed: Failed) -> None:
        def find() -> None:
            receiver = self._nodes.get(event.destination.id)
            if receiver is None:
                return
            event.destination.node = _facts(receiver)
            if event.clone_message:
                event.msg = clone(event.msg)

            def put() -> None:
                receiver.wire_end(sender.plan, event.source.port).deliver(event.msg)
                self._hooks.trigger("postDeliver", event, _nothing, failed)

            self._hooks.trigger("preDeliver", event, put, failed)

        self._hooks.trigger("preRoute", event, find, failed)

    def receiving(self, node: RunningNode, target: Target) -> Target:
        if (tracer := self._reports.tracer) is not None:
            target = tracer.receiving(node, target)
        return self._hooked(node, target) if self._hooks else target

    def _hooked(self, node: RunningNode, target: Target) -> Target:
        destination, failed = _facts(node), self._failed(node)

        def handle(msg: Any) -> None:
            event = ReceiveEvent(msg, Destination(node.id, destination))

            def give() -> None:
                try:
                    target(event.msg)
                except Exception as error:  # noqa: BLE001 - the boundary of a node: it is reported
                    self._reports.error(node, error, event.msg)
                else:
                    if self._completes_itself(node):
                        self.complete(node, event.msg, None)
                self._hooks.trigger("postReceive", event, _nothing, failed)

            self._hooks.trigger("onReceive", event, give, failed)

        return handle

    def _completes_itself(self, node: RunningNode) -> bool:
        """Return whether a node is done when its handler returns, and nothing else reports it.

        A subflow instance never completes; the nodes inside it do.
        """
        if node.type.startswith("subflow:"):
            return False
        waits = node.samples is not None and node.samples.waits
        heard = node.id in self._reports.routing.completes or node.retrier is not None
        return not (waits or heard or node.plan.traits.defers_done)

    def complete(self, node: RunningNode, msg: Message, error: str | BaseException | None) -> None:
        event = CompleteEvent(msg, _facts(node), error)
        self._hooks.trigger("onComplete", event, _nothing, self._failed(node))

    def _failed(self, node: RunningNode) -> Failed:
        return lambda error: self._reports.error(node, error, None)


def _past_dead_ends(node: RunningNode, outgoing: Iterable[Outgoing]) -> Iterator[Outgoing]:
    """Deliver to the dead ends, which hooks do not see, and yield the rest."""
    for number, wire, msg in outgoing:
        if wire < len(node.plan.wires[number]):
            yield number, wire, msg
        else:
            node.ports[number].inboxes[wire].deliver(msg)


def _facts(node: RunningNode) -> HookNode:
    return HookNode(node.id, node.type, node.name, node.plan.container)


def _nothing() -> None:
    """Do nothing."""
