"""Calls that people know from pandas, polars or SQL give those results, or fail."""

import pandas as pd
import pytest
from notebook_driver import Notebook

from vgd_kernel import Flow, col
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

pytestmark = pytest.mark.usefixtures("in_empty_folder")

HEAD = 'from vgd_kernel import Flow, col\nflow = Flow("x")\n'
UNDIRECTED = [
    lambda rows: rows.add_column(place=col("a").rank()),
    lambda rows: rows.filter_rows(col("a").rank("ordinal").over("b") == 1, col("b") > 1),
    lambda rows: rows.window("rank", "a"),
    lambda rows: rows.window(column="a"),
    lambda rows: rows.window("dense rank", col("a") * 2, by="b"),
    lambda rows: rows.window("row number", "a"),
    lambda rows: rows.window("sum", "a").configure(function="rank"),
]


def rebuilt(flow):
    names = {"__name__": "script"}
    exec(flow.to_python("flow"), names)
    return names["flow"]


@pytest.mark.parametrize("build", UNDIRECTED)
def test_a_rank_without_a_direction_is_an_error(build):
    with pytest.raises(NodeArgumentError, match=r"no direction.*descending=False"):
        build(Flow().read_table("a.csv"))


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    "build",
    [
        lambda rows: rows.add_column(place=col("a").rank(descending=True)),
        lambda rows: rows.filter_rows(col("a").rank("dense", descending=False) < 3, "b > 1"),
        lambda rows: rows.filter_rows(col("a").rank(descending=True) < 3, "b > 1"),
        lambda rows: rows.add_column("place", "rank(a, descending: true)"),
        lambda rows: rows.add_column("place", "rank(a)"),
        lambda rows: rows.filter_rows("RANK(a) between 1 and 3"),
        lambda rows: rows.add_column(rank="rank(a)", copy=col("a.rank()")),
        lambda rows: rows.window("rank", "a", descending=True).configure(column="b"),
        lambda rows: rows.window("rank", col("a").desc()),
        lambda rows: rows.window("rank", order="a"),
        lambda rows: rows.window("row number"),
        lambda rows: rows.window("top", "a"),
        lambda rows: rows.window("sum", "a").configure(column="b"),
    ],
)
def test_generated_code_keeps_the_direction(build):
    flow = Flow()
    build(flow.read_table("a.csv"))
    assert rebuilt(flow).entries() == flow.entries()


def test_the_canvas_writes_a_direction(monkeypatch):
    book = Notebook(monkeypatch, f'{HEAD}flow.read_table("a.csv").add_column(b=col("a"))')
    book.draw(lambda canvas: canvas.add("window", "w", after="add-column", column="a"))
    book.draw(lambda canvas: canvas.set("add-column", expression="rank(a)+1"))
    assert 'col("a").rank(descending=True) + 1' in book.code
    assert 'column="a", descending=True' in book.code


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("formula", "result"),
    [("replace(n, 0, 1)", "-11"), ('upper(replace(`s`, "male", "m"))', "FEM")],
)
def test_generated_code_keeps_a_formulas_replacement_of_parts(monkeypatch, formula, result):
    step = Flow().inject([{"n": -10, "s": "female"}]).add_column("x", formula)
    assert list(rebuilt(step.flow)["add-column"].output()["x"]) == [result]
    book = Notebook(
        monkeypatch, f'{HEAD}flow.inject([{{"n": -10, "s": "female"}}]).add_column(x=1)'
    )
    book.draw(lambda canvas: canvas.set("add-column", expression=formula))
    assert list(book.fresh()["add-column"].output()["x"]) == [result]


TIMES = ["2024-01-30 09:00", "2024-01-30 23:30"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("key", [col("at").date(), col.formula("date(at)")])
@pytest.mark.parametrize(
    "cells", [TIMES, pd.to_datetime(TIMES), pd.to_datetime(TIMES).tz_localize("America/Lima")]
)
def test_date_gives_the_day(key, cells, caplog):
    visits = Flow().notebook_variable(pd.DataFrame({"at": cells}))
    days = visits.group_rows(key.alias("day"), visits=col.len()).output()
    assert (list(pd.to_datetime(days["day"])), list(days["visits"])) == (
        [pd.Timestamp("2024-01-30")],
        [2],
    )
    assert not caplog.messages


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("condition", "count"),
    [
        (col("at") > pd.Timestamp("2024-01-30 10:00").to_pydatetime(), 1),
        ("at > timestamp '2024-01-30 10:00'", 1),
        ('datetime(at) > datetime("2024-01-30 10:00")', 1),
        ('at >= date("2024-01-30 10:00")', 2),
    ],
)
def test_only_date_drops_the_time_of_a_constant(condition, count):
    visits = Flow().notebook_variable(pd.DataFrame({"at": pd.to_datetime(TIMES)}))
    assert len(visits.filter_rows(condition).output()) == count
