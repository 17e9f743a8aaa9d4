"""CSV files: the header, the last row and the encoding."""

from typing import Any

import pandas as pd
import pytest

from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.refusal import RefusalError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def read_csv(text: str, **options: Any) -> Reading:
    return read_table(text.encode(), Options(**options))


@pytest.mark.parametrize(
    "text",
    ["k,v\nShell,10\nBP,20\nTotal,30", "k,v\nShell,10\nTOTAL,10", "k,c,v\nBP,UK,20\nTotal,,20"],
)
def test_a_total_that_adds_up_needs_only_a_note(text):
    reading = read_csv(text)
    assert (len(reading.frame), reading.warnings) == (text.count("\n") - 1, [])
    assert "is a total and was skipped" in reading.notes[0]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("last", "is_kept", "warning"),
    [
        ("#1003,,", True, ""),
        ("Maria de la Cruz,,", True, ""),
        ("(unknown),,", True, ""),
        ("Source Ltd,,", True, ""),
        ("# 8 screws,UK,666", True, ""),
        ("Total Tools,,200", True, ""),
        ("\nTotal Tools,UK,200", True, ""),
        ("All figures are given in thousands,,", True, "may be a note"),
        ("Total Tools,,620", False, "skipped as a total"),
        ("Source: our books,,", False, "Skipped below"),
        ("Total,,620\nAverage,,310", False, "Skipped below"),
        ("Total,,620", False, ""),
        ("Total,,620\nin thousands,,", False, ""),
        ("\nin thousands,,", False, ""),
        ("\nPrinted by: Ann,,", False, ""),
        ("Total,,620\n\nConfidential,,", False, ""),
        (",,\nCork,,", False, "Skipped below"),
        (",,\nMaria de la Cruz,,", False, "Skipped below"),
        (",,\nAcme,,", True, ""),
        (",,\n,,5", True, ""),
    ],
)
def test_a_last_row_goes_quietly_only_when_certain(last: str, is_kept: bool, warning: str) -> None:
    reading = read_csv(f"company,country,revenue\nAcme,UK,380\nBolt,UK,240\n{last}\n")
    assert len(reading.frame) == 2 + is_kept
    assert [warning in text for text in reading.warnings] == [True] * bool(warning)


@pytest.mark.exhaustive
@pytest.mark.parametrize("before", [2, 40_000])
@pytest.mark.parametrize("after", [1, 98, 99, 100])
def test_codes_below_an_empty_row_are_data(before: int, after: int) -> None:
    rows = [*(f"S{n},{n}" for n in range(before)), ",", *(f"N{n}," for n in range(after))]
    reading = read_csv("\n".join(["shop,units", *rows, ""]))
    assert len(reading.frame) == before + after
    assert ["Skipped as empty" in text for text in reading.notes] == [True]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("text", "first", "warning"),
    [
        ("name,score,\nAnn,absent,ill\nBob,50,\nCy,60,\nDi,70,", {"name": "Ann"}, "not a number"),
        ("03.11.2025;Rent;-850,00\n04.11.2025;Fuel;-4,20", {"column 3": -850}, "looks like data"),
        ("Gauges\nA  1.5  3\nB  2.5  4", {"column 2": 1.5}, "looks like data"),
        ("model,36,38,40\nA,5,2,1\nB,0,3,4", {"38": 2}, "may be data"),
        ("# of items,price\n1,2\n3,4", {"# of items": 1}, ""),
        ("Scan,Monday, 9:00\nx,y\n1,2\n3,4", {"x": 1}, "Skipped above"),
        ("A,,\nB,1,2\nB,3,4\nB,5,6", {"column 1": "B"}, "Skipped above"),
        ('"a","b"\n"r",1,2\n"s",3,4', {"column 1": "r", "a": 1}, "row names"),
        ("id,b\n1,2,x\n2,4,y", {"id": 1, "column 3": "x"}, "extra cells were kept"),
        ('a,b\n"Big" Joe,1\nAnn,2', {"b": 1}, "misplaced quote"),
        ("x,n\n24/01/15,1\n24/02/28,3", {"x": "24/01/15"}, "date order"),
        ("x,n\n24.01.15,1\n24.02.28,3", {"x": "24.01.15"}, "date order"),
        ("x,n\n24/01/15,1\n24/01/15,3", {"x": pd.Timestamp("2015-01-24")}, "date order"),
        ("x;n\n11.2024;1\n10.2020;3", {"x": "11.2024"}, "could be a month"),
        ("x,n\n+48 601 000 000,1", {"x": "+48 601 000 000"}, ""),
        ("x,n\n038.10,1\n038.1,2", {"x": "038.10"}, ""),
        ("version,n\n1.10,1\n1.1,2", {"version": "1.10"}, ""),
        ("x,n\n1234567890123456789,1\n1.5,2", {"x": "1234567890123456789"}, "more digits"),
        ("x,n\n12.3%,1", {"x": 0.123}, ""),
    ],
)
def test_the_first_row_is_read_right(text: str, first: dict[str, Any], warning: str) -> None:
    reading = read_csv(text)
    assert reading.frame.iloc[0][list(first)].to_dict() == first
    remarks = reading.warnings or [text for text in reading.notes if warning and "as text" in text]
    assert [warning in text for text in remarks] == [True] * bool(warning)


@pytest.mark.exhaustive
def test_an_empty_field_of_a_file_without_a_header_is_a_column() -> None:
    assert read_csv("1;Rent;-850,00;;X\n2;Fuel;-4,20;;X\n").frame.shape == (2, 5)


@pytest.mark.parametrize("row", ["Smith, Jo,20,x", "Smith, Jo,20,", "Jo,1,200,", "Jo,,20,"])
def test_a_row_that_is_wider_than_the_header_is_refused(row):
    text = f"name,amount,note\nAnn,50,\n{row}\nBo,30,late\n"
    with pytest.raises(RefusalError, match=r'Row 3 has 4 cells instead of 3.*on_misfit="warn"'):
        read_csv(text, is_strict=True)
    assert len(read_csv(text, is_strict=False).frame) == 3


@pytest.mark.parametrize("rows", ["a,1,\nb,2,\n", "a,1\nb,2,\nc,3\n", "a,1\nb\nc,3\n"])
def test_a_final_separator_or_a_short_row_is_not_refused(rows):
    assert read_csv("k,v\n" + rows, is_strict=True).frame.shape == (rows.count("\n"), 2)


def test_a_final_separator_after_an_amount_in_its_column_is_not_refused():
    text = "day,action,amount\n1,Buy,-$30.05\n2,Sell,$70.10\n3,,$10.00,\n4,Sell,$1.00\n"
    assert read_csv(text, is_strict=True).frame["amount"].tolist() == [-30.05, 70.1, 10, 1]


def test_a_space_may_follow_the_sign_before_a_currency():
    text = 'item,amount\na,£67.40\nb,- £3.00\nc,"+ £1,100.00"\n'
    assert read_csv(text).frame["amount"].tolist() == [67.4, -3, 1100]
