"""Different values stay different, or a warning names their column."""

from decimal import Decimal

import pandas as pd
import pyarrow as pa
import pytest
from table_chains import query_of, run

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.formats import partition_writing, write_losses, writing
from vgd_kernel.features.tables.formats.script_writing import for_csv, for_excel, json_text
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.append_tables import AppendTables
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_objects, from_arrow, to_arrow
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.toolkit.convert.python_script import python_script

LONG, BIG = "1.000000000000000001", 2**53 + 1
TABLE = from_arrow(
    pa.table(
        {
            "w": pa.array([Decimal(LONG), Decimal(1), Decimal(0), None], pa.decimal128(38, 18)),
            "price": pa.array([Decimal("1.10"), None, None, None], pa.decimal128(38, 2)),
            "big": [BIG, BIG - 1, None, 1],
            "small": [1, 2, None, 3],
            "void": pa.nulls(4),
            "code": ["007", "7", None, "8"],
            "count": ["1", "2", None, "3"],
            "ids": [[BIG, None], [], None, [1]],
            "tags": [["a, b", "é"], [], None, ["c"]],
            "point": [{"v": [0.123456789012]}, None, None, None],
        }
    )
)


def cells(column):
    return [None if pd.isna(cell) else cell for cell in column.tolist()]


def formula(expression):
    frame, warnings = AddColumn(column="x", mode="expression", expression=expression).apply(TABLE)
    return cells(frame["x"]), warnings


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("w", [LONG, "1." + "0" * 18, "0." + "0" * 18, None]),
        ("ids", [f"[{BIG}, null]", "[]", None, "[1]"]),
        ("tags", ['["a, b", "é"]', "[]", None, '["c"]']),
        ("point", ['{"v": [0.123456789012]}', None, None, None]),
    ],
)
def test_a_cell_has_one_text(name, expected):
    assert formula(f"text({name})") == (expected, [])
    assert cells(for_csv(TABLE)[name]) == expected
    assert name == "w" or for_excel(as_objects(TABLE)[name]) == expected


def test_decimals_have_no_exponent():
    assert formula("text(w * 1)")[0][2] == "0." + "0" * 18
    assert "E-" not in json_text(TABLE)


@pytest.mark.parametrize("table", [TABLE, as_objects(TABLE)], ids=["arrow", "objects"])
def test_a_list_is_split_into_its_elements(table):
    for name, expected in (
        ("ids", [BIG, None, None, None, 1]),
        ("tags", ["a, b", "é", None, None, "c"]),
    ):
        frame, _ = DatesAndTexts(column=name, action="rows", separator=",").apply(table)
        assert cells(frame[name]) == expected
        assert cells(frame["small"]) == [1, 1, 2, None, 3]


def test_exported_scripts_have_the_functions_that_they_call(tmp_path):
    step = DatesAndTexts(column="ids", action="rows")
    split = step.to_pandas([Table("t", TABLE)], "t")
    save = writing.pandas_code("t", None, str(tmp_path / "t.csv"), writing.Style())
    lines = ["from __future__ import annotations", *split.imports, *save.imports]
    exec("\n".join([*lines, *split.lines, *save.lines]), {"t": TABLE})
    assert pd.read_csv(tmp_path / "t.csv")["tags"][0] == '["a, b", "é"]'


def test_a_number_in_a_formula_keeps_its_digits():
    for condition in (f"w = {LONG}", f"w = '{LONG}'", f"w in ({LONG}, 5)", f"-w <= -{LONG}"):
        assert formula(condition) == ([True, False, False, False], []), condition
    for condition in (f"w == {LONG}", col("w") == Decimal(LONG)):
        flow = Flow("digits")
        flow.inject().filter_rows(condition)
        script = python_script(flow)
        assert f'{LONG}"' in script, script


def test_an_empty_column_does_not_round_integers():
    for expression in ("coalesce(void, big)", "if(true, big, void)", "max(big, void)"):
        assert formula(expression) == ([BIG, BIG - 1, None, 1], []), expression


def test_mixing_types_warns_if_it_changes_values():
    for name, expression in (
        ("code", "coalesce(code, 0)"),
        ("code", "if(small = 1, code, small)"),
    ):
        (warning,) = formula(expression)[1]
        assert f'Column "{name}"' in warning
    for expression in ("coalesce(count, 0)", "coalesce(small, 0.5)", "coalesce(big, 0)"):
        assert not formula(expression)[1]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("action", ["mean", "median", "interpolate"])
def test_filling_warns_if_it_rounds_filled_cells(action):
    rule = {"action": action, "columns": ["w", "price", "big", "small"]}
    _, warnings = CleanTable(rules=[rule]).apply(TABLE)
    assert [warning.split('"')[1] for warning in warnings] == ["w", "big"]
    assert all("rounded" in warning for warning in warnings)


def test_excel_warns_of_rounded_decimals():
    (warning,) = write_losses.losses(TABLE[["w", "price", "small"]], "excel")
    assert 'Column "w" was rounded' in warning


def test_partitions_keep_nanoseconds_and_plain_decimals():
    table = TABLE[["w", "big"]].iloc[[2, 2]].assign(at=pd.to_datetime([1, 2]), on=True)
    folders = partition_writing._partitions([table], ("at", "w", "on"), [])
    assert [folder.as_posix() for folder, _ in folders] == [
        f"at=1970-01-01%2000%3A00%3A00.00000000{n}/w=0.{'0' * 18}/on=true" for n in (1, 2)
    ]


def test_times_after_dates_are_written_with_their_hours():
    day, noon = pd.Timestamp("2024-01-01"), pd.Timestamp("2024-01-01 12:00")
    days, times = (from_arrow(pa.table({"at": [cell]})) for cell in (day.date(), noon))
    for step in (AppendTables(), JoinTables(on="at", how="outer")):
        table, _ = step.apply(days, times)
        assert to_arrow(table)["at"].to_pylist() == [day, noon]


@pytest.mark.integration
def test_a_query_does_not_round_integers_that_need_no_filling():
    step = AddColumn(column="x", mode="expression", expression="coalesce(v, z)")
    large, small = (from_arrow(pa.table({"v": v, "z": [None, 0.5]})) for v in ([BIG, 1], [2, None]))
    assert cells(lowering.collect(query_of(small, [(step, [])]), run).frame["x"]) == [2, 0.5]
    with pytest.raises(lowering.NotLowered, match="more digits than a float"):
        lowering.collect(query_of(large, [(step, [])]), run)
    assert cells(step.apply(large)[0]["x"]) == [BIG, 1]


def test_the_text_of_a_value_does_not_depend_on_other_rows():
    moments = ["2024-01-01", "2024-01-01 12:00:00", "2024-01-01 12:00:00.250"]
    table = pd.DataFrame({"v": [1.0, 1.5, 1e20], "at": pd.to_datetime(moments, format="ISO8601")})
    step = AddColumn(column="x", mode="expression", expression="concat(v, ' ', at)")
    expected = [f"{v} {at}" for v, at in zip(("1", "1.5", "1e+20"), moments, strict=True)]
    assert [step.apply(table[at : at + 1])[0]["x"].item() for at in range(3)] == expected
    assert step.apply(table)[0]["x"].tolist() == expected


def test_days_stay_days_and_times_of_day_are_compared():
    day, clocks = pd.Timestamp("2024-01-31").date(), pd.to_datetime(["1970-01-01 08:30"] * 2).time
    table = from_arrow(pa.table({"day": [day, None], "clock": [clocks[0], None]}))
    for expression, expected in (
        ("coalesce(day, '2024-01-31')", [day, day]),
        ("max(day)", [day, day]),
        ("previous(day)", [None, day]),
        ("clock between '8:00' and '09:00'", [True, False]),
    ):
        step = AddColumn(column="x", mode="expression", expression=expression)
        assert to_arrow(step.apply(table)[0])["x"].to_pylist() == expected
    assert json_text(table[["day"]]) == '[{"day":"2024-01-31"},{"day":null}]'


@pytest.mark.exhaustive
def test_the_largest_code_does_not_depend_on_the_order_of_rows():
    step = AddColumn(column="x", mode="expression", expression="max(code)")
    assert {step.apply(rows)[0]["x"].iloc[0] for rows in (TABLE[:2], TABLE[1::-1])} == {"7"}


@pytest.mark.integration
def test_a_query_gives_the_warnings_that_need_no_rows():
    at = pd.to_datetime(["2024-01-01", None])
    table = pd.DataFrame({"at": at, "utc": at.tz_localize("UTC")})
    step = AddColumn(column="x", mode="expression", expression="at + duration(2)")
    ((_, warnings),) = lowering.collect(query_of(table, [(step, [])]), run).warnings
    assert warnings == step.apply(table)[1] != []
    step = AddColumn(column="x", mode="expression", expression="coalesce(at, utc)")
    assert 'Column "utc" is combined from times with and without' in step.apply(table)[1][0]
    with pytest.raises(lowering.NotLowered):
        lowering.collect(
            query_of(TABLE[["big"]], [(CleanTable(rules=[{"action": "mean"}]), [])]), run
        )


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("expression", "kind"),
    [
        ("case when kg < 60 then net when kg > 60 then 12.5 else 0 end", pa.decimal128(12, 2)),
        ("net * if(kg > 60, 1.19, 1.07)", pa.decimal128(15, 4)),
        ("round(net * (kg / 7), 2)", pa.decimal128(38, 2)),
        ("sum(net)", pa.decimal128(38, 2)),
        ("year(day)", pa.int64()),
        ("if(kg > 60, null, paid)", pa.bool_()),
    ],
)
def test_a_formula_has_one_type_on_every_day(expression, kind):
    net = pa.array([Decimal("10.10"), Decimal(20)], pa.decimal128(12, 2))
    day = [pd.Timestamp("2025-03-01").date(), None]
    table = pa.table({"day": day, "kg": [40, 70], "net": net, "paid": [True, False]})
    step = AddColumn(column="x", mode="expression", expression=expression)
    for rows in (table, table[:1], table[:0]):
        assert to_arrow(step.apply(from_arrow(rows))[0])["x"].type == kind


def test_a_day_without_values_keeps_the_types():
    table = from_arrow(
        pa.table({"s": pa.nulls(1, "string"), "n": pa.array([1], "int8"), "b": [True]})
    )
    split, _ = DatesAndTexts(column="s", action="split", separator="-").apply(table)
    assert to_arrow(split)["s"].equals(pa.chunked_array([pa.nulls(1, "string")]))
    picks = [{"column": "n", "function": "min"}, {"column": "b", "function": "last"}]
    result, _ = GroupRows(summaries=picks).apply(table.head(0))
    assert to_arrow(result).schema.types == [pa.int8(), pa.bool_()]
