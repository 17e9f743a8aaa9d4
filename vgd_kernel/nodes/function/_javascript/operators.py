"""Python versions of JavaScript's operators and built-ins, for values where they match V8.

Code translated from JavaScript calls them; it also uses the helpers here that undo its changes
before a fallback to V8.

Integers are exact below 2^53, and integral results are ints, as they are from the isolate. Negative
zero is left to V8.
"""

import math
import re
import time
from collections.abc import Callable
from decimal import ROUND_HALF_UP, Decimal
from typing import Any, NamedTuple

from vgd_kernel.model import UNDEFINED
from vgd_kernel.toolkit.js.values import number_text, truthy, type_name, whole
from vgd_kernel.toolkit.net.http import HttpRequest

_SAFE = 2**53
_HALF = 2**52
"""The sum of two integers below this magnitude is exact."""

_MAX_STRING = 1_000_000
"""Maximum length of a concatenated string. Longer ones go to V8, which limits memory."""

_NUMERAL = re.compile(r"-?(?:0|[1-9][0-9]{0,14})(?:\.[0-9]{1,15})?\Z", re.ASCII)
_HIGH_END = re.compile("[\ud800-\udbff]\\Z")
_LEAVES = frozenset({str, int, float, bool, type(None), type(UNDEFINED)})
_CONTAINERS = frozenset({dict, list})
_NUMBERS = frozenset({int, float})

_MAX_ARGUMENTS = 100
"""The argument limit of variadic functions."""


class UncertainError(Exception):
    """The result may differ from JavaScript's, so V8 must run the code."""


def number(value: Any) -> int | float:
    """Return a value as a number."""
    kind = value.__class__
    if kind is int:
        if -_SAFE < value < _SAFE:
            return value  # type: ignore[no-any-return]  # it is an int
    elif kind is float:
        if value or math.copysign(1, value) > 0:
            return value  # type: ignore[no-any-return]  # likewise
    elif kind is bool or value is None:
        return int(bool(value))
    elif value is UNDEFINED:
        return math.nan
    elif kind is str and _NUMERAL.match(value):
        return whole(number(float(value)))
    raise UncertainError


def result(value: int | float, left: float = 0, right: float = 0) -> int | float:
    """Return a computed number, or raise if it may be inexact, or be -0 given its operands."""
    if not value and (left < 0 or right < 0):
        raise UncertainError
    if value.__class__ is float:
        value = whole(value)
    if value.__class__ is int and not -_SAFE < value < _SAFE:
        raise UncertainError
    return value


def text(value: Any) -> str:
    """Return ``String(value)``."""
    if value.__class__ is str:
        return value
    if value is None or value is UNDEFINED:
        return "null" if value is None else "undefined"
    if value.__class__ is bool:
        return "true" if value else "false"
    if value.__class__ in _NUMBERS:
        return number_text(number(value))
    raise UncertainError


def plus(left: Any, right: Any) -> Any:
    """Return ``left + right``."""
    if left.__class__ is int and right.__class__ is int and _HALF > left > -_HALF < right < _HALF:
        return left + right  # nearly always
    if left.__class__ is not str and right.__class__ is not str:
        return result(number(left) + number(right))
    first, second = text(left), text(right)
    if len(first) + len(second) > _MAX_STRING or _HIGH_END.search(first):
        raise UncertainError
    return first + second


def minus(left: Any, right: Any) -> int | float:
    """Return ``left - right``."""
    if left.__class__ is int and right.__class__ is int and _HALF > left > -_HALF < right < _HALF:
        return left - right
    return result(number(left) - number(right))


def times(left: Any, right: Any) -> int | float:
    """Return ``left * right``."""
    return result((left := number(left)) * (right := number(right)), left, right)


def over(left: Any, right: Any) -> int | float:
    """Return ``left / right``."""
    return result((left := number(left)) / (right := number(right)), left, right)


def remainder(left: Any, right: Any) -> int | float:
    """Return ``left % right``, which has the sign of the left one."""
    return result(math.fmod(left := number(left), number(right)), left)


def same(left: Any, right: Any) -> bool:
    """Return whether ``left === right`` holds."""
    first, second = left.__class__, right.__class__
    if first is int and second is int and _HALF > left > -_HALF < right < _HALF:
        return left == right  # type: ignore[no-any-return]  # they are ints
    if first in _NUMBERS and second in _NUMBERS:
        return number(left) == number(right)
    if first in _LEAVES and second in _LEAVES:
        return first is second and bool(left == right)
    if first in _CONTAINERS or second in _CONTAINERS:
        return left is right
    raise UncertainError


def alike(left: Any, right: Any) -> bool:
    """Return whether ``left == right`` holds."""
    if left is None or left is UNDEFINED:
        return right is None or right is UNDEFINED
    if right is None or right is UNDEFINED:
        return False
    if left.__class__ is right.__class__:
        return same(left, right)
    return number(left) == number(right)


def _is_ascii(value: Any) -> bool:
    """Return whether a value is an ASCII string, whose UTF-16 code units are its characters."""
    return value.__class__ is str and value.isascii()


def below(left: Any, right: Any) -> bool:
    """Return whether ``left < right`` holds."""
    if left.__class__ is str and right.__class__ is str:
        if _is_ascii(left) and _is_ascii(right):
            return left < right
        raise UncertainError
    return number(left) < number(right)


def at_most(left: Any, right: Any) -> bool:
    """Return whether ``left <= right`` holds."""
    if left.__class__ is str and right.__class__ is str:
        return not below(right, left)
    return number(left) <= number(right)


def kind(value: Any) -> str:
    """Return ``typeof value``."""
    if value.__class__ in _LEAVES or value.__class__ in _CONTAINERS:
        return type_name(value)
    raise UncertainError


def member(value: Any, name: str) -> Any:
    """Return ``value.name``."""
    if value.__class__ is dict:
        return value.get(name, UNDEFINED)
    if value.__class__ is HttpRequest and name in value:
        return value[name]
    if name == "length" and (value.__class__ is list or _is_ascii(value)):
        return len(value)
    raise UncertainError


def element(value: Any, index: Any) -> Any:
    """Return ``value[index]`` for a list index that is in range."""
    if value.__class__ is list and index.__class__ is int and 0 <= index < len(value):
        return value[index]
    raise UncertainError


def place(value: Any) -> Any:
    """Return the value if it is a plain object, whose properties can be assigned."""
    if value.__class__ is not dict:
        raise UncertainError
    return value


def growing(value: Any) -> Any:
    """Return the value if it is a list that can be appended to."""
    if value.__class__ is not list:
        raise UncertainError
    return value


def item(value: Any) -> Any:
    """Return a list item. ``undefined`` in a list is left to V8."""
    if value is UNDEFINED:
        raise UncertainError
    return value


def is_given(value: Any) -> bool:
    """Return whether a value is neither null nor undefined."""
    return value is not None and value is not UNDEFINED


def returned(value: Any, depth: int = 2) -> Any:
    """Return a body's result if it can be sent: messages, null, or lists of them."""
    if value is UNDEFINED or value is None:
        return None
    if value.__class__ is dict:
        return value
    if value.__class__ is list and depth:
        for part in value:
            returned(part, depth - 1)
        return value
    raise UncertainError


def give_up() -> None:
    """Fall back to V8, at code that is not translated."""
    raise UncertainError


def exact(value: Any, is_lossy: bool) -> Any:
    """Return a context value, unless the fetch showed that only V8 has its exact version."""
    if is_lossy:
        raise UncertainError
    return value


def put_back(holder: dict[str, Any], name: str, value: Any) -> None:
    """Undo a property assignment. ``ABSENT`` means that the property did not exist."""
    if value is ABSENT:
        del holder[name]
    else:
        holder[name] = value


def restore(holder: dict[str, Any], before: dict[str, Any]) -> None:
    holder.clear()
    holder.update(before)


def undo(changes: list[tuple[Any, ...]]) -> None:
    """Undo what a body has changed, the last change first."""
    for call, *arguments in reversed(changes):
        call(*arguments)


ABSENT = object()
"""Marks a property that did not exist."""

UNCERTAIN = (UncertainError, ArithmeticError, ValueError)
"""Exceptions that mean V8 must run the body. The body's changes have been undone."""

OPERATORS = {
    function.__name__: function
    for function in (
        alike, at_most, below, element, give_up, growing, is_given, item, kind, member, minus,
        exact, number, over,
        place, plus, put_back, remainder, restore, returned, same, times, undo,
    )
} | {"ABSENT": ABSENT, "UNCERTAIN": UNCERTAIN, "UNDEFINED": UNDEFINED}  # fmt: skip
OPERATORS |= {"pop": list.pop, "true": truthy}
"""Functions that translated code calls, by name."""


# Built-in functions and methods. Each returns the same as V8, or raises one of `UNCERTAIN`.


class Callee(NamedTuple):
    """A JavaScript built-in function.

    Attributes:
        call: The Python equivalent. A method gets its receiver as the first argument.
        least: Minimum number of arguments.
        most: Maximum number of arguments.
    """

    call: Callable[..., Any]
    least: int = 1
    most: int = 1

    def name(self, name: str) -> str:
        """Return the Python identifier for a JavaScript name."""
        return f"{name.replace('.', '_')}_"


def _clock() -> float:
    """The equivalent of ``performance.now()``."""
    return time.perf_counter() * 1000


def _now() -> int:
    return time.time_ns() // 1_000_000


def _round(value: Any) -> int | float:
    parsed = number(value)
    below = math.floor(parsed)
    return result(below + (parsed - below >= 0.5), parsed)


def _extreme(find: Callable[[list[Any]], Any]) -> Callable[..., Any]:
    def among(*values: Any) -> Any:
        numbers = list(map(number, values))
        if any(map(math.isnan, numbers)):
            raise UncertainError
        return find(numbers)

    return among


def _parse_float(value: Any) -> int | float:
    if value.__class__ not in (int, float, str):
        raise UncertainError
    return number(value)


def _parse_int(value: Any, base: Any = 10) -> int | float:
    parsed = _parse_float(value)
    if base != 10 or (parsed.__class__ is float and abs(parsed) < 1e-6):  # that one is "1e-7"
        raise UncertainError
    return result(math.trunc(parsed), parsed)


def _is_array(value: Any) -> bool:
    if value.__class__ is list:
        return True
    if value.__class__ is not dict:
        text(value)
    return False


def _to_fixed(value: Any, digits: Any = 0) -> str:
    is_number = value.__class__ in (int, float) and abs(value) < 1e21
    if not is_number or digits.__class__ is not int or not 0 <= digits < 20:
        raise UncertainError
    exact = Decimal(value or 0)  # avoids negative zero
    return f"{exact.quantize(Decimal(1).scaleb(-digits), ROUND_HALF_UP):f}"


def _of_text(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a string method so that it accepts only ASCII strings."""

    def apply(*texts: Any) -> Any:
        for each in texts:
            if each.__class__ is not str or not each.isascii():
                raise UncertainError
        return method(*texts)

    return apply


def _split(value: str, by: str) -> list[str]:
    return value.split(by)  # ValueError when it is empty


FUNCTIONS = {
    "Array.isArray": Callee(_is_array),
    "Boolean": Callee(truthy),
    "Date.now": Callee(_now, 0, 0),
    "Math.abs": Callee(lambda value: result(abs(number(value)))),
    "Math.ceil": Callee(lambda value: result(math.ceil(value := number(value)), value)),
    "Math.floor": Callee(lambda value: result(math.floor(number(value)))),
    "Math.max": Callee(_extreme(max), 1, _MAX_ARGUMENTS),
    "Math.min": Callee(_extreme(min), 1, _MAX_ARGUMENTS),
    "Math.round": Callee(_round),
    "Math.sqrt": Callee(lambda value: result(math.sqrt(number(value)))),
    "Math.trunc": Callee(lambda value: result(math.trunc(value := number(value)), value)),
    "Number": Callee(number),
    "String": Callee(text),
    "isNaN": Callee(lambda value: math.isnan(number(value))),
    "parseFloat": Callee(_parse_float),
    "parseInt": Callee(_parse_int, 1, 2),
}
"""By their names in JavaScript."""

METHODS = {
    "endsWith": Callee(_of_text(str.endswith)),
    "includes": Callee(_of_text(str.__contains__)),
    "indexOf": Callee(_of_text(str.find)),
    "split": Callee(_of_text(_split)),
    "startsWith": Callee(_of_text(str.startswith)),
    "toFixed": Callee(_to_fixed, 0, 1),
    "toLowerCase": Callee(_of_text(str.lower), 0, 0),
    "toUpperCase": Callee(_of_text(str.upper), 0, 0),
    "trim": Callee(_of_text(lambda value: value.strip(" \t\n\r\v\f")), 0, 0),
}
"""String and number methods."""

CALLED = {callee.name(name): callee.call for name, callee in (FUNCTIONS | METHODS).items()}
CALLED["clock"] = _clock
"""Functions that translated code calls, by name."""
