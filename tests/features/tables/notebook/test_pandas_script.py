"""`to_python` of a flow of table nodes is plain pandas, and gives what the flow gives."""

import ast
import json
from collections import Counter
from functools import reduce
from operator import rshift
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables import pandas_helpers
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import clone

SALES = [
    {"day": "31.01.2024", "shop": "a", "unit price": "2.5", "qty": 4},
    {"day": "01.02.2024", "shop": "b", "unit price": "n/a", "qty": 1},
    {"day": "02.02.2024", "shop": " a", "unit price": "10", "qty": 3},
    {"day": "02.02.2024", "shop": " a", "unit price": "10", "qty": 3},
    {"day": "03.02.2024", "shop": None, "unit price": "1", "qty": 2},
    {"day": "03.02.2024", "shop": "b", "unit price": "7", "qty": 0},
]
SHOPS = {"code": ["a", "b", None], "city": ["Bonn", "Lyon", "Rome"]}
MORE_THAN_NONE = {"rules": [{"column": "qty", "test": ">", "value": 0}]}


def source(flow, name, table):
    return flow.add("inject", name=name, payload=json.dumps(table), payloadType="json")


def variables(script):
    names = {"__name__": "script"}
    exec(script, names)
    return names


def results(flow, *sources):
    with flow.run() as run:
        for name in sources:
            run.send(name)
        assert run.wait(60)
        return run.values()


def test_all_ten_nodes_give_the_same_in_the_script(capsys):
    flow = Flow("report")
    shops = source(flow, "shops", SHOPS)
    join = flow.add("join tables", right=shops, keys=[{"column": "shop", "other": "code"}])
    shops >> join
    revenue = "if(qty > 3, 0.9, 1) * `unit price` * qty"
    steps = [
        source(flow, "sales", SALES),
        flow.add("dataframe", types="qty: float"),
        flow.add("clean table", rules=[{"action": "trim"}]),
        flow.add("unique rows"),
        flow.add("filter rows", **MORE_THAN_NONE),
        flow.add("dates and texts", column="day", action="read"),
        flow.add("dates and texts", column="day", to="month"),
        flow.add("add column", column="net revenue", mode="expression", expression=revenue),
        join,
        flow.add("select columns", columns=["month", "city", "net revenue"]),
        flow.add("group rows", by=["month", "city"], summaries=[{"column": "net revenue"}]),
        flow.add("pivot table", rows=["city"], column="month", values="net revenue_sum"),
        flow.add("sort rows", name="By city", by=[{"column": "city", "order": "descending"}]),
        flow.add("debug"),
    ]
    reduce(rshift, steps)
    script = flow.to_python()
    assert "vgd" not in script
    (table,) = results(flow, "sales", "shops")
    pd.testing.assert_frame_equal(variables(script)["by_city"], table)
    assert table.set_index("city").loc["Bonn"].to_dict() == {"2024-01-01": 9, "2024-02-01": 30}
    assert "Bonn" in capsys.readouterr().out


def test_it_reads_as_a_person_would_write_it():
    flow = Flow("totals")
    rows = flow.add("filter rows", **MORE_THAN_NONE)
    rows >> flow.add("add column", column="total", left="price", right="qty") >> flow.add("debug")
    rows >> flow.add("group rows", by="city", summaries=[{"column": "qty", "name": "sold"}])
    lines = flow.to_python().splitlines()
    start = lines.index("def totals(df):")
    assert lines[start : lines.index("", start)] == [
        "def totals(df):",
        '    df = df[df["qty"] > 0]',
        '    extended = df.assign(total=float_math(df["price"], "*", df["qty"]))',
        '    df = summarize_groups(df, ["city"], sold=("qty", "sum"))',
        "    return extended, df",
    ]
    assert lines[1:3] == [
        "# Generated without an example table, so pandas defaults apply: strings "
        "sort by code point,",
        "# and integers overflow above 9.2e18. Use to_python(example=table) to match your data.",
    ]


def test_an_example_gives_the_types_of_a_flow_without_a_source():
    flow = Flow("local")
    flow.add("filter rows", rules=[{"column": "zip", "value": "01067"}])
    table = pd.DataFrame({"zip": ["01067", "1067"]})
    assert list(variables(flow.to_python(example=table))["local"](table)["zip"]) == ["01067"]


def test_the_script_that_builds_the_flow_is_there_on_request_and_for_other_nodes():
    flow = Flow("mixed")
    rows = source(flow, "sales", SALES) >> flow.add("filter rows", **MORE_THAN_NONE)
    assert variables(flow.to_python("flow"))["flow"].entries() == flow.entries()
    rows >> flow.add("delay") >> flow.add("sort rows", name="later")
    assert variables(flow.to_python())["flow"].entries() == flow.entries()
    assert flow.to_python("pandas").split("\n")[1].endswith("(no pandas equivalent): delay, later")
    with pytest.raises(FlowError, match="Invalid style 'polars'"):
        flow.to_python("polars")


def test_of_a_report_the_script_has_the_parts_and_says_how_to_get_the_page(capsys):
    flow = Flow("paged")
    rows = source(flow, "sales", SALES) >> flow.add("filter rows", **MORE_THAN_NONE)
    report = rows >> flow.add("report")
    flow.add("inject", payload="## Sales", payloadType="str") >> report
    script = flow.to_python()
    assert script.split("\n")[1].endswith('To generate the page, use to_python("flow").')
    assert "## Sales" not in script
    assert str(variables(script)["sales"]) == capsys.readouterr().out.rstrip("\n")


def test_flows_of_the_older_data_nodes_are_written_as_before():
    flow = Flow("old")
    source(flow, "sales", SALES) >> flow.add("dataframe") >> flow.add("plot")
    assert ".dataframe().plot()" in flow.to_python().replace("\n    ", "")


def test_a_step_that_cannot_work_is_named():
    flow = Flow("wrong")
    source(flow, "sales", SALES) >> flow.add("sort rows", name="top", by=[{"column": "Qty"}])
    with pytest.raises(FlowError, match=r'node "top" \(sort rows\).*Did you mean "qty"'):
        flow.to_python("pandas")
    assert ".sort_rows(" in flow.to_python()


def test_a_table_that_goes_to_two_wires_is_copied_only_when_one_changes_it():
    table = pd.DataFrame({"n": [1, 2]})
    other = clone({"payload": table})["payload"]
    assert np.shares_memory(other["n"].to_numpy(), table["n"].to_numpy())
    other.loc[0, "n"] = 9
    assert list(table["n"]) == [1, 2]


def test_a_report_from_file_to_file_writes_the_same_as_a_script(tmp_path):
    sales, totals = tmp_path / "Sales 2024.csv", tmp_path / "totals.csv"
    rows = "31.01.2024;Köln;1.200,50;2\n01.02.2024;Köln;3,25;1\n02.02.2024;Ulm;9,00;0\n"
    sales.write_text(f"day;city;price;qty\n{rows}", "cp1252")
    flow = Flow("report")
    (
        flow.add("read table", path=str(sales))
        >> flow.add("filter rows", **MORE_THAN_NONE)
        >> flow.add("dates and texts", column="day", action="part", to="year")
        >> flow.add("group rows", by="year, city", summaries=[{"column": "price"}])
        >> flow.add("write table", path=str(totals))
        >> flow.add("debug")
    )
    script = flow.to_python()
    assert "sales_2024 = pd.read_csv(" in script
    assert not totals.exists()
    variables(script)
    written = totals.read_text("utf-8-sig")
    totals.unlink()
    results(flow)
    assert totals.read_text("utf-8-sig") == written
    assert "2024,Köln,1203.75" in written


@pytest.mark.exhaustive
def test_tables_are_appended_in_the_order_of_their_wires_with_their_integers():
    flow = Flow("stack")
    append = flow.add("append tables", name="plain")  # also the name of a function in scripts
    append >> flow.add("debug")
    for name, y in (("a", 300), ("b", 100), ("c", 200)):
        rows = json.dumps([{"n": 2**60 + y}, {"n": None}])
        flow.add("inject", name=name, payload=rows, payloadType="json", x=100, y=y) >> append
    (table,) = results(flow, "a", "b", "c")
    assert list(table["n"].dropna() - 2**60) == [300, 100, 200]
    assert variables(flow.to_python("pandas"))["df_plain"].equals(table)


def test_links_are_followed():
    flow = Flow("linked")
    entrance = flow.add("link in")
    source(flow, "sales", SALES) >> flow.add("link out", links=[entrance.id])
    entrance >> flow.add("filter rows", **MORE_THAN_NONE)
    assert len(variables(flow.to_python())["sales"]) == 5


@pytest.mark.exhaustive
def test_both_outputs_of_a_check_are_exported():
    flow = Flow("checked")
    rules = [{"test": "in range", "columns": ["qty"], "min": 2}]
    valid, bad = source(flow, "sales", SALES).check_table(rules, action="route")
    valid.sort_rows("qty", name="good")
    bad.sort_rows("qty", name="rejected")
    names = variables(flow.to_python())
    assert list(names["good"]["qty"]) == [2, 3, 3, 4]
    assert list(names["rejected"]["qty"]) == [0, 1]


@pytest.mark.parametrize(("theirs", "ours"), [("fillna", "fill_null"), ("nunique", "n_unique")])
def test_a_method_of_pandas_names_the_one_to_use(theirs, ours):
    with pytest.raises(AttributeError, match=rf"Did you mean \.{ours}"):
        getattr(col("a"), theirs)


def test_no_two_helpers_share_a_name_since_a_script_has_one_namespace():
    names = Counter()
    for file in Path(pandas_helpers.__file__).parent.glob("[a-z]*.py"):
        for statement in ast.parse(file.read_text("utf-8")).body:
            match statement:
                case ast.FunctionDef(name) | ast.Assign([ast.Name(name)]):
                    names[name] += 1
    assert [name for name, count in names.items() if count > 1] == ["__all__"]
