"""Applies the TLS, auth, middleware and static files of ``settings.js``, in Node-RED's order.

Source: Node-RED, ``red.js`` and ``editor-api/lib/index.js``.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.community.installed import installation
from vgd_kernel.features.nodered.settings import LoginFunctions, ServeSettings
from vgd_kernel.features.nodered.settings_js.reader import (
    CODE,
    GuardError,
    SettingsJs,
    evaluate,
    has_code,
)
from vgd_kernel.features.nodered.settings_js.tls import configure
from vgd_kernel.features.nodered.settings_js.translation import (
    basic_auth,
    cors_needs_nodejs,
    cors_table,
)
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.basic_auth import Password
from vgd_kernel.services.network.config import StaticFolder
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.services.network.layers import Layer, only_below
from vgd_kernel.services.network.requests import describe, read_headers
from vgd_kernel.services.network.responses import Receive, Send, send_answer
from vgd_kernel.services.network.static_files import static_layers
from vgd_kernel.settings import Settings, process_environment
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.net.http import AsgiApp

if TYPE_CHECKING:
    from vgd_kernel.features.community.settings_server import SettingsServer

logger = logging.getLogger(__name__)

_STATIC_OPTIONS = {"index", "extensions", "maxAge", "dotfiles"}
"""The options of ``express.static`` that need no Node.js."""


class PortSettings:
    """Applies ``settings.js`` to the port, running its functions and renewing certificates.

    Attributes:
        logins: The functions of ``adminAuth``.
    """

    def __init__(self, js: SettingsJs, settings: Settings) -> None:
        self._js, self._settings = js, settings
        self._nodejs: SettingsServer | None = None
        self._with_code: dict[str, None] = {}
        self._renewal: asyncio.Task[None] | None = None
        self.logins = LoginFunctions()

    async def open(self, server: FlowHttpServer) -> None:
        """Configure a server that does not listen yet.

        Raises:
            GuardError: A guard cannot be applied.
        """
        js, routes = self._js, server.routes
        self._reserve_for_node_red(server)
        self._use_tls(server)
        routes.serves_flows = js.root("httpNodeRoot") is not False
        if js.root("httpAdminRoot") is not False:  # even with --no-admin: they may cover flows
            routes.outer += self._admin_layers(server)
        if has_code(js.auth("httpNodeAuth")):
            routes.guard = self._layer("httpNodeAuth", server.root)
        for entry in js.statics():
            routes.fallbacks += self._static_layers(entry)
        self._use_logins()
        try:
            if self._nodejs is not None:
                await self._nodejs.start()
        except PlatformError as error:
            raise GuardError(js.file, ", ".join(self._with_code), error) from None

    async def close(self) -> None:
        """Stop the certificate renewal and the Node.js process."""
        await cancel_and_wait(self._renewal)
        if self._nodejs is not None:
            await self._nodejs.close()

    def _reserve_for_node_red(self, server: FlowHttpServer) -> None:
        """Refuse routes of Python nodes if a security setting applies only to Node-RED's nodes."""
        for kind, name in (
            ("http", "httpNodeMiddleware"),
            ("websocket", "webSocketNodeVerifyClient"),
        ):
            if not self._js.get(name):
                continue
            if self._settings.sandbox.policy("deployments").confined:
                cause = "sandboxed flows do not run in Node-RED's runtime"
                raise GuardError(self._js.file, name, cause, "Turn the sandbox off")
            try:
                installation(self._settings).nodejs()
            except PlatformError as error:
                raise GuardError(self._js.file, name, error) from None
            server.routes.refusals[kind] = (
                f"This path is not served, because {name} in settings.js applies only in "
                "Node-RED's runtime. Turn off the flow's sandbox, or remove this node."
            )

    def _process_for(self, setting: str) -> SettingsServer:
        from vgd_kernel.features.community.settings_server import SettingsServer

        assert self._js.file is not None
        self._with_code[setting] = None
        self._nodejs = self._nodejs or SettingsServer(installation(self._settings), self._js.file)
        return self._nodejs

    def _layer(self, setting: str, root: str, **details: Any) -> Layer:
        return self._process_for(setting).layer(setting, root, **details)

    def _use_logins(self) -> None:
        js = self._js
        names = ["tokens", "default"]
        names += ["users", "authenticate"] if js.get("adminAuth.type") == "credentials" else []
        names = [name for name in names if js.get(f"adminAuth.{name}") == CODE]
        if names and self._settings[ServeSettings].admin:
            header = str(js.get("adminAuth.tokenHeader") or "authorization").lower()
            self.logins = LoginFunctions(names, self._process_for("adminAuth").find_user, header)

    def _admin_layers(self, server: FlowHttpServer) -> list[Layer]:
        js, root = self._js, self._settings[ServeSettings].admin_root
        guards: list[Layer] = []
        if (auth := js.auth("httpAdminAuth")) is not None:
            password = Password(basic_auth(js, "httpAdminAuth", auth, websockets=True))
            guards.append(only_below(root, password))
        if js.get("httpAdminMiddleware"):
            guards.append(self._layer("httpAdminMiddleware", root, websockets=True))
        layers = [_except_flow_websockets(server, guard) for guard in guards]
        if js.get("requireHttps") is True and server.scheme == "http":
            layers.append(only_below(root, _redirect_to_https))
        if cors_needs_nodejs(js.get("httpAdminCors")):
            layers.append(self._layer("httpAdminCors", root))
        return layers

    def _static_layers(self, entry: dict[str, Any]) -> list[Layer]:
        js, root, index = self._js, entry["root"], entry["index"]
        path, cors = js.locate(str(entry["path"])), entry.get("cors", js.get("httpStaticCors"))
        if not path.is_dir():
            logger.warning("The httpStatic folder %s does not exist.", path)
        auth = self._settings.network.http_static_auth
        if auth is None and js.get("httpStaticAuth") not in (None, False):
            auth = basic_auth(js, "httpStaticAuth", js.get("httpStaticAuth"))
        try:
            plain = StaticFolder.model_validate(
                {"path": path, "root": root, "cors": cors_table(cors)}
            )
        except KeyError, ValueError:
            raise GuardError(js.file, "httpStatic", "its CORS options are invalid") from None
        folder = _with_options(plain, entry.get("options") or {})
        layers = static_layers(folder or plain, auth)
        if folder is None or entry.get("middleware"):
            layers[-1] = self._layer("httpStatic", root, index=index, folder=str(path))
        if cors_needs_nodejs(cors):
            layers.insert(0, self._layer("httpStaticCors", root, index=index))
        return layers

    def _use_tls(self, server: FlowHttpServer) -> None:
        js = self._js
        if js.file is None or js.get("https") in (None, False):
            return
        if server.scheme == "https" and not js.get("https.requestCert"):
            logger.warning(
                "https in %s is not applied: VGD's https_cert takes precedence.", js.file
            )
            return
        try:
            server.tls = configure(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), js.get("https"))
            hours = float(js.get("httpsRefreshInterval") or 0)
        except ValueError as error:
            raise GuardError(js.file, "https", error) from None
        if hours > 0:
            self._renewal = asyncio.create_task(self._renew(js.file, server.tls, hours * 3600))

    async def _renew(self, file: Path, context: ssl.SSLContext, interval_s: float) -> None:
        current, node = self._js.get("https"), self._settings.nodejs.node
        while True:
            await asyncio.sleep(interval_s)
            try:
                js = await asyncio.to_thread(evaluate, file, node, process_environment())
                if (options := js.get("https")) and options != current:
                    configure(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), options)  # a trial
                    configure(context, current := options)
                    logger.info("The HTTPS certificate was refreshed.")
            except (PlatformError, ValueError) as error:
                logger.error("Cannot refresh https; the old certificate stays in use: %s", error)


def _with_options(folder: StaticFolder, options: dict[str, Any]) -> StaticFolder | None:
    """Return a folder with the options of ``express.static``; None if only Express has them."""
    if not options.keys() <= _STATIC_OPTIONS:
        return None
    age = options.get("maxAge", 0)
    names = options.keys() & {"index", "extensions"}
    table: dict[str, Any] = {name: options[name] or () for name in names}
    table["dotfiles"] = options.get("dotfiles", "folders")
    table["max_age_s"] = f"{age} ms" if str(age).isdecimal() else age
    try:
        return StaticFolder.model_validate({**dict(folder), **table})
    except ValueError:
        return None


def _except_flow_websockets(server: FlowHttpServer, guard: Layer) -> Layer:
    """Wrap the admin root's middleware so that the flows' WebSockets bypass it, as in Node-RED."""

    async def layer(scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
        if scope["type"] == "http" or server.routes.is_mounted_socket(scope):
            await guard(scope, receive, send, proceed)
        else:
            await proceed(scope, receive, send)

    return layer


async def _redirect_to_https(scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
    headers = read_headers(scope["headers"])
    scheme = headers.get("x-forwarded-proto", "").partition(",")[0].strip()
    if scope["type"] != "http" or scheme == "https":
        await proceed(scope, receive, send)
        return
    if host := headers.get("x-forwarded-host"):
        headers["host"] = host.partition(",")[0]
    request = describe(scope, scope["raw_path"].decode("latin-1"), "", {}, headers)
    await send_answer(
        send, (302, [("Location", f"https://{request['hostname']}{request['url']}")], b"")
    )
