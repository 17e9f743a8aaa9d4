"""A file reads the same whether Arrow reads it, as a large one, or Python, as a small one."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest

from vgd_kernel.features.tables.formats import delimited
from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.model.errors import FlowError

ROWS = 130
CELLS = {
    "whole": lambda rng: str(rng.randrange(-9, 999)),
    "price": lambda rng: f"{rng.uniform(0, 99):.2f}",
    "day": lambda rng: f"2024-{rng.randrange(1, 13):02}-{rng.randrange(1, 29):02}",
    "city": lambda rng: rng.choice(["Bonn", "Köln", "New York"]),
    "zip": lambda rng: f"{rng.randrange(20_000):05}",
}
ODD_CELLS = ["", " ", "n/a", "NA", "nan", "007", "+5", "1E5", "1.5E-3", "0x1F", " 7", "1.", "inf"]
ODD_CELLS += ["2024-02-30", "2024-01-31 08:00", '"a\nb"', '"4"', "Total", "1.234", "9" * 20]


def some_file(seed: int) -> bytes:
    """Return a table with a header of some shape, and oddities below its first half."""
    rng = random.Random(seed)
    kinds = rng.choices(list(CELLS), k=rng.randrange(2, 6))
    width, separator = len(kinds), rng.choice(",;\t")
    names = [f"{kind} {at}" for at, kind in enumerate(kinds)]
    groups = ["Region", *([rng.choice(["2023", "Plan"]), "", "2024", ""])][:width]
    header = rng.choice([
        [],
        [names],
        [groups, ["", "Q1", "Q2", "Q1", "Q2"][:width]],
        [["", *groups[1:]], ["name", "Q1", "Q2", "Q1", "Q2"][:width]],
        [names, ["", *["[kg]"] * (width - 1)]],
        [["name", "2021", "2022", "2023", "2024"][:width]],
    ])  # fmt: skip
    rows = [[CELLS[kind](rng) for kind in kinds] for _ in range(ROWS)]
    for _ in range(rng.randrange(3)):
        rng.choice(rows[-ROWS // 6 :])[rng.randrange(width)] = rng.choice(ODD_CELLS)
    at = rng.randrange(ROWS - ROWS // 6, ROWS)
    rows[at:at] = rng.choice([[], [], [[]], [[""] * width], header, header])
    above = rng.choice([[], [["Sales"], []], [["Sales", *[""] * (width - 1)]]])
    below = rng.choice([[], [[], ["Source: our books"]], [["Total", *["12"] * (width - 1)]]])
    end = rng.choice(["\n", "\r\n"])
    text = "".join(separator.join(row) + end for row in (*above, *header, *rows, *below))
    return (text.replace(".", ",") if separator == ";" else text).encode()


def outcome(data: bytes) -> Any:
    try:
        reading = read_table(data, Options())
    except FlowError as error:
        return str(error)
    frame = reading.frame
    return frame.dtypes.to_dict(), frame.to_csv(), reading.warnings, reading.notes


def both(data: bytes, monkeypatch: pytest.MonkeyPatch) -> tuple[Any, Any]:
    slow = outcome(data)
    with monkeypatch.context() as patch:
        patch.setattr(delimited, "SAMPLE_BYTES", len(data) * 3 // 4)
        return outcome(data), slow


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "header",
    ["Region,2023,\n,Q1,Q2\n", "Region,a,b\n,[kg],[kg]\n", "Region,2023,2024\n"],
)  # fmt: skip
def test_a_header_that_comes_again_is_left_out_with_all_its_rows(
    header: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    rows = "North,1,2\n" * 50
    fast, slow = both((header + rows * 4 + header + rows[:100]).encode(), monkeypatch)
    assert fast == slow
    assert fast == (*outcome((header + rows * 4 + rows[:100]).encode())[:3], fast[3])
    assert sum("repeats the header" in note for note in fast[3]) == header.count("\n")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("seed", range(8))
def test_both_readers_agree(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    fast, slow = both(some_file(seed), monkeypatch)
    assert fast == slow


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("kind", ["whole", "price", "day"])
@pytest.mark.parametrize("cell", ["NA", "NULL", "n/a", "007", "soon"])
def test_only_the_column_with_a_late_unusual_cell_is_read_as_text(
    kind: str, cell: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rng = random.Random(0)
    rows = [{name: CELLS[name](rng) for name in CELLS} for _ in range(ROWS)]
    rows[-10][kind] = cell
    data = "\n".join([",".join(CELLS), *(",".join(row.values()) for row in rows)]).encode()
    fast, slow = both(data, monkeypatch)
    assert fast == slow

    monkeypatch.setattr(delimited, "SAMPLE_BYTES", len(data) * 3 // 4)
    (path := tmp_path / "t.csv").write_bytes(data)
    columns = delimited.read_delimited(path, Options(), Reading()).columns
    assert {column.name for column in columns if column.values is None} == {kind, "city", "zip"}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "last", ["10:00:00Z", "10:00:00+00:00", "10:00:00+02:00", "10:00:00", "xZ"]
)
def test_both_readers_agree_on_times_in_utc(last: str, monkeypatch: pytest.MonkeyPatch) -> None:
    rows = "1,2024-01-31T08:00:00.5Z\n" * ROWS
    fast, slow = both(f"n,at\n{rows}2,2024-02-01T{last}\n".encode(), monkeypatch)
    assert fast == slow


@pytest.mark.parametrize("decimal", ["", ".", ","])
def test_a_sample_of_short_numbers_gets_the_rule_of_the_general_code(decimal: str) -> None:
    rng, options = random.Random(0), Options(decimal=decimal)
    spellings = ["", "0", "-0", "7", "-12", "007", "9" * 12, "0.5", "-0.0", "1.250", "0.125"]
    spellings += ["12.2024", "2024.01", "1234567.12345678", "20240131", "1.", "1e3"]
    for _ in range(60):
        cells = rng.choices(spellings, k=rng.randrange(1, 4))
        if quick := delimited._plain_sample("x", cells, options):
            general = delimited.type_column(delimited.column_of("x", cells), options)
            assert (quick.rule, quick.values.type) == (general.rule, general.values.type), cells
