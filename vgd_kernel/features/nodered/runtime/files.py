"""The files of a runtime: Node-RED's user directory, written so that no crash loses them.

``flows.json`` holds the flows, ``flows_cred.json`` their credentials, ``.config.runtime.json``
what the runtime itself remembers. A file is written beside the old one and then put in its
place; the old one stays as ``.NAME.backup``.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.nodered.runtime.projects import Project
from vgd_kernel.model.errors import FlowSyntaxError, PlatformError
from vgd_kernel.services.json_text import make_pretty, read_json, write_json
from vgd_kernel.system.files import atomic_writer

DEFAULT_NAME = "flows.json"


class RuntimeFiles:
    """Reads and writes the files of one runtime.

    Attributes:
        folder: The user directory.
        flows: The flows file.
        credentials: The file of their credentials.
        config: What the runtime remembers.
        users: What editors remember for their users.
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
        """Name the files.

        Args:
            folder: The user directory; made when it is not there.
            flows: The flows file; ``flows.json`` in the folder when absent.
            node_red: Another user directory, which a Node-RED of before may have used.
            project: See the attributes.
        """
        self.folder = folder
        self.project = project
        self.flows = project.flows if project else flows or folder / DEFAULT_NAME
        self.credentials = project.credentials if project else self._find_credentials(node_red)
        self.config = folder / ".config.runtime.json"
        self.users = folder / ".config.users.json"

    def _find_credentials(self, node_red: Path | None) -> Path:
        """Return where credentials are: beside the flows, or where Node-RED has kept them.

        Node-RED has them in its user directory, wherever its ``flowFile`` lies.
        """
        beside = self.flows.with_name(f"{self.flows.stem}_cred{self.flows.suffix}")
        places = [beside, self.folder / beside.name]
        if node_red is not None and not (node_red / self.flows.name).exists():
            places.append(node_red / beside.name)  # else they are those of its own flows
        return next((place for place in places if place.exists()), beside)

    def prepare(self) -> None:
        """Make the folders.

        Raises:
            PlatformError: One cannot be made.
        """
        for folder in (self.folder, self.flows.parent):
            try:
                folder.mkdir(parents=True, exist_ok=True)
            except OSError as error:
                raise PlatformError(
                    f"Could not create the folder {folder}: {error.strerror}. Use --folder to "
                    "specify a writable folder."
                ) from None

    def read(self, path: Path, parse: Callable[[bytes, str], Any] = read_json) -> Any:
        """Return the JSON of a file, None when it is not there; of its backup when it is empty.

        Args:
            path: The file.
            parse: Reads a JSON text, whose name in errors it gets too.

        Raises:
            FlowSyntaxError: It is not JSON.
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
        """Return what the runtime remembers under a key, None when nothing.

        Raises:
            FlowSyntaxError: The file is not JSON.
            PlatformError: It cannot be read.
        """
        return self._config(self.config).get(key)

    def remembered_with_credentials(self, key: str) -> Any:
        """Return what stands beside the credentials: where Node-RED keeps them, also their secret.

        Raises:
            FlowSyntaxError: The file is not JSON.
            PlatformError: It cannot be read.
        """
        return self._config(self.credentials.with_name(self.config.name)).get(key)

    def remember(self, key: str, value: Any) -> None:
        """Keep a value under a key; None forgets it.

        Raises:
            FlowSyntaxError: The file is not JSON.
            PlatformError: It cannot be read or written.
        """
        config = self._config(self.config)
        if config.get(key) != value:
            changed = {**config, key: value}
            self.write(self.config, {k: v for k, v in changed.items() if v is not None})

    def _config(self, path: Path) -> dict[str, Any]:
        found = self.read(path)
        return found if isinstance(found, dict) else {}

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
    """Return where the last version of a file stays."""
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
