"""The route that proxies the published tools (*offers*) of deployments to their workers.

The caller authenticates here as for any other route. The flow gets a pass that names the user,
never their token or cookies. Responses are streamed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING
from urllib.parse import parse_qsl, quote, urlencode

from tornado import web
from tornado.iostream import StreamClosedError
from vgd_server.access import allowed
from vgd_server.base import VGDHandler
from vgd_server.forwarding import API, ElsewhereError, Forwarder, identity_headers, target
from yarl import URL

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.errors import UnknownDeploymentError
from vgd_kernel.features.deployments.routes.pages import PageBody, below_root, deployed_upstream
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.errors import (
    PeerError,
    UnknownNodeError,
    VgdError,
)
from vgd_kernel.model.registry import has_type
from vgd_kernel.toolkit.net.offer_address import address_of_entry

if TYPE_CHECKING:
    import aiohttp

BASE = "X-VGD-Base"
"""The header with the flow's public base URL, for the agent card."""

CONNECT_S = 10.0

MAX_CACHED = 1000
"""The size of the cache of workers and passes, by offer and caller."""

_REQUEST_HEADERS = (
    "accept",
    "content-type",
    "if-none-match",
    "last-event-id",
    "traceparent",
    "tracestate",
)
_RESPONSE_HEADERS = (
    "allow",
    "content-disposition",
    "content-type",
    "etag",
    "location",
    "retry-after",
)
_HEADER_PREFIXES = ("a2a-", "mcp-")

Place = tuple[str, Mapping[str, str]]
"""The URL of an offer on its worker, and the headers that authenticate a caller there."""


class OffersHandler(VGDHandler):
    _relaying: asyncio.Task[None] | None = None

    @allowed("deployments:run", verbatim=True)
    async def get(self, name: str, path: str) -> None:
        """Forward a request to the offer named by the first path segment."""
        self._relaying = asyncio.ensure_future(self._relay(name, path.partition("/")[0]))
        await asyncio.wait([self._relaying])
        if not self._relaying.cancelled():
            self._relaying.result()

    post = delete = get

    def on_connection_close(self) -> None:
        """Close the upstream request too, so that the flow cancels the call."""
        if self._relaying is not None:
            self._relaying.cancel()

    async def _relay(self, name: str, offer: str) -> None:
        import aiohttp

        request = self.request
        before, _, below = request.path.partition(f"/{API}offers/")
        own = f"{request.protocol}://{request.host}{before}/{API}offers/{quote(name)}/{offer}"
        headers = {
            **_select(request.headers, _REQUEST_HEADERS),
            BASE: request.headers.get(BASE, own),
        }
        try:
            answer = await self._ask(name, offer, "/".join(below.split("/")[2:]), headers)
        except UnknownDeploymentError, UnknownNodeError:
            raise
        except (VgdError, aiohttp.ClientError, TimeoutError) as error:
            self.set_header("Retry-After", "1")
            reason = str(error) if isinstance(error, VgdError) else "its worker is not responding."
            self.answer(
                {"message": f"{name} cannot be called now: {reason}", "reason": "Away"}, 503
            )
            return
        async with answer:
            self.set_status(answer.status)
            for key, value in _select(answer.headers, _RESPONSE_HEADERS).items():
                self.set_header(key, value)
            self.set_header("Content-Security-Policy", "sandbox")  # a flow wrote what follows
            self.set_header("X-Accel-Buffering", "no")
            try:
                await self.flush()
                async for chunk in answer.content.iter_any():
                    self.write(chunk)
                    await self.flush()
            except aiohttp.ClientError, StreamClosedError:
                request.connection.close()  # a truncated response must not look complete

    async def _ask(
        self, name: str, offer: str, rest: str, headers: Mapping[str, str]
    ) -> aiohttp.ClientResponse:
        import aiohttp

        try:
            platform = await self.platform()
        except ElsewhereError as elsewhere:
            self.is_forwarded, there = True, elsewhere.place
            url = target(there, str(self.request.uri))
            return await self._send(url, {**headers, **identity_headers(self, there)})
        if ".." in self.path_args[1].split("/"):
            raise web.HTTPError(404, "The path is outside the endpoint.")
        query = urlencode(
            [p for p in parse_qsl(self.request.query) if p[0] not in ("token", "_xsrf")]
        )
        tail = f"/{rest}?{query}".removesuffix("?")
        places: dict[tuple[str, str, str], Place] = self.settings.setdefault("vgd_offers", {})
        key = (name, offer, self.user)
        if cached := places.pop(key, None):
            with suppress(aiohttp.ClientConnectorError):  # nothing was sent: it has moved
                answer = await self._send(
                    URL(cached[0] + tail, encoded=True), {**headers, **cached[1]}
                )
                if answer.status not in (401, 404):
                    places[key] = cached
                    return answer
                answer.release()
        url_there, login = places[key] = await _find(platform, name, offer, self.user)
        if len(places) > MAX_CACHED:
            del places[next(iter(places))]
        return await self._send(URL(url_there + tail, encoded=True), {**headers, **login})

    async def _send(self, url: URL, headers: Mapping[str, str]) -> aiohttp.ClientResponse:
        import aiohttp

        forwarder: Forwarder = self.settings["vgd_forwarder"]
        return await forwarder.session().request(
            str(self.request.method),
            url,
            data=self.request.body or None,
            headers=headers,
            timeout=aiohttp.ClientTimeout(sock_connect=CONNECT_S),
            allow_redirects=False,
        )


async def _find(platform: Platform, name: str, offer: str, user: str) -> Place:
    """Return an offer's current location, with a pass for a user.

    Raises:
        UnknownNodeError: The deployment has no such offer.
        VgdError: It is not running, or is unreachable.
    """
    deployments = platform[Deployments]
    revision = await deployments.revision(name, deployments.describe(name)["revision"])
    nodes = {address_of_entry(e): e["id"] for e in revision.flow if has_type(e, "offer")}
    if offer not in nodes:
        names = ", ".join(nodes) or "a flow with an offer node"
        raise UnknownNodeError(f'"{name}" has no endpoint {offer!r:.80}. Expected {names}.')
    node = nodes[offer]
    query = {"node": node, "name": "pass", "args": {"caller": user}}
    try:
        async with asyncio.timeout(3 * CONNECT_S):
            token = await deployments.ask(name, "node.do", query)
            listening = await deployments.ask(name, "run.http", {"node": node})
            upstream = await deployed_upstream(
                platform, PageBody(path="", deployment=name, node=node)
            )
    except TimeoutError:
        raise PeerError("its worker is not responding.") from None
    url = upstream.url + below_root(listening, f"/offers/{offer}")
    return url, {"Authorization": f"Bearer {token}"}


def _select(headers: Mapping[str, str], names: tuple[str, ...]) -> dict[str, str]:
    return {
        name: value
        for name, value in headers.items()
        if name.lower() in names or name.lower().startswith(_HEADER_PREFIXES)
    }


ROUTES = [("/offers/{name}/{path}", OffersHandler)]
