"""Serializes a failed message for a deployment's dead-letter queue, with secrets redacted."""

from __future__ import annotations

import json
import time
from typing import Any

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.message import SHARED_KEYS, Message
from vgd_kernel.model.security.redaction import redact
from vgd_kernel.model.values.preview import preview
from vgd_kernel.model.values.serialize import to_jsonable
from vgd_kernel.services import exact

Json = dict[str, Any]

MAX_BYTES = 1_000_000
"""Larger messages are stored only as a preview."""


def dead_letter(node: str, author: str, error: str | BaseException, msg: Message) -> Json:
    """Return a failed message as restorable JSON data, with secrets redacted."""
    own = {key: value for key, value in msg.items() if key not in SHARED_KEYS}
    data = _exact_form(own)
    return {
        "node": node,
        "author": author,
        "time": time.time(),
        "reason": redact(error_text(error))[:1000],
        "msg": {"payload": redact(str(preview(own.get("payload"))))} if data is None else data,
        "is_whole": data is not None,
    }


def _exact_form(msg: Message) -> Any:
    """Return the exact form of a message; None when it has none, or too large a one."""
    if estimated_bytes(msg) > 2 * MAX_BYTES:
        return None
    cuts: list[int] = []
    try:
        to_jsonable(msg, strict=True)
        data = exact.write(msg)
        exact.read(data, lambda rows, of: cuts.append(rows))
    except Exception:  # noqa: BLE001 - foreign types may raise anything; the list says "not whole"
        return None
    return None if cuts or len(json.dumps(data)) > MAX_BYTES else data
