"""Detects a text file's encoding from its byte order mark or its content."""

import codecs
import re
from collections import Counter

_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32", codecs.BOM_UTF32_BE: "utf-32", codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16",
}  # fmt: skip

_WESTERN = (
    "äöüßé", "àâçéèêëîïôùûüœ", "áéíñóúüºª", "áàâãçéêíóôõúºª", "àèéìòù", "åäöé", "æøåé",
    "áðéíóúýþæö",
)  # fmt: skip
_CENTRAL = ("ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áéíóöőúüű", "ăâîşţ", "čćđšž", "áäčďéíľĺňóôŕšťúýž")
_ALPHABETS = {
    "cp1252": _WESTERN,
    "cp1250": _CENTRAL,
    "cp1254": ("çğıi̇öşü",),
    "mac_roman": _WESTERN,
    "cp850": _WESTERN,
    "iso8859_2": _CENTRAL,
    "cp852": _CENTRAL,
    "iso8859_15": _WESTERN,
}
"""One-byte sets for Latin letters, the likeliest first, with the alphabets written in them.

A table has too few words for charset-normalizer to distinguish these.
"""

_RARE = ("iso8859_2", "cp852", "iso8859_15")
"""These have letters where cp1252 has signs such as ± and ¼, so they need a varied sample."""

_SIGNS = re.compile(
    r"(?<![^\W\d])[€£¥§©®±×«„“‘–—…•¿¡µ]|[€°²³®™»“”’–—…\xa0](?![^\W\d])|[’\xa0°]"
    r"|(?<![^\W\d])[¼½¾](?![^\W\d])"
)
_LINES_BEYOND_ASCII = re.compile(rb"[ -~]{0,24}[\x80-\xff][^\r\n]{0,200}[\x30-\xff]{0,8192}")
"""A match ends before a byte below 0x30, which no multibyte character contains."""
_WORDS_BEYOND_ASCII = re.compile(rb"[\x80-\xff]{4}")


def marked_encoding(data: bytes) -> str:
    """Return the codec that a byte order mark names; empty without one."""
    return next((name for mark, name in _MARKS.items() if data.startswith(mark)), "")


def detect_encoding(data: bytes, *, is_whole: bool = True) -> str:
    """Return the likeliest codec for a file without a byte order mark, or for its beginning."""
    even, odd = data[:4096:2].count(0), data[1:4096:2].count(0)
    if abs(even - odd) > len(data[:4096]) / 4:
        return "utf-16-be" if even > odd else "utf-16-le"
    try:
        codecs.getincrementaldecoder("utf-8")().decode(data, is_whole)
    except UnicodeDecodeError:
        return _legacy(data)
    return "utf-8"


def is_certain(data: bytes, encoding: str) -> bool:
    """Return whether a detected codec fits the text and no other decoding fits as well."""
    if encoding not in _ALPHABETS:
        return encoding.startswith("utf")
    sample = _sample(data)
    fit, text = _fit(sample, encoding), sample.decode(encoding, "replace")
    if encoding == "cp1252" and _SIGNS.sub("", text).isascii():
        return True
    rivals = (name for name in _ALPHABETS if name not in _RARE and _fit(sample, name) >= fit)
    return fit >= 0.9 and all(sample.decode(name) == text for name in rivals)


def _sample(data: bytes) -> bytes:
    lines = (match[0] for match in _LINES_BEYOND_ASCII.finditer(data))
    return b"\n".join(line for line, _ in zip(lines, range(500), strict=False))


def _legacy(data: bytes) -> str:
    sample = _sample(data)
    as_utf8 = sample.decode("utf-8", "replace")
    broken = as_utf8.count("\ufffd")
    if sum(not letter.isascii() for letter in as_utf8) - broken >= max(broken, 1):
        return "utf-8"  # with a damaged line, which the caller reports
    is_varied = sum(byte > 0x7F for byte in set(sample)) >= 4
    fits = {name: _fit(sample, name) for name in _ALPHABETS if is_varied or name not in _RARE}
    best = max(fits, key=fits.__getitem__)
    if fits[best] < 0.6 or _WORDS_BEYOND_ASCII.search(sample):
        from charset_normalizer import from_bytes

        match = from_bytes(sample, cp_isolation=list(_OTHER_SCRIPTS)).best()
        if match is not None and fits[best] < 1:
            return match.encoding
    return best


_OTHER_SCRIPTS = (
    "cp1251", "koi8_r", "cp866", "cp1253", "cp1255", "cp1256", "cp1257", "cp874", "cp932",
    "euc_jp", "gb18030", "big5", "cp949", "iso8859_5",
)  # fmt: skip


def _fit(sample: bytes, encoding: str) -> float:
    """Score how well the non-ASCII characters match an encoding's languages; 1 is best."""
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
