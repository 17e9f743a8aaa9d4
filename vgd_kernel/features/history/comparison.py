"""Compares two stored runs node by node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.history.views import Json
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.history.graph import Graph
from vgd_kernel.services.history.stored import StoredRun


def compare(before: StoredRun, after: StoredRun, registry: Registry) -> list[Json]:
    """Return a row for each node that ran in either run, with its ``changes`` in words.

    ``is_same`` is None where nothing is known to differ but the data was too large to compare.
    """
    old, new = (Graph(run.index["flow"], registry) for run in (before, after))
    nodes = {**before.nodes, **after.nodes}
    rows = []
    for id in sorted(nodes, key=lambda id: len((new if id in new.nodes else old).upstream([id]))):
        one, other = _side(before.nodes.get(id)), _side(after.nodes.get(id))
        if all(side is None or side["state"] == "not run" for side in (one, other)):
            continue
        is_edited = id in old.nodes and id in new.nodes and old.behavior(id) != new.behavior(id)
        digests = [run.nodes.get(id, {}).get("result", {}).get("digest") for run in (before, after)]
        changes = _changes(one, other) if one and other else ["added" if other else "removed"]
        if not changes and all(digests) and digests[0] != digests[1]:
            changes.append("different values")
        has_result = any(run.nodes.get(id, {}).get("result") for run in (before, after))
        rows.append(
            {
                "node": id,
                "name": nodes[id]["name"],
                "before": one,
                "after": other,
                "changes": changes + ["node edited"] * is_edited,
                "is_same": False if changes else (all(digests) or not has_result or None),
            }
        )
    return rows


def _side(node: Mapping[str, Any] | None) -> Json | None:
    if node is None:
        return None
    result = node.get("result", {})
    return {
        "state": node["state"],
        "messages": sum(node["sent"]) if node["sent"] else node["received"],
        "duration_s": node["duration_s"],
        **{key: result.get(key) for key in ("rows", "columns", "value")},
    }


def _changes(one: Json, other: Json) -> list[str]:
    states = ["succeeded" if side["state"] == "reused" else side["state"] for side in (one, other)]
    if states[0] != states[1]:
        return [f"{states[0]} → {states[1]}"]
    changes = [
        f"{other[key] - one[key]:+,} {key if abs(other[key] - one[key]) > 1 else key[:-1]}"
        for key in ("messages", "rows")
        if one[key] is not None and other[key] is not None and one[key] != other[key]
    ]
    if one["columns"] is not None and other["columns"] is not None:
        old, new = one["columns"], other["columns"]
        changes += [f'new column "{name}"' for name in new if name not in old]
        changes += [f'column "{name}" is missing' for name in old if name not in new]
        changes += [
            f'column "{name}": {old[name]} → {new[name]}'
            for name in new
            if old.get(name, new[name]) != new[name]
        ]
    return changes
