"""Where Node.js, Node-RED's runtime and the packages of community nodes are on this machine.

The runtime is not in the wheel. Whoever has a community node has fetched it from npm, through
whatever proxy or mirror npm is set up for, and the runtime comes the same way: once, exactly as
``runtime/package-lock.json`` says, with no install scripts. Everybody else, an edge device above
all, is spared 60 MB. An image (`make lab`, Binder) has it inside the Python environment, and a
machine without any network gets a copy of that folder and the setting ``node_red_dir``.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from vgd_kernel.features.community.user_settings import UserSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.nodejs.config import NodeJsSettings
from vgd_kernel.services.nodejs.executable import NodeJs, find_nodejs
from vgd_kernel.services.nodejs.locked import LockedPackages

SCRIPTS = Path(__file__).with_name("scripts")
"""What Node.js runs for community nodes."""

_RUNTIME = LockedPackages(
    SCRIPTS.with_name("runtime"),
    prefix="node-red",
    package="@node-red/runtime",
    title="Node-RED's runtime",
    offline="copy the runtime from another machine and set VGD_NODE_RED_DIR to its folder",
)
_INSTALLING = threading.Lock()


@dataclass(frozen=True, slots=True)
class Installation:
    """The places that community nodes need.

    Attributes:
        settings: Which Node.js, which runtime.
        folders: Those whose ``node_modules`` hold packages; of two with one name the first counts.
            The first is Node-RED's user directory, where nodes keep their files; the last is the
            palette's.
        cache: Folder of what can be made again.
        network: Where HTTP routes are served.
        environment: Returns the variables of the process, for npm.
        add_package: Installs ``NAME@VERSION`` into the palette's folder; blocks.
        secrets: Folder of the secret store, for renewed credentials.
        user_settings: What the user directory's ``settings.js`` asks of Node-RED's runtime.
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
        """Return Node.js.

        Raises:
            NoNodeJsError: There is none that will do.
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
        """Tell whether Node-RED's runtime can start without anything being installed."""
        try:
            return self.runtime() is not None and bool(self.nodejs())
        except PlatformError:
            return False

    def ensure_runtime(self, target: Path | None = None) -> Path:
        """Return the folder of Node-RED's runtime, installed first if need be; blocks.

        Args:
            target: Where it has to be; anywhere by default.

        Raises:
            PlatformError: It cannot be installed; says what npm said.
        """
        with _INSTALLING:
            folder = target or self.runtime() or self._own_runtime()
            if not _RUNTIME.are_in(folder):
                _RUNTIME.install(folder, self.nodejs(), self.environment())
            return folder

    def _own_runtime(self) -> Path:
        return self.cache / _RUNTIME.name


def shared_runtime() -> Path:
    """Return where the runtime lies when it is a part of the Python environment."""
    return _RUNTIME.shared
