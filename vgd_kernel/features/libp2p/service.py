"""Locates and installs js-libp2p, and starts peers with it.

Only ``vgd libp2p install`` installs it, never a flow. A peer reports that it is missing, and starts
automatically once it is installed.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from vgd_kernel.features.community.installation import Installation
from vgd_kernel.features.libp2p.identity import Identity, take_identity
from vgd_kernel.features.libp2p.model import PeerOptions
from vgd_kernel.features.libp2p.peer import RunningPeer
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.nodejs.locked import LockedPackages
from vgd_kernel.services.nodejs.process import Launch

JS_LIBP2P = LockedPackages(
    Path(__file__).with_name("runtime"),
    prefix="libp2p",
    package="libp2p",
    title="js-libp2p",
    offline="copy the folder shown by `vgd libp2p status` from a machine with the same platform",
)


@dataclass(frozen=True, slots=True)
class JsLibp2p:
    """Implements `model.Libp2p`; ``secrets`` is the folder of the user's secrets."""

    installation: Installation
    secrets: Path

    def open(self, options: PeerOptions) -> RunningPeer:
        return RunningPeer(options, self._prepare)

    @property
    def folder(self) -> Path:
        """Where js-libp2p is, or would be installed."""
        shared = JS_LIBP2P.shared
        return shared if JS_LIBP2P.are_in(shared) else self.installation.cache / JS_LIBP2P.name

    def install(self, target: Path | None = None) -> Path:
        """Install js-libp2p unless it is there, and return its folder; blocks.

        Raises:
            PlatformError: There is no Node.js, or npm failed.
        """
        folder = target or self.folder
        if not JS_LIBP2P.are_in(folder):
            JS_LIBP2P.install(folder, self.installation.nodejs(), self.installation.environment())
        return folder

    def _prepare(self, identity: str) -> tuple[Launch, Identity]:
        nodejs, folder = self.installation.nodejs(), self.folder
        if not JS_LIBP2P.are_in(folder):
            raise PlatformError(
                "js-libp2p is not installed. Run `vgd libp2p install` on the machine that runs "
                "this flow, and the peer starts automatically."
            )
        environment = self.installation.environment()
        launch = Launch(
            nodejs,
            Path(__file__).with_name("scripts") / "host.js",
            (str(folder),),
            # it parses untrusted input, so it gets none of the flow's variables
            environment={
                "NODE_COMPILE_CACHE": str(self.installation.cache / "compiled"),
                **{name: environment[name] for name in _VARIABLES if name in environment},
            },
            silence_s=_BUSY * self.installation.settings.node_silence_s,
        )
        return launch, take_identity(self.secrets, identity)


_VARIABLES = ("DEBUG", "NODE_EXTRA_CA_CERTS", "SYSTEMROOT")
_BUSY = 3
"""A multiplier for the silence timeout, because loading 150 packages blocks Node.js."""
