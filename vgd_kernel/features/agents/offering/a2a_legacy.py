"""Compatibility with A2A 0.3 clients, beyond the SDK's translation of their requests."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from a2a import types
from a2a.compat.v0_3.conversions import to_compat_task

_DATA = b"data: "
_ASKING = ("input-required", "TASK_STATE_INPUT_REQUIRED")


def is_legacy(headers: Mapping[str, str]) -> bool:
    """Return whether a request uses 0.3, the default when it names no version."""
    return (headers.get("a2a-version") or "0.3").startswith("0.")


def with_legacy_fields(card: dict[str, Any]) -> dict[str, Any]:
    """Return a card that clients of both versions can read."""
    interfaces = [
        {"url": each["url"], "transport": each["protocolBinding"]}
        for each in card["supportedInterfaces"]
    ]
    fields = {
        "protocolVersion": "0.3.0",
        "url": interfaces[0]["url"],
        "preferredTransport": interfaces[0]["transport"],
        "additionalInterfaces": interfaces,
    }
    if schemes := card.get("securitySchemes"):
        fields["security"] = [{name: []} for name in schemes]
        fields["securitySchemes"] = {
            name: {**scheme, "type": "http", **scheme["httpAuthSecurityScheme"]}
            for name, scheme in schemes.items()
        }
    return card | fields


def legacy_notification(task: types.Task) -> dict[str, Any]:
    """Return the body of a push notification, which in 0.3 is the whole task."""
    return to_compat_task(task).model_dump(mode="json", by_alias=True, exclude_none=True)


def with_final_mark(chunk: bytes) -> bytes:
    """Return a server-sent event; one that asks for input is marked as the last of its stream."""
    if not chunk.startswith(_DATA) or not any(state.encode() in chunk for state in _ASKING):
        return chunk
    event = json.loads(b"".join(line.removeprefix(_DATA) for line in chunk.splitlines()))
    update = event.get("result") or event.get("statusUpdate") or {}
    if "taskId" not in update or update.get("status", {}).get("state") not in _ASKING:
        return chunk
    update["final"] = True
    return _DATA + json.dumps(event).encode() + b"\r\n\r\n"
