"""Questions that wait for a person, outside of graphs."""

from __future__ import annotations

import asyncio
import shutil

import httpx
import pytest
from ports import free_port

from vgd_kernel import Flow
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.config import NetworkSettings


def asking(**fields) -> Flow:
    flow = Flow()
    ask = flow.add("ask a person", id="ask", **{"question": "Send {{payload}}?", **fields})
    flow.add("inject") >> ask >> flow.add("debug", id="out")
    return flow


def answers(run) -> list:
    assert run.wait(60)
    return [(msg["payload"], msg["answer"]) for msg in run.messages("out")]


@pytest.mark.exhaustive
def test_each_message_waits_for_its_own_answer():
    with asking().run() as run:
        run.send("ask", "a <b>")
        run.send("ask", "c")
        first, second = run.questions(count=2)
        assert (first["text"], first["details"]) == ("Send a <b>?", "a <b>")
        assert answers(run) == []
        run.answer(second, " YES ")
        run.answer(first["id"], False)
        assert answers(run) == [("c", "yes"), ("a <b>", "no")]
        with pytest.raises(FlowError, match="No pending question"):
            run.answer(first, "yes")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("choices", "answer", "reason"),
    [
        (["yes", "no"], "perhaps", "expected one of 'yes', 'no'"),
        ([], object(), "not JSON serializable"),
        ([], "x" * 100_001, "limit is 100,000"),
    ],
    ids=["no choice", "no JSON", "too long"],
)
def test_a_wrong_answer_leaves_the_question_open(choices, answer, reason):
    with asking(options=choices).run() as run:
        run.send("ask", 1)
        (question,) = run.questions(count=1)
        with pytest.raises(FlowError, match=reason):
            run.answer(question, answer)
        assert run.questions() == [question]


def test_a_question_is_on_the_disk_when_it_is_shown_and_outlives_an_edit(tmp_path):
    (tmp_path / "live").mkdir()
    with asking().run(state=tmp_path / "live") as run:
        run.send("ask", {"payload": 1, "socket": object()})
        (question,) = run.questions(count=1)
        shutil.copytree(tmp_path / "live", tmp_path / "killed")
        assert "msg.socket" in run.logs()[-1].text
    with asking(question="Other words").run(state=tmp_path / "killed") as run:
        run.deploy(asking(question="Yet others"), "full")
        assert run.questions() == [question]
        run.answer(question, "yes")
        assert answers(run) == [(1, "yes")]
    with asking().run(state=tmp_path / "killed") as run:
        assert (run.questions(), answers(run)) == ([], [])


@pytest.mark.asyncio
async def test_who_has_the_token_answers_by_http():
    port = free_port()
    flow = asking(url="/approve")
    flow.update("ask", {"credentials": {"token": "open-sesame"}})
    services = network_services(NetworkSettings(http_port=port))
    run = await start(flow, installed(), RunOptions(services=services))
    arrived = asyncio.Queue()
    run.tap("out", arrived.put_nowait)
    run.send("ask", {"payload": 1})
    await run.idle(60)
    try:
        async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", trust_env=False) as web:
            assert (await web.get("/approve")).status_code == 401
            web.headers["Authorization"] = "Bearer open-sesame"
            (question,) = (await web.get("/approve")).json()
            url = f"/approve/{question['id']}"
            bodies = [{}, {"answer": "perhaps"}, {"answer": "no"}, {"answer": "yes"}]
            codes = [(await web.post(url, json=body)).status_code for body in bodies]
        assert codes == [400, 400, 200, 404]
        assert (await arrived.get())["answer"] == "no"
    finally:
        await run.stop()
