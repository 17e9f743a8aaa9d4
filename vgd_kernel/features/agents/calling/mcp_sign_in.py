"""Interactive OAuth for MCP: the user signs in once in a browser, and the SDK refreshes tokens.

The sign-in link appears as an open question of the config node. The browser is redirected to the
flows' port; if it cannot reach that port, the user pastes the redirect URL as the answer.
"""

from __future__ import annotations

import asyncio
from typing import Any
from urllib.parse import quote, urlsplit

from mcp.client.oauth import (
    AuthorizationFailedError,
    Challenge,
    FileOAuthStore,
    OAuthApp,
    RegisteredClient,
    ServerSettings,
    UserAuth,
)

from vgd_kernel.features.agents.routing.link import RouterLink
from vgd_kernel.model.net.http import HttpServer
from vgd_kernel.system.tasks import cancel_and_wait

SIGN_IN_TIMEOUT_S = 600.0
"""Sign-in timeout; the SDK discards a pending sign-in after ten minutes."""

_PAGE_HEADERS = [(b"content-type", b"text/plain; charset=utf-8"), (b"cache-control", b"no-store")]


def sign_in_auth(link: RouterLink) -> UserAuth:
    """Return the request authenticator for a link whose login kind is ``person``."""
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
        authorization_handler=handle if link.inquiries else None,
        client_metadata_url=document,
        server_settings={url: settings},
    )
    return app.auth(url, user_id="local")


async def _sign_in(link: RouterLink, auth: UserAuth, challenge: Challenge | None) -> None:
    ctx, inquiries = link.ctx, link.inquiries
    assert ctx is not None, "only nodes that run ask people"
    assert inquiries is not None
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
    release = server.add_app(prefix, page)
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
        pasted = asyncio.ensure_future(inquiries.ask(text, details=request.url))
        done, _ = await asyncio.wait(
            (returned, pasted), timeout=SIGN_IN_TIMEOUT_S, return_when=asyncio.FIRST_COMPLETED
        )
        if not done:
            raise AuthorizationFailedError(f"sign-in timed out after {SIGN_IN_TIMEOUT_S:g} s")
        await auth.finish_authorization(str(done.pop().result()).strip())
    finally:
        release()
        await cancel_and_wait(pasted)
