"""Links between a server and workers with identities, over real sockets."""

import asyncio
import contextlib
import time
from dataclasses import replace

import pytest
from patience import PATIENCE_S
from ports import closed_port

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.features.deployments.errors import WorkerRefusedError
from vgd_kernel.features.deployments.heartbeat import watch_heartbeat
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.worker.worker import serve
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model.errors import PlatformError, WorkerLostError
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.handshake import PROTOCOL
from vgd_kernel.services.security.authority import Authority

NOWHERE = f"tls://127.0.0.1:{closed_port()}"


@pytest.fixture
def authority(tmp_path):
    return Authority.create(tmp_path / "authority")


@contextlib.asynccontextmanager
async def working(identity, **options):
    """Run a worker; give its card and its task."""
    ready, stop = asyncio.get_running_loop().create_future(), asyncio.Event()
    given = WorkerOptions(NOWHERE, identity=identity, **options)
    task = asyncio.ensure_future(
        serve(given, Registry(), {}, {}, stop=stop, on_ready=ready.set_result)
    )
    try:
        yield await ready, task
    finally:
        stop.set()
        await asyncio.wait({task})


@pytest.mark.asyncio
async def test_a_server_speaks_to_a_worker_and_hears_its_pulse_by_tls(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    async with working(worker) as (card, _):
        assert (card.name, card.secure) == ("edge-1", True)
        link = await Link.connect(card, server)
        running = asyncio.ensure_future(link.run(lambda _: None, silent_after_s=PATIENCE_S))
        assert (await link.request("certify"))["request"].startswith("-----BEGIN CERTIFICATE REQ")
        assert str(link.peer) == "worker edge-1"
        assert link.card.wires_key.encode() == worker.curve.public
        done, _ = await asyncio.wait({running}, timeout=0.5)
        assert not done, "the pulse is heard"
        link.abort()
        await running


@pytest.mark.asyncio
async def test_the_key_for_messages_has_to_be_that_of_the_certificate(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    card = WorkerCard(
        "edge-1", "127.0.0.1", 0, 0, "", secure=True, wires_key="of another", protocol=PROTOCOL
    )

    async def accept(reader, writer):
        channel = Channel(reader, writer)
        await channel.read()
        channel.write({"card": card.to_json(), "hosted": []})
        await channel.read()
        await channel.drop()

    context = worker.server_context("server")
    async with await asyncio.start_server(accept, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        with pytest.raises(WorkerRefusedError, match="does not match its certificate"):
            await Link.connect(replace(card, port=port), server)


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_frozen_worker_is_noticed_in_time_by_tls(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    frozen = []

    def accept(_, writer):
        writer.transport.pause_reading()  # nothing is answered any more
        frozen.append(writer)

    context = worker.server_context("server")
    async with await asyncio.start_server(accept, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        async with asyncio.timeout(30):
            reason = await watch_heartbeat(
                "127.0.0.1", port, silent_after_s=0.5, context=server.client_context("worker")
            )
        assert reason == "no heartbeat for 0.5 s"
        for writer in frozen:
            writer.transport.abort()


@pytest.mark.exhaustive_after(1)
@pytest.mark.asyncio
@pytest.mark.parametrize("role", ["worker", "client"])
async def test_only_a_server_may_use_a_flow_host(role, authority, tmp_path):
    other = authority.issue("other", role, tmp_path / "other")
    async with working(authority.issue("edge-1", "worker", tmp_path / "edge-1")) as (card, _):
        with pytest.raises(WorkerLostError):
            await Link.connect(card, other)


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_server_says_why_it_refuses_a_worker(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    foreign = Authority.create(tmp_path / "other").issue("edge-1", "worker", tmp_path / "foreign")
    async with working(foreign) as (card, _):
        with pytest.raises(WorkerRefusedError, match="is from another authority"):
            await Link.connect(card, server)
        with pytest.raises(WorkerRefusedError, match="this server has none"):
            await Link.connect(card)
    async with working(authority.issue("edge-2", "worker", tmp_path / "edge-2")) as (card, _):
        authority.revoke("edge-2")
        server.take(revoked=authority.revoked)
        with pytest.raises(WorkerRefusedError, match=r"was revoked\. Run `vgd ca token NAME`"):
            await Link.connect(card, server)


@pytest.mark.asyncio
async def test_a_revoked_worker_ends_and_says_why(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    async with working(worker) as (card, task):
        link = await Link.connect(card, server)
        running = asyncio.ensure_future(link.run(lambda _: None, silent_after_s=PATIENCE_S))
        authority.revoke("edge-1")
        await link.request("trust", revoked=authority.revoked.decode())
        with pytest.raises(PlatformError, match="the worker edge-1 was revoked"):
            await task
        await running


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_worker_does_not_start_where_it_would_not_be_believed(authority, tmp_path):
    past = Authority(tmp_path / "authority", clock=lambda: time.time() - 7200)
    expired = past.issue("old", "worker", tmp_path / "old", lifetime_s=3600)
    expired = type(expired)(expired.folder)
    client = authority.issue("me", "client", tmp_path / "me")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    for options, reason in (
        (WorkerOptions("tcp://192.0.2.1:8786"), "vgd ca token NAME.*vgd worker --join"),
        (WorkerOptions("tls://127.0.0.1:8786"), "this machine has no identity"),
        (WorkerOptions("tcp://127.0.0.1:8786", host="0.0.0.0"), "cannot listen on 0.0.0.0"),
        (WorkerOptions("tcp://192.0.2.1:8786", identity=worker), "does not use TLS. Use tls://"),
        (
            WorkerOptions(NOWHERE, identity=client),
            "is the client me, but the role worker is required",
        ),
        (WorkerOptions(NOWHERE, identity=expired), "the worker old expired at"),
        (WorkerOptions(NOWHERE, identity=worker, name="x"), "does not match 'edge-1'"),
    ):
        with pytest.raises(PlatformError, match=f"(?s){reason}"):
            await serve(options, Registry(), {}, {}, stop=asyncio.Event())


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_worker_that_is_stopped_in_good_order_says_so(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    async with working(authority.issue("edge-1", "worker", tmp_path / "edge-1")) as (card, _):
        link = await Link.connect(card, server)
        running = asyncio.ensure_future(link.run(lambda _: None, silent_after_s=PATIENCE_S))
        await link.request("certify")
        assert not link.has_shut_down
    await running
    assert link.has_shut_down
