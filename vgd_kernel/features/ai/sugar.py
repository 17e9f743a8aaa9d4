"""Lets `Flow.chat_model` take its options and headers as dictionaries."""

import json
from collections.abc import Mapping
from typing import Any

from vgd_kernel.toolkit.builder.parameters import Parameter, Sugar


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

SUGAR = {"chat model": Sugar(parameters=(_OPTIONS, _HEADERS))}
