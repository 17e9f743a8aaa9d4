"""Locates Node.js and the community packages, and installs Node-RED's runtime.

The runtime is not in the wheel, which saves 60 MB for users without community nodes, such as edge
devices. It is installed once through the user's npm proxy or mirror, exactly as
``runtime/package-lock.json`` specifies and without install scripts. Images (`make lab`, Binder)
include it in the Python environment. An offline machine needs a copy of that folder and the
``node_red_dir`` setting.
"""

import threading
from collections.abc import Callable, Mapping
from dataclasses import field
from pathlib import Path

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.community.user_settings import UserSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.nodejs.config import NodeJsSettings
from vgd_kernel.services.nodejs.executable import NodeJs, find_nodejs
from vgd_kernel.services.nodejs.locked import LockedPackages

SCRIPTS = Path(__file__).with_name("scripts")
"""The scripts that Node.js runs for community nodes."""

_RUNTIME = LockedPackages(
    SCRIPTS.with_name("runtime"),
    prefix="node-red",
    package="@node-red/runtime",
    title="Node-RED's runtime",
    offline="copy the runtime from another machine and set VGD_NODE_RED_DIR to its folder",
)
_INSTALLING = threading.Lock()

NODE_RED_VERSION = _RUNTIME.version
"""The release of Node-RED that runs community nodes, and whose editor and admin API we match."""


@dataclass(frozen=True, slots=True)
class Installation:
    """The programs, folders and settings that community nodes need.

    Attributes:
        settings: Selects Node.js and the runtime.
        folders: The folders whose ``node_modules`` hold packages, in order of precedence. The first
            is Node-RED's user directory, where nodes store files. The last is the palette's.
        cache: The folder for files that can be regenerated.
        network: The settings for serving HTTP routes.
        environment: Returns the environment variables for npm.
        add_package: Installs ``NAME@VERSION`` into the palette's folder. Blocks.
        secrets: The folder of the secret store, for renewed credentials.
        user_settings: The runtime settings from the user directory's ``settings.js``.
    """

    settings: NodeJsSettings
    folders: tuple[Path, ...]
    cache: Path
    network: NetworkSettings
    environment: Callable[[], Mapping[str, str]]
    add_package: Callable[[str], object]
    secrets: Path = field(kw_only=True)
    user_settings: UserSettings = field(default_factory=UserSettings, kw_only=True)

    def nodejs(self) -> NodeJs:
        """Return the Node.js installation.

        Raises:
            NoNodeJsError: No suitable version is installed.
        """
        return find_nodejs(self.settings.node)

    def runtime(self) -> Path | None:
        """Return the folder of Node-RED's runtime; None when it has yet to be installed.

        Raises:
            PlatformError: The settings name a folder that does not have it.
        """
        if self.settings.node_red_dir is None:
            return next(filter(_RUNTIME.are_in, (shared_runtime(), self._own_runtime())), None)
        named = self.settings.node_red_dir.expanduser().resolve()
        if not _RUNTIME.are_in(named):
            raise PlatformError(
                f"The node_red_dir setting points to {named}, which does not contain "
                "node_modules/@node-red/runtime. Correct or remove the setting."
            )
        return named

    def is_ready(self) -> bool:
        """Return whether Node-RED's runtime can start without anything being installed."""
        try:
            return self.runtime() is not None and bool(self.nodejs())
        except PlatformError:
            return False

    def ensure_runtime(self, target: Path | None = None) -> Path:
        """Return the folder of Node-RED's runtime, installing it first if necessary. Blocks.

        Args:
            target: The required location, if any.

        Raises:
            PlatformError: The installation failed. The message includes npm's output.
        """
        with _INSTALLING:
            folder = target or self.runtime() or self._own_runtime()
            if not _RUNTIME.are_in(folder):
                _RUNTIME.install(folder, self.nodejs(), self.environment())
            return folder

    def _own_runtime(self) -> Path:
        return self.cache / _RUNTIME.name


def shared_runtime() -> Path:
    """Return the runtime's location when it is part of the Python environment."""
    return _RUNTIME.shared
