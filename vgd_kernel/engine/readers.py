"""Which nodes may share one clone of a message: those by which nobody changes it.

A wire to many nodes costs a clone for each. Most of a copy's price is memory, so where several
receivers, and all that they hand the message to, only read, they get one object.
"""

from __future__ import annotations

from collections.abc import Mapping

from vgd_kernel.engine.compile import NodePlan


class Readers:
    """The ids of nodes by which no message is changed, found when they are asked for."""

    def __init__(self, nodes: Mapping[str, NodePlan]) -> None:
        """Take the nodes of a plan, by id."""
        self._nodes = nodes
        self._known: dict[str, bool] = {}

    def __contains__(self, id: str) -> bool:
        """Tell whether a node and all that are behind it only read."""
        known = self._known.get(id)
        if known is None:
            known = self._known[id] = self._look(id)
        return known

    def _look(self, id: str) -> bool:
        found, ahead = {id}, [id]
        while ahead:
            next_id = ahead.pop()
            node = self._nodes[next_id]
            if self._known.get(next_id, True) and node.config and node.config.only_reads:
                behind = {target for wires in node.wires for target in wires} - found
                found |= behind
                ahead += behind
            else:
                return False
        self._known |= dict.fromkeys(found, True)
        return True
