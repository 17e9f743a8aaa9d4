"""A stored column gets a warning for each thing that it loses."""

from decimal import Decimal

import pandas as pd
import pytest

from vgd_kernel.features.sql.model import Arguments, Database
from vgd_kernel.features.sql.nodes._losses import losses

LONG = Decimal("12345678901234567.89")
FINE = pd.Timestamp("2023-11-14 23:13:20.123456789", tz="Europe/Berlin")


@pytest.mark.parametrize(
    ("engine", "type", "cell", "effects"),
    [
        ("duckdb", "TIMESTAMP", FINE, ["drops nanoseconds", "drops the time zone"]),
        ("duckdb", "TIMESTAMP_S", FINE.tz_localize(None), ["drops fractions"]),
        ("duckdb", "TIMESTAMPTZ_NS", FINE.tz_convert("UTC"), []),
        ("duckdb", "INTERVAL", pd.Timedelta(1), ["drops nanoseconds"]),
        ("duckdb", "DECIMAL(20,1)", LONG, ["may round"]),
        ("duckdb", "DECIMAL(20,2)", LONG, []),
        ("duckdb", "DECIMAL(20,1)", 0.1 + 0.2, []),
        ("duckdb", "DOUBLE", LONG, ["15 digits"]),
        ("sqlite", "DECIMAL(20,2)", LONG, ["15 digits"]),
        ("sqlite", "INTEGER", 2**60 + 1, []),
        ("sqlite", "TIMESTAMP", FINE, ["is read back without nanoseconds"]),
    ],
)
def test_no_loss_hides_another(engine, type, cell, effects):
    table, database = pd.DataFrame({"at": [cell]}), Database(engine=engine, table="t")
    warnings = losses(Arguments(table, table), "", database, {"t": {"at": type}})
    for warning, effect in zip(warnings, effects, strict=True):
        assert effect in warning
