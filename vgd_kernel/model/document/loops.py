"""Finds the loops of a flow: the steps that a ``starts loop`` node runs for each item.

`vgd_kernel.engine.loops` runs them.
"""

from collections.abc import Mapping, Sequence

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.expand import LISTENERS, Expanded
from vgd_kernel.model.document.wiring import Wiring, wires_of
from vgd_kernel.model.registry import has_role


@dataclass(frozen=True, slots=True)
class Loop:
    """The nodes of one loop, by their IDs in the expanded flow.

    Attributes:
        body: All that follows the start up to the ends, the nearest first. It includes the *catch*
            nodes that hear only the body, and what follows them.
        ends: The nodes with the role ``ends loop`` that the body leads to.
        inputs: The wires into the body from other nodes than the start, as sender and receiver.
        wiring: That of the entire flow.
    """

    start: str
    body: Sequence[str]
    ends: Sequence[str]
    inputs: Sequence[tuple[str, str]]
    wiring: Wiring


def find_loops(flow: Expanded) -> dict[str, Loop]:
    """Return the loops of the enabled nodes by their starts, whether or not they are valid."""
    entries = {id: entry for id, entry in flow.nodes.items() if not flow.is_node_disabled(entry)}
    ends = {id for id, entry in entries.items() if has_role(entry, "ends loop")}
    wires = [
        (id, to) for id, entry in entries.items() for _, to in wires_of(entry) if to in entries
    ]
    wiring, to_ends = Wiring(wires), Wiring(wire for wire in wires if wire[0] not in ends)
    scopes: Mapping[str, set[str]] = {
        id: set(map(str, entry["scope"]))
        for id, entry in entries.items()
        if entry["type"] in LISTENERS and isinstance(entry.get("scope"), list) and entry["scope"]
    }

    def loop_of(start: str) -> Loop:
        steps = set(to_ends.downstream([start])) - ends - {start}
        listeners = [id for id, scope in scopes.items() if scope <= steps]
        reached = to_ends.downstream([start, *listeners])
        body = [id for id in reached[1:] if id not in ends]
        members = set(reached) - ends
        inputs = [(by, id) for id in body for by in wiring.senders(id) if by not in members]
        return Loop(start, body, [id for id in reached if id in ends], inputs, wiring)

    return {id: loop_of(id) for id, entry in entries.items() if has_role(entry, "starts loop")}


def outermost(flow: Expanded, id: str) -> str:
    """Return the ID of the subflow instance on a tab that contains a node, or else its own."""
    container = flow.containers.get(str(flow.nodes[id].get("z")))
    return id if container is None or container.parent is None else outermost(flow, container.id)
