"""The registry of this process's libp2p peers, which a worker reports for the mesh view.

It is in the core so that workers also run without the libp2p feature.
"""

from collections.abc import Mapping
from typing import Any

_running: dict[object, Mapping[str, Any]] = {}


def update_peer(peer: object, facts: Mapping[str, Any]) -> None:
    """Record a peer's latest status; empty ``facts`` mean that it has stopped."""
    if facts:
        _running[peer] = facts
    else:
        _running.pop(peer, None)


def libp2p_peers() -> list[dict[str, Any]]:
    """Return ``id``, ``name``, ``flow``, ``addresses`` and ``connections`` of each peer.

    A connection has ``peer``, ``address``, ``transport`` (tcp, websocket, webrtc or relay),
    ``direction``, ``agent``, ``latency_ms`` (None until it is known) and ``topics``. Thread-safe.
    """
    return [dict(facts) for facts in tuple(_running.values())]
