"""The temporary files, sockets and HTTP routes of one run's Node.js sidecar."""

import hashlib
import json
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel.features.community.http_proxy import Relay
from vgd_kernel.features.community.installation import SCRIPTS, Installation
from vgd_kernel.features.community.web_routes import WebRoutes
from vgd_kernel.services.nodejs.process import Launch
from vgd_kernel.system.sockets import private_address
from vgd_kernel.toolkit.net.http import HttpServer

LOADING = 3
"""The factor for the heartbeat timeout while packages load, which blocks Node.js."""


class RuntimeDirectory:
    """A sidecar's resources. They outlive Node.js restarts, so the port stays open."""

    def __init__(self, installation: Installation, run: object) -> None:
        self._installation = installation
        self._folder = tempfile.TemporaryDirectory(prefix="vgd-node-", ignore_cleanup_errors=True)
        self._mark = Path(self._folder.name, "mark")
        self._addresses = {
            name: private_address(self._folder.name, name) for name in ("web", "admin")
        }
        self._relays = {name: Relay(address) for name, address in self._addresses.items()}
        self._routes = WebRoutes(self._relays["web"], self._relays["admin"], run)
        self.journal = Path(self._folder.name, "journal")

    def launch(self, environment: Mapping[str, str]) -> Launch:
        """Return how the next process is started; blocks, and may install Node-RED's runtime.

        Raises:
            PlatformError: There is no Node.js, or no runtime.
        """
        installation, network = self._installation, self._installation.network
        nodejs, runtime = installation.nodejs(), installation.ensure_runtime()
        user_folder = installation.folders[0]
        for leftover in Path(self._folder.name).iterdir():
            leftover.unlink()
        user = installation.user_settings
        options = {
            "runtime": str(runtime),
            "userDir": str(user_folder),
            "compileCache": str(installation.cache / "compiled"),
            "instanceId": hashlib.sha256(bytes(user_folder)).hexdigest()[:16],
            "loadS": LOADING * installation.settings.node_silence_s,
            "marker": str(self._mark),
            "journal": str(self.journal),
            "palette": str(installation.folders[-1]),
            "webSocket": self._addresses["web"],
            "adminSocket": self._addresses["admin"],
            "settingsFile": user.file and str(user.file),
            "liveGlobals": user.live_globals,
            "settings": {
                "httpNodeRoot": f"/{network.http_node_root.strip('/')}/".replace("//", "/"),
                "httpAdminRoot": "/",
                "apiMaxLength": network.http_body_limit_bytes,
                "uiHost": network.http_host,
                "uiPort": network.http_port,
                "mqttReconnectTime": network.mqtt_reconnect_s * 1000,
                "socketReconnectTime": network.socket_reconnect_s * 1000,
                **user.overrides,
            },
        }
        return Launch(
            nodejs,
            SCRIPTS / "host.js",
            (json.dumps(options),),
            folder=user_folder,
            environment=nodejs.environment(environment),
            silence_s=installation.settings.node_silence_s,
        )

    def mark(self) -> str:
        """Return the name of the last code that the previous process ran; see `CrashAnalyzer`."""
        with suppress(OSError):
            return self._mark.read_text("utf-8", errors="replace")
        return ""

    def relay(self, name: str) -> Relay:
        """Return the relay to the ``web`` or ``admin`` server."""
        return self._relays[name]

    def claim(self, claim: Sequence[Any], server: HttpServer) -> None:
        """Serve a route on the flows' port; see `WebRoutes.claim`.

        Raises:
            FlowError: The port or the path is taken.
        """
        self._routes.claim(claim, server)

    async def close(self) -> None:
        """Release the routes and sockets, and delete the folder."""
        self._routes.close()
        for relay in self._relays.values():
            relay.close()
        self._folder.cleanup()
