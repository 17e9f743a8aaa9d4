"""The text that Arrow produces for a CSV file is that of pandas."""

import datetime
import gzip
from decimal import Decimal

import numpy as np
import pandas as pd
import pytest

from vgd_kernel.features.tables.formats import csv_text as module
from vgd_kernel.features.tables.formats.csv_text import csv_text
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.publishing import LocalPublishing

ROWS = 300
WORDS = ["a", "", " b ", 'say "hi"', "x,y", "x;y", "x|y", "x\ty", "two\nlines", "Köln", None]
FLOATS = [0.0, -0.0, 1.0, 0.1, 1e-4, 9.9e-5, 1e-7, 1e10 - 1, 1e10, 1e15, 1e16, 5e-324, -np.inf]
OBJECTS = [datetime.date(2024, 1, 31), Decimal("1.10"), 1.0, 7, True, "a,b", None, np.nan, pd.NaT]


def usual_table(seed):
    rng = np.random.default_rng(seed)

    def some(cells, dtype):
        return pd.Series([cells[at] for at in rng.integers(0, len(cells), ROWS)], dtype=dtype)

    def times(step, unit):
        steps = rng.integers(-20_000, 20_000, ROWS).astype(f"timedelta64[{step}]")
        column = pd.Series(np.datetime64("1970-01-01", unit) + steps)
        return column.mask(rng.random(ROWS) < 0.1)

    columns = [
        pd.Series(rng.integers(-(2**63), 2**63 - 1, ROWS)),
        some([0, 2**64 - 1], "uint64"),
        some([1, None], "Int8"),
        some([True, False], "bool"),
        some([True, False, None], "boolean"),
        some([*FLOATS, np.nan], "float64"),
        some([*FLOATS, None], "Float64"),
        pd.Series(rng.normal(size=ROWS) * 10.0 ** rng.integers(-8, 18, ROWS)),
        pd.Series(rng.integers(0, 10**6, ROWS) / 100),
        *(some(WORDS, dtype) for dtype in ("string[pyarrow]", "string[python]", "category")),
        some([*WORDS, *OBJECTS], "object"),
        *(times(step, "ns") for step in ("D", "m", "ms", "us", "ns")),
        times("D", "s"),
        times("s", "us"),
        *(some([None], dtype) for dtype in ("datetime64[us]", "float64", "string")),
    ]
    return pd.concat(columns, axis=1, keys=[f"c,{at}" for at in range(len(columns))])


def assert_as_pandas(table, separator=",", decimal="."):
    expected = table.to_csv(index=False, sep=separator, decimal=decimal)
    assert "".join(csv_text(table, separator, decimal)).split("\n") == expected.split("\n")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("seed", "separator"), list(enumerate(",;\t|")))
def test_arrow_writes_usual_columns_as_pandas_does(seed, separator):
    table = usual_table(seed)
    assert module._lines(table, separator, ".")
    assert_as_pandas(table, separator)


@pytest.mark.parametrize(
    "column",
    [
        pd.Series(["a\rb", "c"], dtype="string"),
        pd.Series([0.1, 2], dtype="float32"),
        pd.Series([1, 2], dtype="category"),
        pd.Series(["0999-01-01", "2024-01-01"], dtype="datetime64[s]"),
        pd.Series(pd.to_datetime(["2024-01-01", None], utc=True)),
        pd.Series(pd.period_range("2024-01", periods=2, freq="M")),
    ],
    ids=lambda column: str(column.dtype),
)
def test_other_columns_are_left_to_pandas(column):
    assert_as_pandas(pd.DataFrame({"n": 1, "x": column.repeat(ROWS)}))


def test_other_layouts_are_left_to_pandas():
    table = usual_table(0)
    assert_as_pandas(table, ";", ",")
    assert_as_pandas(table, " ")
    for part in (table.iloc[:, [2]], table.iloc[:, :0], table.head(0), table.head(3)):
        assert_as_pandas(part)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("name", "encoding"), [("t.csv", "utf-16"), ("t.csv.gz", "utf-8-sig"), ("t.tsv", "cp1252")]
)
def test_a_large_file_is_encoded_and_compressed_like_a_small_one(name, encoding, tmp_path):
    table = pd.DataFrame({"n": range(60_000), "city": "Köln"})
    path = tmp_path / name
    write(table, str(path), Style(encoding=encoding), LocalPublishing(), Options())
    data = gzip.decompress(path.read_bytes()) if name.endswith(".gz") else path.read_bytes()
    separator = "\t" if name.endswith(".tsv") else ","
    assert data == table.to_csv(index=False, sep=separator).encode(encoding)


@pytest.mark.exhaustive
def test_times_have_the_precision_of_their_batch():
    table = pd.DataFrame(0, range(2100), range(99)).assign(at=pd.Timestamp("2024-01-31"))
    table.loc[1500, "at"] += pd.Timedelta(seconds=1)
    assert_as_pandas(table)
