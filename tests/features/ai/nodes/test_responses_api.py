"""Models that need OpenAI's Responses API, and other refusals of today's providers."""

from contextlib import contextmanager

import pytest
from model_flows import ModelFlow, pieces_up_to
from provider_server import KEY, SIGNATURE, ProviderServer

from vgd_kernel import Flow
from vgd_kernel.features.ai.models import api_choice

pytestmark = pytest.mark.integration

CHAT, RESPONSES = "/v1/chat/completions", "/v1/responses"
NO_TOOLS = (
    "Function tools with reasoning_effort are not supported for test in /v1/chat/completions. "
    "To use function tools, use /v1/responses or set reasoning_effort to 'none'."
)
ONLY_RESPONSES = "This model is only supported in v1/responses and not in v1/chat/completions."
NO_OPERATION = "The chatCompletion operation does not work with the specified model, test."


@pytest.fixture(autouse=True)
def forgotten_switches(monkeypatch):
    monkeypatch.setattr(api_choice, "_switched", set())  # another test may get the same port


def stock(part: str) -> str:
    """Tell how many of a part are in stock."""
    return "7"


def refuses_tools(body):
    return "messages" in body and "tools" in body and (400, NO_TOOLS)


@contextmanager
def serving(provider="openai", error=refuses_tools):
    with ProviderServer(provider) as mock:
        mock.error = error
        yield mock


def flow_for(mock, type="agent", node=None, **model):
    node = {"tools": [stock]} if type == "agent" else node or {}
    usual = {"provider": mock.provider, "key": KEY, "retries": 0}
    return ModelFlow(mock.url, type, model=usual | model, **node)


@pytest.mark.parametrize(
    ("provider", "version", "path"),
    [
        ("openai", "", RESPONSES),
        ("azure", "", "/openai/v1/responses"),
        ("azure", "2024-10-21", "/openai/v1/responses"),
        ("azure", "2025-04-01-preview", "/openai/responses?api-version=2025-04-01-preview"),
    ],
)
def test_an_agent_follows_a_refusal_once_and_keeps_its_thread(provider, version, path, tmp_path):
    with serving(provider) as mock:
        flow = flow_for(mock, reasoning_effort="low", max_tokens=99, api_version=version)
        with flow.run(state=tmp_path / "state") as run:
            answer = flow.ask("How many?", session="s")
            assert not run.logs()
        with flow.run(state=tmp_path / "state"):
            pieces = pieces_up_to(flow.follow("And now?", session="s"), "end")
    assert (answer["payload"], answer["tools"][0]["result"]) == ("Seven.", "7")
    assert (answer["usage"]["requests"], answer["usage"]["output_tokens"]) == (2, 10)
    assert [text for kind, text in pieces if kind in ("text", "error")] == ["Sev", "en."]
    assert mock.paths[1:] == [path] * 4
    for request in mock.requests[1:]:
        assert (request["store"], request["max_output_tokens"]) == (False, 99)
        assert (request["reasoning"], request["tools"][0]["name"]) == ({"effort": "low"}, "stock")
    assert "How many?" in str(mock.requests[-1])
    assert str(mock.requests[-1]).count(SIGNATURE) == 3


def test_a_new_process_continues_a_thread_from_either_api(tmp_path):
    with serving(error=lambda body: None) as mock:
        for api in ("chat_completions", "responses", "chat_completions"):
            with (flow := flow_for(mock, api=api)).run(state=tmp_path / "state"):
                assert flow.ask(f"In {api}?", session="s")["payload"] == "Seven."
    assert mock.paths == [CHAT, CHAT, RESPONSES, RESPONSES, CHAT, CHAT]
    assert [each["content"] for each in mock.requests[-1]["messages"]].count("Seven.") == 2


def test_a_thread_whose_reasoning_the_provider_had_stored_continues(tmp_path):
    with serving() as mock:
        for options in ({"store": True, "include": []}, {"store": False}):
            flow = flow_for(mock, model="gpt-6-luna", options=options)
            with flow.run(state=tmp_path / "state"):
                assert flow.ask("How many?", session="s")["payload"] == "Seven."
    assert mock.paths == [RESPONSES] * 4
    assert [request["store"] for request in mock.requests] == [True, True, False, False]


def test_a_model_whose_name_chooses_responses_keeps_the_default_for_storing():
    with serving() as mock, (flow := flow_for(mock, model="gpt-6-luna")).run():
        assert flow.ask("How many?")["payload"] == "Seven."
    assert mock.paths == [RESPONSES] * 2
    assert not any("store" in request for request in mock.requests)


def test_an_agent_switches_behind_a_compatible_gateway():
    with serving() as mock, (flow := flow_for(mock, provider="compatible", max_tokens=99)).run():
        assert flow.ask("How many?")["payload"] == "Seven."
    assert mock.paths == [CHAT, CHAT, RESPONSES, RESPONSES, RESPONSES]  # three are probes
    assert mock.requests[-1]["max_output_tokens"] == 99


def test_a_chosen_api_is_never_left():
    with serving() as mock, (flow := flow_for(mock, api="chat_completions")).run():
        assert 'api="responses"' in flow.ask("How many?")["error"]["message"]
    assert mock.paths == [CHAT]


def test_without_responses_a_gateway_still_answers_without_the_effort():
    def error(body):
        if "input" in body:
            return 404, "Not found"
        return "reasoning_effort" in body and (400, NO_TOOLS)

    with serving(error=error) as mock, (flow := flow_for(mock, reasoning_effort="low")).run():
        assert flow.ask("How many?")["payload"] == "Seven."
        assert "does not accept reasoning_effort" in flow.live.logs()[0].text
    assert mock.paths == [CHAT, RESPONSES, CHAT, CHAT, CHAT]


def test_the_switch_uses_up_no_retry_and_a_retry_does_not_switch_back():
    def error(body):
        return refuses_tools(body) or (503, "Try again in 1ms.")

    with serving(error=error) as mock, (flow := flow_for(mock, retries=2)).run():
        assert "after 3 attempts" in flow.ask("How many?")["error"]["message"]
    assert mock.paths == [CHAT, *[RESPONSES] * 3]


@pytest.mark.parametrize(
    ("provider", "refusal"), [("openai", (404, ONLY_RESPONSES)), ("azure", (400, NO_OPERATION))]
)
def test_concurrent_rows_get_objects_and_only_the_first_are_refused(provider, refusal):
    node = {"column": "text", "cache": False, "properties": [{"name": "name"}]}
    with serving(provider, lambda body: "messages" in body and refusal) as mock:
        mock.words = ['{"name": "Ada"}']
        with (flow := flow_for(mock, "structured output", node, at_once=3)).run():
            rows = flow.ask([{"text": f"Row {number}"} for number in range(12)])["payload"]
    assert [row["name"] for row in rows] == ["Ada"] * 12
    answered = [request for request in mock.requests if "input" in request]
    assert len(answered) == 12
    assert len(mock.requests) <= 12 + 3
    assert "name" in answered[0]["text"]["format"]["schema"]["properties"]


def test_an_unfinished_response_is_marked_or_an_error():
    with serving() as mock, (flow := flow_for(mock, "chat", api="responses")).run():
        mock.ending = "max_output_tokens"
        assert flow.ask("Hello")["truncated"]
        for mock.ending, code in {"content_filter": "filtered", "": "cut"}.items():
            assert flow.ask("Hello")["error"]["code"] == code


def test_options_are_translated_or_omitted_with_a_warning():
    def error(body):
        if "include" in body:
            return 400, "Encrypted content is not supported with this model."
        return "temperature" in body and (400, "Unsupported parameter: 'temperature'")

    options = {"seed": 7, "verbosity": "low"}
    model = {"model": "gpt-5.6-sol", "temperature": 0, "stop": ["END"], "options": options}
    with serving(error=error) as mock, (flow := flow_for(mock, "chat", **model)).run():
        assert flow.ask("Hello")["payload"] == "Seven."
        omitted = [log.text.split("accept ")[1].split(",")[0] for log in flow.live.logs()]
    assert omitted == ["seed", "stop", "temperature"]
    assert mock.requests[-1]["text"] == {"verbosity": "low"}


def test_the_api_is_stored_and_refused_for_other_providers():
    assert Flow().chat_model("test").entry["api"] == ""
    assert Flow().chat_model("test", api="responses").entry["api"] == "responses"
    with serving("anthropic") as mock, flow_for(mock, "chat", api="responses").run() as run:
        assert "does not support api" in " ".join(map(str, run.engine.problems))


@pytest.mark.parametrize(
    "text", ["Request contains an invalid argument.", "The thinking budget (0) is invalid."]
)
def test_a_budget_of_0_is_omitted_but_not_the_limit_or_the_tools(text):
    with serving("gemini", lambda body: "udget': 0" in str(body) and (400, text)) as mock:
        with (flow := flow_for(mock, thinking="off", max_tokens=99)).run():
            assert flow.ask("How many?")["tools"][0]["result"] == "7"
            [warning] = flow.live.logs()
        assert "does not accept thinking" in warning.text
        assert len(mock.requests) == 3

        mock.error = lambda body: (400, text)  # it was something else
        with flow.run():
            assert text in flow.ask("How many?")["error"]["message"]
            assert not flow.live.logs()
    assert len(mock.requests) == 5
    for request in mock.requests:
        assert request["tools"]
        assert request["generationConfig"]["maxOutputTokens"] == 99


@pytest.mark.parametrize(
    ("provider", "refusal", "address"),
    [
        ("openai", (404, "No such model"), "https://developers.openai.com/api/docs/models"),
        ("azure", (404, "No such deployment"), "https://ai.azure.com"),
        ("openrouter", (400, "test is not a valid model ID"), "https://openrouter.ai/models"),
        ("vllm", (404, "No such model"), "/v1/models"),
    ],
)
def test_the_error_for_an_unknown_model_says_where_the_list_is(provider, refusal, address):
    with serving(provider, lambda body: refusal) as mock, (flow := flow_for(mock, "chat")).run():
        error = flow.ask("Hello")["error"]
    assert (error["code"], len(mock.requests)) == ("model", 1)
    assert address in error["message"]
