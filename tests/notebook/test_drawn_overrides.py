"""Every view of a flow names the stored canvas changes that override its code."""

import json
import logging

import nbformat
import papermill
import pytest
from drawing import Hand

from vgd_kernel import Flow, col
from vgd_kernel.notebook.drawn.record import FLOW_MIME
from vgd_kernel.notebook.output import saved_output

SOURCE = """from vgd_kernel import Flow, col
flow = Flow("rides")
long = flow.read_table("rides.csv").filter_rows(col("minutes") > 20, name="long rides")
long.group_rows("station", revenue=col("fare").sum(), name="totals")
flow"""

CHANGED = "long rides: minutes > 45 (code: minutes > 20)"
ADDED = 'filter rows: added after long rides before totals (rules = col("status") == "completed")'


def build(source=SOURCE):
    def cell():
        names = {}
        exec(source, names)
        return names["flow"]

    return cell


def draw(kernel):
    hand = Hand(kernel.cell(build(), "a", SOURCE))
    rules = [{"column": "status", "test": "==", "value": "completed", "value2": "", "values": []}]
    hand.add(
        "ac7e8b03ce601151", "filter rows", z="tab", x=550, y=60, rules=rules, wires=[["totals"]]
    )
    hand.set("long-rides", expression="minutes > 45", wires=[["ac7e8b03ce601151"]])
    hand.set("totals", x=705)
    kernel.cell(lambda: None, "b")
    return hand


def test_canvas_output_picture_and_text_name_the_overrides(kernel):
    hand = draw(kernel)
    expected = [["long-rides", CHANGED], ["ac7e8b03ce601151", ADDED]]
    assert [each["overrides"] for each in hand.frames if each["kind"] == "kept"][-1] == expected
    output = saved_output(hand.flow)
    assert output[FLOW_MIME]["overrides"] == expected
    assert output["text/plain"].endswith(f"\n  {CHANGED}\n  {ADDED}")
    for picture in (output["image/svg+xml"], hand.flow.svg()):
        assert CHANGED.replace(">", "&gt;") in picture
        assert picture.count('stroke-width="3"') == 2


@pytest.mark.exhaustive
def test_rows_of_settings_read_as_python(kernel):
    def cell():
        flow = Flow("x")
        flow.group_rows("city", n=col("units").sum(), name="totals")
        return flow

    flow = kernel.cell(cell, "a")
    (summary,) = flow.entry("totals")["summaries"]
    Hand(flow).set("totals", summaries=[summary | {"function": "mean"}])
    assert repr(flow).endswith('summaries = n=col("units").mean() (code: n=col("units").sum())')


@pytest.mark.exhaustive
def test_step_settings_from_the_canvas_are_named_and_outlast_a_rerun(kernel):
    def cell():
        flow = Flow("x")
        flow.inject().debug(retries=2, name="end")
        return flow

    Hand(kernel.cell(cell, "a")).set("end", vgd={"wait": True, "retries": 3})
    flow = kernel.cell(cell, "a")
    assert flow.to_python().count('flow.after(inject).debug(retries=3, name="end")') == 1
    assert repr(flow).endswith("end: wait = True (code: not set)\n  end: retries = 3 (code: 2)")


@pytest.mark.exhaustive
def test_a_move_is_an_override_only_if_it_reorders_inputs(kernel):
    def cell():
        flow = Flow("two")
        tables = [flow.read_table(f"{name}.csv", name=name) for name in "ab"]
        flow.gather(*tables).report(name="all")
        return flow

    flow = kernel.cell(cell, "a")
    Hand(flow).set("b", y=500)
    assert repr(flow) == '<Flow "two": 3 nodes>'
    Hand(flow).set("a", y=600)
    assert repr(flow).endswith("all: inputs from top to bottom: b, a (code: a, b)")


def test_overrides_show_no_secret_and_find_the_change_in_a_long_text(kernel):
    def cell():
        flow = Flow("x")
        flow.add("http request", name="get", url="https://me:old-s3cret@example.org/a")
        flow.add("mqtt-broker", id="broker", credentials={"password": "old-s3cret"})
        flow.add("debug", name="out", info="word " * 40 + "before")
        return flow

    hand = Hand(kernel.cell(cell, "a"))
    hand.set("get", url="https://me:new-s3cret@example.org/b", wires=[["out"]])
    hand.set("broker", credentials={"password": "new-s3cret"})
    hand.set("out", info="word " * 40 + "after")
    kernel.cell(lambda: None, "b")
    assert "s3cret" not in json.dumps([saved_output(hand.flow), hand.frames], default=str)
    text = repr(hand.flow)
    for part in (
        "example.org/b (code:",
        "credentials changed",
        "word after (code: …",
        "out (code: nothing)",
    ):
        assert part in text


@pytest.mark.integration
def test_papermill_keeps_the_step_in_the_chain_and_logs_the_overrides(kernel, caplog):
    draw(kernel)
    rows = ["A,50,completed,1", "A,50,canceled,2", "Airport,50,completed,4", "A,30,completed,8"]
    (kernel.folder / "rides.csv").write_text("\n".join(["station,minutes,status,fare", *rows]))
    source = SOURCE.replace("long.group", 'long.filter_rows(col("station") != "Airport").group')
    cells = [
        nbformat.v4.new_code_cell(source, id="a"),
        nbformat.v4.new_code_cell(
            'run = flow.run()\nrun.wait(60)\nprint(run.output("totals").revenue.sum())'
        ),
    ]
    notebook = nbformat.v4.new_notebook(cells=cells, metadata=kernel.document["metadata"])
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "", "language": "python"}
    nbformat.write(notebook, kernel.file)
    with caplog.at_level(logging.WARNING, "papermill"):
        done = papermill.execute_notebook(
            str(kernel.file), None, cwd=kernel.folder, progress_bar=False
        )
    assert [output.text for output in done.cells[1].outputs if "text" in output] == ["1\n"]
    assert caplog.text.count(CHANGED) == 1
