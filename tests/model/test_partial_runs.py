"""Parts of a flow that run by themselves."""

import pytest

from vgd_kernel.model.document.partial_runs import SINK, nodes_of, part_of, starts_of
from vgd_kernel.model.flow import FlowDocument


@pytest.fixture
def document():
    def node(id, *targets, type="change", **fields):
        return {"id": id, "type": type, "z": "t", "wires": [list(targets)], **fields}

    return FlowDocument(
        [
            {"id": "t", "type": "tab"},
            {"id": "broker", "type": "mqtt-broker"},
            node("press", "a", type="inject"),
            node("a", "b"),
            node("b", "c", "send"),
            node("c"),
            node("send", type="link out", links=["back"]),
            node("back", "far", type="link in", links=["send"]),
            node("far"),
            node("other", "c"),
        ]
    )


@pytest.mark.parametrize(
    ("part", "expected"),
    [
        ("this", {"b"}),
        ("from", {"b", "c", "send", "back", "far"}),
        ("to", {"b", "a", "press"}),
    ],
)
def test_a_part_is_the_node_or_what_follows_or_what_leads_to_it(document, part, expected):
    assert nodes_of(document, "b", part) == expected


def test_links_are_followed_backwards_too(document):
    assert nodes_of(document, "far", "to") == {"far", "back", "send", "b", "a", "press"}


def test_a_pinned_node_ends_the_way_back_and_is_where_the_part_starts(document):
    document.update("a", {"vgd": {"pin": [[{"payload": 1}]]}})
    nodes = nodes_of(document, "c", "to")
    assert nodes == {"c", "b", "a", "other"}
    assert starts_of(document, nodes) == ["a"]


def test_all_other_nodes_are_disabled_in_a_copy(document):
    part = part_of(document, "b", "from")
    disabled = {entry["id"] for entry in part if entry.get("d")}
    assert disabled == {"press", "a", "other"}
    assert "d" not in document.entry("a")


def test_what_the_last_node_of_a_part_sends_leads_nowhere(document):
    part = part_of(document, "b", "this")
    assert part.entry("b")["wires"] == [[SINK]]
    assert part.entry(SINK)["wires"] == [[]]
    assert SINK not in part_of(document, "b", "from")
