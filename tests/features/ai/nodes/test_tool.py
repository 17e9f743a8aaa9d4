"""The tool node: where its schema comes from, and how its calls end."""

from __future__ import annotations

from typing import Literal, TypedDict

import pytest
from model_flows import ModelFlow
from model_server import Call

from vgd_kernel.features.deployments.notebook.portable import portable

CITY = [{"name": "city", "description": "Its English name."}]


class Trip(TypedDict):
    city: str
    mode: Literal["rail", "air"]


def fare(trip: Trip, currency: str = "NOK"):
    """Gives the price of a trip."""
    return f"{len(trip['city'])} {currency} by {trip['mode']}"


def add(a: int, b: int, unit: str):
    """Adds two numbers."""
    return f"{a + b} {unit}"


def called(server, flow, call):
    """Return the tool as the model was told of it, and the record of the call."""
    server.script(call)
    with flow.run():
        [record] = flow.ask("Go")["tools"]
    return server.requests[-1]["tools"][0]["function"], record


def with_function(server, function):
    flow = ModelFlow(server.url, "agent")
    flow.add_tool(flow.node(function))
    return flow


def test_rows_are_the_schema_and_the_payload_is_the_arguments(server):
    def weather(msg):
        return {**msg, "payload": {msg["topic"]: msg["payload"]["city"]}}

    flow = ModelFlow(server.url, "agent")
    flow.add_tool(weather, name="The weather", description="Tells it.", parameters=CITY)
    told, record = called(server, flow, Call("The_weather", city="Oslo"))
    assert (told["name"], told["description"]) == ("The_weather", "Tells it.")
    assert told["parameters"]["properties"] == {
        "city": {"type": "string", "description": "Its English name."}
    }
    assert record["result"] == {"The_weather": "Oslo"}


@pytest.mark.exhaustive
@pytest.mark.parametrize("run_in", ["loop", "thread"])
def test_without_rows_a_function_gives_the_parameters_that_its_form_leaves_open(server, run_in):
    flow = with_function(server, add)
    flow.update("add", {"unit": "kg", "run_in": run_in})
    told, record = called(server, flow, Call("add", a=40, b=2))
    assert (told["name"], told["description"]) == ("add", "Adds two numbers.")
    assert told["parameters"]["properties"] == {"a": {"type": "integer"}, "b": {"type": "integer"}}
    assert record["result"] == "42 kg"


@pytest.mark.exhaustive
def test_rows_that_are_named_like_a_functions_parameters_describe_them(server):
    flow = ModelFlow(server.url, "agent")
    rows = [{"name": name, "type": "number", "description": "Kilograms."} for name in "ab"]
    flow.add_tool(flow.node(add), parameters=rows)
    told, record = called(server, flow, Call("add", a=0.5, b=2))
    assert told["parameters"]["properties"]["a"]["description"] == "Kilograms."
    assert record["result"] == "2.5 "


@pytest.mark.exhaustive
def test_an_agent_in_a_subflow_calls_the_tool_of_its_own_instance(server):
    flow = ModelFlow(server.url)
    ports = {"in": [{"wires": [{"id": "inner"}]}], "out": [{"wires": [{"id": "inner", "port": 0}]}]}
    flow.insert({"id": "sub", "type": "subflow", "name": "sub", **ports})
    flow.add("agent", id="inner", z="sub", model="model", tools=["probe"])
    flow.add("tool", id="probe", name="ping", z="sub") >> flow.add(
        "link out", mode="return", z="sub"
    )
    tab = flow["node"].entry["z"]
    flow.insert({"id": "one", "type": "subflow:sub", "z": tab, "wires": [["out"]]})
    flow.update("node", {"wires": [["one"]]})
    server.script("Ping it")
    assert called(server, flow, Call("ping"))[1]["result"] == {}


@pytest.mark.exhaustive
def test_a_typed_dict_gives_several_parameters(server):
    told, record = called(
        server, with_function(server, fare), Call("fare", city="Oslo", mode="air")
    )
    assert told["parameters"]["required"] == ["city", "mode"]
    assert told["parameters"]["properties"]["mode"]["enum"] == ["rail", "air"]
    assert record["result"] == "4 NOK by air"


@pytest.mark.exhaustive
def test_without_a_function_the_type_of_the_port_is_the_parameter(server):
    flow = ModelFlow(server.url, "agent")
    flow.add_tool("yaml", name="parse")
    told, record = called(server, flow, Call("parse", input="a: 1"))
    assert list(told["parameters"]["properties"]) == ["input"]
    assert record["result"] == {"a": 1}


@pytest.mark.exhaustive
def test_an_error_that_a_catch_node_takes_can_still_be_answered(server):
    def broken(msg):
        raise ValueError("no data")

    flow = ModelFlow(server.url, "agent")
    flow.add_tool(broken, name="look")
    mend = flow.add("template", template="sorry: {{error.message}}")
    flow.add("catch", scope=["broken"]) >> mend >> flow.add("link out", mode="return")
    assert "sorry: ValueError: no data" in called(server, flow, Call("look"))[1]["result"]


@pytest.mark.exhaustive
def test_an_error_that_a_catch_node_only_shows_ends_the_call(server):
    def broken(msg):
        raise ValueError("no data")

    flow = ModelFlow(server.url, "agent")
    flow.add_tool(broken, name="look")
    flow.add("catch", scope=["broken"]) >> flow.add("debug")
    assert "ValueError: no data" in called(server, flow, Call("look"))[1]["error"]


def test_a_tool_that_never_answers_times_out(server):
    def silent(msg):
        return None

    flow = ModelFlow(server.url, "agent")
    flow.add_tool(silent, name="look", timeout_s=0.01)
    assert "no response within 0.01 s" in called(server, flow, Call("look"))[1]["error"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("tools", "text"),
    [
        (["lonely"], 'The tool "tool (lonely)" is not connected'),
        (["out"], 'Node "msg.payload (out)" does not provide a tool'),
        (["one", "two"], 'Duplicate tool name "same"'),
    ],
)
def test_tools_that_cannot_work_are_reported_before_the_first_question(server, tools, text):
    flow = ModelFlow(server.url, "agent", tools=tools)
    flow.add("tool", id="lonely")
    for id in ("one", "two"):
        flow.add("tool", id=id, name="same") >> flow.add("link out", mode="return")
    with flow.run() as run:
        flow.settled()
        assert text in run.logs()[0].text


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("function", "call"),
    [(fare, Call("fare", city="Oslo", mode="air")), (add, Call("add", a=1, b=2, unit="m"))],
)
def test_a_function_of_a_notebook_is_the_same_tool_when_it_is_deployed(server, function, call):
    flow = with_function(server, function)
    here = called(server, flow, call)
    flow.replace(portable(flow, flow.registry, strict=True))
    assert flow[call.name].entry["type"] == "python"
    assert called(server, flow, call) == here
    assert "result" in here[1]
