"""Locks the space of a removed user or group, so that it cannot run or be inherited by name."""

import json
import shutil
import time
from collections.abc import Mapping
from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import locked, write_private


class SpaceLocks:
    """The list of locked spaces, in a file that the service and `vgd space` both change."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._file = folder / "locked.json"
        self._turns = folder / "locked.lock"

    def all(self) -> dict[str, float]:
        """Return each space's lock time in epoch seconds; raise `PlatformError` if unreadable."""
        try:
            return {str(k): float(v) for k, v in json.loads(self._file.read_text("utf-8")).items()}
        except FileNotFoundError:
            return {}
        except (OSError, ValueError, TypeError, AttributeError) as error:
            raise PlatformError(
                f"Cannot read {self._file}: {error}. Correct the JSON, or move the file away to "
                "unlock all spaces."
            ) from None

    def add(self, name: str) -> None:
        with locked(self._turns):
            self._write({**self.all(), name: time.time()})

    def open(self, name: str) -> None:
        """Unlock a space.

        Raises:
            PlatformError: It is not locked.
        """
        with locked(self._turns):
            names = self.all()
            if name not in names:
                raise PlatformError(
                    f"The space {name!r} is not locked. Locked spaces: "
                    f"{', '.join(names) or 'none'}. See `vgd space list`."
                )
            self._write({each: when for each, when in names.items() if each != name})

    def remove(self, name: str) -> None:
        """Delete the service's data for a locked space, and unlock the name.

        Raises:
            PlatformError: It is not locked, or cannot be deleted.
        """
        if name in self.all() and (self._folder / name).exists():
            try:
                shutil.rmtree(self._folder / name)
            except OSError as error:
                raise PlatformError(
                    f"Cannot delete {self._folder / name}: {error}. Run this as the service's "
                    "account."
                ) from None
        self.open(name)

    def _write(self, names: Mapping[str, float]) -> None:
        write_private(self._file, json.dumps(names).encode())
