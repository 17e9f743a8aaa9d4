"""``vgd-hub.json``, which records the spaces' location for commands in a hub's folder.

The service writes it, because its settings may come from a configuration that only JupyterHub can
read. Paths inside the folder are stored as relative paths, so the hub can be moved.
"""

import json
from dataclasses import dataclass
from pathlib import Path

from vgd_kernel.features.hub.settings import SpaceSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import write_private

FILE = "vgd-hub.json"

SERVICE_LOCK = "service.lock"
"""In the folder of the spaces; the service holds it while it runs."""


@dataclass(frozen=True, slots=True)
class HubNote:
    """The locations of a hub and its spaces.

    Attributes:
        folder: JupyterHub's working directory.
        spaces: The service's folder.
        files: `SpaceSettings.spaces_files`; absolute or empty.
        account: `SpaceSettings.spaces_account`.
    """

    folder: Path
    spaces: Path
    files: str = ""
    account: str = ""

    def settings(self) -> SpaceSettings:
        return SpaceSettings(
            spaces_dir=self.spaces, spaces_files=self.files, spaces_account=self.account
        )


def write_note(note: HubNote) -> None:
    """Write the note into its folder.

    Raises:
        OSError: It cannot be written.
    """

    def short(path: Path) -> str:
        return str(path.relative_to(note.folder) if path.is_relative_to(note.folder) else path)

    fields = {
        "spaces": short(note.spaces),
        "files": note.files and short(Path(note.files)),
        "account": note.account,
    }
    write_private(note.folder / FILE, json.dumps(fields, indent=1).encode())


def read_note(folder: Path) -> HubNote | None:
    """Return the note in a folder; None: no service has run there.

    Raises:
        PlatformError: It cannot be read.
    """
    try:
        fields = json.loads((folder / FILE).read_bytes())
        files = fields["files"] and str(folder / fields["files"])
        return HubNote(folder, folder / fields["spaces"], files, str(fields["account"]))
    except FileNotFoundError, NotADirectoryError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise PlatformError(
            f"Cannot read {folder / FILE}: {error}. Run this as the hub's account, or restart the "
            "hub to recreate the file."
        ) from None
