"""What JavaScript asks its host in the middle of a call."""

from __future__ import annotations

import codecs
import re
from collections.abc import Callable, Mapping
from importlib.resources import files
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.js.jsonata import compile_jsonata
from vgd_kernel.model.services import JavaScript
from vgd_kernel.nodes.function._javascript.border import Border
from vgd_kernel.nodes.network import _http_functions

Answers = Mapping[str, Callable[..., Any]]
"""By what is asked."""

_PRELUDE = ("http", "prelude")
"""In the order in which they need each other."""

_ON_DEMAND = {
    "url": re.compile(r"(?<!RED\.)\b(?:URL|util\b|eval\b)"),
    "inspect": re.compile(r"(?<!RED\.)\b(?:util|eval)\b"),  # it knows a URL by its class
}
"""Parts of Node.js's library that take time to load, and how code names them."""

_CODECS = {
    "big5": "big5hkscs", "euc-jp": "euc_jp", "euc-kr": "cp949", "gb18030": "gb18030",
    "gbk": "gb18030", "ibm866": "cp866", "koi8-r": "koi8-r", "koi8-u": "koi8-u",
    "macintosh": "mac-roman", "shift_jis": "cp932", "utf-16be": "utf-16-be",
    "windows-874": "cp874", "x-mac-cyrillic": "mac-cyrillic",
} | {f"windows-{number}": f"cp{number}" for number in range(1250, 1259)}  # fmt: skip
_CODECS |= {f"iso-8859-{n}": f"iso8859-{n}" for n in (*range(2, 9), 10, *range(13, 17))}
"""Python's codecs by the names of the standard."""

_LABELS = {
    "ascii": "windows-1252", "big5hkscs": "big5", "euc_jp": "euc-jp", "euc_kr": "euc-kr",
    "gb2312": "gbk", "iso8859-1": "windows-1252", "iso8859-9": "windows-1254",
    "iso8859-11": "windows-874", "tis-620": "windows-874",
} | {codec: name for name, codec in _CODECS.items() if name != "gbk"}  # fmt: skip
"""Names of the standard by what Python finds for other spellings."""

_ALIASES = {"gbk": "gbk", "windows-31j": "shift_jis", "x-gbk": "gbk", "x-sjis": "shift_jis"}
"""Spellings that Python does not know, or reads more narrowly."""


def _syntax(expression: str) -> dict[str, str] | None:
    """Return what is wrong with a JSONata expression, None when nothing is."""
    try:
        compile_jsonata(expression)
    except ExpressionError as error:
        return {"message": str(error)}
    return None


def _unassigned(error: UnicodeError) -> tuple[str, int]:
    """Read a byte that has no character: those of the control characters are such."""
    assert isinstance(error, UnicodeDecodeError)
    byte = error.object[error.start]
    single = error.encoding == "charmap" and byte < 0xA0
    return (chr(byte) if single else "\ufffd"), error.end if not single else error.start + 1


# Encodings of texts for ``TextDecoder`` in JavaScript functions.
#
# Source of the names: Encoding Standard, 4.2 "Names and labels". It reads some encodings by larger
# ones that contain them, as browsers do.


def encoding_named(label: str) -> str | None:
    """Return the name of an encoding, None when there is none.

    >>> encoding_named("latin2"), encoding_named("sjis"), encoding_named("utf-7")
    ('iso-8859-2', 'shift_jis', None)
    """
    if label in _CODECS or label in _ALIASES:
        return _ALIASES.get(label, label)
    try:
        found = codecs.lookup(label).name
    except LookupError:
        return None
    return _LABELS.get(found, "shift_jis" if found == "shift_jis" else None)


def decoded(name: str, data: bytes, fatal: bool, final: bool) -> tuple[str | None, int]:
    """Return the text of bytes, and how many of them were read.

    Args:
        name: The encoding.
        data: The bytes.
        fatal: Whether bytes that are no text make the result None, instead of U+FFFD.
        final: Whether no more will follow.
    """
    decoder = codecs.getincrementaldecoder(_CODECS[name])("vgd.unassigned")
    text = decoder.decode(data, final)
    rest = 0 if final else len(decoder.getstate()[0])
    return None if fatal and "\ufffd" in text else text, len(data) - rest


_ANSWERS: Answers = {
    "accepts": _http_functions.accepted,
    "decode": decoded,
    "encoding": encoding_named,
    "jsonata": _syntax,
    "response": _http_functions.call,
}


def answering(border: Border, more: Answers) -> Callable[[bytes], bytes]:
    """Return what takes a text with kind and arguments, and gives one with value or error."""
    answers = {**_ANSWERS, **more}

    def answer(question: bytes) -> bytes:
        border.replicas.is_asking = True
        try:
            kind, arguments = border.unpack(question)
            value = answers[kind](*arguments)
            return b'{"value":null}' if value is None else border.pack({"value": value})
        except Exception as error:  # noqa: BLE001 - boundary of author's code, which is told of it
            return border.pack({"error": str(error) or type(error).__name__})
        finally:
            border.replicas.is_asking = False

    return answer


# The scripts that function nodes find in their engine; they lie in the folder ``javascript``.


def load_prelude(engine: JavaScript, answer: Callable[[bytes], bytes], source: str) -> bool:
    """Give an engine what a function finds there; tell whether it is the first function.

    Args:
        engine: An isolate or a companion.
        answer: Answers what scripts ask in the middle of a call.
        source: The function's code, and the names of its modules.
    """
    is_fresh: bool = engine.evaluate("typeof __vgd === 'undefined'")
    if is_fresh:
        engine.answer(answer)
        engine.provide("globals")
        for name in _PRELUDE:
            engine.evaluate(_script(name))
    for name, mention in _ON_DEMAND.items():
        if mention.search(source):
            engine.provide(name)
    return is_fresh


def _script(name: str) -> str:
    """Return a folder of parts, which share one scope and come in the order of their names."""
    folder = files("vgd_kernel.nodes.function").joinpath("javascript", name)
    parts = sorted(folder.iterdir(), key=lambda part: part.name)
    text = "\n".join(part.read_text("utf-8") for part in parts)
    return f"(() => {{ 'use strict';\n{text}\n}})();\n0;"


codecs.register_error("vgd.unassigned", _unassigned)
