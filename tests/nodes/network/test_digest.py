"""Digest authentication against real servers."""

import hashlib
import re

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

CHALLENGE = 'Digest realm="r", nonce="n", qop="auth-int", algorithm=SHA-256-sess'


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


async def protected(request):
    if request.path == "/moved":
        return web.Response(status=307, headers={"Location": request.query["to"]})
    if sent := dict(re.findall(r'(\w+)="?([^",]+)', request.headers.get("Authorization", ""))):
        user = sha256(f"{sha256('me:r:secret')}:n:{sent['cnonce']}")
        target = sha256(f"POST:{request.path_qs}:{sha256(await request.text())}")
        expected = sha256(f"{user}:n:{sent['nc']}:{sent['cnonce']}:auth-int:{target}")
        return web.Response(text="welcome" if sent["response"] == expected else "wrong")
    return web.Response(status=401, text="anonymous", headers={"WWW-Authenticate": CHALLENGE})


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("path", "expected"),
    [("/x?a=1", "welcome"), ("/moved?to=/x", "welcome"), ("/moved?to={other}", "anonymous")],
)
async def test_only_the_requested_origin_gets_the_credentials(open_flow, path, expected):
    async with RawTestServer(protected) as own, RawTestServer(protected) as other:
        url = f"http://127.0.0.1:{own.port}{path.format(other=other.make_url('/x'))}"
        ask = {
            "id": "ask", "type": "http request", "method": "POST", "url": url, "authType": "digest",
            "credentials": {"user": "me", "password": "secret"}, "wires": [["out"]],
        }  # fmt: skip
        async with open_flow(ask) as flow:
            flow.run.send("ask", {"payload": "body"})
            assert (await flow.received())[0]["payload"] == expected
