"""Finds the nodes whose generated IDs have shifted between two revisions. No I/O.

Code numbers the nodes that have the same name, or none, in the order of their calls: ``delay``,
``delay-2``. Adding or removing one gives the later ones other IDs, and state is stored by ID. So
such nodes are recognized by their settings, and by the nodes before and after them.

What the server cannot move, such as the queues and wire logs on workers' disks, is stored by a
node's *stable ID* instead, which each revision takes over from the one before.
"""

import re
import secrets
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping
from typing import NamedTuple

from vgd_kernel.engine.state.snapshot import fingerprint
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.document.wiring import STRUCTURAL_TYPES, wires_of
from vgd_kernel.model.flow import Entry
from vgd_kernel.toolkit.builder.defaults import free_id

DEPTH = 5
"""The number of wires over which the surroundings of two nodes are compared."""


class _Node(NamedTuple):
    """A node with hashes of its settings and surroundings; ``namesakes`` counts its ID's stem."""

    id: str
    type: str
    settings: str
    before: int
    after: int
    namesakes: int


_EVIDENCE: tuple[Callable[[_Node], Hashable], ...] = (
    lambda node: (node.settings, node.before, node.after),
    lambda node: (node.settings, node.before),
    lambda node: (node.id, node.before, node.after),
    lambda node: (node.settings, node.after),
    lambda node: (node.before, node.after),
    lambda node: node.settings,
    lambda node: (node.id, node.before),
    lambda node: (node.id, node.after),
    lambda node: (node.id, node.namesakes),
)
"""What a node must have in common with its successor, the strongest evidence first."""


def shifted_ids(old: list[Entry], new: list[Entry]) -> dict[str, str]:
    """Return the new ID of each old node whose ID has changed or now means another node.

    A node that is gone gets an ID that no flow has, so that it counts as removed. The copies of a
    node in subflow instances are included.
    """
    stems = {_stem(entry["id"]) for entry in old if _has_generated_id(entry)}
    counts = [Counter(_stem(entry["id"]) for entry in flow) for flow in (old, new)]
    stems = {stem for stem in stems if counts[0][stem] > 1 or counts[1][stem] > 1}
    if not stems:
        return {}
    unmatched, candidates = _describe(old, stems), _describe(new, stems)
    taken, ids = set(candidates), {}
    for evidence in _EVIDENCE:
        alike: defaultdict[Hashable, tuple[list[str], list[str]]] = defaultdict(lambda: ([], []))
        for side, nodes in enumerate((unmatched, candidates)):
            for node in nodes.values():
                alike[_stem(node.id), node.type, evidence(node)][side].append(node.id)
        for old_ids, new_ids in alike.values():
            for old_id, new_id in _pairs(old_ids, new_ids):
                ids[old_id] = new_id
                del unmatched[old_id], candidates[new_id]
    ids |= {id: f"{id} (removed)" for id in unmatched if id in taken}
    flow = expand(old)
    for id, entry in flow.nodes.items():  # an instance comes before the copies of its nodes
        around = str(entry.get("z"))
        if around in flow.nodes and (inner := id.removeprefix(f"{around}-")) != id:
            ids[id] = f"{ids.get(around, around)}-{ids.get(inner, inner)}"
    return {old_id: new_id for old_id, new_id in ids.items() if old_id != new_id}


def stable_ids(
    old: list[Entry], old_ids: Mapping[str, str], new: list[Entry], restored_ids: Mapping[str, str]
) -> dict[str, str]:
    """Return the stable IDs of a new revision, where they differ from the nodes' IDs.

    Args:
        old_ids: Those of the revision before it.
        restored_ids: Those of the revision that it restores, for the nodes that come back.
    """
    shifted = shifted_ids(old, new)
    if not (shifted or old_ids or restored_ids):
        return {}
    inherited = {shifted.get(id, id): old_ids.get(id, id) for id in expand(old).nodes}
    taken, ids = set(inherited.values()), {}
    for id in expand(new).nodes:
        stable = inherited.get(id, restored_ids.get(id, id))
        if id not in inherited and stable in taken:
            stable = f"{id}~{secrets.token_hex(4)}"
        taken.add(stable)
        if stable != id:
            ids[id] = stable
    return ids


def _pairs(old_ids: list[str], new_ids: list[str]) -> Iterable[tuple[str, str]]:
    """Pair nodes that cannot be told apart: by their IDs, and the others in order."""
    same = set(old_ids).intersection(new_ids)
    others = ([id for id in ids if id not in same] for ids in (old_ids, new_ids))
    return [*((id, id) for id in same), *zip(*others, strict=False)]


def _stem(id: str) -> str:
    return re.sub(r"-\d+\Z", "", id)


def _has_generated_id(entry: Entry) -> bool:
    stem = free_id(str(entry.get("name") or entry["type"]), lambda _: False)
    return entry["type"] not in STRUCTURAL_TYPES and _stem(entry["id"]) == stem


def _describe(flow: list[Entry], stems: set[str]) -> dict[str, _Node]:
    """Return the nodes whose IDs have one of some stems."""
    settings = {e["id"]: fingerprint({**e, "id": "", "z": "", "vgd": {}}) for e in flow}
    wires = [(e["id"], port, to) for e in flow for port, to in wires_of(e) if to in settings]
    before = _surroundings(settings, [(to, port, id) for id, port, to in wires])
    after = _surroundings(settings, wires)
    counts = Counter(map(_stem, settings))
    types = {e["id"]: e["type"] for e in flow if _stem(e["id"]) in stems}
    return {
        id: _Node(id, type, settings[id], before[id], after[id], counts[_stem(id)])
        for id, type in types.items()
    }


def _surroundings(settings: Mapping[str, str], wires: list[tuple[str, int, str]]) -> dict[str, int]:
    """Return for each node a hash of the nodes that its wires lead to, without their IDs."""
    hashes = dict.fromkeys(settings, 0)
    for _ in range(DEPTH):
        neighbors = defaultdict(list)
        for id, port, other in wires:
            neighbors[id].append((port, settings[other], hashes[other]))
        hashes = {id: hash(tuple(sorted(neighbors[id]))) for id in settings}
    return hashes
