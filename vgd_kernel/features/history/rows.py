"""Helpers for the history CLI and notebook API: builds table rows, and picks a job's last run."""

from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model.errors import FlowError

Json = dict[str, Any]


def node_row(node: Mapping[str, Any]) -> Json:
    errors = [error["text"] for error in node["errors"] if not error["is_caught"]]
    return {
        **{key: node[key] for key in ("name", "type", "state", "received")},
        "sent": sum(node["sent"]),
        "rows": node["result"].get("rows"),
        "duration_s": round(node["duration_s"], 3),
        "error": errors[0] if errors else "",
        "status": (node["status"] or {}).get("text", ""),
    }


def comparison_row(row: Mapping[str, Any]) -> Json:
    """Return the comparison of a node; ``same`` is None if the data was too large to compare."""
    sides = {when: row[when] or {} for when in ("before", "after")}
    return {
        "name": row["name"],
        "same": row["is_same"],
        "changes": "; ".join(row["changes"]),
        **{f"{key}_{when}": sides[when].get(key) for key in ("rows", "value") for when in sides},
    }


def last_run(runs: Sequence[Mapping[str, Any]], *states: str) -> str:
    """Return the ID of the newest started run, or of the newest run in one of ``states``.

    Raises:
        FlowError: There is none.
    """
    for run in runs:
        if run["state"] in states if states else run["started"] is not None:
            return str(run["id"])
    raise FlowError(f"The job has no {states[0] + ' ' if states else ''}run.")


def items_of_loop(loops: dict[str, Any], node: str) -> dict[int, dict[str, Any]]:
    """Return the rows of ``items()`` by number, from the server's items of a run's loops."""
    from vgd_kernel.toolkit.runtime.items import ItemRecord

    ids = [node] if node else list(loops)
    if len(ids) != 1 or ids[0] not in loops:
        names = ", ".join(f'"{id}"' for id in loops)
        raise FlowError(f"Name one of these loops: {names}." if loops else "No loop has run.")
    return {item.pop("number"): ItemRecord(**item).row() for item in loops[ids[0]]}
