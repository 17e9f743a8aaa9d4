"""What validation says about sql nodes."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.model import FlowDocument


@pytest.mark.exhaustive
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


URL = "postgresql://etl@localhost/sales"
REPLACE = {"table": "orders", "if_exists": "replace", "file": "shop.db"}


def reported(flow):
    return [each.field for each in flow.check() if each.type == "sql"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("arguments", "engine", "fields"),
    [
        ({"url": URL}, "server", []),
        ({"url": URL, "file": "a.db"}, "sqlite", ["url"]),
        ({"url": URL, "engine": "sqlite"}, "sqlite", ["url", "file"]),
        ({"url": URL, "engine": "duckdb", "file": "a.db"}, "duckdb", ["url"]),
        ({"url": ""}, "sqlite", ["file"]),
        ({"file": ":memory:"}, "sqlite", ["file"]),
        ({"engine": "duckdb", "setup": "ATTACH 'a.db'; USE a"}, "duckdb", []),
    ],
)
def test_a_url_selects_the_server_or_gets_a_warning(arguments, engine, fields, tmp_path):
    flow = Flow()
    flow.inject().sql(table="orders", **arguments).configure(table="sales")
    assert (flow.entry("sql")["engine"], reported(flow)) == (engine, fields)
    stored = Flow.load(flow.save(tmp_path / "a.flow.json"))
    assert (stored.entry("sql")["engine"], reported(stored)) == (engine, fields)


@pytest.mark.exhaustive
@pytest.mark.parametrize("engine", ["sqlite", "duckdb", "server"])
def test_generated_code_keeps_the_engine(engine):
    flow = Flow()
    flow.inject().sql(url="${DATABASE}", engine=engine)
    assert f'engine="{engine}", url="${{DATABASE}}")' in flow.to_python()


def test_a_stored_node_without_an_engine_stays_on_sqlite():
    flow = Flow()
    flow.insert({"id": "n", "type": "sql", "credentials": {"url": URL}})
    assert reported(flow) == ["url"]
    flow["n"].configure(query="SELECT 2")
    assert reported(flow) == ["url"]


def stored_rows(flow):
    return flow.sql('SELECT * FROM "Orders"', file="shop.db")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("build", "warns"),
    [
        (lambda f, new: new.sql(**REPLACE), True),
        (lambda f, new: new.sql("SELECT * FROM payload").sql(**REPLACE).debug(), True),
        (lambda f, new: new.sql(**REPLACE).sql(file="shop.db", disabled=True), True),
        (lambda f, new: new.join_tables(stored_rows(f), how="anti").sql(**REPLACE), True),
        (lambda f, new: f.gather(new, stored_rows(f)).append_tables().sql(**REPLACE), False),
        (lambda f, new: new.sql(**REPLACE).sql(file="shop.db"), True),
        (lambda f, new: new.sql(**REPLACE, replace_with_increment=True), False),
        (lambda f, new: new.sql(table="orders", file="shop.db"), False),
        (lambda f, new: f.read_api("http://localhost/shops").sql(**REPLACE), False),
    ],
)
def test_an_increment_that_replaces_a_final_table_gets_a_warning(build, warns):
    flow = Flow()
    build(flow, flow.read_api("http://localhost/orders", since="id"))
    assert reported(flow) == ["if_exists"] * warns


@pytest.mark.parametrize(
    ("following", "since", "is_staging"),
    [
        ([{"type": "sql"}], "id", True),
        (
            [
                {"type": "link out", "links": ["n3"], "wires": []},
                {"type": "link in"},
                {"type": "sql"},
            ],
            "id",
            True,
        ),
        ([{"type": "sql", "d": True}], "id", False),
        ([{"type": "notify"}], "id", False),
        ([{"type": "sql"}], "", False),
    ],
)
def test_a_stored_replacement_that_sql_follows_is_a_staging_table(following, since, is_staging):
    nodes = {"type": "read api", "since": since}, {"type": "sql", **REPLACE}, *following
    entries = [{"id": f"n{at}", "wires": [[f"n{at + 1}"]], **x} for at, x in enumerate(nodes)]
    assert FlowDocument(entries).entry("n1").get("replace_with_increment", False) == is_staging


@pytest.mark.exhaustive
@pytest.mark.parametrize("wait", [True, False])
def test_a_run_prints_that_a_table_in_memory_is_lost(wait, caplog):
    flow = Flow()
    flow.inject([{"a": 1}]).sql(table="orders")
    flow.run(wait=wait).stop()
    assert caplog.text.count("its rows are lost") == 1
