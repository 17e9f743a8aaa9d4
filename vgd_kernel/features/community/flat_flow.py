"""Builds the flow that Node-RED's runtime runs, with placeholders for the nodes in Python.

Subflows are already expanded, so IDs are the same on both sides, and each tab or instance becomes a
tab. Python decides what restarts: a restarted node gets a new ``_vgd.start``, which Node-RED treats
as a change. This module does no I/O.
"""

import hashlib
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.engine.planning.islands import changes_in_place, sends_clones
from vgd_kernel.model.catalog.community import RunView
from vgd_kernel.model.document.expand import STATUS_TYPE, SUBFLOW_PREFIX
from vgd_kernel.model.flow import Entry, strings_in

CORE_PACKAGE = "node-red"

CORE_CONFIGS = frozenset({"tls-config", "http proxy", "mqtt-broker"})
"""Config node types that both sides can use. Node.js gets a copy of those that it needs."""

NO_TAB = "vgd-no-tab"
"""The tab for nodes that have none, which Node-RED would not start."""

_STAND_IN = "vgd-stand-in"
_LEFT_OUT = frozenset({"credentials", "vgd", "x", "y", "wires"})


def flat_flow(
    view: RunView, marks: Mapping[str, Mapping[str, Any]]
) -> tuple[list[Entry], dict[str, Any]]:
    """Return the entries for Node-RED in dependency order, and their credentials by ID.

    Args:
        marks: The `HostedNode.mark` of each node that Node.js runs.
    """
    entries, containers = view.entries(), view.containers()
    flat = {id: _hosted(entry, marks[id]) for id, entry in entries.items() if id in marks}
    pending = list(flat.values())
    while pending:
        for id in strings_in(pending.pop()):
            if id not in flat and id in entries and entries[id]["type"] in CORE_CONFIGS:
                is_shared = any(id in strings_in(entries[k]) for k in entries.keys() - marks - {id})
                flat[id] = _twin(entries[id], view, is_shared=is_shared)
                pending.append(flat[id])
    credentials = {id: entries[id].get("credentials") or {} for id in flat}
    nodes = [entry for entry in _in_start_order(flat) if "wires" not in entry]
    nodes += [flat.get(id) or _stand_in(e, flat) for id, e in entries.items() if "wires" in e]
    tabs: dict[str, Entry] = {}
    for entry in nodes:
        if (z := entry.get("z")) and _add_tab(tabs, z, containers)["parent"]:
            entry["_alias"] = entry["id"].removeprefix(f"{z}-")
    order = {id: number for number, id in enumerate(containers)}
    outer_first = sorted(tabs.values(), key=lambda t: (t["depth"], order.get(t["id"], -1)))
    return [*outer_first, *nodes], credentials


def _add_tab(
    tabs: dict[str, Entry], id: str, containers: Mapping[str, tuple[str, str | None]]
) -> Entry:
    if id not in tabs:
        label, parent = containers.get(id, ("", None))
        outer = None if parent is None else _add_tab(tabs, parent or NO_TAB, containers)
        tabs[id] = {
            "id": id,
            "type": "tab",
            "label": label,
            "parent": outer and outer["id"],
            "depth": outer["depth"] + 1 if outer else 0,
            "path": f"{outer['path']}/{id.removeprefix(f'{parent}-')}" if outer else id,
        }
    return tabs[id]


def _in_start_order(flat: Mapping[str, Entry]) -> list[Entry]:
    ordered: list[Entry] = []
    seen: set[str] = set()

    def add(id: str) -> None:
        if id in flat and id not in seen:
            seen.add(id)
            for used in strings_in([flat[id].get(field) for field in flat[id]["_vgd"]["uses"]]):
                add(used)
            ordered.append(flat[id])

    for id in sorted(flat, key=lambda id: flat[id]["type"] not in CORE_CONFIGS):
        add(id)
    return ordered


def _hosted(entry: Entry, mark: Mapping[str, Any]) -> Entry:
    own = {key: value for key, value in entry.items() if key not in _LEFT_OUT} | {"_vgd": mark}
    if "wires" not in entry:  # Node-RED treats nodes without a position as config nodes
        return own
    if entry["type"].startswith(SUBFLOW_PREFIX):
        own = {"id": entry["id"], "type": "junction", "name": entry.get("name", ""), "_vgd": mark}
    elif entry["type"] in ("link in", "link out"):  # they are wired already
        own.pop("links", None)
    return own | _place(entry)


def _stand_in(entry: Entry, hosted: Mapping[str, Entry]) -> Entry:
    mark = {"type": entry["type"], "isRemote": True, "canWait": entry["type"] == "debug"}
    mark |= {"clones": sends_clones(entry), "isInPlace": changes_in_place(entry)}
    if entry["type"] in ("join", "rbe", "sort", "split", "trigger"):
        mark["names"] = _property_names(entry)
    if entry["type"] == STATUS_TYPE and entry["z"] in hosted:
        mark["isRemote"] = False
    own = {"id": entry["id"], "type": _STAND_IN, "name": entry.get("name", ""), "_vgd": mark}
    return own | _place(entry)


def _property_names(entry: Entry) -> list[str]:
    """Return the words in a node's paths and templates."""
    paths = [entry.get(x) or "" for x in ("key", "msgKey", "property", "seqKey", "topi", "topic")]
    paths += re.findall(r"{{([^{}]*)}}", f"{entry.get('op1')} {entry.get('op2')}")
    return sorted({word for path in paths for word in re.findall(r"\w+", str(path))})


def _place(entry: Entry) -> Entry:
    x, y = entry.get("x", 0), entry.get("y", 0)
    group = {"g": entry["g"]} if entry.get("g") else {}
    return {"z": entry.get("z") or NO_TAB, "x": x, "y": y, "wires": entry["wires"], **group}


def _twin(entry: Entry, view: RunView, *, is_shared: bool) -> Entry:
    twin = {key: value for key, value in entry.items() if key not in _LEFT_OUT}
    secrets = hashlib.sha256(repr(entry.get("credentials")).encode()).hexdigest()
    twin["_vgd"] = {
        "package": CORE_PACKAGE,
        "set": entry["type"],
        "start": [view.start_of(entry["id"]), secrets],
        "uses": ["tls"],
    }
    if entry["type"] == "tls-config":  # Node.js runs in another folder
        folder = view.folder()
        files = {key: str(twin.get(key) or "").strip() for key in ("cert", "key", "ca", "p12")}
        twin |= {
            key: str(Path(folder.locate(path)).absolute()) for key, path in files.items() if path
        }
    if entry["type"] == "mqtt-broker" and is_shared:
        # A broker drops one of two clients with the same ID. Only Python sends announcements.
        twin |= {"birthTopic": "", "closeTopic": "", "willTopic": ""}
        if twin.get("clientid"):
            twin["clientid"] = f"{twin['clientid']}-nodejs"
    return twin
