"""Finds the columns of a PostgreSQL result whose values psycopg does not return as they are."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Any

from vgd_kernel.features.sql.results import fits_float

_CHAR, _NUMERIC = 1042, 1700  # type OIDs
_INTERVALS, _JSON = (1186, 1187), (114, 199, 3802, 3807)  # with their arrays
_QUOTED_JSON = re.compile(rb'\s*"\s*(-?\d[\d.eE+-]*\s*"|(true|false|null)\s*"|[\[{]|\\")')
_LONG_FRACTION = re.compile(rb'(?<![\w."-])-?(?=[\d.]{17})\d+\.\d+(?![\w."])')


def odd_type(result: Any, at: int) -> str:
    """Return how a column of libpq's result differs, as `Fetched.declared` names it, or ""."""
    oid = result.ftype(at)
    cells = (bytes(result.get_value(row, at) or b"") for row in range(result.ntuples))
    if oid == _NUMERIC and result.ftable(at):  # it is stored, so it is no quotient
        return "DECIMAL"
    if oid == _CHAR and any(cell.endswith(b" ") for cell in cells):
        return "CHAR"
    if oid in _INTERVALS and any(b"mon" in cell or b"year" in cell for cell in cells):
        return "MONTHS"
    for cell in cells if oid in _JSON else ():
        if _QUOTED_JSON.match(cell):
            return "JSON STRING"
        if not all(fits_float(Decimal(x.decode())) for x in _LONG_FRACTION.findall(cell)):
            return "JSON DECIMAL"
    return ""
