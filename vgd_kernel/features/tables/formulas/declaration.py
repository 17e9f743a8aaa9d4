"""`Function`: the one declaration of a formula function, and the check of a call against it."""

import ast
import inspect
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field
from functools import cache
from inspect import Parameter
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formulas.parser import COLUMNS_HELP, Span, Syntax
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.steps.table import Kind, literal

IN_BATCHES = None
"""In place of a polars form: the code is row-wise, and pandas runs it on each batch of rows."""

_EXPRESSIONS = (Parameter.empty, "Key")
_CONSTANTS: dict[str, tuple[tuple[type, ...], str]] = {
    "int": ((int,), "an integer"),
    "float": ((int, float), "a number"),
    "bool": ((bool,), "true or false"),
    "str": ((str,), "a string in quotes"),
    "DataType": ((str,), "the name of a type in quotes"),
    "None": ((type(None),), "null"),
}
"""The Python types and the description of each annotation of a constant."""


@dataclass(frozen=True, slots=True)
class Function:
    """A function of the formula language, and a method of ``col``.

    Attributes:
        signature: In Python's syntax: ``str.pad_start(text, length: int, fill_char: str = " ")``.
            An annotation says what the parameter takes, and what ``code`` gets:

            - none: an expression, as a `Value`;
            - ``Key``: likewise, but in Python a string names a column;
            - ``Keys``: one or a list of those, as a list;
            - ``list``, ``dict`` or a union of these and ``Any``: a list or a mapping of
              expressions, or one;
            - ``int``, ``float``, ``bool``, ``str``, ``DataType``, ``Literal[…]``, ``None``,
              ``list[…]`` and their unions: a constant, as a plain Python value.

            If the default is ``None`` or ``...``, an argument that is left out arrives as None.
        help: One or two sentences.
        kind: The result's type; ``unknown`` means that of the first argument.
        code: A function that takes the `Scope` and the arguments, and returns a `Value`. Or a
            template with ``{0}``, ``{1}`` and ``{table}``: then the first parameter's name is the
            type to which it is converted, and the others are constants.
        is_single: The template gives a scalar.
        is_integer: The template gives integers, which become nullable beside empty cells.
        is_nullable: The template gives one of pandas' types with ``pd.NA``.
        polars: Translates the helpers and methods in the code, as ``plan/lowering/methods.py``
            does for those that several functions share; or `IN_BATCHES`.
        is_row_wise: The function and those translations need no other rows.
        uses_order: Its result depends on the order of the rows.
        takes_syntax: ``code`` gets expressions as `Syntax`, and compiles them itself.
        intercept: Gets the `Syntax` of each call first, and returns None to leave it to ``code``.
        offered_on: It is a method of an expression, which is its first argument, or of ``col``.
    """

    signature: str
    help: str
    kind: Kind
    code: str | Callable[..., Value]
    is_single: bool = False
    is_integer: bool = False
    is_nullable: bool = False
    polars: Mapping[str, Callable[..., Any] | None] = field(default_factory=dict)
    is_row_wise: bool = True
    uses_order: bool = False
    takes_syntax: bool = False
    intercept: Callable[[Scope, Syntax], Value | None] | None = None
    offered_on: Literal["expression", "col"] | None = "expression"

    @property
    def name(self) -> str:
        """The name, with its namespace."""
        return self.signature.partition("(")[0]

    @property
    def parameters(self) -> Mapping[str, Parameter]:
        """The parameters by name; their annotations are strings."""
        return _parsed(self.signature).parameters

    @property
    def usage(self) -> str:
        """The signature as a text formula spells it."""
        return f"{self.name}({', '.join(map(_usage, self.parameters.values()))})"

    def bind(self, arguments: Sequence[Any], named: Mapping[str, Any]) -> inspect.BoundArguments:
        """Match arguments with parameters.

        Raises:
            TypeError: They do not match.
        """
        return _parsed(self.signature).bind(*arguments, **named)


@cache
def _parsed(signature: str) -> inspect.Signature:
    module: Any = ast.parse(f"def _{signature[signature.index('(') :]}: ...")
    declared: ast.arguments = module.body[0].args

    def parameter(node: ast.arg, kind: Any, default: ast.expr | None = None) -> Parameter:
        return Parameter(
            node.arg,
            kind,
            default=ast.literal_eval(default) if default else Parameter.empty,
            annotation=ast.unparse(node.annotation) if node.annotation else Parameter.empty,
        )

    required = [None] * (len(declared.args) - len(declared.defaults))
    positional = zip(declared.args, [*required, *declared.defaults], strict=True)
    parameters = [parameter(node, Parameter.POSITIONAL_OR_KEYWORD, x) for node, x in positional]
    if declared.vararg:
        parameters.append(parameter(declared.vararg, Parameter.VAR_POSITIONAL))
    for node, default in zip(declared.kwonlyargs, declared.kw_defaults, strict=True):
        parameters.append(parameter(node, Parameter.KEYWORD_ONLY, default))
    return inspect.Signature(parameters)


def _usage(parameter: Parameter) -> str:
    if parameter.kind is Parameter.VAR_POSITIONAL:
        return f"{parameter.name}…"
    is_named = parameter.kind is Parameter.KEYWORD_ONLY
    if parameter.default is Parameter.empty and not is_named:
        return parameter.name
    spellings = {"None": "null", "True": "true", "False": "false"}
    has_no_value = parameter.default is Parameter.empty or parameter.default is ...
    default = "…" if has_no_value else literal(parameter.default)
    return f"{parameter.name}: {spellings.get(default, default)}"


def checked_arguments(
    scope: Scope,
    function: Function,
    arguments: Sequence[Any],
    named: Mapping[str, Any],
    span: Span | None,
    compiled: Callable[[Any], Value] = lambda value: value,
) -> inspect.BoundArguments:
    """Return all arguments of a call in the forms that `Function.signature` describes.

    Args:
        arguments: Each is an expression, or a list or dict of expressions.
        compiled: Turns such an expression into a `Value`, if it is not one yet.

    Raises:
        FieldError: The function does not take them.
    """
    advice = f"Use {function.usage}."
    if unknown := [name for name in named if name not in function.parameters]:
        raise scope.wrong(f"{function.name} has no argument {unknown[0]}", advice, span)
    try:
        bound = function.bind(arguments, named)
    except TypeError:
        count = len(arguments) + len(named)
        problem = f"{function.name} was called with {count} argument{'' if count == 1 else 's'}"
        raise scope.wrong(problem, advice, span) from None

    first = next(iter(function.parameters.values()), None)
    if first and first.kind is Parameter.VAR_POSITIONAL and not arguments:
        raise scope.wrong(f"{function.name} was called without values", advice, span)

    def checked(parameter: Parameter, argument: Any) -> Any:
        try:
            return _converted(parameter, argument, compiled)
        except ValueError as error:
            place = getattr(argument, "span", None) or span
            raise scope.wrong(f"Invalid {parameter.name} argument", str(error), place) from None

    for name, parameter in function.parameters.items():
        if parameter.kind is Parameter.VAR_POSITIONAL:
            bound.arguments[name] = [checked(parameter, x) for x in bound.arguments.get(name, ())]
        elif name in bound.arguments:
            bound.arguments[name] = checked(parameter, bound.arguments[name])
        elif parameter.default in (None, ...):
            bound.arguments[name] = None
        elif parameter.annotation in _EXPRESSIONS:
            bound.arguments[name] = constant(parameter.default)
    bound.apply_defaults()
    return bound


def _converted(parameter: Parameter, argument: Any, compiled: Callable[[Any], Value]) -> Any:
    """Return an argument as its annotation says; a ValueError says what to pass instead."""
    annotation, is_collection = parameter.annotation, isinstance(argument, list | dict)
    if annotation in _EXPRESSIONS:
        if is_collection:
            raise ValueError(f"Use one value here. {COLUMNS_HELP}")
        return argument
    if annotation == "Keys":
        if isinstance(argument, dict):
            raise ValueError("Use a column, or a list such as [a, b].")
        return argument if is_collection else [argument]
    options = annotation.split(" | ")
    if {"list", "dict"} & set(options):
        if (type(argument).__name__ if is_collection else "Any") not in options:
            examples = {"list": "a list such as [1, 2]", "dict": 'a mapping such as {1: "web"}'}
            raise ValueError(f"Use {' or '.join(examples[x] for x in options if x in examples)}.")
        return argument
    if isinstance(argument, list):
        value = [compiled(item).constant for item in argument]
    else:
        value = argument if is_collection else compiled(argument).constant
    if not any(_fits(option, value) for option in options):
        raise ValueError(f"Use {' or '.join(map(_described, options))}, the same for all rows.")
    return value


def _fits(annotation: str, value: Any) -> bool:
    outer, _, inner = annotation.removesuffix("]").partition("[")
    if outer == "Literal":
        return value in ast.literal_eval(f"[{inner}]")
    if outer == "list":
        return isinstance(value, list) and all(_fits(inner, item) for item in value)
    types = _CONSTANTS[annotation][0]
    return isinstance(value, types) and isinstance(value, bool) == (bool in types)


def _described(annotation: str) -> str:
    outer, _, inner = annotation.removesuffix("]").partition("[")
    if outer == "Literal":
        return "one of " + ", ".join(map(literal, ast.literal_eval(f"[{inner}]")))
    if outer == "list":
        return f"a list in which each item is {_described(inner)}"
    return _CONSTANTS[annotation][1]
