"""Converts Python types to what a flow file stores: lists of choices, and JSON Schemas."""

from dataclasses import is_dataclass
from enum import Enum
from typing import Any, Literal, get_args, get_origin

import typing_extensions
from pydantic import BaseModel, PydanticUserError, TypeAdapter


def choices_of(value: Any) -> list[str] | None:
    """Return the choices of a ``Literal``, an ``Enum`` or a list; None for any other value."""
    if get_origin(value) is Literal:
        value = get_args(value)
    is_enum = isinstance(value, type) and issubclass(value, Enum)
    if is_enum or isinstance(value, list | tuple):
        return [_choice_text(each) for each in value]
    return None


def _choice_text(choice: Any) -> str:
    if isinstance(choice, Enum):  # the number that auto() assigns means nothing to a model
        return choice.value if isinstance(choice.value, str) else choice.name
    return str(choice)


def schema_of(kind: type) -> dict[str, Any]:
    """Return the JSON Schema of a Pydantic model, a dataclass or a ``TypedDict``.

    Raises:
        ValueError: It is another class, or a field has no JSON form.
    """
    is_typed_dict = typing_extensions.is_typeddict(kind)
    if not (is_typed_dict or is_dataclass(kind) or issubclass(kind, BaseModel)):
        raise ValueError(f"{kind.__name__} is not a Pydantic model, a dataclass or a TypedDict.")
    try:
        return adapter_of(kind).json_schema()
    except (PydanticUserError, NameError, RecursionError) as error:
        reason = str(error).splitlines()[0]
        raise ValueError(f"{kind.__name__} has no JSON Schema: {reason}") from None


def adapter_of(kind: type) -> TypeAdapter[Any]:
    return TypeAdapter(kind)
