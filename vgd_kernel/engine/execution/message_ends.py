"""Detects that a request will get no response, because its message has reached a dead end.

That happens when its last copy leaves by an unwired output, or matches no rule.

A message is followed only through nodes that declare ``passes_once``: they send it in one step,
or not at all, and keep nothing of it. Any other node could respond later, as a function does that
stores ``msg.res``, so a message that reaches one is forgotten and its caller waits as usual.

Ports are observed only while a message is followed, and none is followed unless it can reach
such an end. Other flows pay one lookup for each call, and nothing for a hop.

An HTTP request also ends, with the status 500, at an error that nothing answers.
"""

import asyncio
from collections.abc import Callable, Container, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from typing import Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.engine.reporting.event_dispatch import Reports
from vgd_kernel.engine.scheduling.ports import Port
from vgd_kernel.engine.state.acknowledgements import Custody
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node
from vgd_kernel.toolkit.net.http import HttpResponse

MAX_FOLLOWED = 10_000
"""A request that a node drops without a report never ends, so the oldest ones are forgotten."""


class _Components(Protocol):
    """The part of `RunComponents` that is needed here."""

    plan: Plan
    nodes: dict[str, RunningNode]
    reports: Reports
    custody: Custody


@dataclass(slots=True)
class _Trail:
    """The path of one message.

    Attributes:
        stops: The nodes at which it is forgotten: the caller's output, and those that had a copy
            before, because two copies in one node cannot be told apart.
        holders: The nodes that have a copy and have not sent it yet.
        exit: Where the last copy ended: a node, and its unwired port or None if no rule matched.
    """

    on_end: Callable[[str], None]
    stops: set[str]
    holders: set[str]
    exit: tuple[RunningNode, int | None] | None = None


@dataclass(slots=True)
class _Observer:
    """A `PortObserver` that passes what a port sends to a function."""

    report: Callable[[Sequence[Message]], None]
    is_paused: bool = False
    is_shown: bool = False
    needs_all: bool = False

    def sent(self, msgs: Sequence[Message]) -> None:
        self.report(msgs)

    def streaming(self, msgs: Sequence[Message], entries: object) -> None:
        """Do nothing: a node that passes a message once sends no stream."""


class MessageEnds:
    """Follows the messages of one run for which a caller waits."""

    def __init__(self, components: _Components, hosted: Callable[[], Container[str]]) -> None:
        """``hosted`` returns the IDs of the nodes that run in Node.js."""
        self._components = components
        self._hosted = hosted
        self._trails: dict[str, _Trail] = {}
        self._observed: set[str] = set()
        self._observers: dict[Port, _Observer] = {}
        self._plan = components.plan
        self._may_end: dict[tuple[str, bool], bool] = {}
        components.reports.on_error.append(self._failed)

    def may_end(self, start: str, *, is_request: bool = False) -> bool:
        """Return whether a node's messages are worth following.

        An HTTP request is not if Node-RED could run the flow, because Node-RED leaves it open.
        """
        if self._plan is not self._components.plan:
            self._plan, self._may_end = self._components.plan, {}
        key = start, is_request
        if key not in self._may_end:
            is_exempt = is_request and self._suits_node_red()
            self._may_end[key] = not is_exempt and self._reaches_end(start)
        return self._may_end[key]

    def _suits_node_red(self) -> bool:
        return all(_is_from_node_red(plan.config) for plan in self._components.plan.nodes.values())

    def follow(
        self, msgid: str, start: str, on_end: Callable[[str], None], *, output: str = ""
    ) -> None:
        """Call back with an explanation if a message ends without having reached ``output``."""
        if len(self._trails) >= MAX_FOLLOWED:
            self.forget(next(iter(self._trails)))
        self._trails[msgid] = _Trail(on_end, stops={start, output}, holders={start})
        self._observe(self._components.nodes[start])

    def forget(self, msgid: str) -> None:
        if self._trails.pop(msgid, None) is not None and not self._trails:
            for port, observer in self._observers.items():
                port.observe(observer, is_attached=False)
            self._observers.clear()
            self._observed.clear()

    def unmatched(self, node: RunningNode, msg: Message) -> None:
        """End the copy that has matched no rule of a node."""
        if not self._trails:
            return
        msgid = str(msg.get("_msgid"))
        trail = self._trails.get(msgid)
        if trail is not None and node.id in trail.holders:
            trail.holders.remove(node.id)
            trail.exit = node, None
            asyncio.get_running_loop().call_soon(self._end, msgid)

    def connected(self, node: RunningNode) -> None:
        """Observe the new ports of a node that starts with its first message, or restarts."""
        if node.id in self._observed:
            self._observe(node)

    def _observe(self, node: RunningNode) -> None:
        self._observed.add(node.id)
        for number, port in enumerate(node.ports):
            if port not in self._observers:
                self._observers[port] = _Observer(partial(self._sent, node, number))
                port.observe(self._observers[port])

    def _sent(self, node: RunningNode, port: int, msgs: Sequence[Message]) -> None:
        for msg in msgs:
            msgid = str(msg.get("_msgid"))
            if (trail := self._trails.get(msgid)) is None:
                continue
            if not self._advance(trail, node, port):
                self.forget(msgid)
            elif not trail.holders:
                # the same step may still send copies on other ports
                asyncio.get_running_loop().call_soon(self._end, msgid)

    def _advance(self, trail: _Trail, node: RunningNode, port: int) -> bool:
        """Move a copy over the wires of a port; return whether it can still be followed."""
        if not self._passes_once(node.id) or port >= len(node.plan.wires):  # it was edited
            return False
        trail.holders.discard(node.id)
        if not node.plan.wires[port]:
            trail.exit = node, port
        for id in node.plan.wires[port]:
            if id in trail.stops or not self._passes_once(id):
                return False
            receiver = self._components.nodes[id]
            if receiver.plan.wires:  # a debug node ends its copy
                trail.stops.add(id)
                trail.holders.add(id)
                self._observe(receiver)
        return True

    def _end(self, msgid: str) -> None:
        trail = self._trails.get(msgid)
        if trail is not None and not trail.holders:
            self.forget(msgid)
            if trail.exit is not None:
                trail.on_end(_explanation(*trail.exit))

    def _failed(
        self, id: str, author: str, error: object, msg: Message | None, is_caught: bool
    ) -> None:
        if not isinstance(msg, dict):
            return
        if self._trails:  # a catch node may respond
            self.forget(str(msg.get("_msgid")))
        response, reports = msg.get("res"), self._components.reports
        if not isinstance(response, HttpResponse) or response.is_answered:
            return
        # an outbox sends its message again, and a graph reports the failure of its step
        is_handled = msg is reports.routing.receipts.kept or author in reports.failing
        is_exempt = not self._components.custody.is_available and self._suits_node_red()
        is_handled = is_handled or (is_caught and self._may_catch_respond(id))
        if not (is_handled or is_exempt or self._is_beside_response(id)):
            # the node may send the message all the same, or a caller may catch the error
            self._components.custody.after_handled(partial(_answer_failure, response))

    def _types_from(self, starts: Iterable[str]) -> set[str]:
        nodes = self._components.plan.nodes
        later = reachable(starts, lambda id: chain(*nodes[id].wires))
        return {nodes[id].builtin_type for id in later}

    def _may_catch_respond(self, id: str) -> bool:
        """Return False if a node leads to a response, and no catch node does."""
        nodes = self._components.plan.nodes
        if id not in nodes or "http response" not in self._types_from([id]):
            return True
        catches = [id for id, plan in nodes.items() if plan.builtin_type == "catch"]
        ways = {"http response", "wire out", "link out", "link call"}
        return not ways.isdisjoint(self._types_from(catches))

    def _is_beside_response(self, id: str) -> bool:
        """Return whether a node is on a side branch, so that its failure keeps nobody waiting."""
        plan, types_from = self._components.plan, self._types_from
        if id not in plan.nodes or types_from([id]) & {"http response", "wire out"}:
            return False
        return "http response" in types_from(reachable([id], lambda id: plan.senders.get(id, ())))

    def _passes_once(self, id: str) -> bool:
        node = self._components.nodes.get(id)
        if node is None or node.plan.dead_ends or id in self._hosted():
            return False
        if id in self._components.reports.routing.completes:  # a complete node gets a copy
            return False
        config = node.plan.config
        if config is None:
            return node.type.startswith(SUBFLOW_PREFIX)
        return config.passes_once

    def _reaches_end(self, start: str) -> bool:
        def ports(id: str) -> Sequence[Sequence[str]]:
            return self._components.nodes[id].plan.wires if self._passes_once(id) else ()

        region = reachable([start], lambda id: [to for wires in ports(id) for to in wires])
        plans = (self._components.nodes[id].plan for id in region if ports(id))
        if any(plan.traits.may_not_match for plan in plans):
            return True
        return not all(wires for id in region for wires in ports(id))


def _answer_failure(response: HttpResponse) -> None:
    with suppress(ThrownError):  # it has been answered meanwhile, or has timed out
        response.answer(500, [], b"a node of the flow has failed; see the flow's log")


def _is_from_node_red(config: Node | None) -> bool:
    if config is None or config.spec.hidden or isinstance(config, Guest):
        return True
    return config.follows_node_red()


def _explanation(node: RunningNode, port: int | None) -> str:
    if port is None:
        return (
            f'The message matched no rule of node "{node.display_name}". Add an "otherwise" rule, '
            "and wire it to a node that leads to the response."
        )
    names = node.plan.traits.branch_names
    output = f'the output "{names[port]}"' if port < len(names) else f"output {port + 1}"
    return (
        f'The message left node "{node.display_name}" by {output}, which is not wired. '
        "Wire it to a node that leads to the response."
    )
