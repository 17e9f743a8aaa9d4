"""A trace passes through *collect* into its item."""

from pathlib import Path

import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.loops import driver

pytestmark = pytest.mark.usefixtures("in_empty_folder")

PLACES = ["thread", pytest.param("process", marks=pytest.mark.integration)]


def places(sources):
    return sorted(place for rows in sources.values() for place in rows.index)


@pytest.mark.parametrize("run_in", PLACES)
def test_a_trace_leads_to_the_lines_of_the_items_file(run_in):
    Path("a.csv").write_text("city,km\nA,1\nB,5\n")
    Path("b.csv").write_text("city,km\nA,7\nB,0\nA,2\n")
    days = Flow().for_each_file("*.csv", run_in=run_in).read_table().filter_rows(col("km") > 1)
    end = days.group_rows("city", km=col("km").sum()).collect()
    total = end.group_rows(km=col("km").sum())
    total.flow.run(wait=True)
    assert places(end.source_rows(1)) == [("b.csv", 2), ("b.csv", 4)]
    assert places(total.source_rows(0)) == [("a.csv", 3), ("b.csv", 2), ("b.csv", 4)]


@pytest.mark.exhaustive
@pytest.mark.parametrize("run_in", PLACES)
def test_a_trace_leaves_the_loop_for_the_rows_of_a_group_and_a_shared_table(run_in):
    Path("trips.csv").write_text("city,km\nA,1\nB,5\nA,3\nB,2\n")
    Path("zones.csv").write_text("city,zone\nB,x\nA,y\n")
    flow = Flow()
    groups = flow.read_table("trips.csv").for_each("city", run_in=run_in).filter_rows(col("km") > 1)
    end = groups.join_tables(flow.read_table("zones.csv"), on="city").collect()
    flow.run(wait=True)
    assert places(end.source_rows(0)) == [("trips.csv", 4), ("zones.csv", 3)]
    assert places(end.source_rows(2)) == [("trips.csv", 5), ("zones.csv", 2)]


@pytest.mark.exhaustive
def test_a_trace_stops_at_an_item_without_tables_until_that_is_repeated(monkeypatch):
    monkeypatch.setattr(driver, "FIRST_ITEMS", 10)
    Path("trips.csv").write_text("km\n" + "".join(f"{km}\n" for km in range(12)))
    end = Flow().read_table("trips.csv").for_each().add_column(m=col("km") * 2).collect()
    run = end.flow.run(wait=True)
    [note] = end.source_rows(11).notes
    assert "km=11" in note
    assert "repeat_items([11])" in note
    run.repeat_items([11])
    assert places(end.source_rows(11)) == [("trips.csv", 13)]
