"""The types that the reader infers for columns, and those that the user sets."""

import datetime
from pathlib import Path
from typing import Any

import pandas as pd
import pytest
from table_calls import read_files, stored

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import Options, Reading, TableError
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.model import installed

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def read_csv(text: str, **options: Any) -> Reading:
    return read_table(text.encode(), Options(**options))


def step(type, **fields):
    return installed().get(type)(**fields)


@pytest.mark.integration
def test_dialing_prefixes_keep_their_plus_sign():
    assert list(read_files("country,prefix\nDE,+49\nUS,+1\n").frame["prefix"]) == ["+49", "+1"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("texts", "warnings"),
    [
        (["a,b\n20.12.2026,01/04/2027"], 1),
        (["a\n20.12.2026", "a\n01/04/2027"], 1),
        (["a,b\n20/12/2026,01/04/2027"], 0),
        (["a\n20/12/2026", "a\n01/04/2027"], 0),
    ],
)
def test_a_date_order_from_another_notation_gets_a_warning(texts, warnings):
    assert ["another notation" in each for each in read_files(*texts).warnings] == [True] * warnings


@pytest.mark.integration
@pytest.mark.parametrize(
    ("cells", "kind", "warns"),
    [("1.5 2", "float64", True), ("1 2", "int64", False), ("1 NA", "Int64", False)],
)
def test_a_column_that_is_set_to_integer_warns_of_floats(cells, kind, warns):
    Path("a.csv").write_text("k,v\n" + "".join(f"a,{cell}\n" for cell in cells.split()))
    node = Flow().read_table("a.csv", types={"v": int}, on_misfit="warn")
    with node.flow.run() as run:
        assert run.output(node.id)["v"].dtype == kind
    warnings = [line.text for line in run.logs() if line.level == "warn"]
    assert ['"v" is set to integer' in text for text in warnings] == [True] * warns


@pytest.mark.integration
@pytest.mark.parametrize("suffix", ["json", "sqlite", "xlsx"])
def test_declared_text_that_loses_a_plus_sign_gives_a_note(suffix):
    stored({"v": ["+4930123", "+441234"], "n": ["-1", "2"]}, f"a.{suffix}")
    reading = read_table(f"a.{suffix}", Options())
    assert list(reading.frame["v"]) == [4930123, 441234]
    assert ['"v"' in text for text in reading.notes if "plus sign" in text] == [True]
    assert not read_table(f"a.{suffix}", Options(types={"v": "number"})).warnings


@pytest.mark.integration
@pytest.mark.parametrize(
    ("type", "cells"),
    [("decimal(9,2)", "0.5\n5%"), ("number", "5 €\n$5"), ("integer", "1.5"), ("day", "1/2/2024")],
)
def test_a_set_type_holds_or_a_strict_reading_fails(type, cells):
    assert read_files(f"b\n{cells}\n", types={"b": type}).warnings
    with pytest.raises(TableError, match='"b" cannot be read as'):
        read_files(f"b\n{cells}\n", types={"b": type}, is_strict=True)


@pytest.mark.integration
def test_the_year_1_is_a_day():
    reading = read_files("d\n2024-01-01\n0001-01-01\n", types={"d": "day"})
    assert (reading.frame["d"][1], reading.warnings) == (datetime.date.min, [])


@pytest.mark.integration
def test_a_dropped_currency_is_logged():
    assert '"p" was read without its unit, £' in str(read_files("id,p\n3,£5.00\n").notes)


@pytest.mark.exhaustive
def test_the_type_day_gives_each_row_its_local_day() -> None:
    times = ["2024-01-01T00:30:00+01:00", "2024-01-01T09:00:00Z", "2024-01-01T23:30:00-05:00"]
    reading = read_csv("\n".join(["at", *times]), types={"at": "day"})
    assert reading.frame["at"].tolist() == [datetime.date(2024, 1, 1)] * 3
    assert not reading.warnings
    assert "has times of day" in str(reading.notes)


@pytest.mark.exhaustive
def test_milliseconds_are_read_as_times():
    table, fields = pd.DataFrame({"t": [1704067200000]}), {"column": "t", "action": "read"}
    result, warnings = step("dates and texts", order="milliseconds", **fields).apply(table)
    assert (result["t"][0], warnings) == (pd.Timestamp("2024-01-01"), [])
