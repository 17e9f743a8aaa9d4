"""Stores the credentials that packages change at run time, such as OAuth refresh tokens.

``vgd serve`` writes them to its credentials file (`CredentialsFile`). Other runs get credentials
from something that cannot change, such as a revision. There, a renewal is kept in the machine's
secret store, and applies for as long as the node is deployed with the same original credentials.
A copy in the node's state, encrypted with those originals, follows a replica to another machine.
"""

import hashlib
import json
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Protocol

from vgd_kernel.model.catalog.community import RunView
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import entry_name, installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.cipher import decrypt, encrypt
from vgd_kernel.toolkit.security.redaction import conceal

Values = dict[str, Any]

MIN_TOKEN_LENGTH = 16
"""A shorter credential could be guessed, so it does not encrypt a copy in the node's state."""

_PLACE, _FIELD = "renewed:", "credentials"
_STATE_KEY = "renewed_credentials"


class CredentialsFile(Protocol):
    """The service of a run whose credentials come from a file that it may write."""

    def renew(self, id: str, values: Values, *, is_running: bool) -> bool:
        """Store the credentials of a node; False if the file does not supply them."""

    def credentials_of(self, id: str) -> Values:
        """Return the credentials that a node has now."""


class Renewals:
    """The renewed credentials of one run; the other end is ``scripts/credentials.js``."""

    def __init__(self, view: RunView, secrets_folder: Path) -> None:
        self._view = view
        self._store = SecretStore(secrets_folder, installed())
        self._deployed: dict[str, Values] = {}
        self._current: dict[str, Values] = {}
        self._undeployed: dict[str, Values] = {}
        self._in_file: set[str] = set()
        self._file: CredentialsFile | None = None

    def handlers(self) -> Mapping[str, Callable[..., Any]]:
        return {
            "credentials.current": lambda text: json.dumps(self.current(json.loads(text))),
            "credentials.renew": lambda id, text: self.renew(id, json.loads(text)),
        }

    def current(self, deployed: dict[str, Values]) -> dict[str, Values]:
        """Return the credentials of a deployment by node id, with what has been renewed."""
        if ctx := next(filter(None, map(self._view.context, deployed)), None):
            with suppress(PlatformError, KeyError):
                self._file = ctx.service(CredentialsFile)  # type: ignore[type-abstract]  # by protocol
        try:
            stored = self._store.export() or {}
        except PlatformError as error:
            self._view.log("error", f"Renewed credentials could not be read. {error}")
            stored = {}
        before, self._deployed = self._deployed, deployed
        for id, values in deployed.items():
            if self._file is not None and id in self._in_file:
                self._current[id] = self._file.credentials_of(id)
            elif id in self._undeployed:  # a login from the node's form, before its first deploy
                self.renew(id, self._undeployed.pop(id) | values)
            elif before.get(id) != values:
                self._current[id] = self._newest(id, stored)
        return {id: self._current[id] for id in deployed}

    def renew(self, id: str, values: Values) -> None:
        if not isinstance(values, dict) or self._current.get(id) == values:
            return
        is_running = id in self._deployed
        if self._file is not None and self._file.renew(id, values, is_running=is_running):
            self._in_file.add(id)
        elif is_running:
            self._in_file.discard(id)
            self._save(id, {"time_s": time.time(), "values": values})
        else:
            self._undeployed[id] = values
            return
        self._current[id] = self._concealed(id, values)

    def _save(self, id: str, renewal: Values) -> None:
        ctx = self._view.context(id)
        if ctx is not None and self._has_token(id):
            ctx.state[_STATE_KEY] = encrypt(self._key(id), renewal)
        try:
            with self._store.locked():
                stored = self._store.export() or {}
                renewals = _renewals(id, stored) | {self._digest(id): renewal}
                self._store.replace(stored | {_PLACE + id: {_FIELD: json.dumps(renewals)}})
        except PlatformError as error:
            name = entry_name(entry) if (entry := self._view.entries().get(id)) else id
            self._view.log("error", f'The new credentials of node "{name}" were not saved. {error}')

    def _newest(self, id: str, stored: Mapping[str, Mapping[str, str]]) -> Values:
        copies = [_renewals(id, stored).get(self._digest(id))]
        ctx = self._view.context(id) if self._has_token(id) else None
        if ctx is not None and _STATE_KEY in ctx.state:
            copies.append(decrypt(self._key(id), ctx.state[_STATE_KEY]))
        newest = max(filter(None, copies), key=lambda copy: copy["time_s"], default=None)
        return self._deployed[id] if newest is None else self._concealed(id, newest["values"])

    def _concealed(self, id: str, values: Values) -> Values:
        for name, value in values.items():
            if _is_token(value) and value != self._deployed.get(id, {}).get(name):
                conceal(value)
        return values

    def _has_token(self, id: str) -> bool:
        return any(map(_is_token, self._deployed[id].values()))

    def _key(self, id: str) -> str:
        """Return a login's key: the node ID and its deployed credentials, or else its folder."""
        origin = self._deployed[id] or str(self._view.folder().path.absolute())
        return json.dumps([id, origin], sort_keys=True)

    def _digest(self, id: str) -> str:
        return hashlib.blake2s(self._key(id).encode()).hexdigest()


def _is_token(value: object) -> bool:
    """Return whether a credential looks generated, unlike an address or a variable's name."""
    if not isinstance(value, str) or len(value) < MIN_TOKEN_LENGTH:
        return False
    return not any(mark in value for mark in ("@", "://", "${", "$("))


def _renewals(id: str, stored: Mapping[str, Mapping[str, str]]) -> Values:
    """Return the stored renewals of a node, by the digest of the credentials that they replace."""
    try:
        return dict(json.loads(stored[_PLACE + id][_FIELD]))
    except LookupError, ValueError, TypeError:
        return {}
