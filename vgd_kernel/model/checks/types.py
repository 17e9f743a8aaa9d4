"""Checks for wires that carry a type which their target does not accept."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.catalog.port_types import resolve
from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.wiring import links_of, wires_of
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.registry import mention

DEPTH = 50
"""The number of nodes that a type is traced back through before it counts as unknown."""


def check_types(view: View) -> Iterator[Problem]:
    """Yield an error for each wire whose known types cannot match."""
    types = _Types(view)
    for entry in view.running():
        for port, target in wires_of(entry):
            source = sender_at(view, entry["id"], port)
            for name, accepted in types.input_types(target):
                sent = types.output_types(source, name)
                if sent and sent.isdisjoint(accepted):
                    receiver = mention(view.document.entry(target))
                    yield make_problem(
                        entry,
                        f"wires.{port}",
                        f"The wire to {receiver} sends msg.{name} as {' or '.join(sorted(sent))}",
                        " or ".join(accepted),
                        "Convert the value first, or connect a different node.",
                        code="type-mismatch",
                        severity="error",
                    )


class _Types:
    """Infers and caches the input and output types of nodes."""

    def __init__(self, view: View) -> None:
        self._view = view
        self._accepted: dict[str, dict[str, tuple[str, ...]]] = {}
        self._outputs: dict[tuple[str, str], frozenset[str]] = {}
        self._called = view.calls_links_by_name() or any(True for _ in view.of_type("link call"))
        self._senders = senders_of(view)

    def input_types(self, id: str) -> Iterator[tuple[str, tuple[str, ...]]]:
        """Yield each property and the types that a node, or a subflow's first nodes, accept."""
        for receiver in receivers_of(self._view, id):
            yield from self._accepted_by(receiver).items()

    def _accepted_by(self, id: str) -> dict[str, tuple[str, ...]]:
        """Return the types that a node takes, by property."""
        if id not in self._accepted:
            config = self._view.configs.get(id)
            shape = config.spec.accepts if config is not None else {}
            runs = id in self._view.document and self._view.runs(self._view.document.entry(id))
            known = config is not None and shape and runs
            self._accepted[id] = resolve(shape, config.to_raw()) if known and config else {}
        return self._accepted[id]

    def output_types(self, id: str, name: str, depth: int = 0) -> frozenset[str]:
        """Return the types of a property in a node's output, or an empty set if unknown."""
        key = (id, name)
        if key not in self._outputs:
            self._outputs[key] = frozenset()  # within a cycle
            self._outputs[key] = self._find(id, name, depth)
        return self._outputs[key]

    def _find(self, id: str, name: str, depth: int) -> frozenset[str]:
        document = self._view.document
        if id in document and not definition_of(document.entry(id)):  # else a port or an instance
            config = self._view.configs.get(id)
            if config is None:
                return frozenset()
            spec = config.spec
            own = resolve(spec.gives, config.to_raw()) if spec.gives else {}
            if name in own:
                return frozenset(own[name])
            if any(key == name or key.startswith("=") for key in spec.gives):
                return frozenset()
            open_end = spec.type == "link in" and self._called
            if open_end or not (spec.keeps or spec.passes_through):
                return frozenset()
        senders = self._senders.get(id, set())
        if depth > DEPTH or not senders:
            return frozenset()
        upstream = [self.output_types(source, name, depth + 1) for source in senders]
        return frozenset().union(*upstream) if all(upstream) else frozenset()


def sender_at(view: View, id: str, port: int) -> str:
    """Return the ID of the node, or the subflow port, that sends from an output."""
    definition = definition_of(view.document.entry(id)) if id in view.document else ""
    return f"{definition}:out:{port}" if definition else id


def definition_of(entry: Entry) -> str:
    """Return the id of the subflow that an entry is an instance of; empty for any other node."""
    kind = entry["type"]
    return kind.removeprefix(SUBFLOW_PREFIX) if kind.startswith(SUBFLOW_PREFIX) else ""


def senders_of(view: View) -> dict[str, set[str]]:
    """Return the IDs of the senders of each node or subflow port, through links and subflows.

    Subflow ports count as nodes, with the IDs that the canvas gives them (``SUBFLOW:in:0``,
    ``SUBFLOW:out:1``). A subflow's input receives from all its instances. The TypeScript
    counterpart is ``labextension/src/model/senders.ts``.
    """
    senders: dict[str, set[str]] = {}
    links = links_of(view.document)
    for entry in view.running():
        for port, target in wires_of(entry):
            senders.setdefault(target, set()).add(sender_at(view, entry["id"], port))
        for target in links.get(entry["id"], ()):
            senders.setdefault(target, set()).add(entry["id"])
        if definition := definition_of(entry):
            senders.setdefault(f"{definition}:in:0", set()).add(entry["id"])
    for entry in view.document:
        if entry["type"] == "subflow":
            for target, source in _inner_wires(view, entry):
                senders.setdefault(target, set()).add(source)
    return senders


def receivers_of(view: View, id: str) -> Iterator[str]:
    """Yield the nodes that receive a node's input: itself, or a subflow's first inner nodes."""
    waiting, seen = [id], set()
    while waiting:
        receiver = waiting.pop()
        if receiver in seen or receiver not in view.document:
            continue
        seen.add(receiver)
        definition = definition_of(view.document.entry(receiver))
        if definition and definition in view.document:
            inputs = _ports(view.document.entry(definition).get("in"))
            waiting += [end for port in inputs for end, _ in _ends(port)]
        else:
            yield receiver


def _inner_wires(view: View, definition: Entry) -> Iterator[tuple[str, str]]:
    """Yield (target, source) for the wires at the ports of a subflow."""
    id = definition["id"]
    for port in _ports(definition.get("in")):
        yield from ((end, f"{id}:in:0") for end, _ in _ends(port))
    for index, port in enumerate(_ports(definition.get("out"))):
        for end, number in _ends(port):
            source = f"{id}:in:0" if end == id else sender_at(view, end, number)
            yield f"{id}:out:{index}", source


def _ports(value: Any) -> list[Mapping[str, Any]]:
    items = value if isinstance(value, list) else []
    return [port for port in items if isinstance(port, dict)]


def _ends(port: Mapping[str, Any]) -> Iterator[tuple[str, int]]:
    """Yield (id, port) for each end that is well formed."""
    wires = port.get("wires")
    for wire in wires if isinstance(wires, list) else ():
        if isinstance(wire, dict) and isinstance(wire.get("id"), str):
            number = wire.get("port", 0)
            yield wire["id"], number if isinstance(number, int) else 0
