"""A sum fails if it is 0 only because a join has left a column from both its tables empty."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col, rule
from vgd_kernel.model.errors import FlowError, RunFailedError

pytestmark = pytest.mark.usefixtures("in_empty_folder")

SOLD = "quarter,shop,sold\n1,east,50\n1,west,60\n2,east,70\n2,west,\n3,east,90\n3,west,100\n"
BUDGET = "quarter,shop,budget\n1,east,75\n1,west,35\n2,east,75\n2,west,75\n"
GAP = col("sold") - col("budget")


def join(how="left", budget=BUDGET, **options):
    Path("sold.csv").write_text(SOLD)
    Path("budget.csv").write_text(budget)
    flow = Flow()
    tables = [flow.read_table("sold.csv"), flow.read_table("budget.csv")]
    first, second = reversed(tables) if how == "right" else tables
    return first.join_tables(second, on=["quarter", "shop"], how=how, **options)


def errors_of(step):
    with step.flow.run() as run:
        assert run.wait(120)
        records = [record for record in run.logs() if record.level in ("warn", "error")]
        assert all((record.node, record.level) == (step.id, "error") for record in records)
        return [record.text for record in records]


def with_gap(joined):
    return joined.add_column(gap=GAP)


def with_regions(table, how):
    regions = pd.DataFrame({"shop": ["west", "east"], "region": ["a", "b"]})
    return table.join_tables(regions, on="shop", how=how)


def by_quarter(table, values=None):
    return table.group_rows("quarter", total=(col("gap") if values is None else values).sum())


REFUSED = {
    "group": lambda x: by_quarter(with_gap(x)),
    "formula": lambda x: by_quarter(x, GAP),
    "formula of sums": lambda x: x.group_rows("quarter", total=GAP.sum() + 1),
    "pivot": lambda x: with_gap(x).pivot_table(rows="quarter", column="shop", values="gap"),
    "over": lambda x: x.add_column(total=GAP.sum().over("quarter")),
    "one step": lambda x: x.add_column(gap=GAP, total=col("gap").sum().over("quarter")),
    "window": lambda x: with_gap(x).window("sum", "gap", by="quarter"),
    "column": lambda x: x.filter_rows(col("quarter") == 3).add_column(total=GAP.sum()),
    "resample": lambda x: (
        with_gap(x)
        .add_column(day=("2024-0" + col("quarter").cast(str) + "-01").str.to_date("%Y-%m-%d"))
        .resample("day", "month", total=col("gap").sum())
    ),
    "chart": lambda x: with_gap(x).plot("bar", x="quarter", y="gap"),
    "steps between": lambda x: by_quarter(
        with_gap(x.sort_rows("shop").filter_rows(col("sold") > 50))
        .select_columns("gap", "quarter", renames={"gap": "rest"})
        .add_column(twice=col("rest") * 2),
        col("twice"),
    ),
    "file between": lambda x: by_quarter(with_gap(x).write_table("gaps.csv")),
    "append between": lambda x: by_quarter(
        x.flow.gather(with_gap(x.sort_rows("shop")), with_gap(x)).append_tables()
    ),
    "lookup between": lambda x: by_quarter(with_regions(with_gap(x), "left")),
    "inner join between": lambda x: by_quarter(with_regions(x.sort_rows("shop"), "inner"), GAP),
}

SILENT = {
    "filled": lambda x: by_quarter(x, GAP.fill_null(0)),
    "filled first": lambda x: by_quarter(with_gap(x.add_column(budget=col("budget").fill_null(0)))),
    "remedy": lambda x: by_quarter(with_gap(x).clean_table(rule.fill("gap", 0))),
    "second table": lambda x: by_quarter(x, col("budget")),
    "formula of the second table": lambda x: by_quarter(x, col("budget") * 2),
    "chosen by the first table": lambda x: by_quarter(x, col("budget").filter(col("sold") > 0)),
    "not chosen": lambda x: by_quarter(x, GAP.filter(col("quarter") == 1)),
    "partly matched": lambda x: x.group_rows("shop", total=GAP.sum()),
    "mean": lambda x: x.group_rows("quarter", mean=GAP.mean()),
    "overwritten": lambda x: by_quarter(with_gap(x).add_column(gap=col("budget"))),
    "empty for another reason": lambda x: (
        with_gap(x)
        .filter_rows(col("quarter") < 3)
        .pivot_table(rows="quarter", column="shop", values="gap")
    ),
}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", REFUSED)
def test_a_sum_that_is_zero_for_want_of_a_match_fails(name):
    (error,) = errors_of(REFUSED[name](join()))

    assert 'only because rows have no match in "join on quarter"' in error


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", SILENT)
def test_other_sums_succeed(name):
    assert errors_of(SILENT[name](join())) == []


@pytest.mark.integration
@pytest.mark.parametrize("is_streamed", [True], indirect=True)
@pytest.mark.parametrize(
    "name", ["group", "formula of sums", "pivot", "over", "steps between", "lookup between"]
)
def test_large_files_fail_too(name, is_streamed):
    (error,) = errors_of(REFUSED[name](join()))

    assert 'only because rows have no match in "join on quarter"' in error


@pytest.mark.integration
@pytest.mark.parametrize("is_streamed", [True], indirect=True)
@pytest.mark.parametrize("name", ["filled", "second table", "empty for another reason"])
def test_large_files_give_no_false_refusal(name, is_streamed):
    assert errors_of(SILENT[name](join())) == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("how", ["left", "right", "outer"])
def test_the_error_names_the_join_and_counts_only_the_groups_without_a_match(how):
    pivot = REFUSED["pivot"](join(how, name="budgets"))

    (error,) = errors_of(pivot)

    assert 'The sum of "gap" is 0 in 2 groups only because rows have no match in "budgets"' in error
    assert 'add clean_table(rule.fill("gap", 0)) before this step' in error


@pytest.mark.exhaustive
def test_a_match_with_an_empty_cell_is_not_blamed_on_the_join():
    budget = "quarter,shop,budget\n1,east,\n1,west,\n2,east,75\n3,east,5\n"

    assert errors_of(by_quarter(join(budget=budget), GAP)) == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "is_streamed", [False, pytest.param(True, marks=pytest.mark.integration)], indirect=True
)
@pytest.mark.parametrize("name", ["group", "over"])
def test_nothing_is_written_from_such_a_sum(name, is_streamed):
    totals = REFUSED[name](join())
    totals.write_table("totals.csv")

    with pytest.raises(RunFailedError, match="only because rows have no match"):
        totals.flow.run(wait=True)

    assert not Path("totals.csv").exists()


@pytest.mark.exhaustive
def test_the_record_of_the_gaps_stays_out_of_files():
    with_gap(join()).write_table("gaps.parquet").flow.run(wait=True).stop()

    assert pd.read_parquet("gaps.parquet").attrs == {}


@pytest.mark.exhaustive
def test_a_step_that_is_added_after_a_run_fails_too():
    gaps = with_gap(join())
    gaps.output()

    with pytest.raises(FlowError, match="only because rows have no match"):
        by_quarter(gaps).output()


@pytest.mark.exhaustive
def test_such_a_sum_is_not_exported_to_pandas():
    with pytest.raises(FlowError, match='only because rows have no match in "budgets"'):
        REFUSED["steps between"](join(name="budgets")).flow.to_python("pandas")

    assert "def " in SILENT["remedy"](join()).flow.to_python("pandas")


def exported(step):
    """Return the script of a day on which every row has a match, and bring back the gaps."""
    Path("budget.csv").write_text(BUDGET + "3,east,1\n3,west,2\n")
    script = step.flow.to_python("pandas").replace(".show()", "")
    exec(script, {"__name__": "__main__"})
    Path("budget.csv").write_text(BUDGET)
    return script


def from_file(table, how):
    Path("regions.csv").write_text("shop,region\nwest,a\neast,b\n")
    return table.join_tables(table.flow.read_table("regions.csv"), on="shop", how=how)


IN_SCRIPTS = REFUSED | {
    "lookup between": lambda x: by_quarter(from_file(with_gap(x.sort_rows("shop")), "left")),
    "inner join between": lambda x: by_quarter(from_file(x.sort_rows("shop"), "inner"), GAP),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("name", "how"), [*((x, "left") for x in IN_SCRIPTS), ("group", "right"), ("group", "outer")]
)
def test_an_exported_script_refuses_such_a_sum_on_a_later_day(name, how):
    script = exported(IN_SCRIPTS[name](join(how)))

    with pytest.raises(ValueError, match="only because rows have no match"):
        exec(script, {"__name__": "__main__"})


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", SILENT)
def test_an_exported_script_computes_the_other_sums(name, capsys):
    script = exported(SILENT[name](join()))

    exec(script, {"__name__": "__main__"})

    assert "lacks_match" not in capsys.readouterr().out
    assert ("lacks_match" in script) == ("expect_matches" in script)
