"""Splits a flow into partitions for separate workers, and checks that they can be replicated.

A partition is a complete flow document. A wire or link into another partition becomes a crossing:
the source's partition gets a hidden ``wire out`` node with the crossing's ID, wired to the same
port. Node-RED's semantics hold across partitions, except that each has its own flow and global
context. ``vgd check`` reports where that matters.

`partition_map` assigns the nodes. Tabs, groups, subflows and config nodes are copied to where they
are needed. Comments and disabled nodes are omitted.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.deployments.partition_map import (
    MAIN,
    PartitionMap,
    is_answering,
    texts_of,
    with_ends_marked,
)
from vgd_kernel.model.catalog.type_names import FLOW_WIDE
from vgd_kernel.model.checks.step_settings import refused_setting
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX, expand
from vgd_kernel.model.document.forks import Forks, find_forks, needs_copy_ids
from vgd_kernel.model.document.partial_runs import nodes_of
from vgd_kernel.model.document.step_settings import stored_step_settings
from vgd_kernel.model.document.wiring import STRUCTURAL_TYPES, is_node, reachable
from vgd_kernel.model.errors import FlowError, NodeConfigError, Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import has_role, has_type
from vgd_kernel.toolkit.distribution.placement import Placement, placement_of
from vgd_kernel.toolkit.distribution.wires import WIRE_OUT

_LISTENERS = {"http in", "websocket in"}
_REMEMBERING = {"agent", "answer", "chat", "langgraph"}


@dataclass(frozen=True, slots=True)
class Partition:
    """A part of a flow that runs on one worker, or on several as replicas.

    Attributes:
        name: A readable, unique name, which changes only if the placement does.
        placement: Its effective placement. ``near`` and ``apart`` name partitions here.
        entries: Its flow. Unchanged entries are shared with the original document.
    """

    name: str
    placement: Placement
    entries: list[Entry]


@dataclass(frozen=True, slots=True)
class Crossing:
    """All wires from one output port into one other partition.

    Attributes:
        id: The ID of the ``wire out`` entry, unique in the flow.
        source: The ID of the sending node.
        origin: The name of the source's partition.
        to: The name of the targets' partition.
        targets: The IDs of the nodes that get each message, in order.
        looped: Messages that cross here may come back to the origin.
        to_all: Every replica gets each message, because only one has the connection to reply on.
        stable_source: The stable ID of the sending node, if it is not ``source``.
    """

    id: str
    source: str
    port: int
    origin: str
    to: str
    targets: tuple[str, ...]
    looped: bool = False
    to_all: bool = False
    stable_source: str = ""

    def successor_in(self, crossings: Sequence[Crossing]) -> Crossing | None:
        """Return the crossing of another revision that takes this one's messages."""
        moved = (new for new in crossings if new._ends() == self._ends())
        return next((new for new in crossings if new.id == self.id), None) or next(moved, None)

    def _ends(self) -> tuple[object, ...]:
        return self.stable_source or self.source, self.port, self.targets


@dataclass(frozen=True, slots=True)
class Cut:
    """A partitioned flow: one or more partitions, and the crossings between them."""

    partitions: tuple[Partition, ...]
    crossings: tuple[Crossing, ...]


def cut(
    entries: Iterable[Entry], outermost: Placement, stable_ids: Mapping[str, str] | None = None
) -> Cut:
    """Split a flow into partitions and crossings.

    Args:
        entries: The entries of the entire flow.
        outermost: The deployment's placement, which encloses those in the flow.
        stable_ids: Those of the revision. A crossing is named by its source's, so that its log
            and a sender of an earlier revision never reach the targets of another node.

    Raises:
        NodeConfigError: A placement is invalid, or separates a waiting step from its branches.
    """
    listed = with_ends_marked(entries)
    if all(placement_of(entry) is None for entry in listed):
        return Cut((Partition(MAIN, _resolved(outermost, {}, MAIN), listed),), ())
    document = FlowDocument.adopt({entry["id"]: entry for entry in listed})
    homes = PartitionMap(document, outermost)
    placements = homes.placements or {MAIN: outermost}
    if len(placements) == 1:
        (placement,) = placements.values()
        return Cut((Partition(MAIN, _resolved(placement, {}, MAIN), listed),), ())
    wires = _Wires(document, homes, stable_ids or {})
    partitions = []
    for index, (name, placement) in enumerate(placements.items()):
        nodes = {e["id"]: wires.of(e, name) for e in listed if name in homes.of(e["id"])}
        needed_ids = needed(document, nodes, everything=index == 0)
        own = [nodes.get(entry["id"], entry) for entry in listed if entry["id"] in needed_ids]
        hidden = [
            {"id": crossing.id, "type": WIRE_OUT, "z": nodes[crossing.source].get("z", ""),
             "wires": []}
            for crossing in wires.crossings if crossing.origin == name
        ]  # fmt: skip
        near = {
            id: _partition_of(id, document, homes)
            for id in (placement.near, placement.apart)
            if id in document
        }
        partitions.append(Partition(name, _resolved(placement, near, name), [*own, *hidden]))
    if needs_copy_ids(listed) and (forks := find_forks(expand(listed).nodes)):
        partitions = _with_forks(partitions, forks)
    if any(has_role(entry, "calls tools") for entry in listed):
        partitions = _with_outside_text(partitions, listed, wires.crossings)
    _check_waiting(document, wires.crossings)
    _check_forms(document, wires.crossings)
    return Cut(tuple(partitions), tuple(_with_loops(wires.crossings)))


def _with_forks(partitions: Sequence[Partition], forks: Forks) -> list[Partition]:
    """Add the forks of the whole flow, since no partition sees a fork and all that follows it."""
    return [Partition(it.name, it.placement, [*it.entries, forks.entry()]) for it in partitions]


def _with_outside_text(
    partitions: Sequence[Partition], entries: Sequence[Entry], crossings: Sequence[Crossing]
) -> list[Partition]:
    """Show each partition where outside text enters it, since its agents see only their own run."""
    from vgd_kernel.toolkit.llm.outside_text import STAND_IN, after_outside_text

    nodes = expand(entries).nodes
    reached = after_outside_text(nodes)
    stand_ins: dict[str, list[Entry]] = {each.name: [] for each in partitions}
    for crossing in crossings:
        if targets := [id for id in crossing.targets if id in reached]:
            place = {"z": nodes[targets[0]].get("z", ""), "wires": [targets]}
            stand_ins[crossing.to].append(
                {"id": STAND_IN + crossing.id, "type": "junction"} | place
            )
    return [replace(each, entries=[*each.entries, *stand_ins[each.name]]) for each in partitions]


def _check_waiting(document: FlowDocument, crossings: Sequence[Crossing]) -> None:
    """Reject a waiting step whose branches are not all on its own worker.

    A step sees only the work and the failures of its own run. One crossing may start its branches.

    Raises:
        NodeConfigError: Names each such step.
    """
    waiting = [e for e in document if not e.get("d") and stored_step_settings(e).get("wait")]
    problems = []
    for entry in waiting:
        before = nodes_of(document, entry["id"], "to")
        entering = [each for each in crossings if before.intersection(each.targets)]
        if len(entering) > 1 or any(entry["id"] in each.targets for each in entering):
            cause = "This step cannot wait for branches that run on another worker"
            action = "Give it the same placement as the branches before it, or use a join node."
            problems.append(refused_setting(entry, "wait", cause, action))
    if problems:
        raise NodeConfigError(tuple(problems))


def _check_forms(document: FlowDocument, crossings: Sequence[Crossing]) -> None:
    """Reject a wire from another worker to the steps of a form, other than a live report.

    The steps restart for each submission, which would lose that worker's messages.

    Raises:
        NodeConfigError: Names each such step.
    """
    forms = [e["id"] for e in document if not e.get("d") and has_role(e, "starts batches")]
    steps = set[str]().union(*(nodes_of(document, id, "from") for id in forms))
    targets = {target for crossing in crossings for target in crossing.targets}
    problems = []
    for id in sorted(steps):
        entry = document.entry(id)
        is_live_report = has_type(entry, "report") and entry.get("url")
        if not is_live_report and targets & nodes_of(document, id, "to"):
            seen = "This step follows a form, and also gets messages from another worker"
            action = "Give that branch the form's placement, or give it steps of its own."
            problems.append(
                Problem("error", id, entry["type"], "", seen, "", action, code="placement")
            )
    if problems:
        raise NodeConfigError(tuple(problems))


def check_replicas(entries: Iterable[Entry], replicas: int) -> None:
    """Reject multiple replicas of a partition that has a chat.

    Raises:
        NodeConfigError: Names each *chat in* node.
    """
    chats = [e for e in entries if replicas > 1 and not e.get("d") and has_role(e, "conversation")]
    if chats:
        seen = f"{replicas} replicas would each store different conversations"
        action = "Set replicas only on a group of the downstream nodes."
        raise NodeConfigError(
            tuple(
                Problem(
                    "error", e["id"], e["type"], "", seen, "one replica", action, code="placement"
                )
                for e in chats
            )
        )


def replica_warnings(whole: Cut, replicas: Mapping[str, int]) -> Iterator[str]:
    """Yield what replicas do not share, given their number in each partition."""
    types = {p.name: {e["type"] for e in p.entries if not e.get("d")} for p in whole.partitions}
    everywhere = set[str]().union(*types.values())
    has_history = everywhere & {"chat in", "offer"} and not everywhere & _LISTENERS
    budgets = 0
    for part in whole.partitions:
        copies, key = replicas.get(part.name, 1), part.placement.partition_key
        if any(
            e["type"] == "chat model" and (e.get("budget") or e.get("budget_tokens"))
            for e in part.entries
        ):
            budgets += copies
        if copies == 1:
            continue
        is_fed = any(crossing.to == part.name for crossing in whole.crossings)
        is_keyed = key and is_fed and not types[part.name] & _LISTENERS
        if key and not is_keyed:
            yield (
                f'partition_key has no effect on messages that start in "{part.name}", such as '
                "HTTP requests. Set it and replicas on a group of the downstream nodes instead."
            )
        remembers = any(e["type"] in _REMEMBERING and e.get("memory") != 0 for e in part.entries)
        if remembers and not is_keyed and not has_history:
            yield (
                f'Each of the {copies} replicas of "{part.name}" has its own conversation memory, '
                "so a session loses turns. Use one replica, send msg.history, or set replicas and "
                'partition_key="session" only on a group of the nodes after msg.session is set.'
            )
    if budgets > 1:
        yield (
            f"A budget applies to each of {budgets} replicas separately, so the deployment can "
            f"spend {budgets} times as much. Divide the budget in the chat model by {budgets}."
        )


def check_groups(whole: Cut) -> None:
    """Reject what cannot work in partitions that run on each device of a group.

    Raises:
        FlowError: Says what to change.
    """
    for part in whole.partitions:
        if part.placement.each and (problem := _group_problem(part, whole)):
            what = "The flow" if len(whole.partitions) == 1 else f'Part "{part.name}"'
            raise FlowError(f"{what} runs on each device of a group, {problem}")


def _group_problem(part: Partition, whole: Cut) -> str:
    placement = part.placement
    if not placement.labels:
        return "but no labels select the devices. Add some, such as role=meter."
    conflicts = {
        "replicas": placement.replicas > 1,
        "partition_key": placement.partition_key,
        "near": placement.near,
        "apart": placement.apart,
        "when_alone": placement.when_alone not in (None, "here"),
    }
    if field := next((field for field, is_set in conflicts.items() if is_set), ""):
        return f"with one instance that stays on its device. Remove {field} from the placement."
    for other in whole.partitions:
        if part.name in (other.placement.near, other.placement.apart):
            return f'so "{other.name}" cannot be near it or apart from it. Use labels instead.'
    for crossing in whole.crossings:
        if crossing.to == part.name:
            return (
                f'so the wire from node "{crossing.source}" in "{crossing.origin}" has no single '
                "receiver. Put both nodes in one group or tab with this placement, or send the "
                "messages to the devices over MQTT."
            )
    if any(has_role(entry, "conversation") and not entry.get("d") for entry in part.entries):
        return "so each device would store different conversations. Move the chat to another part."
    return ""


class _Wires:
    """Replaces the wires that leave a partition with crossings.

    Attributes:
        crossings: The crossings so far, without ``looped``.
    """

    def __init__(
        self, document: FlowDocument, homes: PartitionMap, stable_ids: Mapping[str, str]
    ) -> None:
        self.crossings: list[Crossing] = []
        self._document = document
        self._homes = homes
        self._stable_ids = stable_ids

    def of(self, entry: Entry, name: str) -> Entry:
        """Return an entry rewired for a partition, or the same object if nothing changes."""
        if entry["type"] == "link out" and entry.get("mode", "link") == "link":
            targets = [target for _, target in self._homes.steps[entry["id"]]]
            return {**entry, "links": self._rewire_port(entry, 0, targets, name)}
        wires = entry.get("wires")
        ports = wires if isinstance(wires, list) else []
        led = [
            self._rewire_port(entry, port, texts_of(targets), name)
            for port, targets in enumerate(ports)
        ]
        return entry if led == ports else {**entry, "wires": led}

    def _rewire_port(self, entry: Entry, port: int, targets: list[str], name: str) -> list[str]:
        """Return a port's targets in a partition, with crossings in place of remote targets."""
        ends: dict[str, None] = {}
        away: dict[str, Crossing] = {}
        stable = self._stable_ids.get(entry["id"], "")
        for target in targets:
            if target not in self._document:
                ends[target] = None  # the engine reports it
                continue
            to_all = is_answering(self._document.entry(target))
            for to in self._homes.of(target):
                if to == name:
                    ends[target] = None
                    continue
                id = f"{stable or entry['id']}:{port}:{name}>{to}" + ("*" if to_all else "")
                crossing = away.get(id) or Crossing(
                    id, entry["id"], port, name, to, (), to_all=to_all, stable_source=stable
                )
                if target not in crossing.targets:
                    away[id] = replace(crossing, targets=(*crossing.targets, target))
                ends[id] = None
        self.crossings += away.values()
        return list(ends)


def needed(document: FlowDocument, nodes: Mapping[str, Entry], *, everything: bool) -> set[str]:
    """Return the IDs of nodes and their dependencies: configs, subflows, tabs and groups.

    Args:
        nodes: The nodes of a partition.
        everything: Also include unreferenced config nodes.
    """
    inner: dict[str, list[str]] = {}
    for entry in document:
        inner.setdefault(str(entry.get("z") or ""), []).append(entry["id"])
    named = {name for entry in document for name in _names(entry, document)} if everything else {}
    ids = set(nodes)
    waiting = [
        *nodes,
        *(
            entry["id"]
            for entry in document
            if has_type(entry, *FLOW_WIDE)
            or (everything and _is_config(entry) and entry["id"] not in named)
        ),
    ]
    while waiting:
        id = waiting.pop()
        ids.add(id)
        entry = document.entry(id)
        references = {str(entry.get("z") or ""), str(entry.get("g") or "")}
        references.update(
            name for name in _names(entry, document) if _is_config(document.entry(name))
        )
        if entry["type"].startswith(SUBFLOW_PREFIX):
            references.add(entry["type"].removeprefix(SUBFLOW_PREFIX))
        if entry["type"] == "subflow":
            references.update(inner.get(id, ()))
        waiting += [name for name in references - ids if name in document]
    return ids


def _is_config(entry: Mapping[str, Any]) -> bool:
    return not is_node(entry) and entry["type"] not in STRUCTURAL_TYPES


def _names(value: Any, document: FlowDocument) -> Iterator[str]:
    """Yield the IDs that an entry refers to, excluding wires."""
    if isinstance(value, str):
        if value in document:
            yield value
    elif isinstance(value, Mapping):
        for key, item in value.items():
            if key not in ("id", "z", "g", "wires", "nodes"):
                yield from _names(item, document)
    elif isinstance(value, list):
        for item in value:
            yield from _names(item, document)


def _partition_of(id: str, document: FlowDocument, homes: PartitionMap) -> str:
    """Return the partition of a node, group or tab, or an empty string if none of it runs."""
    if homes.of(id):
        return homes.of(id)[0]
    if homes.name_of(id) in homes.placements:
        return homes.name_of(id)
    inside = (e["id"] for e in document if id in (e.get("z"), e.get("g")) and homes.of(e["id"]))
    return next((homes.of(entry)[0] for entry in inside), "")


def _resolved(placement: Placement, near: Mapping[str, str], name: str) -> Placement:
    """Return a placement whose ``near`` and ``apart`` name other partitions, or none."""
    updates = {
        field: "" if near.get(id, name) == name else near[id]
        for field, id in (("near", placement.near), ("apart", placement.apart))
        if id
    }
    return placement.model_copy(update=updates) if updates else placement


def _with_loops(crossings: list[Crossing]) -> Iterator[Crossing]:
    """Yield the crossings, with ``looped`` set on those that are part of a cycle."""
    onward: dict[str, set[str]] = {}
    for crossing in crossings:
        onward.setdefault(crossing.origin, set()).add(crossing.to)
    reached = {id: reachable(onward[id], lambda id: onward.get(id, ())) for id in onward}
    for crossing in crossings:
        yield replace(crossing, looped=crossing.origin in reached.get(crossing.to, ()))
