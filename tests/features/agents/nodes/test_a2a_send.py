"""A2A agents as nodes, with tasks that take their time."""

from __future__ import annotations

import json
import shutil

import httpx
import pytest
from a2a_agent import Agent
from counterparts import calling, error_of, result_of, serving
from ports import free_port
from waiting import wait_until

pytestmark = pytest.mark.exhaustive

PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


def sending(url, fields=None, **agent):
    return calling("a2a send", ("agent", "a2a agent", {"url": url, **agent}), **fields or {})


@pytest.fixture(scope="module")
def running():
    agent = Agent()
    with serving(agent.app):
        yield agent


@pytest.fixture
def agent(running):
    running.may_end.clear()
    running.heard.clear()
    running.status = running.refused = 0
    yield running
    running.may_end.set()


def open_task(run):
    run.send("node", {"payload": "wait", "topic": "mine"})
    return wait_until(lambda: run.ask("node", "tasks"))[0]


def test_an_answer_comes_in_pieces_in_its_conversation_and_trace(agent):
    with sending(agent.url, {"stream": True}).run() as run:
        result = result_of(run, "hear ye", session="s1", traceparent=PARENT)
        texts = [msg["payload"] for msg in run.messages("out") if msg["piece"]["kind"] == "text"]
    assert (texts, result["payload"]) == (["HEAR", " YE"], "HEAR YE")
    ((_, context, headers),) = agent.heard
    assert (context, headers["traceparent"][:36]) == ("s1", PARENT[:36])


@pytest.mark.parametrize(
    "kind", [{}, {"binding": "HTTP+JSON"}, {"streaming": False}, {"version": "0.3"}], ids=str
)
def test_data_files_questions_and_failures_in_every_dialect(kind):
    with serving(Agent(**kind).app) as url, sending(url).run() as run:
        for payload in ({"count": 3, "names": ["a"]}, b"\xff\0"):
            assert repr(sorted(result_of(run, payload)["payload"])) == repr(sorted(payload))
        question = result_of(run, "ask")
        assert (run.values("asks"), question["task"]["state"]) == (
            ["Which town?"],
            "input-required",
        )
        answer = result_of(run, "oslo", task=question["task"])
        assert (answer["payload"], answer["task"]["id"]) == ("OSLO", question["task"]["id"])
        assert error_of(run, "fail")["message"].endswith("The task is failed: hoarse")
        assert [letter["code"] for letter in run.dead_letters()] == ["ETASK"]


def test_a_task_outlives_a_kill_an_outage_and_an_expired_token_and_is_sent_once(agent, tmp_path):
    (tmp_path / "live").mkdir()
    with sending(agent.url).run(state=tmp_path / "live") as run:
        task = open_task(run)
        shutil.copytree(tmp_path / "live", tmp_path / "killed")
    agent.status = 503
    with sending(agent.url, look_every=0.02, open_for=0).run(state=tmp_path / "killed") as run:
        wait_until(lambda: agent.refused > 6)
        agent.status = 401
        wait_until(lambda: any("expired" in line.text for line in run.logs()))
        agent.may_end.set()
        agent.status = 0
        assert run.wait(60)
        (msg,) = run.messages("out")
    assert (msg["payload"], msg["topic"], msg["task"]["id"]) == ("WAIT", "mine", task["id"])
    assert len(agent.heard) == 1
    with sending(agent.url).run(state=tmp_path / "killed") as run:
        assert run.ask("node", "tasks") == []


def test_a_task_whose_agent_died_and_forgot_it_becomes_a_dead_letter():
    port = free_port()
    with sending(f"http://127.0.0.1:{port}", look_every=0.02, open_for=0).run() as run:
        with serving(Agent().app, port):
            open_task(run)
        wait_until(lambda: any("The task remains open" in line.text for line in run.logs()))
        with serving(Agent().app, port):
            (letter,) = wait_until(run.dead_letters)
    assert (letter["code"], letter["payload"]) == ("ENOTASK", "wait")


def test_a_push_notification_ends_the_wait_and_a_forged_one_does_nothing(agent, flows_port):
    with sending(agent.url, push=True, look_every=86400).run() as run:
        open_task(run)
        wait_until(run.recent_calls)
        forged = httpx.post(f"http://127.0.0.1:{flows_port}/vgd-a2a-push/config", trust_env=False)
        assert forged.status_code == 401
        agent.may_end.set()
        assert wait_until(lambda: run.values("out")) == ["WAIT"]


def test_a_person_or_the_time_limit_cancels_the_task_at_the_agent(agent):
    with sending(agent.url).run() as run:
        task = open_task(run)
        assert run.cancel(task["msgid"])
        assert run.wait(60)
        assert (agent.cancelled, run.messages("caught")) == ([task["id"]], [])
    with sending(agent.url, {"days": 1e-9}, push=True).run() as run:
        assert error_of(run, "wait")["code"] == "ETIMEDOUT"
        wait_until(lambda: len(agent.cancelled) == 2)


def test_an_address_reaches_an_agent_and_pieces_count_towards_the_limit(agent):
    endpoint = ("endpoint", "endpoint", {"address": agent.url.replace("http", "a2a"), "largest": 1})
    with calling("call", endpoint).run() as run:
        assert result_of(run, 42)["payload"] == "42"
        assert result_of(run, address="#card")["payload"]["name"] == "Town crier"
        assert error_of(run, "huge")["code"] == "ETOOLARGE"


def test_a_wrong_card_is_named_and_gets_no_credentials_sent_elsewhere(agent):
    def interface(url, binding="JSONRPC"):
        return json.dumps({"supportedInterfaces": [{"url": url, "protocolBinding": binding}]})

    cards = {
        "<html>": "is not an agent card (Expecting value",
        "[]": "must be a JSON object",
        "{}": "provides no interface",
        interface("127.0.0.1:1", "GRPC"): "provides GRPC",
        interface("file:///rpc"): "interface is at 'file:///rpc'",
        interface(f"{agent.url}/rpc"): f"The agent card points to {agent.url}",
    }
    bodies = iter(cards)

    async def app(scope, receive, send):
        if scope["type"] == "http":
            await send({"type": "http.response.start", "status": 200})
            await send({"type": "http.response.body", "body": next(bodies).encode()})

    with serving(lambda url: app) as url, sending(url, login="token", secret="s").run() as run:
        for text in cards.values():
            error = error_of(run, "hello")
            assert (error["code"], text in error["message"]) == ("ECARD", True), error
    assert agent.heard == []
