"""Masks a notebook's secrets in its outputs.

Unlike `redaction.redact`, it also masks short secrets, where they are whole words.
"""

import re
from collections.abc import Collection, Mapping
from typing import Any

from vgd_kernel.toolkit.security.redaction import REDACTED, SHORTEST, encoded_forms, without

_CONTENT = ("text", "data", "evalue", "traceback")
_SHORTEST_WORD = 4


def masked(value: Any, secrets: Collection[str]) -> Any:
    """Return a JSON value with the listed secrets masked.

    >>> masked({"text": ["pin 4711, row 47110"]}, ["4711"])
    {'text': ['pin [secret], row 47110']}
    """
    if isinstance(value, dict):
        return {key: masked(item, secrets) for key, item in value.items()}
    if isinstance(value, list):
        return [masked(item, secrets) for item in value]
    if not isinstance(value, str):
        return value
    for secret in sorted(secrets, key=len, reverse=True):
        if len(secret) >= SHORTEST:
            value = without(value, set(encoded_forms(secret)))
        elif len(secret) >= _SHORTEST_WORD:
            value = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", REDACTED, value)
    return value


def masked_output(output: Mapping[str, Any], secrets: Collection[str]) -> dict[str, Any]:
    """Return a cell's output, or a kernel message's content, with the listed secrets masked."""
    keys = [key for key in _CONTENT if secrets and key in output]
    return {**output, **{key: masked(output[key], secrets) for key in keys}}
