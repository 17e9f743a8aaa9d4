"""Running a cell again leaves the flow that the cells build from top to bottom."""

import random
import sys
from types import SimpleNamespace
from uuid import uuid4

import pytest
from drawing import Hand, end_kernel
from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

from vgd_kernel.model.errors import FlowError

# Imported lazily, `session` would keep the `running_cell` that an earlier test has patched in.
from vgd_kernel.notebook.cells import rerun, session  # noqa: F401
from vgd_kernel.notebook.change_detection import Copies, Copy

pytestmark = pytest.mark.exhaustive

START = 'from vgd_kernel import Flow, col\nflow = Flow("f")\nt = rides = flow.inject(name="rides")'


class Notebook:
    """Cells in IPython, with the requests that a front end sends."""

    def __init__(self, shell, sends):
        self.shell, self.sends, self.cells = shell, sends, {}

    @property
    def flow(self):
        return self.shell.user_ns["flow"]

    def run(self, id, source=None, *, fails=False):
        self.cells[id] = self.cells[id] if source is None else source
        metadata = {"cellId": id} if self.sends != "nothing" else {}
        if self.sends == "cells":
            cells = {"page": "p", "sources": list(self.cells.items()), "layouts": {}}
            metadata["vgd"] = {"session": "s", "writesCells": cells}
        self.shell.parent_header = {
            "header": {"msg_type": "execute_request", "msg_id": uuid4().hex},
            "content": {"code": self.cells[id]},
            "metadata": metadata,
        }
        result = self.shell.run_cell(self.cells[id])
        self.shell.parent_header = None
        assert fails is None or result.success != fails, result.error_in_exec
        return result.success

    def start(self, *sources):
        for id, source in zip("abcdef", (START, *sources), strict=False):
            self.run(id, source)

    def fresh(self):
        names = {}
        exec("\n".join(self.cells.values()), names)
        return names["flow"]

    def is_fresh(self):
        return shape(self.flow) == shape(self.fresh())

    def stale(self):
        return list(self.flow._reruns.stale)


def shape(flow):
    """The entries in order, without positions and with ordinals for IDs."""
    ids = {entry["id"]: number for number, entry in enumerate(flow)}
    return [
        {key: value for key, value in entry.items() if key not in ("id", "x", "y")}
        | {"wires": [[ids[id] for id in port] for port in entry.get("wires", ())]}
        for entry in flow
    ]


@pytest.fixture
def notebook(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / ".ipython"))
    monkeypatch.setitem(sys.modules, "__main__", sys.modules["__main__"])  # IPython replaces it
    shell = InteractiveShell(config=Config(HistoryManager={"enabled": False}))
    shell.kernel, shell.showtraceback = SimpleNamespace(), lambda *args, **kwargs: None
    shell.starting_dir = str(tmp_path)
    monkeypatch.setattr("IPython.get_ipython", lambda: shell)
    yield Notebook(shell, getattr(request, "param", "cells"))
    end_kernel()
    rerun._flows.clear()


both = pytest.mark.parametrize("notebook", ["cells", "id"], indirect=True)


@both
def test_a_cell_replaces_its_nodes_and_later_cells_keep_theirs(notebook, caplog):
    notebook.start(
        'long = rides.delay(20)\nlong.debug(name="x")', "end = long.json()", "flow.svg();"
    )
    ids = list(notebook.flow.by_id())
    notebook.run("b", 'long = rides.delay(60)\nlong.debug(name="x")')
    assert notebook.is_fresh()
    assert list(notebook.flow.by_id()) == ids
    notebook.run("e", "end.debug()")
    assert notebook.is_fresh()
    assert not caplog.text


@pytest.mark.parametrize("notebook", ["nothing"], indirect=True)
def test_without_cell_ids_nothing_is_reverted(notebook):
    notebook.start("rides.debug()")
    notebook.run("b")
    assert notebook.flow["rides"].entry["wires"] == [["debug", "debug-2"]]


@both
@pytest.mark.parametrize(
    "code",
    ['flow["x"].remove()', 'rides.set(topic="new")', "flow.unwire('rides', 'x')", "flow.group(t)"],
)
def test_what_the_new_text_no_longer_does_is_reverted(notebook, code):
    notebook.start('rides.debug(name="x"); rides.debug(name="y")', code)
    notebook.run("c")
    assert notebook.is_fresh()
    notebook.run("c", "1 + 1")
    assert notebook.is_fresh()


@both
def test_a_variable_that_each_cell_advances_starts_where_it_did(notebook):
    notebook.start("t = t.delay(1)", "t = t.json()", "data = [1]", "data = flow.add(data)")
    for id in "bceb":
        notebook.run(id)
    notebook.run("f", "t.debug()")
    assert notebook.is_fresh()


@both
def test_a_failing_cell_is_rolled_back(notebook, caplog):
    notebook.start("t = t.delay(1)", "t = t.json()")
    entries, last = notebook.flow.entries(), notebook.shell.user_ns["t"]
    notebook.run("b", "t = t.debug()\n1 / 0", fails=True)
    assert (notebook.flow.entries(), notebook.shell.user_ns["t"]) == (entries, last)
    assert "as it was before" in caplog.text
    notebook.run("b", "t = t.delay(2)")
    assert notebook.is_fresh()


@both
@pytest.mark.parametrize("code", ["long = rides.json()", "long = rides.delay(1).delay(2)"])
def test_a_cell_whose_node_is_gone_or_no_longer_meant_is_named(notebook, caplog, code):
    notebook.start("long = rides.delay(1)", "long.debug()")
    notebook.run("b", code)
    assert 'Run the cell "long.debug()" again, because the variable long' in caplog.text
    assert "debug" not in str([entry.get("wires") for entry in notebook.flow])
    notebook.run("c")
    assert (notebook.is_fresh(), notebook.stale()) == (True, [])


@both
def test_a_numbered_id_that_a_new_kernel_gives_to_another_node_is_reported(notebook, caplog):
    notebook.start("rides.delay(1)", "rides.delay(2)", 'flow["delay-2"].debug()')
    notebook.run("b", "rides.delay(1).delay(3)")
    assert notebook.stale() == ["d"]
    assert 'In a new kernel, "delay-2"' in caplog.text
    notebook.run("d")
    assert notebook.is_fresh()
    assert not notebook.stale()
    caplog.clear()
    notebook.run("e", 'flow.entry("delay-2");')
    assert 'In a new kernel, "delay-2"' in caplog.text


@pytest.mark.parametrize(
    ("key", "code"),
    [
        ("delay-2", "rides.json()"),
        ("a b", 'rides.delay(1)\nrides.json(name="a b")'),
        ("c", 'rides.delay(1)\nrides.json(name="c")'),
    ],
)
def test_a_key_that_is_gone_or_ambiguous_in_a_new_kernel_is_reported(notebook, key, code):
    named = 'rides.delay(2).range(name="a b").range(name="c")'
    notebook.start("rides.delay(1)", named, f'flow["{key}"].debug()')
    notebook.run("b", code)
    assert notebook.stale() == ["d"]


@pytest.mark.parametrize(("old", "new", "use"), [("15", "30", "n"), ("[1]", "[2]", "n[0]")])
def test_a_changed_parameter_names_the_cell_that_used_it(notebook, caplog, old, new, use):
    notebook.run("p", f"n = {old}")
    notebook.start(f"rides.delay({use})", "n = 5", "rides.delay(n)", "flow.svg();")
    flow, notices = notebook.flow, []
    assert flow.canvas
    flow._backend.post = notices.append
    notebook.run("p")
    assert not notebook.stale(), "the cell ran with this value"
    notebook.run("p", f"n = {new}")
    request = f'Run the cell "rides.delay({use})" again, because the variable n has changed.'
    assert flow._reruns.stale == {"b": request}
    assert request in [frame.get("message") for frame in notices]
    target = [e | {"name": "x"} if e["id"] == "delay" else e for e in flow.entries()]
    with pytest.raises(FlowError, match="variable n has changed"):
        flow._program.plan(target, notebook.cells)
    caplog.clear()
    notebook.run("z", "flow.settle(); flow.settle()")
    assert caplog.text.count(request) == 1
    notebook.run("p", f"n = {old}")
    assert not notebook.stale()
    notebook.run("p", f"n = {new}")
    notebook.run("b")
    notebook.run("f", "n = 7")
    assert (notebook.is_fresh(), notebook.stale()) == (True, [])


def test_a_node_that_is_placed_without_a_position_gets_one(notebook):
    notebook.start('flow.place("subflow:s", id="i", z="tab", wires=[])', "flow.svg();")
    assert {"x", "y"} <= notebook.flow.entry("i").keys()


def test_a_new_flow_names_the_cells_that_have_not_extended_it_yet(notebook, caplog):
    notebook.start("rides.debug()", "flow.settle()")
    for id in "abc":
        notebook.run(id)
    assert not caplog.text
    notebook.run("a")
    notebook.run("c")
    assert 'Run the cell "rides.debug()" again, because the flow was created again' in caplog.text


def test_a_parameter_that_the_canvas_has_set_leaves_no_cell_stale(notebook):
    notebook.run("p", "n = 3")
    notebook.start("rides.sort_rows(limit=n)")
    flow = notebook.flow
    target = [e | {"limit": 4} if e["id"] == "sort-rows" else e for e in flow.entries()]
    plan = flow._program.plan(target, notebook.cells, choices={"variable:sort-rows:n": "assign"})
    flow._program.commit(plan)
    flow.replace(plan.entries)
    notebook.run("p", "n = 4")
    assert not notebook.stale()
    notebook.run("p", "n = 3")
    assert notebook.stale() == ["b"]


def test_a_copy_is_not_updated_until_the_named_cell_has_run(notebook):
    notebook.start("t = t.delay(1)", "t.debug()")
    updates, copies = [], Copies(notebook.flow, lambda frame: None)
    copies.finders["job"] = lambda: [Copy("job", "j", "j", "", [], [], lambda: updates.append(1))]
    notebook.run("b", "t = t.delay(1).json()")
    with pytest.raises(FlowError, match=r'not updated. Run the cell "t.debug\(\)" again'):
        copies._update("job", "j")
    assert not updates
    notebook.run("c")
    copies._update("job", "j")
    assert updates


def test_a_reading_cell_changes_nothing(notebook):
    notebook.start('node = flow["rides"]\nflow.svg();', "rides.debug()")
    changes = []
    notebook.flow.observe(changes.append)
    notebook.run("b")
    assert changes == []


@both
def test_a_cell_may_use_the_nodes_of_one_below(notebook):
    notebook.start("rides.debug()", 'below = rides.json(name="j")')
    for source in ("below.debug()", 'flow["j"].debug()'):
        notebook.run("b", source)
        notebook.run("c")
        assert notebook.flow["j"].entry["wires"] == [["debug"]]


@both
def test_a_running_flow_is_left_alone_until_it_is_run_again(notebook):
    notebook.start('rides.change(payload=1).debug(name="out")')
    with notebook.flow.run() as run:
        notebook.run("b", 'rides.change(payload=2).debug(name="out")')
        assert run.call(0)["payload"] == 1
    assert notebook.flow.call(0)["payload"] == 2


def test_a_deleted_cell_is_reverted_and_an_inserted_one_takes_its_place(notebook, caplog):
    notebook.start("rides.delay(1)", "rides.json()")
    notebook.cells = {"a": START, "pasted": "rides.delay(2)", "c": "rides.json()"}
    notebook.run("pasted")
    assert notebook.is_fresh()
    assert 'deleted cell ("rides.delay(1)") were reverted' in caplog.text


@pytest.mark.parametrize("notebook", ["id"], indirect=True)
def test_stored_canvas_changes_follow_their_nodes(notebook):
    notebook.start("rides.delay(1)", 'rides.debug(name="out")', "flow.svg();")
    hand = Hand(notebook.flow)
    hand.set("delay", name="edited")
    hand.set("out", active=False)
    notebook.run("b", "rides.delay(5)\nrides.delay(1)")
    flow = notebook.flow
    flow.settle()
    assert (flow["edited"].id, flow["out"].entry["active"]) == ("delay-2", False)
    assert flow["rides"].entry["wires"] == [["delay", "delay-2", "out"]]


def test_a_cell_runs_again_after_a_canvas_edit_was_written_into_it(notebook, caplog):
    notebook.start("t = t.delay(1)", "t = t.json()")
    flow, program = notebook.flow, notebook.flow._program
    added = {"id": "f00d", "type": "split", "z": "tab", "x": 0, "y": 0, "wires": [["json"]]}
    target = [e | {"wires": [["f00d"]]} if e["id"] == "delay" else e for e in flow.entries()]
    plan = program.plan([*target, added], notebook.cells)
    program.commit(plan)
    flow.replace(plan.entries)
    notebook.cells |= {id: after for id, (_, after) in plan.cells.items()}
    for id in "cbc":
        notebook.run(id)
        assert flow["f00d"].entry["wires"] == [["json"]]
    assert notebook.is_fresh()
    assert not caplog.text


def test_a_loop_runs_again_after_its_nodes_were_edited_on_the_canvas(notebook, caplog):
    loop = 'for c in "xy":\n    t.delay(1, name=f"only {c}").json(name=f"sum {c}")'
    notebook.start(loop, "flow.svg();")
    flow = notebook.flow
    with flow.drawing():
        flow["only y"].set(info="A note")
    notebook.cells["b"] = flow._program.executions[1].source
    notebook.run("c")
    with flow.drawing():
        flow.unwire("only-x", "sum-x")
        flow["only x"].split(id="f00d") >> flow["sum x"]
    notebook.cells["b"] = flow._program.executions[1].source
    assert "split(" in notebook.cells["b"]
    for id in "cbb":
        notebook.run(id)
        assert notebook.is_fresh()
    assert not caplog.text


def test_nodes_keep_the_positions_that_they_were_given_on_the_canvas(notebook):
    notebook.start("t = t.delay(1)", "t = t.json()", "flow.svg();")
    flow = notebook.flow
    with flow.drawing():
        flow["delay"].move(500, 400)
        flow["json"].move(700, 600)
    notebook.run("b", "t = t.delay(2)")
    assert [(entry["x"], entry["y"]) for entry in flow.entries()[2:]] == [(500, 400), (700, 600)]


def random_cell(rng):
    def statement():
        source, name = rng.choice(["t", "t", "rides", "u", 'flow["p"]']), rng.choice("pq")
        step = rng.choice([f"delay({rng.randint(1, 2)})", "json()", f'split(name="{name}")'])
        return rng.choice(
            [
                f"t = {source}.{step}",
                f"u = {source}.{step}.json()",
                f"for i in range(2):\n    {source}.debug()",
                f'{source}.set(info="{name}")',
                f"{source} >> u",
                f"u = {source}",
                f'flow["{name}"].remove()',
                "len(flow)",
            ]
        )

    return "\n".join(statement() for _ in range(rng.randint(1, 2)))


def is_valid(notebook):
    """Whether the cells work in a new kernel, and no lookup depends on which node has which ID."""
    code = "".join(notebook.cells.values())
    try:
        notebook.fresh()
    except FlowError, NameError:
        return False
    return all(code.count(f'name="{name}"') < 2 for name in "pq")


def check_random_reruns(notebook, seed):
    rng = random.Random(seed)
    notebook.start()
    for step in range(14):
        before, ids = dict(notebook.cells), list(notebook.cells)[1:]
        id = rng.choice(ids) if len(ids) > 2 and rng.random() < 0.75 else f"cell{step}"
        cells = [*(before | {id: random_cell(rng)}).items()]
        if notebook.sends == "cells" and id not in before:
            cells.insert(rng.randint(1, len(cells) - 1), cells.pop())
        if notebook.sends == "cells" and rng.random() < 0.15:
            gone = rng.choice([each for each in ids if each != id] or [""])
            cells = [each for each in cells if each[0] != gone]
        notebook.cells = dict(cells)
        if not is_valid(notebook):
            notebook.cells = before
            continue
        pending = set() if notebook.run(id, fails=None) else {id}
        assert not pending or notebook.stale(), "it fails only if the user is told what to run"
        for cell in notebook.cells:
            if cell in {*pending, *notebook.stale()}:
                notebook.run(cell, fails=None)
        assert (notebook.is_fresh(), notebook.stale()) == (True, []), (
            f"{seed} {before} {cells} {id}"
        )


@both
@pytest.mark.parametrize("seed", range(4))
def test_after_random_edits_the_flow_is_fresh_once_the_named_cells_ran(notebook, seed):
    check_random_reruns(notebook, seed)


@both
@pytest.mark.long
def test_many_more_random_edits(notebook):
    for seed in range(4, 200):
        notebook.cells = {}
        notebook.shell.user_ns.pop("u", None)
        check_random_reruns(notebook, seed)
