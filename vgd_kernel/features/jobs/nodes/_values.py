"""The parameters of a step, as its form has them: names with typed values."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Annotated, Any

from pydantic import BeforeValidator

from vgd_kernel.model import Context, Message, hidden_field, text_field, typed_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.typed import compile_input, parse_json

PARAMETERS_FORM: Form = {
    "parameters": hint(
        "Parameters", "Other parameters are filled by name from the payload and from earlier steps."
    ),
    "parameters.p": hint("Name"),
    "parameters.v": hint("=", type="str"),
}


class Value(Item):
    """One parameter: its name, and where its value comes from."""

    p: Text = text_field("", title="Parameter")
    v: Any = typed_field("", title="=", type_field="vt")
    vt: str = hidden_field("str")


def as_rows(parameters: Any) -> Any:
    """Return an object of parameters, or its JSON text, as rows; rows as they are.

    Raises:
        ValueError: A text that is not the JSON of an object.
    """
    if isinstance(parameters, str):
        try:
            parameters = parse_json(parameters) if parameters.strip() else {}
        except ExpressionError as error:
            raise ValueError(str(error)) from None
        if not isinstance(parameters, dict):
            raise ValueError(
                "the value is not an object; expected a JSON object with one value per parameter"
            )
    if not isinstance(parameters, dict):
        return parameters
    return [_row(str(name), value) for name, value in parameters.items()]


Values = Annotated[list[Value], BeforeValidator(as_rows)]
"""The field of a step that holds them."""


def _row(name: str, value: Any) -> dict[str, Any]:
    match value:
        case bool():
            return {"p": name, "v": str(value).lower(), "vt": "bool"}
        case int() | float():
            return {"p": name, "v": str(value), "vt": "num"}
        case str():
            return {"p": name, "v": value, "vt": "str"}
    import json

    return {"p": name, "v": json.dumps(value), "vt": "json"}


def compile_values(ctx: Context, rows: Iterable[Value]) -> Callable[[Message], dict[str, Any]]:
    """Return a function that evaluates the rows for a message, omitting missing values."""
    compiled = [(row.p, compile_input(row.v, row.vt, ctx)) for row in rows if row.p]

    def values(msg: Message) -> dict[str, Any]:
        found = {name: evaluate(msg) for name, evaluate in compiled}
        return {name: value for name, value in found.items() if value is not UNDEFINED}

    return values
