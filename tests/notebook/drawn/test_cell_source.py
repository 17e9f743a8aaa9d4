"""What was drawn on a canvas is written into the code of its cell."""

from __future__ import annotations

import textwrap
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from IPython.core.interactiveshell import InteractiveShell

from vgd_kernel import Flow, msg
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.drawn import cell_source
from vgd_kernel.notebook.magics import register

rewritten_cell = partial(cell_source.rewritten_cell, new_flow=Flow)

FILE = "first.flow.json"

CELL = """from vgd_kernel import Flow

limit = 3
flow = Flow("first")  # the flow of the guide
tick = flow.add("inject", name="tick")
big = flow.add(
    "switch",
    name="big?",
    property="payload.units",
    rules=[{"t": "gt", "v": "40", "vt": "num"}, {"t": "else"}],  # units
)
tick >> big >> flow.add("debug", name=f"out {limit}")
flow
"""


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def run(source: str) -> dict[str, Any]:
    names: dict[str, Any] = {}
    exec(compile(source, "cell", "exec"), names)
    return names


def rewritten(source: str, edit: Any, name: str = "flow") -> tuple[str, bool]:
    """Draw on the flow of a cell; return the new cell, which was run and builds what was drawn."""
    code = run(source)[name]
    drawn = Flow("first", code.entries())
    edit(drawn)
    new, loads = rewritten_cell(source, code.entries(), drawn.entries(), flow="first", file=FILE)
    if loads:
        drawn.save(FILE)
    again = run(new)
    assert differences(again[name], drawn) == []
    return new, loads


def changed(source: str, new: str) -> tuple[list[str], list[str]]:
    """Return the lines that went and those that came."""
    old, now = source.split("\n"), new.split("\n")
    return [line for line in old if line not in now], [line for line in now if line not in old]


def test_a_changed_field_is_changed_where_it_stands():
    rules = [{"t": "gt", "v": "50", "vt": "num"}, {"t": "else"}]
    new, loads = rewritten(CELL, lambda flow: flow["big?"].set(rules=rules))
    assert not loads
    assert new == CELL.replace('"40"', '"50"')


def test_a_moved_node_gets_its_place_and_the_others_keep_theirs():
    new, loads = rewritten(CELL, lambda flow: flow["big?"].move(300, 200))
    assert not loads
    went, came = changed(CELL, new)
    assert went == ['tick >> big >> flow.add("debug", name=f"out {limit}")']
    assert came == [
        "    x=300,",
        "    y=200,",
        'tick >> big >> flow.add("debug", name=f"out {limit}", x=585, y=60)',
    ]


def test_a_new_node_becomes_a_line_with_its_wire():
    def draw(flow: Flow) -> None:
        flow["big?"][1] >> flow.add("debug", id="a3f9c5d4e2b17788", name="small", x=500, y=300)

    new, loads = rewritten(CELL, draw)
    assert not loads
    line = 'big[1].debug(name="small", id="a3f9c5d4e2b17788", at=(500, 300))'
    assert changed(CELL, new) == ([], [line])
    assert new.endswith("\nflow\n")


def test_a_renamed_node_keeps_its_id():
    new, loads = rewritten(CELL, lambda flow: flow["big?"].set(name="large"))
    assert not loads
    assert changed(CELL, new) == (['    name="big?",'], ['    name="large",', '    id="big",'])


def test_removed_nodes_and_wires_are_removed_below_the_code_that_made_them():
    def draw(flow: Flow) -> None:
        flow["tick"].remove()
        flow.unwire("big", "out-3")

    new, loads = rewritten(CELL, draw)
    assert not loads
    assert changed(CELL, new) == ([], ['flow.unwire("big", "out-3")', "tick.remove()"])


def test_a_wire_that_is_a_line_goes_with_its_line():
    source = CELL.replace("tick >> big >>", "tick >> big\nbig >>").replace(
        '"tick")', '"tick", x=100, y=60)'
    )
    source = source.replace('"big?",', '"big?", x=300, y=60,')
    new, _ = rewritten(source, lambda flow: flow.unwire("tick", "big"))
    assert changed(source, new) == (["tick >> big"], [])


@pytest.mark.parametrize(
    "source",
    [
        CELL.replace("name=f", "active=bool(limit), name=f"),
        CELL.replace("\nflow\n", '\nfor number in range(3):\n    flow.add("debug")\nflow\n'),
        CELL.replace("flow = ", "made = ").replace("flow.add", "made.add").replace(
            "\nflow\n", "\nflow = made\nflow\n"
        ),
        "from vgd_kernel import Flow\n\n"
        "def build():\n" + textwrap.indent(CELL.replace("\nflow\n", "\nreturn flow\n"), "    ")
        + "\nflow = build()\nflow\n",
    ],
    ids=["computed", "loop", "renamed", "function"],
)  # fmt: skip
def test_what_code_cannot_say_simply_is_one_line_that_loads_the_file(source: str):
    def draw(flow: Flow) -> None:
        flow["out 3"].set(active=False, name="end")

    new, loads = rewritten(source, draw)
    went, came = changed(source, new)
    assert loads
    assert (went, len(came)) == ([], 1)
    assert f'.load("{FILE}")' in came[0]


def test_the_line_stands_below_what_builds_the_flow_and_above_what_uses_it():
    used = "names = [entry.get('name') for entry in flow]\nnames.insert(0, 'all')\n"
    source = CELL.replace("\nflow\n", f'\nfor _ in range(2):\n    flow.add("debug")\n{used}flow\n')
    new, loads = rewritten(source, lambda flow: flow["debug-2"].remove())
    assert loads
    assert new == source.replace(used, f'flow.replace(Flow.load("{FILE}"))\n{used}')


def test_a_cell_that_loads_the_file_stays_as_it_is():
    source = CELL.replace("\nflow\n", '\nfor _ in range(2):\n    flow.add("debug")\nflow\n')
    first, _ = rewritten(source, lambda flow: flow["debug-2"].remove())
    second, loads = rewritten(first, lambda flow: flow["debug"].remove())
    assert (second, loads) == (first, True)
    code = run(first)["flow"].entries()
    other, _ = rewritten_cell(first, code, code[:1], flow="first", file="first-2.flow.json")
    assert other == first.replace(FILE, "first-2.flow.json")
    later = first.replace("\nflow\n", '\nflow.add("inject")\nflow\n')
    third, loads = rewritten(later, lambda flow: flow["inject"].remove())
    assert loads
    assert third.count("Flow.load") == 1


def test_a_later_cell_that_changes_the_flow_loads_the_file_into_its_variable():
    first = CELL.replace("flow", "made")
    source = 'tick.set(name="tock")\nlen(made)'
    names = run(f"{first}\n{source}")
    code, drawn = names["made"].entries(), Flow("first", names["made"].entries())
    drawn["big"].remove()
    drawn.save(FILE)
    for known in (["made"], ["other", "made"]):
        new, loads = rewritten_cell(
            source, code, drawn.entries(), flow="first", file=FILE, variables=known
        )
        assert (new, loads) == (
            source.replace("len", f'made.replace(made.load("{FILE}"))\nlen'),
            True,
        )
    assert differences(run(f"{first}\n{new}")["made"], drawn) == []


def test_a_flow_that_is_shown_by_a_call_gets_a_variable():
    body = textwrap.indent(CELL.replace("\nflow\n", "\nreturn flow\n"), "    ")
    source = f"def build():\n{body}\nbuild()"
    code = run(f"{source}\nflow = build()")["flow"].entries()
    drawn = Flow("first", code)
    drawn["tick"].remove()
    drawn.save(FILE)
    new, loads = rewritten_cell(source, code, drawn.entries(), flow="first", file=FILE)
    assert loads
    assert new.endswith(f'\ndrawn = build()\ndrawn.replace(drawn.load("{FILE}"))\ndrawn')
    assert differences(run(new)["drawn"], drawn) == []


@pytest.mark.starts("sh")
def test_configs_functions_and_the_lines_of_ipython_are_understood():
    source = (
        "%cd -q .\nfiles = !ls\n"
        "from vgd_kernel import Flow\nfrom vgd_kernel.nodes.common.debug import Debug\n"
        "def half(msg):\n    return msg\n"
        'other = Flow("other"); flow = Flow("first")\n'
        'other.add("inject")\n'
        'flow.add("inject", name="tick") >> half >> Debug(name="end")\n'
        'flow["half"] >> flow.add(Debug(name="second", active=True))\n'
        "flow.canvas?"
    )
    shell = InteractiveShell()
    shell.run_cell(source).raise_error()
    code = shell.user_ns["flow"].entries()
    drawn = Flow("first", code)
    drawn["end"].set(name="the end")
    drawn["second"].set(active=False)
    drawn["half"].move(300, 100)
    new, loads = rewritten_cell(source, code, drawn.entries(), flow="first", file=FILE)
    assert not loads
    shell.run_cell(new).raise_error()
    assert differences(shell.user_ns["flow"], drawn) == []
    assert changed(source, new)[1] == [
        'flow.add("inject", name="tick") >> flow.add(half, x=300, y=100) >> '
        'flow.add(Debug(name="the end"), id="end", x=585, y=60)',
        'flow["half"] >> flow.add(Debug(name="second", active=False), x=585, y=130)',
    ]


FUNCTIONS = """%%flow story
import statistics

def mean(readings):  # of a day
    return statistics.mean(readings)

def calm(mean, most=0.2):
    return mean < most
"""


def test_a_cell_of_functions_takes_the_function_that_was_drawn():
    shell = InteractiveShell()
    register(shell)
    shell.run_cell(FUNCTIONS).raise_error()
    code = shell.user_ns["story"].entries()
    drawn = Flow("story", code)
    drawn["calm"].set(code=drawn["calm"].entry["code"].replace("<", ">"))
    new, loads = rewritten_cell(FUNCTIONS, code, drawn.entries(), flow="story", file=FILE)
    assert (new, loads) == (FUNCTIONS.replace("<", ">"), False)
    shell.run_cell(new).raise_error()
    assert differences(shell.user_ns["story"], drawn) == []


def test_a_cell_of_functions_names_the_file_of_what_is_no_function():
    shell = InteractiveShell()
    register(shell)
    shell.run_cell(FUNCTIONS).raise_error()
    code = shell.user_ns["story"].entries()
    drawn = Flow("story", code)
    drawn["calm"] >> drawn.add("debug", name="probe")
    drawn.save(FILE)
    new, loads = rewritten_cell(FUNCTIONS, code, drawn.entries(), flow="story", file=FILE)
    assert (new, loads) == (FUNCTIONS.replace("story", f"story {FILE}"), True)
    shell.run_cell(new).raise_error()
    assert differences(shell.user_ns["story"], drawn) == []
    assert rewritten_cell(new, drawn.entries(), code, flow="story", file=FILE) == (new, True)


NAMES = st.sampled_from(["tick", "Zähler", "big?", "out", 'a "b"', "it's", ""])
PLACE = st.integers(0, 40).map(lambda step: step * 20)
FIELDS: dict[str, st.SearchStrategy[Any]] = {
    "inject": st.fixed_dictionaries({}, optional={"topic": NAMES, "once": st.booleans()}),
    "debug": st.fixed_dictionaries({}, optional={"active": st.booleans()}),
    "function": st.fixed_dictionaries(
        {}, optional={"func": st.sampled_from(["return msg;", "let a = 1;\nreturn msg;", "\\n"])}
    ),
    "switch": st.fixed_dictionaries(
        {"rules": st.lists(st.just({"t": "gt", "v": "4", "vt": "num"}), min_size=1, max_size=3)}
    ),
    "delay": st.fixed_dictionaries({}, optional={"timeout": st.sampled_from(["1", "2.5"])}),
    "comment": st.fixed_dictionaries({}, optional={"info": NAMES}),
}
NODE = st.sampled_from(sorted(FIELDS)).flatmap(
    lambda type: st.tuples(st.just(type), FIELDS[type], NAMES, st.none() | PLACE)
)


@st.composite
def cells(draw: st.DrawFn) -> str:
    """Return the source of a cell that builds a flow, as people write them."""
    lines = ["from vgd_kernel import Flow", "", 'flow = Flow("first")  # built here']
    ends: list[tuple[str, str]] = []
    for number, (type, fields, name, place) in enumerate(draw(st.lists(NODE, max_size=6))):
        given_fields = {"name": name} if name else {}
        given_fields |= fields | ({"x": place, "y": 100} if place is not None else {})
        arguments = [repr(type), *(f"{key}={value!r}" for key, value in given_fields.items())]
        several = draw(st.booleans())
        written = ", ".join(arguments) if not several else "".join(
            f"\n    {argument},  # {number}" for argument in arguments
        ) + "\n"  # fmt: skip
        sources = [end for end, of in ends if of not in ("debug", "comment")]
        wired = sources and type not in ("inject", "comment") and draw(st.booleans())
        source = f"{draw(st.sampled_from(sources))} >> " if wired else ""
        variable = f"node{number}"
        lines.append(f"{variable} = {source}flow.add({written})")
        ends.append((variable, type))
        if draw(st.booleans()):
            lines += ["", f"seen = {number}; note = '# {number}'  # a remark"]
    return "\n".join([*lines, "flow", ""])


def edit(data: st.DataObject, flow: Flow) -> None:
    """Do something that a person does on a canvas."""
    nodes = [entry["id"] for entry in flow if "wires" in entry]
    kind = data.draw(st.sampled_from(["add", "move", "name", "field", "wire", "unwire", "remove"]))
    if kind == "add" or not nodes:
        type, fields, name, _ = data.draw(NODE)
        id = data.draw(st.text("0123456789abcdef", min_size=16, max_size=16))
        if id not in flow:
            flow.add(type, id=id, name=name, x=data.draw(PLACE), y=data.draw(PLACE), **fields)
        return
    id = data.draw(st.sampled_from(nodes))
    entry = flow.entry(id)
    other = data.draw(st.sampled_from(nodes))
    if kind == "move":
        flow.update(id, {"x": data.draw(PLACE), "y": data.draw(PLACE)})
    elif kind == "name":
        flow.update(id, {"name": data.draw(NAMES)})
    elif kind == "field":
        flow[id].set(**data.draw(FIELDS[entry["type"]]))
    elif kind == "remove":
        flow.remove(id)
    elif entry["wires"] and kind == "wire" and flow.entry(other)["type"] not in (
        "inject", "comment"
    ):  # fmt: skip
        flow.wire(id, other, port=len(entry["wires"]) - 1)
    elif kind == "unwire":
        for target in [each for port in entry["wires"] for each in port]:
            flow.unwire(id, target)


@given(source=cells(), data=st.data())
@settings(max_examples=60, deadline=None, suppress_health_check=list(HealthCheck))
def test_any_cell_builds_what_was_drawn_and_is_otherwise_the_same(source: str, data: st.DataObject):
    def draw(flow: Flow) -> None:
        for _ in range(data.draw(st.integers(1, 4))):
            edit(data, flow)

    new, _ = rewritten(source, draw)
    old_names, new_names = run(source), run(new)
    assert new_names.keys() - {"msg", "expr", "timedelta"} == old_names.keys()  # may be imported
    assert [new_names.get(each) for each in ("seen", "note")] == [
        old_names.get(each) for each in ("seen", "note")
    ]
    assert new.count("a remark") == source.count("a remark")


CHAIN = """import vgd_kernel as vgd
from vgd_kernel import Flow, col

limit = 3
flow = Flow("first")
(
    flow.read_table("sales.csv")  # all rows
    .filter_rows(col("units") > 40)
    .group_rows("region", total=col("units").sum())
    .sort_rows("total", limit=limit)
    .plot()
)
hot, normal = flow.mqtt_in("plant", broker=f"host{limit}").switch(
    vgd.msg.payload > 80, otherwise=True
)
flow
"""


@pytest.mark.parametrize(
    ("edit", "gone", "came"),
    [
        (lambda f: f["filter-rows"].set(expression="units > 50"), "> 40", "> 50"),
        (lambda f: f["read-table"].set(path="b.csv"), '"sales.csv"', '"b.csv"'),
        (lambda f: f["group-rows"].set(by=["a", "b"]), '"region"', '"a", "b"'),
        (lambda f: f["group-rows"].set(by=[]), '"region", ', ""),
        (lambda f: f["plot"].set(kind="bar", xColumn="a"), "plot()", 'plot(kind="bar", x="a")'),
        (lambda f: f["plot"].move(5, 900), "plot()", "plot(at=(5, 900))"),
        (lambda f: f["mqtt-in"].set(qos="1"), '{limit}")', '{limit}", qos=1)'),
        (
            lambda f: f["sort-rows"].set(by=[{"column": "total", "order": "descending"}]),
            'sort_rows("total"',
            'sort_rows(col("total").desc()',
        ),
    ],
)
def test_a_change_to_a_chain_is_written_as_an_argument(edit, gone, came):
    new, loads = rewritten(CHAIN, edit)
    assert (new, loads) == (CHAIN.replace(gone, came), False)


def test_new_nodes_become_a_chain_and_what_it_uses_is_imported():
    def draw(flow):
        flow["switch"][1].change(topic=msg.payload, id="c", at=(9, 900)).debug(id="d", at=(99, 900))

    line = 'normal.change(topic=msg.payload, id="c", at=(9, 900)).debug(id="d", at=(99, 900))'
    assert changed(CHAIN, rewritten(CHAIN, draw)[0])[1] == [
        "from vgd_kernel import Flow, col, msg",
        line,
    ]
    own = CHAIN.replace("limit = 3", "limit = msg = 3")
    came = changed(own, rewritten(own, draw)[0])[1]
    assert (came[0], "topic=vgd_kernel.msg.payload" in "".join(came)) == ("import vgd_kernel", True)


def test_a_computed_argument_that_was_changed_is_loaded_below_the_chain():
    new, loads = rewritten(CHAIN, lambda flow: flow["sort-rows"].set(limit=5))
    assert loads
    assert new.splitlines()[-2] == f'flow.replace(Flow.load("{FILE}"))'
