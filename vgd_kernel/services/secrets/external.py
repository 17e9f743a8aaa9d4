"""Resolves references to secrets in environment variables, files and Vault.

The entire value of such a secret is a reference: ``${env:DB_PASSWORD}``,
``${file:/run/secrets/db}`` or ``${vault:secret/data/plant/db#password}``.

Only the reference is stored and backed up. The process that starts a run or replica resolves it
each time, and workers receive the value like any other secret.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import entry_name
from vgd_kernel.services.secrets.config import SecretSettings
from vgd_kernel.services.secrets.files import read_secret
from vgd_kernel.toolkit.security.confinement import listed

if TYPE_CHECKING:
    from vgd_kernel.services.secrets.vault_api import VaultApi

_REFERENCE = re.compile(r"\s*\$\{(env|file|vault):([^\x00-\x1f]{0,1000})\}\s*")

_Documents = dict[str, Mapping[str, Any]]


class ExternalSecrets:
    """Replaces references with their values."""

    def __init__(
        self, settings: SecretSettings, environment: Callable[[], Mapping[str, str]]
    ) -> None:
        """``environment`` returns the variables that flows may see."""
        self._settings = settings
        self._environment = environment
        self._vault: VaultApi | None = None

    def resolve(self, entries: Iterable[Entry]) -> list[Entry]:
        """Return entries with the values of their references; the entries are not changed.

        Raises:
            PlatformError: A reference is not allowed or leads nowhere; names it and its node.
        """
        documents: _Documents = {}  # read once, so that a name and password have the same version
        return [
            self._entry(entry, documents) if "credentials" in entry or "env" in entry else entry
            for entry in entries
        ]

    def _entry(self, entry: Entry, documents: _Documents) -> Entry:
        def value_of(value: Any) -> Any:
            if isinstance(value, Mapping):
                return {name: value_of(each) for name, each in value.items()}
            if not isinstance(value, str) or not (reference := _REFERENCE.fullmatch(value)):
                return value
            try:
                return self._fetch(reference[1], reference[2].strip(), documents)
            except PlatformError as error:
                node = entry_name(entry) if "type" in entry else entry.get("id")
                raise PlatformError(
                    f'Cannot resolve the secret {value.strip()} of "{node}": {error}'
                ) from None

        resolved = dict(entry)
        if "credentials" in entry:
            resolved["credentials"] = value_of(entry["credentials"])
        if isinstance(rows := entry.get("env"), list):
            resolved["env"] = [
                value_of(row) if isinstance(row, Mapping) and row.get("type") == "cred" else row
                for row in rows
            ]
        return resolved

    def _fetch(self, kind: str, place: str, documents: _Documents) -> str:
        if kind == "env":
            return self._variable(place)
        if kind == "file":
            return self._file(Path(place))
        from vgd_kernel.services.secrets.vault_api import VaultApi, key_of  # brings an HTTP client

        path, _, key = place.partition("#")
        if path not in documents and self._settings.vault_relay:
            from vgd_kernel.services.relay import ask_relay

            documents[path] = ask_relay(self._settings.vault_relay, {"path": path})["data"]
        elif path not in documents:
            self._vault = self._vault or VaultApi(self._settings)
            documents[path] = self._vault.read(path)
        return key_of(documents[path], key)

    def _variable(self, name: str) -> str:
        if not any(fnmatchcase(name, each) for each in listed(self._settings.secret_variables)):
            raise PlatformError(
                "this variable is not allowed. Ask the server's administrator to add it to "
                "VGD_SECRET_VARIABLES."
            )
        if not (value := self._environment().get(name)):
            raise PlatformError(
                "the variable is not set. Set it in the process that starts the flow (the kernel, "
                "or the server for a deployment or job), and restart that process."
            )
        return value

    def _file(self, path: Path) -> str:
        try:
            real = path.resolve()
        except OSError, RuntimeError:  # a symbolic link loop
            real = Path()
        folders = [Path(each).resolve() for each in listed(self._settings.secret_folders)]
        if not path.is_absolute() or not any(real.is_relative_to(each) for each in folders):
            raise PlatformError(
                "this file is not allowed. Use an absolute path in a folder listed in "
                "VGD_SECRET_FOLDERS, or ask the server's administrator to add the folder."
            )
        return read_secret(real)
