"""A text column keeps NA if a later step compares it with that text."""

import asyncio
from pathlib import Path

import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def orders(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("orders.csv").write_text("region,note,units\nEurope,late,3\nNA,NA,4\nAsia,late,NA\n")
    return Flow().read_table("orders.csv")


def message_of(orders):
    orders.debug(name="read")
    with orders.flow.run(wait=True) as run:
        return run.messages("read")[0]


def empty_cells(msg):
    return msg["payload"].isna().sum().tolist()


def python(line):
    return lambda table: table.python(f"t = msg['payload']\n{line}\nreturn msg")


def in_region(table, area):
    return table[table["region"] == area]


def with_rule(type, **rule):
    return lambda table: table >> table.flow.add(type, rules=[rule])


COMPARISONS = {
    "formula": lambda t: t.filter_rows('region != "NA" and is_empty(note)'),
    "list": lambda t: t.add_column("x", 'upper(region) in ("NA", "ASIA")'),
    "mapping": lambda t: t.add_column("x", 'replace_strict(region, {"NA": "US"}, default: "")'),
    "namespace": lambda t: t.filter_rows('str.contains_any(region, ["NA", "Asia"])'),
    "rule": with_rule("filter rows", column="region", test="in", values=["NA"]),
    "replace": with_rule("clean table", action="replace", columns=["region"], value="NA", to="US"),
    "check": with_rule(
        "check table", test="in list", columns=["region"], values=["NA", "Europe", "Asia"]
    ),
    "text": lambda t: t.dates_and_text(column="region", action="replace", find="NA"),
    "derived": lambda t: t.add_column("area", "trim(region)").filter_rows('area = "NA"'),
    "renamed": lambda t: t.select_columns(renames={"region": "area"}).filter_rows('area = "NA"'),
    "sql": lambda t: t.sql("SELECT count(note) FROM payload WHERE REGION IN ('NA')"),
    "sql case": lambda t: t.sql("SELECT CASE region WHEN 'NA' THEN note END FROM payload"),
    "python": python("t[t.region == 'NA'].dropna(subset='note')"),
    "variable": python("codes = ['NA']; t['region'].isin(codes)"),
    "query": python("""t.query("region == 'NA'")"""),
    "function": lambda t: t.dataframe(mode="rows").function("msg.payload.region === 'NA';"),
    "switch": lambda t: (
        t.dataframe(mode="rows")
        >> t.flow.add(
            "switch", property="payload.region", rules=[{"t": "eq", "v": "NA", "vt": "str"}]
        )
    ),
    "argument": lambda t: t.pipe(in_region, area="NA"),
}

OTHER_USES = {
    "result": lambda t: t.add_column("x", 'if(is_empty(region), "NA", note)'),
    "other marker": lambda t: t.filter_rows('region = "NULL"'),
    "sql": lambda t: t.sql("SELECT coalesce(region, 'NA') FROM payload WHERE note IS NULL"),
    "python": python("t.region.fillna('NA')"),
}


@pytest.mark.parametrize("step", COMPARISONS.values(), ids=COMPARISONS)
def test_only_the_compared_column_keeps_the_marker(orders, step):
    step(orders)
    msg = message_of(orders)
    assert (empty_cells(msg), msg.get("warnings")) == ([0, 1, 1], None)


@pytest.mark.parametrize("step", OTHER_USES.values(), ids=OTHER_USES)
def test_other_uses_of_the_text_change_nothing(orders, step):
    step(orders)
    msg = message_of(orders)
    assert (empty_cells(msg), msg.get("warnings")) == ([1, 1, 1], None)


def test_named_markers_are_always_empty(orders):
    orders.configure(na_values=["NA"]).filter_rows(col("region") == "NA")
    assert empty_cells(message_of(orders)) == [1, 1, 1]


def test_a_column_that_code_has_renamed_gets_a_warning(orders):
    python("t['area'] = t.region")(orders).filter_rows(col("area") == "NA")
    (warning,) = message_of(orders)["warnings"]
    assert "na_values" in warning


def test_an_earlier_reading_is_not_reused_for_a_new_comparison(orders):
    assert orders.output()["region"].isna().sum() == 1
    assert orders.filter_rows(col("region") == "NA").output()["units"].tolist() == [4]


def test_an_exported_script_finds_the_same_rows(orders):
    orders.filter_rows(col("region") == "NA").write_table("out.csv")
    exec(orders.flow.to_python("pandas"), {"__name__": "__main__"})
    assert Path("out.csv").read_text().splitlines()[1:] == ["NA,,4"]


def test_the_preview_follows_the_condition_as_it_is_typed(orders):
    flow, entry = orders.flow, orders.filter_rows("true").entry
    previews = TablePreviews(lambda: flow.registry, LastMessages(), dict, list)
    for text, row_count in (("N", 0), ("NA", 1)):
        draft = {**entry, "expression": f'region = "{text}"'}
        answer = asyncio.run(previews.preview(flow.entries(), draft, "1", []))
        assert answer["result"]["rows"] == row_count
