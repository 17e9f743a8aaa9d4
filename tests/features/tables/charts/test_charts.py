"""The kinds of plot on tables: summaries, heat maps, maps, panels, many rows, and their code."""

from __future__ import annotations

from typing import Any

import numpy as np
import pandas as pd
import pytest
from plotly import graph_objects

from vgd_kernel.features.tables.charts.figure import Chart, draw
from vgd_kernel.features.tables.nodes.plot import Plot
from vgd_kernel.features.tables.preview import Arrival, FieldError
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.table import Table

SALES = pd.DataFrame({
    "country": ["Peru", "Chile", "Peru", "Peru"], "item": ["tea", "tea", "tea", "jam"],
    "sum, net": [1, 2, 4, 8], "lat": [-9.0, -33, -12, -13], "lon": [-75.0, -70, -77, -72],
})  # fmt: skip
NET = "sum, net"


def figure(table: Any, **fields: Any) -> dict[str, Any]:
    return Plot(**fields).preview([Arrival("", "", {"payload": table})]).figure


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("fields", "trace"),
    [
        (
            {"kind": "bar", "xColumn": "country", "yColumns": NET},
            {"x": ["Peru", "Chile"], "y": [13, 2]},
        ),
        (
            {"kind": "bar", "xColumn": "item", "summary": "count"},
            {"x": ["tea", "jam"], "y": [3, 1]},
        ),
        ({"xColumn": "item", "yColumns": NET, "summary": "max"}, {"y": [4, 8]}),
        ({"kind": "histogram", "yColumns": NET}, {"x": [1, 2, 4, 8]}),
        (
            {"kind": "heatmap", "xColumn": "country", "yColumns": "item", "value": NET},
            {"y": ["tea", "jam"], "z": [[2.5, 2], [8, None]]},
        ),
        ({"kind": "heatmap", "xColumn": "country", "yColumns": "item"}, {"z": [[2, 1], [1, None]]}),
        ({"kind": "heatmap", "yColumns": NET}, {"z": [[1, 2, 4, 8]]}),
        ({"kind": "map"}, {"type": "scattergeo", "lat": [-9, -33, -12, -13]}),
        (
            {"kind": "map", "region": "country", "summary": "sum"},
            {"locations": ["Peru", "Chile"], "z": [13, 2], "locationmode": "country names"},
        ),
        (
            {"kind": "pie", "xColumn": "country", "yColumns": NET},
            {"labels": ["Peru", "Chile"], "values": [13, 2]},
        ),
        ({"kind": "pie", "xColumn": "item", "summary": "count"}, {"values": [3, 1]}),
        ({"kind": "box", "yColumns": NET, "facet": "item"}, {"y": [1, 2, 4], "xaxis": "x"}),
    ],
)
def test_a_chart_is_drawn_and_its_code_draws_that_kind(
    fields: dict[str, Any], trace: dict[str, Any]
) -> None:
    drawn = figure(SALES, **fields)
    assert {key: drawn["data"][0][key] for key in trace} == trace
    kind = graph_objects.Figure(drawn).data[0].type
    code, names = Plot(**fields).to_pandas([Table("table", SALES)], "chart"), {"table": SALES}
    exec("\n".join((*code.imports, *code.lines)), names)
    assert names["chart"].data[0].type.replace("histogram2d", "heatmap") == kind


def test_panels_share_their_scales_and_colours() -> None:
    drawn = figure(
        SALES, kind="scatter", xColumn="lon", yColumns="lat", facet="item", color="country"
    )
    peru = [trace for trace in drawn["data"] if trace["name"] == "Peru"]
    assert [(trace["xaxis"], trace["showlegend"]) for trace in peru] == [("x", True), ("x2", False)]
    assert peru[0]["marker"] == peru[1]["marker"]
    assert drawn["layout"]["yaxis2"]["matches"] == "y"
    assert [label["text"] for label in drawn["layout"]["annotations"]] == ["tea", "jam"]


def test_many_rows_keep_their_peaks_counts_and_quartiles() -> None:
    table = pd.DataFrame({"v": np.random.default_rng(0).normal(size=50_000)})
    table.loc[31_337, "v"] = 99
    line = figure(table)
    assert len(line["data"][0]["y"]) <= 20_002
    assert line["data"][0]["x"][line["data"][0]["y"].index(99)] == 31_337
    assert line["layout"]["title"]["subtitle"]["text"] == "minimums and maximums of 50,000 rows"
    assert sum(figure(table, kind="histogram")["data"][0]["y"]) == 50_000
    box = figure(table, kind="box")["data"][0]["y"]
    assert np.quantile(box, [0.25, 0.5, 1]) == pytest.approx(table.v.quantile([0.25, 0.5, 1]))


@pytest.mark.parametrize(
    ("table", "fields", "field", "text"),
    [
        (SALES, {"facet": "iten"}, "facet", 'Did you mean "item"'),
        (SALES[["item", NET]], {"kind": "map"}, "latitude", "No location columns were detected"),
        (
            SALES,
            {"xColumn": "lat", "yColumns": "item", "summary": "sum"},
            "yColumns",
            "is not numeric",
        ),
        (SALES, {"kind": "pie"}, "xColumn", "names the slices"),
        (SALES, {"kind": "pie", "xColumn": "item"}, "yColumns", "shows one column"),
        (SALES, {"kind": "pie", "xColumn": "item", "yColumns": "lat"}, "yColumns", "negative"),
        (pd.DataFrame({"a": range(30), "b": 1}), {"facet": "a"}, "facet", "30 distinct values"),
    ],
)
def test_what_does_not_suit_is_said_at_its_field(
    table: pd.DataFrame, fields: dict[str, Any], field: str, text: str
) -> None:
    with pytest.raises(FieldError, match=text) as error:
        figure(table, **fields)
    assert error.value.field == field


def test_a_text_among_the_numbers_fails_a_line_and_a_sum() -> None:
    table = pd.DataFrame({"day": ["Mon", "Tue", "Wed"], "sold": [1, "<b>", 3]})
    with pytest.raises(RefusalError, match='"<b>" in row 2'):
        figure(table, xColumn="day", yColumns="sold", summary="sum")
    with pytest.raises(RefusalError, match='"<b>" in row 2'):
        figure(table, xColumn="day", yColumns="sold")


@pytest.mark.parametrize("shape", [list, pd.DataFrame])
@pytest.mark.parametrize("kind", ["bar", "box"])
def test_the_empty_category_is_drawn(shape, kind):
    rows = [{"region": "North", "sum": 1}, {"region": None, "sum": 2}]
    (trace,) = figure(shape(rows), kind=kind, xColumn="region", yColumns="sum")["data"]
    assert (trace["x"], trace["y"]) == (["North", "(empty)"], [1, 2])


DAYS = pd.to_datetime(["2026-03-02", "2026-03-01"])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("table", "fields", "expected"),
    [
        (SALES[["item", NET]], {"kind": "auto"}, ("bar", ["tea", "jam"], [7, 8])),
        (SALES[["item", NET]], {"kind": "bar"}, ("bar", ["tea", "jam"], [7, 8])),
        ([{"city": "Oslo", "n": 5}], {"kind": "auto"}, ("bar", ["Oslo"], [5])),
        (SALES, {"kind": "auto", "xColumn": "item"}, ("bar", ["tea", "jam"], [7, 8])),
        (SALES, {"kind": "auto"}, ("scatter", None, [1, 2, 4, 8])),
        (SALES[["item", NET]], {}, ("scatter", None, [1, 2, 4, 8])),
    ],
)
def test_an_automatic_chart_has_bars_over_text_and_a_line_stays_a_line(table, fields, expected):
    trace = figure(table, **fields)["data"][0]
    assert (trace["type"], trace.get("x"), trace["y"]) == expected


@pytest.mark.parametrize("days", [DAYS, DAYS.strftime("%Y-%m-%d")])
def test_an_automatic_chart_of_dates_is_a_line_in_their_order(days):
    [trace] = figure(pd.DataFrame({"day": days, "n": [2, 1]}), kind="auto")["data"]
    assert (trace["mode"], trace["y"]) == ("lines", [1, 2])
    assert str(trace["x"][0]).startswith("2026-03-01")


@pytest.mark.integration
@pytest.mark.parametrize("ids", [[2**53, 2**53 + 1], ["007", "7"]])
def test_each_id_gets_its_own_bar(ids):
    figure = draw([{"id": id, "v": 1} for id in ids], Chart("bar", "id", ("v",)))
    assert figure["layout"]["xaxis"]["type"] == "category"
    assert figure["data"][0]["x"] == list(map(str, ids))
