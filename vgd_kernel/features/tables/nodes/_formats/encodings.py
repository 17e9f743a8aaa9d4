"""The encoding of a text file."""

from __future__ import annotations

import codecs
import re
from collections import Counter

from vgd_kernel.features.tables.nodes._formats.terms import TableError

_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32", codecs.BOM_UTF32_BE: "utf-32", codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16",
}  # fmt: skip

_WESTERN = (
    "äöüßé", "àâçéèêëîïôùûüœ", "áéíñóúüºª", "áàâãçéêíóôõúºª", "àèéìòù", "åäöé", "æøåé",
    "áðéíóúýþæö",
)  # fmt: skip
_ALPHABETS = {
    "cp1252": _WESTERN,
    "cp1250": ("ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áéíóöőúüű", "ăâîşţ", "čćđšž", "áäčďéíľĺňóôŕšťúýž"),
    "cp1254": ("çğıi̇öşü",),
    "mac_roman": _WESTERN,
    "cp850": _WESTERN,
}
"""One-byte sets for Latin letters, the likeliest first, with the alphabets written in them.

A table has too few words for charset-normalizer to tell these apart.
"""

_SIGNS = re.compile(r"(?<![^\W\d])[€£¥§©®±×«„“‘–—…•¿¡µ]|[€°²³®™»“”’–—…\xa0](?![^\W\d])|[’\xa0°]")
_LINES_BEYOND_ASCII = re.compile(rb"[ -~]{0,24}[\x80-\xff][^\r\n]{0,200}")
_WORDS_BEYOND_ASCII = re.compile(rb"[\x80-\xff]{4}")


def encoding_of(data: bytes, named: str, *, is_whole: bool) -> str:
    """Return the name of the codec for a file, or for its beginning.

    Raises:
        TableError: The named one does not exist.
    """
    for mark, name in _MARKS.items():
        if data.startswith(mark):
            return name
    if named:
        try:
            "a".encode(named)
        except (LookupError, ValueError):
            raise TableError(
                f'there is no encoding "{named}"; expected one such as utf-8 or cp1252.',
                field="encoding",
            ) from None
        return codecs.lookup(named).name
    even, odd = data[:4096:2].count(0), data[1:4096:2].count(0)
    if abs(even - odd) > len(data[:4096]) / 4:
        return "utf-16-be" if even > odd else "utf-16-le"
    try:
        codecs.getincrementaldecoder("utf-8")().decode(data, is_whole)
    except UnicodeDecodeError:
        return _legacy(data)
    return "utf-8"


def decoded(data: bytes, encoding: str, *, is_whole: bool = True) -> str:
    """Return the text, without the marks that some programs put at its ends.

    Raises:
        TableError: It is not in this encoding.
    """
    try:
        text = codecs.getincrementaldecoder(encoding)().decode(data, is_whole)
    except UnicodeError as error:
        line = data.count(b"\n", 0, getattr(error, "start", 0)) + 1
        raise TableError(
            f"line {line} is not in {encoding}; expected one encoding for the whole file. Set the "
            "encoding, or save the file as UTF-8.",
            field="encoding",
        ) from None
    return text.lstrip("\ufeff").rstrip("\0\x1a")


def _legacy(data: bytes) -> str:
    lines = (match[0] for match in _LINES_BEYOND_ASCII.finditer(data))
    sample = b"\n".join(line for line, _ in zip(lines, range(500), strict=False))
    as_utf8 = sample.decode("utf-8", "replace")
    broken = as_utf8.count("\ufffd")
    if sum(not letter.isascii() for letter in as_utf8) - broken >= max(broken, 1):
        return "utf-8"  # with a damaged line, which `decoded` names
    fits = {name: _fit(sample, name) for name in _ALPHABETS}
    best = max(fits, key=fits.__getitem__)
    if fits[best] < 0.6 or _WORDS_BEYOND_ASCII.search(sample):
        from charset_normalizer import from_bytes

        match = from_bytes(sample, cp_isolation=list(_OTHER_SCRIPTS)).best()
        if match is not None and fits[best] < 1:
            return match.encoding
    return best


_OTHER_SCRIPTS = (
    "cp1251", "koi8_r", "cp866", "cp1253", "cp1255", "cp1256", "cp1257", "cp874", "cp932",
    "euc_jp", "gb18030", "big5", "cp949",
)  # fmt: skip


def _fit(sample: bytes, encoding: str) -> float:
    """Return how well the characters beyond ASCII suit the set's languages, up to 1."""
    try:
        text = sample.decode(encoding)
    except UnicodeDecodeError:
        return -1
    letters = Counter(letter for letter in _SIGNS.sub("", text).lower() if not letter.isascii())
    if not letters:
        return 1
    shares = [sum(letters[letter] for letter in alphabet) for alphabet in _ALPHABETS[encoding]]
    known = sum(letters[letter] for letter in set("".join(_ALPHABETS[encoding])))
    capitals: int = sum(
        pair[0].islower() and pair[1].isupper() for pair in re.findall(r"\w[^\0-\x7f]", text)
    )  # in the middle of a word
    return (0.1 * max(shares) + 0.9 * known - capitals) / letters.total()


__all__ = ("decoded", "encoding_of")
