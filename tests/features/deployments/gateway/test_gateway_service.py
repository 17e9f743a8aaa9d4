"""A server's gateway with real workers, all in this process."""

import asyncio
import base64
import contextlib
import socket
import ssl
from functools import partial
from unittest.mock import AsyncMock

import aiohttp
import bcrypt
import pytest
import pytest_asyncio
from nodered_cases.fixtures import make_certificate
from patience import PATIENCE_S
from ports import closed_port, free_port
from waiting import until

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.deployments.control.orders import Orders
from vgd_kernel.features.deployments.errors import RouteConflictError
from vgd_kernel.features.deployments.gateway import service as gateway
from vgd_kernel.features.deployments.gateway.ports import Ports
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.worker import hosted_http
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.port_holders import PortHolders
from vgd_kernel.services.network.webhook_forwarding import Front
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.net.http import HttpServer

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]

TAB = {"id": "tab", "type": "tab"}


def hook(url, text="", *, code="", method="get", **fields):
    """Return a flow that answers a route with a text, or with what Python code returns."""
    code = code or f"return {{**msg, 'payload': {text!r}}}"
    return [
        TAB,
        {"id": "in", "type": "http in", "z": "tab", "name": "hook", "url": url, "method": method,
         "wires": [["work"]], **fields},
        {"id": "work", "type": "python", "z": "tab", "code": code, "wires": [["out"]]},
        {"id": "out", "type": "http response", "z": "tab"},
    ]  # fmt: skip


ECHO_SOCKET = [
    TAB,
    {"id": "socket", "type": "websocket-listener", "path": "/live"},
    {"id": "in", "type": "websocket in", "z": "tab", "server": "socket", "wires": [["out"]]},
    {"id": "out", "type": "websocket out", "z": "tab", "server": "socket"},
]


class Workers:
    """A cluster of workers that are there already."""

    scheduler = dashboard = problem = ""

    def __init__(self, cards):
        self.cards = cards

    async def run(self, on_cards):
        on_cards(self.cards)

    def lost(self, card):
        pass

    async def close(self):
        pass


class Machine:
    """Servers, workers and runs of one user, whose default port is a free one."""

    def __init__(self, folder, stack, session):
        self.folder, self.stack, self.session = folder, stack, session
        self.port = free_port()
        self.holders = PortHolders(folder / "ports")
        self.default = NetworkSettings.model_construct(set(), http_port=self.port)

    async def worker(self, name, *, settings=None, more=(), **options):
        options = WorkerOptions(
            f"tcp://127.0.0.1:{closed_port()}",
            name=name,
            host="127.0.0.1",
            scratch=self.folder,
            **options,
        )
        services = {**network_services(settings or self.default, self.holders), **dict(more)}
        hosting = host_flows(options, installed(), services, {}, on_shutdown=print, on_scheduler=id)
        return (await self.stack.enter_async_context(hosting)).card

    @contextlib.asynccontextmanager
    async def server(self, *cards, name="server", settings=None, is_space=False):
        folder = self.folder / name
        store, cluster = Store(folder), ClusterSettings(workers=0, silent_after_s=PATIENCE_S)
        service = Deployments(store, cluster, Workers(list(cards)), journal_size=10)
        ports = Ports(settings or self.default, folder, folder, self.holders, is_space=is_space)
        try:
            await service.start()
            await service.gateway.start(ports)
            service.ensure_cluster()
            await until(lambda: len(service.workers()["workers"]) == len(cards))
            yield service
        finally:
            await service.close()
            store.close()

    async def run(self, flow):
        services = network_services(self.default, self.holders)
        run = await start(FlowDocument(flow), installed(), RunOptions(services=services))
        self.stack.push_async_callback(run.stop)
        return run, services[HttpServer]

    def url(self, path, port=0):
        return f"http://127.0.0.1:{port or self.port}{path}"

    async def get(self, url):
        async with self.session.get(self.url(url) if url[0] == "/" else url) as response:
            return await response.text() if response.ok else response.status


@pytest_asyncio.fixture
async def machine(tmp_path, monkeypatch):
    monkeypatch.setattr(gateway, "CHECK_S", 0.02)
    monkeypatch.setattr(hosted_http, "RETRY_S", 0.02)
    async with contextlib.AsyncExitStack() as stack:
        connector = aiohttp.TCPConnector(force_close=True)
        session = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))
        yield Machine(tmp_path, stack, session)


async def deploy(service, name, flow, **options):
    """Deploy a flow, wait until it runs, and return its first URL."""
    revision = (await service.put(name, flow, **options))["revision"]
    await until(lambda: service.describe(name)["running"] == revision)
    await until(lambda: service.describe(name)["state"] == "running")
    return next((each["url"] for each in service.describe(name)["urls"]), None)


async def test_deployments_on_different_workers_answer_at_one_address(machine):
    async with machine.server(await machine.worker("a"), await machine.worker("b")) as service:
        answer = await service.put("one", hook("/one", "1"))
        url = {"node": "in", "name": "hook", "kind": "http", "method": "GET"}
        assert answer["urls"] == [{**url, "url": machine.url("/one")}]
        assert await machine.get("/one") == "1"  # it waits for the start
        await deploy(service, "two", hook("/two/:id", "2"))
        assert {service.describe(name)["worker"] for name in ("one", "two")} == {"a", "b"}
        assert [await machine.get(p) for p in ("/TWO/7/", "/@one/one", "/three")] == ["2", "1", 404]

        await service.drain(service.describe("one")["worker"], on=True)
        await until(lambda: service.describe("one")["worker"] == service.describe("two")["worker"])
        assert await machine.get("/one") == "1"

        await deploy(service, "one", hook("/uno", "1"))
        assert [await machine.get(path) for path in ("/uno", "/one")] == ["1", 404]
        await service.set_desired("one", running=False)
        assert (await machine.get("/uno"), service.describe("one")["urls"]) == (404, [])


async def test_a_flow_sees_the_callers_address_cookies_and_upload(machine):
    code = """req = msg["req"]
sizes = [file["size"] for file in req["files"]]
msg["payload"] = [req["socket"], req["connection"], req["cookies"], req["hostname"], sizes]
return {**msg, "cookies": {"a": "1", "b": "2"}}"""
    async with machine.server(await machine.worker("a")) as service:
        url = await deploy(service, "up", hook("/up", code=code, method="post", upload=True))
        form = aiohttp.FormData()
        form.add_field("file", bytes(900_000), filename="zeros")
        headers = {"Cookie": 'cart=3; username-localhost-8888="2|1:0|secret"; _xsrf=2|a'}
        port = free_port()
        connector = aiohttp.TCPConnector(local_addr=("127.0.0.1", port))
        async with (
            aiohttp.ClientSession(connector=connector) as session,
            session.post(url, data=form, headers=headers) as response,
        ):
            caller = {"remoteAddress": "127.0.0.1", "remotePort": port}
            assert await response.json() == [caller, caller, {"cart": "3"}, "127.0.0.1", [900_000]]
            assert set(response.cookies) == {"a", "b"}


async def test_a_websocket_carries_text_and_bytes_and_ends_with_its_deployment(machine):
    async with machine.server(await machine.worker("a")) as service:
        url = await deploy(service, "live", ECHO_SOCKET)
        assert url == f"ws://127.0.0.1:{machine.port}/live"
        await deploy(service, "other", hook("/other"))  # keeps the port open
        async with machine.session.ws_connect(url) as connection:
            await connection.send_str("grüß")
            await connection.send_bytes(b"\0\xff")
            assert [(await connection.receive()).data for _ in range(2)] == ["grüß", b"\0\xff"]
            await service.remove("live")
            assert (await connection.receive()).type == aiohttp.WSMsgType.CLOSE


async def test_replicas_take_turns(machine):
    code = "n = flow.get('n') or 0\nflow.set('n', n + 1)\nreturn {**msg, 'payload': str(n)}"
    async with machine.server(await machine.worker("a"), await machine.worker("b")) as service:
        await deploy(service, "many", hook("/n", code=code), placement=Placement(replicas=2))
        assert [await machine.get("/n") for _ in range(4)] == ["0", "0", "1", "1"]


async def test_a_second_claim_of_a_route_is_refused_however_it_comes(machine):
    async with machine.server(await machine.worker("a")) as service:
        await deploy(service, "old", hook("/a/:id", "old"))
        conflict = r'GET /A/:x/ of "new" conflicts with GET /a/:id of the deployment "old"'
        with pytest.raises(RouteConflictError, match=conflict):
            await service.put("new", hook("/A/:x/"))
        with pytest.raises(RouteConflictError):
            await service.put("new", hook("${WHERE}"), environment={"WHERE": "/a/list"})
        assert [each["name"] for each in service.all()] == ["old"]
        await deploy(service, "disabled", hook("/a/:id", d=True))

        await service.set_desired("old", running=False)
        assert await deploy(service, "new", hook("/a/:x", "new")) == machine.url("/a/:x")
        assert await machine.get("/a/1") == "new"
        with pytest.raises(RouteConflictError, match='stop "new" first'):
            await service.set_desired("old", running=True)
        await deploy(service, "old", hook("/b"))
        with pytest.raises(RouteConflictError):
            await service.rollback("old", 1)

        both = (service.put(name, hook("/c")) for name in ("first", "second"))
        results = await asyncio.gather(*both, return_exceptions=True)
        assert sum(isinstance(each, RouteConflictError) for each in results) == 1


async def test_a_stage_has_its_own_prefix_and_never_gets_the_requests_of_another(machine):
    card = await machine.worker("a")
    async with machine.server(card) as service:
        await deploy(service, "shop.production", hook("/pay", "real"))
        url = await deploy(service, "shop.dev", hook("/pay", "play"))
        assert url == machine.url("/@shop.dev/pay")
        described = service.describe("shop.dev")
        assert '"shop.production"' in described["url_notes"][0]
        assert described["condition"]["state"] == "running"
    async with machine.server(card) as service:
        await until(lambda: service.describe("shop.dev")["urls"])  # the worker may have the port
        assert [await machine.get(each) for each in ("/pay", url)] == ["real", "play"]
        await service.set_desired("shop.production", running=False)
        assert [await machine.get(each) for each in ("/pay", url)] == [404, "play"]


async def test_machines_that_serve_one_route_each_keep_it_on_their_own_port(machine):
    ports = {site: free_port() for site in ("north", "south")}
    cards = [
        await machine.worker(site, settings=NetworkSettings(http_port=port), labels={"site": site})
        for site, port in ports.items()
    ]
    async with machine.server(*cards) as service:
        for site in ports:
            placement = Placement(labels={"site": site}, when_alone="here")
            url = await deploy(service, site, hook("/status", site), placement=placement)
            assert await machine.get(url) == site
    for site, port in ports.items():  # also without the server
        assert await machine.get(machine.url("/status", port)) == site


async def test_stored_deployments_that_conflict_both_answer_and_can_be_updated(machine):
    store = Store(machine.folder / "server")
    for now, name in enumerate(("older", "newer")):
        flow = hook("/hook", name)
        store[DeploymentTable].put(
            name, flow=flow, placement=Placement(), environment={}, owner="", now=now
        )
    store.close()
    async with machine.server(await machine.worker("a")) as service:
        await until(lambda: service.describe("older")["urls"])
        assert await machine.get("/hook") == "older"
        assert await machine.get(await deploy(service, "newer", hook("/hook", "2"))) == "2"
        condition = service.describe("newer")["condition"]
        assert condition["state"] == "degraded"
        assert 'belongs to the deployment "older"' in condition["reason"]


async def test_a_run_beside_a_deployment_moves_to_another_port_and_says_so(machine):
    async with machine.server(await machine.worker("a")) as service:
        await deploy(service, "hook", hook("/hook", "deployed"))
        _, server = await machine.run(hook("/hook", "run"))
        assert machine.url("", server.port) in server.detour
        assert await machine.get(machine.url("/hook", server.port)) == "run"
        assert await machine.get("/hook") == "deployed"


async def test_a_deployment_beside_a_run_answers_at_once_and_gets_the_port_later(machine):
    run, _ = await machine.run(hook("/hook", "run"))
    async with machine.server(await machine.worker("a")) as service:
        url = await deploy(service, "hook", hook("/hook", "deployed"))
        assert [await machine.get(each) for each in ("/hook", url)] == ["run", "deployed"]
        assert "in use by a running flow" in service.describe("hook")["url_notes"][0]
        await run.stop()
        await until(lambda: not service.describe("hook")["url_notes"])
        assert [await machine.get(each) for each in ("/hook", url)] == ["deployed", "deployed"]


async def test_a_second_server_keeps_a_port_of_its_own_and_never_takes_the_first(machine):
    first, second = [await machine.worker(name, embedded=True) for name in "ab"]
    async with machine.server(first) as one:
        await deploy(one, "hook", hook("/hook", "one"))
        async with machine.server(second, name="second") as two:
            url = await deploy(two, "hook", hook("/hook", "two"))
            assert [await machine.get(each) for each in ("/hook", url)] == ["one", "two"]
            assert "Another server" in two.describe("hook")["url_notes"][0]
        await one.remove("hook")
    async with machine.server(second, name="second") as two:
        await until(lambda: two.describe("hook")["urls"])
        assert two.describe("hook")["urls"][0]["url"] == url
        assert machine.holders.of(machine.port) is None


@pytest.mark.parametrize("is_set", [False, True])
async def test_behind_vgd_serve_the_default_port_is_named_or_left_free(machine, is_set):
    settings = NetworkSettings(http_port=free_port())
    services = network_services(settings, machine.holders)
    run = await start(FlowDocument(hook("/own")), installed(), RunOptions(services=services))
    machine.stack.push_async_callback(run.stop)
    card = await machine.worker("a", embedded=True)
    async with (
        Front(services[HttpServer], ()).open(machine.folder / "server"),
        machine.server(card, settings=settings if is_set else None) as service,
    ):
        url = await deploy(service, "hook", hook("/hook", "1"))
        assert url == machine.url("/hook", settings.http_port)
        notes = service.describe("hook")["url_notes"]
        if is_set:
            assert (notes, machine.holders.of(machine.port)) == ([], None)
        else:
            assert machine.url("") in notes[0]
            assert f"VGD_HTTP_PORT={settings.http_port}" in notes[0]
            assert await machine.get("/hook") == "1"


async def test_a_request_to_vgd_serve_waits_for_the_routes_of_a_server_that_starts(machine):
    settings, card = (
        NetworkSettings(http_port=free_port()),
        await machine.worker("a", embedded=True),
    )
    async with machine.server(card, settings=settings) as service:
        url = await deploy(service, "hook", hook("/hook", "1"))
    services = network_services(settings, machine.holders)
    run = await start(FlowDocument(hook("/own")), installed(), RunOptions(services=services))
    machine.stack.push_async_callback(run.stop)
    async with Front(services[HttpServer], ()).open(machine.folder / "server"):
        early = asyncio.ensure_future(machine.get(url))
        await machine.get(machine.url("/own", settings.http_port))
        async with machine.server(card, settings=settings):
            assert await early == "1"


async def test_vgd_serve_forwards_no_request_past_node_reds_middleware(machine):
    settings = NetworkSettings(http_port=free_port())
    services = network_services(settings, machine.holders)
    run = await start(FlowDocument(hook("/own")), installed(), RunOptions(services=services))
    machine.stack.push_async_callback(run.stop)
    refusals = services[HttpServer].routes.refusals  # settings.js fills them
    card = await machine.worker("a", embedded=True)
    async with (
        Front(services[HttpServer], ()).open(machine.folder / "server"),
        machine.server(card, settings=settings) as service,
    ):
        url = await deploy(service, "hook", hook("/hook", "1"))
        refusals["websocket"] = "webSocketNodeVerifyClient"
        assert await machine.get(url) == "1"
        refusals["http"] = "httpNodeMiddleware"
        async with machine.session.get(url) as response:
            assert response.status == 503
            assert "VGD_HTTP_PORT" in await response.text()


async def test_each_space_of_a_hub_has_a_port_of_its_own(machine):
    urls = {}
    for name in ("ada", "ben"):
        card = await machine.worker(name, embedded=True)
        space = machine.server(card, name=name, is_space=True)
        service = await machine.stack.enter_async_context(space)
        urls[name] = await deploy(service, "hook", hook("/hook", name))
    assert {name: await machine.get(url) for name, url in urls.items()} == {n: n for n in urls}
    assert machine.url("/hook") not in urls.values()


async def test_a_configured_port_that_another_program_holds_is_an_error(machine):
    settings = NetworkSettings(http_port=machine.port)
    async with machine.server(await machine.worker("a"), settings=settings) as service:
        with socket.create_server(("127.0.0.1", machine.port)):
            assert await machine.get(await deploy(service, "hook", hook("/hook", "1"))) == "1"
            condition = service.describe("hook")["condition"]
            assert condition["state"] == "degraded"
            assert f"Port {machine.port} is in use by another program" in condition["reason"]
        await until(lambda: service.describe("hook")["condition"]["state"] == "running")
        assert await machine.get("/hook") == "1"


async def test_a_server_that_stops_stores_what_on_stop_writes(machine):
    count = "flow.set('stops', (flow.get('stops') || 0) + 1)"
    flow = hook("/hook")
    flow[2] = {"id": "work", "type": "function", "z": "tab", "finalize": count, "wires": [["out"]],
               "func": "msg.payload = String(flow.get('stops')); return msg"}  # fmt: skip
    scripts = {JavaScriptFactory: MiniRacerFactory()}
    start_worker = partial(machine.worker, "a", more=scripts, embedded=True)
    machine.stack = contextlib.AsyncExitStack()  # an embedded worker ends with its server
    async with machine.stack, machine.server(await start_worker()) as service:
        url = await deploy(service, "hook", flow)
        assert await machine.get(url) == "undefined"
    async with machine.stack, machine.server(await start_worker()) as service:
        await until(lambda: service.describe("hook")["urls"])
        assert await machine.get(service.describe("hook")["urls"][0]["url"]) == "1"


async def test_a_worker_answers_in_place_of_its_server_while_that_is_down(machine, monkeypatch):
    monkeypatch.setattr(Orders, "stop_embedded", AsyncMock())  # as when the server crashes
    card = await machine.worker("a", embedded=True)
    async with machine.server(card) as service:
        await deploy(service, "hook", hook("/hook", "1"))
    await until(lambda: machine.holders.of(machine.port))
    assert [await machine.get(path) for path in ("/hook", "/elsewhere")] == ["1", 503]
    async with machine.server(card) as service:
        await until(lambda: service.describe("hook")["urls"])
        assert service.describe("hook")["urls"][0]["url"] == machine.url("/hook")
        assert machine.holders.of(machine.port).role == "server"


async def test_a_worker_that_is_open_to_the_network_keeps_the_port_beside_its_server(machine):
    settings = NetworkSettings(http_host="0.0.0.0", http_port=machine.port)
    async with machine.server(await machine.worker("a", settings=settings)) as service:
        await until(lambda: any(each.address[0] for each in service.gateway._workers.values()))
        with pytest.raises(FlowError, match="the port of worker a has no password"):
            await service.put("hook", hook("/hook", "1"))
        url = await deploy(service, "hook", hook("/hook", "1"), public=True)
        assert [await machine.get(each) for each in ("/hook", url)] == ["1", "1"]
        assert machine.holders.of(machine.port).host == "0.0.0.0"


async def test_an_open_port_needs_a_password_or_a_public_deployment(machine):
    settings = NetworkSettings(http_host="0.0.0.0", http_port=machine.port)
    card = await machine.worker("a", embedded=True)
    async with machine.server(card) as service:
        await deploy(service, "stored", hook("/stored", "1"))
        assert service.describe("stored")["url_notes"] == []
    async with machine.server(card, settings=settings) as service:
        await until(lambda: service.describe("stored")["urls"])
        assert await machine.get("/stored") == "1"
        assert "open to the network" in service.describe("stored")["url_notes"][0]
        for flow in (hook("/hook"), hook("${PATH_OF_WORKER}"), ECHO_SOCKET):
            with pytest.raises(FlowError, match=r"server's port has no password.*public=True"):
                await service.put("hook", flow)
        await deploy(service, "hook", hook("/hook", "1"), public=True)
        await deploy(service, "hook", hook("/hook", "2"))
        with pytest.raises(FlowError, match="no password"):
            await service.put("hook", hook("/hook"), public=False)
    login = {"http_node_auth": "ada:" + "0" * 32}
    settings = NetworkSettings(http_host="0.0.0.0", http_port=machine.port, **login)
    async with machine.server(card, settings=settings) as service:
        await deploy(service, "other", hook("/other"))
        assert service.describe("other")["url_notes"] == []


async def test_a_worker_on_another_address_of_the_machine_keeps_the_same_port(machine):
    settings = NetworkSettings(http_host="127.0.0.2", http_port=machine.port)
    async with machine.server(await machine.worker("a", settings=settings)) as service:
        url = await deploy(service, "hook", hook("/hook", "1"))
        own_url = f"http://127.0.0.2:{machine.port}/hook"
        assert [await machine.get(each) for each in (url, own_url)] == ["1", "1"]


async def test_the_servers_password_tls_and_static_files_cover_deployments(machine, tmp_path):
    await make_certificate(tmp_path)
    (tmp_path / "public").mkdir()
    (tmp_path / "public/a.txt").write_text("file")
    settings = NetworkSettings(
        http_port=machine.port,
        http_node_auth=f"ann:{bcrypt.hashpw(b'tulip', bcrypt.gensalt(4)).decode()}",
        http_static=tmp_path / "public",
        https_cert=tmp_path / "cert.pem",
        https_key=tmp_path / "key.pem",
    )
    tls, http = ssl.create_default_context(cafile=tmp_path / "cert.pem"), machine.session
    ann = {"Authorization": f"Basic {base64.b64encode(b'ann:tulip').decode()}"}
    async with machine.server(await machine.worker("a"), settings=settings) as service:
        origin = (await deploy(service, "one", hook("/one", "1"))).removesuffix("/one")
        assert origin == f"https://127.0.0.1:{machine.port}"
        for path, text in (("/one", "1"), ("/@one/one", "1"), ("/a.txt", "file")):
            for headers, expected in ((ann, text), ({}, "Unauthorized")):
                async with http.get(origin + path, ssl=tls, headers=headers) as response:
                    assert await response.text() == expected
        url = await deploy(service, "echo", ECHO_SOCKET)
        with pytest.raises(aiohttp.WSServerHandshakeError):
            await http.ws_connect(url, ssl=tls)
        async with http.ws_connect(url, ssl=tls, headers=ann) as connection:
            await connection.send_str("hi")
            assert await connection.receive_str() == "hi"


async def test_a_route_that_its_worker_withdraws_answers_503(machine, monkeypatch):
    monkeypatch.setattr(gateway, "WAIT_S", 0.01)
    card = await machine.worker("a", embedded=True)
    async with machine.server(card) as service:
        url = await deploy(service, "hook", hook("/hook", "1"))
        assert await machine.get(url) == "1"
        shutting_down = {"replicas": {"hook": []}, "host": "127.0.0.1", "port": machine.port}
        service.controller.on_routes(card.address, shutting_down)
        assert (await machine.get(url), await machine.get("/other")) == (503, 404)
