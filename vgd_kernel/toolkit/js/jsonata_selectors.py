"""Evaluates JSONata expressions that only select values from a message, or calculate with them.

Starting V8 takes time, and each evaluation in it copies the message. So paths, filters,
lists and objects of paths, and conditionals between paths are evaluated here. So are formulas
(`Formula`), which must be exact even for the values of a JavaScript function.
"""

import math
import operator
import re
from collections.abc import Callable
from contextlib import suppress
from decimal import ROUND_HALF_UP, Context, Decimal
from functools import cache, partial
from itertools import compress
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import UNDEFINED, Message, clone_value
from vgd_kernel.toolkit.js.jsonata_rewriting import tokens
from vgd_kernel.toolkit.js.values import number_text, quick_json, to_text, whole
from vgd_kernel.toolkit.values.table_values import native_value

Evaluate = Callable[..., Any]
"""``evaluate(msg, bindings=None)``; raises ExpressionError."""

Compile = Callable[[str], Evaluate]

LEGACY = re.compile(r"(^|[^a-zA-Z0-9_'\".])msg([^a-zA-Z0-9_'\"]|$)")
"""An expression that names ``msg`` itself."""

_NAMED = r"\s*[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*\s*"
_PATH = re.compile(rf"{_NAMED}\Z")
_PAIR = re.compile(rf"""\s*(["'])([^"'\\]*)\1\s*:({_NAMED})(?:,(?!\s*\Z)|\Z)""")
"""A name and a path, in the braces of an object."""
_LIST = re.compile(rf"\s*\[({_NAMED}(?:,{_NAMED})*)\]\s*\Z")
_FILTER = re.compile(rf"({_NAMED})\[([^][(){{}}?%#@]*[=<>][^][(){{}}?%#@]*)\]\s*\Z")
"""A path and a comparison, which cannot be an index."""
_CONSTANT = re.compile(
    r"""\s*(?:-?[0-9]+(?:\.[0-9]+)?|"[^"\\]*"|'[^'\\]*'|true|false|null|\[\s*\]|\{\s*\})\s*\Z"""
)
_KEYWORDS = frozenset({"and", "or", "in", "true", "false", "null", "msg"})


def compile_selector(text: str, compile: Compile) -> Evaluate | None:
    """Return an evaluator for an expression that only selects values, or None for any other.

    Args:
        compile: Compiles a subexpression with the library, such as a path through a list.
    """
    if LEGACY.search(text):
        return None
    if path := _path(text, compile):
        return path
    if (parts := _FILTER.match(text)) and (rows := _path(parts[1], compile)):
        return _filter(compile(text), rows, compile(f"{parts[1]}.(({parts[2]}) ? 1 : 0)"))
    if pairs := _pairs(text):
        return _object_builder(
            {key: _path(part, compile) or compile(part) for key, part in pairs.items()}
        )
    if items := _LIST.match(text):
        paths = [_path(item, compile) for item in items[1].split(",")]
        return _list_builder([path for path in paths if path]) if all(paths) else None
    return _choice(text, compile) if "?" in text and "??" not in text else None


def _path(text: str, compile: Compile) -> Evaluate | None:
    """Return an evaluator that follows a path, or None if the text is not a path."""
    keys = [key.strip() for key in text.split(".")]
    if _PATH.match(text) is None or not _KEYWORDS.isdisjoint(keys):
        return None
    # A path has no syntax error, so compiling can wait. It starts V8, which takes over 20 MB.
    compiled = cache(partial(compile, text))

    def follow(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        value: Any = msg
        for key in keys:
            if type(value) is dict:
                value = value.get(key, UNDEFINED)
            elif key == "length" and isinstance(value, (bytes, bytearray)):
                value = len(value)
            else:
                return compiled()(msg, bindings)  # usually a list
        return value

    return follow


def _filter(whole: Evaluate, rows_of: Evaluate, flags_of: Evaluate) -> Evaluate:
    """Return an evaluator that picks the objects of a list for which a comparison holds."""

    def pick(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        rows = rows_of(msg, bindings)
        if type(rows) is list and len(rows) > 1 and all(type(row) is dict for row in rows):
            with suppress(ExpressionError):  # the whole expression has the right position
                matches = list(compress(rows, flags_of(msg, bindings)))
                return matches if len(matches) > 1 else next(iter(matches), UNDEFINED)
        return whole(msg, bindings)

    return pick


def _pairs(text: str) -> dict[str, str]:
    """Return the paths of an object constructor by key, or nothing if it has other values."""
    inner, place, pairs = text.strip(), 1, dict[str, str]()
    if not (inner.startswith("{") and inner.endswith("}")):
        return {}
    inner = inner[:-1]
    while place < len(inner):
        match = _PAIR.match(inner, place)
        if match is None or match[2] in pairs or match[3].strip() in _KEYWORDS:
            return {}
        pairs[match[2]], place = match[3], match.end()
    return pairs


def _object_builder(values: dict[str, Evaluate]) -> Evaluate:
    """Return a closure that makes an object of values."""

    def build(msg: Message, bindings: dict[str, Any] | None = None) -> dict[str, Any]:
        results = {key: value(msg, bindings) for key, value in values.items()}
        return {key: value for key, value in results.items() if value is not UNDEFINED}

    return build


def _list_builder(values: list[Evaluate]) -> Evaluate:
    """Return an evaluator that builds a list of values, flattening nested lists."""

    def build(msg: Message, bindings: dict[str, Any] | None = None) -> list[Any]:
        results = [value(msg, bindings) for value in values]
        lists = [item if isinstance(item, list) else [item] for item in results]
        return [item for items in lists for item in items if item is not UNDEFINED]

    return build


def _choice(text: str, compile: Compile) -> Evaluate | None:
    """Return a closure that chooses between paths and constants: ``topic = "a" ? payload : 1``."""
    condition, *parts = _branches(text)
    values = [value for part in parts if (value := _option(part, compile))]
    if not parts or len(values) < len(parts):
        return None
    compile(text)  # raises for a syntax error
    holds = compile(f"$boolean(({condition}))")

    def choose(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        if holds(msg, bindings) is True:
            return values[0](msg, bindings)
        return values[1](msg, bindings) if len(values) > 1 else UNDEFINED

    return choose


def _option(text: str, compile: Compile) -> Evaluate | None:
    if _CONSTANT.match(text):
        constant = compile(text)({})
        return lambda msg, bindings=None: clone_value(constant)
    return _path(text, compile) or _choice(text, compile)


def _branches(text: str) -> list[str]:
    """Split a conditional into its condition and branches. Anything else is one part.

    >>> _branches("a ? b : c ? d : e"), _branches("a ? b"), _branches("a[b ? 1 : 2]")
    (['a ', ' b ', ' c ? d : e'], ['a ', ' b'], ['a[b ? 1 : 2]'])
    """
    depth, choices, question = 0, 0, -1
    for part, start, _, _ in tokens(text):
        if part in ("(", "[", "{"):
            depth += 1
        elif part in (")", "]", "}"):
            depth -= 1
        elif depth == 0 and part == "?":
            question = start if choices == 0 else question
            choices += 1
        elif depth == 0 and part == ":":
            choices -= 1
            if choices < 0:
                break
            if choices == 0:
                return [text[:question], text[question + 1 : start], text[start + 1 :]]
    return [text] if question < 0 else [text[:question], text[question + 1 :]]


class _UnusualError(Exception):
    """Only jsonata.js knows the result for this expression or value."""


Term = Callable[[Message], Any]
"""Returns a finite float, a string without half emoji, bytes, a boolean, None or ``UNDEFINED``."""

_FORMULA_TOKEN = re.compile(
    r"""[A-Za-z_]\w*\b(?:\.[A-Za-z_]\w*\b)*(?!["']|\.[A-Za-z_])|(?:0|[1-9]\d{0,20})(?:\.\d+)?"""
    r"""|"[^"\\]*"|'[^'\\]*'|[!<>]=|[^ \t\r\n]""",
    re.ASCII,
)
_MAX_TOKENS = 200
_HALF_EMOJI = re.compile("[\ud800-\udfff]")
_REWRITTEN = re.compile(r"null|[0-9.]{16}|_jsonata_")
"""Matches JSON that may have Infinity, a number that JSONata rounds, or one of its functions."""
_LITERALS = {"true": True, "false": False, "null": None}
_DIGITS = Context(prec=15, rounding=ROUND_HALF_UP)
_ARITHMETIC: dict[str, Callable[[float, float], float]] = {
    "+": operator.add, "-": operator.sub, "*": operator.mul, "/": operator.truediv, "%": math.fmod,
}  # fmt: skip
_ORDER = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
_POWERS = {"?": 20, "or": 25, "and": 30, "&": 50, "+": 50, "-": 50, "*": 60, "/": 60, "%": 60}
_POWERS |= dict.fromkeys(["=", "!=", *_ORDER], 40)
_NEGATION_POWER = 70


class Formula:
    """An expression of paths, constants and operators, whose result is never an object.

    It follows the rules of jsonata.js for finite numbers, strings, buffers, booleans, null and
    missing values. Other operands, and all errors, are left to jsonata.js itself.

    >>> [bool(Formula.parse(text)) for text in ("a.b * 2 > 1", "a ? 1 : 'b'", "a ? b : 1", "$f(a)")]
    [True, True, False, False]
    """

    def __init__(self, text: str) -> None:
        self._text, self._is_legacy = text, LEGACY.search(text) is not None
        self._tokens = ["", *reversed(_FORMULA_TOKEN.findall(text))]
        self._roots: dict[Term, str] = {}
        if len(self._tokens) > _MAX_TOKENS or _HALF_EMOJI.search(text):
            raise _UnusualError
        self._term = self._scalar(0)
        self._expect("")

    @classmethod
    def parse(cls, text: str) -> Formula | None:
        """Return the formula, or None for any other expression."""
        try:
            return cls(text)
        except _UnusualError:
            return None

    def evaluator(self, compile_reference: Compile) -> Evaluate:
        """Return an evaluator, which compiles the text with jsonata.js once it needs that."""
        term, roots, reference = self._term, set(self._roots.values()), cache(compile_reference)

        def calculate(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
            try:
                result = term(msg)
            except _UnusualError, ArithmeticError, ValueError:
                pass
            else:
                is_number = type(result) is float and (result or math.copysign(1, result) > 0)
                return whole(result) if is_number else result
            return reference(self._text)({key: msg[key] for key in roots if key in msg})

        return calculate

    def _expect(self, word: str) -> None:
        if self._tokens.pop() != word:
            raise _UnusualError

    def _scalar(self, power: int) -> Term:
        if (term := self._expression(power)) in self._roots:
            raise _UnusualError
        return term

    def _expression(self, power: int) -> Term:
        left = self._operand()
        while _POWERS.get(self._tokens[-1], 0) > power:
            if (sign := self._tokens.pop()) == "?":
                left = self._conditional(left)
            elif sign == "&":
                right = self._expression(_POWERS[sign])
                left = _operation(sign, self._written(left), self._written(right))
            else:
                left = _operation(sign, left, self._expression(_POWERS[sign]))
        return left

    def _written(self, term: Callable[..., Any]) -> Term:
        """Return a term that reads an object as JSON, if it is a path."""
        return partial(term, convert=_plain_or_json) if term in self._roots else term

    def _conditional(self, condition: Term) -> Term:
        then = self._scalar(0)
        self._expect(":")
        otherwise = self._scalar(0)
        return lambda msg: then(msg) if condition(msg) else otherwise(msg)

    def _operand(self) -> Term:
        word = self._tokens.pop()
        if word == "(":
            inner = self._expression(0)
            self._expect(")")
            return inner
        if word == "-":
            return _operation("*", lambda msg: -1.0, self._expression(_NEGATION_POWER))
        constant: Any
        if word in _LITERALS:
            constant = _LITERALS[word]
        elif word.isascii() and word[:1].isdigit():
            constant = float(word)
        elif len(word) > 1 and word[0] in "'\"":
            constant = word[1:-1]
        else:
            return self._path(word)
        return lambda msg: constant

    def _path(self, word: str) -> Term:
        keys = word.removeprefix("msg.").split(".")
        is_path = word.isascii() and _PATH.match(word) and _KEYWORDS.isdisjoint(keys)
        if not is_path or self._is_legacy != word.startswith("msg."):
            raise _UnusualError

        def read(msg: Message, convert: Callable[[Any], Any] = _plain) -> Any:
            value: Any = msg
            for key in keys:
                if type(value) is dict:
                    value = value.get(key, UNDEFINED)
                elif key == "length" and isinstance(value, (bytes, bytearray)):
                    value = len(value)
                else:
                    _plain(value)  # a scalar has no properties
                    return UNDEFINED
            return convert(value)

        self._roots[read] = keys[0]
        return read


def _plain(value: Any) -> Any:
    """Normalize a scalar to the form that a `Term` returns, or raise `_UnusualError`."""
    kind = type(value)
    if kind is int or (isinstance(value, float) and math.isfinite(value)):
        return float(value)
    if kind is str and (value.isascii() or not _HALF_EMOJI.search(value)):
        return value
    if kind is bool or value is None or value is UNDEFINED:
        return value
    if kind in (bytes, bytearray):
        return bytes(value)
    if kind is Decimal and fits_float(value):
        return float(value)
    own = native_value(value)  # of a NumPy scalar
    if own is not value and type(own) in (bool, int, float) and value.dtype.kind != "m":
        return _plain(own)
    raise _UnusualError


def fits_float(number: Decimal) -> bool:
    return number.is_finite() and Decimal(repr(float(number))) == number


def _plain_or_json(value: Any) -> Any:
    text = quick_json(value) if type(value) in (dict, list) else None
    return text if text and not _REWRITTEN.search(text) else _plain(value)


def _string(value: Any) -> str:
    if type(value) is bytes:
        raise _UnusualError
    if type(value) is float and not value.is_integer():
        return number_text(float(_DIGITS.create_decimal_from_float(value)))
    return "" if value is UNDEFINED else to_text(value)


def _operation(sign: str, left: Term, right: Term) -> Term:
    if sign == "and":
        return lambda msg: bool(left(msg) and right(msg))
    if sign == "or":
        return lambda msg: bool(left(msg) or right(msg))
    if sign == "&":
        return lambda msg: _string(left(msg)) + _string(right(msg))
    if sign in ("=", "!="):
        return _equality(left, right, is_negated=sign == "!=")
    apply = _ARITHMETIC.get(sign) or _ORDER[sign]
    kinds = (float, str) if sign in _ORDER else (float,)

    def operate(msg: Message) -> Any:
        a, b = left(msg), right(msg)
        if type(a) is float is type(b):
            if math.isfinite(result := apply(a, b)):
                return result
        elif type(a) is type(b) in kinds and a.isascii() and b.isascii():
            return apply(a, b)
        elif UNDEFINED in (a, b) and all(it is UNDEFINED or type(it) in kinds for it in (a, b)):
            return UNDEFINED
        raise _UnusualError

    return operate


def _equality(left: Term, right: Term, *, is_negated: bool) -> Term:
    def compare(msg: Message) -> bool:
        a, b = left(msg), right(msg)
        if a is UNDEFINED or b is UNDEFINED:
            return False
        return (type(a) is type(b) and a == b) != is_negated

    return compare
