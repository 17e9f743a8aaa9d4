"""The reader warns of a loss or of two valid readings, and notes its other decisions."""

import pytest

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table


def read(name, cells, **options):
    rows = "".join(f"{cell},7\n" for cell in cells)
    return read_table(f"{name},n\n{rows}".encode(), Options(**options))


@pytest.mark.parametrize(
    ("name", "cells", "values"),
    [
        ("score", ["3.10", "2.5", "4.25"], [3.1, 2.5, 4.25]),
        ("release", ["3.10", "2.50"], [3.1, 2.5]),
        ("day", ["20000", "30000"], [20000, 30000]),
        ("rain", ["0.0", "0.00", "1.5", "1.50"], [0, 0, 1.5, 1.5]),
        ("weight", ["7", "7.0"], [7, 7]),
        ("price", ['"10,20"', '"30,40"'], [10.2, 30.4]),
        ("film", ["Up", "Total Recall", "Jaws"], ["Up", "Total Recall", "Jaws"]),
        ("film", ["Up", "Jaws", "Total Recall"], ["Up", "Jaws", "Total Recall"]),
    ],
)
def test_names_and_resemblances_give_no_warning(name, cells, values):
    reading = read(name, cells)
    assert (reading.frame[name].tolist(), reading.warnings) == (values, [])


@pytest.mark.parametrize(
    ("cells", "values", "note"),
    [
        (["grilled", "grilled "], ["grilled", "grilled"], "was trimmed"),
        (["1", "N/A", "#N/A", "2"], [1, 2], "were read as empty"),
        (["a", "'-", "-"], ["a", "-", "-"], "lost the apostrophe"),
        (["33", "+49"], [33, 49], "lost its plus sign"),
        (["1", "2", "3", "4a", "4b"], ["1", "2", "3", "4a", "4b"], "values such as"),
        (["038.10", "038.1"], ["038.10", "038.1"], "leading zero"),
    ],
)
def test_a_decision_is_a_note(cells, values, note):
    reading = read("x", cells)
    assert (reading.frame["x"].dropna().tolist(), reading.warnings) == (values, [])
    assert [note in text for text in reading.notes] == [True]


@pytest.mark.parametrize(
    ("cells", "note"),
    [
        (["7.10", "7.1"], '"7.1" and "7.10" would be the same number'),
        (["1", "#DIV/0!", "2"], '"#DIV/0!" in row 3 is not a number'),
        (["1.5", "2.5", "3.5", '"4,5"', '"5,5"'], "was read as text"),
        (["1", "n/a"], "were read as empty"),
    ],
)
def test_a_column_that_loses_nothing_gets_one_note(cells, note):
    reading = read("x", cells, is_strict=True)
    assert ([note in text for text in reading.notes], reading.warnings) == ([True], [])


def test_an_emptied_formula_error_is_one_warning():
    cells, warning = ["1", "#DIV/0!", "2"], "the cell was left empty"
    assert [warning in text for text in read("x", cells).warnings] == [True]


def test_the_new_name_of_a_duplicate_column_is_shown_in_full():
    name = "Which type of pie is typically served at your dinner"
    (note,) = read_table(f"{name},{name}\n1,2\n".encode(), Options()).notes
    assert note.endswith(f'"{name} 2".')
