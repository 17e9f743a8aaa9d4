"""Request bodies of several megabytes."""

import asyncio
import hashlib

import pytest

pytestmark = pytest.mark.asyncio

BODY = bytes(range(256)) * 3 * 4096
PLAIN = "Content-Type: application/octet-stream"
LENGTH = f"Content-Length: {len(BODY)}"


def digest(body: bytes) -> bytes:
    return hashlib.sha256(body).hexdigest().encode()


def answer_digest(request, response):
    response.answer(200, [], digest(request["body"]))


async def test_a_large_body_arrives_whole_and_what_follows_is_answered(serving):
    client = await serving(answer_digest, "post")
    for _ in range(2):
        client.ask("POST /x HTTP/1.1", PLAIN, LENGTH)
        client.writer.write(BODY)
        client.ask("POST /x HTTP/1.1", PLAIN, "Content-Length: 2")
        client.writer.write(b"hi")
        assert (await client.answer())[2] == digest(BODY)
        assert (await client.answer())[2] == digest(b"hi")


async def test_a_body_that_comes_slowly_or_in_chunks_arrives_too(serving):
    client = await serving(answer_digest, "post")
    client.ask("POST /x HTTP/1.1", PLAIN, LENGTH)
    for begin in range(0, len(BODY), 1_000_000):
        client.writer.write(BODY[begin : begin + 1_000_000])
        await client.writer.drain()
        await asyncio.sleep(0.01)
    assert (await client.answer())[2] == digest(BODY)
    client.ask("POST /x HTTP/1.1", PLAIN, "Transfer-Encoding: chunked")
    client.writer.write(b"%x\r\n%b\r\n0\r\n\r\n" % (len(BODY), BODY))
    assert (await client.answer())[2] == digest(BODY)


async def test_who_leaves_within_a_body_disturbs_nobody(serving, caplog):
    first = await serving(answer_digest, "post")
    first.ask("POST /x HTTP/1.1", PLAIN, LENGTH)
    first.writer.write(BODY[:-1])
    await first.writer.drain()
    first.writer.transport.abort()
    second = await serving(answer_digest, "post")
    second.ask("POST /x HTTP/1.1", PLAIN, LENGTH)
    second.writer.write(BODY)
    assert (await second.answer())[2] == digest(BODY)
    assert caplog.records == []


async def test_a_large_body_that_nobody_wants_is_passed_over(serving):
    client = await serving(answer_digest, "post")
    client.ask("POST /missing HTTP/1.1", PLAIN, LENGTH)
    client.writer.write(BODY)
    assert (await client.answer())[0] == 404
    client.ask("POST /x HTTP/1.1", PLAIN, "Content-Length: 2")
    client.writer.write(b"hi")
    assert (await client.answer())[2] == digest(b"hi")
