"""Moves the secret parameters of notebook jobs to the secret store, and reads them again.

A job and its runs hold a reference in place of the entire value. A reference works only for the
parameter that it was made for, so that starting a run does not allow choosing secrets.
"""

import json
import re
from collections.abc import Mapping
from typing import Any

from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import PARAMETERS, Intake
from vgd_kernel.toolkit.security.literal_secrets import literals_in
from vgd_kernel.toolkit.security.recognition import is_named_secret
from vgd_kernel.toolkit.security.redaction import REDACTED
from vgd_kernel.toolkit.values.serialize import to_unredacted

PREFIX = f"{PARAMETERS}notebook."
RESULTS_PLACE = f"{PARAMETERS}results.{{job}}"
"""Holds ``{RUN: [RESULTS, SECRETS]}`` for a job's last run that had secrets in its results."""
_JSON = ".json"
"""Ends the name of a place that holds another type than a string."""

_CONNECTION_PASSWORD = re.compile(r"\b(?:password|pwd|accountkey)=([^;\s]+)", re.IGNORECASE)


def secrets_in(value: Any, name: str = "") -> list[str]:
    """Return the secrets in a parameter, or in a mapping of parameters."""
    if isinstance(value, Mapping):
        parent = name if is_named_secret(name, "") else ""
        return [each for k, v in value.items() for each in secrets_in(v, parent or str(k))]
    if isinstance(value, list):
        return [each for item in value for each in secrets_in(item, name)]
    if value is None or isinstance(value, bool) or not (text := str(value)):
        return []
    inner = literals_in({"variables": {name: text}}, None) + _CONNECTION_PASSWORD.findall(text)
    inner += to_unredacted(text)[1]
    return [text, *inner] if is_named_secret(name, text) else inner


def shown(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return parameters as a run's files show them."""
    return {name: REDACTED if secrets_in(value, name) else value for name, value in values.items()}


def with_references(store: SecretStore, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return parameters with references in place of those that hold a secret."""

    def move(intake: Intake, name: str, value: Any) -> Any:
        is_plain = not is_reference(name, value) and secrets_in(value, name)
        return reference(intake, name, value) if is_plain else value

    return store.extract_with(
        PREFIX, lambda intake: {k: move(intake, k, v) for k, v in values.items()}
    )


def reference(intake: Intake, name: str, value: Any) -> str:
    """Return the reference that replaces a parameter's entire value."""
    if isinstance(value, str):
        return intake.reference(_place(name), value)
    return intake.reference(_place(name) + _JSON, json.dumps(value))


def revealed(store: SecretStore | None, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return parameters with the values of their references, except those that are lost."""
    references = {name: value for name, value in values.items() if is_reference(name, value)}
    texts = store.resolve_variables(references) if store else {}
    return dict(values) | {
        name: json.loads(text) if f"{_JSON}-" in references[name] else text
        for name, text in texts.items()
        if text != references[name]
    }


def is_reference(name: str, value: Any) -> bool:
    """Return whether a value is a reference that `with_references` has made for a parameter."""
    pattern = rf"\$\{{secret:{re.escape(_place(name))}(?:\{_JSON})?-\w+\}}"
    return isinstance(value, str) and PREFIX in value and bool(re.fullmatch(pattern, value))


def _place(name: str) -> str:
    return PREFIX + re.sub(r"\W", "_", name)
