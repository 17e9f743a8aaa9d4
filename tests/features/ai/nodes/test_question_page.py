"""The page of *ask a person*, and the links to it."""

import asyncio

import aiohttp
import pytest
from page_site import node, serving
from patience import PATIENCE_S

from vgd_kernel import Flow
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.system.http import prefers_html
from vgd_kernel.toolkit.net.http import PAGE_KEY, PAGE_USER

BROWSER = {"Accept": "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"}
REMOTE = {"X-Forwarded-For": "192.0.2.7"}
TOKEN = "open-sesame-7"


def asking(*, in_graph=False, **fields):
    ask = node("ask", "ask a person", question="Order {{payload.part}}?", url="/page", **fields)
    ask["wires"] = [["out"], ["links"]][: fields.get("outputs", 1)]
    start = node("in", "langgraph" if in_graph else "change", "ask")
    if not in_graph:
        start["rules"] = []
    return start, ask, node("out", "change", rules=[]), node("links", "change", rules=[])


def tap(site, id):
    arrived = asyncio.Queue()
    site.run.tap(id, arrived.put_nowait)
    return lambda: asyncio.wait_for(arrived.get(), PATIENCE_S)


def as_user(site, name):
    key = site.run.shared_state.offered("ask", PAGE_KEY).answer()
    return {PAGE_KEY: key, PAGE_USER: name}


async def visit(site, linked="", **options):
    browser = await site.visit(**options)
    assert "hello" in browser.greeting
    await browser.socket.send_json({"linked": linked})
    return browser


async def listed(browser, count):
    while (view := (await browser.receive()).get("questions", {})).get("count") != count:
        pass
    return view


async def answer(browser, id, **frame):
    await browser.socket.send_json({"id": id, **frame})
    while "outcome" not in (reply := await browser.receive()):
        pass
    return reply["outcome"]


async def ask(site, part="a seal", **msg):
    site.run.send("in", {"payload": {"part": part}, **msg})
    await site.run.idle(PATIENCE_S)
    return site.run.shared_state.open_questions()[-1].id


@pytest.mark.parametrize(
    ("accept", "is_page"),
    [
        (BROWSER["Accept"], True),
        ("TEXT/HTML", True),
        ("application/json;q=0.5, text/html", True),
        ("", False),
        ("*/*", False),
        ("application/json, text/plain, */*", False),
        ("application/json, text/html", False),
        ("text/html; q=0.5, */*", False),
        ("text/html;q=0", False),
        ("text/html;q=high", False),
    ],
)
def test_only_a_request_that_ranks_html_first_prefers_it(accept, is_page):
    assert prefers_html(accept) is is_page


@pytest.mark.asyncio
async def test_a_browser_gets_the_page_and_other_clients_get_json():
    async with serving(*asking()) as site:
        id = await ask(site)
        page = await site.session.get(site.url(f"/page?question={id}&answer=yes"), headers=BROWSER)
        assert (page.content_type, "accept," in page.headers["Vary"]) == ("text/html", True)
        assert "a seal" not in await page.text()
        (question,) = await (await site.session.get(site.url())).json()
        assert question["id"] == id


@pytest.mark.asyncio
@pytest.mark.parametrize("in_graph", [False, True])
async def test_a_link_leads_to_its_question_and_the_message_says_who_answered(in_graph):
    async with serving(*asking(in_graph=in_graph, outputs=2)) as site:
        links, results = tap(site, "links"), tap(site, "out")
        first = await ask(site, answered_by="someone before")
        second = await ask(site, "a pump")
        await links()
        msg = await links()
        link = site.url(f"/page?question={second}")
        assert (msg["topic"], msg["link"]) == ("Order a pump?", link)
        assert msg["payload"] == f"Order a pump?\n\n{link}"
        assert msg["question"]["details"] == {"part": "a pump"}

        ben = await visit(site, second, headers=as_user(site, "b%C3%A9n"))
        view = await listed(ben, 2)
        assert (view["ids"], view["cards"][0]["data"]) == ([second, first], [["part", "a pump"]])
        assert await answer(ben, second, choice=1) == {"id": second, "answer": "no"}
        msg = await results()
        assert (msg["payload"]["part"], msg["answer"], msg["answered_by"]) == (
            "a pump",
            "no",
            "bén",
        )
        assert "bén answered 'no' to 'Order a pump?'." in site.logs("info")

        unknown = await visit(site, headers={PAGE_USER: "ada"})
        await answer(unknown, first, choice=0)
        assert "answered_by" not in await results()
        assert (await listed(ben, 0))["ids"] == []
        assert site.logs("warn", "error") == []


@pytest.mark.asyncio
async def test_two_people_who_answer_at_once_give_one_answer():
    async with serving(*asking()) as site:
        results = []
        site.run.tap("out", results.append)
        id = await ask(site)
        people = [await visit(site, headers=as_user(site, name)) for name in ("yes", "no")]
        outcomes = await asyncio.gather(*(answer(p, id, choice=n) for n, p in enumerate(people)))
        await site.run.idle(PATIENCE_S)
        (accepted,) = [each["answer"] for each in outcomes if "answer" in each]
        assert [(msg["answer"], msg["answered_by"]) for msg in results] == [(accepted, accepted)]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("options", "frame"),
    [
        (["yes"], {"choice": 1}),
        (["yes"], {"choice": -1}),
        (["yes"], {"text": "maybe"}),
        ([], {"text": " "}),
    ],
)
async def test_an_invalid_answer_leaves_the_question_open(options, frame):
    async with serving(*asking(options=options)) as site:
        id = await ask(site)
        assert "error" in await answer(await visit(site), id, **frame)
        assert len(site.run.shared_state.open_questions()) == 1


@pytest.mark.asyncio
async def test_the_token_is_required_of_everyone_and_is_never_shown():
    async with serving(*asking(credentials={"token": TOKEN}, outputs=2)) as site:
        links = tap(site, "links")
        await ask(site, TOKEN)
        assert TOKEN not in (await links())["payload"]
        for headers in ({}, as_user(site, "ada")):
            greeting = (await site.visit(headers=headers)).greeting
            assert greeting == {"login": "This page requires a token.", "label": "Token"}
        assert (await site.visit(password="other")).greeting["login"] == "The token is wrong."
        (card,) = (await listed(await visit(site, password=TOKEN, headers=REMOTE), 1))["cards"]
        assert (card["text"], card["data"]) == ("Order [secret]?", [["part", "[secret]"]])


@pytest.mark.asyncio
async def test_a_password_also_guards_the_json_and_a_login_replaces_it():
    async with serving(*asking(credentials={"password": TOKEN})) as site:
        assert (await site.session.get(site.url())).status == 401
        assert "login" in (await site.visit()).greeting
        await visit(site, password=TOKEN, headers=REMOTE)
        await visit(site, headers=as_user(site, "ada"))


@pytest.mark.asyncio
@pytest.mark.parametrize(("is_public", "status"), [(False, 403), (True, 200)])
async def test_other_machines_get_only_a_public_page(is_public, status):
    async with serving(*asking(public=is_public)) as site:
        assert (await site.session.get(site.url(), headers=BROWSER | REMOTE)).status == status
        assert (await site.session.get(site.url(), headers=REMOTE)).status == status
        url = site.url(f"/page/{await ask(site)}")
        assert (
            await site.session.post(url, json={"answer": "yes"}, headers=REMOTE)
        ).status == status
        cause = await (await site.session.post(site.url("/page/socket"), headers=REMOTE)).json()
        assert ("opens only for its owner" in cause["cause"]) is not is_public


@pytest.mark.asyncio
async def test_another_site_can_neither_read_nor_answer_questions():
    async with serving(*asking(public=True)) as site:
        url, origin = site.url(f"/page/{await ask(site)}"), {"Origin": "https://other.example"}
        with pytest.raises(aiohttp.WSServerHandshakeError):
            await site.visit(headers=origin)
        listing = await site.session.get(site.url(), headers=origin)
        assert listing.status == 403
        assert (await site.session.post(url, headers=origin, data={"answer": "yes"})).status == 403


@pytest.mark.asyncio
async def test_a_link_to_a_question_beyond_the_first_hundred_shows_it():
    async with serving(*asking()) as site:
        ids = [await ask(site, number) for number in range(102)]
        view = await listed(await visit(site, ids[-1]), 102)
        assert view["ids"] == [ids[-1], *ids[:99]]


def test_a_link_has_the_public_url():
    settings = NetworkSettings(http_public_url="https://plant.example/", http_node_root="/api")
    assert FlowHttpServer(settings).link_to("/page") == "https://plant.example/api/page"


def test_a_new_page_is_not_public_and_has_no_credentials():
    flow = Flow()
    flow.inject().ask_a_person(url="/page", id="ask")
    entry = flow["ask"].entry
    assert (entry["public"], entry["outputs"], "credentials" in entry) == (False, 1, False)


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"outputs": 2}, "A link needs a page"),
        ({"public": True}, "apply only to a page"),
        ({"url": "/a", "public": True, "credentials": {"token": TOKEN}}, "always requires it"),
    ],
)
async def test_an_option_without_effect_is_refused(fields, reason):
    async with serving(node("ask", "ask a person", **fields)) as site:
        (fault,) = site.run.faults()
        assert reason in str(fault)
