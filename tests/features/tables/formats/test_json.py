"""JSON and JSON Lines files: which list is read, and the types of its cells."""

import json

import pytest
from table_calls import read_files

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.refusal import RefusalError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


@pytest.mark.integration
def test_rounded_digits_get_a_warning():
    rows = '{"p": 1234567890123456.78, "q": 0.30000000000000004, "l": [0.1234567890123456789]}'
    assert [text.split()[2] for text in read_files(rows, suffix="jsonl").warnings] == ['"p"', '"l"']
    (warning,) = read_files("a,b\n18446744073709551615,1\n", types={"a": "number"}).warnings
    assert '"a" was rounded' in warning


@pytest.mark.integration
@pytest.mark.parametrize("cells", [[True, 1, "1"], [True, 1, 2.5], [2**53 + 1, 0.5]])
def test_mixed_json_cells_stay_as_they_are_with_the_types_of_the_source(cells):
    reading = read_files(
        json.dumps([{"c": cell} for cell in cells]), suffix="json", keeps_types=True
    )
    assert repr(reading.frame["c"].tolist()) == repr(cells)


@pytest.mark.integration
def test_a_null_object_adds_no_column():
    rows = '{"id": 1, "o": {"a": 1}, "z": null}\n{"id": 2, "o": null}'
    assert list(read_files(rows, suffix="jsonl").frame) == ["id", "z", "o.a"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("cells", "warns"),
    [
        ("0.1, 0.10000000000000001", True),
        ("1, 1.0000000000000001", True),
        ("9.000000000000001, 9.000000000000002", True),
        ("0.10000000000000001, 0.10000000000000001, 0.5, null", False),
    ],
)
def test_json_numbers_that_become_one_float_get_a_warning(cells, warns):
    reading = read_table(f'{{"v": [{cells}]}}'.encode(), Options(format="json"))
    assert ['"v"' in text for text in reading.warnings] == [True] * warns


@pytest.mark.integration
def test_json_lines_without_rows_are_read_with_a_note():
    reading = read_files("", suffix="jsonl")
    assert (len(reading.frame), len(reading.notes), reading.warnings) == (0, 1, [])
    assert read_files("", '{"a": 1}', suffix="jsonl").frame.to_dict("list") == {"a": [1]}


@pytest.mark.parametrize(
    ("content", "sheet", "shape", "warning"),
    [
        ({"a": [{"x": 1}], "b": [{"y": 1}] * 2}, "a", (1, 1), ""),
        ({"data": [{"x": 1}], "errors": []}, "", (1, 1), ""),
        ({"data": [], "total": 0}, "", (0, 0), ""),
        ({"orders": [], "total": 0}, "", (1, 2), "as one row"),
        ({"orders": [], "total": 0}, "orders", (0, 0), ""),
        ([], "", (0, 0), ""),
    ],
)
def test_the_choice_of_a_json_list_is_never_silent(content, sheet, shape, warning):
    reading = read_table(json.dumps(content).encode(), Options(sheet=sheet))
    assert reading.frame.shape == shape
    assert [warning in each for each in reading.warnings] == [True] * bool(warning)


@pytest.mark.parametrize("rows", [[], [{"x": 1}]])
def test_several_lists_are_refused_until_one_is_chosen(rows):
    content = json.dumps({"data": rows, "log": [{"y": 1}] * 2}).encode()
    with pytest.raises(RefusalError, match='set sheet="data"') as caught:
        read_table(content, Options())
    tables = [read_table(content, Options(**each.fields)).frame for each in caught.value.remedies]
    assert sorted(map(len, tables)) == [len(rows), 2]


def test_an_empty_page_adds_no_rows(tmp_path):
    for at, rows in enumerate(([], [{"x": 1}], [])):
        (tmp_path / f"{at}.json").write_text(json.dumps({"items": rows, "page": at}))
    assert read_table(str(tmp_path), Options()).frame.to_dict("list") == {"x": [1]}
