"""Tokenizes passages and questions for full-text search, in any script.

FTS5 splits text at spaces and punctuation. Chinese, Japanese, Thai, Lao, Khmer and Burmese have no
spaces between words, and Korean attaches particles to them. Such runs become overlapping pairs of
characters, as in Lucene's CJK analyzer. An ideograph or a Korean syllable is also a term by itself.
"""

import re
import unicodedata
from itertools import pairwise

MAX_TERMS = 128
MIN_STEM, MAX_SUFFIX = 5, 3

_STOP_WORDS = """a about am an and any are as at be been but by can could did do does for from get
had has have how i if in into is it its me my of on or our should so than that the their them then
there these they this to us was we were what when where which who whom whose why will with would
you your"""
STOP_WORDS = frozenset(_STOP_WORDS.split())
_ONLY_ENGLISH = {word for word in STOP_WORDS if len(word) > 2} - {"was", "will", "has", "for"}

_SYLLABLES = "\u3005-\u3007\u3400-\u9fff\uf900-\ufaff\U00020000-\U000323af\uac00-\ud7a3"
_KANA = "\u3041-\u309f\u30a1-\u30fa\u30fc-\u30ff"
_SOUTHEAST_ASIAN = "\u0e01-\u0e3a\u0e40-\u0e4e\u0e81-\u0ece\u1000-\u103f\u1780-\u17d3"
_UNSPACED = f"[{_SYLLABLES}{_KANA}{_SOUTHEAST_ASIAN}]"
UNSPACED_RUN = re.compile(f"{_UNSPACED}+(?:[\n\u200b]{_UNSPACED}+)*")  # lines end within words
_SYLLABLE = re.compile(f"[{_SYLLABLES}]")
_IGNORED = re.compile("[\xad\ufe00-\ufe0f\u05b0-\u05bd\u0640\u064b-\u0652]")
"""Soft hyphens, variation selectors, and the optional vowels of Hebrew and Arabic."""

_FOLDED = str.maketrans(
    dict(zip("ıİёЁάέήίόύώϊϋΐΰΆΈΉΊΌΎΏΪΫ", "iiееαεηιουωιυιυαεηιουωιυ", strict=True), ß="ss", ẞ="ss")
)
"""Letters that are written differently in capitals or in everyday text, and that FTS5 keeps."""

_WORD = re.compile(r"\w+")
_JOINERS = re.compile(r"[-/'’–—,;]")


def segmented(text: str) -> str:
    """Return a text with spaces between its terms, and with standard forms of its letters.

    >>> segmented("代码Ｅ417").split()
    ['代码', '代', '码', 'E417']
    """
    if text.isascii():
        return text
    # only words are normalized, or a trademark sign would become part of a name
    text = _WORD.sub(lambda word: unicodedata.normalize("NFKC", word[0]), _IGNORED.sub("", text))
    return UNSPACED_RUN.sub(_pairs, unicodedata.normalize("NFC", text).translate(_FOLDED))


def _pairs(run: re.Match[str]) -> str:
    letters: list[str] = []
    for character in run[0].replace("\n", "").replace("\u200b", ""):
        if letters and unicodedata.category(character).startswith("M"):
            letters[-1] += character
        else:
            letters.append(character)
    pairs = list(map("".join, pairwise(letters)))
    return f" {' '.join([*pairs, *_SYLLABLE.findall(run[0])] if pairs else letters)} "


def terms_of(question: str) -> list[str]:
    """Return the terms that are searched for, each quoted, so that none is FTS5's syntax.

    A code stays whole; other compounds are also found by their parts. FTS5 stems only English, so
    in a sentence of another language, a word also matches with other endings.

    >>> terms_of('What does "ERR-17" mean for a heat-pump?')
    ['"err-17"', '"mean"', '"heat"', '"pump"']
    """
    words: list[str] = []
    for token in re.split(r'[\s"\0，、。；：？！]', segmented(question).lower()):
        parts = _JOINERS.split(re.sub(r"['’]s\b", "", token))
        is_code = any(map(str.isdigit, token))
        words += (part.strip("?!.,;:()'`") for part in (["-".join(parts)] if is_code else parts))
    words = [word for word in words if any(map(str.isalnum, word))]
    keywords = [word for word in words if word not in STOP_WORDS] or words
    terms = [f'"{word}"' for word in keywords]
    if not is_english(question) and (len(words) > 3 or not question.isascii()):
        long = (word for word in keywords if len(word) >= MIN_STEM and word.isalpha())
        terms += (f'"{word[: max(MIN_STEM, len(word) - MAX_SUFFIX)]}"*' for word in long)
    return list(dict.fromkeys(terms))[:MAX_TERMS]


def is_english(question: str) -> bool:
    """Return whether a question has a function word that is specific to English."""
    return not _ONLY_ENGLISH.isdisjoint(question.lower().split())
