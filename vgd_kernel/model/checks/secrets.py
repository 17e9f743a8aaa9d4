"""Finds plain-text secrets in flows and code, to report them and to redact them from output.

Flow files are shared and put under version control. This module finds literal values under a name
such as ``password`` or ``apiKey`` in fields, rules, headers, environments and code; URLs with a
password; and the tokens and random strings of `security.recognition`. A problem never includes the
secret. Placeholders (``${NAME}``, ``{{name}}``, ``<your token>``) are ignored.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.node import DOCUMENT_FIELDS
from vgd_kernel.toolkit.security.literal_secrets import (
    LITERAL_TYPES,
    is_typed_as_text,
    looks_secret,
)
from vgd_kernel.toolkit.security.literal_secrets import (
    SHORTEST as SHORTEST,
)
from vgd_kernel.toolkit.security.recognition import (
    is_named_secret,
    is_secret_name,
    secret_values,
    secrets_by_value,
)
from vgd_kernel.toolkit.security.redaction import REDACTED, in_code

_URL = re.compile(r"\b[a-z][a-z0-9+.-]*://[^\s/:@\"'`<>{}$]+:([^\s/@\"'`]+)@[^\s/]", re.IGNORECASE)
_HEADER = re.compile(r"\b(?:Bearer|Basic)\s+([A-Za-z0-9+/_=.-]{12,})")
_QUOTED = re.compile(
    r"""(?<![\w-])(?P<name>[\w-]+)(?=["'\]]*(?:: str)?\s*[:=]\s*[rb]?(["'`])(?P<value>.+?)\2)"""
)
_PARAMETER = re.compile(r"""[?&;](?P<name>[\w-]+)=(?P<value>[^&;#\s"'`]+)""")
_NAMED = (
    _QUOTED,
    _PARAMETER,
    # a triple-quoted string, the default of a look-up or a setter's value, an option, a variable
    re.compile(r"""\b(?P<name>\w+)["'\]]*\s*[:=]\s*[rb]?("{3}|'{3})(?P<value>.+?)\2""", re.S),
    re.compile(
        r"""(?:get|getenv|set\w{0,20}|putenv|add_header)\(\s*["'](?P<name>[\w-]+)["']"""
        r"""(?:,|\)\s*(?:or|\|\||\?\?))\s*(?:default=)?(["'])(?P<value>.+?)\2"""
    ),
    re.compile(r"""\benv\.(?P<name>\w+)\s*(?:\|\||\?\?)\s*(["'])(?P<value>.+?)\2"""),
    re.compile(
        r"""(?<![\w-])--(?P<name>[\w-]+)(?:[= ]|["'], ?(?=["']))["']?(?P<value>\w[^\s"']*)"""
    ),
    re.compile(r"""\b(?P<name>[A-Z_]+)=(?P<value>\w[^\s"'(\[]*)(?=\s|$)"""),
)
_LOGINS = (
    re.compile(r"""(?:auth\s*=\s*|Auth|\blogin)\([^,()\n]+,\s*["']([^"'\n]+)["']\s*\)"""),
    re.compile(r"""\s(?:-u|--user)[ =]["']?[^\s:"']+:([^\s"']+)"""),
    re.compile(r"\b(?:PASSWORD|IDENTIFIED BY) '([^'\s]+)'", re.IGNORECASE),
    re.compile(r"[?&](?:sig=|(?:x-\w+-)?signature=|key=(?=[\w-]{20}))([\w%+/=-]+)", re.IGNORECASE),
)
_KEY_NAME = re.compile(r"(?:(?:secret|access|account)_?key|cookie)$", re.IGNORECASE)


def check_secrets(view: View) -> Iterator[Problem]:
    """Yield a problem for each field that holds a secret in plain text."""
    for entry in view.document:
        seen: set[str] = set()
        for field, what in _entry(entry):
            if what == REDACTED:
                yield make_problem(
                    entry,
                    field,
                    f"{REDACTED} replaces a secret that was removed when the flow was saved",
                    "the secret",
                    "Enter it again, preferably as an environment variable: ${NAME}.",
                    code="secret",
                    severity="error",
                )
            elif field not in seen:
                seen.add(field)
                is_credential = field.startswith("credentials")
                store = "the secret store" if is_credential else "the node's credentials"
                yield make_problem(
                    entry,
                    field,
                    f"Found {what} in plain text",
                    "a credential or an environment variable such as ${NAME}",
                    f"Move it to {store} or an environment variable, and rotate it if the file has "
                    "been shared.",
                    code="secret",
                )


def _entry(entry: Entry) -> Iterator[tuple[str, str]]:
    """Yield the field and a description of each secret in an entry."""
    for key, value in entry.items():
        if key not in DOCUMENT_FIELDS and not key.startswith("_"):
            yield from _value(value, key, key, entry)
    own = entry.get("vgd")
    if isinstance(own, Mapping):
        yield from _value(own, "vgd", "", own)


def _value(
    value: Any, field: str, name: str, beside: Mapping[str, Any]
) -> Iterator[tuple[str, str]]:
    if field == "vgd.pin.zlib":
        return  # megabytes of compressed data, in which no pattern can be found
    if isinstance(value, Mapping):
        yield from _named_pair(value, field)
        for key, item in value.items():
            yield from _value(item, f"{field}.{key}", str(key), value)
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _value(item, f"{field}.{index}", "", beside)
    elif isinstance(value, str) and value:
        is_header = field.startswith("headers.") and is_named_secret(name, value)
        is_named = is_header or is_secret_name(name)
        if is_named and is_typed_as_text(name, beside) and looks_secret(value):
            yield field, f"{_article(name)} of {len(value)} characters"
        else:
            yield from ((field, what) for what in _by_form(value, name))


_PAIRS = (
    ("name", "value", "type"),  # environments
    ("p", "to", "tot"),  # rules of a change node
    ("p", "v", "vt"),  # properties of an inject node
    ("keyValue", "valueValue", "valueType"),  # headers of a request
)


def _named_pair(item: Mapping[str, Any], field: str) -> Iterator[tuple[str, str]]:
    """Yield the secret in a name-value row: ``{"name": "API_KEY", "value": "…"}``."""
    for name_key, value_key, type_key in _PAIRS:
        name, value = item.get(name_key), item.get(value_key)
        if not isinstance(name, str) or not isinstance(value, str):
            continue
        is_text = item.get(type_key) in LITERAL_TYPES
        if is_text and is_named_secret(name, value) and looks_secret(value):
            yield f"{field}.{value_key}", f"{_article(name)} of {len(value)} characters"


def _by_form(text: str, name: str) -> Iterator[str]:
    if REDACTED in text:
        yield REDACTED
        return
    yield from (what for what, _ in secrets_by_value(text, name))
    for match in _URL.finditer(text):
        if looks_secret(match[1]):
            yield "a URL that contains a password"
    for match in _HEADER.finditer(text):
        if looks_secret(match[1]) and any(letter.isdigit() for letter in match[1]):
            yield "the value of an Authorization header"
    for match in (*_QUOTED.finditer(text), *_PARAMETER.finditer(text)):
        value = match["value"]
        if is_named_secret(match["name"], value) and looks_secret(value) and " " not in value:
            yield f"{_article(match['name'])} of {len(value)} characters"


def secrets_in_text(text: str) -> Iterator[str]:
    """Yield the parts of code or other free text that look like secrets, erring on the safe side.

    >>> list(secrets_in_text("login(password='open sesame'); get('/a?api_key=k3y5&page=2')"))
    ['open sesame', 'k3y5']
    """
    yield from secret_values(text)
    yield from secrets_by_context(text)


def secrets_by_context(text: str) -> Iterator[str]:
    """Yield the values under a secret's name, and the credentials in URLs, headers and commands."""
    values = [match[1] for form in (_URL, _HEADER, *_LOGINS) for match in form.finditer(text)]
    values += [
        match["value"]
        for form in _NAMED
        for match in form.finditer(text)
        if is_named_secret(match["name"], match["value"]) or _KEY_NAME.search(match["name"])
    ]
    yield from filter(looks_secret, values)


def conceal_in_code(entry: Mapping[str, Any]) -> None:
    """Keep the strings that an entry's code assigns to a secret's name out of logs."""
    for text in (value for value in entry.values() if isinstance(value, str)):
        for name, _, value in _QUOTED.findall(text):
            if is_named_secret(name, value) and looks_secret(value) and value not in in_code:
                in_code.append(value)


def _article(name: str) -> str:
    shown = re.sub(r"[\"'\[\]]", "", name).rpartition(".")[2]
    return f'a value for "{shown}"'
