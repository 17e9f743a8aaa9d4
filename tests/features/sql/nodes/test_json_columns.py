"""Copies of PostgreSQL's JSON columns, to each engine and to Parquet."""

import json
import os
import subprocess
import sys
from decimal import Decimal
from itertools import count

import duckdb
import pandas as pd
import psycopg
import pytest
import releases
from pyarrow import parquet
from sql_nodes import Desk

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import RunFailedError

pytestmark = [pytest.mark.needs("postgresql"), pytest.mark.exhaustive]

UNIFORM = ['{"setting": "seats", "value": 3}', '{"setting": "rooms", "value": 4}', None]
ODD = [
    '{"setting": "plan", "value": "pro"}', "{}", "[]", '[1, "a", {"b": null}]', "null", None,
    '"text"', '"12"', '"{\\"a\\": 1}"', '""', "3", "2.5", "true", '{"a": true, "b": [1, true]}',
    "9007199254740993", '{"n": 123456789012345678901234567890}', "0.12345678901234567891",
    '{"n": [0.12345678901234567892]}', '{"ü\\\\": "\\t\\n😀"}',
]  # fmt: skip
_numbers = count()


def exact(document):
    """Return a document, or the nested value that stands for it, in a comparable form."""
    if document is None:
        return "NULL"
    text = document if isinstance(document, str) else json.dumps(document)
    return json.loads(text, parse_float=lambda x: [Decimal(x)], parse_int=lambda x: [Decimal(x)])


class Source:
    def __init__(self, url, type="jsonb"):
        self.url, self.table, self.documents = url, f"events{next(_numbers)}", []
        self.run(f"CREATE TABLE {self.table} (id INT PRIMARY KEY, day INT, doc {type})")

    def run(self, sql, *values):
        with psycopg.connect(self.url) as connection:
            cursor = connection.execute(sql, values or None)
            return cursor.fetchall() if cursor.description else None

    def night(self, documents, write, output="dataframe", **query):
        """Add documents, copy their rows with ``write``, and return the warnings."""
        first = len(self.documents)
        self.documents += documents
        for id, text in enumerate(documents, first):
            self.run(f"INSERT INTO {self.table} VALUES (%s, %s, %s)", id, first, text)
        sql = f"SELECT * FROM {self.table} WHERE id >= {first} ORDER BY id"
        flow = Flow()
        write(flow.sql(sql, url=self.url, output=output, **query))
        with flow.run(wait=True) as live:
            return [line.text for line in live.logs() if line.level == "warn"]

    def equals(self, copied):
        assert list(map(exact, copied)) == list(map(exact, self.documents))


@pytest.fixture
def source(url, stack):
    return Source(url)


def into(desk, **config):
    place = {"url": desk.config["credentials"]["url"]} if "credentials" in desk.config else {}
    place = place or {"engine": desk.config["engine"], "file": desk.config["file"]}
    return lambda rows: rows.sql(table=f"{desk.table}_copy", **place, **config)


def stored(desk):
    cell = {"postgresql": "doc::text", "duckdb": "doc::JSON::VARCHAR"}.get(desk.engine, "doc")
    return [row["doc"] for row in desk.rows(f"SELECT {cell} AS doc FROM @_copy ORDER BY id")]


@pytest.mark.parametrize("output", ["rows", "dataframe", "arrow"])
@pytest.mark.parametrize(
    "mode", [{}, {"if_exists": "upsert", "keys": ["id"]}], ids=["append", "upsert"]
)
def test_any_document_is_copied_to_a_table(source, desk, output, mode):
    assert source.night(UNIFORM, into(desk, **mode), output) == []
    warnings = source.night(ODD, into(desk, **mode), output)
    assert ["now holds JSON text" in x for x in warnings] == [True] * (desk.engine == "duckdb")
    for documents in (['"alone"'], ["7", "8"], [None], [], ['{"a": 1}', '{"b": 2}']):
        assert source.night(documents, into(desk, **mode), output) == []
    source.equals(stored(desk))


@pytest.mark.parametrize("first", [['"a"'], ["1"], [None], ["{}"], ["[]"], ['{"a": null}']])
def test_the_first_documents_do_not_limit_the_later_ones(source, desk, first):
    for documents in (first, ['{"a": "x"}', '["y"]'], ['"z"']):
        source.night(documents, into(desk, if_exists="upsert", keys=["id"]))
    if desk.engine == "sqlite" and first == ["1"]:  # a column of numbers takes plain strings too
        assert stored(desk) == [1, '{"a": "x"}', '["y"]', "z"]
        return
    source.equals(stored(desk))


@pytest.mark.parametrize("type", ["json", "jsonb"])
@pytest.mark.parametrize("if_exists", ["append", "replace"])
def test_postgresql_keeps_the_type(url, stack, type, if_exists):
    source, desk = Source(url, type), Desk(stack, engine="server", credentials={"url": url})
    source.night(["1"], into(desk, if_exists=if_exists))
    source.run(f"CREATE VIEW {desk.table}_view AS SELECT doc FROM {desk.table}_copy")
    source.night(["1e400", '"a"'], into(desk, if_exists=if_exists))
    rows = source.run(f"SELECT pg_typeof(doc)::text, doc::text FROM {desk.table}_view")
    assert [(name, exact(text)) for name, text in rows[-2:]] == [
        (type, exact("1e400")),
        (type, "a"),
    ]


@pytest.mark.parametrize("output", ["rows", "dataframe", "arrow"])
@pytest.mark.parametrize("mode", [{"append": True}, {"keys": ["id"]}], ids=["append", "upsert"])
@pytest.mark.parametrize(
    "place", [{"path": "copy.parquet"}, {"path": "copy", "partition_by": "day"}]
)
def test_any_document_is_copied_to_parquet(source, output, mode, place):
    def write(rows):
        rows.write_table(**place, **mode)

    def copied():
        return parquet.read_table(place["path"]).sort_by("id")["doc"].to_pylist()

    for documents in (UNIFORM, ['{"setting": "share", "value": 0.5}'], [None]):
        assert source.night(documents, write, output) == []
    assert copied()[0] == {"setting": "seats", "value": 3}
    [warning] = source.night(['{"setting": "seats", "value": "five"}'], write, output)
    assert "now holds JSON text" in warning
    for documents in (ODD, ['"alone"'], [], UNIFORM):
        assert source.night(documents, write, output) == []
    source.equals(copied())


def test_documents_stay_with_their_rows_through_steps_and_increments(source, url, stack):
    desk = Desk(stack, engine="server", credentials={"url": url})
    desk.engine = "postgresql"

    def write(rows):
        into(desk)(rows.sort_rows("id", descending=True).filter_rows(col("id") >= 0))

    source.night(ODD, write, since="id")
    source.equals(stored(desk))


def test_documents_whose_rows_cannot_be_found_are_refused(source, url, stack):
    desk = Desk(stack, engine="server", credentials={"url": url})
    with pytest.raises(RunFailedError, match="JSON null would be stored as NULL"):
        source.night(["null", None], lambda rows: into(desk)(rows.select_columns("doc")))

    def without_nulls(rows):
        into(desk)(rows.filter_rows(col("id") == 4).select_columns("doc"))

    assert source.night(["null", None, "{}"], without_nulls) == []


def test_a_column_that_a_step_has_converted_is_no_json(source, url, stack):
    desk = Desk(stack, engine="server", credentials={"url": url})

    def write(rows):
        into(desk)(rows.pipe(lambda table: table.assign(doc=table["doc"].str["value"])))

    source.night(UNIFORM[:2], write)
    assert source.run(f"SELECT pg_typeof(doc)::text FROM {desk.table}_copy")[0] == ("bigint",)


def test_an_extracted_value_keeps_its_plain_type(source, url):
    source.night(UNIFORM[:1], lambda rows: None)
    flow, query = (
        Flow(),
        f"SELECT doc -> 'setting' AS name, doc -> 'value' AS n FROM {source.table}",
    )
    flow.sql(query, url=url).write_table("values.parquet")
    flow.run(wait=True)
    assert parquet.read_table("values.parquet").to_pylist() == [{"name": "seats", "n": 3}]


@pytest.mark.parametrize("shape", [list, pd.DataFrame])
def test_objects_of_several_shapes_from_any_source_are_json(desk, shape):
    documents = [{"value": 3}, {"value": "pro"}, [1], "text", None]
    rows = [{"id": id, "doc": each} for id, each in enumerate(documents)]
    desk.rows("", shape(rows), table=f"{desk.table}_copy")
    assert [text and json.loads(text) for text in stored(desk)] == documents


def test_documents_reach_a_sandbox(source, stack):
    desk = Desk(stack, engine="duckdb", file="plant.db")
    desk.engine = "duckdb"

    def write(rows):
        rows.flow.add("sandbox", id="box", scope="nodes", write="plant.db", cpu_s=60, time_s=120)
        into(desk, sandbox="box")(rows)

    for documents in (UNIFORM, ODD):
        source.night(documents, write)
    source.equals(stored(desk))


TYPED_PLACES = {
    "file": ("write_table", {"path": "a.parquet", "append": True}),
    "keyed file": ("write_table", {"path": "b.parquet", "keys": ["id"]}),
    "folder": ("write_table", {"path": "c", "partition_by": "day", "append": True}),
    "keyed folder": ("write_table", {"path": "d", "partition_by": "day", "keys": ["id"]}),
    "table": ("sql", {"table": "t", "engine": "duckdb", "file": "e.db"}),
    "keyed table": (
        "sql",
        {"table": "t", "engine": "duckdb", "file": "f.db", "if_exists": "upsert", "keys": ["id"]},
    ),
}


def to(place):
    method, config = TYPED_PLACES[place]
    return lambda rows: getattr(rows, method)(**config)


def values_in(place):
    config = TYPED_PLACES[place][1]
    if "path" in config:
        return parquet.read_table(config["path"]).sort_by("id")["doc"].to_pylist()
    with duckdb.connect(config["file"]) as connection:
        return [cell for (cell,) in connection.sql("SELECT doc FROM t ORDER BY id").fetchall()]


@pytest.mark.parametrize(
    ("place", "output"), list(zip(TYPED_PLACES, ["rows", "dataframe", "arrow"] * 2, strict=True))
)
def test_objects_with_different_keys_are_a_struct_that_widens(source, place, output):
    assert source.night(['{"a": 1}', '{"b": [{"x": 1}]}', "null"], to(place), output) == []
    assert values_in(place) == [{"a": 1, "b": None}, {"a": None, "b": [{"x": 1}]}, None]
    for documents in (['{"c": true}'], ["{}"], ['{"a": 0.5, "b": [{"y": "z"}]}']):
        assert source.night(documents, to(place), output) == []
    empty = dict.fromkeys("abc")
    assert values_in(place) == [
        empty | {"a": 1},
        empty | {"b": [{"x": 1, "y": None}]},
        None,
        empty | {"c": True},
        empty,
        empty | {"a": 0.5, "b": [{"x": None, "y": "z"}]},
    ]


@pytest.mark.parametrize("place", ["file", "keyed folder", "table"])
def test_widening_rounds_no_stored_number(source, place):
    source.night(['{"a": 9007199254740993}'], to(place))
    [warning] = source.night(['{"a": 0.5}'], to(place))
    assert "now holds JSON text" in warning
    source.equals(values_in(place))


@pytest.mark.parametrize("values", [["a", "12"], [1, 2], [True, False], ['{"a": 1}', '{"b": 2}']])
@pytest.mark.parametrize("place", ["file", "keyed folder", "table"])
def test_plain_values_keep_their_type(source, place, values):
    for value in values:
        assert source.night([json.dumps(value), None], to(place)) == []
    assert list(map(repr, values_in(place)[::2])) == list(map(repr, values))


@pytest.mark.parametrize("first", [["a", "12"], [1, 2], [True, False]])
@pytest.mark.parametrize("place", ["file", "folder", "table"])
def test_plain_values_become_json_beside_other_documents(source, place, first):
    source.night(list(map(json.dumps, first)), to(place))
    [warning] = source.night(['{"a": 1}'], to(place))
    assert "now holds JSON text" in warning
    assert source.night(['"z"'], to(place)) == []
    source.equals(values_in(place))


def test_an_interrupted_conversion_of_a_folder_is_completed(source, tmp_path):
    for documents in (['{"a": 1}'], ['{"a": 2}']):
        source.night(documents, to("folder"))
    [path] = (tmp_path / "c/day=1").glob("*.parquet")
    unconverted = path.read_bytes()
    source.night(["[3]"], to("folder"))
    path.write_bytes(unconverted)
    source.night(["[4]"], to("folder"))
    source.equals(values_in("folder"))


def test_a_type_that_the_user_declared_stays(source):
    with duckdb.connect("e.db") as connection:
        connection.execute("CREATE TABLE t (id INT, day INT, doc MAP(TEXT, INT))")
    source.night(['{"a": 1}'], to("table"))
    assert values_in("table") == [{"a": 1}]


OLD_JOB = """
import json, sys, vgd_kernel as vgd
for query, url, method, config in json.loads(sys.argv[1]):
    flow = vgd.Flow()
    getattr(flow.sql(query, url=url, output="dataframe"), method)(**config)
    flow.run(wait=True)
"""


def run_on_old_version(folder, copies):
    (folder / "old").mkdir()
    environment = os.environ | {"PYTHONPATH": releases.unpack("0.3.0.dev3", folder / "old")}
    steps = [(f"SELECT * FROM {source.table}", source.url, *write) for source, write in copies]
    subprocess.run([sys.executable, "-c", OLD_JOB, json.dumps(steps)], env=environment, check=True)


def test_a_job_continues_on_the_structs_of_an_old_version(url, stack, tmp_path):
    sources = {place: Source(url) for place in TYPED_PLACES}
    for source in sources.values():
        source.night(['{"a": 1}', '{"b": "x"}'], lambda rows: None)
    run_on_old_version(tmp_path, [(sources[place], TYPED_PLACES[place]) for place in sources])
    for place, source in sources.items():
        assert source.night(['{"a": 2}'], to(place)) == []
        assert values_in(place) == [{"a": 1, "b": None}, {"a": None, "b": "x"}, {"a": 2, "b": None}]
        assert source.night(['{"c": 3}'], to(place)) == []
        assert [row["c"] for row in values_in(place)] == [None, None, None, 3]


def test_a_job_continues_on_the_plain_columns_of_an_old_version(url, desk, tmp_path):
    place = desk.config.get("credentials") or {"engine": desk.engine, "file": desk.config["file"]}
    copies = []
    for value in ("a", 1, True):
        source = Source(url)
        source.night([json.dumps(value)], lambda rows: None)
        copies.append((source, ("sql", {"table": f"{desk.table}_{source.table}", **place})))
    run_on_old_version(tmp_path, copies)
    for (source, (_, config)), value in zip(copies, ("a", 1, True), strict=True):

        def write(rows, config=config):
            rows.sql(**config)

        assert source.night([json.dumps(value)], write) == []
        query = f"SELECT doc FROM {config['table']} ORDER BY id"
        assert [row["doc"] for row in desk.rows(query)] == [value, value]
        source.night(['{"b": 2}'], write)
        if desk.engine == "sqlite" and value is True:
            source.documents[:2] = ["1", "1"]  # it has no booleans
        if desk.engine == "postgresql":
            query = query.replace("doc", "doc::text AS doc")
        source.equals([row["doc"] for row in desk.rows(query)])
