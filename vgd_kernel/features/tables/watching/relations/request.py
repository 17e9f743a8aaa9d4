"""`Request`: a recorded operation, with its arguments under the names that pandas gives them."""

import inspect
from collections.abc import Mapping
from functools import cached_property
from itertools import chain
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.lineage.links import Link
from vgd_kernel.features.tables.watching.relations.relation import (
    Name,
    Relation,
    UnknownRelationError,
    require,
)
from vgd_kernel.features.tables.watching.steps import Call, Column, Opaque, Step

GONE = "a table that it needs was dropped to save memory"


def is_table(recorded: Any) -> bool:
    return isinstance(recorded, Step | Column)


def step_of(recorded: Any) -> Step:
    """Return the step whose rows a recorded table or column has."""
    step = recorded.step if isinstance(recorded, Column) else recorded
    if not isinstance(step, Step):
        raise UnknownRelationError("it uses a table whose origin was not watched")
    return step


def value_of(recorded: Any) -> Any:
    """Return a recorded argument as pandas has received it."""
    if isinstance(recorded, Step | Column):
        table = recorded.table if isinstance(recorded, Step) else recorded.values
        require(table is not None, GONE)
        return table
    if isinstance(recorded, Opaque):
        what = "a function" if recorded.is_callable else "a value that was not kept"
        raise UnknownRelationError(f"its rows depend on {what}")
    if type(recorded) in (list, tuple):
        return type(recorded)(map(value_of, recorded))
    if isinstance(recorded, dict):
        return {key: value_of(item) for key, item in recorded.items()}
    return recorded


def listed(value: Any) -> list[Any]:
    """Return an argument that may be one key, a list of keys or None as a list."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def as_frame(table: Any) -> Any:
    return table.to_frame() if table.ndim == 1 else table


class Arguments:
    """The arguments of a call, by name and with their defaults.

    Attributes:
        recorded: As in the `Operation`, where tables are steps and functions are opaque.
    """

    def __init__(self, function: Any, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> None:
        bound = inspect.signature(function).bind(*args, **kwargs)
        bound.apply_defaults()
        self.recorded: dict[str, Any] = {**bound.arguments, **kwargs}

    def get(self, name: str, default: Any = None) -> Any:
        value = self.recorded.get(name, default)
        return default if value is pd.api.extensions.no_default else value_of(value)

    def has_columns_axis(self) -> bool:
        return self.get("axis") in (1, "columns")


class Request:
    """What pandas was asked for a step. Its properties raise `UnknownRelationError`.

    Attributes:
        receiver: The table before the dot, or else the first argument of a function.
    """

    def __init__(self, step: Step) -> None:
        self.step = step
        self.operation = operation = step.operation
        self.name = operation.name
        tables = filter(is_table, operation.kwargs.values())
        self.receiver: Any = operation.receiver or next(chain(operation.args, tables), None)

    @cached_property
    def table(self) -> Any:
        """The receiver's values."""
        return value_of(self.receiver)

    @cached_property
    def result(self) -> Any:
        return value_of(self.step)

    @cached_property
    def arguments(self) -> Arguments:
        """Those of a function of pandas, or of a method of the receiver itself."""
        operation = self.operation
        if operation.kind == "function":
            return Arguments(getattr(pd, self.name), operation.args, operation.kwargs)
        return self.arguments_of(Call("method", self.name, operation.args, operation.kwargs))

    def arguments_of(self, call: Call) -> Arguments:
        """Return the arguments of a method of the receiver, such as a pending ``groupby``."""
        return Arguments(getattr(self.table, call.name), call.args, call.kwargs)

    def relation(self, name: Name, link: Link, **more: Any) -> Relation:
        """Return a relation to the rows of the receiver alone."""
        return Relation(name, [step_of(self.receiver)], [link], **more)
