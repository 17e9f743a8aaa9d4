"""Base classes of symbolic expressions, and formatting of values as Python code."""

import datetime
import decimal
import keyword
import math
import numbers
import unicodedata
from collections.abc import Iterable, Sequence
from typing import Any, NoReturn

from vgd_kernel.model.document.canonical import canonical_value
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.units.times import exact_duration

ATOM = 9
_BINDING = {
    "==": 1, "!=": 1, "<": 1, "<=": 1, ">": 1, ">=": 1, "|": 2, "&": 3, "+": 4, "-": 4, "*": 5,
    "/": 5, "//": 5, "%": 5, "~": 6, "negative": 6, "**": 7,
}  # fmt: skip
"""The precedence of Python's operators."""


class NodeArgumentError(FlowError, TypeError):
    """A node method or an expression got an argument that it cannot use."""


class NodeId:
    """Base class of objects that refer to a node."""

    __slots__ = ()
    id: str


class Symbol:
    """Base of expressions, rules and their factories. Its repr is the code that makes it."""

    _code: str
    _binding = ATOM

    def __repr__(self) -> str:
        return self._code

    def _call_code(self, method: str, *arguments: Any, **keywords: Any) -> str:
        """Return the code of a call of one of its methods; false keywords are left out."""
        named = (f"{name}={literal(value)}" for name, value in keywords.items() if value)
        return f"{_operand(self, ATOM)}.{method}({', '.join([*map(literal, arguments), *named])})"


class Expression[ResultT](Symbol):
    """A value that is computed when the flow runs. Operators build larger expressions."""

    __array_ufunc__ = None  # a NumPy number on the left defers to the methods here
    __hash__ = None  # type: ignore[assignment]

    _priority = 0
    """Between two kinds of expressions, the higher one builds the result."""

    def _apply(self, operator: str, *operands: Any) -> ResultT:
        raise NotImplementedError

    def _operate(self, operator: str, *operands: Any) -> ResultT:
        kinds = (each for each in (self, *operands) if isinstance(each, Expression))
        result: Any = max(kinds, key=lambda each: each._priority)._apply(operator, *operands)
        result._binding = binding = _BINDING[operator]
        if len(operands) == 1:
            result._code = f"{'~' if operator == '~' else '-'}{_operand(self, binding)}"
        else:
            left = _operand(operands[0], binding + (binding in (1, 7)))
            result._code = f"{left} {operator} {_operand(operands[1], binding + 1)}"
        return result  # type: ignore[no-any-return]

    def __bool__(self) -> NoReturn:
        """Refuse, because Python would silently keep only one side of ``and`` or ``or``."""
        raise NodeArgumentError(
            f"{self!r} is evaluated when the flow runs, so it cannot be used with and, or, not, "
            "if, in or a chained comparison. Write (a > 1) & (b < 2), (a > 1) | (b < 2) or "
            "~(a > 1), with the parentheses, or use .is_between() or .is_in()."
        )

    def __iter__(self) -> NoReturn:
        """Refuse, because the items are not known yet."""
        raise NodeArgumentError(
            f"{self!r} is evaluated when the flow runs, so it cannot be iterated or used with in. "
            "Use .contains() or .is_in()."
        )

    def __contains__(self, _: object) -> NoReturn:
        self.__iter__()

    def __format__(self, _: str) -> NoReturn:
        """Refuse, because an f-string would contain the code instead of the value."""
        raise NodeArgumentError(
            f"{self!r} is evaluated when the flow runs, so it cannot be used in an f-string. "
            f'Join strings with +, as in "Value: " + {_operand(self, ATOM)}.'
        )

    def __str__(self) -> NoReturn:
        """Refuse, because ``"Value: " + str(msg.payload)`` would contain the code too."""
        raise NodeArgumentError(
            f"{self!r} is evaluated when the flow runs, so it cannot be used with str() or %. "
            f'Join strings with +, as in "Value: " + {_operand(self, ATOM)}. To print the '
            "expression itself, use repr()."
        )

    def __eq__(self, other: Any) -> ResultT:  # type: ignore[override]
        return self._operate("==", self, other)

    def __ne__(self, other: Any) -> ResultT:  # type: ignore[override]
        return self._operate("!=", self, other)

    def __lt__(self, other: Any) -> ResultT:
        return self._operate("<", self, other)

    def __le__(self, other: Any) -> ResultT:
        return self._operate("<=", self, other)

    def __gt__(self, other: Any) -> ResultT:
        return self._operate(">", self, other)

    def __ge__(self, other: Any) -> ResultT:
        return self._operate(">=", self, other)

    def __add__(self, other: Any) -> ResultT:
        return self._operate("+", self, other)

    def __sub__(self, other: Any) -> ResultT:
        return self._operate("-", self, other)

    def __mul__(self, other: Any) -> ResultT:
        return self._operate("*", self, other)

    def __truediv__(self, other: Any) -> ResultT:
        return self._operate("/", self, other)

    def __floordiv__(self, other: Any) -> ResultT:
        return self._operate("//", self, other)

    def __mod__(self, other: Any) -> ResultT:
        return self._operate("%", self, other)

    def __pow__(self, other: Any) -> ResultT:
        return self._operate("**", self, other)

    def __and__(self, other: Any) -> ResultT:
        return self._operate("&", self, other)

    def __or__(self, other: Any) -> ResultT:
        return self._operate("|", self, other)

    def __radd__(self, other: Any) -> ResultT:
        return self._operate("+", other, self)

    def __rsub__(self, other: Any) -> ResultT:
        return self._operate("-", other, self)

    def __rmul__(self, other: Any) -> ResultT:
        return self._operate("*", other, self)

    def __rtruediv__(self, other: Any) -> ResultT:
        return self._operate("/", other, self)

    def __rfloordiv__(self, other: Any) -> ResultT:
        return self._operate("//", other, self)

    def __rmod__(self, other: Any) -> ResultT:
        return self._operate("%", other, self)

    def __rpow__(self, other: Any) -> ResultT:
        return self._operate("**", other, self)

    def __rand__(self, other: Any) -> ResultT:
        return self._operate("&", other, self)

    def __ror__(self, other: Any) -> ResultT:
        return self._operate("|", other, self)

    def __invert__(self) -> ResultT:
        return self._operate("~", self)

    def __neg__(self) -> ResultT:
        return self._operate("negative", self)


def _operand(value: Any, binding: int) -> str:
    code = literal(value)
    if isinstance(value, Symbol):
        own = value._binding
    elif code[0] == "-":
        own = 6  # a negative number binds like a unary minus
    else:
        own = ATOM
    return code if own >= binding else f"({code})"


def as_number(value: Any) -> int | float | None:
    """Return a number of Python, NumPy or `decimal` as int or float; None for other values.

    Raises:
        NodeArgumentError: It is infinite or NaN, which a flow file cannot hold.
    """
    is_number = isinstance(value, numbers.Real | decimal.Decimal)
    if isinstance(value, bool) or not is_number:
        return None
    if isinstance(value, numbers.Integral):
        return int(value)
    if not math.isfinite(value):
        raise NodeArgumentError(f"{value} cannot be stored in a flow. Use a finite number.")
    number: int | float = canonical_value(float(value))
    return number


def refuse_polars_expression(value: Any) -> None:
    """Raise `NodeArgumentError` for an expression of polars, which looks like one of ``col``."""
    if type(value).__module__.startswith("polars.expr."):
        raise NodeArgumentError(
            "A flow cannot store an expression of polars. Write it with the col of vgd_kernel: "
            'col("a") for pl.col("a"), and col.when, col.lit or col.len for pl.when, pl.lit or '
            "pl.len."
        )


def id_or_name(node: str | NodeId) -> str:
    """Return the ID of a node object, or a string as it is."""
    return node.id if isinstance(node, NodeId) else node


def as_list(values: Any) -> list[Any]:
    """Return the items of a collection; a string, a dict or any other value is one item."""
    is_one = isinstance(values, str | bytes | dict | Symbol | NodeId)
    return list(values) if isinstance(values, Iterable) and not is_one else [values]


def literal(value: Any) -> str:
    """Return a value as Python code; multi-line strings are written as they read."""
    value = canonical_value(value) if isinstance(value, float) else value
    match value:
        case str() if _reads_plainly(value):
            return f'"""{value}"""'
        case str() if '"' not in value:
            return '"' + repr(f"'{value}")[2:]  # the quote makes Python choose the other ones
        case list():
            return f"[{', '.join(map(literal, value))}]"
        case tuple() if len(value) > 1:
            return f"({', '.join(map(literal, value))})"
        case dict():
            return f"{{{', '.join(f'{literal(k)}: {literal(v)}' for k, v in value.items())}}}"
        case float() if not math.isfinite(value):
            return f'float("{value}")'
        case datetime.timedelta():
            return _timedelta(value.total_seconds())
    return repr(value)


def call_code(head: str, arguments: Sequence[str], width: int = 88, *, indent: str = "") -> str:
    """Return a call, with an argument on each line when it is long."""
    line = f"{indent}{head}({', '.join(arguments)})"
    if len(line) <= width and "\n" not in line:
        return line
    return f"{indent}{head}{argument_lines(arguments, indent)}"


def argument_lines(arguments: Sequence[str], indent: str) -> str:
    """Return the parentheses of a call on a line with this indent, and an argument on each line."""
    # A script that only runs its flow generates no code.
    from vgd_kernel.toolkit.builder.wrapping import wrapped_argument

    inner = "".join(f"{wrapped_argument(argument, indent + '    ')}\n" for argument in arguments)
    return f"(\n{inner}{indent})"


def chain_code(
    calls: Sequence[tuple[str, Sequence[str]]], assigned: str = "", width: int = 88
) -> str:
    """Return a statement of chained calls, each a head and arguments; long ones take more lines."""
    if len(calls) == 1:
        return call_code(assigned + calls[0][0], calls[0][1], width)
    line = assigned + "".join(f"{head}({', '.join(arguments)})" for head, arguments in calls)
    if len(line) <= width and "\n" not in line:
        return line
    lines = (call_code(head, arguments, width, indent="    ") for head, arguments in calls)
    return "\n".join([f"{assigned}(", *lines, ")"])


def is_keyword_argument(name: str, *taken: str) -> bool:
    """Return whether ``name=...`` can be written in a call, and arrives with that very name."""
    is_name = name.isidentifier() and unicodedata.is_normalized("NFKC", name)
    return is_name and not keyword.iskeyword(name) and name not in ("__debug__", *taken)


def _timedelta(seconds: float) -> str:
    amount, unit = exact_duration(seconds, ("days", "hours", "minutes", "seconds", "milliseconds"))
    return f"timedelta({unit}={literal(round(amount, 3))})"


def _reads_plainly(text: str) -> bool:
    printable = all(character.isprintable() or character == "\n" for character in text)
    several = "\n" in text.strip("\n")
    return several and printable and '"""' not in text and "\\" not in text and text[-1] != '"'
