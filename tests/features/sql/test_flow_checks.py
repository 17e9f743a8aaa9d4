"""What validation says about sql nodes."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.cli.main import main


@pytest.mark.parametrize(
    ("fields", "has_note"),
    [
        ({"file": "shop.duckdb"}, True),
        ({"file": "shop.duckdb", "engine": "duckdb"}, False),
        ({"file": "shop.db"}, False),
    ],
)
def test_a_duckdb_file_name_in_sqlite_is_a_note(fields, has_note, tmp_path, capsys):
    flow = Flow()
    flow.inject().sql(table="orders", **fields)
    flow.save(tmp_path / "shop.flow.json")
    assert main(["check", "--strict", str(tmp_path / "shop.flow.json")]) == 0
    assert ("is opened with SQLite" in capsys.readouterr().out) == has_note
