"""A selected step gets its table without a run, and nothing is written, sent or executed."""

from pathlib import Path

import pandas as pd
import pytest
from ports import closed_port
from waiting import wait_until

from vgd_kernel import Flow, col
from vgd_kernel.app import runtime_services
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.loop import engine_loop

pytestmark = pytest.mark.exhaustive


class Page:
    """The requests of a canvas."""

    def __init__(self, flow):
        self.frames = []
        self.backend = CanvasBackend(flow, self.frames.append)
        flow.serve(self.backend)

    def ask(self, question, **args):
        return engine_loop().wait(self.backend.questions.answer(question, args))

    def select(self, node):
        while (answer := self.ask("data.compute", node=node.id))["state"] == "computing":
            pass
        return answer

    def data(self, node):
        return engine_loop().call(self.backend.flow.inspection.shown.node_data, node.id)

    def units(self, node):
        data = self.data(node)
        return data and list(data.outputs[0].last.msg["payload"]["units"])

    def status(self, node):
        states = [frame["nodes"] for frame in self.frames if node.id in frame.get("nodes", ())]
        return states and (states[-1][node.id]["status"] or {}).get("text")


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("in.csv").write_text("town,units\nAsh,1\nElm,2\nOak,3\n")
    flow = Flow("towns")
    yield flow
    flow.stop()


def mark(table):
    with open("ran.txt", "a") as file:  # noqa: PTH123 - the step has no imports
        file.write("x")
    return table


def test_a_selected_step_shows_its_table_and_nothing_else_runs(flow):
    read = flow.read_table("in.csv")
    large = read.filter_rows(col("units") > 1)
    large.write_table("out.csv")
    read.write_table("copy.csv")
    flow.add("inject", once=True) >> flow.add("python", code="open('ran.txt', 'w').close()")
    page = Page(flow)
    assert page.select(large) == {"state": "shown"}
    assert (page.units(read), page.units(large)) == ([1, 2, 3], [2, 3])
    assert page.status(large) == "2 of 3 rows"
    assert [file.name for file in Path().glob("*.*") if file.is_file()] == ["in.csv"]
    assert flow.live is None
    assert not any(frame.get("running") or frame.get("verdict") for frame in page.frames)


class OwnSort(SortRows):
    pass


def overridden(flow):
    flow.registry = flow.registry.copy()
    flow.registry.add(OwnSort, replace=True)
    return flow.read_table("in.csv").sort_rows(by=[{"column": "units"}])


def set_parameter(flow, name, value):
    flow["tab"].set(env=[{"name": name, "type": "str", "value": value}])


def from_parameter(flow):
    set_parameter(flow, "source", f"http://127.0.0.1:{closed_port()}/in.csv")
    return flow.read_table("${source}")


@pytest.mark.parametrize(
    "source",
    [
        lambda flow: flow.read_table(f"http://127.0.0.1:{closed_port()}/in.csv"),
        lambda flow: flow.read_api(f"http://127.0.0.1:{closed_port()}/rows"),
        lambda flow: flow.sql("select 1 as units", file="new.db"),
        lambda flow: flow.read_table("in.csv").pipe(mark),
        lambda flow: flow.read_table("in.csv").python(code="return msg"),
        lambda flow: flow.read_table("in.csv").write_table("out.csv"),
        overridden,
        from_parameter,
    ],
)
def test_a_step_behind_a_write_a_request_or_code_needs_a_run(flow, source):
    step = source(flow).filter_rows(col("units") > 1)
    page = Page(flow)
    answer = page.select(step)
    assert answer["state"] == "needs-run"
    assert "runs only when you ask for it" in answer["reason"]
    assert not flow.inspection.shown.computed
    assert [file.name for file in Path().glob("*.*") if file.is_file()] == ["in.csv"]


def test_running_up_to_a_step_skips_later_writes_and_lets_later_steps_be_computed(flow):
    own = flow.read_table("in.csv").pipe(mark)
    large = own.filter_rows(col("units") > 1)
    large.write_table("out.csv")
    page = Page(flow)
    page.backend.command({"command": "run-part", "node": own.id, "part": "to"})
    flow.live.wait()
    assert page.select(large) == {"state": "shown"}
    assert page.units(large) == [2, 3]
    assert Path("ran.txt").read_text() == "x"
    assert not Path("out.csv").exists()


def test_running_up_to_a_step_that_was_added_after_a_run_repeats_no_write(flow):
    read = flow.read_table("in.csv")
    read.write_table("out.csv")
    page = Page(flow)
    page.backend.command({"command": "run"})
    flow.live.wait()
    Path("out.csv").unlink()
    own = read.pipe(mark)
    page.backend.command({"command": "run-part", "node": own.id, "part": "to"})
    wait_until(lambda: page.data(own) and page.data(own).outputs[0].count, "the step's table")
    flow.live.wait()
    assert not Path("out.csv").exists()


def test_a_pin_stands_in_for_its_node(flow):
    remote = flow.read_table(f"http://127.0.0.1:{closed_port()}/in.csv")
    large = remote.filter_rows(col("units") > 1)
    flow.pin(remote, pd.DataFrame({"units": [1, 7]}))
    page = Page(flow)
    page.select(large)
    assert (page.units(remote), page.units(large)) == ([1, 7], [7])


def test_a_computed_table_can_be_pinned(flow):
    read = flow.read_table("in.csv")
    page = Page(flow)
    page.select(read)
    assert page.ask("peek.pin", node=read.id)


def test_the_results_of_a_run_stay(flow):
    read = flow.read_table("in.csv")
    page = Page(flow)
    run = flow.run(wait=True)
    Path("in.csv").write_text("town,units\nYew,9\n")
    large = read.filter_rows(col("units") > 1)
    page.select(read)
    page.select(large)
    assert page.units(read) == [1, 2, 3]
    assert list(run.output(read)["units"]) == [1, 2, 3]


def test_a_changed_file_is_read_again_and_output_never_returns_the_shown_table(flow):
    large = flow.read_table("in.csv").filter_rows(col("units") > 1)
    page = Page(flow)
    page.select(large)
    Path("in.csv").write_text("town,units\nYew,9\n")
    page.select(large)
    assert page.units(large) == [9]
    Path("in.csv").write_text("town,units\nFir,12\n")
    assert list(large.output()["units"]) == [12]


def test_an_edit_drops_the_tables_that_it_outdates_and_keeps_them_for_the_changes(flow):
    read = flow.read_table("in.csv")
    large = read.filter_rows(col("units") > 1)
    page = Page(flow)
    page.select(large)
    Path("other.csv").write_text("town,units\nElm,2\n")
    flow.update(read.id, {"path": "other.csv"})
    wait_until(lambda: page.status(large) is None, "the count to go")
    assert page.data(large) is None
    page.select(large)
    assert page.units(large) == [2]
    assert page.ask("data.view", node=large.id, kind="changes")["ref"]


def test_a_failure_before_the_step_is_its_reason_until_it_is_corrected(flow):
    large = flow.read_table("late.csv").filter_rows(col("units") > 1)
    page = Page(flow)
    assert "late.csv" in page.select(large)["reason"]
    Path("in.csv").rename("late.csv")
    assert page.select(large) == {"state": "shown"}


def test_a_join_of_files_named_by_parameters_is_computed_with_its_unmatched_rows(flow):
    Path("areas.csv").write_text("town,area\nAsh,north\n")
    set_parameter(flow, "name", "areas")
    joined = flow.read_table("in.csv").join_tables(flow.read_table("${name}.csv"), on="town")
    page = Page(flow)
    assert page.select(joined) == {"state": "shown"}
    assert 2 in page.ask("data.counts", node=joined.id).values()


@pytest.mark.integration
def test_a_large_file_is_streamed_for_the_grid(flow, monkeypatch):
    monkeypatch.setenv("VGD_TABLE_LAZY_ROWS", "1")
    monkeypatch.setattr("vgd_kernel.app.runtime_services", runtime_services.__wrapped__)
    large = flow.read_table("in.csv").filter_rows(col("units") > 1)
    page = Page(flow)
    assert page.select(large) == {"state": "shown"}
    assert not isinstance(page.data(large).outputs[0].last.msg["payload"], pd.DataFrame)
    [message] = page.ask("data.node", node=large.id)["outputs"][0]["messages"]
    assert page.ask("data.table", node=large.id, ref=message["ref"])["rows"] == 2
