"""The same statements through an sql node and through apsw, duckdb and psycopg alone."""

from __future__ import annotations

import asyncio
import contextlib
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from figures import Measure, Row, beside

from sql.api_load import api_rows
from sql.sensors import sensor_rows
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import installed

SETUP = """CREATE TABLE readings (id INTEGER PRIMARY KEY, name TEXT, value FLOAT8);
    INSERT INTO readings
    WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99)
    SELECT a.i * 1000 + b.i * 10 + c.i, 'sensor ' || a.i, b.i * 0.5
    FROM n a, n b, n c WHERE c.i < 10;
    CREATE TABLE log (value FLOAT8)"""
LOOKUP = "SELECT * FROM readings WHERE id = ?"
EVERYTHING = "SELECT * FROM readings"
INSERT = "INSERT INTO log VALUES (?)"
BATCH = 1000
LIBRARIES = {"SQLite": "apsw", "DuckDB": "duckdb", "PostgreSQL": "psycopg"}


async def _through_node(
    config: dict[str, Any], payloads: Sequence[Any], laps: int, *beside: dict[str, Any]
) -> list[float]:
    """Return the seconds of each lap, in which all payloads are sent at once."""
    entries = [
        {"id": "t", "type": "tab"},
        {"id": "sql", "type": "sql", "z": "t", "wires": [["end"]], **config},
        {"id": "catch", "type": "catch", "z": "t", "wires": [["end"]]},
        {"id": "end", "type": "junction", "z": "t"},
        *beside,
    ]
    run = await start(FlowDocument(entries), installed(), RunOptions(services=runtime_services()))
    assert not run.problems, run.problems
    arrived: asyncio.Queue[Message] = asyncio.Queue()
    run.tap("end", arrived.put_nowait)

    async def lap() -> None:
        for payload in payloads:
            run.send("sql", {"payload": payload})
        for _ in payloads:
            msg = await arrived.get()
            assert "error" not in msg, msg["error"]

    try:
        return await _timed(lap, laps)
    finally:
        await run.stop()


async def _timed(lap: Callable[[], Awaitable[None] | Any], laps: int) -> list[float]:
    seconds = []
    for _ in range(laps + 1):
        began_s = time.perf_counter()
        if asyncio.iscoroutine(outcome := lap()):
            await outcome
        seconds.append(time.perf_counter() - began_s)
    return seconds[1:]  # the first opens the database


def _scaled(seconds: list[float], scale: float) -> list[float]:
    return [each * scale for each in seconds]


async def _engine_rows(name: str, config: dict[str, Any], bare: Any, laps: int) -> list[Row]:
    mark = "%s" if config["engine"] == "server" else "?"
    lookup, insert = LOOKUP.replace("?", mark), INSERT.replace("?", mark)
    bare.execute(SETUP)

    def rows_of(query: str, *values: Any) -> list[dict[str, Any]]:
        rows = bare.execute(query, values).fetchall()
        return [dict(zip(("id", "name", "value"), row, strict=True)) for row in rows]

    def write() -> None:
        cursor = bare.cursor()
        cursor.execute("BEGIN")
        cursor.executemany(insert, [(0.5,)] * BATCH)
        cursor.execute("COMMIT")

    each = {"query": INSERT}
    cases = [
        (
            "one row by key",
            "us",
            1e6,
            lambda: rows_of(lookup, 7),
            {"query": LOOKUP},
            [7],
            100 * laps,
        ),
        ("100,000 rows", "ms", 1e3, lambda: rows_of(EVERYTHING), {"query": EVERYTHING}, [0], laps),
        ("insert 1,000 messages", "us a row", 1e6 / BATCH, write, each, [0.5] * BATCH, laps),
    ]
    if config["engine"] == "duckdb":
        arrow = {"query": EVERYTHING, "output": "arrow"}
        table = lambda: bare.sql(EVERYTHING).to_arrow_table()  # noqa: E731 - as its neighbours
        cases.append(("100,000 rows as Arrow", "ms", 1e3, table, arrow, [0], laps))
    if config["engine"] == "server":
        one = partial(bare.execute, insert, [0.5])
        cases.append(("insert one row", "us", 1e6, one, {"query": INSERT}, [0.5], 100 * laps))
    rows = []
    for case, unit, scale, library, node, payloads, count in cases:
        seconds = await _timed(library, count)
        through = await _through_node(config | node, payloads, count)
        ours, theirs = _scaled(through, scale), _scaled(seconds, scale)
        rows.append(beside(f"{name}: {case}", unit, ours, LIBRARIES[name], theirs))
    return rows


async def _measure(folder: Path, url: str, laps: int) -> list[Row]:
    import apsw
    import duckdb
    import psycopg

    lite, duck = str(folder / "bench.sqlite"), str(folder / "bench.duckdb")
    with contextlib.closing(apsw.Connection(lite)) as bare:
        bare.pragma("journal_mode", "wal")
        rows = await _engine_rows("SQLite", {"engine": "sqlite", "file": lite}, bare, laps)
    with duckdb.connect(duck) as bare:
        rows += await _engine_rows("DuckDB", {"engine": "duckdb", "file": duck}, bare, laps)
    with psycopg.connect(url, autocommit=True) as bare:
        server = {"engine": "server", "credentials": {"url": url}}
        rows += await _engine_rows("PostgreSQL", server, bare, laps)
    return rows


async def _measure_tables(folder: Path, url: str, count: int, laps: int) -> list[Row]:
    import duckdb
    import pandas as pd
    import sqlalchemy

    frame = pd.DataFrame({"id": range(count), "Unit Price": 1.5, "part": "bolt"})
    engines = {
        "SQLite": {"engine": "sqlite", "file": str(folder / "bench.sqlite")},
        "DuckDB": {"engine": "duckdb", "file": str(folder / "bench.duckdb")},
        "PostgreSQL": {"engine": "server", "credentials": {"url": url}},
    }
    ways = {
        "Write to table": {"table": "sales"},
        "INSERT": {"query": 'INSERT INTO sales VALUES (:id, :"Unit Price", :part)'},
    }
    seconds = {}
    for name, config in engines.items():
        for way, fields in ways.items():
            seconds[name, way] = await _through_node(config | fields, [frame], laps)
        if name == "DuckDB":
            with duckdb.connect(config["file"]) as bare:
                seconds[name, "duckdb"] = await _timed(partial(bare.append, "sales", frame), laps)
            continue
        engine = sqlalchemy.create_engine(
            f"sqlite:///{config['file']}" if "file" in config else url
        )
        to_sql = partial(frame.to_sql, "sales", engine, if_exists="append", index=False)
        seconds[name, "pandas"] = await _timed(to_sql, laps)
        engine.dispose()
    rows = []
    for name in engines:
        peer = "duckdb" if name == "DuckDB" else "pandas"
        for way in ways:
            ours, theirs = _scaled(seconds[name, way], 1e3), _scaled(seconds[name, peer], 1e3)
            rows.append(beside(f"{name}: {way}", "ms", ours, peer, theirs))
    return rows


def table_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """Writing a table to a database.

    An *sql* node appends a DataFrame of 100,000 rows and three columns, with *Write to table* or
    with an INSERT statement. The peers are pandas' `to_sql` with its default insert method and
    DuckDB's `append`. The figure is elapsed time, and the first run does not count.
    """
    from postgres_server import postgres

    with tempfile.TemporaryDirectory() as folder, postgres() as url:
        count = 1000 if quick else 100_000
        return asyncio.run(_measure_tables(Path(folder), url, count, repetitions))


def sql_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """SQL statements.

    The same statements run through an *sql* node and through the database's library alone. The
    figure is elapsed time, and the first run does not count. The library inserts 1,000 rows with
    `executemany`, whereas the node receives 1,000 messages and has its default settings.

    Profile: For a single row, the node mainly pays for the hand-over to a thread, a transaction and
    its checks. Running on the event loop would be faster, but a slow database would then block the
    flow. For 100,000 rows, both sides make a dict of each. The node pauses the garbage collector
    meanwhile and the peer does not, so some of the peer's samples include a full collection.
    """
    from postgres_server import postgres

    with tempfile.TemporaryDirectory() as folder, postgres() as url:
        return asyncio.run(_measure(Path(folder), url, 1 if quick else repetitions))


PARTS: dict[str, Measure] = {
    "sql": sql_rows,
    "sql-tables": table_rows,
    "api-load": api_rows,
    "sensors": sensor_rows,
}
"""Part to what measures it."""
