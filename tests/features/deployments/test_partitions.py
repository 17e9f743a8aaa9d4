"""Flows in parts: Node-RED's semantics hold across the cut."""

from itertools import pairwise

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.distribution.wires import WIRE_OUT
from vgd_kernel.toolkit.llm.outside_text import STAND_IN

TAB = {"id": "t", "type": "tab", "label": "Line"}
EDGE = {"placement": {"labels": {"site": "plant"}}}


def node(id, *targets, type="change", z="t", edge=False, **fields):
    entry = {"id": id, "type": type, "z": z, **fields, "wires": [list(targets)]}
    return {**entry, "vgd": EDGE} if edge else entry


def parts(*entries, outermost=None):
    """Return name to ids of the nodes in each partition, hidden ones left out."""
    found = cut(entries, outermost or Placement())
    return {
        part.name: {e["id"] for e in part.entries if "wires" in e and e["type"] != WIRE_OUT}
        for part in found.partitions
    }


def wires(partition, id):
    return next(e["wires"] for e in partition.entries if e["id"] == id)


def test_a_flow_without_placements_is_one_partition_as_it_is():
    entries = [TAB, node("a", "b"), node("b"), {"id": "c", "type": "comment", "z": "t"}]
    (part,) = cut(entries, Placement(replicas=2)).partitions
    assert (part.name, part.placement.replicas) == ("main", 2)
    assert all(mine is theirs for mine, theirs in zip(part.entries, entries, strict=True))


def test_a_flow_that_is_placed_as_a_whole_is_one_partition_with_that_placement():
    (part,) = cut([{**TAB, "vgd": EDGE}, node("a")], Placement(labels={"arch": "arm"})).partitions
    assert (part.name, part.placement.labels) == ("main", {"site": "plant", "arch": "arm"})


def test_a_waiting_step_must_be_on_the_worker_of_its_branches():
    source, last = node("go", "a", "b", edge=True), node("z", vgd={"wait": True})
    assert parts(TAB, source, node("a", "z"), node("b", "z"), last)["main"] == {"a", "b", "z"}
    with pytest.raises(NodeConfigError, match="cannot wait for branches that run on another"):
        parts(TAB, source, node("a", "z", edge=True), node("b", "z"), last)


def test_a_last_node_that_was_written_without_wires_is_no_config_node():
    last = {"id": "b", "type": "debug", "z": "t"}
    assert parts(TAB, node("a", "b", edge=True), last)["main"] == {"b"}


def test_a_wire_into_another_partition_becomes_a_crossing():
    found = cut([TAB, node("a", "b", "c", "d"), node("b", edge=True), node("c"),
                 node("d", edge=True)], Placement())  # fmt: skip
    main, edge = found.partitions
    (crossing,) = found.crossings
    assert (main.name, edge.name) == ("main", "site=plant")
    assert (crossing.source, crossing.port, crossing.targets) == ("a", 0, ("b", "d"))
    assert (crossing.origin, crossing.to, crossing.looped) == ("main", "site=plant", False)
    assert wires(main, "a") == [[crossing.id, "c"]]
    assert {"id": crossing.id, "type": "wire out", "z": "t", "wires": []} in main.entries
    assert [e["id"] for e in edge.entries] == ["t", "b", "d"]


def test_crossings_in_a_cycle_of_partitions_are_marked():
    found = cut([TAB, node("a", "b"), node("b", "a", "c", edge=True),
                 node("c", vgd={"placement": {"labels": {"site": "x"}}})], Placement())  # fmt: skip
    assert [(c.origin, c.to, c.looped) for c in found.crossings] == [
        ("main", "site=plant", True),
        ("site=plant", "main", True),
        ("site=plant", "site=x", False),
    ]


def test_groups_and_tabs_place_what_stands_in_them():
    gpu = {"id": "g", "type": "group", "z": "t", "name": "Vision",
           "vgd": {"placement": {"resources": {"GPU": 1}}}}  # fmt: skip
    inner = {"id": "h", "type": "group", "z": "t", "g": "g"}
    entries = [{**TAB, "vgd": EDGE}, gpu, inner, node("a"), node("b", g="h"), node("c", z="u"),
               {"id": "u", "type": "tab"}, node("d", g="g", vgd={"placement": {"labels": {"k": "v"}}})]  # fmt: skip # noqa: E501
    assert parts(*entries) == {
        "site=plant": {"a"}, "Vision": {"b"}, "main": {"c"}, "Vision,k=v": {"d"}
    }  # fmt: skip
    vision = cut(entries, Placement()).partitions[1]
    assert vision.placement.labels == {"site": "plant"}
    assert {"t", "g", "h"} <= {e["id"] for e in vision.entries}


def test_parts_that_say_more_than_labels_stand_alone_even_with_one_name():
    groups = [
        {"id": id, "type": "group", "z": "t", "name": "Vision",
         "vgd": {"placement": {"resources": {"GPU": 1}}}} for id in "gh"
    ]  # fmt: skip
    found = parts(TAB, *groups, node("a", g="g"), node("b", g="h"), node("c"))
    assert found == {"Vision-g": {"a"}, "Vision-h": {"b"}, "main": {"c"}}


@pytest.mark.parametrize(
    ("scope", "heard"),
    [(None, {"main", "site=plant"}), (["b"], {"site=plant"}), (["a"], {"main"}), ([], {"main"})],
)
@pytest.mark.parametrize("type", ["catch", "status", "complete"])
def test_nodes_that_listen_stand_where_their_scope_does(type, scope, heard):
    listener = node("l", "x", type=type, scope=scope)
    found = cut([TAB, node("a"), node("b", edge=True), listener, node("x")], Placement())
    assert {p.name for p in found.partitions for e in p.entries if e["id"] == "l"} == heard
    away = [c for c in found.crossings if c.source == "l"]
    assert [(c.origin, c.to, c.targets) for c in away] == [
        ("site=plant", "main", ("x",)) for name in heard if name != "main"
    ]


def test_a_group_scope_is_heard_in_the_partitions_of_its_group():
    group = {"id": "g", "type": "group", "z": "t"}
    catch = node("l", type="catch", scope="group", g="g")
    found = parts(TAB, group, catch, node("a", g="g", edge=True), node("b"))
    assert found == {"site=plant": {"l", "a"}, "main": {"b"}}


def test_links_cross_as_wires_do_whichever_end_declares_them():
    out = {"id": "o", "type": "link out", "z": "t", "mode": "link", "links": ["i"], "wires": []}
    near, far = node("i", type="link in"), node("j", type="link in", links=["o"], edge=True)
    found = cut([TAB, out, near, far], Placement())
    (crossing,) = found.crossings
    assert (crossing.source, crossing.targets) == ("o", ("j",))
    kept = next(e for e in found.partitions[0].entries if e["id"] == "o")
    assert kept["links"] == ["i", crossing.id]


def test_a_call_stands_with_what_it_calls_and_what_returns_from_there():
    back = {"id": "r", "type": "link out", "z": "t", "mode": "return", "links": [], "wires": []}
    entries = [
        TAB, node("a", "call"), node("call", "b", type="link call", links=["in"]), node("b"),
        node("in", "w", type="link in", edge=True), node("w", "r"), back,
    ]  # fmt: skip
    assert parts(*entries) == {"main": {"a", "b", "w"}, "site=plant": {"call", "in", "r"}}


def test_what_answers_connections_stands_where_they_come_in():
    entries = [
        TAB, node("in", "f", type="tcp in", edge=True), node("f", "out", "client"),
        node("out", type="tcp out", beserver="reply"),
        node("client", type="tcp out", beserver="client"),
    ]  # fmt: skip
    assert parts(*entries) == {"site=plant": {"in", "out"}, "main": {"f", "client"}}
    back = next(c for c in cut(entries, Placement()).crossings if c.source == "f")
    assert (back.to, back.targets, back.to_all, back.looped) == ("site=plant", ("out",), True, True)


def test_websockets_are_answered_where_their_own_listener_has_them():
    entries = [
        TAB, *({"id": id, "type": "websocket-listener"} for id in ("here", "there")),
        node("a", "out", "alone", type="websocket in", server="here"),
        node("b", "out", type="websocket in", server="here", edge=True),
        node("out", type="websocket out", server="here"),
        node("alone", type="websocket out", server="there", edge=True),
    ]  # fmt: skip
    assert parts(*entries) == {"main": {"a", "out"}, "site=plant": {"b", "out", "alone"}}


def test_a_junction_stands_where_its_messages_come_from():
    ends = [node("a", "j", edge=True), node("b", edge=True), node("c")]
    assert parts(TAB, *ends, node("j", "k", type="junction"), node("k", "b", type="junction")) == {
        "site=plant": {"a", "b", "j", "k"},
        "main": {"c"},
    }


def test_subflow_instances_are_whole_and_bring_what_they_need():
    entries = [
        TAB, {"id": "s", "type": "subflow"}, node("i", z="s", broker="m"),
        {"id": "m", "type": "mqtt-broker"}, {"id": "n", "type": "mqtt-broker"},
        {"id": "env", "type": "global-config"}, node("a", "u"),
        node("u", type="subflow:s", edge=True),
    ]  # fmt: skip
    main, edge = cut(entries, Placement()).partitions
    assert [e["id"] for e in edge.entries] == ["t", "s", "i", "m", "env", "u"]
    assert {"n", "env"} <= {e["id"] for e in main.entries}
    assert "m" not in {e["id"] for e in main.entries}


def test_what_does_not_run_is_in_no_partition_and_nothing_leads_to_it():
    off = {"id": "o", "type": "tab", "disabled": True}
    found = cut([TAB, off, node("a", "b", "c"), node("b", edge=True, d=True), node("c", edge=True),
                 node("d", z="o", vgd={"placement": {"labels": {"k": "v"}}})], Placement())  # fmt: skip # noqa: E501
    assert [p.name for p in found.partitions] == ["main", "site=plant"]
    (crossing,) = found.crossings
    assert (crossing.targets, wires(found.partitions[0], "a")) == (("c",), [[crossing.id]])


def test_near_and_apart_name_partitions_afterwards():
    def says(**placement):
        return {"vgd": {"placement": placement}}

    found = cut([TAB, {**TAB, "id": "u", "label": "Other"}, node("a", edge=True), node("b", z="u"),
                 node("c", name="C", **says(near="a")), node("d", name="D", **says(apart="u")),
                 node("e", name="E", **says(near="gone"))], Placement())  # fmt: skip
    said = {p.name: (p.placement.near, p.placement.apart) for p in found.partitions}
    assert said["C"] == ("site=plant", "")
    assert said["D"] == ("", "main")
    assert said["E"] == ("", "")


@settings(max_examples=60, deadline=None)
@given(st.lists(st.tuples(st.integers(0, 3), st.lists(st.integers(0, 9), max_size=4)), min_size=1))
def test_every_wire_is_led_to_its_end_once(shape):
    """Over any flow: a message from a port reaches what it reached before the cut."""
    ids = [f"n{index}" for index in range(len(shape))]
    places = [{}, *({"vgd": {"placement": {"labels": {"site": str(n)}}}} for n in range(3))]
    entries = [
        node(id, *dict.fromkeys(ids[t] for t in targets if t < len(ids)), **places[place])
        for id, (place, targets) in zip(ids, shape, strict=True)
    ]
    found = cut([TAB, *entries], Placement())
    crossings = {crossing.id: crossing for crossing in found.crossings}
    assert len(crossings) == len(found.crossings)
    homes = {e["id"]: p.name for p in found.partitions for e in p.entries if e["id"] in ids}
    for part in found.partitions:
        document = FlowDocument(part.entries)
        for entry in document:
            if entry["id"] not in ids:
                continue
            reached = []
            for end in entry["wires"][0]:
                assert end in document
                targets = crossings[end].targets if end in crossings else (end,)
                to = crossings[end].to if end in crossings else part.name
                assert all(homes[target] == to for target in targets)
                reached += targets
            before = next(e for e in entries if e["id"] == entry["id"])
            assert sorted(reached) == sorted(before["wires"][0])
    assert sorted(homes) == sorted(ids)
    assert all(a.name != b.name for a, b in pairwise(found.partitions))


def test_a_partition_knows_which_of_its_agents_follow_outside_text():
    entries = [TAB, node("load", "step", type="load", edge=True), node("step", "next", edge=True)]
    entries += [node("next", "agent"), node("agent", type="agent")]
    entries += [node("typed", "other", edge=True), node("other", type="agent")]
    (part,) = (each for each in cut(entries, Placement()).partitions if each.name == "main")
    assert [e["wires"] for e in part.entries if e["id"].startswith(STAND_IN)] == [[["next"]]]
