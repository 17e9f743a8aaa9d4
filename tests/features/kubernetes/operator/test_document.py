"""What the operator makes of a resource's spec."""

import json

import pytest

from vgd_kernel.engine.planning.environment import Environment
from vgd_kernel.features.kubernetes.operator.document import deployment_request, secret_variable
from vgd_kernel.features.kubernetes.operator.spec import ResourceError, read_spec
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.checks.validation import check
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.document.wiring import is_node

NODES = [
    {"type": "inject", "id": "tick"},
    {"type": "switch", "config": {"name": "sort", "rules": [{"t": "true"}, {"t": "else"}]}},
    {"type": "debug"},
]
PASSWORD = {"secretKeyRef": {"name": "plant", "key": "mqtt"}, "credential": "password"}


def request(text=None, **spec):
    return deployment_request("demo", read_spec({"spec": spec}), text, limit_bytes=2000)


def test_nodes_are_connected_by_id_name_or_position():
    connections = [{"from": "tick", "to": "sort"}, {"from": "sort", "to": 2, "output": 1}]
    document = FlowDocument(request(nodes=NODES, connections=connections * 2)["flow"])
    assert document.entry("tick")["wires"] == [["sort"]]
    assert document.entry("sort")["wires"] == [[], ["debug-2"]]
    assert [p for p in check(document, installed()) if p.severity == "error"] == []


def test_nodes_stand_on_the_canvas_and_config_nodes_do_not():
    entries = [{"id": "b", "type": "mqtt-broker"}, {"id": "r", "type": "http response"}]
    for flow in (request(nodes=entries)["flow"][1:3], request(json.dumps(entries))["flow"][:2]):
        assert [is_node(entry) for entry in flow] == [False, True]


@pytest.mark.parametrize(
    ("spec", "reason", "cause"),
    [
        ({"connections": [{"from": "tick", "to": "log"}]}, "InvalidConnection", '[0].to is "log"'),
        ({"connections": [{"from": 3, "to": 0}]}, "InvalidConnection", "[0].from is 3"),
        ({"connections": [{"from": True, "to": {}}]}, "InvalidConnection", "from is true"),
        ({"connections": [{"source": 0, "target": 1}]}, "InvalidConnection", "it needs from, to"),
        ({"connections": [{"from": 0, "to": 1, "output": 10**9}]}, "InvalidConnection", "output"),
        ({"nodes": [NODES[0], NODES[0]]}, "InvalidFlow", 'has the duplicate ID "tick"'),
        (
            {"nodes": [{"type": "debug", "id": "kubernetes-tab"}]},
            "InvalidFlow",
            "has the duplicate ID",
        ),
        ({"nodes": []}, "InvalidFlow", "no nodes"),
        ({"nodes": [{"type": "debug", "config": {"a": "é" * 1000}}]}, "FlowTooLarge", "2,000"),
        ({"secrets": [{**PASSWORD, "node": "broker"}]}, "InvalidSpec", '"broker"'),
        ({"rollout": {"shares": [10]}}, "InvalidSpec", "spec.rollout: shares and key require"),
        ({"replicas": "many"}, "InvalidSpec", "spec.replicas"),
    ],
)
def test_a_bad_spec_is_refused_with_its_cause(spec, reason, cause):
    with pytest.raises(ResourceError) as refusal:
        request(**{"nodes": NODES, **spec})
    assert refusal.value.reason == reason
    assert cause in str(refusal.value)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("<html>", "Invalid JSON"),
        ('{"a": 1}', "expected an array"),
        ('[{"id": "a", "type": "debug", "x": NaN}]', "NaN"),
        ('[{"id": "a", "type": "debug", "x": ' + "[" * 600 + "]" * 600 + "}]", "nested"),
    ],
    ids=["page", "object", "not a number", "deep"],
)
def test_a_file_that_is_no_flow_is_refused(text, cause):
    with pytest.raises(ResourceError, match=cause):
        request(text)


def test_half_a_character_in_a_file_is_replaced_as_the_server_would():
    flow = request('[{"id": "a", "type": "debug", "name": "\\ud83d"}]')["flow"]
    assert flow[0]["name"] == "\ufffd"


def test_a_credential_names_a_variable_of_the_pod_and_no_secret_of_the_server():
    broker = {"id": "b", "type": "mqtt-broker", "vgd": {"secrets": ["password", "user"]}}
    secrets = [{**PASSWORD, "node": "b"}]
    entry = request(json.dumps([broker]), secrets=secrets)["flow"][0]
    variable = secret_variable(read_spec({"spec": {"secrets": secrets}}).secrets[0])
    on_the_pod = Environment(expand([entry]), {variable: "tulip"}).substituted(entry)
    assert (on_the_pod["credentials"], entry["vgd"]) == (
        {"password": "tulip"},
        {"secrets": ["user"]},
    )


def test_the_flow_differs_exactly_when_a_new_revision_is_needed():
    flow = request(nodes=NODES)["flow"]
    assert request(nodes=NODES, replicas=5, image="other")["flow"] == flow
    assert request(nodes=NODES, environment={"SITE": "a"})["flow"] != flow
    assert request(nodes=NODES, placement={"whenAlone": "once"})["flow"] != flow


def test_a_rollout_is_asked_for_in_the_words_of_the_server():
    rollout = {"strategy": "canary", "durationSeconds": 60, "shares": [5, 50]}
    plan = request(nodes=NODES, rollout=rollout)["rollout"]
    assert plan == {"strategy": "canary", "duration_s": 60, "shares": [5, 50]}
