"""Groups in a flow, and its graphs for those who go on with LangGraph."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.expand import expand
from vgd_kernel.model.graphs import GRAPH_TYPE, find_graphs
from vgd_kernel.model.libraries import need_libraries
from vgd_kernel.notebook.node_ref import NodeRef

if TYPE_CHECKING:
    from langgraph.graph.state import CompiledStateGraph

    from vgd_kernel.notebook.flow import Flow

_MARGIN_X, _MARGIN_Y = 110, 60
"""From the centres of the outermost nodes to the frame of their group, in pixels."""


class FlowGraphs:
    """The part of a `Flow` that makes groups and hands out graphs."""

    def group(self, *nodes: NodeRef | str, name: str = "") -> str:
        """Draw a frame around some nodes, and return its id; it bounds a *langgraph*.

        Args:
            nodes: Of one tab, and in no group yet; or their ids or names.
            name: Stands in the frame.

        Raises:
            FlowError: There are none, or they cannot be in one group.
        """
        flow = cast("Flow", self)
        entries = [flow.find(node if isinstance(node, str) else node.id) for node in nodes]
        if len({entry.get("z") for entry in entries}) != 1 or any(
            entry.get("g") or "x" not in entry for entry in entries
        ):
            raise FlowError(
                f"{', '.join(entry['id'] for entry in entries) or 'no nodes'} cannot be a group; "
                "expected nodes of one tab that are in no other group, and no config nodes."
            )
        xs, ys = [entry["x"] for entry in entries], [entry["y"] for entry in entries]
        id = flow._free_id(name or "group")
        members = list(dict.fromkeys(entry["id"] for entry in entries))
        flow.insert(
            {
                "id": id, "type": "group", "z": entries[0]["z"], "name": name,
                "style": {"label": True}, "nodes": members,
                "x": min(xs) - _MARGIN_X, "y": min(ys) - _MARGIN_Y,
                "w": max(xs) - min(xs) + 2 * _MARGIN_X,
                "h": max(ys) - min(ys) + 2 * _MARGIN_Y,
            }
        )  # fmt: skip
        for member in members:
            flow.update(member, {"g": id})
        return id

    def to_langgraph(
        self, node: str | None = None, *, checkpointer: Any = None
    ) -> CompiledStateGraph[Any]:
        """Return a drawn graph as LangGraph's own object; its ``builder`` is the StateGraph.

        ``graph.invoke({"msg": {"payload": 1}})`` returns ``{"msg": ...}``, the last message that a
        step sent. The steps are the nodes of the live run, which is started when there is none.

        Args:
            node: Id or name of the *langgraph* node; not needed when there is only one.
            checkpointer: One of LangGraph's. A graph that asks people needs one, and takes their
                answers as ``Command(resume=answer)``.

        Raises:
            FlowError: It is not clear which graph is meant, or the flow cannot run.
        """
        flow = cast("Flow", self)
        flow.settle()
        expanded = expand(flow)
        names = {id: expanded.nodes[id].get("name") for id in find_graphs(expanded)}
        starts = [id for id, name in names.items() if node is None or node in (id, name)]
        if len(starts) != 1:
            called = "" if node is None else f" called {node!r}"
            raise FlowError(
                f"this flow has {len(starts) or 'no'} drawn graphs{called}; expected one. Wire a "
                "langgraph node before the first step, or name one: to_langgraph(NODE)."
            )
        if kind := flow.registry.get(GRAPH_TYPE):
            need_libraries(kind.spec, starts[0])
        from vgd_kernel.features.ai.notebook.graph_export import export_graph

        return export_graph(flow, expanded, starts[0], checkpointer)


__all__ = ("FlowGraphs",)
