"""How a port recognizes its owner: by account, by the server's token, or by a link."""

import httpx
import pytest
import pytest_asyncio

from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.system import first_hop
from vgd_kernel.system.first_hop import FirstHop, owner_link, owner_token, token_file
from vgd_kernel.system.http_access import Access, respond
from vgd_kernel.toolkit.net.http import HttpRoute

pytestmark = pytest.mark.asyncio

REMOTE = {"X-Forwarded-For": "192.0.2.7"}


async def page(scope, receive, send):
    await respond(send, (200, {}, scope["path"].removeprefix(scope["root_path"]).encode()))


@pytest_asyncio.fixture
async def client(request):
    """Return a client of routes that declare no access, a password or a token."""
    server = FlowHttpServer(NetworkSettings(http_port=0, **getattr(request, "param", {})))
    route = HttpRoute("get", "/route", lambda _, response: response.answer(200, (), b""), print)
    removals = [
        server.add_route(route),
        server.add_app("/page", page),
        server.add_app("/password", page, Access(password="näher", uses_browser_prompt=True)),
        server.add_app("/token", page, Access(token="own")),
    ]
    async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{server.port}") as client:
        client.app = server.routes.app
        yield client
    for remove in removals:
        remove()


async def statuses(client, headers=None, prefix=""):
    paths = ("/route", "/page", "/password", "/token")
    return [(await client.get(prefix + path, headers=headers)).status_code for path in paths]


async def test_a_route_that_declares_nothing_is_the_owner_s_alone(client):
    assert await statuses(client) == [200, 200, 401, 401]
    assert await statuses(client, REMOTE) == [403, 403, 401, 401]
    transport = httpx.ASGITransport(FirstHop(client.app), client=("192.0.2.7", 1))
    async with httpx.AsyncClient(transport=transport, base_url="http://localhost:1") as remote:
        assert await statuses(remote) == [403, 403, 401, 401]


@pytest.mark.parametrize("client", [{"http_trust_account": False}], indirect=True)
async def test_a_space_admits_no_account(client):
    assert await statuses(client) == [403, 403, 401, 401]


async def test_the_server_s_token_replaces_a_password_but_not_a_node_s_token(client):
    headers = {**REMOTE, "Authorization": f"Bearer {owner_token()}"}
    assert await statuses(client, headers) == [200, 200, 200, 401]
    token_file().unlink()
    assert await statuses(client, headers) == [403, 403, 401, 401]


async def test_a_browser_is_asked_for_a_password_which_other_sites_cannot_use(client):
    assert (await client.get("/password")).headers["www-authenticate"].startswith("Basic")
    assert (await client.get("/password", auth=("", "näher"), headers=REMOTE)).status_code == 200
    other_site = {"Origin": "https://other.example"}
    assert (
        await client.get("/password", auth=("", "näher"), headers=other_site)
    ).status_code == 403


async def test_a_refused_browser_enters_the_token_and_gets_a_link_to_that_page_alone(client):
    client.headers.update({**REMOTE, "Accept": "text/html"})
    assert 'action="?vgd-token"' in (await client.get("/page")).text
    wrong = await client.post("/page?vgd-token", data={"token": "vgd_wrong"})
    assert (wrong.status_code, "The token is wrong" in wrong.text) == (403, True)
    link = (await client.post("/page?vgd-token", data={"token": owner_token()})).headers["location"]
    assert owner_token() not in link
    assert (await client.get(f"{link}/socket")).text == "/socket"
    assert await statuses(client, prefix=link.removesuffix("/page")) == [404, 200, 404, 404]


async def test_links_carry_a_token_only_where_accounts_cannot_be_checked(client, monkeypatch):
    url = str(client.base_url.join("/page"))
    monkeypatch.setattr(first_hop, "can_check_accounts", lambda: True)
    assert owner_link(url) == url
    monkeypatch.setattr(first_hop, "can_check_accounts", lambda: False)
    monkeypatch.setattr(first_hop, "is_own_account", lambda *ends: False)
    assert owner_link("https://plant.example/page") == "https://plant.example/page"
    assert (await client.get(url)).status_code == 403
    assert (await client.get(owner_link(url))).status_code == 200
    assert await statuses(client, prefix=httpx.URL(owner_link(url[:-5])).path) == [
        200,
        200,
        401,
        401,
    ]
