"""Records which of this user's processes holds each HTTP port.

Each holder writes a small file named after the port. A run that finds a server on its port moves
to another one; a server that finds a run there takes the port when the run ends.
"""

import contextlib
import json
import os
from dataclasses import asdict, field
from pathlib import Path
from typing import Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.system.files import write_private
from vgd_kernel.system.process import runs

Role = Literal["run", "server", "standby"]
"""``standby`` is a worker that holds its server's port while that server is down."""


@dataclass(frozen=True, slots=True)
class Holder:
    """A process that listens on a port.

    Attributes:
        role: Why it listens.
        folder: For ``vgd serve``, the folder whose deployments it forwards requests to.
        control_port: The loopback port where the gateway of that folder reports its routes.
        token: Opens the control port.
    """

    role: Role
    host: str
    port: int
    folder: str = ""
    control_port: int = 0
    token: str = field(default="", repr=False)
    pid: int = field(default_factory=os.getpid)


class PortHolders:
    """The files in one folder. They are hints: one that cannot be written or read is skipped."""

    def __init__(self, folder: Path | None = None) -> None:
        """Use a folder; without one nothing is recorded."""
        self._folder = folder

    def record(self, holder: Holder) -> None:
        if self._folder is None:
            return
        with contextlib.suppress(OSError):
            self._folder.mkdir(parents=True, exist_ok=True, mode=0o700)
            data = json.dumps(asdict(holder)).encode()
            write_private(self._folder / f"{holder.port}.json", data, sync=False)

    def release(self, port: int) -> None:
        """Remove the record of a port; call it before the port is closed."""
        if self._folder is not None:
            with contextlib.suppress(OSError):
                (self._folder / f"{port}.json").unlink()

    def of(self, port: int) -> Holder | None:
        """Return a port's running holder, or None if it is free or used by another program."""
        return _read(self._folder / f"{port}.json") if self._folder is not None else None

    def front_of(self, folder: Path) -> Holder | None:
        """Return the ``vgd serve`` that runs in a folder."""
        files = self._folder.glob("*.json") if self._folder is not None else ()
        holders = filter(None, map(_read, files))
        return next((each for each in holders if each.folder == str(folder)), None)


def _read(path: Path) -> Holder | None:
    import psutil  # type: ignore[import-untyped]  # it has no types

    try:
        holder = Holder(**json.loads(path.read_bytes()))
        is_alive = runs(psutil.Process(holder.pid))
    except OSError, ValueError, TypeError, psutil.Error:
        return None
    return holder if is_alive else None
