"""Notices reach web servers, mail servers, flows and the log, or stay until they do."""

import asyncio
import logging

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from ports import closed_port
from waiting import until

from vgd_kernel.features.jobs.model import Job, JobRun, Keep, Notice
from vgd_kernel.features.jobs.notifier import Notifier
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import NoticeTable, RunTable
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.store import Store

pytestmark = pytest.mark.asyncio

RUN = JobRun(id="r", job="j", scheduled=0.0, finished=1.0, state="failed", error="no network")


@pytest.fixture
def store(tmp_path):
    opened = Store(tmp_path / "state")
    opened[JobTable].put(Job(id="j", target="a.ipynb", created=0), due=None)
    opened[RunTable].add(RUN)
    yield opened
    opened.close()


def put(store, *to):
    told = [Notice(to=each, on="failure", name="daily", run=RUN) for each in to]
    store[RunTable].end(RUN, Keep(), notices=told)


async def nobody(*_):
    raise PeerError("no such deployment")


async def untold(store, count=0):
    await until(lambda: len(store[NoticeTable].all()) <= count)


MAIL = {
    b"EHLO": b"250 hello\r\n", b"MAIL": b"250 ok\r\n", b"RCPT": b"250 ok\r\n",
    b"DATA": b"354 go on\r\n", b".\r\n": b"250 ok\r\n", b"QUIT": b"221 bye\r\n",
}  # fmt: skip
"""What a mail server answers to lines that begin so."""


async def test_a_mail_is_sent_with_the_usual_headers(store):
    got = []

    async def converse(reader, writer):
        writer.write(b"220 mail\r\n")
        while line := await reader.readline():
            got.append(line.decode())
            writer.write(
                next((MAIL[begin] for begin in MAIL if line.upper().startswith(begin)), b"")
            )
        writer.close()
        await writer.wait_closed()

    async with await asyncio.start_server(converse, "127.0.0.1", 0) as server:
        url = f"smtp://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        settings = ScheduleSettings(mail_server=url, mail_sender="vgd@plant")
        put(store, "mailto:ops@plant.example")
        await Notifier(store[NoticeTable], settings, nobody).send_pending()
        await untold(store)
    assert "Subject: The job daily failed\r\n" in got
    headers = {line.partition(":")[0] for line in got[: got.index("\r\n")]}
    assert {"Date", "Message-ID", "Auto-Submitted"} <= headers, "else it is taken for spam"
    assert "To: ops@plant.example\r\n" in got
    assert "From: vgd@plant\r\n" in got
    assert "The job's owner can see the cause with: vgd job logs j r\r\n" in got


async def test_a_web_server_gets_json(store):
    async def take(request):
        got.append(await request.json())
        return web.Response(status=204)

    got = []
    app = web.Application()
    app.router.add_post("/hook", take)
    async with TestServer(app) as server:
        put(store, str(server.make_url("/hook")))
        await Notifier(store[NoticeTable], ScheduleSettings(), nobody).send_pending()
        await untold(store)
    assert (got[0]["subject"], got[0]["run"]["id"]) == ("The job daily failed", "r")


async def test_who_cannot_be_told_is_named_in_the_log_after_the_last_try(store, caplog):
    notifier = Notifier(store[NoticeTable], ScheduleSettings(), nobody, waits_s=(0, 0))
    put(store, f"http://127.0.0.1:{closed_port()}/", "flow:plant/alarm", "mailto:a@b", "log")
    with caplog.at_level(logging.INFO):
        await notifier.send_pending()
        await untold(store)
    told = caplog.text
    assert f"http://127.0.0.1:{closed_port()}/ was not notified" in told
    assert "no such deployment" in told
    assert "Set VGD_MAIL_SERVER" in told
    assert (
        "The job daily failed; Due: 1970-01-01 00:00:00 UTC; Run: r, attempt 1; no network" in told
    )


async def test_a_failure_that_waits_for_its_next_attempt_precedes_the_recovery(store):
    topics = []

    async def send(name, node, msg):
        topics.append(msg["topic"].rpartition("/")[2])
        if len(topics) == 1:
            raise PeerError("not now")

    notifier = Notifier(store[NoticeTable], ScheduleSettings(), send, waits_s=(0, 3600))
    for on in ("failure", "recovery"):
        notice = Notice(to="flow:plant/alarm", on=on, name="daily", run=RUN)
        store[RunTable].end(RUN, Keep(), notices=[notice])
        await notifier.send_pending()
        await until(lambda: topics)
    await untold(store)
    assert topics == ["failure", "failure", "recovery"]


async def test_what_was_not_told_when_the_server_stopped_is_told_by_the_next_one(store):
    told = []

    async def send(*message):
        told.append(message)

    first = Notifier(store[NoticeTable], ScheduleSettings(), nobody, waits_s=(0, 3600))
    put(store, "flow:plant/alarm")
    await first.send_pending()
    await first.close()
    await Notifier(store[NoticeTable], ScheduleSettings(), send).send_pending()
    await untold(store)
    assert [(name, node) for name, node, _ in told] == [("plant", "alarm")]
