"""Bytes of a text file as text, in whichever encoding it was saved."""

from __future__ import annotations

import re
from typing import NamedTuple

from vgd_kernel.system.encodings import detect_encoding, marked_encoding

_COLOURS = re.compile(r"\x1b\[[\d;]*m")
_CONTROLS = re.compile(r"[\0-\x08\x0e-\x1f]")


class Decoded(NamedTuple):
    r"""A text with ``\n`` as its line end, and its encoding if that had to be guessed."""

    text: str
    guess: str


def decode(data: bytes, encoding: str = "") -> Decoded:
    """Return the text of a file; a byte order mark counts before the encoding that is named.

    Raises:
        ValueError: It is not text, or not in that encoding.
    """
    encoding = marked_encoding(data) or encoding
    try:
        text, guess = (data.decode(encoding), "") if encoding else _guessed(data)
    except LookupError:
        raise ValueError(f'there is no encoding "{encoding}"; expected one like cp1252') from None
    except UnicodeDecodeError as error:
        raise ValueError(f"byte {error.start} is not {error.encoding}; set its encoding") from None
    text = _COLOURS.sub("", text.rstrip("\0\x1a").lstrip("\ufeff"))
    if "\0" in text:
        if len(_CONTROLS.findall(text, 0, 8192)) > 2:
            raise ValueError("it holds binary data; expected text")
        text = text.replace("\0", "")  # a stray one, as exports of databases have
    return Decoded(text.replace("\r\n", "\n").replace("\r", "\n"), guess)


def _guessed(data: bytes) -> Decoded:
    """Decode by the likeliest encoding; valid UTF-8 is no guess, as no other text is by chance."""
    encoding = detect_encoding(data)
    try:
        return Decoded(data.decode(encoding), "" if encoding == "utf-8" else encoding)
    except UnicodeDecodeError:  # a few damaged bytes do not cost the whole document
        return Decoded(data.decode(encoding, "replace"), encoding)


__all__ = ("Decoded", "decode")
