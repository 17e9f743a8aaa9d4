"""A value that cannot be read fails the step that needs it, and each remedy works."""

import re
from pathlib import Path

import openpyxl
import pandas as pd
import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow, col, rule
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.file_rows import numbered_by
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.migrations import migrated

COSTS = "site,amount\nA,100\nB,1200 (est)\nC,300\nD,40\nE,n/a\n"
DAYS = "day,n\n01/02/2024,1\n03/01/2024,2\n02/03/2024,3\n12/12/2023,4\n"
TOTAL = col("amount").sum()


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def reading(text, **options):
    Path("in.csv").write_text(text)
    return Flow().read_table("in.csv", **options)


def workbook(*rows, edit=lambda sheet: None, **options):
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    edit(book.active)
    book.save("in.xlsx")
    return Flow().read_table("in.xlsx", **options)


def failure(node):
    with pytest.raises(FlowError) as error:
        node.output()
    return str(error.value)


def total(node):
    return node.group_rows(total=TOTAL).output()["total"].item()


def warnings_of(node):
    with node.flow.run() as run:
        assert run.wait(PATIENCE_S)
        return [line.text for line in run.logs() if line.level == "warn"]


def test_a_sum_names_the_cell_and_the_ways_out():
    text = failure(reading(COSTS).group_rows(total=TOTAL))
    assert 'Column "amount" contains "1200 (est)" in row 3 instead of a number' in text
    assert 'na_values=["1200 (est)"]' in text
    assert 'rule.to_number("amount")' in text


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "step",
    [
        lambda rows: rows.filter_rows(col("amount") > 150),
        lambda rows: rows.add_column(twice=col("amount") * 2),
        lambda rows: rows.add_column(parsed=col("amount").str.strip_chars().number()),
        lambda rows: rows.add_column(x=col.when(col("site") == "A").then(TOTAL).otherwise(0)),
        lambda rows: rows.group_rows("site", most=col("amount").max()),
        lambda rows: rows.group_rows(some=col("amount").filter(col("site") != "A").sum()),
        lambda rows: rows.window("running sum", "amount"),
        lambda rows: rows.add_column(most=col("amount").cum_max()),
        lambda rows: rows.clean_table(rule.fill_mean("amount")),
        lambda rows: rows.plot(kind="bar", x="site", y="amount", summary="sum"),
        lambda rows: rows.sql("SELECT sum(amount) AS total FROM payload"),
        lambda rows: rows.sql("SELECT * FROM payload WHERE amount > 150"),
    ],
)
def test_each_calculation_refuses_stray_text(step):
    assert '"1200 (est)" in row' in failure(step(reading(COSTS)))


@pytest.mark.exhaustive
def test_sorting_grouping_and_equality_need_no_value():
    houses = reading("house\n9\n14a\n100\n14\n")
    assert houses.sort_rows("house").output()["house"].tolist() == ["9", "14", "100", "14a"]
    assert len(houses.group_rows("house", n=col("house").count()).output()) == 4
    assert houses.filter_rows(col("house") == 14).output()["house"].tolist() == ["14"]
    assert len(houses.filter_rows(~col("house").is_in([9, 14])).output()) == 2
    assert warnings_of(houses) == []


@pytest.mark.exhaustive
def test_only_the_rows_that_are_needed_count():
    assert total(reading(COSTS).filter_rows(col("site") != "B")) == 440
    twice = col.when(col("site") != "B").then(col("amount") * 2).otherwise(0)
    assert reading(COSTS).add_column(x=twice).output()["x"].sum() == 880


@pytest.mark.exhaustive
def test_consent_leaves_the_cell_empty_with_at_most_one_warning():
    assert total(reading(COSTS, na_values=["1200 (est)"])) == 440
    for consent in (col("amount").cast(float, strict=False), col("amount").number(strict=False)):
        assert total(reading(COSTS).add_column(amount=consent)) == 440
    for rows in (
        reading(COSTS).clean_table(rule.to_number("amount")),
        reading(COSTS, types={"amount": float}, on_misfit="warn"),
    ):
        assert total(rows) == 440
        assert len(warnings_of(rows)) == 1


def test_a_type_that_is_set_empties_only_markers():
    assert 'on_misfit="warn"' in failure(reading(COSTS, types={"amount": float}))
    assert total(reading(COSTS.replace(" (est)", ""), types={"amount": float})) == 1640


def test_a_stored_reader_gets_the_new_default():
    (entry,) = migrated([{"id": "a", "type": "read table", "onMisfit": "warn"}])
    assert entry["onMisfit"] == "fail"
    assert migrated([{**entry, "onMisfit": "warn"}])[0]["onMisfit"] == "warn"


@pytest.mark.exhaustive
def test_unclear_dates_are_not_compared_as_text():
    for step in (
        reading(DAYS).filter_rows(col("day") >= "2024-02-01"),
        reading(DAYS).filter_rows(col("day") >= "01/02/2024"),
        reading(DAYS).group_rows(latest=col("day").max()),
        reading(DAYS).add_column(month=col("day").dt.month()),
        reading(DAYS).sql("SELECT max(day) FROM payload"),
    ):
        assert 'date_order="dmy"' in failure(step)
    assert len(reading(DAYS).filter_rows(col("day") == "01/02/2024").output()) == 1
    assert (ordered := reading(DAYS).sort_rows("day")).output()["n"].tolist() == [4, 1, 3, 2]
    assert ["month first" in text for text in warnings_of(ordered)] == [True]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("cells", "function", "results"),
    [
        (["100", "1200 (est)", "300"], "sum", [400, 400]),
        (["1.200,50", "offen", "9,50"], "sum", [1210, 1210]),
        (["1.200", "950"], "sum", [951.2, 2150]),
        (["1,200", "1,300", "950"], "max", [1300, 950]),
        (["1.200", "950", "open"], "sum", [951.2, 2150]),
        (["1,200", "950", "n.v.t."], "sum", [2150, 951.2]),
        (["1,200", "950", "7", "- 1"], "sum", [2156, 957.2]),
        (["10 €", "$20", "£5"], "max", [20]),
        (["5%", "10", "20%"], "max", [10]),
        (["5", "#REF!", "7"], "mean", [6, 6]),
        (["7:30", "ill", "8:00"], "sum", [pd.Timedelta("15.5h")] * 2),
        (["01/02/2024", "03/01/2024"], "max", ["2024-02-01", "2024-03-01"]),
        (["01/02/24", "03/01/24"], "max", ["2024-02-01", "2024-03-01", "2003-01-24"]),
        (["01/02/2024", "03/01/2024", "tbd"], "max", ["2024-02-01", "2024-03-01"]),
        (["2024-01-31", "2024-02-30", "2024-01-01"], "max", ["2024-01-31"] * 2),
        (["24/01/15", "24/02/28"], "max", ["2028-02-24", "2024-02-28"]),
        (["31/01/24", "15/02/24", "soon"], "max", ["2024-02-15"]),
        (["Jan 5, 2024", "Feb 1, 2024", "soon"], "max", ["2024-02-01"] * 2),
    ],
)
def test_each_remedy_works_at_the_first_attempt(cells, function, results):
    Path("in.csv").write_text("".join(f"k;{cell}\n" for cell in ["x", *cells]))
    step = installed().get("add column")(mode="expression", expression=f"{function}(x)")

    def read(**fields):
        return ReadTable(path="in.csv", headerRow="1", footerRows="0", **fields).preview([]).table

    with pytest.raises(RefusalError) as error, numbered_by(((0, 2),)):
        step.apply(read())
    actual = []
    for remedy in error.value.remedies:
        rows = read(**remedy.fields) if remedy.upstream else read()
        if remedy.insert:
            rows = installed().get(remedy.insert)(**remedy.fields).apply(rows)[0]
        actual.append(step.apply(rows)[0]["result"].iloc[0])
    assert [str(x)[:10] if isinstance(x, pd.Timestamp) else x for x in actual] == results


@pytest.mark.exhaustive
def test_a_conversion_drops_currencies_only_on_request():
    prices = "item,amount\na,10 €\nb,$20\nc,£5\n"
    assert "mixed_units=True" in failure(reading(prices).clean_table(rule.to_number("amount")))
    assert total(reading(prices).clean_table(rule.to_number("amount", mixed_units=True))) == 35
    assert "mixes currencies" in failure(reading(prices).sql("SELECT sum(amount) FROM payload"))


@pytest.mark.exhaustive
def test_a_workbook_refuses_errors_formulas_without_a_result_and_mixed_currencies():
    def currencies(sheet):
        sheet["B2"].number_format, sheet["B3"].number_format = "0 [$€-407]", "[$£-809]0"

    head = ["item", "amount"]
    for rows, edit, problem, lenient_total in (
        ([["a", 1], ["b", "#REF!"], ["c", 4]], None, '"#REF!" in row 3', 5),
        ([["a", "=1+1"], ["b", "=2+2"]], None, "Open and save", 0),
        ([["a", 10], ["b", 20]], currencies, "mixes currencies", 30),
    ):
        edit = edit or (lambda sheet: None)
        assert problem in failure(workbook(head, *rows, edit=edit).group_rows(total=TOTAL))
        assert total(workbook(head, *rows, edit=edit, on_misfit="warn")) == lenient_total


def freight(**options):
    rows = [["order", "amount", "units"], [1, 10, 2], [None, None, 3], [2, 5, 1]]
    return workbook(
        *rows, edit=lambda sheet: list(map(sheet.merge_cells, ("A2:A3", "B2:B3"))), **options
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "step",
    [
        lambda rows: rows.group_rows("order", total=TOTAL),
        lambda rows: rows.add_column(x=col("amount") * 1.2 + col("units")).group_rows(
            total=col("x").sum()
        ),
        lambda rows: rows.sort_rows("units").add_column(x=col("amount").cum_sum()),
        lambda rows: rows.window("running sum", "amount"),
        lambda rows: rows.plot(kind="bar", x="order", y="amount", summary="sum"),
        lambda rows: rows.sql("SELECT sum(amount) FROM payload"),
        lambda rows: rows.unpivot(["amount", "units"], index="order").group_rows(
            "variable", total=col("value").sum()
        ),
        lambda rows: rows.group_rows(x=col("amount").mean()),
        lambda rows: rows.add_column(x=col("amount").median()),
        lambda rows: rows.add_column(k="a").add_column(x=col("amount").mean().over("k")),
        lambda rows: rows.add_column(k="a").plot(kind="bar", x="k", y="amount", summary="mean"),
    ],
)
def test_a_sum_or_average_of_merged_numbers_fails(step):
    text = failure(step(freight()))
    assert re.search(r'again in row \d. To count each number once, set merged_once=."amount"', text)


@pytest.mark.exhaustive
def test_a_report_with_a_total_of_merged_numbers_is_not_written():
    def run(**options):
        rows = freight(**options)
        sections = rows.flow.gather(rows, rows.select_columns("order"))
        sections.report("R", totals=["amount"]).flow.run(wait=True).stop()

    with pytest.raises(FlowError, match="count again in row 3"):
        run()
    assert not Path("r.report.html").exists()
    run(merged_once=["amount"])
    assert ">15<" in Path("r.report.html").read_text()


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", ["line", "scatter"])
def test_a_chart_leaves_out_no_point(kind):
    assert '"1200 (est)" in row 3' in failure(reading(COSTS).plot(kind, x="site", y="amount"))


@pytest.mark.exhaustive
def test_cells_that_are_emptied_by_consent_are_logged_but_reach_no_report(is_streamed):
    converted = reading(COSTS).clean_table(rule.to_number("amount"))
    typed = reading(COSTS, types={"amount": float}, on_misfit="warn")
    for rows in (converted, typed):
        assert "1200 (est)" in "".join(warnings_of(rows.report("R")))
        assert "1200 (est)" not in Path("r.report.html").read_text()
        assert [type(each) for each in rows.output(message=True)["warnings"]] == [str]


@pytest.mark.exhaustive
@pytest.mark.parametrize("rows", [[["=1", "=2"], ["b", 5]], [["b", 5], ["=1", "=2"]]])
def test_a_row_of_only_uncalculated_formulas_is_not_lost(rows):
    table = workbook(["site", "amount"], ["a", 1], *rows)
    assert len(table.output()) == 3
    assert "Open and save the workbook" in failure(table.group_rows(total=TOTAL))


@pytest.mark.exhaustive
def test_units_from_cell_formats_are_not_added_up():
    def weights(sheet):
        sheet["B2"].number_format, sheet["B3"].number_format = '0 "kg"', '0 "t"'

    rows = ["site", "amount"], ["a", 10], ["b", 2]
    assert '"10 kg"' in failure(workbook(*rows, edit=weights).group_rows(total=TOTAL))
    assert total(workbook(*rows, edit=weights, on_misfit="warn")) == 12


@pytest.mark.exhaustive
def test_the_files_of_one_read_get_one_spelling_of_a_name(is_streamed):
    for at, text in enumerate(["site,n\na,1\n", "site,amount\nb,2\n", "Site,Amount\nc,4\n"]):
        Path(f"{at}.csv").write_text(text)
    rows = Flow().read_table("*.csv", join_columns=True)
    assert (list(rows.output()), total(rows)) == (["site", "n", "amount"], 6)


@pytest.mark.exhaustive
def test_merged_numbers_may_be_keys_or_rates_or_be_counted_once():
    assert total(freight(merged_once=["amount"])) == 15
    assert total(freight(types={"amount": "number"})) == 25
    assert total(freight().unique_rows("order")) == 15
    assert total(freight().add_column(amount=col("amount") * col("units"))) == 55
    means = freight().group_rows("order", x=col("amount").mean())
    assert means.output()["x"].tolist() == [10, 5]
    long = (
        freight()
        .unpivot(["amount", "units"], index="order")
        .filter_rows(col("variable") == "units")
    )
    assert total(long.add_column(amount=col("value"))) == 6
    orders = freight().group_rows("order", n=col("units").sum())
    assert (orders.output()["n"].tolist(), warnings_of(orders)) == ([5, 1], [])


@pytest.mark.integration
@pytest.mark.parametrize("text", [COSTS, DAYS.replace("day", "amount"), "amount;k\n1.200;a\n9;b\n"])
def test_a_streamed_table_is_refused_too(is_streamed, text):
    reading(text).output().to_parquet("in.parquet")
    rows = Flow().read_table("in.parquet")
    for step in (
        rows.group_rows(most=col("amount").max()),
        rows.filter_rows(col("amount") > ("2024-01-01" if "/" in text else 150)),
    ):
        assert 'Column "amount"' in failure(step)


@pytest.mark.exhaustive
def test_versions_that_are_equal_as_numbers_stay_apart():
    rows = reading("release,n\n3.1,1\n3.10,2\n3.2,4\n").group_rows("release", n=col("n").sum())
    assert sorted(rows.output()["release"]) == ["3.1", "3.10", "3.2"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("options", [{}, {"types": {"amount": float}}])
def test_a_script_refuses_tomorrows_cell(options):
    today = COSTS.replace(" (est)", "") if options else COSTS
    node = reading(today, **options).filter_rows(col("site") != "B").group_rows(total=TOTAL)
    exec(script := node.flow.to_python(), {})
    Path("in.csv").write_text(today.replace("300", "open"))
    with pytest.raises(ValueError, match="open"):
        exec(script, {})


@pytest.mark.exhaustive
def test_a_stray_beside_an_unclear_separator_is_named_and_the_reader_is_not_advised():
    rows = reading('site,amount\nA,163\nB,n.v.t.\nC,7\nD,"491,524"\n')
    text = failure(rows.group_rows(total=TOTAL))
    assert '"n.v.t." in row 3' in text
    assert "read table" not in text
    filtered = failure(rows.filter_rows(col("site") != "B").group_rows(total=TOTAL))
    assert 'rule.to_number("amount", decimal=".")' in filtered
    assert "read table" not in filtered


@pytest.mark.exhaustive
@pytest.mark.parametrize("form", ["{}-Dec-2019", "{} DEC 2019 10:30", '"December {}, 2019"'])
def test_dates_with_a_month_name_are_read_beside_a_word(form):
    days = "".join(f"{form.format(day)},{day}\n" for day in (12, 3, 14))
    rows, is_late = reading(f"day,amount\nPending,1\n{days}"), col("day") > "2019-12-05"
    assert 'contains "Pending" in row 2 instead of a date' in failure(rows.filter_rows(is_late))
    known = rows.filter_rows(col("day") != "Pending")
    assert total(known.filter_rows(is_late)) == 26
    assert known.sort_rows("day").output()["amount"].tolist() == [3, 12, 14]


@pytest.mark.integration
@pytest.mark.parametrize("form", ["{1}-{0}-2019", "{0} {1}, 2019"])
def test_dates_with_a_month_name_are_streamed_and_exported_by_value(is_streamed, form):
    days = [form.format(*day) for day in (("December", 1), ("March", 20), ("July", 3))]
    pd.DataFrame({"day": days, "amount": [4, 1, 2]}).to_parquet("in.parquet")
    rows = Flow().read_table("in.parquet")
    assert rows.sort_rows("day").output()["amount"].tolist() == [1, 2, 4]
    assert rows.group_rows("day", n=TOTAL).output()["n"].tolist() == [1, 2, 4]
    assert total(rows.filter_rows(col("day") > "2019-04-01", name="late")) == 6
    exec(rows.flow.to_python("pandas"), names := {})
    assert names["late"]["total"].item() == 6


def test_a_comparison_with_a_date_names_the_numbers_among_the_dates():
    text = "hired,amount\n39690,1\n2019-01-14,2\n38572,4\n11037,8\n"
    is_late = col("hired") > "2015-01-01"
    error = failure(reading(text).filter_rows(is_late))
    assert '"39690" in row 2, "38572" in row 4, "11037" in row 5 instead of dates' in error
    compact = "hired,amount\n20150101,1\n2019-01-14,2\n20150102,4\n20141231,8\n"
    assert total(reading(compact, types={"hired": str}).filter_rows(is_late)) == 6


def test_a_conversion_takes_the_separator_from_the_cells_or_asks_for_it():
    text = "site;amount\nA;733\nB;2.590\nC;.\nD;Fussnote\n"
    error = failure(reading(text, decimal=",").clean_table(rule.to_number("amount")))
    assert '"2.590" in row 3' in error
    assert 'set decimal=","' in error
    for decimal, expected in ((",", 3323), (".", 735.59)):
        assert (
            total(reading(text).clean_table(rule.to_number("amount", decimal=decimal))) == expected
        )
    assert total(reading(f"{text}E;0,5\n").clean_table(rule.to_number("amount"))) == 3323.5


@pytest.mark.integration
def test_a_streamed_or_exported_conversion_checks_the_separator(is_streamed):
    def converted(*cells):
        pd.DataFrame({"amount": cells}).to_parquet("in.parquet")
        return Flow().read_table("in.parquet").clean_table(rule.to_number("amount"))

    assert total(converted("2.590", "0,5")) == 2590.5
    rows = converted("2.500", "0.25")
    assert total(rows) == 2.75
    exec(script := rows.flow.to_python("pandas"), {})
    assert "may mark decimals" in failure(converted("2.590", "733"))
    for cells in (("2.590", "733"), ("2.590", "0,5")):
        converted(*cells)
        with pytest.raises(ValueError, match="decimal separator"):
            exec(script, {})
