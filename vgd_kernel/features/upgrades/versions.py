"""Tracks the versions installed in a worker's data directory. All calls block.

- ``versions/state.json``: the active version, the one on trial, and the last rollback.
- ``versions/report.json``: the health report of the version on trial.
- ``versions/ID/``: a virtual environment, named after its upgrade.
"""

import hashlib
import logging
import shutil
import sys
from importlib.metadata import Distribution, distributions
from pathlib import Path
from typing import Annotated, Self

import msgspec

from vgd_kernel.system.files import write_private
from vgd_kernel.system.process import venv_python

PROJECT = "visualgriddev"

UpgradeId = Annotated[str, msgspec.Meta(pattern=r"^[0-9a-f]{8,32}\Z")]

logger = logging.getLogger(__name__)


class Base(msgspec.Struct, frozen=True):
    """The installation that the worker's command starts. An upgrade never changes it."""

    python: str
    prefix: str
    sites: list[str]

    @classmethod
    def of_process(cls) -> Self:
        sites = [path for path in sys.path if Path(path).name in ("site-packages", "dist-packages")]
        return cls(sys.executable, sys.prefix, sites)

    def find(self, name: str) -> Distribution | None:
        return next(iter(distributions(name=name, path=self.sites)), None)

    def version_of(self, name: str) -> str:
        """Return the version of one of its packages; empty if that is missing."""
        return package.version if (package := self.find(name)) else ""

    def fingerprint(self) -> str:
        """Return a hash that changes when another VisualGridDev or Python is installed."""
        files = (package := self.find(PROJECT)) and package.read_text("RECORD")
        facts = Path(self.prefix).resolve(), sys.implementation.cache_tag, self.version_of(PROJECT)
        return hashlib.sha256(" ".join(map(str, (*facts, files))).encode()).hexdigest()


class Installation(msgspec.Struct, frozen=True):
    """A version on top of the base; ``hidden`` has the base's versions of what it replaces."""

    id: UpgradeId
    version: str
    base: Base
    fingerprint: str
    hidden: dict[str, str] = {}


class Trial(msgspec.Struct):
    """A version under verification; ``flows`` has the nodes that were already failing."""

    installation: Installation
    flows: dict[str, list[str]]
    timeout_s: float
    soak_s: float
    has_started: bool = False


class State(msgspec.Struct):
    """The persistent state; ``rollbacks`` has the cause of the last rollback, by upgrade ID."""

    active: Installation | None = None
    trial: Trial | None = None
    rollbacks: dict[str, str] = {}


class Versions:
    def __init__(self, home: Path) -> None:
        self.folder = home / "versions"
        self.report_file = self.folder / "report.json"
        self._state_file = self.folder / "state.json"

    def read(self) -> State:
        """Return the state; if it is damaged, the base runs."""
        try:
            return msgspec.json.decode(self._state_file.read_bytes(), type=State)
        except FileNotFoundError:
            return State()
        except (OSError, msgspec.DecodeError) as error:
            logger.error("Ignoring upgrades, because %s is unreadable: %s", self._state_file, error)
            return State()

    def write(self, state: State) -> None:
        """Replace the state durably, or raise `OSError`."""
        write_private(self._state_file, msgspec.json.encode(state))

    def python(self, id: str) -> Path:
        return venv_python(self.folder / id)

    def running(self, state: State) -> Installation | None:
        """Return the installation of this process; None for the base."""
        for each in (state.active, state.trial.installation if state.trial else None):
            if each and (self.folder / each.id).resolve() == Path(sys.prefix).resolve():
                return each
        return None

    def remove(self, id: str) -> None:
        shutil.rmtree(self.folder / id, ignore_errors=True)

    def prune(self) -> None:
        """Delete all installations except that of this process."""
        for path in self.folder.glob("*/"):
            if path.resolve() != Path(sys.prefix).resolve():
                self.remove(path.name)
