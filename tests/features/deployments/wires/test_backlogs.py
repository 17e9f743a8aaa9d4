"""Messages that wait on disk while their sender ends, over real sockets."""

import asyncio
import datetime
import shutil
from functools import partial

import numpy as np
import pandas as pd
import pytest
from waiting import until

from vgd_kernel.features.deployments.wires import Bounds, backlogs
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]


async def send_safely(wire, payloads):
    for payload in payloads:
        wire.send({"payload": payload})
    safe = asyncio.Event()
    assert wire.when_safe(safe.set)
    await safe.wait()


def logs(folder):
    return [path.parent for path in folder.glob("*/label")]


async def test_another_worker_of_the_machine_continues_the_log_in_order(exchanges, sink, tmp_path):
    bounds = Bounds(window_bytes=5000, disk_bytes=400_000, group_bytes=1000)
    first = exchanges(machine="edge", bounds=bounds)
    await send_safely(first.connect("w"), range(5000))
    await first.close()
    second, central, taken = exchanges(machine="edge", bounds=bounds), exchanges(), sink()
    central.receive("w", taken)
    wire = second.connect("w", [exchanges.peer(central)], epoch=2)
    await send_safely(wire, range(5000, 6000))
    await until(lambda: not wire.when_settled(list))
    assert taken.got == list(range(6000))
    wire.close()
    await until(lambda: not logs(tmp_path / "edge"))


async def test_a_message_keeps_its_id_and_its_values_through_the_log(exchanges):
    first, central, got = exchanges(machine="edge"), exchanges(), []
    plain = {"_msgid": "m1", "raw": bytes(20_000), "at": datetime.datetime.now(datetime.UTC)}
    table = pd.DataFrame({"n": np.arange(5000), "text": ["ü"] * 5000})
    receiver = central.receive("w", lambda messages, done: got.extend(messages))
    wire = first.connect("w", [exchanges.peer(central)])
    await until(lambda: wire.lanes[0].arrow)
    receiver.close()
    wire.send({**plain, "table": table, "array": np.arange(9)})
    await first.close()
    central.receive("w", lambda messages, done: got.extend(messages))
    exchanges(machine="edge").connect("w", [exchanges.peer(central)], epoch=2)
    await until(lambda: got)
    pd.testing.assert_frame_equal(got[0].pop("table"), table)
    assert got[0].pop("array").tolist() == list(range(9))
    assert got[0] == plain


async def test_an_old_request_from_the_log_does_not_answer_a_new_client(exchanges):
    central, answers = exchanges(), []

    def answer(messages, done):
        for msg in messages:
            msg["res"].answer(200, [], msg["payload"])
        done()

    for payload in (b"old", b"new"):
        edge = exchanges(machine="edge")
        wire = edge.connect("w")
        response = HttpResponse(HttpRequest({}), lambda *parts: not answers.append(parts[2]))
        wire.send({"payload": payload, "res": response})
        if payload == b"old":
            await edge.close()
    central.receive("w", answer)
    wire.route_to([exchanges.peer(central)])
    await until(lambda: answers)
    assert answers == [b"new"]


async def test_a_log_that_nobody_claims_is_adopted_and_passes_the_fence_of_a_newer_epoch(
    exchanges, sink, monkeypatch
):
    monkeypatch.setattr(backlogs, "UNCLAIMED_S", 0)
    gone, sibling, central, taken = (*(exchanges(machine=m) for m in "aab"), sink())
    central.receive("w", taken)
    await send_safely(gone.connect("w"), [1, 2])
    sibling.backlogs.search()
    assert not sibling.backlogs.adopted, "it is in use"
    await gone.close()
    exchanges().connect("w", [exchanges.peer(central)], epoch=2).send({"payload": 3})
    await until(lambda: taken.got)
    sibling.backlogs.search()
    (log,) = sibling.backlogs.report()["logs"]
    assert (log["count"], log["is_backlog"]) == (2, True)
    sibling.backlogs.route_to(log["log"], "w", [exchanges.peer(central)])
    await until(lambda: not sibling.backlogs.adopted)
    assert taken.got == [3, 1, 2]


@pytest.mark.parametrize("later", [{"about": {"created": 2.0}}, {"backlog_epoch": 2}])
async def test_a_log_is_not_continued_by_a_namesake_or_past_a_newer_backlog(exchanges, later):
    edge = exchanges()
    wire = edge.connect("w", about={"created": 1.0})
    await send_safely(wire, [1])
    wire.close()
    assert edge.connect("w", epoch=3, **later).lanes[0].outlet.count == 0
    assert edge.connect("w", epoch=3, about={"created": 1.0}).lanes[0].outlet.count == 1


async def test_damage_in_a_log_is_counted_and_the_rest_is_delivered(exchanges, sink, tmp_path):
    first, central, taken, losses = exchanges(machine="edge"), exchanges(), sink(), []
    wire = first.connect("w")
    for payloads in (["a"], ["rotten", "b"], ["c"]):
        await send_safely(wire, payloads)
    await first.close()
    (segment,) = (tmp_path / "edge").glob("*/*.segment")
    segment.write_bytes(segment.read_bytes().replace(b"rotten", b"rott3n"))
    central.receive("w", taken)
    exchanges(machine="edge").connect("w", [exchanges.peer(central)], lost=losses.append)
    await until(lambda: taken.got == ["a", "c"])
    assert [(lost.count, "corrupt" in lost.reason) for lost in losses] == [(2, True)]


async def test_without_a_usable_disk_messages_are_safe_when_the_receiver_has_them(
    exchanges, sink, tmp_path
):
    (tmp_path / "edge").write_text("a file is in the way")
    edge, central, taken, safe = exchanges("edge"), exchanges(), sink(at_once=False), []
    central.receive("w", taken)
    wire = edge.connect("w", [exchanges.peer(central)])
    wire.send({"payload": 1})
    wire.when_safe(lambda: safe.append(1))
    await until(lambda: taken.got and wire.lanes[0].outlet.obstacle)
    assert not safe
    taken.acknowledge()
    await until(lambda: safe)
    (tmp_path / "edge").unlink()
    await send_safely(wire, [2])
    assert not wire.lanes[0].outlet.obstacle


async def test_a_message_that_kills_the_worker_of_both_ends_is_set_aside(exchanges, tmp_path):
    """A copy of the folder, made while the receiver has the message, is what a kill leaves."""
    first, handled, losses, deaths = exchanges(machine="0"), set(), [], []
    await send_safely(first.connect("w"), range(50))
    await first.close()

    def take(life, messages, done):
        payloads = [msg["payload"] for msg in messages]
        if life == len(deaths) and 17 in payloads:
            deaths.append(shutil.copytree(tmp_path / str(life), tmp_path / str(life + 1)))
        elif life == len(deaths):
            handled.update(payloads)
            done()

    for life in range(4):
        worker = exchanges(machine=str(life))
        worker.receive("w", partial(take, life))
        worker.connect("w", [exchanges.peer(worker)], lost=losses.append)
        await until(lambda life=life: len(deaths) > life or 49 in handled)
    assert (len(deaths), handled) == (3, set(range(50)) - {17})
    assert [worker.read(lost.parcels[0]) for lost in losses] == [{"payload": 17}]
