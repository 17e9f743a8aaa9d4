"""`output` follows the edits since a run, or warns. Any other warning fails these tests."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import RunFailedError

pytestmark = [pytest.mark.filterwarnings("error::UserWarning"), pytest.mark.exhaustive]


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write("sales.csv", 10, 50, 80)
    flow = Flow("sales")
    yield flow
    flow.stop()


def write(name, *numbers):
    pd.DataFrame({"region": "north", "units": numbers}).to_csv(name, index=False)


def units(table):
    return table["units"].tolist()


def counted(msg):
    with open("calls.txt", "a") as file:  # noqa: PTH123 - the node's code has no imports
        file.write("x")
    return msg


def above(source, least):
    return source.filter_rows(col("units") > least)


@pytest.mark.parametrize("wait", [True, False])
def test_an_edit_recomputes_table_steps_and_the_run_keeps_its_value(flow, wait):
    large = above(flow.read_table("sales.csv"), 40)
    last = large.sort_rows("units")
    sink = last.write_table("large.csv")
    run = flow.run(wait=wait)
    assert units(last.output()) == [50, 80]
    for least, expected in [(60, [80]), (0, [10, 50, 80]), (40, [50, 80])]:
        large.configure(col("units") > least)
        assert units(last.output()) == units(large.output()) == units(flow.input(sink)) == expected
        assert units(run.output(last)) == units(pd.read_csv("large.csv")) == [50, 80]


def test_another_path_is_an_edit(flow):
    write("other.csv", 99)
    source = flow.read_table("sales.csv")
    large = above(source >> flow.add("junction"), 40)
    flow.run(wait=True)
    source.configure(path="other.csv")
    assert units(large.output()) == [99]


def test_user_code_is_replayed_before_an_edit_and_gives_a_warning_after_one(flow):
    first = above(flow.read_table("sales.csv"), 0)
    last = above(first.python(counted), 40)
    flow.run(wait=True)
    last.configure(col("units") > 60)
    assert units(last.output()) == [80]
    first.configure(col("units") > 90)
    with pytest.warns(UserWarning, match="was edited") as caught:
        assert units(last.output()) == [50, 80]
    assert [each.filename for each in caught] == [__file__]
    assert Path("calls.txt").read_text() == "x"


def test_an_edit_repeats_no_write_and_no_function(flow):
    large = above(flow.read_table("sales.csv"), 40)
    written, piped = large.write_table("large.csv"), large.pipe(lambda df: df)
    flow.run(wait=True)
    large.configure(col("units") > 60)
    for step in (written, piped):
        with pytest.warns(UserWarning, match="was edited"):
            assert units(step.output()) == [50, 80]
    written.configure(path="other.csv")
    with pytest.warns(UserWarning, match="was edited"):
        written.output()
    assert units(pd.read_csv("large.csv")) == [50, 80]
    assert not Path("other.csv").exists()


def test_appearance_and_later_steps_are_no_edit(flow):
    code = flow.read_table("sales.csv").python(counted)
    large = above(code, 40)
    flow.run(wait=True)
    flow.update(code.id, {"name": "count", "x": 7})
    large.configure(col("units") > 60)
    assert units(code.output()) == [10, 50, 80]


def test_steps_are_recomputed_with_the_parameters_of_the_run(flow, monkeypatch):
    monkeypatch.setenv("site", "sales")
    large = above(flow.read_table("${site}.csv"), 40)
    flow.run(wait=True)
    monkeypatch.setenv("site", "other")
    large.configure(col("units") > 60)
    assert units(large.output()) == [80]


def test_steps_are_recomputed_without_the_pins_that_the_run_ignored(flow, monkeypatch):
    monkeypatch.setattr("vgd_kernel.notebook.pinning.is_unattended", lambda: False)
    source = flow.read_table("sales.csv")
    large = above(source, 40)
    flow.pin(source, pd.DataFrame({"units": [99]}))
    flow.run(wait=True)
    large.configure(col("units") > 60)
    assert units(large.output()) == [80]


def test_a_table_that_code_has_sent_is_not_replaced_by_the_file(flow):
    large = above(flow.read_table("sales.csv"), 40)
    run = flow.run()
    run.wait()
    run.send(large, pd.DataFrame({"units": [45]}))
    large.configure(col("units") > 60)
    with pytest.warns(UserWarning, match="was edited"):
        assert units(large.output()) == [45]


def test_an_edit_that_was_deployed_to_the_run_gives_no_warning(flow):
    start = flow.inject(1)
    code = start.python("return {'payload': 2}")
    run = flow.run()
    code.configure("return {'payload': 3}")
    run.deploy(flow)
    run.send(start)
    assert code.output() == 3


def test_an_edit_that_fails_raises_until_it_is_fixed(flow):
    large = above(flow.read_table("sales.csv"), 40)
    run = flow.run(wait=True)
    large.configure(col("missing") > 60)
    for _ in range(2):
        with pytest.raises(RunFailedError, match="missing"):
            large.output()
    assert units(run.output(large)) == [50, 80]
    large.configure(col("units") > 60)
    assert units(large.output()) == [80]


def test_the_other_output_of_a_recomputed_step_keeps_its_rows(flow):
    write("sales.csv", None, 50, 80)
    rules = [{"test": "not empty", "columns": ["units"]}]
    good, bad = flow.read_table("sales.csv").check_table(rules, action="route")
    large = above(good, 40)
    bad.sort_rows("units")
    flow.run(wait=True)
    large.configure(col("units") > 60)
    assert [units(large.output()), len(bad.output())] == [[80], 1]


@pytest.mark.parametrize(
    "change",
    [lambda: write("sales.csv", 99), lambda: write("sales2.csv", 99), Path("sales.csv").unlink],
    ids=["modified", "added", "removed"],
)
@pytest.mark.parametrize("wait", [True, False])
def test_a_changed_file_gives_the_value_of_the_run_with_a_warning(flow, change, wait):
    write("other.csv", 1)
    large, other = above(flow.read_table("sales*.csv"), 40), flow.read_table("other.csv")
    run = flow.run(wait=wait)
    if not wait:
        run.wait()
    change()
    with pytest.warns(UserWarning, match=r"sales2?\.csv has changed"):
        assert units(large.output()) == [50, 80]
    assert [units(run.output(large)), units(other.output())] == [[50, 80], [1]]


def test_a_changed_file_is_reported_for_each_result_that_still_has_its_old_rows(flow):
    source = flow.read_table("sales.csv")
    edited, unedited = above(source, 40), above(source, 70)
    after_code = above(source.python(counted), 40)
    flow.run(wait=True)
    write("sales.csv", 99)
    for step in (edited, after_code):
        step.configure(col("units") > 60)
    assert units(edited.output()) == [99]
    for step in (unedited, after_code, after_code):
        with pytest.warns(UserWarning, match="has changed"):
            assert units(step.output()) == [80]


def test_a_changed_file_is_reported_without_a_run_too(flow):
    large = above(flow.read_table("sales.csv"), 40)
    large.output()
    write("sales.csv", 99)
    with pytest.warns(UserWarning, match="has changed"):
        assert units(large.output()) == [50, 80]


@pytest.mark.parametrize("wait", [True, False])
def test_a_file_that_the_run_itself_changed_gives_no_warning(flow, wait):
    source = flow.read_table("sales.csv")
    above(source, 40).write_table("sales.csv")
    flow.run(wait=wait)
    assert units(source.output()) == [10, 50, 80]
    assert units(pd.read_csv("sales.csv")) == [50, 80]


@pytest.mark.parametrize(
    "consume",
    [
        lambda rows: rows.write_table("sales.csv"),
        lambda rows: rows.python("import os\nos.rename('sales.csv', 'done.csv')"),
    ],
    ids=["overwritten", "moved"],
)
def test_an_edit_starts_from_the_rows_that_the_run_read_before_it_changed_the_file(flow, consume):
    large = above(flow.read_table("sales.csv"), 40)
    consume(large)
    flow.run(wait=True)
    for least in (0, 5):
        large.configure(col("units") > least)
        assert units(large.output()) == [10, 50, 80]
