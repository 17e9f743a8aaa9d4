"""Work beside the loop, in threads; processes and clusters are in `tests/integration`."""

import asyncio
import sys
import threading

import numpy as np
import pytest
from ports import closed_port

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.heavy.pickling import pack, unpack
from vgd_kernel.services.heavy.pool import Pool
from vgd_kernel.services.heavy.work import detach_requests, perform, restore_requests
from vgd_kernel.testing import FakeContext
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse


@pytest.fixture
def heavy(tmp_path):
    return Heavy(Pool(3), ClusterTasks(lambda: "", tmp_path / "nobody"))


def payload_of(msg):
    return msg["payload"]


@pytest.mark.asyncio
async def test_messages_are_worked_on_side_by_side_and_leave_in_order(heavy):
    ctx, sent, last_is_done = FakeContext(), [], threading.Event()

    def work(number):
        if number == 3:
            last_is_done.set()
        assert last_is_done.wait(60), "the third message must not wait for the first"
        if number == 2:
            raise ValueError("two")
        return number * 10

    receive = heavy.handler(
        ctx, "thread", work, take=payload_of, send=lambda msg, result: sent.append(result)
    )

    async def handle(number):
        try:
            await receive({"payload": number})
        except ValueError as error:
            sent.append(str(error))

    await asyncio.gather(*map(handle, (1, 2, 3)))
    assert sent == [10, "two", 30]
    await ctx.close()


@pytest.mark.asyncio
async def test_after_a_stop_nothing_is_sent_and_no_thread_is_left(heavy):
    ctx, sent, began, may_end = FakeContext(), [], threading.Event(), threading.Event()

    threads = []

    def work(value):
        threads.append(threading.current_thread())
        began.set()
        return may_end.wait(60)

    receive = heavy.handler(ctx, "thread", work, take=payload_of, send=sent.append)
    handling = asyncio.ensure_future(receive({"payload": 1}))
    assert await asyncio.to_thread(began.wait, 60)
    (thread,) = threads
    handling.cancel()
    await asyncio.wait([handling])
    await ctx.close()
    may_end.set()
    await asyncio.to_thread(thread.join, 60)
    assert (handling.cancelled(), sent, thread.is_alive()) == (True, [], False)


def test_a_function_that_cannot_be_pickled_is_refused_when_its_node_starts(heavy):
    lock = threading.Lock()
    with pytest.raises(ExpressionError, match=r"cannot be pickled for another process: .*lock"):
        heavy.handler(FakeContext(), "process", lambda _: lock, take=payload_of, send=print)


@pytest.mark.asyncio
async def test_without_a_cluster_the_error_says_what_to_do(heavy):
    ctx = FakeContext()
    receive = heavy.handler(ctx, "dask", payload_of, take=payload_of, send=print)
    with pytest.raises(Exception, match=r"none is available.*VGD_SCHEDULER"):
        await receive({"payload": 1})
    await ctx.close()


@pytest.mark.asyncio
async def test_messages_that_wait_for_a_dead_cluster_share_one_attempt(tmp_path, monkeypatch):
    attempts = []

    class Nobody:
        def __init__(self, address, **options):
            attempts.append(address)
            both_wait.wait(60)
            raise OSError("no answer")

    both_wait = threading.Event()
    monkeypatch.setattr(import_distributed(), "Client", Nobody)
    tasks = ClusterTasks(lambda: "", tmp_path).of(lambda: f"tcp://127.0.0.1:{closed_port()}", None)
    tasks.open()
    calls = [asyncio.ensure_future(tasks.perform(b"", {}, "node", print, n)) for n in (1, 2)]
    await asyncio.sleep(0)
    both_wait.set()
    found = await asyncio.gather(*calls, return_exceptions=True)
    assert [("no answer. Resend the message" in str(error)) for error in found] == [True, True]
    assert attempts == [f"tcp://127.0.0.1:{closed_port()}"]
    await tasks.release()


@pytest.mark.parametrize("end", [sys.exit, lambda: next(iter(()))])
def test_work_cannot_end_the_thread_that_does_it(end):
    with pytest.raises(RuntimeError, match=r"SystemExit|StopIteration"):
        perform(lambda _: end(), None)


def test_an_open_request_stays_behind_and_can_be_answered_afterwards():
    response = HttpResponse(HttpRequest(), lambda *answer: True)
    msg = {"payload": 1, "res": response}
    travelling, left = detach_requests(msg)
    arrived = unpack(pack(travelling))
    assert restore_requests([None, {**arrived, "payload": 2}], left) == [
        None,
        {**msg, "payload": 2},
    ]
    assert restore_requests({"payload": 3}, left) == {"payload": 3}, "a new message has no request"
    assert detach_requests({"payload": 1}) == ({"payload": 1}, {})


def test_big_arrays_travel_beside_the_pickle_and_can_be_changed_afterwards():
    array = np.arange(100_000.0)
    parts = pack({"payload": array})
    assert len(parts[0]) < 1000
    arrived = unpack([bytearray(part) for part in parts])["payload"]
    arrived += 1
    assert arrived[-1] == 100_000
