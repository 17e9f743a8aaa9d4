"""Warns when DuckDB drops times of day or time zones from the files that a statement reads."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import duckdb

from vgd_kernel.features.sql.incoming import TEMPORAL
from vgd_kernel.features.sql.losses import losses
from vgd_kernel.features.sql.model import Arguments, Database
from vgd_kernel.features.sql.statements import tokens_of, words_of

_STRING = r"'[^']*(?:''[^']*)*'(?!')"
MAY_READ_FILE = re.compile(r"(?i)\bcopy\b|[._](csv|tsv|parquet|(nd)?json)|parquet_scan")
_FILE = re.compile(
    r"(?i)\b((?:read_(?:csv|n?d?json|parquet)\w*|parquet_scan)"
    rf"\s*\((?:{_STRING}|[^'()]|\([^()]*\))*)"
    rf'|\b(?:from|join|using)\s*({_STRING}|"[^"]*"|\$\d+|\w+\.[\w.]+)|distinct\s+from|{_STRING}'
)
"""A reader's call without its closing parenthesis, a possible path, or text to skip."""

_VIEW = re.compile(r'(?s)^(?:"[^"]*"|[^"(])*?(\(.*?\))? AS (.*);\s*')
"""A view's definition as DuckDB lists it, with its column names and its query."""

_EXAMPLES = r"""FROM (FROM {} SELECT if(contains(COLUMNS(*)::TEXT, ':'), COLUMNS(*)::TEXT, NULL))
    SELECT [max(regexp_extract(COLUMNS(*), '^[\d/.-]+[T ][0:.]*[1-9].*')),
        max(regexp_extract(COLUMNS(*), '^[\d/.-]+[T ][\d:. ]+[-+ZU].*')),
        max(regexp_extract(COLUMNS(*), '^[\d/.-]+[T ][\d:. ]+[-+][0:]*[1-9].*'))]"""
"""For each column, a cell with a time of day, one with a zone, and one that is not in UTC."""

_UNCHECKED = (
    "A file in the SQL could not be read again, so it was not checked for dropped times of day or "
    'time zones. To have it checked, load it with "read table".'
)


def file_views(connection: Any, sql: str) -> list[str]:
    """Return the queries of the views in a statement that read files, even through other views."""
    listing = "SELECT lower(view_name), sql FROM duckdb_views() WHERE NOT internal"
    views = dict(connection.execute(listing).fetchall())

    def reads_file(name: str, others: set[str]) -> bool:
        inner = others.intersection(words_of(views[name], "duckdb")) - {name}
        return bool(MAY_READ_FILE.search(views[name])) or any(
            reads_file(x, others - {name}) for x in inner
        )

    names = (x for x in views.keys() & words_of(sql, "duckdb") if reads_file(x, {*views}))
    return [_VIEW.sub(r"FROM (\2) v\1", views[name]) for name in names]


def dropped_times(
    connection: Any,
    sql: str,
    values: Sequence[Any],
    tables: Mapping[str, Mapping[str, str]],
    views: Sequence[str],
) -> Iterator[str]:
    """Reread a statement's files and `file_views`, and check their times like an incoming table."""
    words = words_of(sql, "duckdb")
    if words[0] == "create" and "table" not in words[:5]:  # a view stores nothing
        return
    if not any(TEMPORAL.match(type) for word in words for type in tables.get(word, {}).values()):
        return
    sql = "".join(" " if x[:2] in ("--", "/*") else x for x in tokens_of(sql, "duckdb")).strip()
    is_copy = words[0] == "copy" and "to" not in words
    sql = re.sub(r"(?is)^create\b.*?(\S+)\s+as\b", r"INSERT INTO \1 BY NAME ", sql)
    sources = [(f"({query}", sql, dict[str, Any]()) for query in views]
    for match in _FILE.finditer(sql):
        if not (match[1] or (match[2] and (is_copy or MAY_READ_FILE.search(match[2])))):
            continue
        arguments = {str(n): x for n, x in enumerate(values, 1) if f"${n} " in f"{match[0]} "}
        hints = f"{match[0]} {arguments} {sql[match.end() :] * is_copy}".lower()
        format = ["csv", *re.findall(r"(?:\.|format\W+)(?:nd)?(csv|parquet|json)", hints)][-1]
        call, insert = match[1] or f"read_{format}({match[2]}", sql
        if is_copy:
            insert = f"INSERT INTO {sql[4 : match.start()]} {'BY NAME' * (format == 'json')} FROM f"
        if call.lower().startswith("read_csv") and "all_varchar" not in call.lower():
            call += ", all_varchar = true"
        sources.append((call, insert, arguments))
    for call, insert, arguments in sources:
        # an error on the statement's own connection would abort its transaction
        cursor = connection.cursor()
        try:
            cursor.execute("SET SESSION TimeZone = 'UTC'")
            columns = cursor.execute(f"DESCRIBE FROM {call})", arguments).fetchall()
            if "json" in call.partition("(")[0].lower() and "columns" not in call.lower():
                call += ", columns = $columns"
                arguments["columns"] = {column[0]: "TEXT" for column in columns}
            [examples] = cursor.execute(_EXAMPLES.format(f"{call})"), arguments).fetchall()
            names = [column[0] for column in columns]
            rows = [dict(zip(names, row, strict=True)) for row in zip(*examples, strict=True)]
            warnings = losses(Arguments(rows, None), insert, Database(engine="duckdb"), tables)
            yield from (text for text in warnings if re.search("(drops|keep) the time", text))
        except duckdb.Error:
            yield _UNCHECKED
        finally:
            cursor.close()
