"""Implements *link call*: finds its target *link in* node, and returns messages to the caller.

Source: Node-RED, ``linkcallTargets`` in ``nodes/index.js``. A target is an ID. A dynamic target may
also be the unique name of a link in node on the same tab, or else outside of subflows.
"""

from collections.abc import Callable, Mapping
from itertools import chain
from typing import Any

from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.js.values import to_text, truthy

LINK_IN = "link in"
"""Type of the nodes that can be called."""

Answer = Callable[[str, Message], None]
"""Receives a returned message as ``(call ID, message)``."""


class Links:
    """The link in nodes of a run, and the callers that wait for returned messages."""

    def __init__(self, plan: Plan, nodes: Mapping[str, RunningNode]) -> None:
        self._answers: dict[str, Answer] = {}
        self.update(plan, nodes)

    def update(self, plan: Plan, nodes: Mapping[str, RunningNode]) -> None:
        """Index the link in nodes of a new plan; callers that still exist stay registered."""
        self._nodes = nodes
        self._containers = plan.flow.containers
        self._named: dict[str, list[RunningNode]] = {}
        self._answers = {id: answer for id, answer in self._answers.items() if id in nodes}
        for node in nodes.values():
            if node.type == LINK_IN:
                self._named.setdefault(node.name or node.id, []).append(node)

    def find(self, target: Any, container: str, *, by_name: bool) -> RunningNode:
        """Return the link in node with an ID or, with ``by_name``, a name.

        ``container`` is the caller's tab or subflow instance.

        Raises:
            UnknownNodeError: There is none, or several have the name.
        """
        node = self._nodes.get(target) if isinstance(target, str) else None
        if node is None and by_name and isinstance(target, str):
            node = self._by_name(target, container)
        if node is None or node.type != LINK_IN or node.target is None:
            shown = to_text(target) if truthy(target) else ""
            raise UnknownNodeError(f"target link-in node '{shown}' not found")
        return node

    def _by_name(self, name: str, container: str) -> RunningNode | None:
        candidates = self._named.get(name, [])
        near = [node for node in candidates if node.plan.container == container]
        if len(near) == 1:
            return near[0]
        outside = [node for node in candidates if not self._in_subflow(node)]
        if len(outside) > 1:
            raise UnknownNodeError(f"Multiple link-in nodes named '{name}' found")
        return outside[0] if outside else None

    def _in_subflow(self, node: RunningNode) -> bool:
        container = self._containers.get(node.plan.container)
        return container is not None and container.parent is not None

    def register(self, caller: str, answer: Answer) -> None:
        self._answers[caller] = answer

    def give_back(self, caller: str, call: str, msg: Message) -> bool:
        """Return a message to its caller; the result is False if there is no such caller."""
        answer = self._answers.get(caller)
        if answer is None:
            return False
        answer(call, msg)
        return True


def catches_may_return(plan: Plan) -> bool:
    """Return whether wires lead from a catch node to a link out node in return mode."""
    catches = (id for id, node in plan.nodes.items() if node.type == "catch")
    reached = reachable(catches, lambda id: chain(*plan.nodes[id].wires))
    nodes = (plan.nodes[id] for id in reached)
    return any(node.type == "link out" and node.entry.get("mode") == "return" for node in nodes)
