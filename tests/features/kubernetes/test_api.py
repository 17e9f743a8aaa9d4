"""The client and an API server that throttles, forgets tokens or refuses."""

import asyncio
import contextlib
import itertools
import ssl
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from vgd_kernel.features.kubernetes import api
from vgd_kernel.features.kubernetes.api import Access, KubernetesApi, KubernetesError

pytestmark = pytest.mark.asyncio


@pytest.fixture
def pauses_s(monkeypatch):
    noted = []

    async def note(seconds):
        noted.append(seconds)

    monkeypatch.setattr(api, "asyncio", SimpleNamespace(**{**vars(asyncio), "sleep": note}))
    return noted


@contextlib.asynccontextmanager
async def client(*statuses):
    """Give a client of a server that answers so, and then with the token that it was shown."""
    left, logins = list(statuses), itertools.count(1)

    async def answer(request):
        if not left:
            return web.json_response({"token": request.headers["Authorization"]})
        headers = {"Retry-After": "7"} if left[0] == 429 else {}
        return web.json_response({"message": "not now"}, status=left.pop(0), headers=headers)

    def log_in():
        headers = {"Authorization": str(next(logins))}
        return Access(
            str(server.make_url("/")), "n", headers, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        )

    async with RawTestServer(answer) as server, KubernetesApi(access=log_in) as kubernetes:
        yield kubernetes


async def test_it_waits_as_long_as_a_throttling_server_asks(pauses_s):
    async with client(429, 503) as kubernetes:
        assert await kubernetes.get("Secret", "a") == {"token": "1"}
    assert pauses_s == [7.0, 0.5]


async def test_an_expired_token_is_read_again(pauses_s):
    async with client(401) as kubernetes:
        assert await kubernetes.get("Secret", "a") == {"token": "2"}


async def test_an_object_that_is_not_there_is_none_and_a_refusal_is_not_repeated(pauses_s):
    async with client(404, 403) as kubernetes:
        assert await kubernetes.get("Secret", "a") is None
        with pytest.raises(KubernetesError, match="GET api/v1/namespaces/n/secrets/a: not now"):
            await kubernetes.get("Secret", "a")
    assert pauses_s == []


async def test_it_gives_up_in_the_end(pauses_s):
    async with client(*[429] * 9) as kubernetes:
        with pytest.raises(KubernetesError) as failure:
            await kubernetes.get("Secret", "a")
    assert (failure.value.status, len(pauses_s)) == (429, api.RETRIES)
