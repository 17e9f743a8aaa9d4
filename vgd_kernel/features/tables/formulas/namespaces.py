"""Shared code of the functions in the ``str``, ``dt`` and ``list`` namespaces."""

from collections.abc import Callable
from typing import Any

from vgd_kernel.features.tables.formulas.values import Scope, Value
from vgd_kernel.features.tables.steps.table import Kind


def nullable_value(scope: Scope, code: str, kind: Kind) -> Value:
    """Return the result of a helper whose type has ``pd.NA``, even where it is true or false."""
    scope.may_be_na = True
    is_boolean = kind == "boolean"
    return Value(code, kind, has_gaps=is_boolean, is_three_valued=is_boolean)


def argument_code(scope: Scope, kind: Kind, value: Value | None) -> str:
    """Return the code of a helper's argument, which is a constant, a column or None."""
    if value is None or value.constant is None:
        return "None"
    return scope.to(kind, value).code


def with_constants(form: Callable[..., Any]) -> Callable[..., Any]:
    """Return a polars form that gets an expression and plain values.

    Where a further argument is a column or a float, pandas runs the helper on each batch.
    """

    def translate(subject: Any, *arguments: Any) -> Any:
        if any(each.source is not None or isinstance(each.value, float) for each in arguments):
            return None
        return form(subject.raw, *(each.value for each in arguments))

    return translate
