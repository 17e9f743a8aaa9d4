"""Finds the dependencies between a flow's notebooks, and the nodes that are not exported."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from typing import Any

from vgd_kernel.features.jobs.exporting.workflow import ExportError
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.document.wiring import is_structural, links_of, wires_of
from vgd_kernel.model.registry import mention

Node = Mapping[str, Any]

PASS_THROUGH = frozenset({"junction", "link in", "link out"})
"""Node types that pass messages through unchanged."""


@dataclass(frozen=True, slots=True)
class Order:
    """The notebooks of a flow.

    Attributes:
        sources: Id of each notebook, in an order in which they can run, to what leads to it: one
            inject node, notebooks, or nothing for a first step.
        notes: The nodes that are left behind.
    """

    sources: Mapping[str, tuple[Node, ...]]
    notes: tuple[str, ...]


def read_order(document: FlowDocument) -> Order:
    """Return the order of the notebooks.

    Raises:
        ExportError: There is no notebook, or whether and how often one runs is decided by
            something else than wires.
    """
    nodes = {node["id"]: node for node in document if _is_enabled(node, document)}
    links = links_of(document)
    feeders: dict[str, list[str]] = {id: [] for id in nodes}
    for id, node in nodes.items():
        for target in (*(target for _, target in wires_of(node)), *sorted(links.get(id, ()))):
            feeders.get(target, []).append(id)
    for node in nodes.values():
        _check_step(node, nodes)
    wired = {target for node in document for _, target in wires_of(node)}
    sources = {
        id: _sources(node, nodes, feeders) if id in wired else ()
        for id, node in nodes.items()
        if node["type"] == "notebook"
    }
    if not sources:
        raise ExportError(
            "The flow has no enabled notebook node. Only workflows can be exported: notebook "
            "nodes that are wired together. Run other flows with `vgd deploy` or `vgd job add`."
        )
    graph = {id: [node["id"] for node in before] for id, before in sources.items()}
    try:
        ordered = list(TopologicalSorter(graph).static_order())
    except CycleError as error:
        raise ExportError(
            f"{mention(nodes[error.args[1][0]])} is part of a loop, but other engines run each "
            "notebook only once. Remove a wire."
        ) from None
    notes = tuple(_left_behind(document, nodes, set(ordered)))
    return Order({id: sources[id] for id in ordered if id in sources}, notes)


def _is_enabled(node: Node, document: FlowDocument) -> bool:
    tab = str(node.get("z") or "")
    return not node.get("d") and not (tab in document and document.entry(tab).get("disabled"))


def _check_step(node: Node, nodes: Mapping[str, Node]) -> None:
    if node["type"] == "job":
        raise ExportError(
            f"{mention(node)} runs a job on this server, which other engines cannot do. Replace "
            "it with a notebook node."
        )
    home = nodes.get(str(node.get("z") or ""), {})
    if node["type"] == "notebook" and home.get("type") == "subflow":
        raise ExportError(f"{mention(node)} is in a subflow. Move it to a tab.")


def _sources(
    step: Node, nodes: Mapping[str, Node], feeders: Mapping[str, list[str]]
) -> tuple[Node, ...]:
    """Return the inject and notebook nodes whose messages come to a notebook, by their ids."""
    waiting, seen = [*feeders[step["id"]]], set[str]()
    sources: list[Node] = []
    while waiting:
        node = nodes[waiting.pop()]
        if node["id"] in seen:
            raise ExportError(
                f"{mention(node)} reaches {mention(step)} by two paths, but other engines run "
                "each notebook only once. Remove a wire."
            )
        seen.add(node["id"])
        if node["type"] in PASS_THROUGH:
            waiting += feeders[node["id"]]
        elif node["type"] == "notebook" or (node["type"] == "inject" and not feeders[node["id"]]):
            sources.append(node)
        else:
            raise ExportError(
                f"{mention(node)} is upstream of {mention(step)}, but only inject, notebook, "
                "link and junction nodes can be exported. Move its work into a notebook. A "
                "notebook with several incoming wires waits for all of them automatically."
            )
    if not sources:
        raise ExportError(
            f"Nothing starts {mention(step)}. Wire it to an inject node or a notebook, or "
            "disable it."
        )
    if len(sources) > 1 and any(node["type"] == "inject" for node in sources):
        raise ExportError(
            f"{mention(step)} is started by both an inject node and another node, so it runs "
            "twice. Remove a wire, so that it is started by one inject node or only by notebooks."
        )
    return tuple(sorted(sources, key=lambda node: str(node["id"])))


def _left_behind(
    document: FlowDocument, enabled: Mapping[str, Node], carried: set[str]
) -> Iterator[str]:
    for node in document:
        kind = node["type"]
        is_frame = is_structural(kind) and not kind.startswith("subflow:")
        if is_frame or node["id"] in carried:
            own = node.get("vgd")
            for key in own if isinstance(own, Mapping) else ():
                yield f'The setting "{key}" of {mention(node)} is not exported.'
        elif kind not in (*PASS_THROUGH, "comment"):
            why = "no notebook depends on it" if node["id"] in enabled else "it is disabled"
            yield f"T{mention(node)[1:]} is not exported: {why}."
