"""Each named provider against its strict mock."""

from __future__ import annotations

import json
from contextlib import contextmanager

import pytest
from model_flows import ModelFlow, pieces_up_to
from model_server import Call, Refuse, Say, is_probe
from patience import PATIENCE_S
from ports import closed_port
from provider_server import KEY, THOUGHT, ProviderServer

from vgd_kernel import Flow
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.ai.nodes.chat_model import ChatModel
from vgd_kernel.model import installed
from vgd_kernel.toolkit.security.confinement import Policy

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

MODELS = {
    "compatible": {},
    "ollama": {},
    "openai": {},
    "azure": {},
    "anthropic": {"model": "claude-sonnet-4-5"},
    "gemini": {"model": "gemini-3-pro-preview"},
    "bedrock": {"model": "us.anthropic.claude-sonnet-4-5-20250929-v1:0", "region": "us-east-1"},
    "openrouter": {},
}
ENDINGS = {  # at the token limit, and those that are errors
    "anthropic": ("max_tokens", {"refusal": "refused", "pause_turn": "cut"}),
    "gemini": ("MAX_TOKENS", {"SAFETY": "filtered", "blocked": "filtered", "OTHER": "cut"}),
    "bedrock": ("max_tokens", {"guardrail_intervened": "filtered", "malformed_tool_use": "cut"}),
    "ollama": ("length", {"unload": "cut"}),
}
PNG = b"\x89PNG\r\n\x1a\n" + bytes(16)
each_provider = pytest.mark.parametrize("provider", MODELS)


@pytest.fixture(autouse=True)
def no_metadata_service(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


def flow_for(mock, type="chat", node=None, **model):
    usual = {"provider": mock.provider, "key": KEY, "retries": 0, **MODELS.get(mock.provider, {})}
    return ModelFlow(mock.url, type, model=usual | model, **node or {})


@contextmanager
def running(mocked, *arguments, **model):
    with ProviderServer(mocked) as mock, (flow := flow_for(mock, *arguments, **model)).run():
        yield mock, flow


def stock(part: str, shelf: int = 7) -> str:
    """Tell how many of a part are in stock."""
    return str(shelf)


@pytest.mark.long
@pytest.mark.parametrize(
    ("mocked", "provider"), [*((name, name) for name in MODELS), ("openrouter", "lmstudio")]
)
def test_an_agents_turns_go_back_whole_also_after_a_restart(mocked, provider, tmp_path):
    with ProviderServer(mocked) as mock:
        flow = flow_for(mock, "agent", {"tools": [stock]}, provider=provider, cache_s=60)
        with flow.run(state=tmp_path / "state"):
            answer = flow.ask("How many?", session="s")
            assert answer.get("error") is None
        with flow.run(state=tmp_path / "state"):
            pieces = pieces_up_to(flow.follow("And now?", session="s"), "end")
    assert (answer["payload"], answer["tools"][0]["result"]) == ("Seven.", "7")
    assert answer.get("reasoning") == (None if provider in ("openai", "azure") else THOUGHT)
    assert answer["usage"]["output_tokens"] == 10
    assert [text for kind, text in pieces if kind in ("text", "error")] == ["Sev", "en."]
    assert "How many?" in str(mock.requests[-1])


@each_provider
def test_an_unfinished_answer_is_an_error_or_marked_and_never_cached(provider):
    limit, errors = ENDINGS.get(
        provider, ("length", {"content_filter": "filtered", "error": "cut"})
    )
    with running(provider, cache_s=60) as (mock, flow):
        for mock.ending, code in {**errors, "": "cut"}.items():
            assert flow.ask("Unfinished")["error"]["code"] == code, mock.ending
            assert pieces_up_to(flow.follow(f"Stream {mock.ending}"), "end")[-1][0] == "error"
        mock.ending = limit
        assert flow.ask("Unfinished")["truncated"]
        mock.ending = None
        answers = [flow.ask("Unfinished") for _ in range(2)]
    assert [(msg["usage"]["cached"], "truncated" in msg) for msg in answers] == [
        (0, False),
        (1, False),
    ]


@pytest.mark.parametrize(
    ("provider", "type"),
    [("compatible", "agent"), ("openai", "structured output"), ("openrouter", "classify")],
)
def test_a_refusal_is_quoted(provider, type):
    with running(provider, type) as (mock, flow):
        mock.words, mock.delta = [], {"refusal": "I cannot help."}
        error = flow.ask("Hello")["error"]
    assert (error["code"], len(mock.requests)) == ("refused", 1)
    assert "I cannot help." in error["message"]


@each_provider
def test_an_object_is_read_from_an_image_and_only_optional_fields_may_be_null(provider):
    rows = [{"name": "name"}, {"name": "age", "type": "integer", "required": False}]
    with running(provider, "structured output", {"properties": rows}) as (mock, flow):
        mock.words = ['{"name": "Ada", "age": null}']
        assert flow.ask("Who", images=[PNG])["payload"] == {"name": "Ada", "age": None}
        assert "iVBORw0KGgo" in str(mock.requests[0])
        mock.words = ['{"name": null}']
        assert flow.ask("Who")["error"]["code"] == "no-json"


@pytest.mark.parametrize("provider", ["anthropic", "bedrock"])
def test_a_schema_that_the_provider_would_close_is_left_to_the_prompt(provider):
    nested = {"type": "array", "items": {"anyOf": [{"type": "object"}, {"type": "null"}]}}
    for declared, value, is_enforced in [
        ({"type": "object", "additionalProperties": {"type": "string"}}, {"color": "red"}, False),
        ({"title": "Any value"}, 7, False),
        (nested, [{"color": "red"}], False),
        ({"type": "object", "properties": {"color": {"type": "string"}}}, {"color": "red"}, True),
    ]:
        schema = json.dumps({"type": "object", "properties": {"details": declared}})
        with running(provider, "structured output", {"json_schema": schema}) as (mock, flow):
            mock.words = [json.dumps({"details": value})]
            assert flow.ask("A red mug")["payload"] == {"details": value}
        [request] = mock.requests
        assert bool(request.keys() & {"output_config", "outputConfig"}) == is_enforced
        assert "details" in str(request["system"])


def photo(part: str) -> bytes:
    """Take a photo of a part."""
    return PNG


@each_provider
def test_a_tools_image_is_sent_where_the_provider_accepts_it(provider):
    with running(provider, "agent", {"tools": [photo]}) as (mock, flow):
        assert flow.ask("How does it look?")["payload"] == "Seven."
    assert "iVBORw0KGgo" in str(mock.requests[-1])


def test_null_for_an_optional_argument_means_its_default(server):
    server.script(Call("stock", part="seal", shelf=None))
    with (flow := ModelFlow(server.url, "agent", tools=[stock])).run():
        assert flow.ask("How many?")["payload"] == "7"


@each_provider
def test_errors_have_their_cause_and_no_secret(provider):
    with running(provider, headers={"X-Team": "barley"}) as (mock, flow):
        for status, code in {403: "model", 429: "rate-limit", 503: "server"}.items():
            mock.error = lambda _, status=status: (status, f"Not for {KEY} of barley")
            error = flow.ask("Hello")["error"]
            assert error["code"] == code
            assert "Not for [secret] of [secret]" in error["message"]
        assert (len(mock.requests), mock.headers["X-Team"]) == (3, "barley")
    with running(provider, key="wrong-5678") as (mock, flow):
        assert flow.ask("Hello")["error"]["code"] == "key"


THINKS = {"thinking": "on", "thinking_tokens": 1024}


@pytest.mark.parametrize(
    ("provider", "fields", "expected"),
    [
        ("compatible", {"thinking": "off"}, ['"thinking": {"type": "disabled"}']),
        ("vllm", {"thinking": "off"}, ['"enable_thinking": false']),
        (
            "ollama",
            {"num_ctx": 8192, "thinking": "on"},
            ['"num_ctx": 8192', '"think": true', '"truncate": false'],
        ),
        ("openai", {"reasoning_effort": "low"}, ['"reasoning_effort": "low"']),
        ("azure", {"api_version": "2024-10-21"}, ['"max_completion_tokens": 2000']),
        ("anthropic", {**THINKS, "prompt_caching": True}, ['"budget_tokens": 1024', "ephemeral"]),
        ("gemini", THINKS, ['udget": 1024']),
        ("bedrock", {**THINKS, "prompt_caching": True}, ['"budget_tokens": 1024', "cachePoint"]),
        (
            "openrouter",
            {"reasoning_effort": "low", "prompt_caching": True},
            ['"effort": "low"', "ephemeral"],
        ),
    ],
)
def test_options_are_sent_and_an_unsupported_one_is_omitted(provider, fields, expected):
    common = {"temperature": 0.5, "max_tokens": 2000, "stop": ["END"], "options": {"top_p": 0.75}}
    with running(provider, **common, **fields) as (mock, flow):
        mock.error = lambda body: "temperature" in str(body) and (400, "Unsupported: 'temperature'")
        assert [flow.ask("Hello").get("error") for _ in range(2)] == [None, None]
        [warning] = flow.live.logs()
    assert "does not accept temperature" in warning.text
    assert len(mock.requests) == 3
    for text in [*expected, ": 2000", '["END"]', ": 0.75"]:
        assert text in json.dumps(mock.requests[-1])


def test_a_token_limit_is_renamed_and_invalid_values_and_other_options_are_never_omitted(server):
    model = {"max_tokens": 99, "temperature": 2, "options": {"store": False}}
    server.script(Refuse(400, "temperature must be at most 1"), Refuse(400, "Unsupported: store"))
    server.script(Refuse(400, "'max_tokens' is not supported. Use 'max_completion_tokens' instead"))
    with (flow := ModelFlow(server.url, model=model)).run():
        assert ["error" in flow.ask("Hello") for _ in range(3)] == [True, True, False]
    assert server.requests[-1]["max_completion_tokens"] == 99
    assert "max_tokens" not in server.requests[-1]


def test_a_server_that_rejects_its_earlier_reasoning_gets_none():
    with running("compatible") as (mock, flow):
        mock.error = lambda body: THOUGHT in str(body) and (400, "reasoning_content is unsupported")
        assert [flow.ask("Hello", session="s")["payload"] for _ in range(2)] == ["Seven."] * 2


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"num_ctx": 4096}, "does not support num_ctx"),
        ({"provider": "bedrock"}, "Enter an AWS region"),
        ({"headers": "barley"}, "The headers are invalid"),
        ({"headers": {"A": "b\r\nC: d"}}, "The headers are invalid"),
    ],
)
def test_a_setting_without_effect_is_refused(server, fields, text):
    with ModelFlow(server.url, model=fields).run() as run:
        assert text in " ".join(map(str, run.engine.problems))


def test_headers_are_saved_outside_the_flow(server, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    flow = Flow()
    spare = flow.chat_model("spare", url=server.url)
    flow.chat_model(
        "m", url=server.url, headers={"A": "barley"}, options={"seed": 1}, fallback=spare
    )
    flow.save(tmp_path / "a.flow.json")
    text = (tmp_path / "a.flow.json").read_text()
    assert "seed" in text
    assert "barley" not in text


@pytest.mark.parametrize("status", [400, 500, None])
def test_a_refused_probe_or_a_constant_token_count_proves_nothing(status):
    with ProviderServer("lmstudio") as mock:
        mock.read, mock.error = 9, lambda body: status and is_probe(body) and (status, "No")
        with (flow := flow_for(mock, "agent", {"tools": [stock]})).run():
            assert flow.ask("How many?")["payload"] == "Seven."


def test_think_text_is_separated_wherever_the_chunks_are_split():
    with running("openai") as (mock, flow):
        for text, reasoning, answer in [
            ("\n<think>\nHm.\n</think>\n\nSeven.", "Hm.", "Seven."),
            ("Write <think>a</think> b", None, "Write <think>a</think> b"),
            ("<", None, "<"),
        ]:
            mock.words = list(text)
            pieces = pieces_up_to(flow.follow(text), "end")
            msg = flow.ask("Hello")
            assert "".join(word for kind, word in pieces if kind == "text") == answer
            assert (msg.get("reasoning"), msg["payload"]) == (reasoning, answer)
        mock.words = ["Hm.\n</think>\nSeven."]
        assert flow.ask("Hello")["payload"] == "Seven."
        mock.words = ["<think>Hm"]
        assert flow.ask("Hello")["error"]["code"] == "cut"


def test_a_prompt_that_an_older_ollama_cut_is_reported():
    with running("ollama") as (mock, flow):
        mock.read = 2050
        assert "cut the prompt to 2,050 tokens" in flow.ask("word " * 4100)["error"]["message"]
        assert flow.ask("word " * 2000 + "-" * 20_000, session="s")["payload"] == "Seven."
        flow.ask("word " * 2000, session="s")
        assert "cut earlier turns" in flow.live.logs()[-1].text


def test_ollama_works_behind_a_proxy_that_has_only_openais_api(server):
    with (flow := ModelFlow(server.url, model={"provider": "ollama"})).run():
        assert flow.ask("Hello")["payload"] == "Hello"


def test_the_fallback_answers_unless_the_model_refused_or_began_to_stream(server):
    with ProviderServer("anthropic") as mock:
        flow = flow_for(mock, fallback="spare", cache_s=60)
        flow.add(
            "chat model", id="spare", url=server.url, model="small", fallback="model", retries=0
        )
        with flow.run():
            assert "fallback" not in flow.ask("First", session="s")
            mock.ending = "refusal"
            assert flow.ask("Second")["error"]["code"] == "refused"
            mock.ending = ""
            assert pieces_up_to(flow.follow("Third"), "end")[-1][0] == "error"
            assert flow.ask("Fourth", session="s")["fallback"] == "small"
            [request] = server.requests
            assert request["messages"][1] == {"role": "assistant", "content": "Seven."}
            server.script(Refuse(503))
            assert 'The fallback "small" also failed' in flow.ask("Fifth")["error"]["message"]


@pytest.mark.parametrize("provider", ["ollama", "gemini", "bedrock", "openrouter"])
def test_an_agent_whose_provider_is_down_uses_the_fallback(server, provider):
    model = {
        "provider": provider,
        "key": KEY,
        "retries": 0,
        "fallback": "spare",
        **MODELS[provider],
    }
    flow = ModelFlow(f"http://127.0.0.1:{closed_port()}", "agent", model=model, tools=[stock])
    flow.add("chat model", id="spare", url=server.url)
    server.script(Call("stock", part="seal"))
    with flow.run() as run:
        assert flow.ask("How many?")["payload"] == "7"
        assert "Cannot reach" in run.logs()[0].text


def test_bedrock_signs_with_an_access_key_and_asks_a_model_that_cannot_stream():
    arn = "arn:aws:bedrock:us-east-1:123456789012:application-inference-profile/abc"
    with running("bedrock", key="", aws_key_id=KEY, aws_secret="rye", model=arn) as (mock, flow):
        assert flow.ask("Hello")["payload"] == "Seven."
        assert mock.headers["Authorization"].startswith("AWS4-HMAC-SHA256")
        mock.ending = "content_filtered"
        assert flow.ask("Hello")["error"]["code"] == "filtered"


def test_openrouter_reports_the_cost_for_a_budget():
    with running("openrouter", budget=0.2) as (_, flow):
        assert flow.ask("Hello")["usage"]["cost"] == 0.25
        assert flow.ask("Hello")["error"]["code"] == "budget"


def test_sql_marks_a_truncated_answer(server):
    server.script(Say("Mix 2", finish="length"))
    with (flow := ModelFlow(server.url, "sql", query="SELECT complete('How much') AS a")).run():
        assert "Mix 2" in str(flow.ask({})["payload"])
        assert "was truncated: 'Mix 2'" in flow.live.logs()[0].text
        assert flow.statuses()[-1] == "truncated answers"


@each_provider
def test_the_parameters_of_a_message_apply_to_it_alone_and_are_never_omitted(provider):
    own = {"temperature": 0.25, "max_tokens": 77, "stop": "END", "top_p": 0.75}
    with running(provider, temperature=0.5, max_tokens=99, cache_s=60) as (mock, flow):
        assert flow.ask("Hello", model_parameters=own)["payload"] == "Seven."
        mock.error = lambda body: "0.25" in str(body) and (400, "Unsupported: 'temperature'")
        assert "Unsupported" in flow.ask("Again", model_parameters=own)["error"]["message"]
        flow.ask("Hello", model_parameters={"max_tokens": 500})
    first, _, last = map(json.dumps, mock.requests)
    assert all(text in first for text in (": 0.25", ": 77", '["END"]', ": 0.75")), first
    assert all(text in last for text in (": 0.5", ": 99")), last


def test_gemini_gets_a_tools_whole_schema_and_thinks_if_it_must():
    fields = {"part": {"oneOf": [{"const": "seal"}, {"type": "null"}]}, "shelf": {"enum": [1, 7]}}
    schema = {"type": "object", "properties": fields, "additionalProperties": False}
    text = "Budget 0 is invalid. This model only works in thinking mode."
    with ProviderServer("gemini") as mock:
        mock.error = lambda body: "udget': 0" in str(body) and (400, text)
        flow = flow_for(mock, "agent", thinking="off")
        flow.add_tool(stock, json_schema=json.dumps(schema))
        with flow.run():
            assert flow.ask("How many?")["tools"][0]["result"] == "7"
    assert schema in mock.requests[-1]["tools"][0]["functionDeclarations"][0].values()


def test_think_text_is_kept_beside_the_providers_reasoning():
    with running("compatible") as (mock, flow):
        mock.words = ["<think>Hm.</think>Seven."]
        assert flow.ask("Hello")["reasoning"] == f"{THOUGHT}\n\nHm."


@pytest.mark.asyncio
async def test_the_form_lists_geminis_models():
    with ProviderServer("gemini") as mock:
        node = ChatModel.load({"provider": "gemini", "url": mock.url, "credentials": {"key": KEY}})
        assert await node.choices("model", runtime_services().__getitem__) == ["gemini"]


async def sandboxed(flow, allowed, *messages):
    """Return the problems and the answers of a flow that may reach one mock."""
    policy = Policy(confined=True, network=(allowed.url.removeprefix("http://"),))
    run = await start(
        flow, installed(), RunOptions(services={**runtime_services(), Policy: policy})
    )
    try:
        answers = []
        run.tap("out", answers.append)
        for msg in messages:
            run.send("node", msg)
            assert await run.idle(PATIENCE_S)
        return " ".join(map(str, run.problems)), answers
    finally:
        await run.stop()


@pytest.mark.asyncio
@pytest.mark.parametrize("provider", ["azure", "bedrock", "gemini", "ollama", "openrouter"])
async def test_a_sandboxed_model_reaches_only_the_allowed_host(provider):
    with ProviderServer(provider) as mock, ProviderServer(provider) as other:
        problems, _ = await sandboxed(flow_for(other), mock)
        assert other.url.removeprefix("http://") in problems
        mock.location, mock.error = other.url, lambda body: "Move" in str(body) and (307, "Moved")
        linked = {"payload": "Look", "images": [f"{other.url}/a.png"]}
        _, answers = await sandboxed(
            flow_for(mock), mock, {"payload": "Hi"}, {"payload": "Move"}, linked
        )
        assert [msg["payload"] for msg in answers[:2]] == ["Seven.", "Move"]
        assert ("image URLs" in str(answers[2])) == (provider not in ("azure", "openrouter"))
        assert not other.requests


@pytest.mark.asyncio
async def test_a_sandboxed_flow_cannot_use_the_machines_aws_credentials():
    with ProviderServer("bedrock") as mock:
        problems, _ = await sandboxed(flow_for(mock, key=""), mock)
    assert "cannot use this machine's AWS credentials" in problems


@each_provider
def test_rows_are_answered_also_by_a_server_that_always_streams(provider):
    with running(provider, "chat", {"column": "text", "cache": False}) as (_, flow):
        rows = flow.ask([{"text": "One"}, {"text": "Two"}])["payload"]
    assert [row["answer"] for row in rows] == ["Seven.", "Seven."]
