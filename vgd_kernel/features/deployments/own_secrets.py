"""Sends a server the secrets that were moved from a flow file into the local secret store."""

import contextlib
from http import HTTPStatus
from pathlib import Path

from vgd_kernel.model.errors import ServerError, VgdError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import installed
from vgd_kernel.services.base_client import BaseClient
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import (
    EXACT,
    VALUE,
    has_moved_mark,
    has_moved_secrets,
    place_of,
)
from vgd_kernel.services.secrets.secret_store import flow_in
from vgd_kernel.settings import read_settings, secrets_folder
from vgd_kernel.toolkit.security.literal_secrets import (
    references_in,
    replace_literals,
    replace_references,
    with_values,
)
from vgd_kernel.toolkit.security.redaction import REDACTED


def with_own_secrets(server: BaseClient, entries: list[Entry]) -> list[Entry]:
    """Return a flow with those of its former literal secrets that a server lacks.

    The server moves them into its own store. One that it would not recognize, as in code, remains
    a reference and is stored there under its name. Secrets that were typed into a form stay here.
    """
    if not (moved := [entry for entry in entries if has_moved_secrets(entry)]):
        return entries
    store = _own_store()
    lacking = set(store.used_by(moved))
    with contextlib.suppress(VgdError):  # a guest may not list them
        lacking -= {each["node"] for each in server.secrets()} if lacking else set()
    values = {name: store.get(name) for name in lacking.intersection(references_in(moved))}
    entries = [
        store.inline_credentials(e) if has_moved_mark(e) and place_of(e) in lacking else e
        for e in entries
    ]
    exact = [place for place, own in store.used_by(moved).items() if EXACT in own]
    inlined = {}
    for name, value in values.items():
        if value is None:
            continue
        if all(_is_moved_again(entry, {name: value}, exact) for entry in moved):
            inlined[name] = value
        else:
            _store_if_allowed(server, name, {VALUE: value, EXACT: "1" if name in exact else ""})
    return [with_values(e, installed().get(e["type"]), inlined.get, exact) for e in entries]


def _is_moved_again(entry: Entry, values: dict[str, str], exact: list[str]) -> bool:
    """Return whether a server would move all of these values out of an entry that has them."""
    kind = installed().get(entry["type"])

    def masked(fields: Entry) -> object:
        without_literals = replace_literals(fields, kind, lambda *_: REDACTED)
        return replace_references(without_literals, lambda _: REDACTED)

    return masked(with_values(entry, kind, values.get, exact)) == masked(entry)


def _store_if_allowed(server: BaseClient, name: str, values: dict[str, str]) -> None:
    """Store a secret unless the server has it. For a guest, the server reports it as missing."""
    try:
        if name not in {each["node"] for each in server.secrets()}:
            server.set_secrets(name, values)
    except ServerError as error:
        if error.status != HTTPStatus.FORBIDDEN:
            raise


def send_own_secrets(server: BaseClient, file: Path) -> None:
    """Store the former literal secrets of a flow file on a server that runs the file in place.

    Secrets that the server already has are not replaced, and those typed into a form stay here.
    """
    try:
        entries = flow_in(file.read_bytes(), file)
    except OSError:  # the server reports a file that it cannot read
        return
    moved = {*references_in(entries), *map(place_of, filter(has_moved_mark, entries))}
    own = _own_store().used_by(entries) if moved else {}
    if available := own.keys() & moved:
        for place in sorted(available - {each["node"] for each in server.secrets()}):
            server.set_secrets(place, {EXACT: ""} | own[place])


def _own_store() -> SecretStore:
    return SecretStore(secrets_folder(read_settings(Path.cwd())), installed())
