"""Evaluates and compares argument expressions in cells, without running the user's code.

It also resolves the helper names that generated code may use, such as ``msg`` and ``timedelta``.
"""

import ast
import datetime
import operator
from collections.abc import Callable, Iterable, Mapping
from functools import cache
from importlib import import_module
from types import ModuleType
from typing import Any

from vgd_kernel.feature import PACKAGE, features
from vgd_kernel.model import Node
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.cells.recorder import UNKNOWN
from vgd_kernel.toolkit.builder.messages import expr, msg
from vgd_kernel.toolkit.builder.symbols import NodeId, Symbol, literal

_OPERATORS: dict[type[ast.AST], Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.truediv,
    ast.FloorDiv: operator.floordiv, ast.Mod: operator.mod, ast.Pow: operator.pow,
    ast.BitAnd: operator.and_, ast.BitOr: operator.or_, ast.Invert: operator.invert,
    ast.USub: operator.neg, ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Lt: operator.lt,
    ast.LtE: operator.le, ast.Gt: operator.gt, ast.GtE: operator.ge,
}  # fmt: skip
_CONVERSIONS: dict[int, Callable[[Any], Any]] = {ord("r"): repr, ord("s"): str, ord("a"): ascii}
_FUNCTIONS = {"abs": abs, "round": round, "float": float}
_MODULES = ("vgd", "vgd_kernel", "datetime")


class ComputedError(Exception):
    """The value cannot be determined without running the user's code."""


EVALUATION_ERRORS = (
    ComputedError, FlowError, ArithmeticError, AttributeError, LookupError, TypeError, ValueError,
)  # fmt: skip
"""The errors that invalid code raises when it is evaluated or builds a flow."""


class Values:
    """Evaluates literals, operators, f-strings and expressions such as ``msg.payload > limit``.

    Attributes:
        known: The recorded values of variables and other expressions, by `key_of`.
    """

    def __init__(self, known: Mapping[str, Any]) -> None:
        self.known = known

    def of(self, code: ast.expr) -> Any:
        """Return the value of an expression.

        Raises:
            ComputedError: It is neither simple nor recorded.
        """
        try:
            return self._evaluate(code)
        except ComputedError:
            if (value := self.known.get(key_of(code), UNKNOWN)) is UNKNOWN:
                raise
            return value

    def items(self, codes: Iterable[ast.expr]) -> list[Any]:
        """Return the values of positional arguments or of the items of a list."""
        values: list[Any] = []
        for each in codes:
            values += self.of(each.value) if isinstance(each, ast.Starred) else [self.of(each)]
        return values

    def keywords(self, keywords: Iterable[ast.keyword]) -> dict[str, Any]:
        values: dict[str, Any] = {}
        for each in keywords:
            new = {each.arg: self.of(each.value)} if each.arg else self.of(each.value)
            values = dict(**values, **new)  # like a call, this rejects a repeated keyword
        return values

    def _evaluate(self, code: ast.expr) -> Any:
        match code:
            case ast.Constant(value=value):
                return value
            case ast.Name(id=name) if name not in self.known:
                return _FUNCTIONS.get(name) or helper(name)
            case ast.List(elts=items):
                return self.items(items)
            case ast.Tuple(elts=items):
                return tuple(self.items(items))
            case ast.Dict(keys=keys, values=values) if all(keys):
                return {self.of(k): self.of(v) for k, v in zip(keys, values, strict=True) if k}
            case ast.JoinedStr(values=parts):
                return "".join(map(self.of, parts))
            case ast.FormattedValue(value=inner, conversion=conversion, format_spec=spec):
                convert = _CONVERSIONS.get(conversion, lambda value: value)
                return format(convert(self._operand(inner)), self.of(spec) if spec else "")
        return self._operation(code)

    def _operation(self, code: ast.expr) -> Any:
        match code:
            case ast.Attribute(value=owner, attr=name) if not name.startswith("_"):
                return self._attribute(owner, name)
            case ast.Subscript(value=owner, slice=key):
                return self._operand(owner)[self._operand(key)]
            case ast.UnaryOp(op=sign, operand=operand) if type(sign) in _OPERATORS:
                return _OPERATORS[type(sign)](self._operand(operand))
            case ast.BinOp(left=left, op=sign, right=right) if type(sign) in _OPERATORS:
                operands = self._operand(left), self._operand(right)
                if isinstance(sign, ast.Pow) and not any(isinstance(x, Symbol) for x in operands):
                    raise ComputedError  # it can take hours
                return _OPERATORS[type(sign)](*operands)
            case ast.Compare(left=left, ops=[test], comparators=[right]) if (
                type(test) in _OPERATORS
            ):
                return _OPERATORS[type(test)](self._operand(left), self._operand(right))
            case ast.Call(func=called, args=args, keywords=keywords):
                if _is_ours(function := self.of(called)):
                    return function(*self.items(args), **self.keywords(keywords))
        raise ComputedError

    def _attribute(self, owner: ast.expr, name: str) -> Any:
        if isinstance(owner, ast.Name) and owner.id in _MODULES and owner.id not in self.known:
            return helper(name)
        value = self.of(owner)
        if isinstance(value, ModuleType) and value.__name__ in _MODULES:
            return helper(name)
        if isinstance(value, Symbol) or (isinstance(value, NodeId) and name == "id"):
            return getattr(value, name)
        raise ComputedError

    def _operand(self, code: ast.expr) -> Any:
        value = self.of(code)
        if not isinstance(value, Symbol) and type(value).__module__ not in _PLAIN_MODULES:
            raise ComputedError
        return value


_PLAIN_MODULES = ("builtins", "datetime", "pathlib", "pathlib._local")


def _is_ours(function: Any) -> bool:
    if isinstance(function, type) and issubclass(function, Node | datetime.timedelta):
        return True
    is_symbolic = isinstance(function, Symbol) or isinstance(
        getattr(function, "__self__", None), Symbol
    )
    return is_symbolic or any(function is each for each in _FUNCTIONS.values())


def key_of(code: ast.expr) -> str:
    """Return the key of an expression among recorded values, which ignores its layout."""
    return code.id if isinstance(code, ast.Name) else ast.dump(code)


def is_same_value(one: Any, other: Any) -> bool:
    """Return whether two argument values, which may be symbolic expressions, are equal."""
    return one is other or literal(_listed(one)) == literal(_listed(other))


def _listed(value: Any) -> Any:
    return list(value) if isinstance(value, tuple) else value


def operands(one: ast.expr, other: ast.expr) -> list[tuple[ast.expr, ast.expr]] | None:
    """Pair the parts of two expressions of the same form; None if their forms differ."""

    def form(code: ast.AST) -> tuple[list[Any], list[ast.expr]]:
        own: list[Any] = [type(code), getattr(code, "attr", None), getattr(code, "arg", None)]
        parts = []
        for child in ast.iter_child_nodes(code):
            if isinstance(child, ast.expr):
                parts.append(child)
            else:
                inner = form(child)
                own, parts = [*own, inner[0]], [*parts, *inner[1]]
        return [*own, len(parts)], parts

    (first, ours), (second, theirs) = form(one), form(other)
    return list(zip(ours, theirs, strict=True)) if ours and first == second else None


def helper(name: str) -> Any:
    """Return a helper by name: ``timedelta``, or a public expression root such as ``msg``.

    Raises:
        ComputedError: It is another name.
    """
    if (value := _helper(name)) is None:
        raise ComputedError
    return value


@cache
def _helper(name: str) -> Any:
    for folder, feature in features().items():
        for module, public in (address.split(":") for address in feature.public):
            value = public == name and getattr(import_module(f"{PACKAGE}.{folder}.{module}"), name)
            if isinstance(value, Symbol):
                return value
    return {"timedelta": datetime.timedelta, "msg": msg, "expr": expr}.get(name)


def module_of(name: str) -> str:
    """Return the module of a name that generated code may use; empty for other names."""
    if name != "Flow" and _helper(name) is None:
        return ""
    return "datetime" if name == "timedelta" else "vgd_kernel"


def is_builder_name(name: str, known: Mapping[str, Any]) -> bool:
    """Return whether a name is one that generated code uses, and not a variable of the user's."""
    if name in _MODULES:
        return name not in known or isinstance(known[name], ModuleType)
    own = _FUNCTIONS.get(name) or _helper(name)
    return own is not None and known.get(name, own) is own
