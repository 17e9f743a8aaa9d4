r"""Replaces lone surrogates in strings, so that they can be encoded as UTF-8.

JSON and JavaScript allow a string such as ``"\ud83d"``, the first half of a truncated emoji, but
UTF-8 does not. Like Node.js (``String.prototype.toWellFormed``), VGD writes U+FFFD instead to
files, sockets, processes and the screen.
"""

import json
from typing import Any


def to_utf8(text: str) -> bytes:
    r"""Encode a string as UTF-8, replacing each lone surrogate with U+FFFD.

    >>> to_utf8("x \ud83d").decode()
    'x \ufffd'
    """
    try:
        return text.encode()
    except UnicodeEncodeError:
        return _repaired_text(text).encode()


def well_formed(value: Any) -> Any:
    """Return a JSON value with each lone surrogate replaced by U+FFFD.

    If it has none, the same object is returned.
    """
    try:
        text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
        if not text.isascii():
            text.encode()
    except UnicodeEncodeError:
        return _repaired(value)
    return value


def _repaired_text(text: str) -> str:
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def _repaired(value: Any) -> Any:
    if isinstance(value, str):
        return _repaired_text(value)
    if isinstance(value, dict):
        return {_repaired(key): _repaired(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_repaired(item) for item in value]
    return value
