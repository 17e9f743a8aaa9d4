"""Serializes values as YAML, matching Node-RED's output."""

import base64
import datetime
import math
import re
from collections.abc import Mapping
from typing import Any

from vgd_kernel.model import UNDEFINED
from vgd_kernel.toolkit.js.kinds import ErrorValue, ObjectValue
from vgd_kernel.toolkit.js.values import in_order, number_text, to_iso, to_text
from vgd_kernel.toolkit.values.table_values import native_list, native_value

_NO_TEXT = re.compile(
    r"""~|null|Null|NULL|true|True|TRUE|false|False|FALSE|<<
    |[-+]?(?:0b[01]+|0o[0-7]+|0x[0-9a-fA-F]+|[0-9]+|\.(?:inf|Inf|INF))|\.(?:nan|NaN|NAN)
    |(?P<float>(?:[-+]?[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?)
    |[0-9]{4}-[0-9]{2}-[0-9]{2}
    |[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:[Tt]|[ \t]+)[0-9]{1,2}:[0-9]{2}:[0-9]{2}
     (?:\.[0-9]*)?(?:[ \t]*(?:Z|[-+][0-9]{1,2}(?::[0-9]{2})?))?""",
    re.VERBOSE,
)
"""Plain scalars that js-yaml reads as null, a boolean, a merge key, a number or a date."""

INDENT = 2
"""Spaces per indentation level, the same as in Node-RED."""

WIDTH = 80
"""Characters of a line, before deeper levels narrow it."""

NARROWEST = 40
"""Lines are not made narrower than this by indentation."""

_OLD_BOOLEAN = re.compile(r"(y|Y|yes|Yes|YES|on|On|ON|n|N|no|No|NO|off|Off|OFF)\Z")
_OLD_TIME = re.compile(r"[-+]?[0-9_]+(:[0-9_]+)+(\.[0-9_]*)?\Z")
_UNPRINTABLE = re.compile(
    "[^ -~\u00a1-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd\U00010000-\U0010ffff]"
)
_BAD_FIRST = frozenset(" -?:,[]{}#&*!|=>'\"%@`\n")
_NOT_PLAIN = re.compile(r":( |\Z|\n)|(?:\A| )#")
_ESCAPES = {
    "\0": "\\0", "\a": "\\a", "\b": "\\b", "\t": "\\t", "\n": "\\n", "\v": "\\v", "\f": "\\f",
    "\r": "\\r", "\x1b": "\\e", '"': '\\"', "\\": "\\\\", "\x85": "\\N", "\xa0": "\\_",
    "\u2028": "\\L", "\u2029": "\\P",
}  # fmt: skip


def dump_yaml(value: Any) -> str:
    """Return a value as a YAML document.

    Raises:
        TypeError: It holds something that YAML cannot hold, such as a function.
    """
    return _Writer(value).node(value, 0, compact=True) + "\n"


class _Writer:
    """Writes one document. Shared objects are written once and then referenced by alias."""

    def __init__(self, root: Any) -> None:
        self._shared: dict[int, int] = {}
        self._written: set[int] = set()
        self._find_shared(root, {})

    def _find_shared(self, value: Any, seen: dict[int, Any]) -> None:
        if not isinstance(value, (Mapping, list, tuple)):
            return
        if id(value) in seen:
            self._shared.setdefault(id(value), len(self._shared))
            return
        seen[id(value)] = value
        for item in in_order(value).values() if isinstance(value, Mapping) else value:
            self._find_shared(item, seen)

    def node(self, value: Any, level: int, *, compact: bool) -> str:
        """Return a value; ``compact``: its first line continues the line before."""
        if isinstance(value, ObjectValue) and value.kind != "instance":
            if value.kind != "Uint8Array":
                raise _undumpable(value.kind)
            value = bytes(value.values())
        if isinstance(value, ErrorValue):
            raise _undumpable("[object Error]")
        value = native_list(native_value(value))
        if not isinstance(value, (Mapping, list, tuple)):
            return _scalar(value, level)
        mark = ""
        if id(value) in self._shared:
            name = f"ref_{self._shared[id(value)]}"
            if id(value) in self._written:
                return f"*{name}"
            self._written.add(id(value))
            mark, compact = f"&{name}", False
        first = "" if compact else self._line(level)
        if isinstance(value, Mapping):
            lines, empty = self._entries(value, level), "{}"
        else:
            lines, empty = self._items(value, level), "[]"
        if not lines:
            return f"{mark} {empty}" if mark else empty
        return mark + first + self._line(level).join(lines)

    def _line(self, level: int) -> str:
        return "\n" + " " * (INDENT * level)

    def _entries(self, value: Mapping[Any, Any], level: int) -> list[str]:
        lines = []
        for key, item in in_order(value).items():
            if item is UNDEFINED:
                continue
            name = write_text(to_text(key), level + 1, is_key=True)
            explicit = len(name) > 1024
            text = self.node(item, level + 1, compact=explicit)
            if explicit:
                name = f"? {name}{self._line(level)}"
            lines.append(f"{name}:{text}" if text.startswith("\n") else f"{name}: {text}")
        return lines

    def _items(self, value: Any, level: int) -> list[str]:
        lines = []
        for item in value:
            text = self.node(None if item is UNDEFINED else item, level + 1, compact=True)
            lines.append(f"-{text}" if text.startswith("\n") else f"- {text}")
        return lines


def _undumpable(kind: str) -> TypeError:
    return TypeError(f"unacceptable kind of an object to dump: {kind}")


def _scalar(value: Any, level: int) -> str:
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (int, float)):
        return _number(value)
    if isinstance(value, str):
        return write_text(value, level)
    if isinstance(value, datetime.datetime):
        return to_iso(value)
    if isinstance(value, (bytes, bytearray)):
        text = base64.b64encode(value).decode() or "AAAA"  # js-yaml's output for empty data
        return "!!binary " + write_text(text, level)
    raise _undumpable(type(value).__name__)


def _number(value: float) -> str:
    if math.isnan(value):
        return ".nan"
    if math.isinf(value):
        return ".inf" if value > 0 else "-.inf"
    if value == 0 and math.copysign(1, value) < 0:
        return "-0.0"
    text = number_text(value)
    is_whole = isinstance(value, int) or value.is_integer()
    return text if is_whole else re.sub(r"^(-?[0-9]+)e", r"\1.e", text)


# String styles: plain, quoted or block (YAML 1.2, chapters 7 and 8), chosen as js-yaml does.


def write_text(text: str, level: int, *, is_key: bool = False) -> str:
    """Return a string as YAML at a nesting level (0 is the root). A key stays on one line."""
    if not text:
        return "''"
    if _OLD_BOOLEAN.match(text) or _OLD_TIME.match(text):
        return f"'{text}'"
    indent = INDENT * max(1, level)
    width = max(NARROWEST, WIDTH - indent)
    bare = text if is_key else text.replace("\n", "")
    if _UNPRINTABLE.search(bare):
        return _double(text)
    lines = text.split("\n")
    folds = not is_key and any(len(line) > width and line[0] != " " for line in lines)
    if len(lines) == 1 and not folds:
        if _is_plain(text) and _reads_as_text(text):
            return text
        return "'" + text.replace("'", "''") + "'"
    body = _fold(lines, width) if folds else text
    return (">" if folds else "|") + _header(text) + _indented(body, indent)


def _reads_as_text(text: str) -> bool:
    other = _NO_TEXT.fullmatch(text)
    return other is None or (other["float"] is not None and math.isinf(float(text)))  # 1e400


def _is_plain(text: str) -> bool:
    return text[0] not in _BAD_FIRST and text[-1] not in " :" and not _NOT_PLAIN.search(text)


def _double(text: str) -> str:
    return '"' + "".join(_escape(character) for character in text) + '"'


def _escape(character: str) -> str:
    if character in _ESCAPES:
        return _ESCAPES[character]
    if not _UNPRINTABLE.match(character):
        return character
    code = ord(character)
    return f"\\x{code:02X}" if code <= 0xFF else f"\\u{code:04X}"


def _header(text: str) -> str:
    """Return a block scalar's indentation and chomping indicators."""
    shown = str(INDENT) if re.match(r"\n* ", text) else ""
    if not text.endswith("\n"):
        return f"{shown}-\n"
    return f"{shown}+\n" if text == "\n" or text.endswith("\n\n") else f"{shown}\n"


def _indented(text: str, indent: int) -> str:
    lines = text.removesuffix("\n").split("\n")
    return "\n".join(" " * indent + line if line else line for line in lines)


def _fold(lines: list[str], width: int) -> str:
    """Break long lines at spaces; a line break of the text becomes an empty line."""
    result = _fold_line(lines[0], width)
    before_is_indented = lines[0] == "" or lines[0][0] == " "
    gap = ""
    for line in lines[1:]:
        gap += "\n"
        if not line:
            continue
        indented = line[0] == " "
        result += gap + ("" if before_is_indented or indented else "\n") + _fold_line(line, width)
        before_is_indented, gap = indented, ""
    return result + gap


def _fold_line(line: str, width: int) -> str:
    if not line or line[0] == " ":
        return line
    pieces, start, current = [], 0, 0
    for match in re.finditer(r" (?=[^ ])", line):
        if match.start() - start > width:
            end = current if current > start else match.start()
            pieces.append(line[start:end])
            start = end + 1
        current = match.start()
    if len(line) - start > width and current > start:
        pieces += [line[start:current], line[current + 1 :]]
    else:
        pieces.append(line[start:])
    return "\n".join(pieces)
