"""The migrations of stored *sql* nodes; `model.migrations.steps` lists them."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.model.migrations.steps import Fields


def staging_table(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Let an increment still replace a table that SQL follows, which moves its rows on."""
    if entry.get("if_exists") != "replace" or not any(x.get("since") for x in flow.values()):
        return {}
    reached, ids = [entry], {entry.get("id")}
    for node in reached:
        following = [id for port in _listed(node.get("wires")) for id in _listed(port)]
        if node.get("type") in ("link out", "link call"):
            following += _listed(node.get("links"))
        following += (id for id, x in flow.items() if node.get("type") == f"subflow:{x.get('z')}")
        following += (id for id, x in flow.items() if x.get("type") == f"subflow:{node.get('z')}")
        for id in following:
            if isinstance(id, str) and id in flow and id not in ids and not flow[id].get("d"):
                ids.add(id)
                reached.append(flow[id])
    is_staging = any(node.get("type") == "sql" for node in reached[1:])
    return {"replace_with_increment": True} if is_staging else {}


def _listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else []
