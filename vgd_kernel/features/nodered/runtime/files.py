"""The files of a runtime: Node-RED's user directory, written so that no crash loses them.

``flows.json`` holds the flows, ``flows_cred.json`` their credentials, ``.config.runtime.json``
what the runtime itself remembers. A file is written beside the old one and then put in its
place; the old one stays as ``.NAME.backup``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, BinaryIO

from vgd_kernel.features.nodered.runtime.long_texts import copy_with
from vgd_kernel.features.nodered.runtime.projects import Project
from vgd_kernel.model.errors import FlowSyntaxError, PlatformError
from vgd_kernel.services.json_text import make_pretty, read_json, write_json
from vgd_kernel.services.secrets.credentials import Change
from vgd_kernel.system.files import atomic_writer, file_stamp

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
        self._written: tuple[Any, Sequence[Any] | None] = (None, None)
        self._dropped: BinaryIO | None = None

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

    def replace_flows(
        self,
        before: Sequence[Any],
        after: Sequence[Any],
        *,
        changes: Sequence[Change] | None,
        text: Callable[[], bytes],
        written: Callable[[], object],
    ) -> None:
        """Replace the flows file, by a copy with a few new entries where that is enough.

        Args:
            before: The present flows.
            after: The new ones; nobody changes them any more.
            changes: See `few_changes`.
            text: Returns the new ones as compact JSON.
            written: Called when they are written, and only the disk is still busy.

        Raises:
            PlatformError: It cannot be written; the old one is as it was.
        """

        def fill(file: BinaryIO) -> None:
            if not self._copy(file, before, changes):
                file.truncate(0)
                file.seek(0)
                file.write(make_pretty(text()))
            file.flush()
            written()

        self._replace(self.flows, fill)
        self._written = file_stamp(self.flows), after

    def _copy(
        self, target: BinaryIO, entries: Sequence[Any], changes: Sequence[Change] | None
    ) -> bool:
        """Copy the flows file; False when too much changed, or somebody else wrote it."""
        state, written = self._written
        if changes is None or written is not entries or state != file_stamp(self.flows):
            return False
        texts = [(_item_of_file(old), _item_of_file(new)) for _, old, new in changes]
        with self.flows.open("rb") as present:
            return copy_with(present, target, texts)

    def give_back(self) -> None:
        """Give back the room of the backup that the last one displaced: 7 ms for 12 MB."""
        if self._dropped is not None:
            self._dropped.close()
            self._dropped = None

    def write(self, path: Path, value: Any) -> None:
        """Replace a file by readable JSON.

        Raises:
            PlatformError: It cannot be written; the old one is as it was.
        """
        self._replace(path, lambda file: file.write(make_pretty(write_json(value))))
        self.give_back()

    def _replace(self, path: Path, fill: Callable[[BinaryIO], object]) -> None:
        """Write a file beside an old one, and put it in its place."""

        def back_up() -> None:
            self.give_back()
            self._dropped = _keep(target) if target.exists() else None

        with _refusing(path):
            target = path.resolve()
            mode = None if target == self.flows.resolve() else 0o600
            with atomic_writer(
                target, mode=mode, draft_name=f"{target.name}.$$$", before_replace=back_up
            ) as file:
                fill(file)


@contextmanager
def _refusing(path: Path) -> Iterator[None]:
    """Tell in one way that a file cannot be written."""
    try:
        yield
    except OSError as error:
        raise PlatformError(
            f"Could not write {path}: {error.strerror}. Check that the folder is writable and has "
            "free space. Nothing was changed."
        ) from None


def _item_of_file(entry: Any) -> bytes:
    """Return the text of an entry as `make_pretty` writes it in an array."""
    return make_pretty(write_json([entry])).removeprefix(b"[\n").removesuffix(b"\n]\n")


def backup_of(path: Path) -> Path:
    """Return where the last version of a file stays."""
    return path.with_name(f".{path.name}.backup")


def _keep(path: Path) -> BinaryIO | None:
    """Let the backup name the present file, so that it is there at every moment.

    Returns the old backup, whose room the system takes back when it is closed.
    """
    backup = backup_of(path)
    dropped = backup.open("rb") if backup.exists() else None
    backup.unlink(missing_ok=True)
    try:
        backup.hardlink_to(path)
    except OSError:  # a file system without links
        backup.write_bytes(path.read_bytes())
    return dropped


def _bytes_of(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise PlatformError(
            f"Could not read {path}: {error.strerror}. Check the file's owner and permissions."
        ) from None
