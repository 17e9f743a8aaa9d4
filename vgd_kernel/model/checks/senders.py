"""Which nodes a message comes from, through links and subflows.

The ports of a subflow count as nodes, with the ids that the canvas gives them (``SUBFLOW:in:0``,
``SUBFLOW:out:1``): what comes to its input comes from all its instances. The twin of
``labextension/src/model/senders.ts``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.checks.view import Entry, View
from vgd_kernel.model.expand import SUBFLOW_PREFIX
from vgd_kernel.model.wiring import links_of, wires_of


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
