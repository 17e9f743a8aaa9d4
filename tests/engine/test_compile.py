"""From a document to a plan."""

import pytest

from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.model import FlowDocument
from vgd_kernel.toolkit.telemetry.events import LogRecord


def plan(registry, entries, process=None):
    return compile_flow(FlowDocument(entries), registry, process or {})


def test_config_nodes_start_first_and_after_those_they_use(registry, node):
    entries = [
        node("a"),
        {"id": "one", "type": "settings", "other": "two"},
        {"id": "two", "type": "settings", "other": "three"},
        {"id": "three", "type": "settings"},
        node("b"),
    ]
    assert list(plan(registry, entries).nodes) == ["three", "two", "one", "a", "b"]


def test_config_nodes_that_use_each_other_start_all_the_same(registry):
    entries = [
        {"id": "one", "type": "settings", "other": "two"},
        {"id": "two", "type": "settings", "other": "one"},
    ]
    assert set(plan(registry, entries).nodes) == {"one", "two"}


def test_environment_values_are_substituted_before_the_config_is_read(registry, node):
    entries = [node("n", type="number", value="${VALUE}")]
    found = plan(registry, entries, {"VALUE": "5"})
    assert found.problems == ()
    assert found.nodes["n"].config.value == 5


def test_every_output_port_has_a_place_even_without_wires(registry, node):
    assert plan(registry, [node("a")]).nodes["a"].wires == ((),)
    assert plan(registry, [node("a", "b", "b"), node("b")]).nodes["a"].wires == (("b",), ("b",))


@pytest.mark.parametrize("wires", ["text", 5, [5], [["b", 7]], None])
def test_wires_that_are_no_lists_of_ids_are_left_out(registry, node, wires):
    found = plan(registry, [node("a") | {"wires": wires}, node("b")])
    assert {target for port in found.nodes["a"].wires for target in port} <= {"b"}


def test_nodes_in_an_instance_on_a_disabled_tab_do_not_run(registry, node):
    entries = [
        {"id": "tab", "type": "tab", "disabled": True},
        {"id": "s", "type": "subflow", "in": [], "out": []},
        node("w") | {"z": "s"},
        node("i", type="subflow:s"),
    ]
    assert plan(registry, entries).nodes == {}


@pytest.mark.asyncio
async def test_a_started_config_node_is_found_by_its_users(flow, node):
    seen = []

    def uses(ctx):
        seen.append((ctx.config_node("one").host, ctx.config_node("a"), ctx.config_node("gone")))

    entries = [node("a", type="code"), {"id": "one", "type": "settings", "host": "h"}]
    async with flow(entries, code={"a": uses}) as bench:
        assert seen == [("h", None, None)]
        assert bench.of(LogRecord) == []


def test_nodes_that_say_the_same_share_their_config(registry, node):
    entries = [node("a", "b", type="number", value=5), node("b", type="number", value=5)]
    nodes = plan(registry, entries).nodes
    assert nodes["a"].config is nodes["b"].config
    assert nodes["a"].entry is not nodes["b"].entry


@pytest.mark.parametrize("other", [{"value": 6}, {"value": 5.0}, {"name": "other"}, {"more": 1}])
def test_nodes_that_say_something_else_have_configs_of_their_own(registry, node, other):
    entries = [node("a", type="number", value=5), node("b", type="number") | {"value": 5} | other]
    nodes = plan(registry, entries).nodes
    assert nodes["a"].config is not nodes["b"].config


def test_config_nodes_share_nothing(registry):
    entries = [{"id": id, "type": "settings", "other": ""} for id in "ab"]
    nodes = plan(registry, entries).nodes
    assert nodes["a"].config is not nodes["b"].config


def test_a_stopped_node_whose_entry_is_the_same_keeps_its_config(registry, node):
    entries = {id: node(id, type="number", value=number) for number, id in enumerate("abc")}
    entries["e"] = node("e", type="number", value="${VALUE}")
    document = FlowDocument.adopt(entries)
    kept = compile_flow(document, registry, {"VALUE": "5"})

    document.update("b", {"value": 9})
    found = compile_flow(document, registry, {"VALUE": "7"}, kept, set(entries))

    assert found.nodes["a"].config is kept.nodes["a"].config
    assert [found.nodes[id].config.value for id in "abce"] == [0, 9, 2, 7]


def test_a_type_that_was_defined_anew_is_read_anew(registry, node):
    document = FlowDocument([node("a", type="number", value=1)])
    kept = compile_flow(document, registry, {})
    again = type("Again", (registry.get("number"),), {})

    other = registry.copy()
    other.add(again, replace=True)

    found = compile_flow(document, other, {}, kept, {"a"})
    assert type(found.nodes["a"].config) is again
