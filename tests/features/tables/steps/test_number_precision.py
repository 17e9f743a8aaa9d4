"""Decimals, floats and integers keep their digits, or a message names the column."""

import datetime
import math
from decimal import Decimal
from fractions import Fraction
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_outcomes import outcome, source

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow, to_arrow
from vgd_kernel.features.tables.reports.tiles import tiles_of

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]

FLOATS = [-0.0, math.nan, None, 0.0]


ROUNDINGS = {
    "round({}, 2)": lambda x: Fraction(int(abs(x) * 100 + Fraction(1, 2)), 100 if x > 0 else -100),
    "round_even({}, 2)": lambda x: round(x, 2),
    "round_even({}, -1)": lambda x: round(x, -1),
    "floor({})": math.floor,
    "ceil({})": math.ceil,
}


def floats(kind="f8"):
    cells = pa.array(FLOATS, "f4").cast(kind)
    parquet.write_table(pa.table({"id": range(4), "x": cells}), "in.parquet")
    return Flow().read_table("in.parquet")


def test_compared_renamed_and_joined_columns_keep_nan(is_streamed):
    table = floats()
    pairs = table.filter_rows("id = 0")
    for node, name in (
        (floats().unique_rows("id", "x"), "x"),
        (floats().select_columns(renames=[{"column": "x", "to": "y"}]), "y"),
        (pairs.join_tables(table, how="cross").select_columns("x_2"), "x_2"),
    ):
        assert repr(outcome(node)[0][name].to_pylist()) == repr(FLOATS), name


@pytest.mark.parametrize("kind", ["f2", "f4", "f8"])
def test_a_float_key_does_not_depend_on_the_first_row_of_its_group(is_streamed, kind):
    groups = outcome(floats(kind).group_rows(by=["x"]))[0]
    assert groups["x"].type == pa.type_for_alias(kind)
    assert repr(groups["x"].cast("f8").to_pylist()) == "[0.0, None]"


def test_half_precision_keys_can_be_joined():
    table = floats("f2").filter_rows("id = 3")
    assert len(outcome(table.join_tables(table.select_columns(), on="x"))[0]) == 1


def test_a_format_without_nan_gives_a_warning(is_streamed):
    assert 'NaN in "x" was written as an empty cell' in outcome(floats(), "out.csv")[1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("step", "warns"),
    [
        (lambda x: x.add_column("r", "case when b then a else x end"), True),
        (lambda x: x.add_column("r", "coalesce(x, a)"), True),
        (lambda x: x.add_column("r", "max(a, x)"), True),
        (lambda x: x.add_column("r", "if(b, number(a), x) + mean(number(a))"), False),
        (lambda x: x.add_column("r", "coalesce(a, 0.5)"), False),
        (lambda x: x.group_rows("b", r=col("a").sum(), s=col("x").mean()), False),
    ],
)
def test_decimals_that_become_floats_give_a_warning(step, warns, is_streamed):
    amounts = pa.array([Decimal("1.5"), None], pa.decimal128(15, 3))
    parquet.write_table(pa.table({"a": amounts, "x": [0.5, 2.5], "b": [True, False]}), "in.parquet")
    _, log = outcome(step(Flow().read_table("in.parquet")))
    assert log.count('Column "a" has decimals, which become floats') == warns


@pytest.mark.long
@pytest.mark.parametrize(
    ("cell", "kind", "scale"),
    [
        (Decimal(350_000_000), pa.decimal128(18, 2), 30),
        (350_000_000, pa.int64(), 30),
        (Decimal(4 * 10**20), pa.decimal128(38, 0), 18),
    ],
)
def test_decimals_do_not_wrap_around_when_they_get_more_places(cell, kind, scale, is_streamed):
    large, fine = pa.array([cell], kind), pa.array([Decimal("0.5")], pa.decimal128(38, scale))
    parquet.write_table(pa.table({"a": large, "b": fine}), "in.parquet")
    for formula in ("coalesce(a, b)", "max(a, b)"):
        result, _ = outcome(Flow().read_table("in.parquet").add_column("r", formula))
        assert result["r"].to_pylist() == [cell]
    objects = pd.DataFrame({"a": pd.Series([Decimal(cell)], dtype=object)})
    assert to_arrow(objects)["a"].to_pylist() == [cell]


def test_large_amounts_are_rounded_up_only_from_half_a_cent(is_streamed):
    amounts = [123456789012.345, 987654321098.765, 512345678901.2348, 84033613445.37497]
    parquet.write_table(pa.table({"a": amounts}), "in.parquet")
    result, _ = outcome(Flow().read_table("in.parquet").add_column("r", "round(a, 2)"))
    rounded = [123456789012.35, 987654321098.77, 512345678901.23, 84033613445.37]
    assert result["r"].to_pylist() == rounded


@pytest.mark.long
@pytest.mark.parametrize(
    ("cell", "is_rounded"),
    [
        ("1234567890.12345678", True),
        ("1234567890123.4567", True),
        ("98765432.98765432", True),
        ("1234567890.1234567", False),  # as Python writes a float
        ("1234567890.0999999", False),  # as %.17g does
        ("1234567890.12500000", False),
    ],
)
def test_a_decimal_in_a_csv_file_is_not_rounded_silently(cell, is_rounded, is_streamed):
    rows = "1,2.5\n" * 100_000
    Path("in.csv").write_text(f"id,amount\n{rows}2,{cell}\n{rows}")
    result, log = outcome(Flow().read_table("in.csv").filter_rows("id = 2"))
    assert result["amount"].to_pylist() == [float(cell)]
    assert ('Column "amount" was rounded' in log) == is_rounded


@pytest.mark.parametrize("other", [17, None])
def test_unsigned_integers_are_divided_exactly(other, is_streamed):
    cells = [other, 17776805813723356275]
    node = source(h=pa.array(cells, "u8")).add_column("r", "h % 16 - 9")
    result, log = outcome(node.add_column("q", "h // 1000"))
    assert result["r"].to_pylist() == [x and x % 16 - 9 for x in cells]
    assert result["q"].to_pylist() == [x and x // 1000 for x in cells]
    assert "rounded" not in log


def test_floats_padded_with_zeros_are_streamed(is_streamed):
    Path("in.csv").write_text("id,x\n" + "".join(f"{n},{n / 4:.18f}\n" for n in range(999)))
    result, log = outcome(Flow().read_table("in.csv"))
    assert (result["x"].to_pylist(), log) == ([n / 4 for n in range(999)], "")


@pytest.mark.long
@pytest.mark.parametrize("rounding", ROUNDINGS)
@pytest.mark.parametrize(
    ("formula", "exact"),
    [
        ("p * (1 / 12)", lambda p, n: p / 12),
        ("p * 7 * (1 - n / 28)", lambda p, n: p * 7 * (28 - n) / 28),
        ("p - p / (n - 30)", lambda p, n: p - p / (n - 30)),
        ("p * (1 / (n + 0.5))", lambda p, n: p * 2 / (2 * n + 1)),
    ],
)
def test_decimals_with_a_quotient_are_rounded_exactly(is_streamed, rounding, formula, exact):
    prices = [Decimal(cents).scaleb(-2) for cents in range(-12_000, 12_000, 6)]
    counts = [at % 29 for at in range(len(prices))]
    rows = source(p=[*prices, None], n=[*counts, None])
    table, log = outcome(rows.add_column("r", rounding.format(formula)))
    expected = map(ROUNDINGS[rounding], map(exact, map(Fraction, prices), counts))
    assert table["r"].to_pylist() == [*expected, None]
    assert "memory" not in log


@pytest.mark.long
@pytest.mark.parametrize(
    ("formula", "texts"),
    [
        ("round(" * 8 + "f" + " * 2, 2)" * 8, ["85.76", "128.0"]),
        ("round(p * f, 2)", ["39.98", "5.00"]),
        ("round(p * (b - a) / 365, 2)", ["119.94", "0.0"]),
        ("p * f > 6", ["True", "False"]),
        ("p * (b - a)", ["43778.10", "0.00"]),
        ("p * (1 - n * 0.05)", ["47.9760", "10.0000"]),
        ("p - round(p / 1.19, 2)", ["19.15", "1.60"]),
        ("if(n = 0, 0, round(p * (1 / n), 2))", ["10.00", "0.00"]),
    ],
)
def test_formulas_with_floats_and_decimals_are_streamed(is_streamed, formula, texts):
    days = [datetime.date(2023, 1, 1), datetime.date(2024, 1, 1)]
    prices = [Decimal("119.94"), Decimal("10.00")]
    rows = source(p=prices, f=[1 / 3, 0.5], n=[12, 0], a=days, b=days[1:] * 2)
    table, log = outcome(rows.add_column("r", formula))
    assert (list(map(str, table["r"].to_pylist())), log) == (texts, "")


@pytest.mark.parametrize("pay", ["max(h - 8, 0) * r * 1.5", "if(h > 8, (h - 8) * r * 1.5, 0)"])
def test_the_noise_of_a_float_factor_decides_no_tie(is_streamed, pay):
    minutes = range(480, 800)
    rows = source(h=[m / 60 for m in minutes], r=[Decimal("21.10")] * len(minutes))
    table, _ = outcome(rows.add_column("x", f"round({pay}, 2)"))
    exact = (Fraction((m - 480) * 211, 400) for m in minutes)
    assert table["x"].to_pylist() == list(map(ROUNDINGS["round({}, 2)"], exact))


@pytest.mark.parametrize("direction", ["backward", "forward", "nearest"])
@pytest.mark.parametrize("tolerance", ["", "2"])
def test_an_as_of_join_tells_long_decimals_apart(direction, tolerance):
    def matches(base):
        keys = [[*(base + x for x in each), None] for each in (range(-2, 14), (10, 0, 4))]
        tables = pa.table({"k": keys[0]}), pa.table({"k": keys[1], "v": list("abcd")})
        join = JoinTables(how="asof", direction=direction, tolerance=tolerance)
        return to_arrow(join.apply(*map(from_arrow, tables))[0])["v"].to_pylist()

    assert matches(Decimal(89 * 10**18)) == matches(0)


@pytest.mark.parametrize(
    "formula",
    [
        "fee * (1 - used / days)",
        "fee * max(0, 1 - used / days)",
        "(days - used) / 9 * net / 10 * 3",
    ],
)
def test_a_proration_is_rounded_like_its_exact_value(is_streamed, formula):
    rows = [(cents, used) for cents in range(5, 6000, 10) for used in range(31)]
    net = [Decimal(cents) / 100 for cents, _ in rows]
    table = source(
        net=net, fee=[*map(float, net)], used=[x for _, x in rows], days=[30] * len(rows)
    )
    result, log = outcome(table.add_column("r", f"round({formula}, 2)"))
    exact = [math.floor(x * (1 - Fraction(used, 30)) + Fraction(1, 2)) / 100 for x, used in rows]
    assert result["r"].to_pylist() == exact
    assert "in memory" not in log


@pytest.mark.parametrize(
    "formula", ["net * 19 / 100", "x * 0.19", "net * 0.19", "net * (n / 200)", "net * 6 * n / 1200"]
)
def test_decimal_rounds_to_an_exact_type(is_streamed, formula):
    table = source(
        net=[Decimal("1200.00"), Decimal("-10.50"), None], x=[1200, -10.5, None], n=[38] * 3
    )
    result, log = outcome(table.add_column("r", f"decimal({formula}, 2)"))
    assert result["r"].type == pa.decimal128(38, 2)
    assert result["r"].to_pylist() == [228, -2, None]
    assert not log


def test_a_report_shows_all_digits_of_decimals():
    cells = {"rate": [Decimal("0.285120001"), Decimal(1)], "factor": [1.02264, 1.02199]}
    (tile,) = tiles_of(from_arrow(pa.table(cells)), "", rows=9, decimal=".")
    assert ">0.285120001<" in tile.html
    assert ">1.02199<" in tile.html


@pytest.mark.parametrize(
    ("function", "expected"),
    [
        ("running sum", [None, Decimal("9.9"), Decimal("9.9"), Decimal("13.2"), 0]),
        ("share", [None, 9.9 / 13.2, None, 3.3 / 13.2, None]),
        ("moving average", [None, 9.9, 9.9, 6.6, 0]),
    ],
)
def test_windows_over_decimals_are_streamed(is_streamed, function, expected):
    table = source(k=[1, 1, 1, 1, 2], v=[None, Decimal("9.9"), None, Decimal("3.3"), Decimal(0)])
    result, log = outcome(table.window(function, "v", by="k", to="r"))
    assert (result["r"].to_pylist(), log) == (expected, "")


def test_decimal_keeps_all_digits_of_text():
    table = source(t=["12345678901234567.89", None]).add_column("r", "decimal(t, 2)")
    assert outcome(table)[0]["r"].to_pylist() == [Decimal("12345678901234567.89"), None]


def test_calculated_floats_and_decimals_warn_like_columns(is_streamed):
    table = source(at=[pd.Timestamp("2024-01-31")], net=[Decimal("1.50")])
    assert "become floats" in outcome(table.add_column("y", "coalesce(at - at, net)"))[1]


@pytest.mark.parametrize("price", [Decimal("9.50"), 9.5])
def test_a_zero_divisor_does_not_change_a_declared_decimal_type(price, is_streamed):
    table, log = outcome(source(p=[price] * 2, n=[2, 0]).add_column("x", "decimal(p / n, 2)"))
    assert table["x"].type == pa.decimal128(38, 2)
    assert table["x"].to_pylist() == [Decimal("4.75"), None]
    assert '"x" has empty cells, because a decimal cannot be infinite' in log


def test_an_overflow_in_duckdb_advises_rounding():
    node = source(x=[Decimal("9." + "1" * 37)] * 3)
    with node.sql("SELECT sum(x) FROM payload", engine="duckdb").flow.run() as run:
        assert run.wait(60)
    assert "Round long decimals" in run.logs()[-1].text
