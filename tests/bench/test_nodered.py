"""The comparison with Node-RED: its flows, their Python versions and its rows."""

import pytest
from figures import Row
from nodered.contest import rows_of
from nodered.flow_files import names, read, tabs, with_broker, with_change
from nodered.python_bodies import BODIES, in_python, with_python

from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.checks.validation import check


@pytest.mark.parametrize("name", names(""))
def test_every_flow_file_has_a_valid_version_in_python(name):
    flow = with_python(read(name))
    assert len(flow) == len(read(name))
    problems = check(FlowDocument(flow), installed())
    assert [problem for problem in problems if problem.severity == "error"] == []


def test_a_translation_keeps_the_numbers_of_the_body():
    body = read("burst-change-10")[2]["func"]
    assert body.startswith("const K=20000;")
    assert "range(20000)" in in_python(body)


def test_a_body_that_has_no_translation_is_refused():
    with pytest.raises(KeyError):
        in_python("return {payload: eval(msg.payload)};")


def test_the_table_of_translations_has_nothing_that_no_flow_uses():
    used = set()
    for name in names(""):
        for entry in read(name):
            if entry["type"] == "function":
                used |= {in_python(entry["func"]), in_python(entry["initialize"])}
    used.add(in_python(tabs(1, "function")[4]["func"]))
    assert len(BODIES) == len({key for key in BODIES if _is_used(key, used)})


def _is_used(key, used):
    beginning = BODIES[key].partition("{0}")[0].replace("{{", "{").replace("}}", "}")
    return any(text.startswith(beginning) for text in used)


def test_tabs_are_made_of_five_wired_nodes_each():
    flow = tabs(3, "template")
    assert len(flow) == 3 * 6
    assert [entry["wires"] for entry in flow[7:12]] == [
        [["t1b"]], [["t1c"]], [["t1d"]], [["t1e"]], [],
    ]  # fmt: skip


def test_a_change_is_made_to_one_node_only():
    before = tabs(3, "function")
    after = with_change(before, "new")
    changed = [new for old, new in zip(before, after, strict=True) if old != new]
    assert [entry["type"] for entry in changed] == ["change"]
    assert changed[0]["rules"][0]["to"] == "new"


def test_a_broker_of_ones_own_changes_port_and_topics():
    flow = with_broker(read("mqtt-q0"), 4711, "here")
    assert [entry["port"] for entry in flow if "port" in entry] == ["4711"]
    assert [entry["topic"] for entry in flow if "topic" in entry] == [
        "here/bench/in",
        "here/bench/out",
    ]


def test_both_versions_of_a_flow_are_compared_with_the_median_of_node_red():
    values = {"node-red": {"": [1, 2, 9]}, "vgd": {"": [3, 4, 9]}, "vgd-python": {"": [5, 6, 9]}}
    assert list(rows_of("chain", "s", values)) == [
        Row("chain", "s", 4, 3, "Node-RED", 2),
        Row("chain (VGD's functions in Python)", "s", 6, 3, "Node-RED", 2),
    ]
