"""A flow in which nothing can run is not a successful job."""

from __future__ import annotations

from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.model.expand import STATUS_TYPE, SUBFLOW_PREFIX, Expanded, expand
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import installed

PASSIVE_TYPES = frozenset({
    "catch", "complete", "debug", "junction", "link call", "link in", "link out", "status",
    STATUS_TYPE,
})  # fmt: skip
"""Nodes that only pass on or show what other nodes do."""


def refuse_empty(document: FlowDocument, name: str) -> None:
    """Refuse to run a flow that would do nothing.

    Raises:
        TargetError: It has no nodes, or none of its enabled nodes does any work.
    """
    flow = expand(document)
    nodes = [entry for entry in flow.nodes.values() if _is_node(entry)]
    if not nodes:
        raise TargetError(
            f"The flow {name} is empty: it has no nodes to run. Add nodes and save it, or choose "
            "another file for the job."
        )
    if all(entry["type"] in PASSIVE_TYPES or _is_disabled(entry, flow) for entry in nodes):
        raise TargetError(
            f"The flow {name} has nothing to run: its nodes are disabled or only wait for other "
            "nodes. Enable or add a node that starts the flow, and save it."
        )


def _is_node(entry: Entry) -> bool:
    if entry["type"] == "comment" or entry["type"].startswith(SUBFLOW_PREFIX):
        return False  # the nodes inside a subflow instance are entries of their own
    node_class = installed().get(entry["type"])
    return node_class is None or not node_class.spec.config


def _is_disabled(entry: Entry, flow: Expanded) -> bool:
    return bool(entry.get("d")) or flow.is_disabled(str(entry.get("z") or ""))


__all__ = ("refuse_empty",)
