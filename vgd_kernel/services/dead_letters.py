"""Serializes a failed message for a deployment's dead-letter queue, with secrets redacted."""

import base64
import json
import time
from contextlib import suppress
from typing import Any

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.message import SHARED_KEYS, Message
from vgd_kernel.services import typed_json
from vgd_kernel.services.message_serialization import Incomplete, Parcel, Unpacker, join, size
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse
from vgd_kernel.toolkit.runtime.buffering import PACKED
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.preview import preview
from vgd_kernel.toolkit.values.serialize import to_jsonable

Json = dict[str, Any]

MAX_BYTES = 64 << 20
"""As on a wire. Larger messages are stored only as a preview."""


def dead_letter(node: str, author: str, error: str | BaseException, msg: Message) -> Json:
    """Return a failed message as restorable JSON data, with secrets redacted."""
    if parts := msg.get(PACKED):
        with suppress(Exception):  # a library may raise anything; it is then "not whole"
            (msg,) = Unpacker().unpack(parts[0], parts[1:], _closed_response)
    own = {key: value for key, value in msg.items() if key not in SHARED_KEYS}
    data = None if PACKED in own else _exact_form(own)
    letter = {
        "node": node,
        "author": author,
        "time": time.time(),
        "reason": redact(error_text(error))[:1000],
        "msg": {"payload": redact(str(preview(own.get("payload"))))} if data is None else data,
        "is_whole": data is not None,
    }
    if isinstance(msg, Incomplete):
        letter |= {"is_whole": False, **_packed(msg.parcel)}
    return letter


def _packed(parcel: Parcel) -> Json:
    """Return the ``parcel`` field for `completed`, unless it is too large or has a secret."""
    if size([parcel]) > MAX_BYTES:
        return {}
    text = b"".join(parcel).decode(errors="replace")
    parts = [base64.b64encode(part).decode() for part in parcel]
    return {"parcel": parts} if redact(text) == text else {}


def completed(letter: Json) -> Json:
    """Return a dead letter with the values that its worker could not read, if this process can."""
    letter = dict(letter)
    if parcel := tuple(map(base64.b64decode, letter.pop("parcel", ()))):
        try:
            (msg,) = Unpacker().unpack(join([parcel]), parcel[1:], _closed_response)
        except Exception:  # noqa: BLE001 - a library may raise anything; it stays "not whole"
            return letter
        whole = dead_letter("", "", "", msg)
        letter |= {"msg": whole["msg"], "is_whole": whole["is_whole"]}
    return letter


def _closed_response(name: int, request: HttpRequest) -> HttpResponse:
    return HttpResponse(request, lambda *answer: False)


def _exact_form(msg: Message) -> Any:
    """Return the exact form of a message; None when it has none, or too large a one."""
    if estimated_bytes(msg) > 2 * MAX_BYTES:
        return None
    try:
        to_jsonable(msg, strict=True)
        data = typed_json.write(msg)
        typed_json.read(data)  # a message that cannot be decoded cannot be resent
    except Exception:  # noqa: BLE001 - foreign types may raise anything; the list says "not whole"
        return None
    return None if len(json.dumps(data)) > MAX_BYTES else data
