"""Field types and validation helpers for node classes, which accept loosely typed flow files.

Node-RED's editor writes numbers as strings, leaves fields empty, and allows ``${NAME}`` for an
environment variable anywhere. These types accept all of that and report anything else.
"""

import contextlib
from collections.abc import Callable, Iterator
from typing import Annotated, Any, cast

from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    SerializerFunctionWrapHandler,
    Strict,
    ValidationError,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    WrapValidator,
    model_serializer,
    model_validator,
)
from pydantic_core import PydanticCustomError

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import ExpressionError, explained
from vgd_kernel.model.node import TOLERANT, WARNING_TYPE
from vgd_kernel.toolkit.js.values import number_text, to_number, truthy
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.typed_inputs import (
    config_error,
    constant_input,
    parse_json,
    split_store,
)


def _text(value: Any) -> Any:
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    return number_text(value) if isinstance(value, (int, float)) else value


def _number_text(value: Any, info: ValidationInfo) -> Any:
    text = _text(value)
    if isinstance(text, str) and text.strip() and not (tolerant(info) or has_environment(text)):
        number = to_number(text)
        if number != number:  # NaN
            raise ValueError("a number or an empty value")
    return text


def _path(value: Any, info: ValidationInfo) -> Any:
    text = _text(value)
    if isinstance(text, str) and text and not (tolerant(info) or has_environment(text)):
        try:
            paths.parse_message_path(split_store(text)[1])
        except ExpressionError as error:
            raise ValueError(explained(error)) from None
    return text


def _choice(value: Any, handler: ValidatorFunctionWrapHandler, info: ValidationInfo) -> Any:
    if tolerant(info):
        return value
    try:
        return handler(value)
    except ValidationError as error:
        raise field_warning(str(error.errors()[0]["msg"])) from None


def _check_box(value: Any, handler: ValidatorFunctionWrapHandler, info: ValidationInfo) -> Any:
    return truthy(value) if tolerant(info) else handler(value)


def tolerant(info: ValidationInfo) -> bool:
    """Return whether a config is being loaded for a run, where errors surface only on use."""
    return bool(info.context and info.context.get(TOLERANT))


def checked[ModelT: BaseModel](method: Callable[[ModelT], ModelT]) -> Any:
    """Declare a model validator for the entire config, which is skipped when loading for a run."""

    def check(self: ModelT, info: ValidationInfo) -> ModelT:
        return self if tolerant(info) else method(self)

    return model_validator(mode="after")(check)


def field_warning(text: str) -> PydanticCustomError:
    """Return a validation error that is only a warning, because the node still runs."""
    return PydanticCustomError(WARNING_TYPE, text)


CheckBox = Annotated[bool, Strict(), WrapValidator(_check_box)]
"""A checkbox. Validation requires a boolean, and a run uses JavaScript's truthiness."""

AnyChoice = WrapValidator(_choice)
"""Annotates a ``Literal`` so that a run accepts any value and leaves it to the node."""


Text = Annotated[str, BeforeValidator(_text)]
"""A string. Numbers, booleans and null in older files are converted."""

NumberText = Annotated[str, BeforeValidator(_number_text)]
"""A number as a string, as Node-RED's editor writes it. May be empty."""

PathText = Annotated[str, BeforeValidator(_path)]
"""A property path; may be empty."""


Flag = Annotated[bool, BeforeValidator(truthy)]
"""A checkbox. Strings and null in older files follow JavaScript's truthiness."""


def has_environment(text: str) -> bool:
    """Return whether a string has an environment variable, so it cannot be checked yet."""
    return "${" in text or "$(" in text


def check_input(value: Any, type: str, *, what: str = "value") -> None:
    """Validate a typed input without a run.

    Raises:
        ValueError: The value is invalid for its type. pydantic reports it for the field.
    """
    text = _text(value)
    if not isinstance(text, str) or (has_environment(text) and type != "jsonata"):
        return
    try:
        if type in ("msg", "flow", "global"):
            paths.parse_message_path(split_store(text)[1])
        elif type == "jsonata":
            from vgd_kernel.toolkit.js.jsonata import compile_jsonata  # slow to import

            compile_jsonata(text)
        elif type == "json":
            parse_json(text)
        elif type in ("bin", "re"):
            constant_input(text, type)
    except ExpressionError as error:
        raise ValueError(f"{what}: {explained(error)}") from None


@contextlib.contextmanager
def field(ctx: Context, name: str) -> Iterator[None]:
    """Turn an expression error inside the block into a config error of one field of the node."""
    try:
        yield
    except ExpressionError as error:
        raise config_error(ctx, name, error) from None


def number(text: str, default: float = 0.0) -> float:
    """Return a numeric string as a float, or the default if it is empty or not a number."""
    value = float(to_number(text)) if text.strip() else default
    return default if value != value else value


class Item(BaseModel):
    """One entry of a list in a node's config (a rule, a property); unknown keys are kept."""

    model_config = ConfigDict(frozen=True, extra="allow", defer_build=True)

    @model_serializer(mode="wrap")
    def _without_empty(self, handler: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Omit None values, because Node-RED distinguishes a missing key from null."""
        dumped = cast("dict[str, Any]", handler(self))
        return {key: value for key, value in dumped.items() if value is not None}
