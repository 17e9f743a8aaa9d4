"""The automatic chart has the group key on its X axis, in a run, a preview and a script."""

import asyncio
from pathlib import Path

import pytest
from plotly.graph_objects import Figure

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model import installed

VISITS = "year,site,visits\n2023,b,1700\n2022,a,900\n2022,b,400\n2024,a,2600\n"
YEARS = [2022, 2023, 2024]


@pytest.fixture
def visits(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("visits.csv").write_text(VISITS)
    Path("goals.csv").write_text("year,goal\n2022,1\n2023,2\n2024,3\n")
    flow = Flow("visits")
    return flow, flow.read_table("visits.csv")


def by_year(table):
    return table.group_rows("year", visits=col("visits").sum())


def series(figure):
    return {trace.name or "visits": list(trace.x) for trace in Figure(figure).data}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("steps", "names"),
    [
        (lambda flow, table: by_year(table), ["visits"]),
        (lambda flow, table: table.pivot_table(rows="year", column="site", values="visits"), "ab"),
        (
            lambda flow, table: (
                by_year(table)
                .sort_rows("visits", descending=True)
                .select_columns(renames={"year": "when"})
            ),
            ["visits"],
        ),
        (
            lambda flow, table: by_year(table).join_tables(flow.read_table("goals.csv"), on="year"),
            ["visits", "goal"],
        ),
    ],
    ids=["group", "pivot", "sorted and renamed", "joined"],
)
def test_a_numeric_key_is_the_x_axis(visits, steps, names):
    flow, table = visits
    chart = steps(flow, table).plot("auto")
    expected = dict.fromkeys(names, YEARS)
    flow.run(wait=True)
    assert series(chart.output()) == expected
    assert chart.output()["layout"]["xaxis"]["dtick"] == 1

    previews = TablePreviews(installed, LastMessages(), dict, list)
    answer = asyncio.run(previews.preview(flow.entries(), flow.entry(chart.id)))
    assert series(answer["figures"][0]) == expected

    script = {}
    exec(flow.to_python("pandas").replace(".show()", ""), script)
    [exported] = [value for value in script.values() if isinstance(value, Figure)]
    assert series(exported) == expected


@pytest.mark.exhaustive
def test_a_key_that_y_names_or_one_of_several_is_no_axis(visits):
    flow, table = visits
    named = by_year(table).plot("auto", y=["year", "visits"])
    several = table.group_rows(["year", "visits"]).plot("auto")
    ungrouped = table.select_columns(["year", "visits"]).plot("auto")
    flow.run(wait=True)
    for chart in (named, several, ungrouped):
        assert all("x" not in trace for trace in chart.output()["data"])


def test_a_pie_takes_its_labels_from_the_key(visits):
    chart = by_year(visits[1]).plot("pie")
    [trace] = chart.output()["data"]
    assert (trace["labels"], trace["values"]) == (["2022", "2023", "2024"], [1300, 1700, 2600])
