"""Parses and validates the model parameters that a message overrides."""

from __future__ import annotations

from typing import Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vgd_kernel.model.errors import FlowError

OVERRIDES = "model_parameters"
"""The message property."""


class _Overrides(BaseModel):
    model_config = ConfigDict(extra="forbid", strict=True)

    temperature: float | None = Field(default=None, ge=0, le=2)
    max_tokens: int | None = Field(default=None, ge=1)
    stop: list[str] | str | None = None
    top_p: float | None = Field(default=None, ge=0, le=1)
    seed: int | None = None
    frequency_penalty: float | None = Field(default=None, ge=-2, le=2)
    presence_penalty: float | None = Field(default=None, ge=-2, le=2)


def read_overrides(value: Any) -> dict[str, Any]:
    """Return the parameters that are set, with ``stop`` as a list.

    Raises:
        FlowError: One is unknown or invalid.
    """
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise FlowError(f"msg.{OVERRIDES} is {value!r:.80}; expected an object.")
    try:
        overrides = _Overrides.model_validate(value).model_dump(exclude_none=True)
    except ValidationError as error:
        first = error.errors()[0]
        name = f"{first['loc'][0]!s:.100}"
        if first["type"] == "extra_forbidden":
            raise FlowError(f'The parameter "{name}" is not supported. Remove it.') from None
        raise FlowError(f"Invalid {name}: {first['msg']}.") from None
    if stop := overrides.pop("stop", None):
        overrides["stop"] = [stop] if isinstance(stop, str) else stop
    return overrides
