"""Models and agents as people write them in Python: functions as tools, nodes for ids, keys."""

from __future__ import annotations

import sys
from typing import Literal

import pytest
from model_server import Call, ModelServer

from vgd_kernel import Flow
from vgd_kernel.model.errors import CallError, FlowError, NodeConfigError
from vgd_kernel.notebook.output import saved_output

KEY = "key-of-the-scripted-server"
UNIT = "kg"


def weigh(a: int, b: int = 2, unit: Literal["kg", "g"] = UNIT):
    """Adds two weights."""
    return f"{a + b} {unit}"


async def shout(text):
    return text.upper()


def ring():
    """Rings the bell."""


def note(message: str):
    return {"noted": message}


def whole(msg: dict):
    return {**msg, "payload": msg["topic"]}


def chain(flow, node):
    flow.add("inject") >> node >> flow.add("debug")
    return flow


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("is_typed", [False, True])
def test_plain_functions_are_tools_with_the_schema_of_their_signature(server, is_typed):
    flow = Flow()
    model = flow.add("chat model", url=server.url, model="test")
    wired = flow.add("tool")
    wired >> weigh >> flow.add("link out", mode="return")
    fields = {"model": model, "tools": [wired, shout, ring, note, whole]}
    chain(flow, flow.agent(**fields) if is_typed else flow.add("agent", **fields))
    calls = [Call("weigh", a=40), Call("weigh", a="much"), Call("shout", text="hi"), Call("ring")]
    server.script([*calls, Call("note", message="x"), Call("whole")])
    assert flow.check() == ()
    records = flow.call("Go", timeout_s=120)["tools"]
    results = [record.get("result", "refused") for record in records]
    assert results == ["42 kg", "refused", "HI", None, {"noted": "x"}, "whole"]
    first = server.requests[0]["tools"][0]["function"]
    assert (first["name"], first["description"]) == ("weigh", "Adds two weights.")
    assert first["parameters"]["required"] == ["a"]
    assert first["parameters"]["properties"]["unit"]["enum"] == ["kg", "g"]


def test_a_tool_of_another_library_is_refused_by_its_kind():
    with pytest.raises(
        FlowError, match=r"A dict cannot be used as a tool.*Pass a tool node or a plain function"
    ):
        Flow().add("agent", model="model", tools=[{"name": "weigh"}])
    flow = Flow()
    with pytest.raises(FlowError, match=r"A Flow cannot be used as a tool.*offered flow"):
        flow.agent(model=flow.chat_model("m"), tools=[Flow()])


def test_the_field_names_of_other_libraries_are_not_ignored():
    with pytest.raises(NodeConfigError, match=r"base_url.*one of .*url.*key") as refusal:
        Flow().add("chat model", base_url="http://127.0.0.1:1/v1", api_key=KEY)
    assert KEY not in str(refusal.value)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("secret", [{"key": KEY}, {"credentials": {"key": KEY}}])
def test_a_key_goes_to_the_secrets_and_into_no_file(secret, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    with ModelServer(key=KEY) as server:
        flow = Flow()
        model = flow.add("chat model", id="model", url=server.url, model="test", **secret)
        flow.add("mqtt-broker", broker="127.0.0.1", d=True, credentials={"password": "${PASSWORD}"})
        chain(flow, flow.add("chat", model=model))
        flow.to_notebook()
        texts = [flow.to_python(), Flow.from_snippet(flow.to_snippet()).to_json()]
        loaded = Flow.load(flow.save())
        assert KEY not in str([texts, saved_output(flow)])
        assert [
            f for f in tmp_path.rglob("*") if f.is_file() and KEY.encode() in f.read_bytes()
        ] == []
        assert loaded["mqtt-broker"].entry["credentials"] == {"password": "${PASSWORD}"}
        assert loaded.call("Hello", timeout_s=120)["payload"] == "Hello"

        server.key = "the-key-that-replaced-it"
        loaded["model"].set(key=server.key)
        assert Flow.load(loaded.save()).call("Again", timeout_s=120)["payload"] == "Again"


@pytest.fixture
def without_extra(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    for module in ("langchain", "langgraph"):
        monkeypatch.setitem(sys.modules, module, None)


@pytest.mark.exhaustive
@pytest.mark.parametrize("type", ["chat", "answer"])
def test_without_the_extra_a_chat_says_at_once_what_did_not_start(without_extra, server, type):
    flow = Flow()
    model = flow.add("chat model", url=server.url, model="test")
    flow.add("inject") >> "prompt" >> flow.add(type, model=model) >> "debug"
    with flow.run():
        with pytest.raises(FlowError, match=rf'cannot respond: Node "{type}"'):
            flow.chat().ask("Hello")
        with pytest.raises(CallError, match=r"was skipped: .*visualgriddev\[ai\]"):
            flow.call("Hello", timeout_s=0.01)


def test_without_the_extra_no_graph_is_handed_out(without_extra):
    flow = Flow()
    flow.add("langgraph") >> "change"
    with pytest.raises(NodeConfigError, match=r"visualgriddev\[ai\]"):
        flow.to_langgraph()
