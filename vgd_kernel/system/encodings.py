"""Detects a text file's encoding from its byte order mark or its content."""

import codecs
import re

_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32", codecs.BOM_UTF32_BE: "utf-32", codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16",
}  # fmt: skip

_CANDIDATES = (
    "ascii", "utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-16-le", "utf-32", "cp1252",
)  # fmt: skip
"""With any other code page, chardet misreads Western tables that have few accents."""

_WESTERN_UTF8 = re.compile(rb"[\xc2\xc3][\x80-\xbf]|\xe2[\x80\x82][\x80-\xbf]")


def marked_encoding(data: bytes) -> str:
    """Return the codec that a byte order mark names; empty without one."""
    return next((name for mark, name in _MARKS.items() if data.startswith(mark)), "")


def detect_encoding(data: bytes) -> str:
    """Return the codec for a file that declares none. Decoding with it may still fail."""
    import chardet

    name = chardet.detect(
        data, max_bytes=len(data) + 1, include_encodings=_CANDIDATES, compat_names=False
    )["encoding"]
    # cp1252 accepts a UTF-8 file with one damaged byte, and garbles it. As UTF-8, it is refused.
    is_mixed = name == "cp1252" and _WESTERN_UTF8.search(data)
    return "utf-8" if not name or name == "ascii" or is_mixed else name


def describe_assumption(text: str, encoding: str) -> str:
    """Return a code page with the first word that depends on it; empty for Unicode.

    >>> describe_assumption("1;Müller", "cp1252")
    'cp1252 ("Müller")'
    """
    if encoding.startswith("utf") or not (first := re.search(r"[^\0-\x7f]", text)):
        return ""
    at = first.start()
    word = re.findall(r"\w*[^\0-\x7f]+\w*", text[max(0, at - 12) : at + 12])[0]
    return f'{encoding} ("{word}")'
