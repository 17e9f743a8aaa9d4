"""Plain numbers and dates beside markers such as NA are read as the general parsers read them."""

import random

import pyarrow as pa
import pytest

from vgd_kernel.features.tables.formats import dates, numbers
from vgd_kernel.features.tables.formats.cells import TEXT, Column
from vgd_kernel.features.tables.formats.column_readers import type_column
from vgd_kernel.features.tables.formats.options import Options

MARKERS = ["NA", "NULL", "n/a", "-", ".", "NaN", "soon", None]
NUMBERS = [
    ["0", "7", "-12", "1234"],
    ["2.5", "-0.25", "3", "1e-05", "1.5E+10"],
    ["2,5", "-0,25", "3"],
    ["1.234", "12.500", "8"],
    ["1.2024", "12.2023"],
]
ODD_NUMBERS = ["007", "+5", "1.", ".5", "12E3", "1e999", "inf", "INF", "1,234", "5%", "9" * 20]
ODD_NUMBERS += ["0.1234567890123456789", "-0", "-01.5", "1 000", "12-"]
DATES = [
    ["2024-01-31", "1999-12-01"],
    ["2024-01-31 08:00:00", "2024-02-01 23:59:59"],
    ["2024-01-31T08:00:00", "2024-02-01T23:59:59.25"],
    ["2024-01-31T08:00:00Z", "2024-02-01T23:59:59Z"],
    ["2024-01-31 08:00:00.000000001"],
]
ODD_DATES = ["2024-02-30", "0024-01-01", "2024-01-31 08:00", "31.01.2024"]


def outcomes(families, odd_cells, seed):
    rng = random.Random(seed)
    for _ in range(15):
        cells = rng.choices(rng.choice(families), k=8) + rng.choices(MARKERS, k=rng.randrange(3))
        cells += rng.choices(odd_cells, k=rng.choice([0, 0, 1]))
        rng.shuffle(cells)
        column = Column("x", pa.chunked_array([cells[:4], cells[4:]], TEXT))
        options = Options(
            decimal=rng.choice(["", "", ".", ","]),
            types=rng.choice([{}, {}, {"x": "number" if families is NUMBERS else "date"}]),
        )
        typed = type_column(column, options)
        values = typed.values.type, typed.values.cast(TEXT).to_pylist()
        yield cells, values, typed.rule, typed.misfits, typed.expected, typed.remark


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(8))
def test_plain_numbers_are_read_as_by_the_general_parser(seed, monkeypatch):
    monkeypatch.setattr(numbers, "_FIRST_CELLS", 3)
    fast = list(outcomes(NUMBERS, ODD_NUMBERS, seed))
    monkeypatch.setattr(numbers, "_plain_numbers", lambda *_: None)
    assert fast == list(outcomes(NUMBERS, ODD_NUMBERS, seed))


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(4))
def test_dates_with_markers_are_read_as_by_the_general_parser(seed, monkeypatch):
    fast = list(outcomes(DATES, ODD_DATES, seed))
    monkeypatch.setattr(dates, "_without_markers", lambda texts: texts)
    assert fast == list(outcomes(DATES, ODD_DATES, seed))
