"""Decides whether two revisions of a flow can run side by side, and explains why not. No I/O."""

import json
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass

from vgd_kernel.engine.planning.differences import References, differences
from vgd_kernel.features.deployments.consents import Harm
from vgd_kernel.features.deployments.flow_checks import contexts_of
from vgd_kernel.features.deployments.partition_map import is_answering, with_ends_marked
from vgd_kernel.features.deployments.partitions import Cut, cut
from vgd_kernel.features.deployments.shifted_ids import shifted_ids
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.document.expand import LISTENERS, expand
from vgd_kernel.model.document.wiring import is_node, wires_of
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry, has_type, mention

_NO_SOURCES = LISTENERS | {"comment", "link in", "tool"}
"""Nodes without an input whose messages come from inside the flow, if they have any."""

_CONVERSING = frozenset({"ask a person", "chat in", "form", "langgraph", "offer"})
"""These nodes' open conversations live in one replica, and would be lost with the canary."""

_STATEFUL = frozenset(
    {"agent", "anomaly", "batch", "chat", "delay", "forecast", "join", "rbe", "sort", "trigger"}
)

_OWN_CONTEXT = re.compile(r"\b(?:context|state)\s*(?:\.\s*\w|\[)")
"""Matches the use of node state in the code of a function or python node."""

_CONTEXT_NAMES = frozenset({"context", "flow", "global", "global_", "state"})
"""The names by which the code of a function or python node reaches a context or its state."""

STATE_STAYS = (
    "State does not move with a key: the canary starts with a copy of the contexts, and its "
    "changes are discarded when it ends."
)


@dataclass(frozen=True, slots=True)
class SplitPlan:
    """The way that a rollout splits traffic.

    Attributes:
        sources: The IDs of the nodes after which it is split; empty if the flow cannot be split.
        key: The ``msg`` property that selects the revision; empty for round-robin.
        note: Why it cannot be split, or a caveat of splitting it.
        writer: A node of the canary that may change a context, as messages name it; or empty.
    """

    sources: tuple[str, ...] = ()
    key: str = ""
    note: str = ""
    writer: str = ""

    def harms(self) -> list[Harm]:
        if not self.sources:
            text = f"This canary takes all messages at once. {self.note}"
            return [Harm("all-messages", text)]
        text = f"Any changes that {self.writer} makes to a context in this canary are discarded"
        return [Harm("discard-context", f"{text}, even if it passes.")] if self.writer else []


def plan_split(
    old: Revision, new: Revision, key: str, registry: Registry, pinned: Collection[str] = ()
) -> SplitPlan:
    """Return how traffic can be split between two revisions.

    Args:
        old: The running revision.
        new: The canary.
        key: The key that the user specified; empty for the flow's partition key.
        pinned: The partitions that are tied to one machine, whose hardware they may drive.
    """
    before, after = cut(old.flow, old.placement), cut(new.flow, new.placement)
    keys = {part.placement.partition_key for part in after.partitions} - {""}
    key = key or (keys.pop() if len(keys) == 1 else "")
    flows = running_nodes(old.flow), running_nodes(new.flow)
    sources = [{id for id, e in flow.items() if _is_source(e, registry)} for flow in flows]
    stateful = next((e for flow in flows for e in flow.values() if _is_stateful(e)), None)
    reasons = [
        *_unlike_placements(before, after, sources[0] & sources[1]),
        *_unlike_sources(old, new, {**flows[0], **flows[1]}, *sources),
        *_single_nodes(new, flows[1], sources[1]),
        *(
            (
                f"{mention(entry)} is tied to one machine and must not run twice there; to allow "
                "that, change the offline behavior in its placement"
            )
            for part in after.partitions
            if part.name in pinned
            for entry in part.entries
            if entry["id"] in flows[1] and entry["id"] not in sources[1]
        ),
    ]
    if stateful is not None and not key:
        reasons.append(
            f"{mention(stateful)} is stateful, so related messages must reach the same "
            "revision; specify a key, such as topic"
        )
    if any(_is_stateful(flows[0].get(id, {"type": ""})) for id in shifted_ids(old.flow, new.flow)):
        reasons.append("the generated IDs of stateful nodes have shifted; give new nodes a name")
    if not any(True for id in sources[1] for _ in wires_of(flows[1][id])):
        reasons.append("the flow has no wired source, such as an inject or mqtt in node")
    if reasons:
        return SplitPlan(note=f"Switched in place: {reasons[0]}.")
    writer = next(
        (mention(entry) for entry in flows[1].values() if _may_set_context(entry, registry)), ""
    )
    return SplitPlan(tuple(sorted(sources[1])), key, STATE_STAYS if stateful else "", writer)


def running_nodes(entries: list[Entry]) -> dict[str, Entry]:
    """Return the nodes that run, those in subflow instances included."""
    flow = expand(with_ends_marked(entries))
    off = {id for id, container in flow.containers.items() if container.disabled}
    return {
        id: entry
        for id, entry in flow.nodes.items()
        if is_node(entry) and not entry.get("d") and entry.get("z") not in off
    }


def _is_source(entry: Entry, registry: Registry) -> bool:
    kind = None if has_type(entry, *_NO_SOURCES) else registry.get(entry["type"])
    if kind is not None and not kind.spec.config:
        with suppress(NodeConfigError):  # it is left out of the run
            return kind.load(entry).is_source()
    return False


def _is_stateful(entry: Entry) -> bool:
    code = json.dumps([entry.get("func"), entry.get("code")])
    return has_type(entry, *_STATEFUL) or bool(contexts_of(entry) or _OWN_CONTEXT.search(code))


def may_have_state(entry: Entry) -> bool:
    return has_type(entry, *_STATEFUL, *_CONVERSING) or _names_context(entry)


def converses(entry: Entry) -> bool:
    return has_type(entry, *_CONVERSING)


def _names_context(entry: Entry) -> bool:
    """Return whether a node's code names a context, whatever it then does with it.

    An alias starts with such a name, and even a value that is only read can be changed in place.
    """
    code = " ".join(
        str(entry.get(field, "")) for field in ("func", "code", "initialize", "finalize")
    )
    words = "".join(char if char.isalnum() or char == "_" else " " for char in code).split()
    return not _CONTEXT_NAMES.isdisjoint(words)


def _may_set_context(entry: Entry, registry: Registry) -> bool:
    rules = entry.get("rules") if has_type(entry, "change") else None
    targets = [entry.get("fieldType")]  # of a template
    if isinstance(rules, list):
        for rule in rules:
            targets += [rule.get("pt"), rule.get("tot") if rule.get("t") == "move" else None]
    kind = registry.get(entry["type"])
    is_foreign = kind is not None and issubclass(kind, Guest)  # its code is unknown
    return "flow" in targets or "global" in targets or is_foreign or _names_context(entry)


def _unlike_placements(before: Cut, after: Cut, sources: set[str]) -> Iterator[str]:
    def layout(revision: Cut) -> dict[str, object]:
        return {
            part.name: (part.placement.model_dump(), sources & {e["id"] for e in part.entries})
            for part in revision.partitions
        }

    if layout(before) != layout(after):
        yield "the placement has changed"


def _unlike_sources(
    old: Revision, new: Revision, nodes: Mapping[str, Entry], before: set[str], after: set[str]
) -> Iterator[str]:
    """Yield why the sources cannot serve both revisions."""
    if old.environment != new.environment:
        yield "the environment has changed, which restarts the sources"
    was, now = ({entry["id"]: entry for entry in revision.flow} for revision in (old, new))
    changes = differences(was, now, References(was), "nodes")
    for id in sorted(before | after):
        restarts = (
            changes.everything or id in changes.nodes or nodes[id].get("z") in changes.containers
        )
        if restarts or (id in before) != (id in after):
            yield f"{mention(nodes[id])} has changed, and both revisions would share this source"


def _single_nodes(new: Revision, nodes: Mapping[str, Entry], sources: set[str]) -> Iterator[str]:
    """Yield why nodes cannot run in two revisions, or apart from the sources."""
    drawn = {entry["id"] for entry in new.flow}
    fed = {target for entry in nodes.values() for _, target in wires_of(entry)}
    for id, entry in nodes.items():
        listens = (entry["type"], entry.get("beserver")) == ("tcp out", "server") or (
            entry["type"] == "udp out" and entry.get("outport")
        )
        if converses(entry):
            yield f"{mention(entry)} holds open conversations, which belong to one replica"
        elif is_answering(entry) or listens:
            yield f"{mention(entry)} uses connections that only one revision can have"
        elif id in sources and id not in drawn:
            yield f"{mention(entry)} is a source inside a subflow"
        elif id in sources and id in fed:
            yield f"{mention(entry)} both receives messages and generates its own"
