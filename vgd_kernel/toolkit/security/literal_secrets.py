"""Finds and replaces the literal secrets in a flow entry, and resolves secret references.

A literal secret is a credential, the value of a ``cred`` environment variable, a field, header,
variable or message property that is named like a password, a value that is a well-known token, or
the password, key or token in a field that holds a URL. Code and other free text is never changed;
`checks.secrets` warns about that.

``${secret:NAME}`` refers to a value in the secret store. It may be part of a string, as in
``mqtt://ada:${secret:broker-0a1b}@plant``.
"""

import json
import operator
import re
from collections.abc import Callable, Container, Mapping
from functools import partial
from typing import Any
from urllib.parse import quote as percent_encode
from urllib.parse import unquote

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.node import DOCUMENT_FIELDS, Node
from vgd_kernel.toolkit.security.credentials import URL_WITH_REFERENCE, NodeWithCredentials
from vgd_kernel.toolkit.security.recognition import TOKEN, is_named_secret
from vgd_kernel.toolkit.security.recognition import is_secret_name as is_secret_name
from vgd_kernel.toolkit.security.redaction import (
    PATH_CHARACTERS,
    REDACTED,
    WHOLE_REFERENCE,
    conceal,
)

UNCHANGED = "__PWRD__"
"""The placeholder that Node-RED's editor sends for a password that it does not know."""

SHORTEST = 4
"""The minimum length of a value that counts as a secret because of its field's name."""

Replace = Callable[[str, str], str]
"""Takes the name of a field and its secret, and returns what replaces the secret."""

_REFERENCE = re.compile(r"\$\{secret:([\w.-]+)\}")
_PYTHON = r"""#.*|\w+\b(?!['"])|(?P<prefix>\w*)(?P<quote>'{3}|"{3}|'|")(?:\\[\s\S]|[^\\])*?\2"""
_SCRIPT = (  # comments and regular expressions may contain quotes
    r"//.*|/\*[\s\S]*?\*/|[(,=:]\s*/(?![/*])(?:\\.|[^/\\\n])+/|"
    r"(?P<prefix>)(?P<quote>(`)|['\"])(?:\\[\s\S]|(?(3)[^\\]|[^\\\n]))*?\2"
)
_TOKENS = dict.fromkeys(("javascript", "typescript", "json", "jsonata"), _SCRIPT)
_TOKENS |= {"python": _PYTHON, "sql": r"""--.*|/\*[\s\S]*?\*/|(?P<quote>['"])[\s\S]*?\1"""}
_JSON_START = re.compile(r'\s*[\[{][\s\[{]*"')
_VERBATIM = "{{=\1 \2=}}%s\1={{ }}=\2"  # Mustache has no escapes, so change its delimiters
_URL_VALUE = re.compile(r"""(?:\?|[^\s&]&)[\w.%\[\]-]+=[^\s&"'`]*\0|://[^\s/:]*:[^\s/@]*\0\w*@""")
_URL_PATH = re.compile(r"""://[^\s/"'`]+/[^\s"'`]*\0""")
_NAMED_VARIABLE = re.compile(r"\$\{([^{}:]+)\}")
_PLACEHOLDER = re.compile(
    r"\[secret\]|\$\{|\$\(|\{\{|<[^>]*>|\*{3}|^x+$|\.\.\.|…|your[\s_-]|change[\s_-]?me|placeholder|"
    r"^example(?:[\s_-]?(?:password|secret|token|api|key))*$|"
    r"^(?:password|passwd|secret|token|api[_-]?key|apikey|test|none|null|true|false|undefined|user|"
    r"basic|bearer|digest|str|msg|flow|global|env|cred|payload)$|^msg\.|^env\.|process\.env",
    re.IGNORECASE,
)
_TEMPLATE = re.compile(r"\[secret\]|\$\{|\{\{")
_URL = re.compile(r"\s*(?:[a-z][\w+.-]*:)+//[^\n]*\s*", re.IGNORECASE)
_USER_INFO = re.compile(r"(//(?:\$\{[^}]*\}|(?!\$\{)[^\s/:])*:)(?!\d+[?#])([^/]+)(?=@)")
_PARAMETER = re.compile(r"([?&;]([\w.-]+)=)([^&;#\s]+)")
_SCHEME = re.compile(r"(?:(?:Bearer|Basic|Token)\s+)?", re.IGNORECASE)
_NAMED_VALUES = frozenset({"headers", "variables"})
_COOKIE = re.compile(r"(?:headers\W+)?cookie\W*", re.IGNORECASE)
_SIGNATURE = re.compile(r"sig|(?:x-\w+-)?signature", re.IGNORECASE)
_SHORTEST_KEY = 20
"""A shorter value of a URL's parameter ``key`` is more likely the key of a record."""

_ROWS = {
    "env": ("name", "value", "type"),
    "rules": ("p", "to", "tot"),
    "props": ("p", "v", "vt"),
    "parameters": ("p", "v", "vt"),
}
"""Fields whose rows set a variable or property, with the keys of its name, value and type."""

LITERAL_TYPES = ("str", "other", "", None)
"""Types of a typed input whose value is the text itself."""


def looks_secret(text: str) -> bool:
    """Return whether a value under such a name is neither a sample nor a placeholder."""
    return len(text) >= SHORTEST and not _PLACEHOLDER.search(text)


def is_typed_as_text(name: str, fields: Mapping[str, Any]) -> bool:
    """Return whether a field is the text itself, not the name of a property or variable."""
    kinds = (fields.get(f"{name}Type"), fields.get(f"{name}type"), fields.get(f"{name}T"))
    return all(kind in LITERAL_TYPES for kind in kinds)


def is_literal(value: Any) -> bool:
    """Return whether the value of a credential is the secret itself, not a reference or a blank."""
    if isinstance(value, str):
        return value not in ("", UNCHANGED, REDACTED) and not is_reference(value)
    return isinstance(value, int | float) and not isinstance(value, bool)


def is_reference(text: str) -> bool:
    """Return whether a credential only says where its secret is, and so may stay in a file.

    >>> is_reference("postgresql://etl:${secret:warehouse}@db/sales")
    True
    >>> is_reference("postgresql://etl:${DB_PASSWORD}@db/sales?sslpassword=tiger-42")
    False
    """
    if WHOLE_REFERENCE.fullmatch(text):
        return True
    if not URL_WITH_REFERENCE.fullmatch(text):
        return False
    return _in_url("", text, lambda *_: REDACTED) == text


def with_url_variables(url: str, look_up: Callable[[str], str | None]) -> str:
    """Return a URL with the values of its ``${NAME}``; those for which None is returned stay.

    Any other text is returned unchanged.

    >>> with_url_variables("mysql://ada:${PASSWORD}@${HOST}/shop", {"PASSWORD": "p@ss"}.get)
    'mysql://ada:p%40ss@${HOST}/shop'
    """
    if not _URL.fullmatch(url):
        return url
    user_info = _USER_INFO.search(url)

    def filled(variable: re.Match[str]) -> str:
        value = look_up(variable[1])
        if value is None:
            return variable[0]
        if user_info and user_info.start(2) <= variable.start() < user_info.end(2):
            conceal(value)
            return percent_encode(value, safe="")
        return value

    return _NAMED_VARIABLE.sub(filled, url)


def password_fields(kind: type[Node] | None) -> list[str]:
    known = kind.credential_fields if kind and issubclass(kind, NodeWithCredentials) else {}
    return [name for name, shape in known.items() if shape == "password"]


def replace_literals(entry: Entry, kind: type[Node] | None, replace: Replace) -> Entry:
    """Return an entry, or some of its fields, with its literal secrets replaced.

    Args:
        entry: Not changed; it is returned itself if it has no literal secret.
        kind: Its node type, if that is known.

    >>> replace_literals({"url": "ws://ada:pw@plant/?token=a1b2"}, None, lambda *_: "***")
    {'url': 'ws://ada:***@plant/?token=***'}
    """
    passwords, changes = password_fields(kind), {}
    for key, value in entry.items():
        if key in DOCUMENT_FIELDS:
            continue
        if key == "credentials" or key in passwords:
            new = _in_credentials(key, value, replace)
        elif isinstance(value, str) and is_secret_name(key) and is_typed_as_text(key, entry):
            new = _in_named_value(key, value, replace)
        else:
            new = _in_field(key, value, replace)
        if new is not value:
            changes[key] = new
    return entry | changes if changes else entry


def literals_in(entry: Entry, kind: type[Node] | None) -> list[str]:
    """Return the secrets that `replace_literals` replaces."""
    literals: list[str] = []

    def note(_: str, secret: str) -> str:
        literals.append(secret)
        return secret

    replace_literals(entry, kind, note)
    return literals


def conceal_literals(entry: Mapping[str, Any]) -> None:
    """Keep the secrets in an entry's fields out of logs; a node conceals its own credentials."""
    for secret in literals_in({**entry, "credentials": None}, None):
        conceal(secret)


def reference_to(name: str) -> str:
    return f"${{secret:{name}}}"


def references_in(value: Any) -> list[str]:
    """Return the names of the stored secrets that a JSON value refers to."""
    return _REFERENCE.findall(repr(value))


def replace_references(value: Any, look_up: Callable[[str], str | None]) -> Any:
    """Return a JSON value with its references replaced; those for which None is returned stay."""
    if isinstance(value, str):
        return _REFERENCE.sub(lambda match: look_up(match[1]) or match[0], value)
    return _map(value, lambda _, item: replace_references(item, look_up))


def with_values(
    entry: Entry, kind: type[Node] | None, look_up: Callable[[str], Any], exact: Container[str] = ()
) -> Entry:
    """Like `replace_references`, but escape the values in the string literals of code fields.

    Those named in ``exact`` are also escaped in URLs, SQL, templates and typed JSON. The others
    were cut out of such text, so they are put back as they were written.
    """
    languages = _field_languages(entry, kind) if kind else {}

    def written(row: Any, key: str, match: re.Match[str]) -> str:
        if not (value := look_up(match[1])):
            return match[0]
        language = languages.get(key, "") if row is entry else ""
        if match[1] not in exact:
            return _in_literal(match, value, language) if language != "sql" else str(value)
        types = [row.get(k) for k in (f"{key}Type", f"{key}t", "type", "output") if key]
        is_json = "json" in types or _JSON_START.match(match.string)
        if "jsonata" in types:
            data = "jsonata"
        elif is_json:
            data = "json"
        else:
            data = ""
        text = _in_literal(match, _for_url(match, value), language if language in _TOKENS else data)
        is_template = language == "mustache" and row.get("syntax") != "plain"
        return _VERBATIM % text if is_template and "{" in text else text

    def fill(row: Any, key: str, value: Any) -> Any:
        if isinstance(value, str):
            return _REFERENCE.sub(partial(written, row, key), value)
        return _map(value, partial(fill, value))

    return dict(fill(None, "", entry))


def _for_url(reference: re.Match[str], value: str) -> str:
    """Percent-encode a value if its reference is in a URL, and it is not already encoded."""
    text = reference.string
    marked = _REFERENCE.sub("_", f"{text[: reference.start()]}\0{text[reference.end() :]}")
    if _URL_VALUE.search(marked):
        is_encoded = percent_encode(unquote(value), safe="").lower() == value.lower()
        return value if is_encoded else percent_encode(value, safe="")
    return percent_encode(value, safe=PATH_CHARACTERS) if _URL_PATH.search(marked) else value


def _field_languages(entry: Entry, kind: type[Node]) -> dict[str, str]:
    """Return the language of each field of a node, which is empty unless it holds code."""
    languages = {}
    for key, field in kind.model_fields.items():
        extra: Any = field.json_schema_extra
        language = extra.get("x-vgd", {}).get("language", "") if isinstance(extra, dict) else ""
        language = str(entry.get(language[1:]) or "javascript") if language[:1] == "=" else language
        languages[field.alias or key] = language
    return languages


def _in_literal(reference: re.Match[str], value: str, language: str) -> str:
    if language not in _TOKENS:
        return value
    for token in re.finditer(_TOKENS[language], reference.string):
        if (quote := token["quote"]) and token.start() < reference.start() < token.end():
            if language == "sql":
                return value.replace(quote, quote * 2)
            text = _escaped(token["prefix"], quote, value)
            return text.replace("\\'", "\\u0027") if (language, quote) == ("jsonata", "'") else text
    return value


def _escaped(prefix: str, quote: str, value: str) -> str:
    special = rf"[\\{quote[0]}]"
    if quote == "`":
        special += r"|\$(?=\{)"  # it would start a placeholder of a template literal
    text = re.sub(special, r"\\\g<0>", value)
    text = re.sub(r"[\0-\x1f]" if quote in "'\"" else r"\r", lambda m: json.dumps(m[0])[1:-1], text)
    if "r" in prefix.lower() and text != value:  # a raw string has no escapes, so interrupt it
        text = f"{quote} {re.sub('[rR]', '', prefix)}{quote}{text}{quote} {prefix}{quote}"
    return re.sub("[{}]", r"\g<0>\g<0>", text) if "f" in prefix.lower() else text


def _in_credentials(name: str, value: Any, replace: Replace) -> Any:
    if is_literal(value):
        return replace(name, str(value))
    return _map(value, lambda key, item: _in_credentials(key or name, item, replace))


def _in_field(field: str, value: Any, replace: Replace) -> Any:
    if isinstance(value, str):
        if TOKEN.fullmatch(token := _SCHEME.sub("", value, count=1).strip()):
            return value.replace(token, replace(field, token))
        return _in_url(field, value, replace) if "://" in value else value
    if not value or not isinstance(value, dict | list):
        return value
    row = value if isinstance(value, dict) else {}

    def in_item(key: str, item: Any) -> Any:
        if key == "value" and field == "env" and row.get("type") == "cred":
            return _in_credentials(str(row.get("name")), item, replace)
        if field == "params" and isinstance(item, str) and _is_secret_parameter(key, item):
            return replace(key, item)
        name = ""
        if field in _NAMED_VALUES:
            name = _header_name(row) if key == "valueValue" else key
        elif field in _ROWS and key == _ROWS[field][1]:
            name = _row_name(field, row)
        if isinstance(item, str) and (is_named_secret(name, item) or _COOKIE.fullmatch(name)):
            return _in_named_value(name, item, replace)
        return _in_field(field, item, replace)

    return _map(value, in_item)


def _row_name(field: str, row: Mapping[str, Any]) -> str:
    """Return the name of what a row sets; empty if it does not set it to a literal string."""
    name, _, type = _ROWS[field]
    sets_text = row.get(type) in LITERAL_TYPES and row.get("t", "set") == "set"
    return str(row.get(name)) if sets_text else ""


def _header_name(row: Mapping[str, Any]) -> str:
    """Return the name in a row of Node-RED's headers; empty if its value is not literal."""
    if row.get("valueType") not in LITERAL_TYPES:
        return ""
    return str(row.get("keyValue" if row.get("keyType") in LITERAL_TYPES else "keyType"))


def _in_named_value(name: str, text: str, replace: Replace) -> str:
    secret = _SCHEME.sub("", text, count=1)
    if not looks_secret(secret):
        return _in_url(name, text, replace)
    return text.removesuffix(secret) + replace(name, secret)


def _is_secret_parameter(name: str, value: str) -> bool:
    """Return whether a query parameter holds a secret."""
    is_key = name.lower() == "key" and len(value) >= _SHORTEST_KEY
    is_named = is_key or is_named_secret(name, value) or _SIGNATURE.fullmatch(name)
    return bool(is_named) and looks_secret(value)


def _in_url(field: str, text: str, replace: Replace) -> str:
    if not _URL.fullmatch(text):
        return text

    def password(match: re.Match[str]) -> str:
        return match[0] if _TEMPLATE.search(match[2]) else match[1] + replace(field, match[2])

    def parameter(match: re.Match[str]) -> str:
        name, value = match[2], match[3]
        return match[1] + replace(name, value) if _is_secret_parameter(name, value) else match[0]

    replaced = _PARAMETER.sub(parameter, _USER_INFO.sub(password, text))
    replaced = TOKEN.sub(lambda match: replace(field, match[0]), replaced)
    return text if replaced == text else replaced


def _map(value: Any, change: Callable[[str, Any], Any]) -> Any:
    """Return a dictionary or list with its items changed; the same object if none of them is."""
    if isinstance(value, dict):
        items = {key: change(str(key), item) for key, item in value.items()}
        return value if all(map(operator.is_, items.values(), value.values())) else items
    if isinstance(value, list):
        changed = [change("", item) for item in value]
        return value if all(map(operator.is_, changed, value)) else changed
    return value
