"""Which partition each node of a flow stands in, by its placement and by what it does.

The placement of a node is that of the deployment, its tab, its groups and its own, one around the
other. Nodes with the same labels share a partition; who says more than labels (resources,
replicas, near, apart) gets one for what stands in it. Some nodes do nothing but hand messages on,
and stand where that is best:

- A *link call*, the *link in* that it calls and the *link out* nodes that return from there stand
  together, where that *link in* is placed: a call that is open lives in one process.
- Likewise an *agent*, its *tool* nodes and their returns stand where the agent is placed; the nodes
  between a tool and its return may be anywhere.
- The steps of a graph stand with its *langgraph* node: a thread lives in one process.
- A *chat out* stands with the *chat in* whose conversations it answers.
- A junction stands where its messages come from, when that is one partition.

Catch, status and complete nodes stand wherever nodes in their scope do. A node that answers open
connections (*tcp out* that replies, *websocket out*) stands wherever these come in, so that it
finds the one that ``msg._session`` names.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.expand import LISTENERS, expand
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.graphs import cut_graphs
from vgd_kernel.model.placement import Placement, placement_of
from vgd_kernel.model.registry import has_role
from vgd_kernel.model.wiring import STRUCTURAL_TYPES, links_of, wires_of

MAIN = "main"
"""Name of the partition of all that no other placement takes."""

Entry = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class _Place:
    """What counts for an entry.

    Attributes:
        placement: All placements around it, and its own.
        owner: Id of the innermost one that says more than labels; empty for the deployment.
        labels: Those that count for the owner.
    """

    placement: Placement
    owner: str
    labels: Mapping[str, str]


class Homes:
    """The partitions of a flow by name, and the names of those that a node stands in.

    Attributes:
        placements: Name of each partition that has nodes to its placement, in document order.
        steps: Where messages go from each running node: id to (port, id), links included.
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
        """Return the partitions that a node stands in; none when it does not run."""
        return self._several.get(id) or ((self._home[id],) if id in self._home else ())

    def name_of(self, id: str) -> str:
        """Return the partition that the placement of an entry makes, whether it has nodes or not.

        Raises:
            NodeConfigError: A placement is wrong.
        """
        return self._names.name(self._place(id))

    def _runs(self, entry: Entry) -> bool:
        """Tell whether an entry is a node on a tab that does something."""
        if entry["type"] in STRUCTURAL_TYPES or entry["type"] == "comment" or entry.get("d"):
            return False
        z = str(entry.get("z") or "")
        return is_node(entry) and z not in self._subflows and z not in self._off

    def _place(self, id: str) -> _Place:
        if id not in self._document:
            return self._outermost
        if id not in self._places:
            self._places[id] = self._outermost  # for groups that stand in a circle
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
        """Put each call, what it calls and what returns from there into one partition."""
        returns = {e["id"] for e in nodes if e["type"] == "link out" and e.get("mode") == "return"}
        calls: list[tuple[str, set[str]]] = []  # the node whose place counts, and who joins it
        replies = {entry["id"] for entry in nodes if has_role(entry, "reply")}
        chats = [entry["id"] for entry in nodes if has_role(entry, "conversation")]
        # an only chat also has those behind catch nodes
        calls += [(id, replies & self._behind(id) if len(chats) > 1 else replies) for id in chats]
        for entry in nodes:
            if entry["type"] == "link call" and entry.get("linkType") != "dynamic":
                targets = (id for id in texts_of(entry.get("links")) if id in self._home)
                calls += [(id, {entry["id"], *returns & self._behind(id)}) for id in targets]
            elif has_role(entry, "calls tools"):
                calls.insert(0, (entry["id"], self._home.keys() & texts_of(entry.get("tools"))))
            elif has_role(entry, "tool"):
                calls.append((entry["id"], returns & self._behind(entry["id"])))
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
                if start in self._home:  # else it is in a subflow, whose instances are whole
                    steps = shape.edges.keys() & self._home.keys()
                    self._home.update(dict.fromkeys(steps, self._home[start]))

    def _behind(self, start: str) -> set[str]:
        """Return the nodes that messages from a node reach."""
        found, waiting = {start}, [start]
        while waiting:
            new = {target for _, target in self.steps[waiting.pop()]} - found
            found |= new
            waiting += new
        return found

    def _pull_junctions(self, nodes: Iterable[Entry]) -> None:
        sources: dict[str, list[str]] = {e["id"]: [] for e in nodes if e["type"] == "junction"}
        for source, steps in self.steps.items() if sources else ():
            for _, target in steps:
                if target in sources:
                    sources[target].append(source)
        for junction in sources:
            found, waiting = {junction}, [junction]
            while waiting:
                new = set(sources[waiting.pop()]) - found
                found |= new
                waiting += new & sources.keys()
            homes = {self._home[id] for id in found - sources.keys()}
            if len(homes) == 1:
                self._home[junction] = homes.pop()

    def _scopes(self, nodes: Iterable[Entry]) -> dict[str, tuple[str, ...]]:
        """Return for each node that listens the partitions with nodes that it hears."""
        beside: dict[Any, list[Entry]] = {}
        for entry in nodes:
            if entry["type"] not in LISTENERS:
                beside.setdefault(entry.get("z"), []).append(entry)
        heard = {}
        for entry in nodes:
            if entry["type"] in LISTENERS:
                around = beside.get(entry.get("z"), ())
                heard[entry["id"]] = tuple(
                    dict.fromkeys(self._home[e["id"]] for e in around if self._hears(entry, e))
                )
        return heard

    def _beside_connections(self, nodes: Iterable[Entry]) -> dict[str, tuple[str, ...]]:
        """Return for each node that answers connections the partitions where they come in."""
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

    def _hears(self, listener: Entry, entry: Entry) -> bool:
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
    """Gives partitions names that a person knows, and that stay when others come.

    Attributes:
        placements: Name to placement.
    """

    def __init__(self, document: FlowDocument) -> None:
        self._document = document
        self._readable = Counter(_readable(entry) for entry in document if "vgd" in entry)
        self._given: dict[tuple[frozenset[tuple[str, str]], str], str] = {}
        self.placements: dict[str, Placement] = {}

    def name(self, place: _Place) -> str:
        key = frozenset(place.placement.labels.items()), place.owner
        if key not in self._given:
            parts = [
                f"{label}={value}"
                for label, value in sorted(place.placement.labels.items())
                if place.labels.get(label) != value
            ]
            if place.owner:
                readable = _readable(self._document.entry(place.owner))
                unique = self._readable[readable] == 1 and readable != MAIN
                parts.insert(0, readable if unique else f"{readable}-{place.owner}")
            name = wanted = ",".join(parts) or MAIN
            number = 1
            while name in self.placements:
                number += 1
                name = f"{wanted}-{number}"
            self._given[key] = name
            self.placements[name] = place.placement
        return self._given[key]


def is_node(entry: Entry) -> bool:
    """Tell whether an entry stands on the canvas; config nodes do not."""
    return "wires" in entry or ("x" in entry and "y" in entry)


def with_ends_marked(entries: Iterable[Entry]) -> list[Any]:
    """Return the entries so that `is_node` holds for all that a wire leads to.

    The last node of a flow that was written by hand often has neither wires nor a position.
    """
    listed = list(entries)
    ends = {id for entry in listed for _, id in wires_of(entry)}
    return [e if is_node(e) or e["id"] not in ends else {**e, "wires": []} for e in listed]


def is_answering(entry: Entry) -> bool:
    """Tell whether a node sends to connections that another node has open."""
    replies = entry["type"] == "tcp out" and entry.get("beserver") == "reply"
    return replies or entry["type"] == "websocket out"


def _connections_of(entry: Entry) -> str:
    """Return what connections are shared by: the listener or client, or that they are TCP."""
    return (
        str(entry.get("client") or entry.get("server")) if "websocket" in entry["type"] else "tcp"
    )


def texts_of(value: Any) -> list[str]:
    """Return the texts of a list; a text alone is a list of one, as in old flows."""
    items = [value] if isinstance(value, str) else value if isinstance(value, list) else ()
    return [item for item in items if isinstance(item, str)]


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
