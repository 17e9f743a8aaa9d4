"""Evaluates the arguments of node methods in a cell, as far as that runs none of its code."""

from __future__ import annotations

import ast
import datetime
import operator
from collections.abc import Callable, Container
from importlib import import_module
from typing import Any

from vgd_kernel.feature import PACKAGE, features
from vgd_kernel.model.builder.messages import expr, msg
from vgd_kernel.model.builder.symbols import NodeId, Symbol

_OPERATORS: dict[type[ast.AST], Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.truediv,
    ast.FloorDiv: operator.floordiv, ast.Mod: operator.mod, ast.Pow: operator.pow,
    ast.BitAnd: operator.and_, ast.BitOr: operator.or_, ast.Invert: operator.invert,
    ast.USub: operator.neg, ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Lt: operator.lt,
    ast.LtE: operator.le, ast.Gt: operator.gt, ast.GtE: operator.ge,
}  # fmt: skip
_HELPERS = {"timedelta": datetime.timedelta, "msg": msg, "expr": expr}
_FUNCTIONS: dict[str, Callable[..., Any]] = {"abs": abs, "round": round}
_MODULES = ("vgd", "vgd_kernel", "datetime")


class ComputedError(Exception):
    """Only running the cell would give the value."""


class Values:
    """Evaluates literals, ``timedelta``, expressions such as ``msg.payload > 80``, and nodes."""

    def __init__(self, variables: Container[str], node_of: Callable[[ast.expr], Any]) -> None:
        self._variables, self._node_of = variables, node_of

    def of(self, code: ast.expr) -> Any:
        """Return the value of an argument.

        Raises:
            ComputedError: It is computed in another way.
        """
        try:
            return ast.literal_eval(code)
        except ValueError:
            pass
        match code:
            case ast.List(elts=items) | ast.Tuple(elts=items):
                return [self.of(item) for item in items]
            case ast.Dict(keys=keys, values=values) if all(keys):
                return {self.of(k): self.of(v) for k, v in zip(keys, values, strict=True) if k}
        if isinstance(node := self._node_of(code), NodeId):
            return node
        return self._symbolic(code)

    def _symbolic(self, code: ast.expr) -> Any:
        match code:
            case ast.Name(id=name) if name not in self._variables:
                return _helper(name)
            case ast.Attribute(value=ast.Name(id=module), attr=name) if module in _MODULES:
                return _helper(name)
            case ast.Attribute(value=owner, attr=name) if not name.startswith("_"):
                return self._apply(lambda value: getattr(value, name), owner)
            case ast.Subscript(value=owner, slice=key):
                return self._apply(operator.getitem, owner, key)
            case ast.UnaryOp(op=sign, operand=operand) if type(sign) in _OPERATORS:
                return self._apply(_OPERATORS[type(sign)], operand)
            case ast.BinOp(left=left, op=sign, right=right) if type(sign) in _OPERATORS:
                return self._apply(_OPERATORS[type(sign)], left, right)
            case ast.Compare(left=left, ops=[test], comparators=[right]) if (
                type(test) in _OPERATORS
            ):
                return self._apply(_OPERATORS[type(test)], left, right)
            case ast.Call(func=ast.Name(id=name), args=args, keywords=[]) if (
                name in _FUNCTIONS and name not in self._variables
            ):
                return self._apply(_FUNCTIONS[name], *args)
            case ast.Call(func=called, args=args, keywords=keywords):
                function = self._symbolic(called)
                return function(*map(self.of, args), **self.keywords(keywords))
        raise ComputedError

    def keywords(self, keywords: list[ast.keyword]) -> dict[str, Any]:
        """Return the values of keyword arguments."""
        values: dict[str, Any] = {}
        for each in keywords:
            values |= {each.arg: self.of(each.value)} if each.arg else self.of(each.value)
        return values

    def _apply(self, function: Callable[..., Any], *operands: ast.expr) -> Any:
        values = [self.of(each) for each in operands]
        if not any(isinstance(value, Symbol) for value in values):
            raise ComputedError
        return function(*values)


def _helper(name: str) -> Any:
    """Return ``timedelta``, or a public name of the package that begins an expression."""
    if name in _HELPERS:
        return _HELPERS[name]
    for folder, feature in features().items():
        for module, public in (address.split(":") for address in feature.public):
            value = public == name and getattr(import_module(f"{PACKAGE}.{folder}.{module}"), name)
            if isinstance(value, Symbol):
                return value
    raise ComputedError
