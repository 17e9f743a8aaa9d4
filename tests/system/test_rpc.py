"""Frames and pending requests, and the bytes that each protocol puts on the wire."""

from __future__ import annotations

import asyncio
import socket

import pytest

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.features.deployments.mesh.connection import MeshStream, PeerClient
from vgd_kernel.features.nodered.processes.link import Link, LinkError
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network.tunnel import read_frame, write_frame
from vgd_kernel.services.nodejs.channel import Channel as NodeChannel
from vgd_kernel.system.rpc import PendingRequests, framed, read_framed, take_frames

pytestmark = pytest.mark.asyncio

# recorded from the implementations that each protocol had before `system.rpc`
CLUSTER = b'\x00\x00\x00${"id":1,"op":"send","text":"\\u00e9"}'
MESH = b"\x00\x00\x00\x0e\x93\x01\xa3get\x81\xa3key\xc4\x01\xff"
TUNNEL = b'\x00\x00\x00/{"type":"http.request","field":"body","size":2}\x00\xff'
PROCESSES = b"\n\x00\x00\x00\x94\xa1?\x00\xa4beat\x07"
NODEJS = b"\x03\x00\x00\x00one\x00\x00\x00\x00"

REQUEST = {"id": 1, "op": "send", "text": "é"}
EVENT = {"type": "http.request", "body": b"\x00\xff"}


def reader_of(data):
    reader = asyncio.StreamReader()
    reader.feed_data(data)
    reader.feed_eof()
    return reader


async def cluster(end):
    channel = Channel(*await asyncio.open_connection(sock=end))
    await channel.send(REQUEST)
    await channel.close()


async def mesh(end):
    stream = MeshStream(*await asyncio.open_connection(sock=end))
    caller = PeerClient(stream)
    request = asyncio.ensure_future(caller.request("get", {"key": b"\xff"}))
    await asyncio.sleep(0)
    stream.abort()
    await caller.run()
    with pytest.raises(PeerError, match="the connection closed"):
        await request


async def tunnel(end):
    _, writer = await asyncio.open_connection(sock=end)
    write_frame(writer, EVENT)
    writer.close()
    await writer.wait_closed()


async def processes(end):
    _, link = await asyncio.get_running_loop().create_connection(Link, sock=end)
    answer = link.ask("beat", 7)
    link.close()
    with pytest.raises(LinkError, match="it has exited"):
        await answer
    with pytest.raises(LinkError, match="it has exited"):
        await link.ask("beat")


async def nodejs(end):
    channel = NodeChannel(asyncio.get_running_loop())
    channel.socket.close()
    channel.socket = end
    channel.put(b"one")
    channel.put(b"")
    channel.flush()
    channel.close()


@pytest.mark.parametrize(
    ("send", "expected"),
    [(cluster, CLUSTER), (mesh, MESH), (tunnel, TUNNEL), (processes, PROCESSES), (nodejs, NODEJS)],
    ids=lambda value: getattr(value, "__name__", ""),
)
async def test_each_protocol_sends_the_recorded_bytes(send, expected):
    near, far = socket.socketpair()
    with far:
        await send(near)
        assert far.recv(4096) == expected


async def test_the_recorded_bytes_are_read():
    assert await Channel(reader_of(CLUSTER), None).read() == REQUEST
    assert await MeshStream(reader_of(MESH), None).read() == (1, "get", {"key": b"\xff"})
    assert await read_frame(reader_of(TUNNEL)) == EVENT
    assert list(take_frames(bytearray(NODEJS), "little")) == [b"one", b""]
    calls = []
    Link({"?": lambda *call: calls.append(call)}).data_received(PROCESSES)
    assert calls == [(0, "beat", 7)]


@pytest.mark.parametrize("data", [b"", b"\0\0", framed(b"1234")[:-1], framed(b"12345")])
async def test_a_frame_that_is_cut_off_or_too_long_ends_the_stream(data):
    assert await read_framed(reader_of(data), 4) is None


@pytest.mark.parametrize("data", [b"", b"\xc1", b"7"])
async def test_a_frame_that_cannot_be_decoded_ends_the_stream(data):
    assert await Channel(reader_of(framed(data)), None).read() is None
    assert await MeshStream(reader_of(framed(data)), None).read() is None
    assert await read_frame(reader_of(framed(data))) is None


async def test_frames_may_arrive_byte_by_byte():
    buffer, frames = bytearray(), []
    for byte in framed(b"ab") + framed(b"") + framed(b"c"):
        buffer.append(byte)
        frames += take_frames(buffer)
    assert (frames, buffer) == ([b"ab", b"", b"c"], b"")


async def test_answers_find_their_requests_and_late_ones_are_ignored():
    pending = PendingRequests()
    with pending.expect(pending.next_number()) as one, pending.expect(pending.next_number()) as two:
        pending.settle(2, "two")
        pending.settle(2, "again")
        pending.fail_all(lambda: OSError("closed"))
        assert await two == "two"
        with pytest.raises(OSError, match="closed"):
            await one
    pending.settle(1, "late")
    assert not pending


async def test_a_canceled_request_is_forgotten():
    pending = PendingRequests()
    answer = pending.add("key")
    pending.cancel_all()
    await asyncio.wait([answer])
    assert (answer.cancelled(), list(pending)) == (True, [])
