"""The REST route that issues tickets for the dashboards of flows; see `page_proxy`."""

import socket
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any

from jupyter_server.utils import ensure_async
from pydantic import Field
from tornado import web
from vgd_server.access import allowed
from vgd_server.base import Body, BodyError, VGDHandler
from vgd_server.forwarding import ANSWER_S, API, ElsewhereError, identity_headers
from vgd_server.people import person_of
from yarl import URL

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.routes.page_proxy import Upstream, tickets_of
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.errors import FlowError, PeerError
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.system.http import ANY_ADDRESS
from vgd_kernel.toolkit.net.loopback import is_loopback

_PATH = r"^(/[\w~@+-][\w.~@+-]*)*$"

Find = Callable[[], Awaitable[Upstream]]


class KernelPort(Body):
    """The listen address of a run in a kernel, as returned by the ``run.http`` query."""

    machine: str
    host: str
    port: int = Field(ge=1, le=65535)
    root: str = "/"
    key: str = Field(default="", pattern="^[0-9a-f]*$")


class PageBody(Body):
    """A page of a deployment (with the node that serves it), or of a run in a kernel."""

    path: str = Field(pattern=_PATH, max_length=200)
    deployment: str = ""
    node: str = ""
    kernel: KernelPort | None = None


class PagesHandler(VGDHandler):
    @allowed("deployments:run", verbatim=True)
    async def post(self) -> None:
        """Return the ``address`` of a page, below the API's own."""
        body = self.body(PageBody)
        if bool(body.deployment) == (body.kernel is not None):
            raise BodyError("Specify either deployment or kernel.", [])
        path, find = await (self._of_kernel(body) if body.kernel else self._of_deployment(body))
        key = (self.user, body.model_dump_json())
        ticket = tickets_of(self.settings).issue(key, path, find, self.user)
        self.answer({"address": f"pages/{ticket}{path}/"})

    async def _of_kernel(self, body: PageBody) -> tuple[str, Find]:
        assert body.kernel is not None
        may = self.authorizer.is_authorized(self, self.current_user, "execute", "kernels")
        if not await ensure_async(may) or person_of(self).space:
            raise web.HTTPError(
                403, "You are not allowed to use kernels. Specify a deployment instead."
            )
        if not self.kernel_manager.list_kernel_ids():
            raise FlowError("No kernel is running. Run the flow first.")
        listening = body.kernel.model_dump()
        if listening["machine"] != socket.gethostname():
            raise FlowError(
                f"The kernel is running on {listening['machine']}, not on the server's machine. "
                "Deploy the flow, or open its port on that machine."
            )
        # never the address that the request names: a ticket leads to this machine alone
        own = self.settings["vgd_settings"]().network.http_host
        host = own if listening["host"] == own else "127.0.0.1"
        origin = _origin(ANY_ADDRESS.get(host, host), listening["port"])
        upstream = Upstream(origin, page_key=listening["key"])
        return below_root(listening, body.path), partial(_always, upstream)

    async def _of_deployment(self, body: PageBody) -> tuple[str, Find]:
        try:
            platform = await self.platform()
        except ElsewhereError as elsewhere:
            return await self._of_other_server(elsewhere.place)
        listening = await platform[Deployments].ask(
            body.deployment, "run.http", {"node": body.node}
        )
        find = partial(deployed_upstream, platform, body)
        await find()  # a page that cannot be reached is refused now, with the reason
        return below_root(listening, body.path), find

    async def _of_other_server(self, place: ServerPlace) -> tuple[str, Find]:
        import aiohttp

        headers, timeout = identity_headers(self, place), aiohttp.ClientTimeout(total=ANSWER_S)
        try:
            async with aiohttp.request(
                "POST",
                f"{place.url}{API}pages",
                data=self.request.body,
                headers=headers,
                timeout=timeout,
            ) as response:
                answer = await response.json(content_type=None)
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            raise PeerError(
                f"{place.url}, which manages the deployment, is not responding ({error}). Try "
                "again."
            ) from None
        if not response.ok:
            raise FlowError(str(answer.get("message")))
        _, ticket, path = str(answer["address"]).split("/", 2)
        upstream = Upstream(f"{place.url}{API}pages/{ticket}", headers)
        return f"/{path}".rstrip("/"), partial(_always, upstream)


async def _always(upstream: Upstream) -> Upstream:
    return upstream


async def deployed_upstream(platform: Platform, body: PageBody) -> Upstream:
    deployments = platform[Deployments]
    listening = await deployments.ask(body.deployment, "run.http", {"node": body.node})
    url = _deployed_url(deployments, body, listening)
    return Upstream(url, page_key=listening.get("key", ""))


def _deployed_url(deployments: Deployments, body: PageBody, listening: Mapping[str, Any]) -> str:
    host = listening["host"]
    if listening["machine"] == socket.gethostname():
        return _origin(ANY_ADDRESS.get(host, host), listening["port"])
    if is_loopback(host) and (base := deployments.gateway.base_of(body.deployment)):
        return base
    if is_loopback(host):
        raise FlowError(
            f'"{body.deployment}" runs on {listening["machine"]} and listens only on {host}, '
            "which this server cannot reach. Upgrade its worker, or start it with "
            "VGD_HTTP_HOST=0.0.0.0, which opens the flow's port to that network."
        )
    if host in ANY_ADDRESS:
        names = str(deployments.describe(body.deployment)["worker"]).split(", ")
        cards = [w for w in deployments.workers()["workers"] if w["name"] in names]
        host = cards[0]["address"].rpartition(":")[0] if len(cards) == 1 else listening["machine"]
    return _origin(host, listening["port"])


def _origin(host: str, port: int) -> str:
    return str(URL.build(scheme="http", host=host.strip("[]"), port=port))


def below_root(listening: Mapping[str, Any], path: str) -> str:
    """Prefix a flow's URL path with the root path of its HTTP server."""
    root = str(listening["root"]).strip("/")
    return f"/{root}{path}" if root else path


ROUTES = [("/pages", PagesHandler)]
