"""What would come to a node: the steps before it are previewed, the rest is as it was last seen."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.compile import NodePlan, Plan
from vgd_kernel.features.tables.preview import PREVIEW_ROWS, Arrival, Preview, Previews
from vgd_kernel.model.confinement import Policy
from vgd_kernel.model.confinement_rules import refuse_overstep
from vgd_kernel.model.deferred import is_deferred
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.labels import node_label
from vgd_kernel.model.libraries import need_libraries
from vgd_kernel.model.message import Message
from vgd_kernel.model.pins import pins_of
from vgd_kernel.model.variables import Variables
from vgd_kernel.nodes.common.notebook_variable import NotebookVariable
from vgd_kernel.services.pins import read_pin
from vgd_kernel.services.variables import Snapshots

MOST_STEPS = 200
"""Longest chain of steps that is previewed; Python's stack has room for some 300."""

_ADDRESS = re.compile(r"(?!file:)[a-z][a-z0-9+]*://\S+", re.IGNORECASE)


class UnapprovedAddressError(FlowError):
    """A step would reach another machine, and opening a form must reach nobody unasked.

    Attributes:
        address: What it would read.
    """

    def __init__(self, address: str) -> None:
        """Keep the address."""
        super().__init__(f"The preview needs to read {address}")
        self.address = address


def is_table(value: Any) -> bool:
    """Tell whether a value is a DataFrame, without importing pandas."""
    return hasattr(value, "itertuples")


def senders_of(nodes: Mapping[str, NodePlan], id: str) -> Iterator[tuple[NodePlan, int]]:
    """Yield node and port of all that send to a node, through junctions, links and subflows."""
    targets, passed = [id], {id}
    for target in targets:
        for node in nodes.values():
            for port, wires in enumerate(node.wires):
                if target not in wires:
                    continue
                if node.config is not None and not node.config.spec.passes_through:
                    yield node, port
                elif node.id not in passed:
                    passed.add(node.id)
                    targets.append(node.id)


class LastMessages:
    """The last messages that came to nodes with a preview from nodes without one, run after run.

    Attributes:
        count: Of all messages that were seen.
    """

    def __init__(self) -> None:
        """Begin without any."""
        self.count = 0
        self._by_node: dict[str, dict[object, tuple[Message, bool]]] = {}

    def prepare(self, run: Run) -> None:
        """Look at a run until it ends."""
        self.tap(run)

    def tap(self, run: Run) -> list[Callable[[], None]]:
        """Tap the nodes that steps without a preview send to; return what ends the taps."""
        ends = []
        nodes = {id: plan for id in run.counters() if (plan := run.plan_of(id)) is not None}
        for id, node in nodes.items():
            if hasattr(node.config, "preview"):
                senders = [sender.config for sender, _ in senders_of(nodes, id)]
                if not senders or not all(hasattr(sender, "preview") for sender in senders):
                    take = partial(self._take, id, max(1, len(senders)))
                    ends.append(run.tap(id, take, takes_deferred=True))
        return ends

    def of(self, node: str) -> list[tuple[Message, bool]]:
        """Return the messages of a node, each with whether its table was cut; from any thread."""
        return list(self._by_node.get(node, {}).values())

    def _take(self, node: str, wires: int, msg: Message) -> None:
        """Keep a message; those of several wires are told apart by topic and columns."""
        payload: Any = msg.get("payload")
        if is_deferred(payload):
            return  # its sender has a preview
        is_cut, columns = False, ()
        if is_table(payload):
            is_cut, columns = len(payload) > PREVIEW_ROWS, tuple(payload.columns)
            payload = payload.head(PREVIEW_ROWS).copy(deep=is_cut)  # a view would hold all rows
        elif isinstance(payload, list):
            is_cut, payload = len(payload) > PREVIEW_ROWS, payload[:PREVIEW_ROWS]
        key = (str(msg.get("topic", "")), columns)
        others = [item for item in self._by_node.get(node, {}).items() if item[0] != key]
        newest = (key, ({**msg, "payload": payload}, is_cut))
        self._by_node[node] = dict([*others, newest][-wires:])
        self.count += 1


@dataclass
class Upstream:
    """One walk back from a node.

    Attributes:
        plan: The flow.
        policy: What its nodes may do.
        last: What came to them in runs.
        addresses: Those that the person has agreed to read.
        is_cut: Some step has only the beginning of its table.
        needs_run: Something comes from a node without a preview, and was never seen.
        locate: Returns the path for the name of a file, as in a run.
        variables: Returns the variables of the notebook.
    """

    plan: Plan
    policy: Policy
    last: LastMessages
    addresses: Sequence[str]
    is_cut: bool = False
    needs_run: bool = False
    locate: Callable[[str], str] = str
    variables: Callable[[], Variables] = Snapshots
    _results: dict[str, tuple[Mapping[str, Any], Sequence[Any]]] = field(default_factory=dict)

    def arrivals(self, id: str, way: tuple[str, ...] = ()) -> list[Arrival]:
        """Return what would come to a node; ``way`` are the nodes that the walk came from.

        Raises:
            FlowError: A step before it fails; the text names that step.
        """
        if len(way) > MOST_STEPS:
            raise FlowError(f"Cannot preview a node with more than {MOST_STEPS} upstream steps.")
        arrivals, unknown = [], []
        for sender, port in senders_of(self.plan.nodes, id):
            origin = sender.id, _label(sender)
            if (pin := pins_of(sender.entry)) is not None:
                pins = read_pin(pin)
                pinned = pins[port][-1:] if port < len(pins) else []
                arrivals += [Arrival(*origin, msg) for msg in pinned]
            elif isinstance(sender.config, NotebookVariable):
                arrivals.append(Arrival(*origin, {"payload": self._value_of(sender.config)}))
            elif not isinstance(sender.config, Previews):
                unknown.append(origin)
            elif sender.id != id and sender.id not in way:
                msg, ports = self._result(sender, (*way, id))
                if port < len(ports) and ports[port] is not None:
                    arrivals.append(Arrival(*origin, {**msg, "payload": ports[port]}))
        return [*arrivals, *self._last_seen(id, unknown, arrivals)]

    def preview(self, node: NodePlan, arrivals: Sequence[Arrival]) -> Preview:
        """Return what a node makes of its arrivals.

        Raises:
            FlowError: It fails, or may not do its work here.
        """
        config = node.config
        assert config is not None, "only nodes with a preview are asked"
        need_libraries(config.spec, node.id)
        refuse_overstep(config, self.policy)
        for name, hint in config.spec.form.items():
            text = str(node.entry.get(name, "")).strip() if hint.get("widget") == "file" else ""
            is_read = not hint.get("writes")
            if is_read and _ADDRESS.search(text) and text not in self.addresses:
                raise UnapprovedAddressError(text)
            if is_read and text:
                config = config.model_copy(update={name: self._located(text)})
            elif is_read and hint.get("widget") == "file":
                arrivals = [self._with_located_file(arrival) for arrival in arrivals]
        assert isinstance(config, Previews), "only nodes with a preview are asked"
        return config.preview(arrivals)

    def _value_of(self, node: NotebookVariable) -> Any:
        value = self.variables().read(node.variable, node.snapshot)
        if is_table(value) and len(value) > PREVIEW_ROWS:
            self.is_cut = True
            return value.head(PREVIEW_ROWS).copy()
        return value

    def _located(self, text: str) -> str:
        name = text.strip().strip('"')
        return name if "://" in name or name.startswith("~") else self.locate(name)

    def _with_located_file(self, arrival: Arrival) -> Arrival:
        name = arrival.msg.get("filename")
        if not isinstance(name, str):
            return arrival
        return replace(arrival, msg={**arrival.msg, "filename": self._located(name)})

    def _last_seen(
        self, id: str, senders: Sequence[tuple[str, str]], previewed: Sequence[Arrival]
    ) -> list[Arrival]:
        """Return what the senders without a preview sent in a run."""
        if not senders:
            return []
        known = [_columns(arrival.msg) for arrival in previewed]
        seen = self.last.of(id)
        seen = sorted(seen, key=lambda item: _columns(item[0]) not in known)[-len(senders) :]
        is_started_only = all(self.plan.nodes[sender].type == "inject" for sender, _ in senders)
        config = self.plan.nodes[id].config
        reads_file = config is not None and any(
            hint.get("widget") == "file" and not hint.get("writes")
            for hint in config.spec.form.values()
        )
        self.needs_run |= len(seen) < len(senders) and not (is_started_only and reads_file)
        self.is_cut |= any(is_cut for _, is_cut in seen)
        origin = senders[0] if len(senders) == 1 else ("", "")
        return [Arrival(*origin, msg) for msg, _ in seen]

    def _result(
        self, node: NodePlan, way: tuple[str, ...]
    ) -> tuple[Mapping[str, Any], Sequence[Any]]:
        """Return the message that a step would hand on, and its payload on each port."""
        if node.id not in self._results:
            arrivals = self.arrivals(node.id, way)
            try:
                preview = self.preview(node, arrivals)
            except UnapprovedAddressError:
                raise
            except FlowError as error:
                raise FlowError(f"The upstream step “{_label(node)}” failed: {error}") from None
            self.is_cut |= preview.is_cut
            ports = preview.ports or [preview.figure if preview.table is None else preview.table]
            self._results[node.id] = (arrivals[0].msg if arrivals else {}), ports
        return self._results[node.id]


def _label(node: NodePlan) -> str:
    return node_label(node.entry, None if node.config is None else type(node.config))


def _columns(msg: Mapping[str, Any]) -> tuple[Any, ...]:
    payload: Any = msg.get("payload")
    return tuple(payload.columns) if is_table(payload) else ()
