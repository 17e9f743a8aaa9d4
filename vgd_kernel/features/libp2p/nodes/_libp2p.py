"""Helpers for the libp2p nodes: peer lookup, node status and payload conversion."""

import math
from collections.abc import Callable
from typing import Any, Literal

from vgd_kernel.features.libp2p.model import MAX_BYTES, Arrival, Peer
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.fields import number
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._mqtt_values import read_payload, to_payload
from vgd_kernel.toolkit.net.mqtt import MqttMessage

COLOR = "#C9B8F0"
TAGS = ("p2p", "peer to peer", "ipfs", "webrtc", "browser")
TIMEOUT_S = 30.0
_MAX_TIMEOUT_S = 3600.0
_MAX_CHARACTERS = 1000

Datatype = Literal["auto-detect", "utf8", "json", "buffer", "base64"]
DATATYPE = hint(
    labels={
        "auto-detect": "Auto-detect (JSON, string or buffer)",
        "utf8": "Text",
        "json": "Parsed JSON",
        "buffer": "Buffer",
        "base64": "Base64 string",
    }
)
FRAMINGS = {
    "whole": "One message per stream",
    "length": "Length-prefixed (varint)",
    "lines": "One message per line",
    "none": "Raw bytes",
}


def join(ctx: Context, id: str) -> Peer | None:
    """Return the peer of a config node, and show its state as this node's status."""
    peer: Peer | None = ctx.shared(id) if id else None
    if peer is None:
        ctx.error("No peer is selected. Choose or add a libp2p-peer in this node.")
        return None
    last: tuple[Any, ...] = ()

    def show() -> None:
        nonlocal last
        count = len({connection["peer"] for connection in peer.facts.get("connections", ())})
        noun = "peer" if count == 1 else "peers"
        status: tuple[Any, ...] = ("green", "dot", f"{count} {noun}")
        if peer.problem:
            status = ("red", "ring", peer.problem.partition(". ")[0].partition(" (")[0])
        elif not count:
            status = ("yellow", "ring", "no peers" if peer.facts else "starting")
        if not peer.problem and peer.facts:
            ctx.report_ready()
        elif peer.problem:
            ctx.report_fault(peer.problem)
        else:
            ctx.report_starting("its peer is starting")
        if status != last:
            last = status
            ctx.status(*status)

    ctx.on_close(peer.watch(show))
    show()
    return peer


def as_bytes(payload: Any) -> bytes:
    """Return a buffer as it is, an object as JSON, anything else as text.

    Raises:
        MessageError: It is too long.
    """
    data = to_payload(payload)
    if len(data) > MAX_BYTES:
        raise MessageError(
            f"The payload is {len(data):,} bytes, which exceeds the limit of {MAX_BYTES:,}. Use "
            "a split node."
        )
    return data


def as_payload(data: bytes, datatype: Datatype) -> Any:
    """Convert bytes to a datatype; raise `FlowError` if JSON is required but invalid."""
    return read_payload(MqttMessage("", data), datatype, version=4)


def name_of(own: str, msg: Message, field: str) -> str:
    """Return a node's setting, or else a message field; raise `MessageError` without either."""
    name = own or msg.get(field)
    if isinstance(name, str) and 0 < len(name) <= _MAX_CHARACTERS:
        return name
    raise MessageError(
        f"The {field} is missing. Set a string of 1 to {_MAX_CHARACTERS} characters in this node "
        f"or in msg.{field}."
    )


def seconds(text: str) -> float:
    """Parse a timeout field, which defaults to `TIMEOUT_S`."""
    limit_s = number(text, TIMEOUT_S)
    return min(limit_s, _MAX_TIMEOUT_S) if math.isfinite(limit_s) and limit_s > 0 else TIMEOUT_S


def sender(ctx: Context, datatype: Datatype, **fields: str) -> Callable[[Arrival], None]:
    """Return a callback that sends each arrival as a message with additional ``fields``."""

    def take(arrival: Arrival) -> None:
        msg: Message = {"_msgid": ctx.new_id(), **fields, "peer": arrival.peer}
        if arrival.stream:
            msg["_session"] = {"type": "libp2p", "id": arrival.stream}
        try:
            msg["payload"] = as_payload(arrival.data, datatype)
        except FlowError as error:
            ctx.error(error, {**msg, "payload": arrival.data})
        else:
            ctx.send(msg)

    return take
