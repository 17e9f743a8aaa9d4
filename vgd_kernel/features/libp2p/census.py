"""The libp2p peers that run in this process, for the picture of the mesh."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

_running: dict[object, Mapping[str, Any]] = {}


def note(peer: object, facts: Mapping[str, Any]) -> None:
    """Take what a peer says of itself; nothing when it has stopped."""
    if facts:
        _running[peer] = facts
    else:
        _running.pop(peer, None)


def libp2p_peers() -> list[dict[str, Any]]:
    """Return ``id``, ``name``, ``flow``, ``addresses`` and ``connections`` of each; any thread.

    A connection has ``peer``, ``address``, ``transport`` (tcp, websocket, webrtc or relay),
    ``direction``, ``agent``, ``latency_ms`` (None until it is known) and ``topics``.
    """
    return [dict(facts) for facts in tuple(_running.values())]


def report() -> dict[str, Any]:
    """Return this feature's part of a worker's report."""
    return {"libp2p": libp2p_peers()}
