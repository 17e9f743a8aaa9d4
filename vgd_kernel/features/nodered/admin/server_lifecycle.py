"""Opens and closes a Node-RED runtime with its admin API and HTTP server, for ``vgd serve``."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import cached_property, partial
from importlib.metadata import version
from typing import TYPE_CHECKING

from vgd_kernel.features.nodered.admin.access import Access
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.comms import Comms
from vgd_kernel.features.nodered.admin.editor_page import SOCKET, EditorPage
from vgd_kernel.features.nodered.admin.mount import AdminMount
from vgd_kernel.features.nodered.admin.package_routes import identify
from vgd_kernel.features.nodered.admin.route_table import METRICS, ROUTES
from vgd_kernel.features.nodered.runtime import Runtime, RuntimeFiles
from vgd_kernel.features.nodered.settings import LoginFunctions, ServeSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.services.network.layers import as_prefix
from vgd_kernel.services.network.route_matching import Claim
from vgd_kernel.services.network.webhook_forwarding import Front
from vgd_kernel.system.first_hop import owner_link
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.community.palette.manager import PaletteManager

logger = logging.getLogger(__name__)


class ServedRuntime:
    """A runtime and the HTTP server that it shares with its flows."""

    def __init__(
        self,
        runtime: Runtime,
        files: RuntimeFiles,
        server: FlowHttpServer,
        network: NetworkSettings,
        serve: ServeSettings,
        *,
        editor: EditorPage | None = None,
        palette: Callable[[], PaletteManager],
        closing: Sequence[Callable[[], Awaitable[None]]] = (),
        logins: LoginFunctions | None = None,
    ) -> None:
        """Assemble the parts; `open` starts them.

        ``editor`` is None if the editor is disabled. The ``closing`` callbacks run after everything
        has stopped, and ``logins`` provides additional admin API users.
        """
        self._closing = closing
        self.runtime = runtime
        self._server = server
        self._host = network.http_host
        self._serve = serve
        access = Access(serve, files, functions=logins)
        server.routes.admin_root = as_prefix(serve.admin_root) if serve.admin else None
        server.routes.admin_user = partial(identify, access)
        self._api = AdminApi(
            runtime=runtime,
            access=access,
            comms=Comms(runtime, access),
            files=files,
            admin_root=serve.admin_root,
            node_root=network.http_node_root,
            version=version("visualgriddev"),
            palette=palette,
            scheme=server.scheme,
        )
        self._editor = editor
        self._unmount: Callable[[], None] | None = None

    @property
    def url(self) -> str:
        return self._url(self._serve.admin_root)

    def _url(self, root: str) -> str:
        host = f"[{self._host}]" if ":" in self._host else self._host
        return f"{self._server.scheme}://{host}:{self._server.port}/{root.strip('/')}"

    async def open(self) -> None:
        """Listen, then start the flows, so that early clients wait instead of failing.

        Raises:
            FlowError: The port is taken, or a file is wrong.
            PlatformError: A file cannot be read or written.
        """
        if self._serve.admin:
            self._check_exposure()
            mount = AdminMount(
                self._api, self._serve.admin_root, self._serve.admin_cors, self._editor
            )
            mount.has_page = self._serve.editor or not self._server.routes.fallbacks
            self._unmount = self._server.mount(mount)
        else:
            self._unmount = self._server.mount(_EmptyMount())
        if self._serve.admin:
            is_own = not (self._serve.is_guarded or self._serve.insecure)
            logger.info("Server now running at %s", owner_link(self.url) if is_own else self.url)
        nodes = self._url(self._api.node_root)
        if not self._serve.admin or nodes != self.url:
            logger.info("HTTP nodes are served under %s", nodes)
        try:
            await self.runtime.open()
        except BaseException:
            self._unmount()
            raise

    @cached_property
    def front(self) -> Front:
        """Lets the deployments of a folder answer on this port, too."""
        root = f"/{self._serve.admin_root.strip('/')}".rstrip("/")
        routes = (*ROUTES, METRICS, *(self._editor.routes if self._editor else ()))
        reserved = [Claim("http", route.method, root + route.url) for route in routes]
        reserved += [Claim("websocket", "", root + path) for path in ("/comms", SOCKET)]
        return Front(self._server, reserved if self._serve.admin else [])

    def _check_exposure(self) -> None:
        if self._serve.is_guarded or is_loopback(self._host):
            return
        open_to = f"The admin API on {self._host} is open to anyone who can reach this machine"
        if not self._serve.insecure:
            raise PlatformError(
                f"{open_to}, and it allows running code here. Set VGD_ADMIN_TOKEN, listen on "
                "127.0.0.1, disable the API with --no-admin, or pass --insecure."
            )
        logger.warning("%s (--insecure)", open_to)

    async def close(self) -> None:
        """Stop the flows, then the server."""
        await self.runtime.close()
        if self._unmount is not None:
            self._unmount()
        for close in self._closing:
            await close()


class _EmptyMount:
    """A mount without routes, which holds the port open while flows handle all requests."""

    def find(self, method: str, path: str) -> None:
        """Return nothing."""

    def find_last(self, method: str, path: str) -> None:
        """Return nothing."""

    def find_socket(self, scope: object) -> None:
        """Return nothing."""
