"""Parses a PromQL expression into a syntax tree, by precedence climbing."""

import re
import warnings
from dataclasses import replace
from typing import Literal, NoReturn

from vgd_kernel.features.monitoring.promql.functions import AGGREGATIONS, SIGNATURES
from vgd_kernel.features.monitoring.promql.syntax import (
    COMPARISONS,
    SET_OPERATORS,
    Aggregation,
    Binary,
    Call,
    Expression,
    Grouping,
    Kind,
    Matcher,
    Number,
    PromqlError,
    Selector,
    kind_of,
)
from vgd_kernel.toolkit.python.patterns import compile_pattern
from vgd_kernel.toolkit.units.times import parse_duration

MAX_CHARACTERS = 10_000
MAX_TERMS = 100
"""Bounds the depth of the tree, which is parsed and evaluated by recursion."""

MAX_RANGE_S = 86_400.0
"""Ranges are held in memory."""

_TOKEN = re.compile(
    r"""(?P<space>\s+|\#[^\n]*)
    |(?P<duration>(?:\d+(?:ms|[smhdwy]))+(?!\w))
    |(?P<number>(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?(?!\w))
    |(?P<name>[a-zA-Z_][\w:]*)
    |(?P<text>"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`)
    |(?P<sign>=~|!~|[=!<>]=|[-+*/%^<>=(){}\[\],:@])""",
    re.VERBOSE | re.ASCII,
)
_DURATION = re.compile(
    "".join(rf"(?:(\d{{1,12}}){unit})?" for unit in ("y", "w", "d", "h", "m(?!s)", "s", "ms")),
    re.ASCII,
)
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "\\": "\\", '"': '"', "'": "'"}
_NOT_RE2 = re.compile(r"\(\?(?:<?[=!]|P=)|\\[1-9]|\[\[:")

_PRECEDENCE = {
    "or": 1, "and": 2, "unless": 2, **dict.fromkeys(COMPARISONS, 3),
    "+": 4, "-": 4, "*": 5, "/": 5, "%": 5, "^": 6,
}  # fmt: skip
_KEYWORDS = frozenset({"bool", "on", "ignoring", "group_left", "group_right", *SET_OPERATORS})
_KINDS = {"scalar": "a number", "vector": "an instant vector", "range": "a range such as x[5m]"}


def parse(text: str) -> Expression:
    """Return the tree of an expression.

    Raises:
        PromqlError: It is wrong, too large, or uses what is not supported; names that.
    """
    if len(text) > MAX_CHARACTERS:
        raise PromqlError(
            f"the expression has {len(text):,} characters, which exceeds the limit of "
            f"{MAX_CHARACTERS:,}. Move parts of it into recording rules."
        )
    return _Parser(text).parse()


def strict_duration(text: str) -> float:
    """Return the seconds of a duration that Prometheus accepts too, such as ``1h30m``.

    Raises:
        PromqlError: It is none.
    """
    if not text or not (text == "0" or _DURATION.fullmatch(text)):
        raise PromqlError(f"invalid duration {text!r}. Use one such as 30s, 5m or 1h30m.")
    return parse_duration(text)


def _unsupported(what: str, instead: str = "") -> NoReturn:
    raise PromqlError(
        f"{what} is not supported by the built-in evaluator{instead and f'; expected {instead}'}. "
        "Write the rule without it, or let Prometheus evaluate it."
    )


class _Parser:
    def __init__(self, text: str) -> None:
        self._tokens: list[tuple[str, str, int]] = []
        self._position = self._terms = offset = 0
        while offset < len(text):
            match = _TOKEN.match(text, offset)
            kind = match.lastgroup if match and match.lastgroup else "unknown"
            word = match[0] if match else text[offset : offset + 10]
            if kind != "space":
                self._tokens.append((kind, word, offset))
            offset += len(word)
        self._tokens.append(("end", "", offset))

    def parse(self) -> Expression:
        expression = self._expression(0)
        self._take("end", "an operator or the end of the expression")
        return expression

    @property
    def _next(self) -> str:
        return self._tokens[self._position][1]

    def _fail(self, expected: str) -> NoReturn:
        _, word, offset = self._tokens[self._position]
        seen = f"{word!r} at character {offset + 1}" if word else "end of the expression"
        raise PromqlError(f"unexpected {seen}; expected {expected}.")

    def _accept(self, *words: str) -> str:
        """Take the next token and return it when it is one of these; keywords have no case."""
        word = self._next.lower()
        if word not in words:
            return ""
        self._position += 1
        return word

    def _expect(self, word: str) -> None:
        if not self._accept(word):
            self._fail(repr(word))

    def _take(self, kind: str, expected: str) -> str:
        if self._tokens[self._position][0] != kind:
            self._fail(expected)
        self._position += 1
        return self._tokens[self._position - 1][1]

    def _expression(self, least: int) -> Expression:
        left = self._term()
        while (precedence := _PRECEDENCE.get(self._next.lower(), -1)) >= least:
            operator = self._accept(self._next.lower())
            left = self._binary(operator, left, precedence + (operator != "^"))
        if self._next == "atan2":
            _unsupported("the operator atan2")
        return left

    def _binary(self, operator: str, left: Expression, least: int) -> Binary:
        returns_bool = operator in COMPARISONS and bool(self._accept("bool"))
        matching, copied = Grouping(), frozenset[str]()
        many: Literal["", "left", "right"] = ""
        if word := self._accept("on", "ignoring"):
            matching = Grouping(self._labels(), excludes=word == "ignoring")
            if operator not in SET_OPERATORS and (
                side := self._accept("group_left", "group_right")
            ):
                many = "left" if side == "group_left" else "right"
                copied = self._labels() if self._next == "(" else copied
        right = self._expression(least)
        kinds = {kind_of(left), kind_of(right)}
        if "range" in kinds:
            raise PromqlError(
                f"{operator} cannot be applied to a range. Use a function such as rate."
            )
        if "scalar" in kinds and (word or operator in SET_OPERATORS):
            raise PromqlError(f"{word or operator} requires two vectors, but got a number.")
        kind: Kind = "vector" if "vector" in kinds else "scalar"
        if kind == "scalar" and operator in COMPARISONS and not returns_bool:
            raise PromqlError(f"comparing two numbers with {operator} requires {operator} bool.")
        return Binary(operator, left, right, kind, returns_bool, matching, many, copied)

    def _term(self) -> Expression:
        self._terms += 1
        if self._terms > MAX_TERMS:
            raise PromqlError(
                f"the expression exceeds the limit of {MAX_TERMS} terms. Move parts of it into "
                "recording rules."
            )
        term = self._primary()
        if self._next == "[":
            _unsupported("a subquery")
        if modifier := self._accept("offset", "@"):
            _unsupported(f"the modifier {modifier}")
        return term

    def _primary(self) -> Expression:
        if sign := self._accept("-", "+"):
            operand = self._expression(_PRECEDENCE["^"])
            if kind_of(operand) == "range":
                raise PromqlError(
                    f"{sign} cannot be applied to a range. Use a function such as rate."
                )
            return operand if sign == "+" else Binary("*", Number(-1), operand, kind_of(operand))
        if self._accept("("):
            inner = self._expression(0)
            self._expect(")")
            return inner
        if self._tokens[self._position][0] == "number":
            return Number(float(self._take("number", "a number")))
        if word := self._accept("inf", "nan"):
            return Number(float(word))
        if self._next == "{":
            _unsupported("a selector without a metric name")
        if self._next.lower() in _KEYWORDS:
            self._fail("a metric, a number or a function")
        name = self._take("name", "a metric, a number or a function")
        if name.lower() in AGGREGATIONS:
            return self._aggregation(name.lower())
        if self._next.lower() in ("(", "by", "without"):
            return self._call(name)
        return self._selector(name)

    def _aggregation(self, operator: str) -> Aggregation:
        grouping = self._grouping()
        self._expect("(")
        operand = self._argument(operator, "vector")
        self._expect(")")
        return Aggregation(
            operator, grouping or self._grouping() or Grouping(excludes=False), operand
        )

    def _grouping(self) -> Grouping | None:
        word = self._accept("by", "without")
        return Grouping(self._labels(), excludes=word == "without") if word else None

    def _labels(self) -> frozenset[str]:
        self._expect("(")
        labels = set()
        while not self._accept(")"):
            labels.add(self._label())
            if self._next != ")":
                self._expect(",")
        return frozenset(labels)

    def _label(self) -> str:
        if self._next == "__name__":
            _unsupported("the label __name__")
        return self._take("name", "a label name")

    def _call(self, function: str) -> Call:
        if function not in SIGNATURES:
            known = ", ".join(sorted([*SIGNATURES, *AGGREGATIONS]))
            _unsupported(f"the function {function}", f"one of {known}")
        kinds, result = SIGNATURES[function]
        self._expect("(")
        arguments: list[Expression] = []
        for kind in kinds:
            if function == "round" and arguments and self._next == ")":
                arguments.append(Number(1))
                break
            if arguments:
                self._expect(",")
            arguments.append(self._argument(function, kind))
        self._expect(")")
        return Call(function, tuple(arguments), result)

    def _argument(self, function: str, kind: Kind) -> Expression:
        argument = self._expression(0)
        if kind_of(argument) != kind:
            seen = _KINDS[kind_of(argument)]
            raise PromqlError(f"{function} got {seen}; expected {_KINDS[kind]}.")
        return argument

    def _selector(self, name: str) -> Selector:
        matchers, equal = [], []
        if self._accept("{"):
            while not self._accept("}"):
                label = self._label()
                sign = self._accept("=", "!=", "=~", "!~") or self._fail("=, !=, =~ or !~")
                text = _unquoted(self._take("text", "a quoted string"))
                pattern = _pattern(text if "~" in sign else re.escape(text))
                matchers.append(Matcher(label, pattern, is_negated="!" in sign))
                equal += [(label, text)] if sign == "=" and text else []
                if self._next != "}":
                    self._expect(",")
        selector = Selector(name, tuple(matchers), tuple(equal))
        if not self._accept("["):
            return selector
        range_s = strict_duration(self._take("duration", "a duration such as 5m"))
        if self._next == ":":
            _unsupported("a subquery")
        if not 0 < range_s <= MAX_RANGE_S:
            _unsupported(f"a range of {range_s:g} s", "one from 1ms to 1d")
        self._expect("]")
        return replace(selector, range_s=range_s)


def _unquoted(token: str) -> str:
    def unescape(match: re.Match[str]) -> str:
        if match[1] not in _ESCAPES:
            _unsupported(f"the escape {match[0]}", f"\\{match[0]} in a regular expression")
        return _ESCAPES[match[1]]

    return token[1:-1] if token[0] == "`" else re.sub(r"\\(.)", unescape, token[1:-1])


def _pattern(text: str) -> re.Pattern[str]:
    if foreign := _NOT_RE2.search(text.replace("\\\\", "")):
        _unsupported(f"{foreign[0]} in a regular expression")
    try:
        with warnings.catch_warnings(action="ignore"):  # FutureWarnings about nested sets
            return compile_pattern(text, re.ASCII | re.DOTALL)
    except (re.error, OverflowError, RecursionError, ValueError) as error:
        raise PromqlError(f"invalid regular expression {text!r}: {error}.") from None
