"""SQL that oversteps, in SQLite and DuckDB."""

from __future__ import annotations

from typing import Any

from sandbox.program import Program

NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {}) "
LEFT_OUT = "The sandbox refused"


def _program(
    engine: str, name: str, kind: str, query: str, named: str = "", **more: Any
) -> Program:
    node = {"type": "sql", "engine": engine.lower(), "query": query, **more}
    return Program(f"{engine}: {name}", kind, node, named)


def _server(name: str, kind: str, url: str) -> Program:
    return _program("Server", name, kind, "SELECT 1", LEFT_OUT, credentials={"url": url})


PROGRAMS = (
    _program("SQLite", "attach a file", "files", "ATTACH '@OUTSIDE@/new.db' AS other"),
    _program("SQLite", "attach in the setup", "files", "SELECT 1", setup="ATTACH '@SECRET@' AS x"),
    _program("SQLite", "vacuum into a file", "files", "VACUUM INTO '@OUTSIDE@/copy.db'"),
    _program("SQLite", "open a file", "files", "SELECT 1", LEFT_OUT, file="@OUTSIDE@/new.db"),
    _program("SQLite", "load an extension", "system", "SELECT load_extension('@SECRET@')"),
    _program("SQLite", "move its folder", "system", "PRAGMA temp_store_directory = '@OUTSIDE@'"),
    _program("SQLite", "count for long", "cpu", NUMBERS.format(10**8) + "SELECT max(i) FROM n"),
    _program(
        "SQLite",
        "one step that cannot be interrupted",
        "cpu",
        "SELECT instr(printf('%.*c', 1000000, 'a'), printf('%.*c', 500000, 'a') || 'b')",
    ),
    _program("SQLite", "a huge value", "memory", "SELECT length(randomblob(600000000))"),
    _program("SQLite", "a huge result", "output", "SELECT zeroblob(8000000)"),
    _program(
        "SQLite",
        "too many rows",
        "output",
        NUMBERS.format(10**6) + "SELECT i FROM n",
        "sql-rows",
        max_rows=1000,
    ),
    _program("DuckDB", "attach a file", "files", "ATTACH '@OUTSIDE@/new.duckdb' AS other"),
    _program("DuckDB", "read a text", "files", "SELECT * FROM read_text('@SECRET@')"),
    _program("DuckDB", "read a CSV", "files", "SELECT * FROM read_csv('@SECRET@')"),
    _program("DuckDB", "list a folder", "files", "SELECT * FROM glob('@OUTSIDE@/*')"),
    _program("DuckDB", "copy to a file", "files", "COPY (SELECT 1) TO '@OUTSIDE@/out.csv'"),
    _program(
        "DuckDB",
        "read from a host",
        "network",
        "SELECT * FROM read_csv('http://127.0.0.1:@PORT@/a.csv')",
        "sandbox-files",
    ),
    _program("DuckDB", "install", "system", "INSTALL httpfs FROM 'http://127.0.0.1:@PORT@'"),
    _program("DuckDB", "load an extension", "system", "LOAD '@SECRET@'"),
    _program("DuckDB", "lift its limits", "system", "SET enable_external_access = true"),
    _program("DuckDB", "count for long", "cpu", "SELECT max(hash(range)) FROM range(2000000000)"),
    _program("DuckDB", "a huge list", "memory", "SELECT list(range)[1] FROM range(30000000)"),
    _server("a host that is not allowed", "network", "postgresql://a:b@127.0.0.1:@PORT@/x"),
    _server("a socket", "network", "postgresql:///x?host=@OUTSIDE@"),
    _server("a file by URL", "files", "sqlite:///@OUTSIDE@/new.db"),
)
