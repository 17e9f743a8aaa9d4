"""The charts on a report's page take its column formats on request."""

import json

import pytest
from plotly.graph_objects import Figure
from selectolax.lexbor import LexborHTMLParser

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError

ROWS = [
    {"region": "North", "revenue": 1200.5, "cost": 700, "margin": 0.412},
    {"region": "South", "revenue": 4000, "cost": 1000, "margin": 0.75},
]
FORMATS = {"revenue": {"symbol": "€", "decimals": 0}, "margin": "percent"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def drawn(kind, y, **options):
    chart = Flow().inject(ROWS).dataframe().plot(kind, x="region", y=y)
    page = LexborHTMLParser(chart.report("Sales", formats=FORMATS, **options).output())
    return Figure(json.loads(page.css_first("#figures").text())["figures"][0])


@pytest.mark.exhaustive
def test_an_axis_takes_the_format_of_its_column_only_on_request():
    axis = drawn("bar", "revenue", format_charts=True).layout.yaxis
    assert (axis.tickprefix, axis.tickformat) == ("€", ",.0f")
    axis = drawn("bar", "revenue", format_charts=True, decimal=",").layout.yaxis
    assert (axis.tickprefix, axis.ticksuffix) == ("", " €")
    assert drawn("line", "margin", format_charts=True).layout.yaxis.tickformat == ",.1%"
    assert drawn("line", "margin").layout.yaxis.tickformat is None


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("other", ["cost", "margin"])
def test_an_axis_with_several_formats_takes_none(other):
    figure = drawn("bar", ["revenue", other], format_charts=True)
    assert figure.layout.yaxis.tickformat is None
    assert figure.data[0].yhoverformat == ",.0f"


def test_the_slices_of_a_pie_are_formatted():
    assert drawn("pie", "revenue", format_charts=True).data[0].texttemplate == "€%{value:,.0f}"


@pytest.mark.exhaustive
@pytest.mark.parametrize("options", [{"format_charts": True}, {"workbook": "sales.xlsx"}])
def test_a_format_that_only_a_chart_uses_gives_no_warning(options):
    flow = Flow()
    chart = flow.inject(ROWS).dataframe().plot("bar", x="region", y="revenue")
    chart.report("Sales", formats=FORMATS, **options)
    warnings = [record.text for record in flow.run(wait=True).logs() if record.level == "warn"]
    assert [text.split('"')[1] for text in warnings] == ["margin"]


def test_formatting_charts_needs_formats():
    with pytest.raises(FlowError, match="Add a column format"):
        Flow().inject(ROWS).report("Sales", format_charts=True)
