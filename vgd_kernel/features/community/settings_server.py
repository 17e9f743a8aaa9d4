"""Runs the middleware and login functions of ``settings.js`` in Node.js, for Python's routes.

It is separate from the one that runs flows, because logins must work while flows are stopped. While
it is down, every request that needs it is refused.
"""

import asyncio
import json
import logging
import tempfile
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.community.http_proxy import Relay
from vgd_kernel.features.community.installation import SCRIPTS, Installation
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.layers import Layer, as_prefix, only_below
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.routes import below
from vgd_kernel.services.network.tunnel import refuse
from vgd_kernel.services.nodejs.process import Launch, NodeProcess
from vgd_kernel.system.process import Restarts
from vgd_kernel.system.sockets import private_address
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.net.http import AsgiApp

logger = logging.getLogger(__name__)

STEADY_S = 30.0
"""A process that has run this long is restarted without delay."""


class SettingsServer:
    """Runs middleware and login functions from settings.js. Add layers, then `start` it."""

    def __init__(self, installation: Installation, file: Path) -> None:
        self._installation, self._file = installation, file
        self._folder = tempfile.TemporaryDirectory(prefix="vgd-node-", ignore_cleanup_errors=True)
        self._address = private_address(self._folder.name, "settings")
        self._relay = Relay(self._address)
        self._layers: list[dict[str, Any]] = []
        self._process: NodeProcess | None = None
        self._supervisor: asyncio.Task[None] | None = None

    def layer(self, setting: str, root: str, *, websockets: bool = False, **details: Any) -> Layer:
        """Return a layer that runs the middleware of a setting below a path."""
        prefix, number = as_prefix(root), len(self._layers)
        self._layers.append({"setting": setting, "root": prefix, **details})

        async def run(scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
            if not below(prefix, scope["raw_path"].decode("latin-1")):  # Express would skip it
                await refuse(scope, send, 400, "The path is not in its normal form.")
            elif scope["type"] == "http":
                await self._relay.forward(scope, receive, send, proceed, layer=number)
            elif not websockets:
                await proceed(scope, receive, send)
            elif (headers := await self._admit(scope, number)) is not None:
                await proceed({**scope, "headers": headers}, receive, send)
            else:
                await send({"type": "websocket.close"})

        return only_below(prefix, run)

    async def _admit(self, scope: Any, number: int) -> Any:
        """Show a WebSocket's handshake to middleware; return its headers, or None if refused."""
        passed: dict[str, Any] = {}

        async def note(event: Any, *rest: Any) -> None:
            if rest:  # the scope of a request that passed, and not a part of a response
                passed.update(event)

        request = {**scope, "type": "http", "method": "GET"}
        await self._relay.forward(request, asyncio.Future, note, note, layer=number)
        return passed.get("headers")

    async def find_user(self, function: str, *arguments: str) -> dict[str, Any] | None:
        """Return the user that a function of ``adminAuth`` finds; None if it fails, too."""
        try:
            body = json.dumps(arguments).encode()
            status, _, data = await self._relay.fetch("POST", "/", body, "", call=function)
            if status != 200:
                raise ValueError(data.decode(errors="replace"))
        except (TimeoutError, ValueError) as error:
            logger.warning(
                "adminAuth.%s in settings.js failed: %s", function, str(error) or "timed out"
            )
            return None
        user: dict[str, Any] | None = json.loads(data)
        return user

    async def start(self) -> None:
        """Start the process, and restart it whenever it ends.

        Raises:
            PlatformError: It does not start.
        """
        if self._layers and self._installation.runtime() is None:
            logger.info("Installing Node-RED's runtime from npm. This happens only once.")
        launch = await asyncio.to_thread(self._launch)
        ready: asyncio.Future[Any] = asyncio.Future()
        process = self._spawn(launch, ready)
        await asyncio.wait([ready, process.ended], return_when=asyncio.FIRST_COMPLETED)
        if not ready.done():
            raise PlatformError(f"Node.js {process.ended.result().reason}")
        self._supervisor = asyncio.create_task(self._supervise(launch, process))

    def _launch(self) -> Launch:
        installation = self._installation
        nodejs = installation.nodejs()
        options = {
            "runtime": str(installation.ensure_runtime()) if self._layers else "",
            "settingsFile": str(self._file),
            "address": self._address,
            "layers": self._layers,
        }
        return Launch(
            nodejs,
            SCRIPTS / "settings-server.js",
            (json.dumps(options),),
            environment=nodejs.environment(installation.environment()),
            silence_s=installation.settings.node_silence_s,
        )

    def _spawn(self, launch: Launch, ready: asyncio.Future[Any]) -> NodeProcess:
        for leftover in Path(self._folder.name).iterdir():
            leftover.unlink()
        handlers = {"ready": partial(ready.set_result, None)}
        self._process = NodeProcess(launch, handlers, partial(logger.info, "%s"))
        return self._process

    async def _supervise(self, launch: Launch, process: NodeProcess) -> None:
        restarts = Restarts(STEADY_S)
        while True:
            restarts.started()
            ending = await asyncio.shield(process.ended)
            logger.error("The Node.js process of settings.js %s and is restarting.", ending.reason)
            await asyncio.sleep(restarts.failed())
            process = self._spawn(launch, asyncio.Future())

    async def close(self) -> None:
        await cancel_and_wait(self._supervisor)
        self._relay.close()
        if self._process is not None:
            await self._process.stop()
        self._folder.cleanup()
