"""Totals in a file are never summed again, and rows that only look like totals stay."""

import csv
import io
from pathlib import Path

import openpyxl
import pytest
from pandas.testing import assert_frame_equal

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.refusal import RefusalError

pytestmark = pytest.mark.usefixtures("in_empty_folder")

HEAD = "region,item,units\n"
NORTH, SOUTH = "North,a,1\nNorth,b,2\n", "South,a,4\nSouth,b,5\n"


def grouped(north="North Total,,3", south="South Total,,9", end=""):
    return f"{HEAD}{NORTH}{north}\n{SOUTH}{south}\n{end}"


SUBTOTALS = {
    "named": grouped(),
    "grand total": grouped(end="Grand Total,,12\n"),
    "note": grouped(end="Grand Total,,12\nSource: ERP\n"),
    "plain": grouped("Subtotal,,3", "Subtotal,,9"),
    "plain and grand": grouped("Subtotal,,3", "Subtotal,,9", "Total,,12\n"),
    "always the same": grouped("Total,,3", "Total,,9", "Total,,12\n"),
    "label first": grouped("Total for North,,3", "Total for South,,9", "TOTAL,,12\n"),
    "German": grouped("North Ergebnis,,3", "South Ergebnis,,9", "Gesamtergebnis,,12\n"),
    "second column": grouped(",Total,3", ",Total,9"),
    "complete": grouped("North Total,all,3", "South Total,all,9"),
    "above": f"{HEAD}North Total,,3\n{NORTH}South Total,,9\n{SOUTH}",
    "only one": f"{HEAD}{NORTH}{SOUTH}South Total,,9\n",
    "one row": f"{HEAD}North,a,3\nNorth Total,,3\nSouth,a,9\nSouth Total,,9\n",
    "blank lines": grouped("North Total,,3\n", "South Total,,9\n", "Grand Total,,12\n"),
    "pivot": f"{HEAD}North,a,1\n,b,2\nNorth Total,,3\nSouth,a,4\n,b,5\nSouth Total,,9\n",
    "invoice": "item,units\na,4\nb,6\nSubtotal,10\nTax,2\nTotal,12\n",
    "quarters": "month,units\nJan,1\nFeb,2\nQ1 Total,3\nApr,4\nMay,5\nQ2 Total,9\n",
    "years": "year,units\n2023,1\n2023,2\n2023 Total,3\n2024,4\n2024,5\n2024 Total,9\n",
    "prices": "k,price,units\nN,5,1\nN,7,2\nN Total,6,3\nS,5,4\nS,7,5\nS Total,6,9\n",
    "decimal commas": "k;x;units\nN;a;0,5\nN;b;2,5\nSumme;;3\nS;a;1.004,5\nS;b;-995,5\nSumme;;9\n",
    "nested": (
        "region,city,item,units\nN,x,a,1\nN,x,b,2\n,x Total,,3\nN,y,a,4\n,y Total,,4\nN Total,,,7\n"
        "S,z,a,5\n,z Total,,5\nS Total,,,5\nGrand Total,,,12\n"
    ),
}


def read(text, **options):
    return read_table(text.encode(), Options(**options))


def units(path="a.csv", **options):
    total = Flow().read_table(path, **options).group_rows(units=col("units").sum())
    msg = total.output(message=True)
    return msg["payload"]["units"][0], msg.get("warnings", [])


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("name", SUBTOTALS)
def test_subtotals_are_skipped_with_a_note(name):
    reading = read(SUBTOTALS[name])

    assert (reading.frame["units"].sum(), reading.warnings) == (12, [])
    assert any(note.startswith("Skipped as totals: row") for note in reading.notes)


@pytest.mark.exhaustive
def test_the_other_rows_keep_their_lines_and_get_their_own_types():
    reading = read(SUBTOTALS["years"])

    assert list(reading.lines) == [2, 3, 5, 6]
    assert reading.frame["year"].tolist() == [2023, 2023, 2024, 2024]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["grand total", "years", "nested"])
def test_a_workbook_follows_the_same_rule(name):
    book = openpyxl.Workbook()
    for row in csv.reader(io.StringIO(SUBTOTALS[name])):
        book.active.append([int(cell) if cell.isdigit() else cell or None for cell in row])
    book.save("a.xlsx")

    assert_frame_equal(read_table("a.xlsx", Options()).frame, read(SUBTOTALS[name]).frame)


def test_no_footer_rows_keeps_every_row():
    reading = read(SUBTOTALS["grand total"], footer_rows=0)

    assert (len(reading.frame), reading.warnings) == (7, [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "text",
    [
        grouped("North,Total,3", "South,Total,9"),
        "sex,year,n\nM,2023,1\nF,2023,2\nTotal,2023,3\nM,2024,4\nF,2024,5\nTotal,2024,9\n",
        "sex,n\nTotal,3\nM,1\nF,2\n",
    ],
)
def test_the_category_total_stays_with_one_warning(text):
    reading = read(text)

    assert len(reading.frame) == text.count("\n") - 1
    assert ["may be a total" in warning for warning in reading.warnings] == [True]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "rows",
    [
        "Colgate,a,1\nColgate Total,a,1\nElmex,a,3\n",
        "Elmex,a,3\nColgate,a,1\nColgate Total,a,7\n",
        "Up,a,1\nJaws,b,2\nTotal Recall,c,3\nHeat,d,4\n",
        "Up,a,1\nJaws,b,2\nTotal Recall,,8\nHeat,d,4\n",
        "Consumer,a,1\nConsumer,b,2\nSummer,,3\nHeat,d,4\n",
    ],
)
def test_names_with_the_word_total_are_data(rows):
    reading = read(HEAD + rows)

    assert (len(reading.frame), reading.warnings) == (rows.count("\n"), [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("text", "row"),
    [
        (f"{HEAD}{NORTH}{SOUTH}Total,,13\n", 6),
        (f"{HEAD}{NORTH}{SOUTH}Total,,13\nSource: ERP\n", 6),
        (f"{HEAD}{NORTH}{SOUTH}South,Total,13\n".replace("\n", ",x\n").replace("13,x", "13,"), 6),
        (grouped(end="Grand Total,,13\n"), 8),
        (grouped(south="South Total,,10"), 7),
        (grouped("Subtotal,,3", "Subtotal,,10"), 7),
        (grouped("North Total,,4", end="Grand Total,,12\n"), 4),
    ],
)
def test_a_total_that_does_not_add_up_fails_until_the_footer_is_set(text, row):
    with pytest.raises(RefusalError, match=f"the total in row {row} ") as caught:
        read(text)

    skip, keep = (int(remedy.fields["footerRows"]) for remedy in caught.value.remedies)
    assert caught.value.rows.table.index.tolist() == [row - 1]
    assert read(text, footer_rows=skip).frame["units"].sum() == 12
    assert row in read(text, footer_rows=keep).lines


@pytest.mark.exhaustive
def test_every_file_of_a_folder_is_checked():
    Path("in").mkdir()
    for name, text in enumerate([HEAD + NORTH, HEAD + SOUTH, SUBTOTALS["above"], HEAD + NORTH]):
        Path(f"in/{name}.csv").write_text(text)

    assert units("in") == (27, [])


@pytest.mark.exhaustive
def test_a_quoted_marker_stays_in_its_row():
    text = f'{HEAD}North,NA,NA\n{NORTH}North Total,,3\nSouth,"NA",9\nSouth Total,,9\n'

    assert read(text).frame["item"].fillna("").tolist() == ["", "a", "b", "NA"]


@pytest.mark.exhaustive
def test_rows_can_be_appended_below_a_total_that_does_not_add_up():
    Path("a.csv").write_text(HEAD + NORTH)
    Path("log.csv").write_text(f"{HEAD}{SOUTH}Total,,1\n")

    Flow().read_table("a.csv").write_table("log.csv", append=True).flow.run(wait=True).stop()

    assert Path("log.csv").read_text().endswith(NORTH)


@pytest.mark.integration
@pytest.mark.parametrize("is_streamed", [False, True], indirect=True)
@pytest.mark.parametrize(
    ("row", "total", "warns"), [("North Total,,30000", 0, False), ("North,Total,7", 7, True)]
)
def test_a_total_in_the_middle_of_a_large_file_is_found(is_streamed, row, total, warns):
    Path("a.csv").write_text(f"{HEAD}{NORTH * 10_000}{row}\n{SOUTH * 10_000}")

    result, warnings = units()

    assert result == 120_000 + total
    assert ['Row 20002 ("Total") may be' in text for text in warnings] == [True] * warns


@pytest.mark.integration
@pytest.mark.parametrize(
    ("today", "tomorrow"),
    [(HEAD + NORTH, grouped()), *((SUBTOTALS[x],) * 2 for x in ("note", "plain", "label first"))],
)
def test_an_exported_script_skips_and_refuses_the_same_rows(today, tomorrow):
    Path("a.csv").write_text(today)
    script, names = Flow().read_table("a.csv", name="sales").flow.to_python("pandas"), {}

    Path("a.csv").write_text(tomorrow)
    exec(script, names)
    assert_frame_equal(names["sales"], read(tomorrow).frame)

    Path("a.csv").write_text(tomorrow.replace("North,b,2", "North,b,7"))
    with pytest.raises(ValueError, match="does not add up"):
        exec(script, {})


def test_skipping_the_total_is_not_advised_if_the_rows_hold_it_twice():
    text = "place,units\nAustralia,30\nQLD,10\nVIC,20\nCanada,12\nAB,5\nON,7\nGrand Total,42\n"
    with pytest.raises(RefusalError, match=r"twice the total in row 8 .* subtotals") as caught:
        read(text)

    assert [remedy.code for remedy in caught.value.remedies] == ["footer_rows=0"]
    assert ["twice the skipped total" in x for x in read(text, footer_rows=1).warnings] == [True]
    assert read(text.replace("42", "84"), footer_rows=1).warnings == []


JOURNAL = "account,debit,units\nBank,50,{0}\nFees,{0},50\nRent,20,{0}\nBank,{0},20\n"


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("gap", ["", "-"])
@pytest.mark.parametrize("notes", ["", "Generated On: 06/03/2025,,\n", "By Ann,,\n\nPage 1,,\n"])
def test_a_total_without_a_label_is_skipped_if_it_adds_up(gap, notes):
    text, size = f"{JOURNAL.format(gap)},70,70\n{notes}", 1 + notes.count(",,")
    reading = read(text)

    assert reading.frame["units"].sum() == 70
    assert {f'"Footer rows" to {size} to' in warning for warning in reading.warnings} == {True}
    assert_frame_equal(read(text, footer_rows=size).frame, reading.frame)


def test_the_rows_below_one_that_does_not_add_up_stay():
    reading = read(f"{JOURNAL.format('-')},71,72\nPetty cash,,\n")

    assert (len(reading.frame), reading.warnings) == (6, [])


def test_the_warning_of_a_kept_total_counts_the_notes_below_it():
    text = f"{HEAD}a,x,101\nb,x,202\nc,x,304\nAll,x,607\nSource: ERP\n"

    assert '"Footer rows" to 2 to skip it, or to 1 to keep it' in read(text).warnings[-1]
    assert read(text, footer_rows=2).frame["units"].sum() == 607


@pytest.mark.integration
@pytest.mark.parametrize("is_streamed", [False, True], indirect=True)
def test_a_large_file_and_its_script_skip_a_total_above_a_note(is_streamed):
    Path("a.csv").write_text(f"{HEAD}{NORTH * 20_000},,60000\nGenerated today,,\n")

    assert units()[0] == 60_000
    exec(Flow().read_table("a.csv", name="sales").flow.to_python("pandas"), names := {})
    assert names["sales"]["units"].sum() == 60_000
