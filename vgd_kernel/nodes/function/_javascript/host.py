"""Loads the scripts that set up a JavaScript engine, and answers their calls to Python.

The calls are synchronous; those implemented here include text decoding and JSONata syntax checks.
"""

import codecs
import re
from collections.abc import Callable, Mapping
from functools import cache
from importlib.resources import files
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.services import JavaScript
from vgd_kernel.nodes.function._javascript.bridge import Bridge
from vgd_kernel.nodes.network._express import accepted, call
from vgd_kernel.toolkit.js.jsonata import compile_jsonata

Answers = Mapping[str, Callable[..., Any]]
"""Handlers by request kind."""

_PRELUDE = ("http", "prelude")
"""In dependency order."""

_ON_DEMAND = {
    "url": re.compile(r"(?<!RED\.)\b(?:URL|util\b|eval\b)"),
    "inspect": re.compile(r"(?<!RED\.)\b(?:util|eval)\b"),  # it recognizes URLs by class
}
"""Parts of the Node.js library that are slow to load, and patterns that detect their use."""

_CODECS = {
    "big5": "big5hkscs", "euc-jp": "euc_jp", "euc-kr": "cp949", "gb18030": "gb18030",
    "gbk": "gb18030", "ibm866": "cp866", "koi8-r": "koi8-r", "koi8-u": "koi8-u",
    "macintosh": "mac-roman", "shift_jis": "cp932", "utf-16be": "utf-16-be",
    "windows-874": "cp874", "x-mac-cyrillic": "mac-cyrillic",
} | {f"windows-{number}": f"cp{number}" for number in range(1250, 1259)}  # fmt: skip
_CODECS |= {f"iso-8859-{n}": f"iso8859-{n}" for n in (*range(2, 9), 10, *range(13, 17))}
"""Python's codecs by Encoding Standard name."""

_LABELS = {
    "ascii": "windows-1252", "big5hkscs": "big5", "euc_jp": "euc-jp", "euc_kr": "euc-kr",
    "gb2312": "gbk", "iso8859-1": "windows-1252", "iso8859-9": "windows-1254",
    "iso8859-11": "windows-874", "tis-620": "windows-874",
} | {codec: name for name, codec in _CODECS.items() if name != "gbk"}  # fmt: skip
"""Encoding Standard names by Python's canonical codec name."""

_ALIASES = {"gbk": "gbk", "windows-31j": "shift_jis", "x-gbk": "gbk", "x-sjis": "shift_jis"}
"""Spellings that Python does not know, or reads more narrowly."""


def _syntax(expression: str) -> dict[str, str] | None:
    """Return the syntax error of a JSONata expression, or None."""
    try:
        compile_jsonata(expression)
    except ExpressionError as error:
        return {"message": str(error)}
    return None


def _unassigned(error: UnicodeError) -> tuple[str, int]:
    """Decode an unassigned byte as a C1 control character if possible, otherwise as U+FFFD."""
    assert isinstance(error, UnicodeDecodeError)
    byte = error.object[error.start]
    single = error.encoding == "charmap" and byte < 0xA0
    return (chr(byte) if single else "\ufffd"), error.end if not single else error.start + 1


# Encodings for ``TextDecoder``. The names are from the Encoding Standard, 4.2 "Names and labels",
# which decodes some encodings with a superset, as browsers do.


def encoding_named(label: str) -> str | None:
    """Return the name of an encoding, None when there is none.

    >>> encoding_named("latin2"), encoding_named("sjis"), encoding_named("utf-7")
    ('iso-8859-2', 'shift_jis', None)
    """
    if label in _CODECS or label in _ALIASES:
        return _ALIASES.get(label, label)
    try:
        codec = codecs.lookup(label).name
    except LookupError:
        return None
    return _LABELS.get(codec, "shift_jis" if codec == "shift_jis" else None)


def decoded(name: str, data: bytes, fatal: bool, final: bool) -> tuple[str | None, int]:
    """Decode bytes, and return the text and the number of bytes consumed.

    Args:
        fatal: Return None for invalid input instead of inserting U+FFFD.
    """
    decoder = codecs.getincrementaldecoder(_CODECS[name])("vgd.unassigned")
    text = decoder.decode(data, final)
    rest = 0 if final else len(decoder.getstate()[0])
    return None if fatal and "\ufffd" in text else text, len(data) - rest


_ANSWERS: Answers = {
    "accepts": accepted,
    "decode": decoded,
    "encoding": encoding_named,
    "jsonata": _syntax,
    "response": call,
}


def host_handler(bridge: Bridge, more: Answers) -> Callable[[bytes], bytes]:
    """Return a handler that maps a JSON [kind, arguments] to a JSON value or error."""
    answers = {**_ANSWERS, **more}

    def answer(question: bytes) -> bytes:
        bridge.replicas.is_asking = True
        try:
            kind, arguments = bridge.unpack(question)
            value = answers[kind](*arguments)
            return b'{"value":null}' if value is None else bridge.pack({"value": value})
        except Exception as error:  # noqa: BLE001 - the error is passed to the user's code
            return bridge.pack({"error": str(error) or type(error).__name__})
        finally:
            bridge.replicas.is_asking = False

    return answer


def load_prelude(engine: JavaScript, answer: Callable[[bytes], bytes], source: str) -> bool:
    """Load the scripts from ``javascript/`` that a function needs. Return True for a new engine.

    Args:
        engine: An isolate or a sidecar.
        answer: Handles the scripts' synchronous calls to the host.
        source: The function's code and the names of its modules.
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


@cache
def _script(name: str) -> str:
    """Concatenate a folder's scripts, in name order, into one scope."""
    folder = files("vgd_kernel.nodes.function").joinpath("javascript", name)
    parts = sorted(folder.iterdir(), key=lambda part: part.name)
    text = "\n".join(part.read_text("utf-8") for part in parts)
    return f"(() => {{ 'use strict';\n{text}\n}})();\n0;"


codecs.register_error("vgd.unassigned", _unassigned)
