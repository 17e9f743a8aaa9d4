"""Installs npm packages that are not in the wheel, exactly as a bundled lock file specifies.

No install scripts run, so only registry archives with digests in the lock file are fetched. A
folder next to the lock file replaces a package that is never used.
"""

import hashlib
import json
import shutil
import sys
import tempfile
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.nodejs.executable import NodeJs
from vgd_kernel.system.process import TimeoutExpired, run

INSTALL_S = 900.0
"""Longest wait for npm; it takes 15 s on a laptop."""

_NPM_CI = (
    "ci",
    "--ignore-scripts",
    "--no-audit",
    "--no-fund",
    "--no-bin-links",
    "--loglevel=error",
)


@dataclass(frozen=True)
class LockedPackages:
    """The packages of one lock file.

    Attributes:
        manifest: The folder with ``package.json`` and ``package-lock.json``.
        prefix: The name prefix of the installation folder.
        package: One of the packages, whose presence marks a complete installation.
        title: Their name in error messages.
        offline: Advice for machines without a network, as the end of a sentence.
    """

    manifest: Path
    prefix: str
    package: str
    title: str
    offline: str

    @cached_property
    def name(self) -> str:
        """The installation folder's name, which includes a hash of the lock file."""
        lock = (self.manifest / "package-lock.json").read_text("utf-8")
        return f"{self.prefix}-{hashlib.sha256(lock.encode()).hexdigest()[:12]}"

    @property
    def version(self) -> str:
        """The exact version of `package`."""
        manifest = json.loads((self.manifest / "package.json").read_text("utf-8"))
        return str(manifest["dependencies"][self.package])

    @property
    def shared(self) -> Path:
        """Their location when they are installed with the Python environment."""
        folder = Path(sys.prefix, "share", "visualgriddev", self.name)
        return folder.resolve() if folder.is_symlink() else folder  # a link on an upgraded worker

    def are_in(self, folder: Path) -> bool:
        """Return whether they are installed in a folder."""
        return (folder / "node_modules" / self.package / "package.json").is_file()

    def install(self, target: Path, nodejs: NodeJs, environment: Mapping[str, str]) -> None:
        """Install atomically, by renaming a staging folder. Blocks.

        Raises:
            PlatformError: The installation failed; the message includes npm's error.
        """
        try:
            target.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(prefix=".installing-", dir=target.parent) as temporary:
                staging = shutil.copytree(self.manifest, Path(temporary, "runtime"))
                self._fill(staging, nodejs, environment)
                try:
                    staging.rename(target)
                except OSError:
                    if not self.are_in(target):  # else another process was faster
                        raise
        except (OSError, TimeoutExpired) as error:
            raise self._failure(str(error)) from None

    def _fill(self, staging: Path, nodejs: NodeJs, environment: Mapping[str, str]) -> None:
        stand_ins = [each.parent for each in staging.glob("*/package.json")]
        command = (*nodejs.npm(), *_NPM_CI)
        result = run(command, cwd=staging, env=nodejs.environment(environment), timeout_s=INSTALL_S)
        if result.returncode:
            lines = result.stderr.decode(errors="replace").replace("npm error", "").splitlines()
            raise self._failure("; ".join([each.strip() for each in lines if each.strip()][:4]))
        for folder in stand_ins:
            link = staging / "node_modules" / folder.name  # on Windows a link cannot move
            link.unlink()
            folder.rename(link)

    def _failure(self, reason: str) -> PlatformError:
        return PlatformError(
            f"Could not install {self.title} from the npm registry ({reason}). Behind a proxy, "
            "set HTTPS_PROXY or configure a mirror in ~/.npmrc. Without network access, "
            f"{self.offline}."
        )
