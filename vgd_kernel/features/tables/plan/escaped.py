"""Scans CSV files whose quotes are escaped with a backslash, which polars cannot parse.

The query process calls it, so it imports only polars.
"""

from functools import partial
from pathlib import Path
from typing import Any

import polars as pl


def unescaped(lines: bytes) -> bytes:
    """Return lines without control characters, with doubled quotes instead of escapes."""
    return lines.replace(b"\\\\", b"\0").replace(b'\\"', b'""').replace(b"\0", b"\\")


def scan_escaped(path: Path, header_lines: int, arguments: dict[str, Any]) -> pl.LazyFrame:
    """Return the rows of a file, given the arguments of `polars.read_csv`."""
    lines = pl.scan_csv(
        path, has_header=False, separator="\0", quote_char=None, schema={"line": pl.String},
        skip_lines=header_lines, glob=False,
    )  # fmt: skip
    parse, row = partial(_parsed, arguments), pl.Struct(arguments["schema"])
    return lines.select(pl.col("line").map_batches(parse, row, is_elementwise=True)).unnest("line")


def _parsed(arguments: dict[str, Any], lines: pl.Series) -> pl.Series:
    text = unescaped(lines.str.join("\n").cast(pl.Binary).item())
    return pl.read_csv(text, raise_if_empty=False, **arguments).to_struct()
