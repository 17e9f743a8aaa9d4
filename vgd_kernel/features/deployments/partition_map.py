"""Assigns each node of a flow to partitions, by its placement and its role.

A node's placement combines those of the deployment, its tab, its groups and itself. Nodes with the
same labels share a partition. A placement that sets more than labels (resources, replicas, near,
apart) gets its own. Some nodes are placed with others:

- A *link call*, its *link in* and the *link out* nodes that return from it run where the *link in*
  is placed, because a pending call exists in one process.
- Likewise, an *agent*, its *tool* nodes and their returns run where the agent is placed. The nodes
  between a tool and its return may be anywhere.
- The steps of a graph run with its *langgraph* node, because a thread exists in one process.
- A *chat out* runs with the *chat in* whose conversations it answers.
- A junction runs with its senders, if they are in one partition.

Catch, status and complete nodes run in every partition that has nodes in their scope. A node that
replies on open connections (*tcp out*, *websocket out*) runs wherever they are accepted, so that it
finds the one that ``msg._session`` names.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.expand import LISTENERS, expand
from vgd_kernel.model.document.graphs import cut_graphs
from vgd_kernel.model.document.wiring import (
    STRUCTURAL_TYPES,
    is_node,
    links_of,
    reachable,
    wires_of,
)
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import has_role
from vgd_kernel.toolkit.distribution.placement import Placement, placement_of

MAIN = "main"

Entry = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class _Place:
    """The effective placement of an entry.

    Attributes:
        placement: Its own placement, merged with all enclosing ones.
        owner: The ID of the innermost entry that sets more than labels, or empty for the
            deployment.
        labels: The owner's effective labels.
    """

    placement: Placement
    owner: str
    labels: Mapping[str, str]


class PartitionMap:
    """The partitions of a flow, and the assignment of nodes to them.

    Attributes:
        placements: The placement of each nonempty partition by name, in document order.
        steps: The (port, target ID) pairs of each running node, including links.
    """

    def __init__(self, document: FlowDocument, outermost: Placement) -> None:
        """Place the nodes of a document.

        Raises:
            NodeConfigError: A placement is wrong.
        """
        self._document = document
        self._outermost = _Place(outermost, "", outermost.labels)
        self._places: dict[str, _Place] = {}
        self._names = _Names(document)
        self._subflows = {entry["id"] for entry in document if entry["type"] == "subflow"}
        self._off = {entry["id"] for entry in document if entry.get("disabled") is True}
        nodes = [entry for entry in document if self._runs(entry)]
        self.steps = _steps(nodes, document)
        self._home = {entry["id"]: self.name_of(entry["id"]) for entry in nodes}
        self._join_graphs(nodes)
        self._join_calls(nodes)
        self._pull_junctions(nodes)
        self._several = self._scopes(nodes) | self._beside_connections(nodes)
        present = dict.fromkeys(name for entry in nodes for name in self.of(entry["id"]))
        self.placements = {name: self._names.placements[name] for name in present}

    def of(self, id: str) -> tuple[str, ...]:
        """Return the partitions that contain a node, or none if it does not run."""
        return self._several.get(id) or ((self._home[id],) if id in self._home else ())

    def name_of(self, id: str) -> str:
        """Return the name of the partition for an entry's placement, even if it is empty.

        Raises:
            NodeConfigError: A placement is wrong.
        """
        return self._names.name(self._place(id))

    def _runs(self, entry: Entry) -> bool:
        """Return whether an entry is an enabled node on an enabled tab."""
        if entry["type"] in STRUCTURAL_TYPES or entry["type"] == "comment" or entry.get("d"):
            return False
        z = str(entry.get("z") or "")
        return is_node(entry) and z not in self._subflows and z not in self._off

    def _place(self, id: str) -> _Place:
        if id not in self._document:
            return self._outermost
        if id not in self._places:
            self._places[id] = self._outermost  # ends a cycle of groups
            entry = self._document.entry(id)
            place = self._place(str(entry.get("g") or entry.get("z") or ""))
            own = placement_of(entry)
            if own is not None:
                whole = place.placement.around(own)
                place = (
                    _Place(whole, id, whole.labels)
                    if own.stands_alone
                    else _Place(whole, place.owner, place.labels)
                )
            self._places[id] = place
        return self._places[id]

    def _join_calls(self, nodes: Iterable[Entry]) -> None:
        """Put each call, its target and its return nodes into one partition."""
        returns = {e["id"] for e in nodes if e["type"] == "link out" and e.get("mode") == "return"}
        calls: list[tuple[str, set[str]]] = []  # the anchor node, and the nodes that join it
        replies = {entry["id"] for entry in nodes if has_role(entry, "reply")}
        chats = [entry["id"] for entry in nodes if has_role(entry, "conversation")]
        # A flow's only chat also gets the replies downstream of catch nodes.
        calls += [
            (id, replies & self._downstream(id) if len(chats) > 1 else replies) for id in chats
        ]
        for entry in nodes:
            if entry["type"] == "link call" and entry.get("linkType") != "dynamic":
                targets = (id for id in texts_of(entry.get("links")) if id in self._home)
                calls += [(id, {entry["id"], *returns & self._downstream(id)}) for id in targets]
            elif has_role(entry, "calls tools"):
                calls.insert(0, (entry["id"], self._home.keys() & texts_of(entry.get("tools"))))
            elif has_role(entry, "starts batches") or has_role(entry, "starts loop"):
                calls.append((entry["id"], self._home.keys() & self._downstream(entry["id"])))
            elif has_role(entry, "tool"):
                calls.append((entry["id"], returns & self._downstream(entry["id"])))
        together: dict[str, set[str]] = {}
        for target, others in calls:
            call = {target, *others}
            call.update(*(together.get(id, ()) for id in tuple(call)))
            together.update(dict.fromkeys(call, call))
        for target, _ in calls:
            for id in together.get(target, ()):
                self._home[id] = self._home[target]
                together[id] = set()

    def _join_graphs(self, nodes: Iterable[Entry]) -> None:
        if any(has_role(entry, "graph") for entry in nodes):
            for start, shape in cut_graphs(expand(self._document)).graphs.items():
                if start in self._home:  # else it is in a subflow instance, which is never split
                    steps = shape.edges.keys() & self._home.keys()
                    self._home.update(dict.fromkeys(steps, self._home[start]))

    def _downstream(self, start: str) -> set[str]:
        """Return a node and all nodes downstream of it."""
        return set(reachable([start], lambda id: (target for _, target in self.steps[id])))

    def _pull_junctions(self, nodes: Iterable[Entry]) -> None:
        sources: dict[str, list[str]] = {e["id"]: [] for e in nodes if e["type"] == "junction"}
        if not sources:
            return
        for source, steps in self.steps.items():
            for _, target in steps:
                if target in sources:
                    sources[target].append(source)
        for junction in sources:
            reached = reachable([junction], lambda id: sources.get(id, ()))
            homes = {self._home[id] for id in reached if id not in sources}
            if len(homes) == 1:
                self._home[junction] = homes.pop()

    def _scopes(self, nodes: Iterable[Entry]) -> dict[str, tuple[str, ...]]:
        """Return the partitions that have nodes in the scope of each listener."""
        beside: dict[Any, list[Entry]] = {}
        for entry in nodes:
            if entry["type"] not in LISTENERS:
                beside.setdefault(entry.get("z"), []).append(entry)
        partitions = {}
        for entry in nodes:
            if entry["type"] in LISTENERS:
                around = beside.get(entry.get("z"), ())
                partitions[entry["id"]] = tuple(
                    dict.fromkeys(self._home[e["id"]] for e in around if self._in_scope(entry, e))
                )
        return partitions

    def _beside_connections(self, nodes: Iterable[Entry]) -> dict[str, tuple[str, ...]]:
        """Return, for each replying node, the partitions that accept its connections."""
        incoming: dict[str, dict[str, None]] = {}
        for entry in nodes:
            if entry["type"] in ("tcp in", "websocket in"):
                homes = incoming.setdefault(_connections_of(entry), {})
                homes[self._home[entry["id"]]] = None
        return {
            entry["id"]: tuple(incoming.get(_connections_of(entry), ()))
            for entry in nodes
            if is_answering(entry)
        }

    def _in_scope(self, listener: Entry, entry: Entry) -> bool:
        scope, group = listener.get("scope"), listener.get("g")
        if isinstance(scope, list):
            return entry["id"] in scope
        if scope != "group" or not group:
            return True
        around, seen = entry.get("g"), set()
        while around in self._document and around not in seen:
            if around == group:
                return True
            seen.add(around)
            around = self._document.entry(str(around)).get("g")
        return False


class _Names:
    """Gives partitions readable names that stay the same when others are added."""

    def __init__(self, document: FlowDocument) -> None:
        self._document = document
        self._readable = Counter(_readable(entry) for entry in document if "vgd" in entry)
        self._by_key: dict[tuple[frozenset[tuple[str, str]], str], str] = {}
        self.placements: dict[str, Placement] = {}

    def name(self, place: _Place) -> str:
        key = frozenset(place.placement.labels.items()), place.owner
        if key not in self._by_key:
            parts = [
                f"{label}={value}"
                for label, value in sorted(place.placement.labels.items())
                if place.labels.get(label) != value
            ]
            if place.owner:
                readable = _readable(self._document.entry(place.owner))
                unique = self._readable[readable] == 1 and readable != MAIN
                parts.insert(0, readable if unique else f"{readable}-{place.owner}")
            name = stem = ",".join(parts) or MAIN
            number = 1
            while name in self.placements:
                number += 1
                name = f"{stem}-{number}"
            self._by_key[key] = name
            self.placements[name] = place.placement
        return self._by_key[key]


def with_ends_marked(entries: Iterable[Entry]) -> list[Any]:
    """Add empty ``wires`` to wire targets that `is_node` would not recognize otherwise.

    The last node of a flow that was written by hand often has neither wires nor a position.
    """
    listed = list(entries)
    ends = {id for entry in listed for _, id in wires_of(entry)}
    return [e if is_node(e) or e["id"] not in ends else {**e, "wires": []} for e in listed]


def is_answering(entry: Entry) -> bool:
    """Return whether a node sends on connections that another node has opened."""
    replies = entry["type"] == "tcp out" and entry.get("beserver") == "reply"
    return replies or entry["type"] == "websocket out"


def _connections_of(entry: Entry) -> str:
    """Return the key of a connection pool: the WebSocket listener or client, or "tcp"."""
    return (
        str(entry.get("client") or entry.get("server")) if "websocket" in entry["type"] else "tcp"
    )


def texts_of(value: Any) -> list[str]:
    """Return the strings in a list. A single string, as in old flows, counts as a list of one."""
    if isinstance(value, str):
        return [value]
    if isinstance(value, list):
        return [item for item in value if isinstance(item, str)]
    return []


def _steps(nodes: Iterable[Entry], document: FlowDocument) -> dict[str, list[tuple[int, str]]]:
    links, ids = links_of(document), {entry["id"] for entry in nodes}
    return {
        entry["id"]: [
            *((port, target) for port, target in wires_of(entry) if target in ids),
            *((0, target) for target in sorted(links.get(entry["id"], ())) if target in ids),
        ]
        for entry in nodes
    }


def _readable(entry: Entry) -> str:
    return str(entry.get("name") or entry.get("label") or entry["id"]).strip()
