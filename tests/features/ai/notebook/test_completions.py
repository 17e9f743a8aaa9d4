"""A chat flow as OpenAI's own client sees it."""

import threading
from contextlib import ExitStack

import openai
import pytest
from model_server import Call, Refuse, Say
from patience import PATIENCE_S

from vgd_kernel import app
from vgd_kernel.features.ai.nodes._completions import CompletionRequest
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.toolkit.net.http import HttpServer

pytestmark = pytest.mark.exhaustive

HELLO = {"role": "user", "content": "Hello"}
FOLLOW_UP = [HELLO, {"role": "assistant", "content": "Hi"}, {"role": "user", "content": "More"}]


@pytest.fixture
def publish(flow, model, monkeypatch):
    http = FlowHttpServer(NetworkSettings(http_port=0))
    services = {**app.runtime_services(), HttpServer: http}
    monkeypatch.setattr(app, "runtime_services", lambda: services)

    def run(*nodes, **config):
        last = flow.add("chat in", name="desk", api="/v1", key="sesame-1234", **config)
        for node in (*(nodes or [flow.add("chat", model=model)]), flow.add("chat out")):
            last >> node
            last = node
        flow.run()
        url = f"http://127.0.0.1:{http.port}/v1"
        return stack.enter_context(
            openai.OpenAI(base_url=url, api_key="sesame-1234", max_retries=0)
        )

    with ExitStack() as stack:
        yield run


def ask(client, **request):
    return client.chat.completions.create(**{"model": "desk", "messages": [HELLO], **request})


def text_of(chunks):
    return "".join(choice.delta.content or "" for chunk in chunks for choice in chunk.choices)


def test_the_model_is_listed_and_gets_only_the_history_of_each_request(publish, server):
    client = publish()
    assert list(client.models.list()) == [client.models.retrieve("desk")]
    messages = [{"role": "system", "content": "Be brief"}, *FOLLOW_UP]
    server.script("Grüße zurück", Say("Mix 2", finish="length"))
    answer = ask(client, messages=messages)
    [choice] = answer.choices
    assert (choice.message.content, choice.finish_reason) == ("Grüße zurück", "stop")
    assert answer.usage.total_tokens == 7
    assert ask(client).choices[0].finish_reason == "length"
    assert [request["messages"] for request in server.requests] == [messages, [HELLO]]


def test_an_answer_streams_while_the_model_writes(publish, server):
    server.script(Say("one two", hold=(hold := threading.Event())))
    with ask(publish(), stream=True, stream_options={"include_usage": True}) as stream:
        assert next(filter(None, (text_of([chunk]) for chunk in stream))) == "one "
        hold.set()
        *chunks, last = stream
    assert (text_of(chunks), chunks[-1].choices[0].finish_reason) == ("two", "stop")
    assert last.usage.completion_tokens == 2


def test_a_client_that_disconnects_stops_the_model(publish, server, flow):
    server.script(Say("one two", hold=threading.Event()))
    with ask(publish(), stream=True) as stream:
        next(stream)
    assert flow.live.wait(PATIENCE_S)


def test_an_answer_that_later_nodes_change_is_streamed_only_as_changed(publish, flow, model):
    upper = flow.add("python", code='msg["payload"] = msg["payload"].upper()\nreturn msg')
    assert text_of(ask(publish(flow.add("chat", model=model), upper), stream=True)) == "HELLO"


def test_an_agent_uses_its_own_tools(publish, flow, model, server):
    def stock() -> str:
        """Count the seals."""
        return "7 seals"

    server.script(Call("stock"))
    client = publish(flow.add("agent", model=model, tools=[stock]))
    assert text_of(ask(client, stream=True)) == "7 seals"


def test_history_is_untrusted_once_an_answer_had_retrieved_text(publish, flow):
    code = 'return {**msg, "payload": str(msg.get("untrusted")), "sources": ["a.pdf"]}'
    client = publish(flow.add("python", code=code))
    answers = [ask(client, messages=messages) for messages in (FOLLOW_UP, FOLLOW_UP, [HELLO])]
    assert [answer.choices[0].message.content for answer in answers] == ["None", "True", "None"]
    assert answers[0].sources[0]["title"] == "a.pdf"


def test_bad_requests_never_reach_the_flow(publish, server):
    client = publish(most_characters=10, api_per_minute=9)
    with pytest.raises(openai.AuthenticationError):
        ask(client.with_options(api_key="wrong"))
    with pytest.raises(openai.NotFoundError, match='Use "desk"'):
        ask(client, model="gpt")
    link = {"type": "image_url", "image_url": {"url": f"{server.url}/a.png"}}
    for request, text in [
        ({"messages": []}, "Invalid messages"),
        ({"messages": FOLLOW_UP[:2]}, "last message"),
        ({"messages": [{**HELLO, "content": "x" * 11}]}, "the limit is 10"),
        ({"messages": [{**HELLO, "content": [link]}]}, "image cannot be read"),
        ({"tools": [{"type": "function"}]}, "not supported"),
        ({"n": 2}, "not supported"),
        ({"verbosity": "low"}, "not supported"),
        ({"temperature": "hot"}, "Invalid temperature"),
    ]:
        with pytest.raises(openai.BadRequestError, match=text):
            ask(client, **request)
    assert not server.requests


def test_model_parameters_reach_the_model(publish, server):
    ask(publish(), temperature=0, max_completion_tokens=20, stop="END", seed=3, n=1, user="ada")
    expected = {"temperature": 0, "max_tokens": 20, "stop": ["END"], "seed": 3}
    assert {name: server.requests[0][name] for name in expected} == expected


def test_model_parameters_reach_a_step_of_a_drawn_graph(publish, server, flow, model):
    start, chat = flow.add("langgraph"), flow.add("chat", model=model)
    flow.group(start, chat)
    ask(publish(start, chat), temperature=0)
    assert server.requests[0]["temperature"] == 0


def test_a_flow_without_a_model_refuses_model_parameters(publish, flow):
    with pytest.raises(openai.BadRequestError, match="no model to apply temperature"):
        ask(publish(flow.add("python", code="return msg")), temperature=0)


def test_the_rate_is_limited(publish, flow):
    client = publish(flow.add("python", code="return msg"), api_per_minute=1)
    ask(client)
    with pytest.raises(openai.RateLimitError):
        ask(client)


@pytest.mark.parametrize(
    ("details", "text"), [(True, "content filter"), (False, "could not respond")]
)
def test_a_failure_is_an_error_and_is_not_retried(publish, server, details, text):
    client = publish(visitors_details=details).with_options(max_retries=2)
    server.script(Refuse(400, "content_filter"), Say("Mix 2", finish="content_filter"))
    with pytest.raises(openai.InternalServerError, match=text):
        ask(client)
    with pytest.raises(openai.APIError, match=text):
        list(ask(client, stream=True))


def test_there_is_no_api_without_a_key(flow):
    flow.add("chat in", api="/v1") >> flow.add("chat out")
    assert "The API has no key" in " ".join(map(str, flow.run().engine.problems))


def test_tool_calls_in_the_history_are_refused_by_name():
    body = b'{"model": "m", "messages": [{"role": "assistant", "content": null}, {"role": "tool"}]}'
    with pytest.raises(FlowError, match="Tool calls in the history are not supported"):
        CompletionRequest.read(body)


@pytest.mark.parametrize("shape", ["split chat join", "agent template chat", "chat classify"])
def test_usage_and_a_cut_answer_are_reported_whatever_follows(publish, flow, model, server, shape):
    fields = {
        "chat": {"model": model},
        "agent": {"model": model},
        "classify": {"model": model, "categories": [{"name": "a"}, {"name": "b"}]},
    }
    nodes = [flow.add(kind, **fields.get(kind, {})) for kind in shape.split()]
    server.script(Say("half", finish="length"), *['{"category":"a"}'] * 2)
    answer = ask(publish(*nodes), messages=[{"role": "user", "content": "a\nb\nc"}])
    assert answer.usage.completion_tokens == len(server.requests) == (3 if "split" in shape else 2)
    assert answer.choices[0].finish_reason == "length"


def test_a_flow_that_repairs_a_cut_answer_reports_it_as_complete(publish, flow, model, server):
    def repair(msg):
        return {**msg, "payload": "Go on" if msg.get("truncated") else "Repeat"}

    server.script(Say("half", finish="length"), "whole")
    client = publish(flow.add("chat", model=model), flow.add(repair), flow.add("chat", model=model))
    assert ask(client).choices[0].finish_reason == "stop"


def test_a_part_that_fails_ends_the_turn(publish, flow, model, server):
    server.script("A", Refuse(401))
    client = publish(flow.add("split"), flow.add("chat", model=model), flow.add("join"))
    with pytest.raises(openai.InternalServerError):
        ask(client, messages=[{"role": "user", "content": "a\nb"}], timeout=PATIENCE_S)
