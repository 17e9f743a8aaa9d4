"""The chat model node: keys, failures, retries, the cache, prices and budgets."""

from __future__ import annotations

import asyncio
import threading

import pytest
from model_flows import ModelFlow, pieces_up_to
from model_server import MODELS, ModelServer, Refuse, Say, Silence
from patience import PATIENCE_S
from ports import closed_port
from waiting import wait_until

from vgd_kernel.app import secret_store
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.ai.models.client import Client
from vgd_kernel.features.ai.nodes.chat_model import ChatModel
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.testing.clock import VirtualClock
from vgd_kernel.toolkit.telemetry.events import StatusChanged

pytestmark = pytest.mark.integration

KEY = {"credentials": {"key": "sesame-1234"}}


@pytest.fixture
def closed_url():
    return f"http://127.0.0.1:{closed_port()}"


def error_of(url, **model):
    flow = ModelFlow(url, model=model)
    with flow.run():
        return flow.ask("Hello")["error"]


@pytest.mark.parametrize("provider", ["vllm", "openai", "anthropic"])
def test_the_key_opens_the_door_and_a_wrong_one_is_named_but_not_shown(provider):
    with ModelServer(key="sesame-1234") as server:
        flow = ModelFlow(server.url, model={"provider": provider, **KEY})
        with flow.run():
            assert flow.ask("Hello there")["usage"]["output_tokens"] == 2
        error = error_of(server.url, provider=provider, credentials={"key": "barley-5678"})
    assert error["code"] == "key"
    assert "rejected the API key" in error["message"]
    assert "barley" not in str(error)


def test_a_key_in_the_environment_goes_only_where_the_flow_names_it(monkeypatch):
    monkeypatch.setenv("OPENAI_API_KEY", "sesame-1234")
    with ModelServer(key="sesame-1234") as server:
        assert "requires an API key" in error_of(server.url)["message"]
        flow = ModelFlow(server.url, model={"credentials": {"key": "${OPENAI_API_KEY}"}})
        with flow.run():
            assert flow.ask("Hello")["payload"] == "Hello"


def test_the_key_comes_from_the_secrets(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    secret_store(installed()).set("model", KEY["credentials"])
    with ModelServer(key="sesame-1234") as server:
        flow = ModelFlow(server.url, model={"provider": "openai"})
        flow.update("model", {"vgd": {"secrets": ["key"]}})
        with flow.run():
            assert flow.ask("Hello")["payload"] == "Hello"
    assert "sesame" not in flow.to_json()


@pytest.mark.parametrize(
    ("model", "text"),
    [
        ({"provider": "openai"}, "No API key is set for openai"),
        ({"provider": "anthropic"}, "No API key is set for anthropic"),
        ({"url": ""}, "No URL"),
        ({"url": "localhost:80a"}, "not a valid HTTP URL"),
        ({"provider": "ollama", "model": ""}, "No model is selected"),
        ({"credentials": {"key": "ses\name"}}, "contains invalid characters"),
    ],
)
def test_incomplete_settings_are_reported_at_the_start(server, model, text):
    with ModelFlow(server.url, model=model).run() as run:
        assert text in " ".join(map(str, run.engine.problems))


def test_another_provider_is_named_as_langchain_names_it(server):
    server.keeps_alive = False
    flow = ModelFlow(server.url, model={"provider": "other", "model": "openai:test", **KEY})
    with flow.run():
        assert flow.ask("Hello")["payload"] == "Hello"
    flow.update("model", {"model": "cohere:command"})
    with flow.run() as run:
        flow.settled()
        assert "pip install langchain-cohere" in run.logs()[0].text


def test_a_url_may_be_the_host_alone_or_the_whole_endpoint(server):
    for url in (server.url.removesuffix("v1"), f"{server.url}/chat/completions"):
        with (flow := ModelFlow(url)).run():
            assert flow.ask("Hello")["payload"] == "Hello"


def test_a_run_stops_cleanly_while_the_libraries_are_loading(closed_url, monkeypatch):
    has_stopped = threading.Event()
    monkeypatch.setattr(Client, "_load", lambda self: has_stopped.wait(PATIENCE_S))
    try:
        with ModelFlow(closed_url).run() as run:
            pass
    finally:
        has_stopped.set()
    assert [record.text for record in run.logs() if record.level == "error"] == []


def test_a_provider_that_is_down_is_named(closed_url):
    error = error_of(closed_url, retries=0)
    assert error["code"] == "unreachable"
    assert f"Cannot reach {closed_url}" in error["message"]


@pytest.mark.parametrize(
    ("step", "code", "text"),
    [
        (Refuse(404), "model", 'has no model "test"'),
        (Refuse(429, "insufficient_quota"), "quota", "out of credit"),
        (Refuse(429, retry_after="3600"), "rate-limit", "asked to retry after 3600 s"),
        (Refuse(400, "gemma does not support tools"), "no-tools", "template ignores tools"),
        (Refuse(500, "image input is not supported"), "refused", "does not accept images"),
        (Refuse(422, "bad role"), "refused", "bad role"),
    ],
)
def test_what_another_try_cannot_mend_fails_at_once(server, step, code, text):
    server.script(step)
    error = error_of(server.url)
    assert (error["code"], len(server.requests)) == (code, 1)
    assert text in error["message"]


def test_a_silent_model_times_out(server):
    server.script(Silence())
    error = error_of(server.url, timeout_s=1)
    assert error["code"] == "timeout"
    assert "sent no data for 1 s" in error["message"]


def test_failures_that_pass_are_retried_so_often(server):
    busy = [Refuse(status, retry_after="0") for status in (429, 503, 500)]
    server.script(*busy[:2], "There", *busy)
    with (flow := ModelFlow(server.url, model={"retries": 2})).run():
        assert flow.ask("Hello")["payload"] == "There"
        assert "Failed after 3 attempts" in flow.ask("Hello")["error"]["message"]
    assert len(server.requests) == 6


@pytest.mark.parametrize("provider", ["compatible", "anthropic"])
@pytest.mark.parametrize("cut", ["close", "end", "garble"])
def test_half_an_answer_is_never_taken_for_a_whole_one(server, provider, cut):
    server.script(Say("one two", cut=cut))
    with (flow := ModelFlow(server.url, model={"provider": provider, **KEY})).run():
        pieces = pieces_up_to(flow.follow("Count"), "end")
        [caught] = flow.settled()
    assert [kind for kind, _ in pieces] == ["text", "error"]
    assert (caught["error"]["code"], len(server.requests)) == ("cut", 1)


def test_a_cut_answer_that_nobody_has_heard_is_asked_again_and_paid_twice(server):
    server.script(Say("one two", cut="close"), "one two")
    with (flow := ModelFlow(server.url)).run():
        answer = flow.ask("Count")
    assert (answer["payload"], answer["usage"]["requests"]) == ("one two", 2)


@pytest.mark.asyncio
async def test_the_next_try_waits_as_long_as_the_provider_asks(server):
    server.script(Refuse(429, retry_after="60"))
    clock, heard = VirtualClock(), asyncio.Queue()
    options = RunOptions(clock=clock, services=runtime_services())
    run = await start(ModelFlow(server.url), installed(), options)
    try:
        run.observe(lambda event: isinstance(event, StatusChanged) and heard.put_nowait(event.text))
        answers = []
        run.tap("out", answers.append)
        run.send("node", {"payload": "first"})
        assert await heard.get() == "rate-limit: retry in 60.0 s"
        await clock.advance(60)
        assert await run.idle(PATIENCE_S)
    finally:
        await run.stop()
    assert [answer["usage"]["seconds"] for answer in answers] == [60]


def test_the_cache_answers_the_same_question_even_in_the_next_run(server):
    flow = ModelFlow(server.url, model={"cache_s": 3600, "output_price": 1.0})
    server.script("Oslo", "Bern")
    with flow.run():
        flow.ask("Capital of Norway?")
    with flow.run() as run:
        assert list(run.pieces("Capital of Norway?", input="node")) == ["Oslo"]
        again, other = flow.ask("Capital of Norway?"), flow.ask("Capital of Switzerland?")
    assert (again["usage"]["cached"], again["usage"]["cost"]) == (1, 0)
    assert (other["payload"], len(server.requests)) == ("Bern", 2)


def test_a_known_model_costs_its_list_price_and_an_unknown_one_has_none(server):
    costs = []
    for name in ("gpt-4o-mini", "test"):
        with (
            flow := ModelFlow(server.url, model={"provider": "openai", "model": name, **KEY})
        ).run():
            costs.append(flow.ask("Hello")["usage"]["cost"])
    assert costs == [pytest.approx((0.15 + 0.60) / 1e6), None]
    error = error_of(server.url, provider="openai", budget=5, **KEY)
    assert 'The price of "test" is unknown' in error["message"]


@pytest.mark.parametrize(
    ("budget", "text"),
    [({"budget_tokens": 3}, "used 4 of 3 tokens"), ({"budget": 1.5}, "spent 2 of 1.5")],
)
def test_a_budget_stops_every_model_of_the_flow_even_after_a_restart(
    server, tmp_path, budget, text
):
    flow = ModelFlow(server.url, model={"output_price": 1e6})
    flow.add("chat model", url=server.url, budget_period="total", **budget)
    with flow.run(state=tmp_path / "state"):
        assert flow.ask("one two")["payload"] == "one two"
    with flow.run(state=tmp_path / "state"):
        error = flow.ask("more")["error"]
        assert flow.statuses() == ["budget exceeded"]
    assert (error["code"], len(server.requests)) == ("budget", 1)
    assert f"The flow's budget is exhausted: its models have {text} in total" in error["message"]


@pytest.mark.asyncio
async def test_the_form_offers_the_providers_models_or_says_why_not(closed_url):
    def choices(**fields):
        return ChatModel.load(fields).choices("model", runtime_services().__getitem__)

    with ModelServer(key="sesame-1234") as server:
        for provider in ("ollama", "anthropic"):
            assert await choices(provider=provider, url=server.url, **KEY) == list(MODELS)
        for url, text in [
            (server.url, "requires an API key"),
            (f"{server.url}/wrong", "returned no models"),
            (closed_url, "Cannot reach"),
        ]:
            with pytest.raises(FlowError, match=text):
                await choices(url=url)


@pytest.mark.parametrize(
    ("model", "text"), [(KEY, "is unknown, but the flow has a cost"), ({}, "does not limit")]
)
def test_a_cost_budget_that_cannot_apply_is_reported_at_the_start(server, model, text):
    with ModelFlow(server.url, model={"budget": 1, **model}).run() as run:
        wait_until(lambda: [line for line in run.logs() if text in line.text])
    assert not server.requests
