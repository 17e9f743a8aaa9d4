"""The structured output node."""

from __future__ import annotations

import json

import pytest
from model_flows import ModelFlow
from model_server import Say

from vgd_kernel.model.errors import NodeConfigError

ROWS = [
    {"name": "city", "description": "Where"},
    {"name": "nights", "type": "integer"},
    {"name": "room", "type": "choice", "choices": "single, double", "required": False},
]
GOOD = '{"city": "Oslo", "nights": 2}'


def booking(server, **model):
    return ModelFlow(server.url, "structured output", properties=ROWS, model=model)


def test_rows_are_the_schema_and_the_object_is_found_in_prose(server):
    flow = booking(server)
    server.script(f"<think>{{hm}}</think>Sure:\n```json\n{GOOD}\n```")
    with flow.run():
        assert flow.ask("Two nights in Oslo")["payload"] == {"city": "Oslo", "nights": 2}
    schema = server.requests[0]["response_format"]["json_schema"]["schema"]
    assert schema["required"] == ["city", "nights"]
    assert schema["properties"]["room"] == {"type": "string", "enum": ["single", "double"]}
    assert json.dumps(schema) in server.requests[0]["messages"][0]["content"]


def test_a_model_is_shown_its_mistake_once(server):
    flow = booking(server)
    server.script('{"city": "Oslo", "nights": "two"}', GOOD)
    with flow.run():
        answer = flow.ask("Two nights in Oslo")
    assert (answer["payload"]["nights"], answer["usage"]["requests"]) == (2, 2)
    assert "nights: 'two' is not of type 'integer'" in server.requests[1]["messages"][-1]["content"]


@pytest.mark.exhaustive
def test_answers_that_are_no_json_fail_and_are_not_cached(server):
    flow = booking(server, cache_s=60)
    server.script("No.", '{"nights": NaN}', Say('{"city": "Os', finish="length"), GOOD)
    with flow.run():
        wrong, cut, good = [flow.ask("Two nights in Oslo") for _ in range(3)]
    assert wrong["error"]["code"] == cut["error"]["code"] == "no-json"
    assert "NaN is not a JSON number" in wrong["error"]["message"]
    assert "truncated at the token limit" in cut["error"]["message"]
    assert good["payload"]["city"] == "Oslo"


@pytest.mark.exhaustive
def test_a_json_schema_describes_nested_objects(server):
    schema = {"type": "object", "properties": {"trip": {"required": ["city"]}}}
    flow = ModelFlow(server.url, "structured output", json_schema=json.dumps(schema))
    server.script('{"trip": {}}', f'{{"trip": {GOOD}}}')
    with flow.run():
        assert flow.ask("Oslo")["payload"]["trip"]["city"] == "Oslo"


@pytest.mark.parametrize(
    ("config", "text"),
    [
        ({"properties": []}, "at least one property"),
        ({"properties": [{"name": " "}]}, "a name in row 1"),
        ({"properties": [{"name": "a"}, {"name": "a"}]}, '"a" is used 2 times'),
        ({"properties": [{"name": "a", "type": "choice"}]}, 'choices for "a"'),
        ({"json_schema": "[]"}, "JSON Schema of an object"),
        ({"json_schema": '{"type": "object", "required": 3}'}, "3 is not of type 'array'"),
    ],
)
def test_a_shape_that_is_none_is_a_finding(config, text):
    with pytest.raises(NodeConfigError, match=text):
        ModelFlow("", "structured output", **config)
