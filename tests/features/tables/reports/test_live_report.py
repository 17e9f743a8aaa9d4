"""A report with a URL, on a real port."""

import asyncio
import json

import aiohttp
import numpy as np
import pytest
from page_site import document, node, serving, texts

from vgd_kernel.features.tables.reports.pages.app import Visitor
from vgd_kernel.features.tables.reports.pages.broadcast import Broadcast
from vgd_kernel.features.tables.reports.tiles import tiles_of
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.system.http_access import Access, Request

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]

OVEN = node("oven", "change", "page", name="Oven", rules=[], y=1)
CHART = node("chart", "plot", "page", title="Trend", y=2)
REMOTE = {"X-Forwarded-For": "192.0.2.7"}
PASSWORD = "tulip-7-näher"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "flow").mkdir()
    monkeypatch.chdir(tmp_path / "flow")
    return tmp_path / "flow"


def report(**fields):
    return node("page", "report", **{"title": "Line 1", "url": "/page", **fields})


def line(view):
    return view["rows"][-1]["tiles"][0]["figure"]["data"][0]["y"] if view["rows"] else []


async def test_numbers_have_units_and_times_and_data_stays_text(folder):
    row = node("row", "change", "page", rules=[], y=3)
    async with serving(OVEN, row, report(units={"speed": "rpm"})) as site:
        browser = await site.visit()
        site.run.send("oven", {"payload": 1})
        site.run.send("oven", {"payload": 71.5, "unit": "<b>°C"})
        site.run.send("row", {"payload": {"speed": 900, "parts": 3}})
        view = await browser.view(texts)
        assert texts(view) == ["Oven 71.5 <b>°C", "speed 900 rpm", "parts 3"]
        assert view["rows"][0]["tiles"][0]["time"] >= browser.greeting["now"] - 1
        site.run.send("oven", {"reset": True})
        await browser.view(lambda view: not view["rows"])
    assert list(folder.iterdir()) == []


@pytest.mark.parametrize("value", [0, 2024, -12345, 2**60 + 1, 1234.5, 1 / 3, 1e-9, 7.0, np.nan])
@pytest.mark.parametrize("title", ["Total", "Order id"])
async def test_a_plain_number_is_formatted_like_a_numpy_one(value, title):
    plain, other = (tiles_of(x, title, rows=1, decimal=",") for x in (value, np.array([value])[0]))
    assert plain == other


@pytest.mark.parametrize(("window", "size"), [(0, 300), (20, 20)])
async def test_a_chart_keeps_a_rolling_window_and_sends_only_new_points(window, size):
    async with serving({**CHART, "window": window}, report()) as site:
        browser = await site.visit()
        for value in range(310):
            site.run.send("chart", {"payload": value})
        await browser.view(lambda view: 309 in line(view))
        site.run.send("chart", {"payload": 310})
        view = await browser.view(lambda view: 310 in line(view))
        assert line(view) == list(range(311 - size, 311))
        assert [310] in [change.get("append") for change in browser.frames[-1]["changes"]]
        assert await (await site.visit()).view() == view


async def test_the_state_survives_a_restart_and_an_edit_but_not_its_wire():
    async with serving(OVEN, CHART, report()) as site:
        site.run.send("oven", {"payload": 5})
        site.run.send("chart", {"payload": 5})
        await site.run.idle()
        snapshot = json.loads(json.dumps(site.run.snapshot()))
    async with serving(OVEN, CHART, report(), snapshot=snapshot) as site:
        assert texts(await (await site.visit()).view()) == ["Oven 5", "Trend"]
        await site.run.deploy(document(CHART, report(title="Line 2")), "nodes")
        site.run.send("chart", {"payload": 6})
        view = await (await site.visit()).view(lambda view: 6 in line(view))
        assert (view["title"], texts(view), line(view)) == ("Line 2", ["Trend"], [5, 6])


async def test_a_bad_payload_is_an_error_and_the_other_sections_go_on():
    async with serving(OVEN, report()) as site:
        site.run.send("oven", {"payload": object(), "topic": "bad"})
        site.run.send("oven", {"payload": 2})
        assert texts(await (await site.visit()).view(texts)) == ["Oven 2"]
        assert "expected a chart" in site.logs("error")[0]


@pytest.mark.parametrize("is_job", [False, True])
async def test_a_path_or_a_job_also_gives_the_file(folder, is_job):
    page = report(path="" if is_job else "line-1")
    services = {EndsWhenIdle: EndsWhenIdle()} if is_job else {}
    async with serving(OVEN, page, services=services) as site:
        site.run.send("oven", {"payload": 42})
        await site.run.idle()
        assert bool(site.server.port) != is_job
    assert "<p>42</p>" in (folder / "line-1.report.html").read_text()


async def test_the_document_has_no_data_and_plotly_is_compressed_and_cached():
    async with serving(report()) as site:
        async with site.session.get(site.url()) as response:
            assert "Line 1" not in await response.text()
        name = (await site.visit()).greeting["hello"]["plotly"]
        async with site.session.get(site.url(f"/page/{name}")) as response:
            assert "immutable" in response.headers["Cache-Control"]
            assert response.content_length * 3 < len(await response.read())


@pytest.mark.parametrize(
    ("fields", "headers"),
    [
        ({}, REMOTE),
        ({}, {"Host": "plant.example"}),
        ({}, {**REMOTE, "x-vgd-page-key": "wrong"}),
        ({"public": True}, {"Origin": "http://other.example"}),
        ({"public": True}, {"Origin": "null"}),
    ],
)
async def test_other_machines_and_sites_are_refused(fields, headers):
    async with serving(report(**fields)) as site:
        async with site.session.get(site.url(), headers=headers) as response:
            assert response.status == 403
        with pytest.raises(aiohttp.WSServerHandshakeError):
            await site.visit(headers=headers)


@pytest.mark.parametrize("client", [("192.0.2.7", 1), None])
async def test_a_local_host_header_does_not_make_a_client_local(client):
    request = Request({"client": client, "headers": [(b"host", b"localhost")]})
    assert Access().refusal(request)
    assert not Access(is_public=True).refusal(request)


async def test_a_new_password_disconnects_viewers_and_guesses_are_limited():
    other = node("other", "report", url="/other")
    async with serving(OVEN, other, report(public=True)) as site:
        browser = await site.visit(headers=REMOTE)
        await browser.view()
        protected = report(credentials={"password": PASSWORD})
        await site.run.deploy(document(OVEN, other, protected), "nodes")
        assert (await browser.socket.receive()).type == aiohttp.WSMsgType.CLOSE

        site.run.send("oven", {"payload": f"It is {PASSWORD}"})
        browser = await site.visit(password=PASSWORD, headers=REMOTE)
        assert texts(await browser.view(texts)) == ["Oven It is [secret]"]
        chart = {"data": [{"type": "bar", "x": [PASSWORD, "b"], "y": [1, 2]}], "layout": {}}
        site.run.send("oven", {"payload": chart, "topic": PASSWORD})
        view = await browser.view(lambda view: len(texts(view)) == 2)
        assert view["rows"][0]["tiles"][1]["figure"]["data"][0]["x"] == ["[secret]", "b"]
        assert PASSWORD not in str(browser.frames)
        for password in ("", *["wrong"] * 10, PASSWORD):
            browser = await site.visit(password=password)
            assert (await browser.socket.receive()).type == aiohttp.WSMsgType.CLOSE
        assert "too many wrong passwords" in browser.greeting["login"]


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"url": "", "public": True}, "Set its URL"),
        ({"url": "https://plant.example/a"}, "such as /line-1"),
        ({"public": True, "credentials": {"password": PASSWORD}}, "cannot have a password"),
        ({"credentials": {"password": "${UNSET_PASSWORD}"}}, "not set"),
    ],
)
async def test_doubtful_settings_serve_nothing(fields, text):
    async with serving(report(**fields)) as site:
        assert text in str(site.run.problems[0])
        assert site.server.port == 0


async def test_a_slow_viewer_skips_to_the_latest_view():
    sent, may_send = asyncio.Queue(), asyncio.Event()

    async def send(event):
        sent.put_nowait(json.loads(event["text"]))
        await may_send.wait()

    broadcast = Broadcast({"n": 0})
    following = asyncio.create_task(broadcast.follow(Visitor("", None, send)))
    assert await sent.get() == {"view": {"n": 0}}
    for n in range(1, 100):
        broadcast.publish({"n": n})
    may_send.set()
    assert await sent.get() == {"view": {"n": 99}}
    following.cancel()


async def test_an_alarm_is_a_banner_at_the_top_until_the_next_text():
    async with serving(node("page", "report", url="/page")) as site:
        browser = await site.visit()
        site.run.send("page", {"topic": "Oven", "payload": 210})
        site.run.send("page", {"topic": "State", "payload": "Too hot", "alarm": True})
        view = await browser.view(lambda view: len(texts(view)) == 2)
        assert [row["tiles"][0]["kind"] for row in view["rows"]] == ["alarm", "number"]
        site.run.send("page", {"topic": "State", "payload": "Normal"})
        view = await browser.view(lambda view: "State Normal" in texts(view))
        assert [row["tiles"][0]["kind"] for row in view["rows"]] == ["number", "text"]


async def test_a_chart_of_plain_numbers_has_the_name_and_unit_of_their_node():
    async with serving(
        node("air", "change", "chart", name="Humidity", rules=[]),
        node("chart", "plot", "page"),
        node("page", "report", url="/page", units={"Humidity": "%"}),
    ) as site:
        site.run.send("air", {"topic": "bme280", "payload": 40})
        view = await (await site.visit()).view(texts)
        assert texts(view) == ["Humidity"]
        assert view["rows"][0]["tiles"][0]["figure"]["layout"]["yaxis"]["title"] == {"text": "%"}


async def test_the_file_masks_secrets_as_the_page_does(folder):
    async with serving(OVEN, report(path="line", credentials={"password": PASSWORD})) as site:
        site.run.send("oven", {"payload": f"It is {PASSWORD}"})
        await site.run.idle()
    html = (folder / "line.report.html").read_text()
    assert "It is [secret]" in html
    assert PASSWORD not in html
