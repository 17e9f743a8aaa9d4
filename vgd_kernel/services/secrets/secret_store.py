"""Secrets by node id, encrypted in one file of the user.

An entry that has secrets holds only their names, under ``vgd.secrets``. They are put into a copy of
the entry when a run starts, and nobody gets them back otherwise. The file is encrypted as
Node-RED's credentials are (`cipher`), with a key that is made once and readable by the user alone:
that keeps secrets out of backups and searches of the flows' folders, not from who can read the
user's whole home. Kernels and the server of a user share the file; writers take turns by a lock.

Ids are unique in a flow, not among flows: code gives the nodes of two notebooks the same ones. So
the secrets that a flow file of a notebook is written without are kept by file and id, and their
entry names them by ``vgd.secretsOf``.

The secrets of a deleted node stay: undo, a revision, a copy of the flow file or a deployment may
bring the node back or run it, and nobody can know of all of them. Who wants one gone removes it in
the form of the node, or by ``vgd secret rm``.
"""

from __future__ import annotations

import contextlib
import hashlib
import secrets
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import PlatformError, Problem
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.secretless import secrets_of, without_secrets
from vgd_kernel.services.json_text import read_json, write_json
from vgd_kernel.services.secrets.cipher import decrypt, encrypt
from vgd_kernel.services.secrets.credentials import CredentialSet
from vgd_kernel.services.secrets.external import ExternalSecrets
from vgd_kernel.system.files import locked, write_private

_FILE = "secrets.json"
_KEY = "secrets.key"
_LOCK = "secrets.lock"


class SecretStore:
    """Keeps the secrets of one user."""

    def __init__(
        self, folder: Path, registry: Registry, external: ExternalSecrets | None = None
    ) -> None:
        """Prepare.

        Args:
            folder: It is made when something is kept.
            registry: Knows the types.
            external: Fetches the secrets that are references; without it they stay such.
        """
        self._external = external
        self.folder = folder
        self._registry = registry

    def names(self) -> dict[str, list[str]]:
        """Return the names of the secrets of each node.

        Raises:
            PlatformError: They cannot be read.
        """
        return {node: sorted(values) for node, values in sorted(self._read().items())}

    def set(self, node: str, values: Mapping[str, str] | None) -> None:
        """Keep secrets of a node; those that are not named stay, an empty text removes one.

        Args:
            node: Its id.
            values: By name; None removes all.

        Raises:
            PlatformError: They cannot be read or written; nothing was changed.
        """
        with self.locked():
            kept = self._read()
            before = kept.pop(node, {})
            changed = {} if values is None else {**before, **values}
            if found := {name: text for name, text in changed.items() if text != ""}:
                kept[node] = found
            if found != before:
                self._write(kept)

    def copy(self, nodes: Mapping[str, str]) -> dict[str, list[str]]:
        """Give nodes the secrets of those that they are copies of.

        Args:
            nodes: Id of the copy to id of the original; they may be the same.

        Returns:
            The names of the secrets that each copy has now.

        Raises:
            PlatformError: They cannot be read or written; nothing was changed.
        """
        with self.locked():
            kept = self._read()
            copied = {copy: kept.get(node, {}) for copy, node in nodes.items()}
            after = kept | {copy: values for copy, values in copied.items() if values}
            if after != kept:
                self._write(after)
        return {copy: sorted(values) for copy, values in copied.items()}

    def give(self, entries: Iterable[Entry]) -> list[Entry]:
        """Return entries with the secrets that they are marked to have, as a run takes them.

        Raises:
            PlatformError: The secrets cannot be read, or one that lies elsewhere cannot be had.
        """
        with_own = self._with_own(entries)
        return with_own if self._external is None else self._external.resolve(with_own)

    def _with_own(self, entries: Iterable[Entry]) -> list[Entry]:
        given = list(entries)
        if not any(_marked(entry) for entry in given):
            return given
        kept = self._read()
        values = {
            entry["id"]: _shaped(entry, kept[_place(entry)])
            for entry in given
            if _marked(entry) and _place(entry) in kept
        }
        return CredentialSet(self._registry, values).give(_with_rows(entry) for entry in given)

    def take_out(self, entries: Iterable[Entry], file: Path) -> list[Entry]:
        """Return entries as a flow file may hold them; their secrets are kept here.

        Args:
            entries: As a run takes them, not changed.
            file: The flow file that is written.

        Raises:
            PlatformError: The secrets cannot be read or written; nothing was changed.
        """
        digest = hashlib.sha256(str(file.resolve()).encode("utf-8", "surrogateescape"))
        taken = []
        for entry in entries:
            plain = without_secrets(entry, self._registry)
            # what was typed in a form goes before what code says, as in a run
            if (secrets := secrets_of(entry)) and not _marked(entry):
                place = f"{entry['id']}@{digest.hexdigest()[:12]}"
                self.set(place, None)
                self.set(place, secrets)
                own = entry.get("vgd")
                own = own if isinstance(own, Mapping) else {}
                plain["vgd"] = {**own, "secrets": sorted(secrets), "secretsOf": place}
                if isinstance(env := entry.get("env"), list):
                    plain["env"] = [_without_value(row) for row in env]
            taken.append(plain)
        return taken

    def missing(self, entries: Iterable[Mapping[str, Any]]) -> list[Problem]:
        """Return a finding for each entry that is marked to have a secret which is not here.

        Raises:
            PlatformError: The secrets cannot be read.
        """
        marked = [entry for entry in entries if _marked(entry)]
        kept = self._read() if marked else {}
        return [
            _missing(entry, names)
            for entry in marked
            if (names := [n for n in _marked(entry) if n not in kept.get(_place(entry), {})])
        ]

    def export(self) -> dict[str, dict[str, str]] | None:
        """Return all secrets, for the other servers; None when there is no file. Hold `locked`."""
        return self._read() if all((self.folder / n).exists() for n in (_FILE, _KEY)) else None

    def replace(self, values: Mapping[str, Mapping[str, str]]) -> None:
        """Keep these secrets in place of all. Hold `locked`."""
        self._write(values)

    def _read(self) -> dict[str, dict[str, str]]:
        path = self.folder / _FILE
        try:
            data = read_json(path.read_bytes(), str(path))
            key = (self.folder / _KEY).read_text("ascii")
        except FileNotFoundError:
            return {}
        except OSError as error:
            raise PlatformError(
                f"{self.folder} cannot be read: {error.strerror}; expected files that this user "
                "can read. Correct their owner or mode."
            ) from None
        found = decrypt(key, data) if isinstance(data, dict) and "$" in data else None
        if found is None:
            raise PlatformError(
                f"{path} cannot be decrypted with {_KEY} beside it; expected the two files of one "
                "time. Put them back together, or move both away and enter the secrets again."
            )
        return found

    def _write(self, values: Mapping[str, Any]) -> None:
        try:
            key = self.folder / _KEY
            if not key.exists():
                write_private(key, secrets.token_hex(32).encode())
            text = write_json(encrypt(key.read_text("ascii"), values))
            write_private((self.folder / _FILE).resolve(), text)
        except OSError as error:
            raise PlatformError(
                f"{self.folder} cannot be written: {error.strerror}; expected a folder with free "
                "space that this user can write to. Nothing was changed."
            ) from None

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Keep other writers out while the block runs."""
        with contextlib.ExitStack() as held:
            try:
                held.enter_context(locked(self.folder / _LOCK))
            except OSError as error:
                raise PlatformError(
                    f"{self.folder} cannot be made: {error.strerror}; expected a place that this "
                    "user can write to. Set VGD_STATE_DIR to one."
                ) from None
            yield


def _marked(entry: Mapping[str, Any]) -> list[str]:
    own = entry.get("vgd")
    names = own.get("secrets") if isinstance(own, Mapping) else None
    return [str(name) for name in names] if isinstance(names, list) else []


def _place(entry: Mapping[str, Any]) -> str:
    """Return under what the secrets of an entry are kept."""
    return str(entry["vgd"].get("secretsOf") or entry["id"])


def _without_value(row: Any) -> Any:
    return {**row, "value": ""} if isinstance(row, Mapping) and row.get("type") == "cred" else row


def _missing(entry: Mapping[str, Any], names: Iterable[str]) -> Problem:
    listed = ", ".join(f'"{name}"' for name in names)
    return Problem(
        severity="error",
        node=str(entry["id"]),
        type=str(entry["type"]),
        field="",
        seen=f"no value here for {listed}",
        expected="the secret, which flow files and notebooks do not contain",
        action=f"Enter it in the node's form, or with vgd secret set {_place(entry)} NAME.",
        code="secret",
        name=str(entry.get("name") or ""),
    )


def _shaped(entry: Entry, values: Mapping[str, str]) -> dict[str, Any]:
    """Return the secrets of an entry that it is marked to have, in Node-RED's shape."""
    found = {name: values[name] for name in _marked(entry) if name in values}
    return {"map": found} if entry["type"] == "global-config" else found


def _with_rows(entry: Entry) -> Entry:
    """Return a node of a subflow with a row in its environment for each of its secrets."""
    if not entry["type"].startswith("subflow:"):
        return entry
    env = entry.get("env")
    rows = env if isinstance(env, list) else []
    there = {row.get("name") for row in rows if isinstance(row, Mapping)}
    more = [{"name": name, "type": "cred"} for name in _marked(entry) if name not in there]
    return {**entry, "env": [*rows, *more]} if more else entry


__all__ = ("SecretStore",)
