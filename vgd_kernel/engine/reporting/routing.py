"""Routes errors, statuses, completions and receipts to the nodes that listen for them.

Such a node listens to its own tab or subflow instance: to all nodes, to those that it lists, or to
its group and nested groups. The nearest group comes first. An ``uncaught`` catch node gets only
errors that no other handled. Anything unhandled inside a subflow instance propagates to the
enclosing flow, as a report of the instance. Source: Node-RED, ``handleError``, ``handleStatus`` and
``handleComplete`` in ``flows/Flow.js`` and ``flows/Subflow.js``.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import POSTPONED, Message, clone
from vgd_kernel.model.node import Node
from vgd_kernel.toolkit.runtime.receipts import Receipt, route_behind
from vgd_kernel.toolkit.values.deferred import computed

MAX_CATCHES = 10
"""Node-RED's limit on how often one message may return to the node that failed on it."""


@dataclass(frozen=True, slots=True)
class _Listener:
    node: RunningNode
    scope: Any
    uncaught: bool


class Routing:
    """The catch, status and complete nodes of a run.

    Attributes:
        completes: The complete nodes that listen to each node, by its ID.
        receipts: The nodes that want receipts for the messages that they send.
    """

    def __init__(
        self, plan: Plan, nodes: Mapping[str, RunningNode], new_id: Callable[[], str]
    ) -> None:
        """Find the listeners among the running nodes of a plan; ``new_id`` makes message ids."""
        self._new_id = new_id
        self._flow = plan.flow
        self._nodes = nodes
        self._catches: dict[str, list[_Listener]] = {}
        self._statuses: dict[str, list[_Listener]] = {}
        self.completes: dict[str, list[RunningNode]] = {}
        self.receipts = Receipts(nodes)
        for node in nodes.values():
            config = node.plan.config
            listens_to = type(config).spec.hears if config is not None else ""
            if not listens_to:
                continue
            scope = getattr(config, "scope", None)
            if listens_to in ("status", "complete"):
                scope = _without_wired(scope, node)
            listener = _Listener(node, scope, bool(getattr(config, "uncaught", False)))
            if listens_to == "error":
                self._catches.setdefault(node.plan.container, []).append(listener)
            elif listens_to == "status":
                self._statuses.setdefault(node.plan.container, []).append(listener)
            elif listens_to == "receipt":
                for id in self.receipts.add(node):
                    self.completes.setdefault(id, [])
            elif listens_to == "complete" and isinstance(scope, (list, tuple)):
                for id in scope:
                    if _completes_beside(nodes.get(id), node):
                        self.completes.setdefault(id, []).append(node)
        for listeners in self._catches.values():
            listeners.sort(key=lambda listener: listener.scope is None)  # scoped ones first

    @property
    def has_catches(self) -> bool:
        return bool(self._catches)

    @property
    def has_statuses(self) -> bool:
        return bool(self._statuses)

    def complete(self, node: RunningNode, msg: Message) -> None:
        """Notify the complete nodes that a message was handled."""
        self.receipts.send(node, msg)
        if POSTPONED in msg:
            return
        for listener in self.completes.get(node.id, ()):
            completion = clone(msg)
            completion["complete"] = {"source": node.source()}
            self._deliver(node, listener, completion)

    def author(self, node: RunningNode) -> RunningNode:
        """Return the node to blame for an error: for a hidden node, the one wired to it."""
        config = node.plan.config
        if config is None or not config.spec.hidden:
            return node
        wired = (n for n in self._nodes.values() if any(node.id in port for port in n.plan.wires))
        return next(wired, node)

    def count_catches(self, node: RunningNode, msg: Message) -> int:
        """Return how often a message failed at a node, this time included."""
        before = msg.get("error")
        source = before.get("source") if isinstance(before, dict) else None
        if not isinstance(source, dict) or source.get("id") != node.id:
            return 1
        count = source.get("count")
        return count + 1 if isinstance(count, int) else 1

    def levels(self, node: RunningNode) -> int:
        """Return a node's nesting depth: its tab plus the enclosing subflow instances."""
        return sum(1 for _ in self._chain(node))

    def error(self, node: RunningNode, details: Mapping[str, Any], msg: Message) -> bool:
        """Pass an error to the catch nodes; return whether one handled it.

        ``details`` has ``message``, and optionally ``stack`` or ``code``. No node catches the tenth
        failure of a message (`MAX_CATCHES`).
        """
        self.receipts.send(node, msg, str(details.get("message", "")))
        count = self.count_catches(node, msg)
        if count >= MAX_CATCHES:
            return False
        error = {"message": "", "source": {**node.source(), "count": count}} | dict(details)
        taken = [
            any(self._catch(reporter, error, msg, container) for reporter, container in chain)
            for chain in self._chains(node)
        ]
        return any(taken)

    def _catch(
        self,
        reporter: RunningNode,
        details: Mapping[str, Any],
        msg: Message,
        container: str,
    ) -> bool:
        handled = uncaught_notified = False
        for listener in self._in_scope(self._catches.get(container, []), reporter):
            if listener.uncaught and not uncaught_notified:
                if handled:
                    continue
                uncaught_notified = True
            caught = _with_payload(clone(msg))
            if "error" in caught:
                caught["_error"] = caught["error"]
            caught["error"] = {**details, "source": dict(details["source"])}
            self._deliver(reporter, listener.node, caught)
            handled = True
        return handled

    def _deliver(self, sender: RunningNode, listener: RunningNode, msg: Message) -> None:
        """Deliver a message to a listener synchronously, as Node-RED does, adding a missing ID."""
        if not msg.get("_msgid"):
            msg["_msgid"] = self._new_id()
        listener.note_sender(sender.id)
        listener.receive(msg)

    def status(self, node: RunningNode, status: Mapping[str, Any]) -> None:
        for listener in self._status_listeners(node):
            self._deliver(node, listener.node, {"status": {**status, "source": node.source()}})

    def hears_status(self, node: RunningNode) -> bool:
        return next(self._status_listeners(node), None) is not None

    def _status_listeners(self, node: RunningNode) -> Iterator[_Listener]:
        for chain in self._chains(node):
            for reporter, container in chain:
                listeners = self._in_scope(self._statuses.get(container, []), reporter)
                yield from listeners
                if listeners or f"{container}:status" in self._nodes:
                    break

    def _chains(self, node: RunningNode) -> list[Iterator[tuple[RunningNode, str]]]:
        """Return the reporting chain of a node, or of each user of a global config node."""
        config = node.plan.config
        if config is not None and config.spec.config and not node.plan.container:
            users = self._nodes.values()
            return [self._chain(user) for user in users if _uses(user, node)]
        return [self._chain(node)]

    def _chain(self, node: RunningNode) -> Iterator[tuple[RunningNode, str]]:
        """Yield the node and then its enclosing instances, each with its container."""
        reporter: RunningNode | None = node
        while reporter is not None:
            container = reporter.plan.container
            yield reporter, container
            around = self._flow.containers.get(container)
            is_instance = around is not None and around.parent is not None
            reporter = self._nodes.get(container) if is_instance else None

    def _in_scope(self, listeners: list[_Listener], reporter: RunningNode) -> list[_Listener]:
        """Return the listeners whose scope includes a node, nearest first, ``uncaught`` last."""
        around = []
        group = self._flow.groups.get(reporter.group)
        while group is not None and group["id"] not in around:
            around.append(group["id"])
            group = self._flow.groups.get(str(group.get("g") or ""))
        ranked = []
        for listener in listeners:
            group_id, scope = listener.node.group, listener.scope
            if isinstance(scope, (list, tuple)) and reporter.id not in scope:
                continue
            if scope == "group" and group_id and group_id not in around:
                continue
            ranked.append((around.index(group_id) if group_id in around else len(around), listener))
        ranked.sort(key=lambda item: (item[0], item[1].uncaught))
        return [listener for _, listener in ranked]


def _completes_beside(source: RunningNode | None, listener: RunningNode) -> bool:
    """Return whether a node is in a listener's container; subflow instances never complete."""
    if source is None or source.plan.config is None:
        return False
    return source.plan.container == listener.plan.container


def _without_wired(scope: Any, listener: RunningNode) -> Any:
    """Return a scope without the nodes that the listener is wired to: they would loop."""
    if not isinstance(scope, (list, tuple)):
        return scope
    wired = {target for port in listener.plan.wires for target in port}
    return [id for id in scope if id not in wired]


def _with_payload(msg: Message) -> Message:
    """Compute a deferred payload that a failed node left uncomputed. Blocks."""
    try:
        return computed(msg)
    except FlowError:
        return {**msg, "payload": None}


def _uses(user: RunningNode, config: RunningNode) -> bool:
    values = user.plan.entry.items()
    return any(key != "id" and isinstance(v, str) and v == config.id for key, v in values)


class Receipts:
    """Routes receipts for the current wires; see `vgd_kernel.toolkit.runtime.receipts`.

    Attributes:
        is_used: A node wants receipts, so this table must be rebuilt when wires change.
        kept: The last failed message that its sender still has.
    """

    def __init__(self, nodes: Mapping[str, RunningNode]) -> None:
        self.is_used = False
        self.kept: Message | None = None
        self._nodes = nodes
        self._subscribers: dict[str, list[tuple[RunningNode, bool]]] = {}

    def add(self, subscriber: RunningNode) -> frozenset[str]:
        """Register a node that wants receipts; return the nodes that must report completion."""
        self.is_used = True
        route = route_behind(subscriber.id, self._receivers)
        for id in route.nodes:
            self._subscribers.setdefault(id, []).append((subscriber, id in route.ends))
        return route.ends

    def covers(self, node: RunningNode) -> bool:
        return node.id in self._subscribers

    def _receivers(self, id: str) -> list[tuple[str, Node | None]]:
        wired = (to for port in self._nodes[id].plan.wires for to in port)
        return [(to, self._nodes[to].plan.config) for to in wired]

    def send(self, node: RunningNode, msg: Message, error: str | None = None) -> None:
        """Send receipts for a message that a node has completed or failed on."""
        for subscriber, is_end in self._subscribers.get(node.id, ()):
            handler: Any = subscriber.handler
            if handler is not None and (is_end or error is not None):
                handler(receipt := Receipt(node.id, msg, error))
                if receipt.is_kept:
                    self.kept = msg
