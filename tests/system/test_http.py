"""The host and origin guard, size limits and rate limits."""

from __future__ import annotations

import asyncio

import pytest

from vgd_kernel.system import http


@pytest.mark.parametrize(
    "host", ["localhost", "LocalHost", "127.0.0.1", "127.0.0.2", "::1", "[::1]", "::ffff:127.0.0.1"]
)
def test_every_spelling_of_loopback_is_recognized(host):
    assert http.is_loopback(host)


@pytest.mark.parametrize(
    "host",
    ["", "::", "10.0.0.1", "::ffff:10.0.0.1", "127.0.0.999", "127.0.0.1.example.com", "localhost."],
)
def test_what_may_leave_the_machine_is_not_loopback(host):
    assert not http.is_loopback(host)


@pytest.mark.parametrize(
    ("host", "on_loopback"),
    [
        ("LOCALHOST:1880", True),
        ("localhost.:1880", True),
        ("[::1]:80", True),
        ("[::ffff:127.0.0.1]", True),
        ("127.0.0.2", True),
        ("app.localhost", True),
        ("10.0.0.1:1880", False),
        ("pi:1880", False),
        ("localhost.example.com", False),
        ("example.com@localhost", False),
        ("localhost/example.com", False),
        ("localhost:http", False),
        ("[::1", False),
        (":80", False),
    ],
)
def test_a_host_header_must_name_this_machine(host, on_loopback):
    assert http.is_local_host(host) is on_loopback


@pytest.mark.parametrize(
    ("origin", "host", "same_port"),
    [
        (None, "localhost", True),
        ("http://localhost:1880", "LOCALHOST:1880", True),
        ("http://[::1]", "[::1]:80", True),
        ("https://pi", "pi", True),
        ("https://pi", "pi:80", False),
        ("http://localhost:8888", "127.0.0.1:1880", False),
        ("http://localhost:1880", "pi:1880", False),
        ("http://example.com:1880", "localhost:1880", False),
        ("http://[", "localhost", False),
        ("null", "", False),
        ("", "localhost", False),
    ],
)
def test_an_origin_must_be_the_servers_own(origin, host, same_port):
    assert http.is_own_origin(origin, host) is same_port


def test_a_download_stops_at_the_first_chunk_beyond_the_limit():
    assert list(http.limited([b"ab", b"cd"], 4, ValueError())) == [b"ab", b"cd"]
    chunks = iter([b"ab", b"cd", b"ef"])
    with pytest.raises(ValueError, match="too large"):
        list(http.limited(chunks, 3, ValueError("too large")))
    assert list(chunks) == [b"ef"]


@pytest.mark.asyncio
async def test_an_asynchronous_download_is_limited_too():
    async def chunks():
        yield b"ab"
        yield b"cd"

    assert await http.read_limited(chunks(), 4, ValueError()) == b"abcd"
    with pytest.raises(ValueError, match="too large"):
        await http.read_limited(chunks(), 3, ValueError("too large"))


@pytest.mark.asyncio
async def test_a_request_body_is_limited_by_its_declared_and_its_real_size():
    def receive(*events):
        queue = asyncio.Queue()
        for event in ({"type": "http.request", "body": b"ab", "more_body": True}, *events):
            queue.put_nowait(event)
        return queue.get

    last = {"type": "http.request", "body": b"cd"}
    assert await http.read_all(receive(last), 4, "4") == b"abcd"
    assert await http.read_all(receive({"type": "http.disconnect"})) is None
    with pytest.raises(http.TooLargeError, match="a body of 5 bytes"):
        await http.read_all(receive(), 4, "5")
    with pytest.raises(http.TooLargeError, match="at most 3 bytes"):
        await http.read_all(receive(last), 3, "2")


def test_each_client_has_a_bucket_that_refills_evenly_up_to_one_minute():
    rate = http.RateLimiter(2)
    for now_s in (0, 3600):
        for _ in range(2):
            assert rate.wait_s("ann", now_s) == 0
            rate.count("ann", now_s)
        assert [rate.wait_s("ann", now_s + later_s) for later_s in (0, 15, 30)] == [30, 15, 0]
        assert rate.wait_s("bob", now_s) == 0


def test_a_strict_limit_holds_for_every_minute():
    rate = http.RateLimiter(2, strict=True)
    rate.count("ann", 0)
    rate.count("ann", 10)
    assert [rate.wait_s("ann", now_s) for now_s in (10, 59, 60)] == [50, 1, 0]
    rate.count("ann", 60)
    assert rate.wait_s("ann", 60) == 10


def test_the_least_recent_client_is_forgotten():
    rate = http.RateLimiter(1)
    for client in range(http.MAX_CLIENTS + 1):
        rate.count(str(client), 0)
    assert (rate.wait_s("0", 0), rate.wait_s("1", 0)) == (0, 60)
