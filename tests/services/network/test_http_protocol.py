"""The short way of a GET through a connection, beside uvicorn's own."""

import asyncio

import pytest
from patience import PATIENCE_S

from vgd_kernel.services.network.http_protocol import FlowHttpProtocol, plain_head
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse

pytestmark = pytest.mark.asyncio


@pytest.fixture
def slow_ways(monkeypatch):
    """Return a list that gets an entry for each answer that goes uvicorn's way."""
    seen = []
    plainly = FlowHttpProtocol.answer_by_asgi

    def by_asgi(self, cycle, answer):
        seen.append(answer)
        plainly(self, cycle, answer)

    monkeypatch.setattr(FlowHttpProtocol, "answer_by_asgi", by_asgi)
    return seen


def echo(request: HttpRequest, response: HttpResponse) -> None:
    response.answer(201, [("X-Query", str(request["query"].get("q")))], b"body")


async def test_a_get_is_answered_at_once_again_and_again(serving, slow_ways):
    client = await serving(echo)
    for number in range(3):
        client.ask(f"GET /x?q={number} HTTP/1.1")
        status, headers, body = await client.answer()
        assert (status, headers["x-query"], body) == (201, str(number), b"body")
        assert {"date", "content-length"} < headers.keys()
    assert slow_ways == []


async def test_requests_that_come_together_are_answered_in_their_order(serving):
    held = []

    def hold(request: HttpRequest, response: HttpResponse) -> None:
        held.append(response)
        asyncio.get_running_loop().call_soon(echo, request, response)

    client = await serving(hold)
    for number in range(3):
        client.ask(f"GET /x?q={number} HTTP/1.1")
    answers = [await client.answer() for _ in range(3)]
    assert [headers["x-query"] for _, headers, _ in answers] == ["0", "1", "2"]
    assert len(held) == 3


@pytest.mark.exhaustive
async def test_thousands_of_requests_in_one_packet_are_answered(serving):
    first = []

    def hold_first(request: HttpRequest, response: HttpResponse) -> None:
        if first:
            response.answer(200, [], b"")
        else:
            first.append(response)
            asyncio.get_running_loop().call_soon(response.answer, 200, [], b"")

    client = await serving(hold_first)
    client.writer.write(b"GET /x HTTP/1.1\r\nHost: x\r\n\r\n" * 3000)
    for _ in range(3000):
        assert (await client.answer())[0] == 200


async def test_a_second_answer_is_refused(serving):
    told = []

    def twice(request: HttpRequest, response: HttpResponse) -> None:
        response.answer(200, [], b"first")
        told.append(response._deliver(200, [], b"second"))

    client = await serving(twice)
    client.ask("GET /x HTTP/1.1")
    assert (await client.answer())[2] == b"first"
    assert told == [False]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("line", "asked", "status", "answered", "body", "last"),
    [
        ("GET /x HTTP/1.0", [], 200, [], b"old", True),
        ("GET /x HTTP/1.1", ["Connection: close"], 200, [], b"bye", True),
        ("GET /x HTTP/1.1", [], 200, [("Connection", "close")], b"bye", True),
        ("GET /x HTTP/1.1", [], 304, [("ETag", '"1"')], b"", False),
        ("GET /x HTTP/1.1", [], 200, [("Content-Length", "3")], b"own", False),
    ],
)
async def test_unusual_answers_go_the_long_way_and_arrive(
    serving, line, asked, status, answered, body, last
):
    client = await serving(lambda request, response: response.answer(status, answered, body))
    client.ask(line, *asked)
    assert (await client.answer())[::2] == (status, body)
    if last:
        assert await client.closed()
    else:
        client.ask(line, *asked)
        assert (await client.answer())[::2] == (status, body)


@pytest.mark.parametrize("headers", [[("X", "a\r\nY: b")], [("X Y", "a")]])
async def test_headers_that_would_break_the_answer_are_never_written(serving, headers):
    client = await serving(lambda request, response: response.answer(200, headers, b"x"))
    client.ask("GET /x HTTP/1.1")
    status, written, _ = await client.answer()
    assert status == 500
    assert written.keys() == {"content-length", "date"}


async def test_a_handler_that_raises_is_logged_and_answered(serving, caplog):
    def fail(request: HttpRequest, response: HttpResponse) -> None:
        raise ValueError("no")

    client = await serving(fail)
    client.ask("GET /x HTTP/1.1")
    assert (await client.answer())[::2] == (500, b"Internal Server Error")
    assert "The handler for the path /x raised an exception" in caplog.text


async def test_a_head_has_no_body_and_a_post_has_one(serving):
    client = await serving(echo)
    client.ask("HEAD /x HTTP/1.1")
    assert "content-length: 4" in await client.head()
    client = await serving(
        lambda request, response: response.answer(200, [], request["body"].encode()), "post"
    )
    client.ask("POST /x HTTP/1.1", "Content-Type: text/plain", "Content-Length: 2")
    client.writer.write(b"hi")
    assert (await client.answer())[2] == b"hi"


async def test_an_answer_to_a_client_that_left_goes_nowhere(serving):
    came, held = asyncio.Event(), []

    def hold(request: HttpRequest, response: HttpResponse) -> None:
        held.append(response)
        came.set()

    client = await serving(hold)
    client.ask("GET /x HTTP/1.1")
    await asyncio.wait_for(came.wait(), PATIENCE_S)
    client.writer.transport.abort()
    other = await serving(echo)
    other.ask("GET /missing HTTP/1.1")
    assert (await other.answer())[0] == 404
    held[0].answer(200, [], b"late")


async def test_who_waits_when_the_server_closes_is_told(serving):
    came = asyncio.Event()
    client = await serving(lambda request, response: came.set())
    client.ask("GET /x HTTP/1.1")
    await asyncio.wait_for(came.wait(), PATIENCE_S)
    serving.stop()
    assert (await client.answer())[::2] == (503, b"Service Unavailable")


@pytest.mark.parametrize(
    ("status", "headers"),
    [
        (204, []),
        (100, []),
        (600, []),
        (200, [("Transfer-Encoding", "chunked")]),
        (200, [("content-length", "5")]),
        (200, [("Content-Length", "4"), ("Content-Length", "4")]),
        (200, [("", "x")]),
    ],
)
async def test_only_plain_heads_are_written_here(status, headers):
    assert plain_head(status, headers, 4) is None


async def test_a_head_is_written_as_uvicorn_writes_it():
    headers = [("Date", "d"), ("X-A", "ä€"), ("Set-Cookie", "a")]
    assert plain_head(200, headers, 4) == (
        b"HTTP/1.1 200 OK\r\ndate: d\r\nx-a: \xe4?\r\nset-cookie: a\r\ncontent-length: 4\r\n\r\n"
    )
