"""Converts Python values to JSON for requests to the server."""

from __future__ import annotations

import datetime
import json
import os
from collections.abc import Mapping
from typing import Any
from zoneinfo import ZoneInfo

from vgd_kernel.model.builder.symbols import NodeId
from vgd_kernel.model.errors import FlowError


class RequestValueError(FlowError, TypeError):
    """A value has no JSON form."""


def request_value(value: Any) -> Any:
    """Return a value as JSON data: durations in seconds, dates in ISO 8601, zones by name.

    Raises:
        RequestValueError: It contains a value that has no JSON form.
    """
    return json.loads(json.dumps(value, default=_converted))


def environment_strings(environment: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return environment variables with numbers, booleans, dates and paths as strings."""
    return {
        name: json.dumps(value) if isinstance(value, int | float) else value
        for name, value in request_value(environment or {}).items()
    }


def _converted(value: Any) -> Any:
    match value:
        case datetime.timedelta():
            return value.total_seconds()
        case datetime.date() | datetime.time():
            return value.isoformat() if value == value else None  # pandas.NaT is missing
        case ZoneInfo() | datetime.timezone():
            return str(value)
        case os.PathLike():
            return os.fspath(value)
        case NodeId():
            return value.id
        case Mapping():
            return dict(value)
    is_numpy = type(value).__module__ == "numpy" and hasattr(value, "dtype")
    if is_numpy and value.dtype.kind in "biufU":  # tolist() may turn times into nanoseconds
        return value.tolist()
    raise RequestValueError(
        f"Cannot send a value of type {type(value).__name__} to the server. Convert it to strings, "
        'numbers, lists or dicts; for a DataFrame, use to_dict("records").'
    )
