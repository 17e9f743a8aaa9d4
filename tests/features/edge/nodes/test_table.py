"""The table node, on a real file, and ``vgd table``."""

import json

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.engine import RunOptions
from vgd_kernel.features.edge.nodes.table import Table
from vgd_kernel.features.edge.table_model import EdgeTables
from vgd_kernel.features.edge.tables import statements
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.testing import run_node

pytestmark = pytest.mark.asyncio

STOCK = {"table": "stock", "columns": "count: integer, ok: boolean, tags: json", "key": "part"}
BOLT = {"part": "bolt", "count": 2, "ok": True, "tags": {"size": ["m8"]}}


@pytest.fixture
def use(tmp_path):
    tables = TableFile(tmp_path / "tables.sqlite")

    async def run(action, payload=None, params=(), **config):
        """Return the payload that leaves the node, or the text of its last error."""
        node = Table(**{**STOCK, **config}, action=action)
        options = RunOptions(services={EdgeTables: tables})
        outcome = await run_node(node, [{"payload": payload, "params": params}], options=options)
        return outcome.outputs[0][0]["payload"] if outcome.outputs[0] else outcome.errors[-1]

    yield run
    tables.close()


async def test_rows_are_written_changed_read_and_deleted(use):
    assert await use("write", BOLT) == BOLT
    nut = {"part": "nut", "count": None, "ok": False, "tags": None}
    changes = [{"Part": "bolt", "COUNT": " 3"}, {"part": "nut", "ok": "false"}]
    assert await use("write", changes) == [{**BOLT, "count": 3}, nut]
    assert await use("read", {"ok": False}) == [nut]
    assert await use("delete", BOLT) == [{**BOLT, "count": 3}]
    assert await use("read", 1700000000) == [nut]
    assert await use("conflicts") == []


async def test_a_row_without_an_id_gets_one(use):
    rows = await use("write", [{"count": 1}, {"count": 1}], key="id")
    assert len({row["id"] for row in rows}) == 2


async def test_sql_takes_values_as_parameters_only(use):
    part = "x'); DROP TABLE stock; --"
    await use("sql", params=[part], sql="INSERT INTO stock (part, tags) VALUES (?, '[1, 2]')")
    query = "SELECT part, sum(value) AS n FROM stock, json_each(tags) WHERE part = :part"
    assert await use("sql", params={"part": part}, sql=query) == [{"part": part, "n": 3}]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("row", "text"),
    [
        ("bolt", "must be an object"),
        ({"count": 1}, "which is the key of table stock"),
        ({"part": "a", "colour": 1}, "has no column 'colour'. Available columns: part, count"),
        ({"part": "a", "count": 1.5}, "must be an integer"),
        ({"part": "a", "count": 2**63}, "at most 64 bits"),
        ({"part": "a", "ok": "perhaps"}, "must be true or false"),
        ({"part": "a", "tags": {1, 2}}, "but got a set"),
        ({"part": "a", "tags": "x" * 70_000}, "limit of 65,536"),
    ],
)
async def test_a_row_that_does_not_fit_is_an_error_and_none_beside_it_is_written(use, row, text):
    assert text in await use("write", [BOLT, row])
    assert await use("read") == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("sql", "text"),
    [
        ("DROP TABLE stock", "not authorized"),
        ("DELETE FROM vgd_version", "not authorized"),
        ("COMMIT", "not authorized"),
        ("SELECT 1; DELETE FROM stock", "one statement at a time"),
        ("UPDATE stock SET count = 'many'", "count must be integer"),
        ("SELECT colour FROM stock", "no such column: colour"),
        ("WITH RECURSIVE n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n", "0 s"),
    ],
)
async def test_sql_that_is_wrong_or_endless_changes_nothing(use, monkeypatch, sql, text):
    monkeypatch.setattr(statements, "LIMIT_S", 0.0)
    await use("write", BOLT)
    assert text in await use("sql", sql=sql)
    assert await use("read") == [BOLT]


async def test_an_empty_object_deletes_nothing(use):
    await use("write", BOLT)
    assert "To delete all rows, use SQL" in await use("delete", {})


async def test_columns_are_added_but_keys_and_types_stay(use):
    await use("write", BOLT)
    assert await use("read", columns="note") == [{"part": "bolt", "note": None}]
    assert "A type cannot be changed" in await use("read", columns="count: text")
    assert "A key cannot be changed" in await use("read", key="id")


@pytest.mark.parametrize(
    "config",
    [
        {"table": 'a"b'},
        {"columns": "a: float"},
        {"columns": "a, A"},
        {"key": "ok"},
        {"action": "sql"},
    ],
)
async def test_a_wrong_form_is_found_before_the_start(config):
    with pytest.raises(ValueError, match=r"expected|listed twice|an SQL statement"):
        Table(**{**STOCK, **config})


async def test_the_command_shows_tables_rows_and_conflicts(use, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    await use("write", BOLT)
    assert [main(["table", *words.split()]) for words in ("rows Stock --json", "list")] == [0, 0]
    assert [main(["table", "conflicts", name]) for name in ("stock", "other")] == [0, 2]
    out, err = capsys.readouterr()
    row, _, summary, conflicts = out.splitlines()
    assert (json.loads(row), summary.split()[:3]) == (BOLT, ["stock", "1", "part"])
    assert conflicts == "No conflicts."
    assert "Available tables: stock" in err
