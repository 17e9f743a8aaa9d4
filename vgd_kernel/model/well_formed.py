r"""Texts without half characters.

JSON and JavaScript know a text such as ``"\ud83d"``, the first half of an emoji that was cut off;
UTF-8 does not. Node.js writes U+FFFD in its place (ECMA-262, ``String.prototype.toWellFormed``),
and so does everything here that writes a text to a file, a socket, a process or a screen.
"""

from __future__ import annotations

import json
from typing import Any


def to_utf8(text: str) -> bytes:
    r"""Return a text as UTF-8; each half character is U+FFFD.

    >>> to_utf8("x \ud83d").decode()
    'x \ufffd'
    """
    try:
        return text.encode()
    except UnicodeEncodeError:
        return _mended_text(text).encode()


def well_formed(value: Any) -> Any:
    """Return a JSON value as it can be written in UTF-8: each half character is U+FFFD.

    A value that has none is returned as it is, the same object.
    """
    try:
        text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
        if not text.isascii():
            text.encode()
    except UnicodeEncodeError:
        return _mended(value)
    return value


def _mended_text(text: str) -> str:
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def _mended(value: Any) -> Any:
    if isinstance(value, str):
        return _mended_text(value)
    if isinstance(value, dict):
        return {_mended(key): _mended(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_mended(item) for item in value]
    return value
