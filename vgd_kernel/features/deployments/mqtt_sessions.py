"""Gives a deployment's MQTT broker nodes their persistent sessions, if *Clean session* is auto."""

import hashlib
from collections import Counter
from collections.abc import Callable

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type


def is_automatic(entry: Entry) -> bool:
    """Return whether an entry is a broker node whose session belongs to its deployment."""
    return entry.get("cleansession") == "auto" and has_type(entry, "mqtt-broker")


def with_sessions(entries: list[Entry], identity: Callable[[], str]) -> list[Entry]:
    """Return a replica's entries, with a session for each such node that something subscribes at.

    Args:
        identity: Returns a text that identifies the replica among those of all servers.
    """
    subscribed = {str(entry.get("broker")) for entry in entries if has_type(entry, "mqtt in")}
    subflows = {entry["id"] for entry in entries if entry["type"] == "subflow"}
    connections: Counter[tuple[str, str]] = Counter()
    sessions = {}
    for entry in entries:
        if entry["id"] not in subscribed or not is_automatic(entry):
            continue
        client_id = entry.get("clientid")
        if not client_id and entry.get("z") not in subflows:  # all instances would have one ID
            # The node's own ID is left out, because a generated one shifts with other edits.
            address = str(entry.get("broker")), str(entry.get("port"))
            connections[address] += 1
            digest = hashlib.sha256(ascii((identity(), address, connections[address])).encode())
            # Every broker must accept 23 letters and digits (MQTT 3.1.1, section 3.1.3.1).
            client_id = f"vgd{digest.hexdigest()[:20]}"
        if client_id:
            sessions[entry["id"]] = {**entry, "clientid": client_id, "cleansession": False}
    return [sessions.get(entry["id"], entry) for entry in entries]
