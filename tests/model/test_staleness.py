"""An edit outdates its node and all that depends on it."""

import pytest

from vgd_kernel.model.document.staleness import definitions_of, has_results, outdated
from vgd_kernel.model.flow import FlowDocument


def node(id, type, *targets, z="tab", **fields):
    return {"id": id, "type": type, "z": z, "x": 0, "y": 0, "wires": [list(targets)], **fields}


ENTRIES = [
    {"id": "tab", "type": "tab", "label": "One"},
    {"id": "broker", "type": "mqtt-broker"},
    {"id": "sub", "type": "subflow", "in": [{"x": 0, "wires": [{"id": "inner"}]}], "out": []},
    node("inner", "change", z="sub"),
    node("source", "mqtt in", "out", broker="broker"),
    node("out", "link out", links=["in"]),
    node("in", "link in", "instance"),
    node("instance", "subflow:sub", "plot"),
    node("plot", "plot"),
    node("alone", "inject"),
]


@pytest.mark.parametrize(
    ("id", "fields", "expected"),
    [
        ("source", {"x": 9, "name": "New", "info": "text", "d": False}, ""),
        ("tab", {"label": "Two"}, ""),
        ("sub", {"in": [{"x": 9, "wires": [{"id": "inner"}]}]}, ""),
        ("plot", {"color": "city"}, "plot"),
        ("alone", {"wires": [["plot"]]}, "plot"),
        ("instance", {"d": True}, "plot"),
        ("inner", {"rules": []}, "inner instance plot"),
        ("broker", {"port": 1}, "source out in instance plot"),
        ("tab", {"env": [{"name": "A"}]}, "source out in instance plot alone"),
    ],
)
def test_which_nodes_an_edit_outdates(id, fields, expected):
    flow = FlowDocument(ENTRIES)
    before = definitions_of(flow)
    flow.update(id, fields)
    stale = outdated(before, definitions_of(flow))
    assert {id for id in stale if has_results(flow.entry(id))} == set(expected.split())
