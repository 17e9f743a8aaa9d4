"""Serializes, deserializes and hashes the messages of a run history, without their secrets."""

import gzip
import hashlib
import json
import zlib
from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.jobs.run_history.records import SMALL_BYTES
from vgd_kernel.model.document.pins import is_per_call
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.message import Message
from vgd_kernel.services import lossless
from vgd_kernel.services.inspection.snapshots import Snapshot
from vgd_kernel.services.typed_json import MARK
from vgd_kernel.toolkit.security.redaction import REDACTED, redact
from vgd_kernel.toolkit.telemetry.tracing import TRACE_KEY
from vgd_kernel.toolkit.values.deferred import NOT_STORED, is_deferred
from vgd_kernel.toolkit.values.serialize import MAX_DEPTH, from_jsonable, to_jsonable

MAX_UNPACKED_BYTES = 1_500_000_000
"""The most that one stored value may unpack to."""

_UNSTORABLE = (MessageError, ValueError, RecursionError)


class HistoryError(FlowError):
    """The history of a run is missing or damaged."""

    http_status = 404


def encode(msg: Message, max_bytes: float) -> tuple[str, str]:
    """Return a message as JSON text, and a sentence about what it lacks, if anything."""
    omitted, parts = "", []
    for key, value in msg.items():
        if key == TRACE_KEY:
            continue
        if key != "_msgid" and is_per_call(key, value):
            omitted = omitted or "The message belonged to a request or call that has ended."
            continue
        if is_deferred(value):
            omitted, value = NOT_STORED, value.glimpse()
        try:
            text = _json(lossless.write(value, f"msg.{key}"))
        except _UNSTORABLE as error:
            omitted, text = omitted or f"{redact(str(error))}.", _json(_approximate(value, 0))
        parts.append(f"{json.dumps(redact(str(key)))}:{text}")
    text = "{" + ",".join(parts) + "}"
    if len(text) <= max_bytes:
        return text, omitted
    omitted = f"Only the beginning was kept: the message has {len(text) / 1e6:,.1f} MB."
    text = encode(Snapshot(msg, SMALL_BYTES).msg, float("inf"))[0]
    if len(text) > max_bytes:
        text = _json({"_msgid": str(msg.get("_msgid")), "payload": "<too large>"})
    return text, omitted


def _json(data: Any) -> str:
    return json.dumps(data, separators=(",", ":"), allow_nan=False)


def _approximate(value: Any, depth: int) -> Any:
    """Return the data for a value that has a secret in it or no exact form."""
    if isinstance(value, str):
        return redact(str(value))
    if isinstance(value, (bytes, bytearray, memoryview)):
        text = bytes(value).decode("utf-8", "replace")
        return lossless.write(bytes(value)) if redact(text) == text else REDACTED
    if depth > MAX_DEPTH // 10:
        return "…"
    try:
        return lossless.write(_without_secrets(value) if _is_frame(value) else value)
    except _UNSTORABLE:
        pass
    if isinstance(value, Mapping):
        items = [[_approximate(part, depth + 1) for part in item] for item in value.items()]
        return {MARK: "dict", "items": [[redact(str(k)), v] for k, v in items]}
    if isinstance(value, (list, tuple, set)):
        return [_approximate(item, depth + 1) for item in value]
    try:
        return lossless.write(from_jsonable(to_jsonable(value)))  # as bytes, Buffers are checked
    except _UNSTORABLE:
        return f"<{type(value).__name__}>"


def _is_frame(value: Any) -> bool:
    return type(value).__name__ == "DataFrame" and type(value).__module__.startswith("pandas")


def _without_secrets(frame: Any) -> Any:
    """Return a table in which each column that cannot be stored is redacted text."""

    def label(name: Any) -> Any:
        return redact(name) if isinstance(name, str) else name

    frame = frame.rename(columns=label, index=label if frame.index.dtype.kind == "O" else None)
    for position in range(frame.shape[1]):
        column = frame.iloc[:, position]
        try:
            lossless.write(column.reset_index(drop=True))
        except _UNSTORABLE:
            texts = column.astype(object).map(lambda cell: redact(str(cell)), na_action="ignore")
            frame.isetitem(position, texts)
    return frame


def pack(texts: list[str]) -> tuple[str, bytes]:
    """Return the name and the content of the stored value for encoded messages."""
    data = ("[" + ",".join(texts) + "]").encode()
    return hashlib.sha256(data).hexdigest()[:24], gzip.compress(data, 1, mtime=0)


def unpack(content: bytes) -> list[Message]:
    """Return the messages of a stored value.

    Raises:
        HistoryError: It is damaged, or needs a library that is not installed.
    """
    try:
        stream = zlib.decompressobj(wbits=31)
        data = stream.decompress(content, MAX_UNPACKED_BYTES)
        return [dict(msg) for msg in lossless.read(json.loads(data))]
    except ImportError as error:
        raise HistoryError(f"Install {error.name} to read the data of this run.") from None
    except Exception as error:  # noqa: BLE001 - a file is a boundary, and libraries raise anything
        raise HistoryError(
            f"The stored data is damaged ({type(error).__name__}: {str(error)[:200]})."
        ) from None


def digest_of(payload: Any) -> str:
    """Return a hash that is equal for equal payloads; empty if the payload cannot be hashed."""
    try:
        if _is_frame(payload):
            import pandas

            try:
                hashes = pandas.util.hash_pandas_object(payload, index=False).to_numpy().tobytes()
                return hashlib.sha256(repr(list(payload.columns)).encode() + hashes).hexdigest()[
                    :16
                ]
            except TypeError:  # it has lists in its cells
                pass
        text = json.dumps(lossless.write(payload), sort_keys=True)
    except _UNSTORABLE:
        return ""
    return hashlib.sha256(text.encode()).hexdigest()[:16]
