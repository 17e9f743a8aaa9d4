"""JavaScript's strings: UTF-16 code units, URI decoding, Base64 and binary detection.

A character beyond U+FFFF is two code units, so cutting a string at a fixed length can split it into
two lone surrogates.
"""

import re
from base64 import b64decode
from urllib.parse import unquote

_NO_BASE64 = re.compile("[^A-Za-z0-9+/]")
_LONE_PERCENT = re.compile(r"%(?![0-9a-fA-F]{2})")
_CONTROL = re.compile(rb"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")


def code_units(text: str) -> str:
    """Return a string with one character per UTF-16 code unit.

    >>> len(code_units("a\U0001f600"))
    3
    """
    if text.isascii() or max(text) <= "\uffff":
        return text
    return "".join(map(_pair, text))


def _pair(character: str) -> str:
    if character <= "\uffff":
        return character
    offset = ord(character) - 0x10000
    return chr(0xD800 + (offset >> 10)) + chr(0xDC00 + (offset & 0x3FF))


def from_code_units(units: str) -> str:
    """Combine the surrogate pairs in a string. Lone surrogates are left as they are.

    >>> from_code_units(code_units("a\U0001f600")) == "a\U0001f600"
    True
    """
    try:
        if not units.isascii():
            units.encode()  # the fastest test for surrogates
    except UnicodeEncodeError:
        return units.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "surrogatepass")
    return units


def decode_component(text: str) -> str | None:
    """Return ``decodeURIComponent(text)``, None where that fails.

    >>> decode_component("a%20b"), decode_component("50%")
    ('a b', None)
    """
    if "%" not in text:
        return text
    try:
        return None if _LONE_PERCENT.search(text) else unquote(text, errors="strict")
    except UnicodeDecodeError:
        return None


def from_base64(text: str) -> bytes:
    r"""Return ``Buffer.from(text, "base64")``, ignoring invalid characters and a partial byte.

    >>> from_base64("aGk"), from_base64("a-_b="), from_base64("!!x")
    (b'hi', b'k\xef\xdb', b'')
    """
    digits = _NO_BASE64.sub("", text.partition("=")[0].replace("-", "+").replace("_", "/"))
    return b64decode(digits[: len(digits) - (len(digits) % 4 == 1)] + "==")


def readable(data: bytes) -> str | None:
    """Decode bytes, or return None if Node-RED treats them as binary data.

    Binary data is invalid UTF-8, or has control characters other than tabs and line breaks.
    """
    if _CONTROL.search(data):
        return None
    try:
        return data.decode()
    except UnicodeDecodeError:
        return None
