"""Steps that repeat a failed attempt."""

import asyncio

import pytest

from vgd_kernel.toolkit.telemetry.events import LogRecord, StatusChanged

pytestmark = pytest.mark.asyncio

RETRIES = {"retries": 2, "retryDelay": 0}


def raising(ctx, attempt):
    return lambda msg: ctx.send(attempt(msg))


def in_a_thread(ctx, attempt):
    async def receive(msg):
        ctx.send(await asyncio.to_thread(attempt, msg))

    return receive


def reporting_and_sending(ctx, attempt):
    def receive(msg):
        try:
            ctx.emit(attempt(msg))
        except ValueError as error:
            ctx.error(error, msg)
            ctx.send(msg)

    return receive


def reporting_a_copy_later(ctx, attempt):
    def finish(msg):
        try:
            ctx.send(attempt(msg))
        except ValueError as error:
            ctx.error(error, msg)

    return lambda msg: ctx.after(0, finish, dict(msg))


def failing(kind, times, seen):
    def attempt(msg):
        seen.append(list(msg["payload"]))
        msg["payload"].append("changed")
        if len(seen) <= times:
            raise ValueError(f"failure {len(seen)}")
        return msg

    return lambda ctx: kind(ctx, attempt)


KINDS = [raising, in_a_thread, reporting_and_sending, reporting_a_copy_later]


@pytest.mark.parametrize("kind", KINDS)
async def test_a_failed_attempt_is_repeated_with_the_original_message(flow, node, kind):
    entries, seen = [node("x", "end", type="code", vgd=RETRIES), node("end")], []
    async with flow(entries, code={"x": failing(kind, 2, seen)}, tap=["end"]) as bench:
        await bench.send("x", {"payload": [1]})
        assert seen == [[1], [1], [1]]
        assert [msg["payload"] for msg in bench.got["end"]] == [[1, "changed"]]
        assert bench.run.verdict().state == "finished"
        assert [record.text for record in bench.of(LogRecord)] == [
            f"Attempt {n} of 3 failed. The next one starts in 0 s. ValueError: failure {n}"
            for n in (1, 2)
        ]
        assert [status.text for status in bench.of(StatusChanged)] == [
            "retry 1 of 2 in 0 s", "retry 1 of 2", "retry 2 of 2 in 0 s", "retry 2 of 2", "",
        ]  # fmt: skip


@pytest.mark.parametrize("kind", KINDS)
async def test_only_the_last_failure_is_caught(flow, node, kind):
    entries = [node("x", type="code", vgd=RETRIES), node("catch", "end", type="catch"), node("end")]
    async with flow(entries, code={"x": failing(kind, 9, [])}, tap=["end"]) as bench:
        await bench.send("x", {"payload": []})
        assert [msg["error"]["message"] for msg in bench.got["end"]] == ["ValueError: failure 3"]


async def test_each_message_has_its_own_attempts(flow, node):
    entries, seen = [node("x", type="code", vgd=RETRIES)], []
    async with flow(entries, code={"x": failing(in_a_thread, 99, seen)}) as bench:
        await bench.send("x", *({"_msgid": "same", "payload": [n]} for n in (1, 2)))
        assert sorted(seen) == [[1]] * 3 + [[2]] * 3


async def test_a_waiting_step_waits_for_the_retries(flow, node):
    entries = [
        node("go", ["x", "z"]),
        node("x", "z", type="code", vgd={"retries": 1, "retryDelay": 0.005}),
        node("z", "end", vgd={"wait": True}),
        node("end"),
    ]
    async with flow(entries, code={"x": failing(raising, 1, [])}, tap=["end"]) as bench:
        await bench.send("go", {"payload": []})
        assert [msg["payload"] for msg in bench.got["end"]] == [["changed"]]


async def test_the_run_is_busy_until_a_stop_cancels_the_delay(flow, node):
    entries, seen = [node("x", type="code", vgd={"retries": 1, "retryDelay": 3600})], []
    async with flow(entries, code={"x": failing(raising, 1, seen)}) as bench:
        bench.run.send("x", {"payload": []})
        assert await bench.run.settled(60)
        assert bench.run.verdict().state == "running"
    assert seen == [[]]
