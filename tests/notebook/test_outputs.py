"""Results belong to the flow: `output` returns them, and runs the steps that are missing."""

import traceback
from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col, msg
from vgd_kernel.model.errors import FlowError, RunFailedError, UnknownNodeError
from vgd_kernel.notebook.canvas_backend import CanvasBackend


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("sales.csv").write_text("region,units\nnorth,10\nsouth,50\nnorth,80\n")
    flow = Flow("sales")
    yield flow
    flow.stop()


def counted(msg):
    with open("calls.txt", "a") as file:  # noqa: PTH123 - the node's code has no imports
        file.write("x")
    return msg


def calls():
    return len(Path("calls.txt").read_text())


def units(table):
    return table["units"].tolist()


def test_output_runs_only_the_steps_that_lead_to_the_node(flow):
    large = flow.read_table("sales.csv").filter_rows(col("units") > 40)
    large.write_table("large.csv")
    assert units(large.output()) == [50, 80]
    assert not Path("large.csv").exists()
    assert flow.live is None


def test_a_step_with_a_side_effect_runs_once_for_all_outputs(flow):
    shared = flow.read_table("sales.csv").python(counted)
    large, small = shared.filter_rows(col("units") > 40), shared.filter_rows(col("units") < 40)
    assert [units(large.output()), units(small.output())] == [[50, 80], [10]]
    assert units(shared.output()) == [10, 50, 80]
    assert units(flow.input(small)) == [10, 50, 80]
    assert calls() == 1


@pytest.mark.exhaustive
def test_a_node_added_after_a_run_continues_from_its_results_and_leaves_it_running(flow):
    shared = flow.read_table("sales.csv").python(counted)
    run = flow.run()
    assert units(shared.filter_rows(col("units") > 60).output()) == [80]
    assert (calls(), flow.live, run.running) == (1, run, True)
    assert units(run.output(shared)) == [10, 50, 80]


@pytest.mark.exhaustive
def test_a_waiting_step_gets_replayed_and_new_branches_as_one_event(flow):
    first = flow.read_table("sales.csv").sql(table="a", file="w.db")
    second = flow.inject([{"units": 1}]).sql(table="b", file="w.db")
    first.output()
    both = flow.after(first, second).python(counted)
    total = both.sql("SELECT (SELECT sum(units) FROM a) + units AS total FROM b", file="w.db")
    assert total.output() == [{"total": 141}]
    assert calls() == 1


@pytest.mark.exhaustive
def test_an_inject_node_is_clicked_once_and_each_output_of_a_switch_is_replayed(flow):
    high, low = flow.inject(3).python(counted).switch(msg.payload > 5, otherwise=True)
    flow.run()
    assert low.output() == 3
    assert low.change(payload=msg.payload * 2).output() == 6
    with pytest.raises(FlowError, match="sent nothing"):
        high.change(payload=0).output()
    assert calls() == 1


@pytest.mark.exhaustive
def test_a_replayed_step_leaves_its_context_values(flow):
    setter = flow.inject(1).python("flow.set('rate', 7)\nreturn msg")
    setter.output()
    assert setter.python("return {'payload': flow.get('rate')}").output() == 7


def test_an_edit_makes_the_later_steps_run_again(flow):
    large = flow.read_table("sales.csv").filter_rows(col("units") > 40)
    last = large.pipe(lambda df: df)
    assert units(last.output()) == [50, 80]
    large.configure(col("units") > 60)
    assert units(last.output()) == [80]


def test_an_edit_does_not_make_a_later_write_run_again(flow):
    large = flow.read_table("sales.csv").filter_rows(col("units") > 40)
    count = large.sql(table="t", file="w.db").sql("SELECT count(*) AS n FROM t", file="w.db")
    assert count.output() == [{"n": 2}]
    large.configure(col("units") > 60)
    with pytest.raises(FlowError, match=r"would have to run again.*flow\.run\(wait=True\)"):
        count.output()
    assert flow.sql("SELECT count(*) AS n FROM t", file="w.db").output() == [{"n": 2}]


def test_a_failed_step_is_named_with_its_own_line_and_is_not_repeated(flow):
    def divide(msg):
        return {"payload": 1 / 0}

    last = flow.read_table("sales.csv").python(counted).python(divide).sort_rows("units")
    for _ in range(2):
        with pytest.raises(RunFailedError, match=r'"divide".*ZeroDivisionError') as raised:
            last.output()
        assert '{"payload": 1 / 0}' in "".join(traceback.format_exception(raised.value))
    assert calls() == 1


@pytest.mark.exhaustive
def test_a_file_that_was_missing_is_read_when_it_exists(flow):
    later = flow.read_table("later.csv").sort_rows("units")
    with pytest.raises(RunFailedError, match=r"later\.csv"):
        later.output()
    Path("later.csv").write_text("units\n2\n1\n")
    assert units(later.output()) == [1, 2]


@pytest.mark.exhaustive
def test_the_input_of_a_sink_is_computed_without_running_it(flow):
    sink = flow.read_table("sales.csv").write_table("copy.csv")
    assert units(flow.input(sink)) == [10, 50, 80]
    assert not Path("copy.csv").exists()


@pytest.mark.exhaustive
def test_a_pin_stands_in_for_the_steps_before_it(flow, monkeypatch):
    monkeypatch.setattr("vgd_kernel.notebook.pinning.is_unattended", lambda: False)
    source = flow.read_table("missing.csv").python(counted)
    flow.pin(source, pd.DataFrame({"units": [3, 2]}))
    assert units(source.sort_rows("units").output()) == [2, 3]


def test_the_nodes_of_a_subflow_take_part(flow):
    inner = {"id": "double", "type": "python", "z": "sub", "wires": [[]], "x": 0, "y": 0}
    flow.place("subflow", id="sub", name="twice", **{
        "in": [{"wires": [{"id": "double"}]}], "out": [{"wires": [{"id": "double", "port": 0}]}],
    })  # fmt: skip
    flow.insert({**inner, "code": "return {'payload': msg['payload'] * 2}"})
    source = flow.inject(4)
    instance = flow.place("subflow:sub", id="use", z=source.entry["z"], x=0, y=0, wires=[[]])
    flow.wire(source.id, instance.id)
    assert instance.change(payload=msg.payload + 1).output() == 9


def test_a_node_behind_a_listener_is_not_started(flow):
    reply = flow.http_in("/hello").change(payload="Hello")
    with pytest.raises(FlowError, match="listens or repeats"):
        reply.output()


@pytest.mark.exhaustive
def test_the_label_on_the_canvas_names_a_node_unless_a_name_does(flow):
    source = flow.read_table("sales.csv")
    ordered = source.sort_rows("units")
    assert flow["sort by units"].id == ordered.id
    assert units(flow.output("sort by units")) == [10, 50, 80]
    assert units(flow.run(wait=True).output("sort by units")) == [10, 50, 80]
    other = source.sort_rows("units")
    with pytest.raises(UnknownNodeError, match="matches 2 nodes"):
        flow["sort by units"]
    other.configure(name="sort by units")
    assert flow["sort by units"].id == other.id


def test_a_node_type_named_output_keeps_its_method(flow):
    @flow.node
    def output(payload):
        return payload + 1

    assert flow.output(flow.inject(1).output()) == 2


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("wait", [False, True])
@pytest.mark.parametrize("command", ["run", "update"])
def test_a_run_variable_shows_what_the_canvas_has_run(flow, command, wait):
    large = flow.read_table("sales.csv").filter_rows(col("units") > 40, name="large")
    run = flow.run(wait=wait)
    assert units(run.output("large")) == [50, 80]
    flow.serve(backend := CanvasBackend(flow, lambda frame: None))
    large.configure(col("units") > 60)
    backend.command({"command": command})
    assert units(run.output("large")) == units(large.output()) == [80]


@pytest.mark.exhaustive
def test_a_run_variable_drives_and_stops_the_run_of_the_canvas(flow):
    flow.inject(1, name="start").debug()
    flow.serve(backend := CanvasBackend(flow, lambda frame: None))
    run = flow.run()
    for _ in range(2):
        backend.command({"command": "run"})
    run.send("start")
    run.wait()
    assert run.values() == [1]
    run.stop()
    assert flow.live is None


@pytest.mark.exhaustive
def test_the_canvas_shows_the_results_that_output_has_computed(flow):
    frames = []
    large = flow.read_table("sales.csv").filter_rows(col("units") > 40)
    flow.serve(CanvasBackend(flow, frames.append))
    large.output()
    assert flow.output(large, timeout_s=0) is not None
    assert [frame["nodes"][large.id]["sent"] for frame in frames if "nodes" in frame] == [[1]]


@pytest.mark.exhaustive
def test_table_steps_do_not_wait_for_the_startup_delay(tmp_path, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.tables.steps.sources.START_DELAY_S", 3600)
    (tmp_path / "units.csv").write_text("units\n1\n2\n")
    step = Flow().read_table(str(tmp_path / "units.csv")).filter_rows("units > 1")
    assert step.output(timeout_s=60).units.tolist() == [2]
