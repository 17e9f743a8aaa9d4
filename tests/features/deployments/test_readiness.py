"""The probes of a worker, and how it drains."""

import asyncio
from contextlib import closing

import httpx
import pytest
import pytest_asyncio
from patience import PATIENCE_S
from waiting import until

from vgd_kernel.features.deployments.planner import REPLICA_LABEL, Candidate, Requirements, plan
from vgd_kernel.features.deployments.worker import monitoring
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.monitoring import Readiness, drain
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.model import installed
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.services.telemetry.metrics_port import metrics_port
from vgd_kernel.toolkit.net.http import HttpServer

FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "get", "type": "http in", "z": "t", "url": "/a", "method": "get", "wires": [["out"]]},
    {"id": "put", "type": "http in", "z": "t", "url": "/a", "method": "put", "wires": [["out"]]},
    {"id": "out", "type": "http response", "z": "t"},
]


@pytest_asyncio.fixture
async def host():
    server = FlowHttpServer(NetworkSettings(http_port=0, drain_timeout_s=PATIENCE_S))
    host = FlowHost(installed(), {HttpServer: server}, {})
    yield host
    await host.close()


def client_of(port):
    url = f"http://127.0.0.1:{port}"
    return httpx.AsyncClient(base_url=url, timeout=PATIENCE_S, trust_env=False)


@pytest.mark.asyncio
async def test_a_worker_is_ready_only_while_it_serves_and_probes_need_no_token(host):
    settings = TelemetrySettings(metrics_port=0, metrics_token="secret")
    async with (
        metrics_port(settings, list, Readiness(host).problem) as port,
        client_of(port) as client,
    ):

        async def probe(name="ready"):
            return (await client.get(f"/metrics?probe={name}")).status_code

        assert [await probe(name) for name in ("live", "ready", "other")] == [200, 503, 401]
        await host.start(Order("f", 1, 1, FLOW, {}))
        assert await probe() == 200
        host.hold((), on=True)
        assert await probe() == 503
        host.hold((), on=False)
        assert await probe() == 200
        await drain(host)
        assert (await probe(), await probe("live")) == (503, 200)


@pytest.mark.asyncio
@pytest.mark.parametrize("method", ["GET", "PUT"])
@pytest.mark.parametrize(("is_stuck", "status"), [(False, 200), (True, 503)])
async def test_a_drain_waits_for_open_requests_until_its_timeout(host, method, is_stuck, status):
    await host.start(Order("f", 1, 1, FLOW, {}))
    host.hold((), on=True)
    if is_stuck:
        host.http.settings = host.http.settings.model_copy(update={"drain_timeout_s": 0.01})

    async def shut_down():
        await drain(host)
        host.http.close()

    async with client_of(host.http.own_port) as client:
        request = asyncio.ensure_future(client.request(method, "/a"))
        await until(lambda: host.http.routes.waiting, "the request")
        stopping = asyncio.ensure_future(shut_down())
        await until(lambda: host.http.is_draining, "the drain")
        host.hold((), on=is_stuck)
        response, _ = await asyncio.gather(request, stopping)
    assert (response.status_code, response.headers["connection"]) == (status, "close")


@pytest.mark.asyncio
@pytest.mark.parametrize("is_receiver_up", [True, False])
async def test_a_drain_waits_for_an_outbox_that_delivers(
    host, tmp_path, monkeypatch, is_receiver_up
):
    monkeypatch.setattr(monitoring, "OUTBOX_STALL_S", PATIENCE_S if is_receiver_up else 0)
    with closing(Outbox(tmp_path / "outbox")) as outbox:
        outbox.put([(0.0, b"a"), (0.0, b"b")])
        if is_receiver_up:
            asyncio.get_running_loop().call_later(0.1, outbox.remove, [1, 2])
        await drain(host)
        assert monitoring.undelivered(host) == (0 if is_receiver_up else 2)


def test_a_pinned_worker_takes_only_its_own_replica_of_the_main_part():
    labels = {"flow": "a"}
    asks = [Requirements(id, "a/main", labels) for id in ("a", "a#1", "a#2")] + [
        Requirements("a/b", "a/b", labels)
    ]
    seats = [Candidate(n, n, {**labels, REPLICA_LABEL: n}) for n in "12"]
    result = plan(asks, seats, {})
    assert result.places == {"a#1": "1", "a#2": "2", "a/b": "1"}
    assert "vgd-replica=0" in result.waiting["a"]
