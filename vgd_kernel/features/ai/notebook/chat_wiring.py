"""Finds or adds the *chat in* and *chat out* nodes for `Flow.chat`, like `model/chat/wiring.ts`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.ai.graph_model import GRAPH_TYPE, is_drawn
from vgd_kernel.features.ai.notebook.chat import Chat
from vgd_kernel.model.document.layout import STEP_X, STEP_Y
from vgd_kernel.model.document.partial_runs import nodes_of
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import entry_name, has_type

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow
    from vgd_kernel.notebook.node_ref import NodeRef

Entry = Mapping[str, Any]

ANSWERING = ("agent", "answer", "chat")
PREPARING = ("prompt", "rerank", "retrieve")
"""Types that stand before those that answer; a chat begins in front of them."""

_EXAMPLE = "flow.chat_in() >> YOUR_NODES >> flow.chat_out()"


def chat_of(flow: BaseFlow, node: str | None, height: int) -> Chat:
    """See `Flow.chat`."""
    flow.settle()
    named = None if node is None else flow.find(node)
    if named is None:
        named = _only(flow, ("chat in",)) or _only(flow, ANSWERING)
    if named is None and not any(map(is_drawn, flow)):
        named = _only(flow, (GRAPH_TYPE,))
    if named is None:
        raise UnknownNodeError(
            f'The flow "{flow.name}" has no chat in, chat, agent or answer node to chat with. Add '
            "a model with flow.chat_node(model=flow.chat_model(NAME, url=URL)), "
            f"or connect your own nodes: {_EXAMPLE}."
        )
    id = str(named["id"]) if has_type(named, "chat in") else _wire(flow, named)
    if not any(wires_of(flow.entry(id))):
        raise FlowError(
            f'The chat in node "{entry_name(flow.entry(id))}" is not connected. '
            f"Connect it like this: {_EXAMPLE}."
        )
    if not any(has_type(entry, "chat out", *ANSWERING) for entry in flow):
        raise FlowError(
            f"The flow has no chat out node to receive the response. Add one: {_EXAMPLE}."
        )
    flow._current_run()

    def ask(question: str, args: Mapping[str, Any]) -> Any:
        if flow.live is None:
            raise FlowError("The flow has stopped. Start it again with flow.run().")
        return flow.live.ask(id, question, **args)

    return Chat(ask, flow=flow, height=height)


def chat_in_of(flow: FlowDocument, node: str | None) -> str:
    """Return the id of the *chat in* node of a deployed flow; see `Deployment.chat`."""
    named = _only(flow, ("chat in",)) if node is None else flow.find(node)
    if named is None or not has_type(named, "chat in"):
        raise UnknownNodeError(
            f"The deployment has no chat in node{f' {node!r}' if node else ''}. Call flow.chat() "
            "to add one, then redeploy."
        )
    return str(named["id"])


def _nodes(flow: FlowDocument, types: Sequence[str]) -> list[Entry]:
    """Return the enabled nodes of some types on enabled tabs."""
    tabs = {entry["id"] for entry in flow if entry["type"] == "tab" and not entry.get("disabled")}
    return [e for e in flow if has_type(e, *types) and e.get("z") in tabs and not e.get("d")]


def _only(flow: FlowDocument, types: Sequence[str]) -> Entry | None:
    nodes = _nodes(flow, types)
    if len(nodes) > 1:
        names = [repr(entry.get("name") or entry["id"]) for entry in nodes]
        raise UnknownNodeError(
            f"The flow has {len(nodes)} nodes to chat with ({', '.join(names)}). Specify which "
            f"one to use: flow.chat({names[0]})."
        )
    return next(iter(nodes), None)


def _sender(flow: BaseFlow, types: Sequence[str], target: Entry) -> Entry | None:
    senders = (e for e in _nodes(flow, types) if any(to == target["id"] for _, to in wires_of(e)))
    return next(senders, None)


def _wire(flow: BaseFlow, answering: Entry) -> str:
    """Put *chat in* and *chat out* around a node, unless that was done; return the first's id."""
    cls = flow.registry.get(answering["type"])
    if cls is not None and not (cls.spec.inputs and cls.spec.count_outputs(answering)):
        raise UnknownNodeError(
            f'The {answering["type"]} node "{answering["id"]}" cannot be used for chat. Choose '
            "a node that has an input and an output."
        )
    chain = [answering]
    while (before := _sender(flow, PREPARING, chain[0])) is not None and before not in chain:
        chain.insert(0, before)
    graphs = (entry for entry in _nodes(flow, (GRAPH_TYPE,)) if is_drawn(entry))
    graph = next((e for e in graphs if answering["id"] in nodes_of(flow, e["id"], "from")), None)
    if graph is not None:
        chain.insert(0, graph)  # a wire to one of its steps would go past it
    if (start := _sender(flow, ("chat in",), chain[0])) is not None:
        return str(start["id"])
    first, tab = chain[0], answering["z"]
    x, y = first["x"] - STEP_X, first["y"]
    if x < STEP_X / 2:  # no room at the left
        x, y = first["x"], y + STEP_Y
    x, y = flow._free_spot(x, y, "chat in")
    id = flow.add(flow.registry.builtin_name("chat in"), x=x, y=y, z=tab).id
    flow.wire(id, first["id"])
    ends = {entry["id"] for entry in _nodes(flow, ("chat out",))}
    if not ends & nodes_of(flow, answering["id"], "from"):
        out = flow.add(flow.registry.builtin_name("chat out"), z=tab)
        for port in (graph and _exits(flow, graph, answering)) or [flow[answering["id"]]]:
            port >> out
    return id


def _exits(flow: BaseFlow, graph: Entry, step: Entry) -> list[NodeRef]:
    """Return the output ports, from a step onward, that are not wired to another step."""
    behind = nodes_of(flow, step["id"], "from")
    steps = {entry["id"] for entry in flow if entry.get("g") == graph.get("g")}
    return [
        flow[entry["id"]][port]
        for entry in flow
        if entry["id"] in steps and entry["id"] in behind
        for port, targets in enumerate(entry.get("wires", ()))
        if steps.isdisjoint(targets)
    ]
