"""Bytes of a text file as text, in whichever encoding it was saved."""

from __future__ import annotations

import codecs
import re
from typing import NamedTuple

_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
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
    encoding = next((name for mark, name in _MARKS.items() if data.startswith(mark)), encoding)
    guess = "" if encoding else _guess(data)
    try:
        text = data.decode(encoding or guess or "utf-8")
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


def _guess(data: bytes) -> str:
    """Return the likeliest encoding; nothing for UTF-8, which no other text is by chance."""
    even, odd = data[:4096:2].count(0), data[1:4096:2].count(0)
    if abs(even - odd) > len(data[:4096]) / 4:
        return "utf-16-be" if even > odd else "utf-16-le"
    try:
        data.decode()
    except UnicodeDecodeError:
        from charset_normalizer import from_bytes

        matches = from_bytes(data)
        best = matches.best()
        # one-byte sets are hard to tell apart; where it reads as well, Windows's western one wins
        for match in matches:
            if (
                best
                and "cp1252" in match.could_be_from_charset
                and match.chaos <= best.chaos + 0.05
            ):
                return "cp1252"
        return best.encoding if best else "cp1252"
    return ""


__all__ = ("Decoded", "decode")
