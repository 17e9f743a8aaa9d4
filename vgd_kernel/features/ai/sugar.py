"""Lets the methods of model nodes take dictionaries and Python types."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, rows_of
from vgd_kernel.toolkit.builder.symbols import as_list
from vgd_kernel.toolkit.llm.python_types import choices_of, schema_of


def json_text(value: Any) -> Any:
    """Return a mapping as JSON; other values as they are."""
    return json.dumps(dict(value)) if isinstance(value, Mapping) else value


_OPTIONS = Parameter(
    "options",
    "Mapping[str, Any] | str",
    ("options",),
    lambda value: {"options": json_text(value)},
    lambda entry: entry["options"],
    'Further request fields, such as {"top_p": 0.9}.',
)
_HEADERS = Parameter(
    "headers",
    "Mapping[str, str] | str",
    (),
    lambda value: {"credentials": {"headers": json_text(value)}},
    lambda entry: entry["credentials"]["headers"],
    "HTTP headers for each request. They are a secret, saved outside the flow file.",
)


def _property_rows() -> tuple[str, Callable[[Any], Any], Callable[[Any], Any]]:
    from vgd_kernel.toolkit.llm.schemas import Property

    return rows_of(Property)


def _category_rows() -> tuple[str, Callable[[Any], Any], Callable[[Any], Any]]:
    from vgd_kernel.features.ai.nodes.classify import Category

    return rows_of(Category)


def _write_properties(value: Any) -> Fields:
    if isinstance(value, type):
        return {"json_schema": json.dumps(schema_of(value), indent=2, ensure_ascii=False)}
    _, write, _ = _property_rows()
    return {"properties": write([_with_choice_type(row) for row in as_list(value)])}


def _with_choice_type(row: Any) -> Any:
    """Spell out a row whose type is a ``Literal`` or an ``Enum``."""
    if (
        isinstance(row, Mapping)
        and not isinstance(kind := row.get("type"), list)
        and choices_of(kind)
    ):
        return {**row, "type": "choice", "choices": kind}
    return row


def _read_properties(entry: Fields) -> Any:
    _, _, read = _property_rows()
    return read(entry["properties"])


def _write_categories(value: Any) -> Fields:
    _, write, _ = _category_rows()
    if not isinstance(value, list | tuple):  # its items may have descriptions
        value = choices_of(value) or value
    return {"categories": write(value)}


def _read_categories(entry: Fields) -> Any:
    _, _, read = _category_rows()
    return read(entry["categories"])


_PROPERTIES = Parameter(
    "properties",
    "str | Sequence[str | PropertyRow] | type",
    ("properties",),
    _write_properties,
    _read_properties,
    "The properties, or a Pydantic model, a dataclass or a TypedDict.",
)
_CATEGORIES = Parameter(
    "categories",
    "str | Sequence[str | CategoryRow] | Mapping[str, str] | Any",
    ("categories",),
    _write_categories,
    _read_categories,
    "A list, a Literal, an Enum, or a dictionary of names and descriptions.",
)


SUGAR = {
    "chat model": Sugar(parameters=(_OPTIONS, _HEADERS)),
    "classify": Sugar(parameters=(_CATEGORIES,)),
    "structured output": Sugar(parameters=(_PROPERTIES,)),
}
