"""Builds the partitions that run two revisions side by side during a canary rollout.

                      ┌─▶ the rest of the old revision        in the same replica as before
    source ─▶ shift ──┤
                      └─▶ the rest of the new revision        in a partition of the canary

The sources stay where they are, so nothing subscribes or listens twice. A message's key hashes to
one of `SLOTS` slots, and a hidden *shift* node sends the lowest slots to the canary. The old
revision retains its replicas and state, so a rollback only moves the slots back.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.deployments.partition_map import MAIN, texts_of
from vgd_kernel.features.deployments.partitions import Crossing, Cut, Partition, needed
from vgd_kernel.model.document.wiring import STRUCTURAL_TYPES, is_node
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import installed

SLOTS = 256

SHIFT = "wire shift"
"""Type of the node that divides the messages."""

_CANARY = re.compile(r"canary-\d+(:|$)")

_GUEST_AT_BROKER = {
    "clientid": "", "cleansession": True, "birthTopic": "", "closeTopic": "", "willTopic": "",
}  # fmt: skip
"""A canary must not take the old revision's MQTT session, nor announce that the flow has stopped.
"""


@dataclass(frozen=True, slots=True)
class Split:
    """The traffic split between a deployment's newest revision and another one.

    Attributes:
        stable: The revision of the replicas that have the sources: the old one, and finally, once
            the canary has all messages, the newest.
        sources: The IDs of the nodes after which traffic is split.
        key: The ``msg`` property that selects a slot; empty for round-robin.
        slots: The number of slots that the canary has.
        is_recalled: Messages that the canary has not acknowledged go to the stable replicas.
    """

    stable: int
    sources: tuple[str, ...]
    key: str = ""
    slots: int = 0
    is_recalled: bool = False


def canary_partition(revision: int, partition: str) -> str:
    """Return the name of the canary's twin of a partition."""
    return f"canary-{revision}" + ("" if partition == MAIN else f":{partition}")


def is_canary_partition(partition: str) -> bool:
    return _CANARY.match(partition) is not None


def is_shift(crossing: Crossing) -> bool:
    """Return whether a crossing leads from a shift to the canary."""
    return is_canary_partition(crossing.to) and not is_canary_partition(crossing.origin)


def side_by_side(stable: Cut, newest: Cut, sources: Collection[str], revision: int) -> Cut:
    """Return the partitions of both revisions, joined by a crossing at each port of a source.

    Args:
        stable: The partitions that have the sources.
        newest: The canary's partitions; each source is in the partition of the same name.
        sources: The sources' IDs.
    """
    renamed = {crossing.id: f"{crossing.id}@{revision}" for crossing in newest.crossings}
    twins = {part.name: canary_partition(revision, part.name) for part in newest.partitions}
    crossings = [
        replace(c, id=renamed[c.id], origin=twins[c.origin], to=twins[c.to])
        for c in newest.crossings
    ]
    homes = {part.name: {e["id"]: e for e in part.entries} for part in stable.partitions}
    canaries = []
    for part in newest.partitions:
        entries = {str(e["id"]): e for e in (_renamed(each, renamed) for each in part.entries)}
        for id in [id for id in entries if id in sources]:
            old, new = homes[part.name][id], entries.pop(id)
            wires = []
            for port, (stays, leaves) in enumerate(_ports(old, new)):
                shift = {"id": f"{id}:{port}:shift@{revision}", "z": old.get("z", "")}
                wires.append([shift["id"]] if stays or leaves else [])
                if stays or leaves:
                    type = installed().builtin_name(SHIFT)
                    homes[part.name][shift["id"]] = {**shift, "type": type, "wires": [stays]}
                    entries[shift["id"]] = {**shift, "type": "junction", "wires": [leaves]}
                    ends = part.name, twins[part.name], (shift["id"],)
                    crossings.append(Crossing(shift["id"], id, port, *ends))
            homes[part.name][id] = {**old, "wires": wires}
        ties = {
            tie: twins[name] for tie in ("near", "apart") if (name := getattr(part.placement, tie))
        }
        placement = part.placement.model_copy(update=ties)
        canaries.append(Partition(twins[part.name], placement, _without_unused(entries)))
    shifted = [replace(part, entries=[*homes[part.name].values()]) for part in stable.partitions]
    return Cut((*shifted, *canaries), (*stable.crossings, *crossings))


def _ports(old: Entry, new: Entry) -> Iterator[tuple[list[str], list[str]]]:
    """Yield the old and new wire targets of each output port of a source."""
    both = [list(entry.get("wires") or ()) for entry in (old, new)]
    for port in range(max(map(len, both))):
        stays, leaves = (texts_of(wires[port]) if port < len(wires) else [] for wires in both)
        yield stays, leaves


def _renamed(entry: Entry, ids: Mapping[str, str]) -> Entry:
    """Return an entry whose crossings have other IDs; the stable replicas use the old ones."""
    if not ids:
        return entry
    changed = {**entry, "id": ids.get(entry["id"], entry["id"])}
    if isinstance(entry.get("wires"), list):
        changed["wires"] = [[ids.get(id, id) for id in texts_of(port)] for port in entry["wires"]]
    if entry["type"] == "link out":
        changed["links"] = [ids.get(id, id) for id in texts_of(entry.get("links"))]
    return changed


def _without_unused(entries: dict[str, Entry]) -> list[Entry]:
    """Return a canary's entries without the config nodes that only sources used."""
    subflows = {id for id, entry in entries.items() if entry["type"] == "subflow"}
    nodes = {
        id: entry
        for id, entry in entries.items()
        if is_node(entry)
        and entry["type"] not in STRUCTURAL_TYPES
        and entry.get("z") not in subflows
    }
    used = needed(FlowDocument.adopt(entries), nodes, everything=False)
    return [
        {**entry, **_GUEST_AT_BROKER} if entry["type"] == "mqtt-broker" else entry
        for id, entry in entries.items()
        if id in used
    ]
