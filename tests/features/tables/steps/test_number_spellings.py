"""3.1 and 3.10 stay apart, or the step that confuses them warns; so do other merged values."""

from decimal import Decimal

import pandas as pd
import pyarrow as pa
import pytest
from table_chains import query_of, run

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.append_tables import AppendTables
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.nodes.unique_rows import UniqueRows
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow, to_arrow
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.refusal import RefusalError

pytestmark = pytest.mark.exhaustive

PADDED, SHORT = "n,fw\n1,3.10\n2,3.20\n", "n,fw\n1,3.1\n2,3.2\n"
TEXTS = pd.DataFrame({"fw": ["3.1", "3.10"], "other": ["3.20", "3.100"]})
JOIN = JoinTables(keys=[{"column": "fw"}])


def read(text, **options):
    return read_table(text.encode(), Options(**options))


def where(expression):
    return FilterRows(mode="expression", expression=expression)


def names_fw(step, *tables):
    return any('Column "fw"' in warning for warning in step.apply(*tables)[1])


def test_steps_do_not_warn_of_how_a_file_spelled_its_numbers():
    padded, short = read(PADDED).frame, read(SHORT).frame
    joined, warnings = JOIN.apply(short, padded)
    assert (joined["n_2"].tolist(), warnings) == ([1, 2], [])
    both, _ = AppendTables().apply(short, padded)
    for step in (GroupRows(by="fw"), UniqueRows(), where("fw = '3.10'"), where("fw like '%.1'")):
        frame, warnings = step.apply(both)
        assert (len(frame), warnings) == (2, [])


@pytest.mark.parametrize(
    "step",
    [SortRows(by=[{"column": "fw"}]), where("fw = 3.1"), where("fw < other")],
)
def test_every_step_that_compares_text_as_numbers_warns_of_equal_ones(step):
    assert names_fw(step, TEXTS)
    assert not names_fw(step, TEXTS.assign(fw=["3.15", "4.10"]))


def test_a_number_and_its_text_do_not_merge_silently():
    (note,) = read('[{"a": 1}, {"a": "1"}, {"a": true}, {"a": "x"}]').notes
    assert '"a" was mixed with other values, which became text' in note
    assert names_fw(UniqueRows(), read('[{"fw": 1}, {"fw": true}]', keeps_types=True).frame)


@pytest.mark.parametrize("expression", ["round(a * f, 2)", "a + f", "running_sum(a * f)"])
def test_decimals_with_infinity_become_floats(expression):
    table = pa.table({"a": [Decimal("1.10"), Decimal(2), Decimal(0)], "f": [1, 1e999, 1e999]})
    step = AddColumn(column="r", mode="expression", expression=expression)
    frame, (warning,) = step.apply(from_arrow(table))
    assert to_arrow(frame)["r"][1].as_py() == float("inf")
    assert 'Column "r" has floats' in warning


@pytest.mark.integration
def test_a_query_has_no_negative_zero_key():
    query = query_of(pd.DataFrame({"k": [-0.0, 1.0]}), [(GroupRows(by="k"), [])])
    assert str(lowering.collect(query, run).frame["k"][0]) == "0.0"


def test_a_change_of_zone_names_the_converted_column():
    stop = pd.to_datetime(["2026-01-01", None], utc=True)
    table = pd.DataFrame({"stop": stop, "start": stop.tz_convert("Europe/Berlin")})
    step = AddColumn(column="r", mode="expression", expression="coalesce(stop, start)")
    (warning,) = step.apply(table)[1]
    assert warning.startswith('Column "start" was converted from Europe/Berlin to UTC')


def test_a_quotient_times_a_decimal_is_rounded_like_the_exact_product():
    rows = [(minutes, Decimal(cents) / 100) for minutes in range(1, 121) for cents in range(20, 60)]
    minutes, prices = zip(*rows, strict=True)
    table = from_arrow(pa.table({"m": minutes, "p": pa.array(prices, pa.decimal128(8, 2))}))
    step = AddColumn(column="due", mode="expression", expression="round(m / 60 * p, 2)")
    exact = [(m * p / 60).quantize(Decimal("0.01"), "ROUND_HALF_UP") for m, p in rows]
    assert step.apply(table)[0]["due"].tolist() == exact


@pytest.mark.parametrize(
    "step",
    [
        GroupRows(summaries=[{"column": "fw", "function": "sum"}]),
        SortRows(by=[{"column": "fw"}]),
        where("fw > 5"),
        where("fw < other"),
        JoinTables(keys=[{"column": "fw"}], how="asof"),
    ],
)
@pytest.mark.parametrize(
    ("cells", "is_unclear"),
    [
        (["1.200", "1.300"], True),
        (["1,200", "1,300"], True),
        (["1.200", "1.234,50"], False),
        (["1.200 €", "3.75 €"], False),
        (["1,200", "3,75"], False),
        (["1,200", "3.75"], False),
        (["0.205", "1234.567"], False),
    ],
)
def test_a_separator_is_unclear_unless_another_cell_shows_it(step, cells, is_unclear):
    table = pd.DataFrame({"fw": cells, "other": "7"})
    tables = [table] * (1 + isinstance(step, JoinTables))
    if is_unclear and not isinstance(step, SortRows):
        with pytest.raises(RefusalError, match="decimals or thousands"):
            step.apply(*tables)
    else:
        assert sum("separator" in text for text in step.apply(*tables)[1]) == is_unclear
