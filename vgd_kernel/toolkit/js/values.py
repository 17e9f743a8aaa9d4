"""JavaScript's rules for truthiness, comparison, key order, conversion and ``JSON.stringify``.

Node-RED's nodes follow these rules, so imported flows behave the same here. undefined is
``UNDEFINED``, null is None, a Buffer is bytes, and a Date is an aware ``datetime``. NumPy and
pandas scalars count as their Python equivalents, so ``np.int64(3)`` is a number. Source: ECMAScript
2024, sections 7.1 (conversion) and 7.2 (comparison).
"""

import datetime
import json
import math
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from decimal import Decimal
from itertools import chain
from pathlib import PurePath
from typing import Any, Literal
from uuid import UUID

import msgspec

from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.kinds import BigInt, ErrorValue, ObjectValue, SymbolValue
from vgd_kernel.toolkit.js.text import code_units, from_code_units
from vgd_kernel.toolkit.values.table_values import native_list, native_value

TypeName = Literal[
    "undefined", "object", "boolean", "number", "bigint", "string", "symbol", "function"
]

_NUMBER = re.compile(r"[+-]?(?:[0-9]+\.?[0-9]*(?:[eE][+-]?[0-9]+)?|\.[0-9]+(?:[eE][+-]?[0-9]+)?)\Z")
_RADIX = re.compile(r"0([xX][0-9a-fA-F]+|[oO][0-7]+|[bB][01]+)\Z")
_PREFIX = re.compile(r"[+-]?(?:(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?|Infinity)")
_NAMES: dict[type, TypeName] = {str: "string", int: "number", float: "number", bool: "boolean"}
_SAFE = 2**53
_BINARY = (bytes, bytearray, memoryview)

_INDEXED = (str, list, tuple, bytes, bytearray)


def truthy(value: Any) -> bool:
    """Return whether a value is truthy in JavaScript. Empty lists and objects are."""
    if value is None or value is UNDEFINED:
        return False
    if isinstance(value, (bool, int, str)):
        return bool(value)
    if isinstance(value, float):
        return value != 0 and not math.isnan(value)
    own = native_value(value)
    return own is value or truthy(own)


def type_name(value: Any) -> TypeName:
    """Return what ``typeof`` gives."""
    known = _NAMES.get(type(value))
    if known is not None:
        return known
    if value is UNDEFINED:
        return "undefined"
    if isinstance(value, bool):
        return "boolean"
    if isinstance(value, (int, float)):
        return "bigint" if isinstance(value, BigInt) else "number"
    if isinstance(value, str):
        return "string"
    if isinstance(value, SymbolValue):
        return "symbol"
    if (own := native_value(value)) is not value:
        return type_name(own)
    return "function" if callable(value) and not isinstance(value, type) else "object"


def is_number(value: Any) -> bool:
    """Return whether a value is a JavaScript number. Booleans are not."""
    if isinstance(value, (int, float)):
        return not isinstance(value, bool)
    return type(value).__module__ == "numpy" and type_name(value) == "number"


def whole(number: float) -> int | float:
    """Return an integral float as an int, as JavaScript prints it, and other numbers unchanged."""
    if isinstance(number, float) and number.is_integer() and abs(number) < _SAFE:
        return int(number)
    return number


def to_number(value: Any) -> int | float:
    """Return ``Number(value)``, which is NaN for a non-numeric value.

    >>> to_number(" 12.50 "), to_number(""), to_number("0x10"), to_number([7]), to_number("x")
    (12.5, 0, 16, 7, nan)
    """
    if isinstance(value, bool) or value is None:
        return int(bool(value))
    if isinstance(value, (int, float)):
        return value
    if not isinstance(value, str) and (own := native_value(value)) is not value:
        return to_number(own)
    if isinstance(value, datetime.datetime):
        return to_milliseconds(value)
    text = (value if isinstance(value, str) else to_text(value)).strip()
    if value is UNDEFINED:
        return math.nan
    if not text:
        return 0
    if _NUMBER.match(text):
        number = float(text)
        return number if number == 0 and text[0] == "-" else whole(number)  # int has no -0
    if _RADIX.match(text):
        return int(text, 0)
    return {"Infinity": math.inf, "+Infinity": math.inf, "-Infinity": -math.inf}.get(text, math.nan)


def parse_float(value: Any) -> float:
    """Return ``parseFloat(value)``: the number at the start of a text, else NaN.

    >>> parse_float("12.5px"), parse_float(3), parse_float("x")
    (12.5, 3.0, nan)
    """
    match = _PREFIX.match(to_text(value).lstrip())
    return float(match[0]) if match else math.nan


def to_milliseconds(moment: datetime.datetime) -> int:
    """Return milliseconds since the epoch. A naive datetime is in local time."""
    return math.floor(moment.timestamp() * 1000 + 1e-6)


def to_iso(moment: datetime.datetime) -> str:
    """Return ``toISOString()``: UTC, milliseconds, ``Z``."""
    text = moment.astimezone(datetime.UTC).isoformat(timespec="milliseconds")
    return text.replace("+00:00", "Z")


def number_text(number: float) -> str:
    """Return a number as JavaScript writes it.

    >>> number_text(3.0), number_text(1e21), number_text(1e-7), number_text(0.1)
    ('3', '1e+21', '1e-7', '0.1')
    """
    if isinstance(number, int) and (abs(number) < _SAFE or isinstance(number, BigInt)):
        return str(number)
    number = float(number)
    if math.isnan(number):
        return "NaN"
    if math.isinf(number):
        return "Infinity" if number > 0 else "-Infinity"
    if number == 0:
        return "0"
    size = abs(number)
    if 1e-6 <= size < 1e21:
        return format(Decimal(repr(number)), "f").removesuffix(".0")
    mantissa, _, exponent = repr(number).partition("e")
    power = int(exponent or 0)
    return f"{mantissa.removesuffix('.0')}e{'+' if power > 0 else '-'}{abs(power)}"


def to_text(value: Any) -> str:
    """Return ``String(value)``: lists joined by commas, objects as ``[object Object]``."""
    if isinstance(value, str):
        return value
    if value is None:
        return "null"
    if value is UNDEFINED:
        return "undefined"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (int, float)):
        return number_text(value)
    if isinstance(value, _BINARY):
        return bytes(value).decode("utf-8", "replace")
    if isinstance(value, (list, tuple)):
        return ",".join(
            "" if item is None or item is UNDEFINED else to_text(item) for item in value
        )
    if (own := native_value(value)) is not value:
        return to_text(own)
    if isinstance(value, datetime.datetime):
        local = value.astimezone()
        zone = f"{local:%z} ({_zone_name(local)})"
        return f"{local:%a %b %d %Y %H:%M:%S} GMT{zone}"
    if isinstance(value, ObjectValue) and value.is_array:
        return ",".join(map(to_text, value.values()))
    if isinstance(value, (ErrorValue, ObjectValue)):
        return value.text() or "[object Object]"
    if isinstance(value, Mapping):
        return "[object Object]"
    return str(value)


def _zone_name(local: datetime.datetime) -> str:
    """Return the long English name of the local time zone; without Babel, its abbreviation."""
    name = local.tzname() or ""
    if name == "UTC":
        return "Coordinated Universal Time"
    with suppress(ImportError, LookupError, ValueError):
        from babel import dates, localtime

        return dates.get_timezone_name(local.astimezone(localtime.LOCALTZ), locale="en_US")
    return name


def to_json_text(value: Any, indent: int | None = None) -> str:
    """Return ``JSON.stringify(value)``: compact, Buffers and dates in Node.js's forms.

    Raises:
        ValueError: The value contains itself.
        ThrownError: It holds a BigInt.
    """
    quick = quick_json(value) if indent is None else None
    return _careful_json(value, indent) if quick is None else quick


def _careful_json(value: Any, indent: int | None = None) -> str:
    text = json.dumps(
        _plain(value, 0),
        ensure_ascii=False,
        indent=indent,
        separators=(",", ":") if indent is None else (",", ": "),
    )
    try:
        text.encode()
    except UnicodeEncodeError:  # escape lone surrogates (ECMA-262, QuoteJSONString)
        text = _HALF.sub(lambda match: f"\\u{ord(match[0]):04x}", from_code_units(text))
    return _MARKED_NUMBER.sub(r"\1", text) if _MARK in text else text


_HALF = re.compile("[\ud800-\udfff]")


_MARK = "\ufdd0"
"""Encloses numbers that Python formats differently. It is a noncharacter, so no text has it."""

_MARKED_NUMBER = re.compile(f'"{_MARK}([-+.eE0-9]+){_MARK}"')


def _plain(value: Any, depth: int) -> Any:
    if depth > 200:
        raise ValueError("Converting circular structure to JSON")
    if isinstance(value, BigInt):
        raise ThrownError("Do not know how to serialize a BigInt", kind="TypeError")
    if value is None or isinstance(value, (bool, str, int)):
        return value
    if isinstance(value, float):
        if "e" in repr(value) or 2**53 <= abs(value) < math.inf:
            return f"{_MARK}{number_text(value)}{_MARK}"
        return whole(value) if math.isfinite(value) else None
    if isinstance(value, ObjectValue) and (data := value.for_json()) is not value:
        return _plain(data, depth)
    if isinstance(value, Mapping):
        return {
            str(key): _plain(item, depth + 1)
            for key, item in in_order(value).items()
            if item is not UNDEFINED and not callable(item)
        }
    if isinstance(value, (list, tuple, set, frozenset)):
        return [_plain(item, depth + 1) for item in value]
    if isinstance(value, _BINARY):
        return {"type": "Buffer", "data": list(bytes(value))}
    if (own := native_value(value)) is not value:
        return _plain(own, depth)
    if isinstance(value, datetime.datetime):
        return to_iso(value)
    if isinstance(value, Decimal):  # with all of its digits
        return f"{_MARK}{value}{_MARK}" if value.is_finite() else None
    if isinstance(value, (datetime.date, datetime.time, UUID, PurePath)):
        return str(value)
    if isinstance(value, datetime.timedelta):
        return _plain(value.total_seconds(), depth)
    if (items := native_list(value)) is not value:
        return _plain(items, depth)
    return {} if value is not UNDEFINED else None


def _primitive(value: Any) -> Any:
    """Return the primitive that a value is compared as. Objects become strings."""
    if value is None or value is UNDEFINED or isinstance(value, (bool, int, float, str)):
        return value
    own = native_value(value)
    return to_text(value) if own is value else _primitive(own)


def _ordered(value: Any) -> Any:
    """Return the primitive that a value is ordered by. Dates become milliseconds."""
    if isinstance(value, (int, float, str)):
        return value
    own = native_value(value)
    return to_milliseconds(own) if isinstance(own, datetime.datetime) else _primitive(own)


def loose_equal(left: Any, right: Any) -> bool:
    """Return whether ``left == right`` holds in JavaScript.

    >>> loose_equal("10.0", 10), loose_equal(None, UNDEFINED), loose_equal([1], "1")
    (True, True, True)
    >>> loose_equal(None, 0), loose_equal([1], [1])
    (False, False)
    """
    empty = (left is None or left is UNDEFINED, right is None or right is UNDEFINED)
    if any(empty):
        return all(empty)
    if isinstance(left, str) and isinstance(right, str):
        return left == right
    simple = (isinstance(left, (bool, int, float, str)), isinstance(right, (bool, int, float, str)))
    if not any(simple):
        own = native_value(left), native_value(right)
        return left is right if own[0] is left and own[1] is right else loose_equal(*own)
    first, second = _primitive(left), _primitive(right)
    if isinstance(first, str) and isinstance(second, str):
        return first == second
    return to_number(first) == to_number(second)


def strict_equal(left: Any, right: Any) -> bool:
    """Return whether ``left === right`` holds: same type and value, or the same object."""
    if type(left) is type(right) and type(left) in _NAMES:
        return bool(left == right)
    kind = type_name(left)
    if kind != type_name(right):
        return False
    return bool(left == right) if kind in ("boolean", "number", "string") else left is right


def less(left: Any, right: Any) -> bool | None:
    """Return ``left < right`` by JavaScript's rules, None when one of them is not a number."""
    first, second = _ordered(left), _ordered(right)
    if isinstance(first, str) and isinstance(second, str):
        return code_units(first) < code_units(second)
    one, two = to_number(first), to_number(second)
    if math.isnan(one) or math.isnan(two):
        return None
    return bool(one < two)


def own_keys(value: Any) -> list[str]:
    """Return ``Object.keys(value)``: of a list, text or buffer the indices.

    Raises:
        ThrownError: The value is null or undefined.
    """
    if value is None or value is UNDEFINED:
        raise ThrownError("Cannot convert undefined or null to object", kind="TypeError")
    if isinstance(value, Mapping):
        return [to_text(key) for key in in_order(value)]
    return [str(index) for index in range(len(value))] if isinstance(value, _INDEXED) else []


def called_text(value: Any) -> str:
    """Return ``value.toString()``.

    Raises:
        ThrownError: The value is null or undefined.
    """
    if value is None or value is UNDEFINED:
        raise ThrownError(
            f"Cannot read properties of {to_text(value)} (reading 'toString')", kind="TypeError"
        )
    return to_text(value)


def ensured_text(value: Any) -> str:
    """Return Node-RED's ``util.ensureString(value)``: objects, dates and null as JSON."""
    if isinstance(value, (bytes, bytearray)) or type_name(value) != "object":
        return to_text(value)
    return to_json_text(value)


_LEAVES = frozenset({str, int, float, bool, type(None)})
_TREES = _LEAVES | {dict, list}
_TEXT = frozenset({str})
_encode = msgspec.json.Encoder().encode
_UNLIKE = re.compile(rb"\.0(?![0-9])|[0-9]e")
"""Matches numbers that JavaScript formats differently, and strings that resemble them."""

MAX_LEVELS = 100
"""Deeper values take the slow path, which detects circular references."""


def quick_json(value: Any) -> str | None:
    """Return ``JSON.stringify(value)`` using msgspec, or None if the result might differ.

    >>> quick_json({"a": [1.5, None, "x"]}), quick_json(1.0), quick_json({1: 2})
    ('{"a":[1.5,null,"x"]}', None, None)
    """
    try:
        text = _encode(value)
    except TypeError, ValueError, OverflowError, RecursionError, msgspec.MsgspecError:
        return None
    level = [value]
    for _ in range(MAX_LEVELS):
        kinds = set(map(type, level))
        if not kinds <= _TREES or (float in kinds and _UNLIKE.search(text)):
            return None
        if kinds <= _LEAVES:
            return text.decode()
        dicts = [item for item in level if type(item) is dict] if dict in kinds else []
        lists = [item for item in level if type(item) is list] if list in kinds else []
        keys = set(chain.from_iterable(dicts))
        if not _TEXT.issuperset(map(type, keys)) or has_indices(keys):
            return None
        level = [*chain.from_iterable(map(dict.values, dicts)), *chain.from_iterable(lists)]
    return None


_DIGITS = 10
"""The maximum length of an array index, which is below 2**32."""


def has_indices(keys: Iterable[str]) -> bool:
    """Return whether any key of an object is an integer."""
    return any(map(str.isdecimal, keys))


def in_order(value: Mapping[Any, Any]) -> Mapping[Any, Any]:
    """Return an object's enumerable properties in JavaScript's order; usually the same object.

    Array indices come first in ascending order, then the other keys in insertion order (ECMAScript
    2024, section 10.1.11).

    >>> list(in_order({"b": 1, "10": 2, "2": 3, "02": 4}))
    ['2', '10', 'b', '02']
    """
    if type(value) is ErrorValue:
        value = value.listed()
    indices = [key for key in value if type(key) is str and is_index(key)]
    if not indices:
        return value
    others = value.keys() - set(indices)
    keys = [*sorted(indices, key=int), *(key for key in value if key in others)]
    return {key: value[key] for key in keys}


def is_index(key: str) -> bool:
    """Return whether a key is an array index: a plain whole number below 2**32 - 1."""
    is_number = key.isdecimal() and len(key) <= _DIGITS
    return is_number and int(key) < 2**32 - 1 and str(int(key)) == key
