"""The limits of a flow's depth and size, which hold before anything is expanded."""

import json

import pytest

import vgd_kernel as vgd
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import MAX_DEPTH, MAX_NODES, FlowDocument, parse_entries

TAB = {"id": "t", "type": "tab"}


def subflows(levels, copies):
    """Return a flow with subflows of ``copies`` instances of the next; the last has junctions."""
    entries = [TAB, {"id": "top", "type": f"subflow:s{levels}", "z": "t", "wires": []}]
    for level in range(1, levels + 1):
        kind = f"subflow:s{level - 1}" if level > 1 else "junction"
        entries.append({"id": f"s{level}", "type": "subflow", "name": f"s{level}"})
        entries += [
            {"id": f"s{level}n{n}", "type": kind, "z": f"s{level}", "wires": []}
            for n in range(copies)
        ]
    return entries


def each_inside_all(count):
    entries = [TAB, {"id": "top", "type": "subflow:0", "z": "t"}]
    for outer in map(str, range(count)):
        entries.append({"id": outer, "type": "subflow"})
        entries += [
            {"id": f"{outer}.{n}", "type": f"subflow:{n}", "z": outer} for n in range(count)
        ]
    return entries


def with_lists(levels):
    value = json.loads("[" * levels + "]" * levels)
    return [TAB, {"id": "d", "type": "debug", "z": "t", "extra": value, "wires": []}]


@pytest.mark.parametrize(
    ("entries", "text"),
    [
        (subflows(9, 10), "more than 100,000 nodes"),
        (each_inside_all(15), "more than 100,000 nodes"),
        (subflows(MAX_DEPTH + 1, 1), "subflows are nested more than 100 levels"),
        (with_lists(MAX_DEPTH + 1), 'Node "d" has a value that is nested more than 100 levels'),
    ],
)
def test_a_flow_beyond_a_limit_is_refused_when_it_is_loaded(entries, text):
    with pytest.raises(FlowSyntaxError, match=text):
        parse_entries(json.dumps(entries))
    with pytest.raises(FlowSyntaxError, match=text):
        FlowDocument(entries)


@pytest.mark.parametrize("entries", [subflows(MAX_DEPTH, 1), with_lists(MAX_DEPTH)])
def test_the_deepest_flow_is_checked_and_saved(entries, tmp_path):
    (file := tmp_path / "a.flow.json").write_text(json.dumps(entries))
    flow = vgd.Flow.load(file)
    assert [each for each in flow.check() if each.severity == "error"] == []
    flow.save(file)
    assert len(expand(vgd.Flow.load(file)).nodes) == sum("wires" in each for each in entries)


def test_only_the_instances_that_would_be_expanded_count():
    entries = subflows(9, 10)
    entries[1]["d"] = True
    document = FlowDocument(entries)
    assert list(expand(document).nodes) == ["top"]
    document.update("top", {"d": False})
    with pytest.raises(FlowSyntaxError, match=f"{MAX_NODES:,}"):
        expand(document)


def test_an_edit_cannot_store_a_value_that_would_not_load():
    document = FlowDocument(with_lists(1))
    with pytest.raises(FlowSyntaxError, match="nested"):
        document.update("d", with_lists(MAX_DEPTH + 1)[1])
    assert document.entry("d")["extra"] == []
