"""Reads, locks and crash-safely writes the files in Node-RED's user directory.

``flows.json`` holds the flows, ``flows_cred.json`` their credentials, and ``.config.runtime.json``
the runtime's own state. Files are replaced atomically, and the previous version stays as
``.NAME.backup``.
"""

import contextlib
import os
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import IO, Any

from vgd_kernel.features.nodered.runtime.projects import Project
from vgd_kernel.model.errors import FlowSyntaxError, PlatformError
from vgd_kernel.services.json_text import make_pretty, read_json, write_json
from vgd_kernel.system.files import atomic_writer, delete_locked, lock_file

DEFAULT_NAME = "flows.json"


class RuntimeFiles:
    """Reads and writes the files of one runtime.

    Attributes:
        folder: The user directory.
        config: The file with the runtime's own state.
        users: The file with users' editor preferences.
        project: The project that has the flows and the credentials, if any.
    """

    def __init__(
        self,
        folder: Path,
        flows: Path | None = None,
        *,
        node_red: Path | None = None,
        project: Project | None = None,
    ) -> None:
        """Resolve the paths; ``flows`` defaults to ``flows.json`` in the folder.

        ``node_red`` is another user directory, in which Node-RED may have stored the credentials.
        """
        self.folder = folder
        self.project = project
        self.flows = project.flows if project else flows or folder / DEFAULT_NAME
        self.credentials = project.credentials if project else self._find_credentials(node_red)
        self.config = folder / ".config.runtime.json"
        self.users = folder / ".config.users.json"

    def _find_credentials(self, node_red: Path | None) -> Path:
        """Look for the credentials beside the flows, and then in Node-RED's user directory."""
        beside = self.flows.with_name(f"{self.flows.stem}_cred{self.flows.suffix}")
        places = [beside, self.folder / beside.name]
        if node_red is not None and not (node_red / self.flows.name).exists():
            places.append(node_red / beside.name)  # otherwise they belong to its own flows
        return next((place for place in places if place.exists()), beside)

    def prepare(self) -> None:
        """Create the folders; raise `PlatformError` on failure."""
        for folder in (self.folder, self.flows.parent):
            try:
                folder.mkdir(parents=True, exist_ok=True)
            except OSError as error:
                raise PlatformError(
                    f"Could not create the folder {folder}: {error.strerror}. Use --folder to "
                    "specify a writable folder."
                ) from None

    def read(self, path: Path, parse: Callable[[bytes, str], Any] = read_json) -> Any:
        """Parse a JSON file, or its backup if it is empty; return None if it is missing.

        Raises:
            FlowSyntaxError: It is not valid JSON.
            PlatformError: It cannot be read.
        """
        data = _bytes_of(path)
        if data is not None and not data.strip():
            data = _bytes_of(backup_of(path))
        if data is None or not data.strip():
            return None
        try:
            return parse(data.removeprefix(b"\xef\xbb\xbf"), str(path))
        except FlowSyntaxError as error:
            raise FlowSyntaxError(
                f"{error} The previous version, if any, is {backup_of(path)}."
            ) from None

    @property
    def is_node_reds(self) -> bool:
        """Whether Node-RED has used the folder, so that the flows must remain readable for it."""
        return any((self.folder / name).exists() for name in ("settings.js", ".config.nodes.json"))

    def remembered(self, key: str) -> Any:
        """Return a value from the runtime's config file, or None; raises as `read` does."""
        return self._config(self.config).get(key)

    def remembered_with_credentials(self, key: str) -> Any:
        """Return a value from the config file beside the credentials, such as their secret."""
        return self._config(self.credentials.with_name(self.config.name)).get(key)

    def remember(self, key: str, value: Any) -> None:
        """Store a value in the config file, or delete it if None; raises as `read` does."""
        config = self._config(self.config)
        if config.get(key) != value:
            changed = {**config, key: value}
            self.write(self.config, {k: v for k, v in changed.items() if v is not None})

    def _config(self, path: Path) -> dict[str, Any]:
        config = self.read(path)
        return config if isinstance(config, dict) else {}

    def write(self, path: Path, value: Any) -> None:
        """Replace a file by readable JSON.

        Raises:
            PlatformError: It cannot be written; the old one is as it was.
        """
        try:
            target = path.resolve()
            with atomic_writer(
                target,
                mode=None if target == self.flows.resolve() else 0o600,
                draft_name=f"{target.name}.$$$",
                before_replace=partial(_back_up, target),
            ) as file:
                file.write(make_pretty(write_json(value)))
        except OSError as error:
            raise PlatformError(
                f"Could not write {path}: {error.strerror}. Check that the folder is writable and "
                "has free space. Nothing was changed."
            ) from None


def backup_of(path: Path) -> Path:
    return path.with_name(f".{path.name}.backup")


def _back_up(path: Path) -> None:
    """Link the backup to the current file, so that the file exists at every moment."""
    if not path.exists():
        return
    backup = backup_of(path)
    backup.unlink(missing_ok=True)
    try:
        backup.hardlink_to(path)
    except OSError:  # a file system without links
        backup.write_bytes(path.read_bytes())


def _bytes_of(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise PlatformError(
            f"Could not read {path}: {error.strerror}. Check the file's owner and permissions."
        ) from None


class ServedElsewhereError(PlatformError):
    """Another process serves the flows file."""


class FlowsLock:
    """Locks a flows file until `close`, because two servers would overwrite each other.

    The lock file, ``.NAME.lock``, holds the server's address. Without file locks (Windows), the
    last writer wins.
    """

    def __init__(self, flows: Path) -> None:
        """Acquire the lock, or raise `ServedElsewhereError` with the holder's address."""
        flows = flows.resolve()
        self._path = flows.with_name(f".{flows.name}.lock")
        self._file: IO[str] | None = None
        with contextlib.suppress(PermissionError):  # the flows are read-only, too
            self._file = self._lock(flows)
        self._write("")

    def _lock(self, flows: Path) -> IO[str] | None:
        while True:
            file = self._path.open("a+", encoding="utf-8", newline="\n")
            try:
                is_ours = lock_file(file)
            except OSError:  # a file system without locks
                file.close()
                return None
            if not is_ours:
                file.seek(0)
                where = file.read().strip() or "another process"
                file.close()
                raise ServedElsewhereError(
                    f"{flows} is already served by {where}, and two servers would overwrite each "
                    "other's changes. Use that server, stop it, or serve a copy of the file."
                )
            if self._path.exists() and os.path.samestat(os.fstat(file.fileno()), self._path.stat()):
                return file
            file.close()  # the previous holder has just deleted it

    def announce(self, url: str) -> None:
        self._write(f"{url}, ")

    def _write(self, url: str) -> None:
        if self._file is not None:
            self._file.truncate(0)
            self._file.write(f"{url}process {os.getpid()}\n")
            self._file.flush()

    async def close(self) -> None:
        if self._file is not None:
            delete_locked(self._path, self._file)
            self._file = None
