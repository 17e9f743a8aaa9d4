"""Converts stored JSONata and typed inputs back to ``msg`` expressions, for generated code.

JSONata is not parsed, but matched against the text that each operation writes. A result is used
only if it is stored as exactly the same text again.
"""

import json
import operator
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.toolkit.builder.messages import (
    ANY_TYPE,
    LIST_ITEM,
    MessageExpression,
    expr,
    jsonata_of,
    message_property,
    msg,
    typed_input,
)
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError
from vgd_kernel.toolkit.values.typed_inputs import split_store

_Operation = Callable[..., Any]
_Match = tuple[Any, int]
"""A value, and the position after its text."""

_MISMATCH = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)
_KEY = re.compile(r"([A-Za-z_]\w*)|`([^`]+)`")
_CONSTANT = re.compile(r'["\[{\d-]|(true|false|null)\b')
_MAX_LENGTH = 2000


@cache
def _templates() -> list[tuple[list[str], _Operation]]:
    """Return the text of each operation, split at the numbers of its operands; longest first."""
    a, b, c, number = msg.operand0, msg.operand1, msg.operand2, 9990001
    binary = ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow")
    binary_and_comparisons = (*binary, "eq", "ne", "lt", "le", "gt", "ge")
    unary = [
        each
        for name, each in vars(MessageExpression).items()
        if name.startswith(("is_", "to_")) and each.__code__.co_argcount == 1
    ]
    of_one: list[_Operation] = [operator.neg, operator.invert, abs, expr.length, *unary]
    samples: list[tuple[_Operation, Sequence[Any]]] = [
        *(
            (getattr(operator, name), (a, right))
            for name in binary_and_comparisons
            for right in (b, number)
        ),
        *((each, (a,)) for each in of_one),
        *((each, (a, b)) for each in (operator.and_, operator.or_)),
        *((each, (a, b)) for each in (MessageExpression.contains, MessageExpression.has_key)),
        *((each, (a, number)) for each in (round, operator.getitem)),
        (operator.itemgetter("length"), (a,)),
        (MessageExpression.is_between, (a, b, c)),
        (MessageExpression.is_between, (a, number, number + 1)),
    ]
    texts: list[tuple[str, _Operation]] = [
        *((jsonata_of(operation(*operands)), operation) for operation, operands in samples),
        ("operand0 & operand1", operator.add),
        ("operand0 in operand1 ? false : true", lambda value, items: value != items[0]),
        ("operand0 in operand1", _membership),
        ("$env(operand0)", expr.env),
        ("$flowContext(operand0)", expr.flow),
        ("$globalContext(operand0)", expr.global_),
        ("$millis()", expr.timestamp),
        (LIST_ITEM.format("operand0"), lambda item: item),
    ]
    return [
        (re.split(r"(?:operand|999000)(\d)", text), operation)
        for text, operation in sorted(texts, key=lambda each: -len(each[0]))
    ]


def _membership(value: Any, items: list[Any]) -> Any:
    """Rebuild ``==`` or ``is_in``, dropping the equivalent values that they add, as "5" for 5."""
    for count in range(1, len(items)):
        if value._equal_values(items[:count]) == items:
            return value == items[0] if count == 1 else value.is_in(items[:count])
    return value.is_in(items)


class _Reader:
    def __init__(self, text: str) -> None:
        self._text = text
        self._operand = cache(self._read_operand)

    def expression(self, start: int) -> _Match:
        """Return the expression that ends at a closing parenthesis or the end of the text."""
        for match in (self._operand(start), *self._operations(start, "")):
            if match and self._text[match[1] : match[1] + 1] in ("", ")"):
                return match
        raise ValueError(start)

    def _operations(self, start: int, prefix: str | tuple[str, ...]) -> Iterator[_Match]:
        for parts, operation in _templates():
            if not parts[0].startswith(prefix):
                continue
            with suppress(*_MISMATCH):
                at, operands = self._skip(parts[0], start), {}
                for index, following in zip(parts[1::2], parts[2::2], strict=True):
                    operands[index], at = self._required(at)
                    at = self._skip(following, at)
                values = [operands[index] for index in sorted(operands)]
                # Python must not calculate with constants, as in $power(9, 99999999).
                if len(values) < 2 or any(isinstance(v, MessageExpression) for v in values):
                    yield operation(*values), at

    def _skip(self, text: str, at: int) -> int:
        if not self._text.startswith(text, at):
            raise ValueError(at)
        return at + len(text)

    def _required(self, at: int) -> _Match:
        if (match := self._operand(at)) is None:
            raise ValueError(at)
        return match

    def _read_operand(self, at: int) -> _Match | None:
        with suppress(*_MISMATCH):
            value, at = self._atom(at)
            while self._text.startswith(".", at) and (key := _KEY.match(self._text, at + 1)):
                value, at = value[key[1] or key[2]], key.end()
            return value, at
        return None

    def _atom(self, at: int) -> _Match:
        if _CONSTANT.match(self._text, at):
            with suppress(ValueError):
                return json.JSONDecoder().raw_decode(self._text, at)
        if key := _KEY.match(self._text, at):
            return msg[key[1] or key[2]], key.end()
        if self._text[at] in "[{":
            return self._collection(at)
        for match in self._operations(at, ("($a := ", "$flowContext", "$globalContext")):
            return match
        value, at = self.expression(self._skip("(", at))
        return value, self._skip(")", at)

    def _collection(self, at: int) -> _Match:
        is_list = self._text[at] == "["
        item, at = self._required(at + 1)
        items = [item]
        while self._text.startswith((", ", ": "), at):
            item, at = self._required(at + 2)
            items.append(item)
        return items if is_list else dict(zip(items[::2], items[1::2], strict=True)), at + 1


def from_jsonata(text: str) -> Any:
    """Return the ``msg`` expression that is stored as this JSONata, or else ``expr.jsonata``."""
    if len(text) <= _MAX_LENGTH:
        with suppress(*_MISMATCH, RecursionError):
            value, _ = _Reader(text).expression(0)
            if jsonata_of(value) == text and not _is_json(text):
                return value
    return expr.jsonata(text)


def _is_json(text: str) -> bool:
    with suppress(ValueError):
        json.loads(text)
        return True
    return False


def python_value(text: Any, type: Any, types: Sequence[str] = ANY_TYPE) -> Any:
    """Return the Python value of a typed input; the inverse of `typed_input`."""
    try:
        readable = [from_jsonata(str(text))] if type == "jsonata" else []
        for value in (*readable, _python_value(text, type)):
            if typed_input(value, types) == (text, type):
                return value
    except ExpressionError, NodeArgumentError, KeyError, TypeError, ValueError:
        pass
    return expr.typed(text, type)


def _python_value(text: str, type: str) -> Any:
    match type:
        case "str":
            return text
        case "num" | "len" | "bool" | "json":
            return json.loads(text)
        case "bin":
            return bytes(list(json.loads(text)))
        case "msg":
            return message_property(text)
        case "flow" | "global":
            store, key = split_store(text)
            scope = expr.flow if type == "flow" else expr.global_
            return scope(key, store=store if key != text else "")
        case "full":
            return msg
        case "prev":
            return expr.previous()
    factories: dict[str, Any] = {
        "env": expr.env, "jsonata": expr.jsonata, "date": expr.timestamp, "re": expr.regex,
    }  # fmt: skip
    return factories[type](str(text))
