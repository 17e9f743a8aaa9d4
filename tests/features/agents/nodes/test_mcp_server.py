"""Signing in to an MCP server."""

from __future__ import annotations

from urllib.parse import urlencode

import httpx
import pytest
from counterparts import calling, result_of, serving
from mcp.server import MCPServer
from starlette.requests import Request
from starlette.responses import JSONResponse, RedirectResponse
from waiting import wait_until

pytestmark = pytest.mark.exhaustive


class Guarded:
    """An MCP server that is its own authorization server; only the newest token is good."""

    def __init__(self):
        self.tokens, self.grants = 0, []

    def app(self, url):
        server = MCPServer("guarded")
        server.add_tool(lambda: "open", name="door", structured_output=False)
        inner = server.streamable_http_app()
        endpoints = {
            f"{n}_endpoint": f"{url}/{n}" for n in ("authorization", "token", "registration")
        }
        about = {"issuer": url, "code_challenge_methods_supported": ["S256"], **endpoints}

        async def answer(request):
            match request.url.path:
                case "/.well-known/oauth-protected-resource/mcp":
                    return JSONResponse({"resource": f"{url}/mcp", "authorization_servers": [url]})
                case "/.well-known/oauth-authorization-server":
                    return JSONResponse(about)
                case "/registration":
                    return JSONResponse({**await request.json(), "client_id": "c"}, 201)
                case "/authorization":
                    query = urlencode({"code": "x", "state": request.query_params["state"]})
                    return RedirectResponse(f"{request.query_params['redirect_uri']}?{query}")
                case "/token":
                    self.tokens += 1
                    self.grants.append((await request.form())["grant_type"])
                    issued = {"access_token": f"t{self.tokens}", "refresh_token": "r"}
                    return JSONResponse({**issued, "token_type": "Bearer"})
            is_good = request.headers.get("authorization") == f"Bearer t{self.tokens}"
            return inner if is_good else JSONResponse({}, 401, {"WWW-Authenticate": "Bearer"})

        async def app(scope, receive, send):
            chosen = await answer(Request(scope, receive)) if scope["type"] == "http" else inner
            await chosen(scope, receive, send)

        return app


@pytest.mark.parametrize(
    "reaches_the_flow", [True, False], ids=["never returns a response", "pastes"]
)
def test_a_person_signs_in_once_and_expired_tokens_are_renewed(reaches_the_flow):
    guarded = Guarded()
    with serving(guarded.app) as url:
        server = {"url": f"{url}/mcp", "login": "person"}
        flow = calling("mcp tool", ("server", "mcp server", server), tool="door")
        with flow.run() as run:
            run.send("node", {"payload": {}})
            (question,) = run.questions(count=1, timeout_s=60)
            page = httpx.get(
                question["details"], follow_redirects=reaches_the_flow, trust_env=False
            )
            if not reaches_the_flow:
                run.answer(question, page.headers["location"])
            assert (wait_until(lambda: run.values("out")), run.questions()) == (["open"], [])
        guarded.tokens += 1
        with flow.run() as run:
            assert result_of(run, {})["payload"] == "open"
    assert guarded.grants == ["authorization_code", "refresh_token"]
