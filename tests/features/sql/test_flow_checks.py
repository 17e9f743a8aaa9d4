"""What validation says about sql nodes."""

import pytest

from vgd_kernel import Flow


@pytest.mark.parametrize(
    ("fields", "severities"),
    [
        ({"file": "shop.duckdb"}, ["warning"]),
        ({"file": "shop.duckdb", "engine": "duckdb"}, []),
        ({"file": "shop.db"}, []),
    ],
)
def test_a_duckdb_file_name_in_sqlite_is_reported(fields, severities):
    flow = Flow()
    flow.inject().sql(table="orders", **fields)
    assert [each.severity for each in flow.check() if each.field == "engine"] == severities
