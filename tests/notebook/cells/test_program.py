"""A canvas edit becomes the change of the code that a careful person would have typed."""

import asyncio
import json
import pickle
import re
import textwrap
from functools import partial
from itertools import permutations
from pathlib import Path

import pytest
from notebook_driver import Notebook, essence, receivers

from vgd_kernel import Flow, col, msg
from vgd_kernel.app import secret_store
from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.notebook import base_flow
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.cells.comparison import wires_in
from vgd_kernel.notebook.cells.program import Binding, ChoiceNeeded, EditRefused
from vgd_kernel.notebook.change_detection import Copies, Copy
from vgd_kernel.notebook.drawn import notebook as notebooks
from vgd_kernel.notebook.flow_notebook import code_and_entries, code_for

pytestmark = pytest.mark.exhaustive

START = 'from vgd_kernel import Flow\n\nflow = Flow("x")\nflow'
HEAD = 'from vgd_kernel import Flow, col, msg\nflow = Flow("x")\n'
RIDES = """from vgd_kernel import Flow, col
flow = Flow("rides")
rides = flow.read_table("rides.csv")
# short rides are mostly test unlocks
long = rides.filter_rows(col("minutes") > min_minutes, name="long rides")
totals = long.group_rows("station", revenue=col("fare").sum(), name="totals")
totals.write_table("totals.csv")
flow"""
COMPLETED = [{"column": "status", "test": "==", "value": "completed", "value2": "", "values": []}]


@pytest.fixture
def notebook(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    return partial(Notebook, monkeypatch)


@pytest.fixture
def rides(notebook):
    return notebook("min_minutes = 20", RIDES)


def body(notebook):
    return notebook.code.removeprefix(HEAD)


def question(notebook, action):
    with pytest.raises(ChoiceNeeded) as asked:
        notebook.draw(action)
    return asked.value


# Fields


def test_a_changed_value_is_the_only_change_and_other_variables_stay(rides):
    rides.draw(lambda c: c.set("write-table", path="all.csv"))
    assert rides.cells == {"c0": "min_minutes = 20", "c1": RIDES.replace("totals.csv", "all.csv")}


def test_a_move_changes_no_code_even_if_the_cell_has_changed(rides):
    canvas = rides.canvas()
    canvas.set("totals", x=5, y=900)
    plan = rides.program.plan(canvas.entries(), {"c1": "something else"})
    assert (plan.cells, plan.entries) == ({}, canvas.entries())


def test_a_variable_is_assigned_or_replaced_as_the_user_chooses(rides):
    def edit(canvas):
        canvas.set("long rides", expression="minutes > 45")

    assert rides.program.bindings(rides.cells) == {
        "long-rides": {"expression": Binding("min_minutes", "20")}
    }
    asked = question(rides, edit)
    assert asked.options == {
        "assign": "Set min_minutes = 45",
        "replace": "Replace min_minutes in this node",
    }
    before = dict(rides.cells)
    rides.draw(edit, choices={asked.key: "assign"})
    assert rides.cells == {"c0": "min_minutes = 45", "c1": RIDES}
    assert rides.shell.user_ns["min_minutes"] == 45
    rides.cells = before
    rides.flow.replace(rides.program.restore(before))
    assert rides.shell.user_ns["min_minutes"] == 20
    rides.draw(edit, choices={asked.key: "replace"})
    assert rides.cells["c1"] == RIDES.replace("min_minutes", "45")


def test_other_nodes_follow_an_assignment(notebook):
    book = notebook(f'n = 3\n{HEAD}flow.filter_rows(f"a > {{n}}").sort_rows("a", limit=n * 2)')

    def edit(canvas):
        canvas.set("filter-rows", expression="a > 5")

    book.draw(edit, choices={question(book, edit).key: "assign"})
    assert book.code.startswith("n = 5\n")
    assert book.flow.entry("sort-rows")["limit"] == 10


@pytest.mark.parametrize(
    "cells",
    [
        ["n = 3", "# Parameters\nn = 4"],
        ["n = 1 + 2"],
        ["n = 3\nm = n + 1"],
        ["n = 3\ndef f():\n    return n\nm = f()"],
    ],
)
def test_an_assignment_with_an_unknown_effect_is_not_offered(notebook, cells):
    book = notebook("m = 1", *cells, f'{HEAD}flow.sort_rows(limit=n).sort_rows(limit=m, name="b")')
    assert list(question(book, lambda c: c.set("sort-rows", limit=9)).options) == ["replace"]


@pytest.mark.parametrize(
    ("before", "formula", "after"),
    [
        ('(col("a") > n) & (col("b") < 5)', "a > 3 and b < 6", '(col("a") > n) & (col("b") < 6)'),
        ('col("a") > n', "a >= 3", 'col("a") >= n'),
        ("col('a')>n", "a > 3 and b == 1", "(col('a')>n) & (col(\"b\") == 1)"),
        ('col("a") > len("abc")', "b > 3", 'col("b") > len("abc")'),
        ('col("a") > n', "a>=3 AND b = 'ö'", '(col("a") >= n) & (col("b") == "ö")'),
        ('col("a") > n', 'a > n and b != "n"', '(col("a") > n) & (col("b") != "n")'),
        ('f"a > {n}"', "a >= n and b < 2", 'f"a >= {n} and b < 2"'),
        ("'a > 1'", "a > 2", '"a > 2"'),
        ('col("a") * 2 > 1', "(a + 1) * 2 > 1", '(col("a") + 1) * 2 > 1'),
    ],
)
def test_only_the_changed_part_of_an_expression_is_written(notebook, before, formula, after):
    book = notebook("n = 3", f"{HEAD}flow.filter_rows({before})")
    book.draw(lambda c: c.set("filter-rows", expression=formula))
    assert book.cells["c1"] == f"{HEAD}flow.filter_rows({after})"


@pytest.mark.parametrize("code", ['col("a") > n', 'f"a > {n}"'])
def test_a_variable_does_not_move_to_another_value_that_happens_to_equal_it(notebook, code):
    book = notebook("n = 3", f"{HEAD}flow.filter_rows({code})")
    asked = question(book, lambda c: c.set("filter-rows", expression="a > 5 and b < 3"))
    assert list(asked.options) == ["replace"]


def test_descriptions_the_disabled_flag_and_old_entries_have_plain_keywords(notebook):
    book = notebook(f"{HEAD}flow.read_table().group_rows()")
    book.draw(lambda c: c.set("read-table", d=True), lambda c: c.set("group-rows", info="Why"))
    assert body(book) == 'flow.read_table(disabled=True).group_rows(description="Why")'
    assert book.flow["read-table"].configure(disabled=None).entry["d"] is False
    types = ["inject", "change", "csv", "join", "template", "file in"]
    entries = [{"id": type, "type": type, "z": "t", "x": 1, "y": 1, "wires": []} for type in types]
    code = code_for([{"id": "t", "type": "tab"}, *entries], "x", book.flow.registry)
    assert "omit=" not in code, code
    assert ".place(" not in code, code


def test_arguments_come_and_go_around_comments(notebook):
    book = notebook(f"{HEAD}flow.sort_rows(\n    'a',  # first\n    limit=3,  # few\n)")
    book.draw(lambda c: c.set("sort-rows", name="é"), lambda c: c.set("é", limit=0))
    assert body(book) == "flow.sort_rows(\n    'a',  # first\n    # few\n    name=\"é\",\n)"


def test_calls_that_take_fields_keep_their_style(notebook):
    source = (
        "from vgd_kernel.nodes.common.debug import Debug\n"
        "def half(msg):\n    return msg\n"
        'big = flow.add("switch", rules=[{"t": "gt", "v": "40", "vt": "num"}])\n'
        'big >> half >> Debug(name="end")'
    )
    book = notebook(HEAD + source)
    book.draw(
        lambda c: c.set("switch", rules=[{"t": "gt", "v": "50", "vt": "num"}]),
        lambda c: c.set("end", name="out"),
        lambda c: c.set("half", name="halve"),
    )
    expected = source.replace("40", "50").replace('"end"', '"out"')
    assert body(book) == expected.replace(">> half", '>> flow.add(half, name="halve")')


def test_a_new_rule_gets_a_variable_where_outputs_are_unpacked(notebook):
    book = notebook(
        f"{HEAD}hot, rest = flow.switch(msg.payload > 80, otherwise=True)\nhot.json()\nrest.debug()"
    )
    hot, rest = book.flow.entry("switch")["rules"]
    rules, wires = [hot, hot | {"v": "60"}, rest], [["json"], [], ["debug"]]
    book.draw(lambda c: c.set("switch", rules=rules, outputs=3, wires=wires))
    assert body(book) == (
        "hot, routed_messages, rest = flow.switch(\n"
        "    msg.payload > 80,\n    msg.payload > 60,\n    otherwise=True,\n)\n"
        "hot.json()\nrest.debug()"
    )


@pytest.mark.parametrize(
    ("source", "expression", "value"),
    [
        ("for by in 'a':\n    flow.sort_rows(by, limit=n, name='s')", "n", "3"),
        ("def f(most):\n    flow.sort_rows(limit=most + 1, name='s')\nf(n)", "most + 1", "4"),
        ("options = {'limit': n}\nflow.sort_rows(name='s', **options)", "options", "3"),
        ("for o in [{'limit': n}]:\n    flow.add('sort rows', name='s', **o)", "o", "3"),
    ],
)
def test_a_variable_that_only_a_later_statement_can_override_is_shown_and_asked_about(
    notebook, source, expression, value
):
    def edit(canvas):
        canvas.set("s", limit=9)

    book = notebook("n = 3", HEAD + source)
    assert book.program.bindings()["s"]["limit"] == Binding(expression, value)
    book.draw(lambda c: c.set("s", name="t"))
    asked = question(book, edit)
    assert asked.options == {"replace": f"Replace {expression} in this node"}
    assert "limit=9" in book.draw(edit, choices={asked.key: "replace"})
    assert "limit" not in book.program.bindings().get("s", {})
    book.draw(lambda c: c.set("s", limit=10))


# Structure


def test_a_new_wire_is_the_last_of_its_output(notebook):
    book = notebook(f"{HEAD}a = flow.inject()\nflow.json().debug()\na.delay()")
    book.draw(lambda c: c.connect("inject", "json"))
    assert body(book) == "a = flow.inject()\na.delay()\na.json().debug()"
    book.draw(lambda c: c.set("inject", wires=[["json", "delay"]]))
    assert body(book) == "a = flow.inject()\na.json().debug()\na.delay()"


@pytest.mark.parametrize("order", list(permutations(["json", "delay", "debug"])))
def test_the_code_of_a_whole_flow_delivers_in_the_same_order(order):
    flow = Flow("x")
    start = flow.inject()
    flow.gather(start, start.json()).debug()
    start.delay()
    flow.update("inject", {"wires": [list(order)]})
    exec(code_for(flow.entries(), "x", flow.registry), names := {})
    assert receivers(names["flow"].entries()) == receivers(flow.entries())


@pytest.mark.parametrize(
    ("later", "action"),
    [
        ("a.delay()", lambda c: c.delete("json")),
        ("start.delay()", lambda c: c.delete("inject")),
        ('flow["json"].delay()', lambda c: c.delete("json")),
        ('a.debug()\nflow["debug"].set(active=False)', lambda c: c.add("debug", after="inject")),
    ],
)
def test_an_edit_is_refused_if_it_changes_what_a_cell_that_has_not_run_means(
    notebook, later, action
):
    book = notebook(f"{HEAD}start = flow.inject()\na = start.json()", later)
    book.run("c0")
    canvas = book.canvas()
    canvas.set("json", action="obj")
    canvas.splice(canvas.add("range"), "inject", "json")
    assert book.program.plan(canvas.entries(), book.cells).cells.keys() == {"c0"}
    with pytest.raises(EditRefused, match="has not run") as refused:
        book.draw(action)
    book.run(refused.value.cell_id)
    book.draw(action)


def test_an_inserted_step_is_one_call_and_a_deleted_one_disappears(rides):
    def insert(canvas):
        canvas.splice(canvas.add("filter rows", "new", rules=COMPLETED), "long rides", "totals")

    rides.draw(insert)
    assert rides.cells["c1"] == RIDES.replace(
        'long.group_rows("station", revenue=col("fare").sum(), name="totals")',
        '(\n    long.filter_rows(rules=col("status") == "completed")\n'
        '    .group_rows("station", revenue=col("fare").sum(), name="totals")\n)',
    )
    rides.draw(lambda c: c.delete("new"))
    assert rides.cells["c1"] == RIDES
    rides.draw(lambda c: c.delete("long rides"))
    assert "unlocks\nlong = rides\ntotals = long.group_rows(" in rides.code
    assert rides.shell.user_ns["long"].id == "read-table"


def test_comments_stay_with_their_calls_in_a_wrapped_chain(notebook):
    book = notebook(f"{HEAD}(\n    flow.inject()  # go\n    .json()  # parse\n    .debug()\n)")
    book.draw(lambda c: c.splice(c.add("delay"), "inject", "json"), lambda c: c.delete("json"))
    assert body(book) == "(\n    flow.inject()  # go\n    .delay()\n    # parse\n    .debug()\n)"


def test_a_chain_splits_where_a_step_is_deleted_and_joins_when_it_is_wired_again(notebook):
    book = notebook(f"{HEAD}(\n    flow.inject()\n    .json()  # keep this\n    .debug()\n)")
    book.draw(lambda c: c.delete("json", heals=False))
    assert body(book) == "flow.inject()\n# keep this\nflow.debug()"
    book.draw(lambda c: c.connect("inject", "debug"))
    assert body(book) == "# keep this\nflow.inject().debug()"


def test_a_branch_gives_its_parent_a_variable_until_it_is_deleted(notebook):
    source = 'flow.inject().json(name="Größe").debug()'
    book = notebook(HEAD + source)
    book.draw(lambda c: c.add("delay", "new", after="Größe"))
    assert body(book) == 'größe = flow.inject().json(name="Größe")\ngröße.debug()\ngröße.delay()'
    assert book.shell.user_ns["größe"] == book.flow["Größe"]
    book.draw(lambda c: c.delete("new"))
    assert body(book) == source
    assert "größe" not in book.shell.user_ns


def test_who_only_draws_ends_up_with_a_clean_chain(notebook):
    book = notebook(START)
    summaries = [
        {"function": "sum", "column": "fare", "name": "revenue", "fraction": 0.5, "other": ""}
    ]
    code = book.draw(
        lambda c: c.add("write table", "write"),
        lambda c: c.add("group rows", "group"),
        lambda c: c.add("read table", "read"),
        lambda c: c.add("filter rows", "filter"),
        lambda c: c.connect("group", "write"),
        lambda c: c.connect("read", "group"),
        lambda c: c.splice("filter", "read", "group"),
        lambda c: c.set("read", path="rides.csv"),
        lambda c: c.set("filter", rules=COMPLETED),
        lambda c: c.set("filter", mode="expression", expression="minutes > 45"),
        lambda c: c.set("group", by=["station"], summaries=summaries),
        lambda c: c.set("write", path="totals.csv"),
    )
    assert code == textwrap.dedent("""\
        from vgd_kernel import Flow, col

        flow = Flow("x")
        (
            flow.read_table("rides.csv")
            .filter_rows(col("minutes") > 45)
            .group_rows("station", revenue=col("fare").sum())
            .write_table("totals.csv")
        )
        flow""")
    assert book.shell.user_ns["col"] is col
    assert code_for(book.flow.entries(), "x", book.flow.registry) == code


def test_a_variable_of_the_user_does_not_hide_a_name_that_new_code_needs(notebook):
    book = notebook('import vgd_kernel as vgd\ncol = 3\nflow = vgd.Flow("x")\nflow.read_table()')
    book.draw(lambda c: c.add("filter rows", after="read-table", rules=COMPLETED))
    assert book.code.startswith("import vgd_kernel as vgd\nimport vgd_kernel\ncol = 3\n")
    assert 'vgd_kernel.col("status")' in book.code
    assert book.shell.user_ns["col"] == 3


def test_a_join_names_its_second_table(notebook):
    book = notebook(f'{HEAD}flow.read_table("a.csv")\nflow.read_table("b.csv", name="b")')
    book.draw(
        lambda c: c.add("join tables", "join", after="b"),
        lambda c: c.connect("read-table", "join"),
        lambda c: c.set("join", right="b"),
    )
    assert (
        body(book)
        == 'b = flow.read_table("b.csv", name="b")\nflow.read_table("a.csv").join_tables(b)'
    )


JOINED = (
    'a = flow.read_table("a.csv", name="a")\n'
    'b = flow.read_table("b.csv", name="b")\n'
    'a.join_tables(b, on={"x": "y"}).sort_rows("x")'
)


def test_a_self_join_stays_one_call_when_it_is_edited(notebook):
    book = notebook(f'{HEAD}a = flow.read_table("a.csv")\na.join_tables(a, on="x")')
    book.draw(lambda c: c.set("join-tables", how="inner"))
    assert body(book).endswith('\na.join_tables(a, on="x", how="inner")')
    book.draw(
        lambda c: c.delete("same-table", heals=False), lambda c: c.set("join-tables", right="")
    )
    assert body(book).endswith('.join_tables(on="x", how="inner")')


def test_swapping_the_tables_of_a_join_swaps_them_in_the_code(notebook):
    book = notebook(HEAD + JOINED)
    book.draw(lambda c: c.set("join-tables", right="a", keys=[{"column": "y", "other": "x"}]))
    assert body(book).endswith('\nb.join_tables(a, on={"y": "x"}).sort_rows("x")')


def test_a_chained_first_table_can_become_the_second(notebook):
    book = notebook(
        f'{HEAD}b = flow.read_table("b.csv", name="b")\n'
        'flow.read_table("a.csv", name="a").join_tables(b, on="x").sort_rows("x")'
    )
    book.draw(lambda c: c.set("join-tables", right="a"))
    assert body(book).endswith('\nb.join_tables(a, on="x").sort_rows("x")')


def test_the_second_table_of_a_join_is_unwired_and_wired_again(notebook):
    book = notebook(HEAD + JOINED)
    book.draw(lambda c: c.set("b", wires=[[]]), lambda c: c.set("join-tables", right=""))
    assert body(book).endswith('\na.join_tables(on={"x": "y"}).sort_rows("x")')
    book.draw(lambda c: c.connect("b", "join-tables"), lambda c: c.set("join-tables", right="b"))
    assert body(book) == JOINED


def test_a_join_can_get_its_second_table_before_its_first(notebook):
    book = notebook(HEAD + JOINED)
    book.draw(lambda c: c.set("a", wires=[[]]))
    assert body(book).endswith('\nflow.join_tables(b, on={"x": "y"}).sort_rows("x")')
    book.draw(lambda c: c.connect("a", "join-tables"))
    assert body(book) == JOINED


def test_arrows_stay_arrows(notebook):
    book = notebook(f"{HEAD}a = flow.add('inject')\nb = flow.add('debug')\na >> b")
    book.draw(lambda c: c.splice(c.add("json", "new"), "inject", "debug"))
    assert body(book).endswith("\na >> flow.json() >> b")
    book.draw(lambda c: c.delete("new"), lambda c: c.cut("inject", "debug"))
    assert body(book) == "a = flow.add('inject')\nb = flow.add('debug')"


def test_a_node_from_a_loop_gets_one_statement_before_the_run(notebook):
    loop = "start = flow.inject()\nfor name in 'ab':\n    start.json(name=name)\n"
    end = "if False:\n    flow.run()"
    book = notebook(HEAD + loop + end)
    book.draw(lambda c: c.set("a", action="obj"), lambda c: c.set("a", action="str"))
    assert body(book) == f'{loop}flow["a"].configure(action="str")\n{end}'
    book.draw(lambda c: c.set("a", action=""))
    assert body(book) == loop + end
    book.draw(lambda c: c.connect("a", "b"))
    assert body(book) == f'{loop}flow.connect(flow["a"], flow["b"])\n{end}'
    book.draw(lambda c: c.set("b", action="obj"), lambda c: c.delete("b"))
    assert body(book) == f'{loop}flow["b"].remove()\n{end}'


def test_a_step_that_is_inserted_into_a_loop_s_wire_has_its_statements_together(notebook):
    loop = "for name in 'a':\n    flow.json(name=name).debug()\nflow['a'].set(action='obj')\n"
    book = notebook(HEAD + loop)
    book.draw(lambda c: c.splice(c.add("delay", "new"), "a", "debug"))
    assert body(book) == loop + (
        'flow.unwire(flow["a"], flow["debug"])\ndelayed_a = flow["a"].delay()\n'
        'flow.connect(delayed_a, flow["debug"])\n'
    )
    book.draw(lambda c: c.delete("new"))
    assert body(book) == loop


@pytest.mark.parametrize("link", ["start >> flow.add('json', name=name)", "start.json(name=name)"])
def test_deleting_an_inserted_step_restores_a_loop_s_code(notebook, link):
    loop = f"start = flow.inject()\nend = flow.debug()\nfor name in 'ab':\n    ({link}) >> end\n"
    book = notebook(HEAD + loop)
    book.draw(lambda c: c.splice(c.add("delay", "first"), "a", "debug"))
    book.draw(lambda c: c.splice(c.add("range", "second"), "first", "debug"))
    book.draw(lambda c: c.delete("first"), lambda c: c.delete("second"))
    assert body(book) == loop


@pytest.mark.parametrize("call", ["start.python(each)", "flow.add(each)", "start >> each"])
def test_a_function_that_a_loop_passes_is_not_overridden_unasked(notebook, call):
    function = "def same(msg):\n    return msg\n"
    book = notebook(f"{HEAD}{function}start = flow.inject()\nfor each in [same]:\n    {call}\n")

    def edit(canvas):
        canvas.set("same", code="def handle(msg):\n    return None\n")

    asked = question(book, edit)
    assert "each" in asked.question
    assert function in book.draw(edit, choices={asked.key: "replace"})
    book.draw(lambda c: c.set("same", code="def handle(msg):\n    return 1\n"))


def test_test_cases_follow_drawn_and_renamed_nodes(notebook):
    book = notebook(f"{HEAD}flow.inject().json().debug()")
    book.draw(
        lambda c: c.splice(c.add("delay", "new"), "inject", "json"),
        lambda c: c.set("debug", name="out"),
    )
    case = {
        "name": "it passes",
        "given": [{"node": "inject", "msg": {"payload": 1}}],
        "stub": {book.canvas().id("new"): [{"payload": '"debug"'}]},
        "expect": [{"node": "debug", "messages": [{"payload": "debug"}]}],
    }
    typed = {"name": "typed", "given": case["given"], "expect": [{"node": "delay", "count": 1}]}
    add_typed = f"add_case(flow, parse_case({typed}))"
    for change in (
        lambda: book.draw(lambda c: c.set("tab", vgd={"tests": [case]})),
        lambda: book.draw(lambda c: c.set("inject", name="start")),
        lambda: book.run("c1", f"from vgd_kernel.model.document.cases import *\n{add_typed}"),
        lambda: book.run("c1"),
        lambda: book.draw(lambda c: c.set("new", name="wait")),
    ):
        change()
        for flow in (book.flow, book.fresh()):
            assert {each.failures for each in flow.test()} == {()}, book.code


def test_a_variable_whose_name_is_taken_gets_its_node_s_type(notebook):
    book = notebook(f'{HEAD}big = flow.filter_rows(name="big").sort_rows()')
    book.draw(lambda c: c.add("debug", after="big"))
    assert "\nbig = big_filter.sort_rows()\nbig_filter.debug()" in book.code


def test_a_node_is_edited_in_the_cell_that_made_it_and_no_other_code_runs(notebook):
    first = f"\n\n%cd -q .\ncalls = []\n{HEAD}a = flow.json(name=calls.append(1) or 'é')"
    book = notebook(first, "  a.\\\n    debug()\n  flow", "%%time\na.delay()")
    book.draw(
        lambda c: c.set("é", action="obj"),
        lambda c: c.set("debug", name="out"),
        lambda c: c.add("debug", after="delay"),
    )
    assert list(book.cells.values()) == [
        first.replace("(name", '(action="obj", name'),
        '  a.\\\n    debug(name="out")\n  flow',
        "%%time\na.delay().debug()",
    ]
    assert book.shell.user_ns["calls"] == [1]
    cell, start, end = book.program.spans()["debug"]
    assert book.cells[cell][start:end] == 'debug(name="out")'


def test_a_changed_cell_refuses_unless_only_its_comments_changed(rides):
    rides.cells["c1"] = commented = RIDES.replace("\nflow = ", "\n\n# mine\nflow = ")
    rides.draw(lambda c: c.set("write-table", path="all.csv"))
    assert rides.cells["c1"] == commented.replace("totals.csv", "all.csv")
    rides.cells["c1"] = RIDES.replace("rides.csv", "other.csv")
    with pytest.raises(EditRefused, match="has changed since it ran") as refused:
        rides.draw(lambda c: c.delete("totals"))
    assert refused.value.cell_id == "c1"
    del rides.cells["c1"]
    with pytest.raises(EditRefused, match="no longer in the notebook"):
        rides.draw(lambda c: c.delete("totals"))


def test_undo_and_redo_restore_the_flow_of_a_known_text(rides):
    texts, flows = [dict(rides.cells)], [essence(rides.flow.entries())]
    for action in (lambda c: c.add("debug", after="totals"), lambda c: c.delete("long rides")):
        rides.draw(action)
        texts.append(dict(rides.cells))
        flows.append(essence(rides.flow.entries()))
    for version in (1, 0, 2, 0):
        rides.cells = dict(texts[version])
        rides.flow.replace(rides.program.restore(rides.cells))
        assert essence(rides.flow.entries()) == flows[version]
    assert rides.program.restore(rides.cells) is None
    assert rides.program.restore({"c1": "other"}) is None
    rides.draw(lambda c: c.delete("totals"))


# IDs


def test_a_new_node_does_not_take_an_existing_id(notebook):
    book = notebook(f"{HEAD}flow.read_table().filter_rows()")
    book.draw(lambda c: c.splice(c.add("filter rows", "new"), "read-table", "filter-rows"))
    assert body(book) == 'flow.read_table().filter_rows(id="filter-rows-2").filter_rows()'
    assert book.program.fresh_ids()[book.canvas().id("new")] == "filter-rows-2"
    assert Flow.load(book.flow.save()).entry("read-table")["wires"] == [["filter-rows-2"]]
    saved = Flow.load("x.flow.json").canonical()
    assert book.flow._with_fresh_ids().canonical() == saved  # so its job counts as up to date


@pytest.mark.parametrize(
    ("use", "call", "used"),
    [
        ("pass", 'name="c"', "pass"),
        ('run.output("a-b")', 'name="c", id="a-b"', 'run.output("a-b")'),
        ("flow.schedule()", 'name="c", id="a-b"', "flow.schedule()"),
        ('run.output("a b")', 'name="c"', 'run.output("c")'),
    ],
)
def test_a_rename_keeps_the_id_only_if_something_uses_it(notebook, use, call, used):
    book = notebook(f'{HEAD}flow.debug(name="a b")', f"if False: {use}")
    book.draw(lambda c: c.set("a b", name="c"))
    assert body(book) == f"flow.debug({call})\n# %%\nif False: {used}"


def test_a_rename_keeps_only_the_ids_that_a_job_has(notebook):
    book = notebook(f"{HEAD}flow.inject()")
    copies, saved = Copies(book.flow, lambda frame: None), book.flow.entries()
    copies.finders["job"] = lambda: [Copy("job", "j", "j", "", saved, saved, print)]
    copies._list()
    book.draw(
        lambda c: c.add("json", "new", after="inject"),
        lambda c: c.set("new", name="b"),
        lambda c: c.set("inject", name="a"),
    )
    assert body(book) == 'flow.inject(name="a", id="inject").json(name="b")'


def test_later_code_finds_a_drawn_node_by_the_id_that_the_code_gives_it(notebook):
    book = notebook(f"{HEAD}flow.inject(1)")
    book.draw(lambda c: c.add("json", after="inject"))
    book.run("c1", 'flow["json"].debug()')
    book.check()
    with book.flow.run() as run:
        run.send("inject")
        run.wait()
        assert run.output("json") == "1"


def test_the_order_of_inputs_is_written_when_a_move_changes_it(notebook):
    source = (
        'a = flow.read_table("a.csv", name="a")\nb = flow.read_table("b.csv", name="b")\n'
        "flow.gather(a, b).report()"
    )
    book = notebook(HEAD + source)
    book.draw(lambda c: c.set("a", y=500))
    assert body(book) == source.replace("(a, b).report()", '(b, a).report(order=["b", "a"])')
    assert book.fresh().entry("report")["order"] == ["b", "a"]
    book.restart()
    assert book.draw(lambda c: c.set("report", x=900)).endswith('order=["b", "a"])')
    book.draw(lambda c: c.set("a", y=500), lambda c: c.set("a", y=0))
    assert body(book) == source


def test_a_new_input_is_gathered_in_the_order_in_which_it_is_read(notebook):
    source = 'table = flow.read_table("a.csv", name="table")\nchart = table.plot()\n'
    book = notebook(f"{HEAD}{source}chart.report()")
    book.draw(lambda c: c.wire("table", "report"))
    assert body(book) == f"{source}flow.gather(table, chart).report()"
    assert in_input_order(["plot", "table"], book.fresh().by_id()) == ["table", "plot"]


def test_a_typed_gather_stays_while_its_inputs_do(notebook):
    source = 'table = flow.read_table("a.csv")\nflow.gather(table.plot(), table).report()'
    book = notebook(HEAD + source)
    assert "gather(table.plot(), table)" in book.draw(lambda c: c.set("report", title="Sales"))


def test_a_written_order_is_no_problem_and_survives_a_node_that_is_typed_above(notebook):
    loop = 'parts = [flow.read_table(f"{m}.csv", name=m) for m in ("jan", "feb")]\n'
    book = notebook(f'{HEAD}{loop}flow.gather(*parts).append_tables(name="all")')
    book.draw(lambda c: c.splice(c.add("filter rows", "new", y=0), "jan", "all"))
    assert 'order=["filter-rows-to-all", "feb"]' in book.code
    book.cells["c0"] = book.code.replace("parts = ", "flow.filter_rows()\nparts = ")
    flow = book.fresh()
    assert flow.entry("jan")["wires"] == [flow.entry("all")["order"][:1]]
    assert "order" not in [problem.field for problem in flow.check()]
    flow["all"].set(order=["filter-rows", "feb"])
    [problem] = [problem for problem in flow.check() if problem.field == "order"]
    assert problem.seen == '"filter-rows" is not an input of this node'


@pytest.mark.parametrize("order", ["", ', order=["b", "a"]'])
@pytest.mark.parametrize(("source", "y"), [("a", 900), ("a", -900), ("b", 900), ("b", -900)])
def test_an_inserted_or_deleted_step_keeps_the_order_of_inputs(notebook, order, source, y):
    reads = 'a = flow.read_table("a.csv", name="a")\nb = flow.read_table("b.csv", name="b")\n'
    book = notebook(f'{HEAD}{reads}flow.gather(a, b).append_tables(name="all"{order})')

    def inputs():
        flow = book.fresh()
        entries = flow.by_id()
        senders = [a for a, _, b in wires_in(entries) if b == "all"]
        return in_input_order(senders, entries, entries["all"].get("order"))

    before = inputs()
    book.draw(lambda c: c.splice(c.add("unique rows", "new", name="new", y=y), source, "all"))
    assert inputs() == ["new" if each == source else each for each in before]
    book.draw(lambda c: c.delete("new"))
    assert inputs() == before


def test_a_step_that_is_typed_at_the_end_of_a_branch_keeps_its_written_place(notebook):
    book = notebook(
        HEAD + "a = flow.python(\"def handle(msg): return {'payload': [{'n': 1}]}\", name=\"a\")\n"
        "b = flow.python(\"def handle(msg): return {'payload': [{'n': 2}]}\", name=\"b\")\n"
        'flow.gather(a, b.sort_rows("n", name="s")).append_tables(order=["b", "a"], name="all")'
    )
    assert "order" not in [problem.field for problem in book.flow.check()]
    with book.fresh().run() as run:
        run.send("a")
        run.send("b")
        run.wait()
        assert list(run.output("all")["n"]) == [2, 1]
    assert 'order=["s", "a"]' in book.draw(lambda c: c.add("debug", after="a"))


def test_a_step_joins_its_chain_although_a_later_call_claims_its_id(notebook):
    source = 'flow.read_table("a.csv").sort_rows("n").unique_rows(id="unique-rows")'
    book = notebook(HEAD + source)
    book.draw(lambda c: c.splice(c.add("unique rows"), "read-table", "sort-rows"))
    assert "place" not in book.code
    assert '.unique_rows(id="unique-rows-2").sort_rows' in "".join(book.code.split())


def test_a_step_goes_into_the_wire_of_a_second_table_and_out_again(notebook):
    source = (
        'prices = flow.read_table("prices.csv", name="prices")\n'
        'flow.read_table("a.csv").join_tables(prices, on="product", name="priced")'
    )
    book = notebook(HEAD + source)

    def insert(canvas):
        canvas.splice(canvas.add("unique rows", "new"), "prices", "priced")
        canvas.set("priced", right=canvas.id("new"))

    def delete(canvas):
        canvas.delete("new")
        canvas.set("priced", right="prices")

    book.draw(insert)
    assert body(book) == source.replace("(prices,", "(prices.unique_rows(),")
    book.draw(delete)
    assert body(book) == source
    step = 'new = prices.unique_rows(name="new")\nflow.read'
    book = notebook(HEAD + source.replace("(prices,", "(new,").replace("\nflow.read", f"\n{step}"))
    book.draw(delete)
    assert body(book) == source


# Other entries


def test_groups_config_nodes_tabs_and_unknown_types_have_readable_code(notebook):
    book = notebook(f"{HEAD}flow.mqtt_in('t')")

    def group(canvas):
        members = [canvas.id("mqtt-in"), canvas.id("odd")]
        fields = {"z": "tab", "name": "In", "style": {"label": True}, "nodes": members}
        canvas.insert({"id": "0123456789abcdef", "type": "group", **fields})
        for id in members:
            canvas.set(id, g="0123456789abcdef")

    book.draw(
        lambda c: c.set("mqtt-in", broker=c.add("mqtt-broker", broker="host")),
        lambda c: c.insert({"id": "fedcba9876543210", "type": "tab", "label": "Two"}),
        lambda c: c.add("inject", z="fedcba9876543210"),
        lambda c: c.add("mystery", "other", level=3),
        lambda c: c.add("json", "odd", after="mqtt-in"),
        group,
        lambda c: c.set("tab", env=[{"name": "LIMIT", "value": "80", "type": "num"}]),
    )
    assert body(book) == textwrap.dedent("""\
        mqtt_broker = flow.mqtt_broker("host")
        flow.mqtt_in('t', broker=mqtt_broker).json()
        flow.place("tab", id="two", label="Two")
        flow.inject(tab="two")
        flow.place("mystery", id="mystery", z="tab", level=3, wires=[[]])
        flow.group(flow["mqtt-in"], flow["json"], name="In")
        flow["tab"].configure(parameters={"LIMIT": 80})""")
    book.draw(lambda c: c.delete("odd"))
    assert 'flow.group(flow["mqtt-in"], name="In")' in book.code


def test_a_config_node_is_changed_in_the_arguments_that_describe_it(notebook):
    book = notebook(f'{HEAD}flow.mqtt_in("t", broker="old").mqtt_out("u", broker="old")')
    assert book.draw(lambda c: c.set("mqtt-broker", broker="new")).count('broker="new"') == 2


@pytest.mark.parametrize(
    ("code", "source"),
    [
        ('if True:\n    rides = rides.delay(name="skip")', "skip"),
        ("if False:\n    rides = rides.delay()", "read-table"),
        ("all = rides\nrides = all.delay() if len([]) else all", "read-table"),
        ('for city in "ab":\n    rides = rides.delay(name=city)', "b"),
    ],
)
def test_edits_after_an_optional_step_keep_its_variable(notebook, code, source):
    book = notebook(f'{HEAD}rides = flow.read_table("a.csv")\n{code}\nrides.write_table("b.csv")')
    before = book.code
    book.draw(lambda c: c.splice(c.add("unique rows"), source, "write-table"))
    assert book.code == before.replace("rides.write", "rides.unique_rows().write")
    book.draw(lambda c: c.delete("write-table"))
    assert book.code.endswith("\nrides.unique_rows()")
    book.cells["c0"] = before.replace("rides.write", "rides.unique_rows().write")
    book.restart()
    assert book.draw(lambda c: c.delete("unique-rows")) == before


def test_a_typed_secret_gets_a_place_of_its_own(notebook):
    book = notebook(f'{HEAD}flow.mqtt_broker("host")\nflow.http_request()')
    store = secret_store(book.flow.registry)
    store.set("mqtt-broker", {"password": "hunter2"})
    book.draw(
        lambda c: c.set("mqtt-broker", vgd={"secrets": ["password"]}),
        lambda c: c.set("http-request", url="http://ada:hunter3@localhost/"),
    )
    store.set("mqtt-broker", {"password": "of another notebook"})
    assert "hunter" not in book.code
    given = {entry["id"]: entry for entry in store.inject(book.fresh().entries())}
    assert given["mqtt-broker"]["credentials"] == {"password": "hunter2"}
    assert given["http-request"]["url"] == "http://ada:hunter3@localhost/"


@pytest.mark.parametrize("copied", ["cell", "notebook", "call"])
def test_a_secret_typed_in_a_copy_leaves_the_original_alone(notebook, monkeypatch, copied):
    def opened(file, code):
        Path(file).touch()
        monkeypatch.setenv("VGD_NOTEBOOK", file)
        book = notebook(code)
        monkeypatch.setattr("IPython.get_ipython", lambda: book.shell)
        monkeypatch.setattr(book.shell, "kernel", object(), raising=False)
        return book

    def enter(book, password):
        entry, values = book.flow.entry("http-request"), {"password": password}
        own = entry.get("vgd", {}) | {"secrets": ["password"]}
        args = {"node": own.get("secretsOf", entry["id"]), "type": "", "values": values}
        questions = CanvasBackend(book.flow, lambda _: None).questions
        if place := asyncio.run(questions.answer("editor.secrets.set", args)):
            own["secretsOf"] = place
        book.draw(lambda c: c.set("http-request", vgd=own))

    def passwords(entries):
        entries = secret_store(original.flow.registry).inject(entries)
        return [each["credentials"]["password"] for each in entries if "credentials" in each]

    original = opened("a.ipynb", f"{HEAD}flow.http_request()")
    enter(original, "first")
    of_job = original.fresh().entries()
    enter(original, "changed")
    assert passwords(of_job) == ["changed"]
    code = {
        "cell": re.sub(r'Flow\("', 'Flow("other ', original.code),
        "notebook": original.code,
        "call": f"{original.code}\n{body(original)}",
    }[copied]
    copy = opened("b.ipynb" if copied == "notebook" else "a.ipynb", code)
    enter(copy, "of the copy")
    assert passwords(of_job) == ["changed"]
    assert passwords(copy.fresh().entries())[0] == "of the copy"


def test_the_code_of_a_node_changes_in_its_def_or_in_triple_quotes(notebook):
    function = "def half(msg):  # mine\n    return {'payload': msg['payload'] / 2}\n"
    book = notebook(function, f"{HEAD}flow.python(half).function()")
    code = book.flow.entry("half")["code"].replace("/ 2", "/ 4")
    book.draw(lambda c: c.set("half", code=code), lambda c: c.set("function", func="a();\nb();"))
    assert book.cells["c0"] == function.replace("/ 2", "/ 4")
    assert '"""a();\nb();"""' in book.code
    assert book.shell.user_ns["half"]({"payload": 8}) == {"payload": 2}


def test_a_cell_of_functions_takes_their_bodies_and_converts_for_other_edits(notebook):
    source = "%%flow flow\ndef mean(xs):  # of a day\n    return sum(xs)\n\n"
    source += "def calm(mean):\n    return mean < 2\n"
    book = notebook(source)
    code = book.flow.entry("calm")["code"].replace("< 2", "> 2")
    assert book.draw(lambda c: c.set("calm", code=code)) == source.replace("<", ">")

    def edit(canvas):
        canvas.add("debug", after="mean")

    book.draw(edit, choices={question(book, edit).key: "convert"})
    assert book.code.startswith('from vgd_kernel import Flow\n\nflow = Flow("flow")\n')


@pytest.mark.parametrize(
    "load", ['flow = Flow.load("x.flow.json")', 'flow.replace(Flow.load("x.flow.json"))']
)
def test_entries_from_a_file_change_in_that_file(notebook, load):
    saved = Flow("x")
    saved.inject().debug()
    Path("x.flow.json").write_text(json.dumps(saved.entries(), indent=1))
    source = f'{HEAD}{load}\nflow["inject"].json()\nif False: flow.schedule()'
    book = notebook(source)

    def edit(canvas):
        canvas.set("debug", name="out")

    book.draw(edit, choices={question(book, edit).key: "change"})
    book.draw(lambda c: c.splice(c.add("delay"), "inject", "debug"))
    assert book.code == source
    assert [entry["type"] for entry in Flow.load("x.flow.json")][1:] == ["inject", "debug", "delay"]
    assert Path("x.flow.json").read_text().startswith('[\n {\n  "id"')
    assert "json(name=" in book.draw(lambda c: c.set("json", name="mine"))


def test_many_pasted_nodes_can_go_into_a_file(notebook):
    book = notebook(f"{HEAD}flow.inject()")

    def paste(canvas):
        last = "inject"
        for _ in range(51):
            last = canvas.add("json", after=last)

    book.draw(paste, choices={question(book, paste).key: "file"})
    assert 'for entry in flow.load("x.flow.json"):\n    flow.insert(entry)' in book.code
    assert len(Flow.load("x.flow.json")) == 51


def test_the_code_of_a_whole_flow_keeps_its_positions_apart():
    flow = Flow("x")
    hot, rest = flow.inject(id="a3f9c5d4e2b17788", at=(7, 8)).switch(
        msg.payload > 1, otherwise=True
    )
    flow.gather(hot.json(), rest).debug()
    code, entries = code_and_entries(flow.entries(), "x", flow.registry)
    assert code == textwrap.dedent("""\
        from vgd_kernel import Flow, msg

        flow = Flow("x")
        routed_messages = flow.inject().switch(msg.payload > 1, otherwise=True)
        converted_messages = routed_messages.json()
        flow.gather(routed_messages[1], converted_messages).debug()
        flow""")
    assert [(e["x"], e["y"]) for e in entries if e["id"] == "inject"] == [(7, 8)]


def test_the_code_of_a_subflow_names_its_inner_nodes():
    port = {"x": 1, "y": 1, "wires": [{"id": "0123456789abcdef"}]}
    entries = [
        {"id": "s", "type": "subflow", "name": "Parse", "in": [port], "out": []},
        {"id": "0123456789abcdef", "type": "json", "z": "s", "x": 1, "y": 1, "wires": [[]]},
        {"id": "t", "type": "tab", "label": "x", "disabled": False, "info": ""},
        {"id": "u", "type": "subflow:s", "z": "t", "x": 1, "y": 1, "wires": []},
    ]
    exec(code_for(entries, "x", Flow().registry), names := {})
    assert names["flow"].entry("parse")["in"][0]["wires"] == [{"id": "json"}]
    assert names["flow"].entry("json")["z"] == "parse"
    assert names["flow"].entry("subflow-parse")["type"] == "subflow:parse"


def test_stored_changes_give_the_same_code_and_name_the_variables_that_they_replace(
    rides, monkeypatch, tmp_path
):
    monkeypatch.setattr(base_flow, "this_notebook", lambda: notebooks.Notebook(tmp_path))
    rides.flow.take_edits()
    with rides.flow.drawing():
        rides.flow.update("long-rides", {"expression": "minutes > 45"})
    with pytest.warns(UserWarning, match="replace min_minutes with fixed values"):
        assert rides.flow.edits.code() == RIDES.replace("min_minutes", "45")
    rides.flow.edits.drop()
    assert not list(tmp_path.glob("*.flow.json"))


def test_data_tools_and_generators_in_the_code_do_not_prevent_edits(notebook):
    source = (
        "import pandas as pd\ntable = pd.DataFrame({'a': [1]})\n"
        "def add(a: int): return a\n"
        "flow.add(table).join_tables(table.head()).debug()\n"
        "for part in (table.head(1), table.head(2)):\n    flow.add(part)\n"
        "flow.agent(tools=[add])\n"
        "flow.select_columns(each for each in 'ab')"
    )
    book = notebook(HEAD + source)
    book.draw(lambda c: c.splice(c.add("sort rows"), "join-tables", "debug"))
    book.draw(lambda c: c.set("agent", name="helper"), lambda c: c.set("select-columns", name="s"))
    source = source.replace(".debug()", ".sort_rows().debug()").replace("])", '], name="helper")')
    assert body(book) == f'{source}\nflow["select-columns"].configure(name="s")'


@pytest.mark.integration
def test_an_agent_with_a_langchain_tool_is_edited_in_its_cell(notebook):
    source = (
        "from langchain_core.tools import tool\n"
        '@tool\ndef add(a: int):\n    "Adds."\n'
        "flow.agent(tools=[add])"
    )
    book = notebook(HEAD + source)
    book.draw(lambda c: c.set("agent", name="helper"))
    assert body(book) == source.replace("])", '], name="helper")')


def test_a_variable_that_a_field_uses_twice_is_not_assigned(notebook):
    book = notebook(f'n = 3\n{HEAD}flow.filter_rows((col("a") > n) & (col("b") > n))')
    asked = question(book, lambda c: c.set("filter-rows", expression="a > 4 and b > 3"))
    assert list(asked.options) == ["replace"]


def test_a_script_has_no_record_and_a_copy_loses_it(rides):
    assert Flow("x")._program is None
    assert pickle.loads(pickle.dumps(rides.program)) is None


def paste(book, node, *, is_cut=False):
    entry = book.flow[node].entry
    if is_cut:
        book.draw(lambda canvas: canvas.delete(node))
    canvas = book.canvas()
    canvas.insert({**entry, "id": "copy", "wires": [[] for _ in entry["wires"]]})
    return book.apply(canvas).notice


@pytest.mark.parametrize("is_cut", [False, True])
@pytest.mark.parametrize(
    "call",
    [
        'filter_rows(col("n") > limit, name="it")',
        'filter_rows(col("shop").is_in(shops), name="it")',
        'add_column(gross=col("n") * (limit + 1), name="it")',
        'write_table(f"top_{limit}.csv", name="it")',
        'python(net, name="it")',
        'debug(name="it")',
    ],
)
def test_a_pasted_node_keeps_the_variables_of_its_original(notebook, call, is_cut):
    inputs = "limit = 20\nshops = ['a']\ndef net(msg):\n    return msg"
    book = notebook(inputs, f"{HEAD}flow.inject().{call}")
    assert not paste(book, "it", is_cut=is_cut)
    assert body(book).splitlines()[-1].startswith(f"flow.{call[:-1]}")


@pytest.mark.parametrize(
    ("code", "lost"),
    [
        ('flow.filter_rows(col("n") > n, name="it")\nn = 5\nflow.debug()', "n"),
        ('flow.select_columns(names, name="it")\nnames.append("b")\nflow.debug()', "names"),
        ('for each in [n]:\n    flow.filter_rows(col("n") > each, name="it")', "col('n') > each"),
        ('flow.filter_rows(col("n") > n, id="it")\nflow.filter_rows(col("n") > 2)', "n"),
    ],
)
def test_a_pasted_node_says_which_variables_it_cannot_follow(notebook, code, lost):
    book = notebook(f"{HEAD}n = 2\nnames = ['a']\n{code}")
    assert f"in place of {lost}," in paste(book, "it")


@pytest.mark.parametrize(
    ("formula", "code"),
    [
        ('a > 3 and b == "x" and c > 2', '(col("a") > n) & (col("b") == kind) & (col("c") > 2)'),
        ('c > 2 and a > 3 and b == "x"', '(col("c") > 2) & (col("a") > n) & (col("b") == kind)'),
    ],
)
def test_an_added_condition_keeps_the_variables_of_the_others(notebook, formula, code):
    old = '(col("a") > n) & (col("b") == kind)'
    book = notebook("n = 3\nkind = 'x'", f"{HEAD}flow.filter_rows({old})")
    book.draw(lambda c: c.set("filter-rows", expression=formula))
    assert book.cells["c1"] == f"{HEAD}flow.filter_rows({code})"


def test_the_name_of_a_new_column_does_not_come_from_its_formula(notebook):
    book = notebook("vat = 1.2", f'{HEAD}flow.add_column(gross=col("n") * vat)')
    assert list(book.program.bindings()["add-column"]) == ["expression"]


def test_a_node_is_used_if_a_cell_reads_its_variable_or_looks_it_up(notebook):
    steps = [f'{id} = flow.select_columns("x", id="{id}")' for id in ("a", "b", "c")]
    book = notebook(HEAD + "\n".join(steps), 'label = a.id\nentry = flow.entry("c")')
    assert book.program.used_nodes(book.cells) == ["a", "c"]


def test_the_question_says_why_a_variable_cannot_be_set(notebook):
    chain = 'flow.filter_rows(col("a") > n).filter_rows(col("b") > twice)'
    book = notebook("n = 3\ntwice = n * 2", HEAD + chain)
    asked = question(book, lambda c: c.set("filter-rows", expression="a > 4"))
    assert "cannot set n, because other code computes" in asked.question


@pytest.mark.parametrize(("typed", "code"), [("3.0", "3"), ("2.50", "2.5"), ("100", "100")])
def test_a_typed_number_is_written_as_a_number(notebook, typed, code):
    book = notebook(f"{HEAD}flow.inject(1).switch(msg.payload > 1)")
    rules = [{"t": "gt", "v": typed, "vt": "num"}]
    book.draw(lambda c: c.set("inject", payload=typed), lambda c: c.set("switch", rules=rules))
    assert body(book) == f"flow.inject({code}).switch(msg.payload > {code})"
