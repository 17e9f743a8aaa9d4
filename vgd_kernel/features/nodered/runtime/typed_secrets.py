"""Moves plaintext secrets from flow entries into their nodes' Node-RED credentials. No I/O.

This applies only to secrets for which Node-RED defines a credential.
"""

import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import unquote

from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.type_names import NODE_RED_CORE, RESERVED
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.security.literal_secrets import is_literal, references_in

_NODE_REDS = NODE_RED_CORE | (RESERVED - {"job", "notebook", "python", "wire out"})
_LOGIN = re.compile(r"(https?://)([^/?#:{\s]+):([^/?#{\s]+)@(.+)", re.IGNORECASE)


def as_credentials(entry: Entry, before: Entry, stored: Mapping[str, Any]) -> Entry:
    """Return an entry with the secrets that Node-RED has credentials for moved into those.

    Args:
        entry: As it is deployed; not changed.
        before: As it was deployed last; empty if it is new.
        stored: Its present credentials.
    """
    submitted = entry.get("credentials") or {}
    if not isinstance(submitted, dict):
        return entry
    if (
        entry["type"] == "http request"
        and not entry.get("authType")
        and not any(submitted.values())
    ):
        return _with_login(entry, had_login=before.get("authType") == "basic", stored=stored)
    variables = entry.get("env")
    if not isinstance(variables, list) or not any(map(_is_typed, variables)):
        return entry
    typed = {each["name"]: each["value"] for each in variables if _is_typed(each)}
    if entry["type"] == "global-config":
        credentials = {"map": {**stored.get("map", {}), **typed, **(submitted.get("map") or {})}}
    elif entry["type"] in ("tab", "group") or entry["type"].startswith("subflow"):
        credentials = {**stored, **typed, **submitted}
    else:
        return entry
    env = [{**each, "value": ""} if _is_typed(each) else each for each in variables]
    return {**entry, "env": env, "credentials": credentials}


def runs_on_node_red(entry: Entry, registry: Registry) -> bool:
    """Return whether Node-RED may have an entry's type; it cannot resolve references to secrets."""
    kind = registry.get(entry["type"])
    return kind is None or issubclass(kind, Guest) or entry["type"] in _NODE_REDS


def _with_login(entry: Entry, *, had_login: bool, stored: Mapping[str, Any]) -> Entry:
    match = _LOGIN.fullmatch(str(entry.get("url")))
    if match and (had_login or not stored):  # other stored credentials override the URL's
        login = {"user": unquote(match[2]), "password": unquote(match[3])}
        return {**entry, "url": match[1] + match[4], "authType": "basic", "credentials": login}
    # A login that has been removed from the URL must no longer be sent.
    return {**entry, "credentials": {"user": "", "password": ""}} if had_login else entry


def _is_typed(variable: Any) -> bool:
    if not isinstance(variable, dict) or variable.get("type") != "cred":
        return False
    value = variable.get("value")
    return isinstance(variable.get("name"), str) and is_literal(value) and not references_in(value)
