"""Streams inside TLS inside a WebSocket, over real sockets."""

import asyncio
import contextlib
import random
import ssl
from types import SimpleNamespace

import pytest
from patience import PATIENCE_S
from ports import closed_port, free_port
from processes import Processes, listens
from proxies import tinyproxy_command
from waiting import until

from vgd_kernel.features.deployments.uplink.dialer import Proxy, dial, dial_any, is_address
from vgd_kernel.features.deployments.uplink.multiplexer import WINDOW_BYTES, Multiplexer
from vgd_kernel.features.deployments.uplink.websocket_tls import JOIN, UPLINK, listening
from vgd_kernel.features.deployments.wires.link import Peer, is_worth_dialing
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.system.rpc import FramedStream
from vgd_kernel.system.tasks import TaskSet


@contextlib.asynccontextmanager
async def door(folder, *, silent_s=PATIENCE_S):
    authority = Authority.create(folder / "authority")
    server = authority.issue("hub", "server", folder / "hub")
    context = authority.issue("a", "worker", folder / "a").client_context("server")
    tasks, ends, opened = TaskSet("test"), [], asyncio.Queue()

    def run(streams, silent_s=PATIENCE_S, **options):
        end = Multiplexer(FramedStream(*streams), **options)
        accept = lambda name, streams: opened.put_nowait(streams)  # noqa: E731
        tasks.spawn(end.run(accept, ping_s=PATIENCE_S, silent_s=silent_s))
        return end

    def serve(*streams):
        ends.append(run(streams, silent_s, is_dialer=False))

    service = server.server_context("worker"), serve
    async with listening("127.0.0.1", 0, {UPLINK: service, JOIN: service}) as port:
        address = f"127.0.0.1:{port}"
        try:
            yield SimpleNamespace(**locals())
        finally:
            await tasks.close()
    await asyncio.sleep(0.01)  # aborted transports close in the next turns


@pytest.mark.asyncio
@pytest.mark.parametrize("compress", ["", "data"])
async def test_a_stream_that_is_not_read_holds_up_no_other_and_loses_nothing(tmp_path, compress):
    data = random.Random(1).randbytes(10 * WINDOW_BYTES)
    async with door(tmp_path) as site:
        addresses = [f"127.0.0.1:{closed_port()}", site.address]
        _, streams = await dial_any(addresses, UPLINK, site.context)
        device = site.run(streams, is_dialer=True, compress=compress)
        writers = [device.open("data")[1] for _ in range(2)]
        for writer in writers:
            writer.write(data)
            writer.close()
        slow, fast = await site.opened.get(), await site.opened.get()
        assert await fast[0].read() == data
        assert writers[0].transport.get_write_buffer_size() > 6 * WINDOW_BYTES
        assert await slow[0].read() == data


@pytest.mark.asyncio
async def test_a_silent_peer_is_given_up_and_its_streams_end(tmp_path):
    async with door(tmp_path, silent_s=0.1) as site:
        device = site.run(await dial(site.address, UPLINK, site.context), is_dialer=True)
        reader, _writer = device.open("data")
        assert await reader.read() == b""
        assert site.ends[0].why_closed == "no heartbeat for 0.1 s"


@pytest.mark.asyncio
async def test_both_sides_need_a_certificate_of_the_right_authority_and_role(tmp_path):
    async with door(tmp_path) as site:
        stranger = Authority.create(tmp_path / "other").issue("b", "worker", tmp_path / "b")
        with pytest.raises(ssl.SSLCertVerificationError):
            await dial(site.address, UPLINK, stranger.client_context("server"))
        anonymous = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        anonymous.check_hostname, anonymous.verify_mode = False, ssl.CERT_NONE
        client = site.authority.issue("c", "client", tmp_path / "c").client_context("server")
        for context in (anonymous, client):
            reader, _writer = await dial(site.address, UPLINK, context)
            assert await reader.read() == b""
        with pytest.raises(ConnectionError, match="HTTP 400 instead of opening a WebSocket"):
            await dial(site.address, "other", site.context)
        assert site.ends == []


@pytest.mark.needs("tinyproxy")
@pytest.mark.asyncio
async def test_a_proxy_that_refuses_is_named_without_its_password(tmp_path, request):
    processes, port = Processes(tmp_path), free_port()
    request.addfinalizer(processes.end)
    async with door(tmp_path) as site:
        processes.start(*tinyproxy_command(tmp_path, "127.0.0.1", port, site.port))
        await until(lambda: listens(port))
        with pytest.raises(ConnectionError, match=rf"^the proxy 127.0.0.1:{port} refused .*\(40"):
            await dial(site.address, UPLINK, site.context, Proxy(f"http://mia:x@127.0.0.1:{port}"))


def test_the_proxy_of_the_environment_is_only_a_fallback():
    environment = {"HTTPS_PROXY": "proxy:3128", "no_proxy": ".plant"}
    fallback = Proxy.choose("", environment)
    assert (fallback.url, fallback.is_fallback) == ("http://proxy:3128", True)
    assert list(filter(fallback.serves, ["hub.plant", "127.0.0.1", "hub.test"])) == ["hub.test"]
    assert Proxy.choose("http://own:1", environment).serves("hub.plant")
    assert Proxy.choose("", {}) is Proxy.choose("", {"HTTPS_PROXY": "socks5://a:1"}) is None
    with pytest.raises(PlatformError, match="proxy is invalid"):
        Proxy.choose("socks5://a:1", {})


def test_an_address_is_a_host_with_a_port_or_a_url():
    assert all(map(is_address, ["a:1", "[::1]:1", "::1:8790", "https://a/b", "http://a:81"]))
    assert not any(map(is_address, ["", "a", "a:0", "a:70000", ":1", "ftp://a", "https://"]))


@pytest.mark.parametrize(
    ("own", "other", "host", "expected"),
    [
        ("", "", "127.0.0.1", True),
        ("standard", "", "198.51.100.1", True),
        ("standard", "", "127.0.0.1", False),
        ("metered", "", "192.168.1.3", False),
        ("", "metered", "192.168.1.3", False),
        ("metered", "standard", "192.168.1.3", True),
        ("metered", "standard", "192.168.2.3", False),
    ],
)
def test_direct_paths_are_tried_unless_they_cost_metered_traffic(own, other, host, expected):
    peer = Peer(f"tcp://{host}:1", b"b", uplink=other)
    assert is_worth_dialing(peer, Peer("tcp://192.168.1.2:1", b"a", uplink=own)) == expected
