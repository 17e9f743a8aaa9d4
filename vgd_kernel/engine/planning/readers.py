"""Finds the read-only nodes, which can share one clone of a message.

Fan-out costs one clone per receiver, mostly in memory. Receivers that never modify a message, and
pass it only to nodes that do not either, get the same object.
"""

from __future__ import annotations

from collections.abc import Mapping

from vgd_kernel.engine.planning.compile import NodePlan


class Readers:
    """The IDs of the nodes downstream of which no message is modified; computed lazily."""

    def __init__(self, nodes: Mapping[str, NodePlan]) -> None:
        self._nodes = nodes
        self._known: dict[str, bool] = {}

    def __contains__(self, id: str) -> bool:
        known = self._known.get(id)
        if known is None:
            known = self._known[id] = self._search(id)
        return known

    def _search(self, id: str) -> bool:
        visited, ahead = {id}, [id]
        while ahead:
            next_id = ahead.pop()
            node = self._nodes[next_id]
            if self._known.get(next_id, True) and node.config and node.config.only_reads:
                behind = {target for wires in node.wires for target in wires} - visited
                visited |= behind
                ahead += behind
            else:
                return False
        self._known |= dict.fromkeys(visited, True)
        return True
