"""A client session with an MCP server: transports, user sign-in, notifications and elicitation."""

import asyncio
import contextlib
import json
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from importlib.metadata import version
from typing import Any
from urllib.parse import quote, urlsplit

import httpx2
from mcp import Client, MCPError, types
from mcp.client.oauth import (
    AuthorizationFailedError,
    Challenge,
    FileOAuthStore,
    OAuthApp,
    RegisteredClient,
    ServerSettings,
    UserAuth,
)
from mcp.client.sse import sse_client
from mcp.client.streamable_http import streamable_http_client
from mcp.client.subscriptions import ListenNotSupportedError, SubscriptionLost

from vgd_kernel.features.agents.calling.mcp_process import ServerProcess
from vgd_kernel.features.agents.calling.sdk_http import Exchange, SiteAuth, exchange, open_client
from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.routing.link import RouterLink
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.net.http import HttpServer, unguarded
from vgd_kernel.toolkit.security.guard import guard_of

MAX_PAGES = 10_000
"""Limit for one listing, in case a server paginates forever."""

CLOSE_S = 0.8
"""Time allowed for a clean shutdown, including the session's DELETE request."""


SIGN_IN_TIMEOUT_S = 600.0
"""Sign-in timeout; the SDK discards a pending sign-in after ten minutes."""

_PAGE_HEADERS = [(b"content-type", b"text/plain; charset=utf-8"), (b"cache-control", b"no-store")]


class McpSession:
    """Owns the SDK's client in a dedicated task, because one task must enter and exit it.

    Connecting continues after the triggering call times out: a user may be signing in, or npx may
    be downloading the server.

    Attributes:
        process: The server, when it is a child process.
        opening: The HTTP exchange of the handshake.
        began_s: Creation time, by `time.monotonic`.
        is_sse: It uses the older transport, whose responses all belong to ``opening``.
    """

    def __init__(self, link: RouterLink, on_tools_changed: Callable[[], None]) -> None:
        self.process = ServerProcess(link.target) if "command" in link.target.options else None
        self.opening = Exchange({})
        self.began_s = time.monotonic()
        self.is_sse = False
        self._link = link
        self._on_tools_changed = on_tools_changed
        self._client: Client | None = None
        self._error: Exception | None = None
        self._handshake = asyncio.timeout(None)
        self._settled = asyncio.Event()
        self._ending = asyncio.Event()
        self._task = asyncio.get_running_loop().create_task(self._hold())

    @property
    def has_ended(self) -> bool:
        """Whether it can serve no more calls."""
        return self._ending.is_set() or bool(self.process and self.process.ended)

    @property
    def is_connecting(self) -> bool:
        return not self._settled.is_set()

    @property
    def is_stateful(self) -> bool:
        """Whether it is connected with an MCP version that has server-side sessions."""
        return self._client is not None and self._client.protocol_version < "2026"

    async def client(self) -> Client:
        """Return the client when it is connected.

        Raises:
            Exception: What the SDK raised while connecting.
        """
        await self._settled.wait()
        if self._client is None:
            text = "The session was closed unexpectedly."
            raise self._error or CallFailedError(text, "ECONNRESET", "unknown")
        return self._client

    def abandon(self) -> None:
        """Start closing the session without waiting."""
        self._ending.set()

    async def close(self) -> None:
        """Close the session and stop its child process, if any."""
        self._ending.set()
        if self._client is not None or not self.is_connecting:
            await asyncio.wait((self._task,), timeout=CLOSE_S)
        self._task.cancel()
        await asyncio.wait((self._task,), timeout=CLOSE_S)

    async def _hold(self) -> None:
        try:
            async with contextlib.AsyncExitStack() as stack:
                client = self._client = await self._connect(stack)
                listening = asyncio.ensure_future(self._listen(client))
                self._settled.set()
                try:
                    await self._ending.wait()
                finally:
                    await cancel_and_wait(listening, ignore_errors=True)
        except Exception as error:  # noqa: BLE001 - `client` raises it to those who wait
            self._error = error
        finally:
            self._client = None
            self._ending.set()
            self._settled.set()

    async def _connect(self, stack: contextlib.AsyncExitStack) -> Client:
        """Connect; where a URL refuses the handshake, try the older transport."""
        try:
            return await self._shake_hands(stack)
        except Exception as error:
            if self._opening_status() not in FALLBACK_STATUSES:
                raise
            refusal, opening = error, self.opening
        self.is_sse = True
        try:
            return await self._shake_hands(stack)
        except Exception:
            if self.opening.failure and self._opening_status() not in FALLBACK_STATUSES:
                raise
        self.is_sse, self.opening = False, opening
        raise refusal

    async def _shake_hands(self, stack: contextlib.AsyncExitStack) -> Client:
        async with asyncio.timeout(None) as self._handshake:
            with exchange({}) as self.opening:
                return await stack.enter_async_context(await self._make_client(stack))

    def _opening_status(self) -> int | None:
        return self.opening.failure.cause.get("status") if self.opening.failure else None

    def _lose_stream(self) -> None:
        self.abandon()
        with contextlib.suppress(RuntimeError):  # the handshake is over
            self._handshake.reschedule(0)

    async def _make_client(self, stack: contextlib.AsyncExitStack) -> Client:
        link, target = self._link, self._link.target
        if self.process is not None:
            transport = self.process.streams()
        else:
            auth = sign_in_auth(link) if target.login.kind == "person" else SiteAuth(link)
            http = await stack.enter_async_context(
                await open_client(target, auth, guard_of(link.service))
            )
            if self.is_sse:
                transport = sse_transport(target.address.url, http, self._lose_stream)
            else:
                transport = streamable_http_client(
                    target.address.url,
                    http_client=http,
                    max_sse_event_size=None,  # the client has the target's limit
                    keep_open_on_network_error=True,
                )
        return Client(
            transport,
            mode="legacy" if self.is_sse else "auto",
            client_info=types.Implementation(
                name="VisualGridDev", version=version("visualgriddev")
            ),
            message_handler=self._on_message,
            elicitation_callback=self._elicit if link.user_prompts else None,
            validate_tool_results=False,  # `ToolList` does, with errors that say whose fault it is
            cache=None,
        )

    async def _on_message(self, message: Any) -> None:
        if isinstance(message, types.ToolListChangedNotification):
            self._on_tools_changed()

    async def _listen(self, client: Client) -> None:
        """Subscribe to tool list changes; before 2026-07-28 no subscription is needed."""
        tools = client.server_capabilities.tools
        if tools is not None and tools.list_changed and self._link.ctx is not None:
            with contextlib.suppress(ListenNotSupportedError, SubscriptionLost, MCPError):
                async with client.listen(tools_list_changed=True) as events:
                    async for _ in events:
                        self._on_tools_changed()

    async def _elicit(self, context: Any, params: Any) -> types.ElicitResult:
        """Forward the server's elicitation request to the user."""
        assert self._link.user_prompts is not None, "else the capability is not declared"
        ask, text = self._link.user_prompts.ask, f"The MCP server asks: {params.message:.2000}"
        try:
            async with asyncio.timeout(self._link.target.policy.timeout_s):
                if isinstance(params, types.ElicitRequestURLParams):
                    answer = await ask(text, choices=("done", "no"), details=params.url)
                    return types.ElicitResult(action="accept" if answer == "done" else "decline")
                content = await _fill_in(ask, text, params.requested_schema)
        except TimeoutError:
            return types.ElicitResult(action="cancel")
        return types.ElicitResult(
            action="decline" if content is None else "accept", content=content
        )


async def _fill_in(
    ask: Callable[..., Awaitable[Any]], text: str, schema: dict[str, Any]
) -> dict[str, Any] | None:
    """Ask the user for the missing required fields, or else for consent; None if declined."""
    fields: dict[str, Any] = schema.get("properties", {})
    content = {name: field["default"] for name, field in fields.items() if "default" in field}
    missing = [name for name in schema.get("required", ()) if name not in content]
    if not missing:
        consent = await ask(text, choices=("yes", "no"), details=content or None)
        return content if consent == "yes" else None
    for name in missing:
        field = fields.get(name, {})
        kind = field.get("type", "string")
        choices = ("yes", "no") if kind == "boolean" else tuple(map(str, field.get("enum", ())))
        question = f"{text} ({field.get('title', name)})"
        answer = await ask(question, choices=choices, details=field.get("description"))
        if answer in ("", None):
            return None
        if kind == "boolean":
            answer = answer == "yes"
        elif kind != "string" and isinstance(answer, str):
            with contextlib.suppress(ValueError):  # the server says what is wrong with it
                answer = json.loads(answer)
        content[name] = answer
    return content


async def listing(fetch: Callable[..., Awaitable[Any]], name: str) -> list[dict[str, Any]]:
    """Return the items of all pages as JSON data.

    Raises:
        CallFailedError: The pages do not end.
    """
    items, cursor = [], None
    page: Any = None
    for _ in range(MAX_PAGES):
        previous, page = page, await fetch(cursor=cursor)
        if page == previous:
            break
        items += [as_data(item) for item in getattr(page, name)]
        if not (cursor := page.next_cursor):
            return items
    raise CallFailedError(
        f"The server's list of {name} does not end after {len(items):,} entries. Check the "
        "server's pagination.",
        "EPROTO",
    )


def as_data(model: Any) -> dict[str, Any]:
    return dict(model.model_dump(mode="json", by_alias=True, exclude_none=True))


# The HTTP+SSE transport of MCP 2024-11-05, whose session lasts as long as one response.

FALLBACK_STATUSES = (400, 404, 405)
"""Responses to the handshake after which the specification has clients try this transport."""


class _WatchedStream(httpx2.AsyncByteStream):
    """A response body that calls back when it ends."""

    def __init__(self, stream: httpx2.AsyncByteStream, on_end: Callable[[], None]) -> None:
        self._stream = stream
        self._on_end = on_end

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            # calls report the cause; the SDK would also print a traceback into the notebook
            with contextlib.suppress(httpx2.TransportError, httpx2.SSEError):
                async for chunk in self._stream:
                    yield chunk
        finally:
            self._on_end()

    async def aclose(self) -> None:
        await self._stream.aclose()


def sse_transport(url: str, http: httpx2.AsyncClient, on_end: Callable[[], None]) -> Any:
    """Return the SSE transport over an open HTTP client, which must not be shared.

    ``on_end`` is called when the stream ends or a message cannot be posted. The SDK only logs
    these, and would leave every later call waiting.
    """
    send = http.send

    async def watching(request: httpx2.Request, **options: Any) -> httpx2.Response:
        try:
            response = await send(request, **options)
        except Exception:
            if request.method == "POST":
                on_end()
            raise
        if request.method == "GET" and response.is_success:
            assert isinstance(response.stream, httpx2.AsyncByteStream), "so is the client"
            response.stream = _WatchedStream(response.stream, on_end)
        elif request.method == "POST" and response.is_error:
            on_end()
        return response

    def client(*_: Any, **__: Any) -> Any:
        return contextlib.nullcontext(http)

    http.send = watching  # type: ignore[method-assign]  # event hooks do not see network errors
    return sse_client(url, httpx_client_factory=client, max_sse_event_size=None)


def sign_in_auth(link: RouterLink) -> UserAuth:
    """Return the request authenticator for a link whose login kind is ``person``.

    Interactive OAuth for MCP: the user signs in once in a browser, and the SDK refreshes tokens.

    The sign-in link appears as an open question of the config node. The browser is redirected to
    the flows' port; if it cannot reach that port, the user pastes the redirect URL as the answer.
    """
    login, url = link.target.login, link.target.address.url
    document = login.name if login.name.startswith("https://") else None
    client = None
    if login.name and not document:
        secret = login.secret or None
        client = RegisteredClient(issuer=login.url, client_id=login.name, client_secret=secret)
    settings = ServerSettings(
        client=client,
        issuer=login.url or None,
        scopes=login.scopes.split() or None,
        allow_fixed_redirect_uri=bool(document),  # the document lists one for all issuers
    )

    async def handle(auth: UserAuth, challenge: Challenge | None) -> None:
        await _sign_in(link, auth, challenge)

    app = OAuthApp(
        "VisualGridDev",
        store=FileOAuthStore(link.token_folder, encryption_key=None),  # only its owner can read it
        authorization_handler=handle if link.user_prompts else None,
        client_metadata_url=document,
        server_settings={url: settings},
    )
    return app.auth(url, user_id="local")


async def _sign_in(link: RouterLink, auth: UserAuth, challenge: Challenge | None) -> None:
    ctx, user_prompts = link.ctx, link.user_prompts
    assert ctx is not None, "only nodes that run ask people"
    assert user_prompts is not None
    state = ""
    returned: asyncio.Future[str] = asyncio.get_running_loop().create_future()

    async def page(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        query = scope["query_string"].decode("latin-1")
        status, text = 400, "This sign-in does not match the one that the flow requested."
        if state and f"state={state}" in query.split("&") and not returned.done():
            returned.set_result(f"{base}{quote(scope['path'])}?{query}")
            status, text = 200, "The flow received the response. You can close this page."
        await send({"type": "http.response.start", "status": status, "headers": _PAGE_HEADERS})
        await send({"type": "http.response.body", "body": text.encode()})

    server, prefix = link.service(HttpServer), f"/vgd-sign-in/{ctx.id}"
    release = server.add_app(prefix, page, unguarded)  # the page checks the random state
    base = link.target.options.get("own_url") or f"{server.scheme}://127.0.0.1:{server.port}"
    pasted: asyncio.Future[Any] | None = None
    try:
        redirect = f"{base}{quote(prefix)}/{{issuer_hash}}"
        request = await auth.start_authorization(challenge, redirect_uri=redirect)
        state = request.state
        text = (
            f"Open the link to sign in to {urlsplit(auth.server_url).netloc}. If the final page "
            "does not load, paste its URL as your answer."
        )
        ctx.log(f"{text} {request.url}", level="warn")
        pasted = asyncio.ensure_future(user_prompts.ask(text, details=request.url))
        done, _ = await asyncio.wait(
            (returned, pasted), timeout=SIGN_IN_TIMEOUT_S, return_when=asyncio.FIRST_COMPLETED
        )
        if not done:
            raise AuthorizationFailedError(f"sign-in timed out after {SIGN_IN_TIMEOUT_S:g} s")
        await auth.finish_authorization(str(done.pop().result()).strip())
    finally:
        release()
        await cancel_and_wait(pasted)
