"""Words for the status texts that Node-RED's nodes set as keys of its message catalogue.

A status node gets the key, as in Node-RED, so that flows may compare it; a person sees the words.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vgd_kernel.model.js.values import to_text
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.secrecy import redact

_WORDS = {
    "common.notification.errors.no-response": "no response from server",
    "common.status.connected": "connected",
    "common.status.connecting": "connecting",
    "common.status.disconnected": "disconnected",
    "common.status.error": "error",
    "common.status.not-connected": "not connected",
    "common.status.ok": "OK",
    "httpin.errors.invalid-transport": "non-http transport requested",
    "httpin.status.requesting": "requesting",
    "tcpin.errors.connect-timeout": "connect timeout",
}


def shown_status(text: str) -> str:
    """Return a status text for display, with secrets redacted.

    Node-RED's nodes set keys of its message catalog as their status. Status nodes get the key, so
    that flows can compare it, and users see the translation.

    >>> shown_status("node-red:common.status.connected"), shown_status("3 of 4")
    ('connected', '3 of 4')
    """
    return _WORDS.get(text.removeprefix("node-red:"), redact(text))


def status_arguments(status: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments of ``ctx.status`` for a status object from a flow.

    Other keys and empty values are passed to status nodes unchanged. Undefined values are dropped.

    >>> status_arguments({"fill": "red", "text": 5, "level": 2, "shape": UNDEFINED})
    {'fill': 'red', 'text': '5', 'details': {'level': 2}}
    """
    status = {key: item for key, item in status.items() if item is not UNDEFINED}
    named = {
        key: to_text(status[key])
        for key in ("fill", "shape", "text")
        if status.get(key) is not None and status[key] != ""
    }
    return {**named, "details": {key: item for key, item in status.items() if key not in named}}
