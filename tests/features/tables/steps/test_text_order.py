"""Texts stand as in a dictionary, wherever a node orders them."""

import pandas as pd
import pytest
from table_calls import applied, calculated
from table_chains import assert_as_reference, query_of, run

from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.pivot_table import PivotTable
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.model import installed

WORDS = ["Apfel", "Äpfel", "apple", "Éclair", "Łódź", "Lyon", "Maße", "Mast", "Øre", "Zebra"]
TABLE = pd.DataFrame({"word": [None, *WORDS[::-1]], "n": 1})


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("dtype", ["str", "object", "category", "string[pyarrow]"])
def test_rows_are_sorted_by_letters_before_accents_and_case(dtype):
    for order, words in (("ascending", WORDS), ("descending", WORDS[::-1])):
        node = SortRows(by=[{"column": "word", "order": order}])
        frame, _ = node.apply(TABLE.assign(word=pd.Series(TABLE["word"].tolist(), dtype=dtype)))
        assert (frame["word"].tolist()[:-1], list(frame)) == (words, ["word", "n"])


def test_where_case_is_ignored_the_next_column_decides():
    table = {"city": ["bonn", "Bonn", "BONN"], "n": [1, 2, 3]}
    by = [{"column": "city"}, {"column": "n"}]
    assert SortRows(by=by).apply(table)[0]["n"].tolist() == [3, 2, 1]
    assert SortRows(by=by, ignoreCase=True).apply(table)[0]["n"].tolist() == [1, 2, 3]


def test_groups_and_the_rows_and_columns_of_a_pivot_stand_so_too():
    assert GroupRows(by=["word"]).apply(TABLE)[0]["word"].tolist()[:-1] == WORDS
    assert PivotTable(rows=["word"], column="n").apply(TABLE)[0]["word"].tolist()[:-1] == WORDS
    assert list(PivotTable(column="word").apply(TABLE)[0]) == [*WORDS, "(empty)"]


def test_codes_that_look_like_exponents_are_not_sorted_as_numbers():
    frame, _ = SortRows(by=[{"column": "code"}]).apply({"code": ["2E1", "1E5", "12E3"]})
    assert frame["code"].tolist() == ["12E3", "1E5", "2E1"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("numbers", [6, 1000, 4000])
def test_codes_are_sorted_whatever_rows_come_first(numbers):
    codes = [*map(str, range(1000, 1000 + numbers)), *(f"B{n:04}" for n in range(numbers % 7 * 3))]
    for rows in (codes, codes[::-1]):
        frame, warnings = SortRows(by=[{"column": "sku"}]).apply({"sku": rows})
        assert (frame["sku"].tolist(), warnings) == (codes, [])
    codes = [f"B{n:04}" for n in range(numbers)] + ["7"]
    largest = GroupRows(summaries=[{"function": "max", "column": "sku"}]).apply({"sku": codes})
    assert (largest[0].iloc[0, 0], largest[1]) == (codes[-2], [])


@pytest.mark.exhaustive
def test_a_text_column_that_begins_with_numbers_can_be_sorted():
    codes = [*map(str, range(1000, 2000)), *(f"B{n:04}" for n in range(3000, 0, -1))]
    assert SortRows(by=[{"column": "sku"}]).apply({"sku": codes})[0]["sku"].tolist() == sorted(
        codes
    )


@pytest.mark.exhaustive
def test_words_among_numbers_are_sorted_and_come_last_in_both_directions():
    table = {"price": ["pending", "10", "9", "asked", "8"]}
    for order, expected in (
        ("ascending", "8 9 10 asked pending"),
        ("descending", "10 9 8 pending asked"),
    ):
        frame, _ = SortRows(by=[{"column": "price", "order": order}]).apply(table)
        assert frame["price"].tolist() == expected.split()


def step(type, **fields):
    return installed().get(type)(**fields)


def add_column(text):
    return step("add column", mode="expression", expression=text)


def warnings_of_both(node, table):
    """Return a step's warnings, after checking that a query gives the same."""
    links = [(node, [])]
    assert_as_reference(lowering.collect(query_of(table, links), run), table, links)
    return node.apply(table)[1]


@pytest.mark.integration
def test_numbers_with_a_code_have_no_maximum():
    with pytest.raises(RefusalError, match='"14a" in row 3'):
        calculated("max(x)", x=["9", "100", "14a"])


@pytest.mark.integration
def test_text_dates_without_a_clear_day_get_a_warning_when_ordered():
    _, [warning] = applied("sort rows", {"d": ["01/02/2024", "03/01/2023"]}, by=[{"column": "d"}])
    assert "which part is the day" in warning
    with pytest.raises(RefusalError, match="order of day, month and year"):
        calculated("d > '2023-06-01'", d=["01/02/2024", "03/01/2023"])


@pytest.mark.integration
def test_the_largest_text_warns_if_numbers_merge():
    assert "1.10 is equal" in calculated("max(x)", x=["1.10", "1.1"])[1][0]
    summaries = [{"function": "max", "column": "x"}]
    assert (
        "1.10 is equal" in applied("group rows", {"x": ["1.10", "1.1"]}, summaries=summaries)[1][0]
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "node",
    [
        step("sort rows", by=[{"column": "dock"}]),
        step("group rows", summaries=[{"function": "max", "column": "dock"}]),
    ],
)
def test_codes_are_ordered_without_a_warning(node):
    table = pd.DataFrame({"dock": ["9", "10", "A", "B", "C"]}, dtype="string")
    assert not warnings_of_both(node, table)
    assert not warnings_of_both(add_column('dock > "A"'), table)
