"""Environment variables inside address fields: topics, client IDs, URLs, paths and keys.

Node-RED replaces a variable only if it is a whole field. The device's name is the one exception,
because a device group needs it inside such fields, and no Node-RED flow can have it. Fields are
recognized by their names, so that the rule holds for community nodes too.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.security.literal_secrets import (
    LITERAL_TYPES,
    is_typed_as_text,
    replace_literals,
)
from vgd_kernel.toolkit.security.redaction import REDACTED

DEVICE_NAME = "VGD_DEVICE_NAME"

LookUp = Callable[[str], Any]
"""Returns the value of a variable, or `UNDEFINED`."""

_DEVICE_REFERENCE = f"${{{DEVICE_NAME}}}"
_VARIABLE = re.compile(r"\$\{([^{}]+)\}")
_TOPIC_OR_HOST = re.compile(r"(?i)\w*(?:topic|host|hostname)|broker|server|addr")
_OTHER_ADDRESS = re.compile(
    r"(?i)client_?id|\w*(?:url|uri|endpoint|path|file|files|filename|folder|key)"
)
_PROPERTY_ROWS = {"rules": ("to", "tot"), "props": ("v", "vt")}
"""The fields whose rows set the message property ``p``, with the keys of its value and type."""


class _Address(NamedTuple):
    """A field or a message property, and the text that a node gives it."""

    name: str
    text: str
    rows_field: str = ""
    row: int = 0


def with_device_name(entry: Entry, look_up: LookUp) -> Entry:
    """Return an entry with the device's name inside its addresses.

    The result is the same object only if no address has a variable.
    """
    for address in list(_addresses_with_variables(entry)):
        name = look_up(DEVICE_NAME)
        text = address.text
        if name is not UNDEFINED:
            text = text.replace(_DEVICE_REFERENCE, to_text(name))
        entry = _with_text(entry, address, text)
    return entry


def undefined_device_names(entry: Entry) -> Iterator[str]:
    """Yield a warning for each address of a substituted entry that still has the variable."""
    for address in _addresses_with_variables(entry):
        if _DEVICE_REFERENCE in address.text:
            yield (
                f"{DEVICE_NAME} is not defined here, so {address.name} contains the literal text "
                f"{_DEVICE_REFERENCE}. Deploy the flow to a device group with each=True, or set "
                "that environment variable."
            )


def literal_variables(entry: Entry, look_up: LookUp) -> Iterator[str]:
    """Yield a warning for each topic or host of a substituted entry that has a defined variable."""
    for address in _addresses_with_variables(entry):
        if not _TOPIC_OR_HOST.fullmatch(address.name):
            continue
        names = [name for name in _VARIABLE.findall(address.text) if name != DEVICE_NAME]
        if defined := [name for name in names if look_up(name) is not UNDEFINED]:
            # a broker's URL may have a password
            text = replace_literals({"url": address.text}, None, lambda *_: REDACTED)["url"]
            yield (
                f"${{{defined[0]}}} is not replaced, because it is only a part of {address.name}. "
                f'Give the tab a variable of the type "env" with the value "{text}", and '
                f"write only ${{ITS_NAME}} as {address.name}."
            )


def _addresses_with_variables(entry: Entry) -> Iterator[_Address]:
    for name, value in entry.items():
        if _is_address_with_variable(name, value) and is_typed_as_text(name, entry):
            yield _Address(name, value)
        elif name in _PROPERTY_ROWS and isinstance(value, list):
            yield from _property_addresses(name, value)


def _property_addresses(rows_field: str, rows: list[Any]) -> Iterator[_Address]:
    value_key, type_key = _PROPERTY_ROWS[rows_field]
    for position, row in enumerate(rows):
        if not isinstance(row, dict) or row.get(type_key) not in LITERAL_TYPES:
            continue
        if _is_address_with_variable(str(row.get("p")), row.get(value_key)):
            yield _Address(row["p"], row[value_key], rows_field, position)


def _is_address_with_variable(name: str, value: Any) -> bool:
    if not isinstance(value, str) or "${" not in value:
        return False
    return bool(_TOPIC_OR_HOST.fullmatch(name) or _OTHER_ADDRESS.fullmatch(name))


def _with_text(entry: Entry, address: _Address, text: str) -> Entry:
    if not address.rows_field:
        return entry | {address.name: text}
    value_key, _ = _PROPERTY_ROWS[address.rows_field]
    rows = list(entry[address.rows_field])
    rows[address.row] = rows[address.row] | {value_key: text}
    return entry | {address.rows_field: rows}
