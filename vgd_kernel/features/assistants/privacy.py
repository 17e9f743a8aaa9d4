"""Filters model input: it never includes secrets, and includes flow data only with consent."""

import builtins
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from vgd_kernel.model.checks.secrets import secrets_in_text
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.security.literal_secrets import (
    SHORTEST,
    is_secret_name,
    is_typed_as_text,
    literals_in,
    looks_secret,
)
from vgd_kernel.toolkit.security.redaction import REDACTED, redact
from vgd_kernel.toolkit.security.secret_stripping import without_secrets

PRIVATE_FIELDS = frozenset({"credentials", "snapshot", "vgd"})
"""A model neither reads nor writes them; ``vgd`` holds pins and test cases."""

_STRUCTURE = frozenset({"id", "type", "z", "wires"})
_MAX_ERROR_CHARS = 1000
_MAX_VALUE_CHARS = 200
_SAMPLE_ITEMS = 3
_SAMPLE_KEYS = 100


class Privacy:
    """Filters what is sent about one flow.

    Attributes:
        has_consent: The person allows sample values and error texts.
    """

    def __init__(
        self, flow: Iterable[Entry], registry: Registry, secrets: Iterable[str], *, samples: bool
    ) -> None:
        """Collect the flow's secrets, to remove them and ``secrets`` wherever they appear."""
        self.has_consent = samples
        self._registry = registry
        self._secrets = set(secrets)
        for entry in flow:
            self._secrets.update(literals_in(entry, registry.get(entry["type"])))
            self._secrets.update(_secrets_in(_public(entry)))

    def text(self, text: str) -> str:
        """Return a text without secrets."""
        for secret in sorted({*self._secrets, *secrets_in_text(text)}, key=len, reverse=True):
            if len(secret) >= SHORTEST:
                text = text.replace(secret, REDACTED)
        return redact(text)

    def entry(self, entry: Mapping[str, Any]) -> Entry:
        fields = without_secrets(_public(entry), self._registry)
        return {
            key: each if key in _STRUCTURE else self._json(each) for key, each in fields.items()
        }

    def error(self, text: str) -> str:
        """Return an error's text; without consent only its class, because texts quote values."""
        if self.has_consent:
            return self.text(text)[:_MAX_ERROR_CHARS]
        classes = (name for name in re.findall(r"\b\w+Error\b", text) if hasattr(builtins, name))
        return f"{next(classes, 'An error')} (the user has not shared its text)"

    def sample(self, value: Any, depth: int = 4) -> Any:
        """Return the beginning of a value as JSON data, without what is named like a secret."""
        if isinstance(value, Mapping) and depth:
            return {
                self.text(str(key)): REDACTED
                if is_secret_name(str(key)) or "cookie" in str(key).lower()
                else self.sample(value[key], depth - 1)
                for key in list(value)[:_SAMPLE_KEYS]
            }
        if isinstance(value, list | tuple) and depth:
            return [self.sample(item, depth - 1) for item in value[:_SAMPLE_ITEMS]]
        if isinstance(value, str):  # cut last: a part of a secret would not be recognized
            return self.text(value[:100_000])[:_MAX_VALUE_CHARS]
        is_plain = value is None or isinstance(value, int | float)
        return value if is_plain else f"<{type(value).__name__}>"

    def _json(self, value: Any) -> Any:
        if isinstance(value, Mapping):
            return {key: self._json(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self._json(item) for item in value]
        return self.text(value) if isinstance(value, str) else value


def _public(entry: Mapping[str, Any]) -> Entry:
    return {key: value for key, value in entry.items() if key not in PRIVATE_FIELDS}


def _secrets_in(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield from secrets_in_text(value)
    elif isinstance(value, list):
        for item in value:
            yield from _secrets_in(item)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            is_named = is_secret_name(key) and is_typed_as_text(key, value)
            if is_named and isinstance(item, str) and looks_secret(item):
                yield item
            yield from _secrets_in(item)
