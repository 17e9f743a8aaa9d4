"""Which tabs stay together, why, and where they run."""

from collections import Counter

import pytest

from vgd_kernel.features.nodered.processes.planner import MAIN, plan_processes


def node(tab, type, id="", **fields):
    return {"id": id or f"{tab}-{type}", "type": type, "z": tab, "wires": [], **fields}


def flows(*more, tabs="ab"):
    """Return tabs with an inject node each, and further entries."""
    entries = [{"id": tab, "type": "tab", "label": tab.upper()} for tab in tabs]
    entries += [node(tab, "inject") for tab in tabs]
    return {entry["id"]: entry for entry in (*entries, *more)}


BROKER = {"id": "broker", "type": "mqtt-broker", "name": "plant"}
SUBFLOW = {"id": "sub", "type": "subflow", "name": "Sub"}
LIBS = [{"var": "os", "module": "os"}]


@pytest.mark.parametrize(
    "entries",
    [
        [],
        [node("a", "function", func="flow.set('n', context.get('n'))", name="global warming")],
        [node("a", "comment", info="global"),
         node("a", "change", d=True, rules=[{"pt": "global"}])],
        [node("a", "python", code="import math, json as j\nfrom collections import deque")],
        [node("a", "http in", url="/global/a/:id"), node("b", "http in", url="/global/b")],
        [node("a", "http in", url="/*", method="post"), node("b", "http in", url="/b")],
        [{"id": "tls", "type": "tls-config"}, *(node(t, "http request", tls="tls") for t in "ab")],
        [SUBFLOW, node("sub", "function", func="flow.get('$parent.n')"),
         *(node(tab, "subflow:sub") for tab in "ab")],
        [node("a", "link out", links=["in"]), node("a", "link in", "in"), node("b", "link in")],
    ],
)  # fmt: skip
def test_tabs_that_share_nothing_in_memory_run_apart(entries):
    plan = plan_processes(flows(*entries), 2)
    assert ({plan.homes["a"], plan.homes["b"]}, plan.reasons) == ({1, 2}, ())


@pytest.mark.parametrize(
    ("entries", "reason"),
    [
        ([node("a", "link out", links=["in"]), node("b", "link in", "in")], 'a link connects them'),
        ([node("a", "link out", "out"), node("b", "link in", links=["out"])],
         "a link connects them"),
        ([node("a", "link call", name="x", linkType="dynamic"), node("b", "link in")],
         'the link call node "x" may call any link in node'),
        ([node("a", "function", name="x", func="node.linkcall(t, msg)"), node("b", "link in")],
         'the function node "x" may call any link in node'),
        ([BROKER, node("a", "mqtt in", broker="broker"), node("b", "mqtt out", broker="broker")],
         'they share the mqtt-broker node "plant"'),
        ([BROKER, node("a", "mqtt in", broker="broker"), node("b", "mqtt out", broker="${WHICH}")],
         'they share the mqtt-broker node "plant"'),
        ([BROKER, SUBFLOW, node("sub", "mqtt in", broker="broker"),
          *(node(tab, "subflow:sub") for tab in "ab")], 'they share the mqtt-broker node "plant"'),
        ([node(tab, "function", libs=LIBS) for tab in "ab"],
         "their functions load modules into one Node.js process"),
        ([node("a", "http in", url="/x/:id?"), node("b", "http in", url="X/")],
         "GET /x/:id? may match the same requests as others"),
    ],
)  # fmt: skip
def test_tabs_that_share_something_stay_together_and_a_sentence_says_why(entries, reason):
    plan = plan_processes(flows(*entries, tabs="abc"), 3)
    assert plan.homes["a"] == plan.homes["b"] not in (MAIN, plan.homes["c"])
    assert plan.reasons == (f'"A" and "B" stay together: {reason}.',)


@pytest.mark.parametrize(
    ("entry", "why"),
    [
        (node("a", "change", rules=[{"t": "set", "pt": "global"}]), "uses the global context"),
        (node("a", "switch", property="$globalContext('n')"), "uses the global context"),
        (node("a", "template", template="{{global.n}}"), "uses the global context"),
        (node("a", "python", code="global_.get('n')"), "uses the global context"),
        (node("a", "function", func="flow.get('$parent.n')"), "uses the global context"),
        (node("a", "function", func="eval(msg.payload)"), "computes names at run time"),
        (node("a", "function", func="${CODE}"), "reads its field func from the environment"),
        (node("a", "python", code="import math, plant.state"), "imports plant,"),
        (node("a", "udp in"), "shares ports and connections"),
        (node("a", "ui-gauge"), 'has the type "ui-gauge", which may share any state'),
    ],
)
def test_what_may_reach_anything_stays_in_the_main_process_with_its_links(entry, why):
    links = node("a", "link out", links=["in"]), node("b", "link in", "in")
    plan = plan_processes(flows(entry, *links, tabs="abc"), 2)
    assert [plan.homes[tab] for tab in "abc"] == [MAIN, MAIN, 1]
    assert plan.reasons[0].startswith(f'"A" stays in the main process: the {entry["type"]} node')
    assert f'{entry["id"]}" {why}' in plan.reasons[0].replace(')"', '"')


def test_a_share_has_what_its_tabs_need_and_the_main_process_has_the_rest_disabled():
    unused = {**BROKER, "id": "unused"}
    entries = flows(BROKER, unused, node("a", "mqtt in", broker="broker"))
    plan = plan_processes(entries, 2)
    assert list(plan.share(plan.homes["a"])) == ["a", "a-inject", "broker", "a-mqtt in"]
    main = plan.share(MAIN)
    assert main.keys() == entries.keys()
    assert [id for id in main if main[id].get("d") or main[id].get("disabled")] == [*"ab", "broker"]


def test_a_tab_moves_only_when_it_must_or_when_all_restarts_and_that_pays():
    before = plan_processes(flows(tabs="abcd"), 2)
    assert [before.homes[tab] for tab in "abcd"] == [1, 2, 1, 2]
    grown = flows(*(node(tab, "debug", f"{tab}{n}") for tab in "ac" for n in range(9)), tabs="abcd")
    assert plan_processes(grown, 2, before, may_rearrange=False).homes == before.homes
    rearranged = plan_processes(grown, 2, before).homes
    assert rearranged["a"] != rearranged["c"]
    assert plan_processes(flows(node("d", "debug"), tabs="abcd"), 2, before).homes == before.homes


def test_many_tabs_fill_32_processes_evenly():
    plan = plan_processes(flows(tabs=[f"t{number}" for number in range(96)]), 32)
    assert Counter(plan.homes.values()) == dict.fromkeys(range(1, 33), 3)


def test_circles_and_nodes_without_a_tab_do_not_trouble_the_planner():
    circle = SUBFLOW, node("sub", "subflow:sub"), node("a", "subflow:sub"), node("a", "subflow:no")
    loose = {"id": "old", "type": "inject", "wires": [["b-inject"]]}
    plan = plan_processes(flows(*circle, loose), 2)
    assert (plan.homes["a"], plan.homes["b"]) == (1, MAIN)
    assert plan.reasons[0].startswith(
        '"B" stays in the main process with the nodes that are not on a'
    )
