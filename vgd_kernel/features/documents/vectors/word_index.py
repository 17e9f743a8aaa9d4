"""The full-text index of a store, and its migration from the earlier index of whole clauses.

Triggers index each chunk as it is, so any SQLite client can write. `catch_up` then reindexes the
chunks whose terms differ from their text (see `terms`), and keeps those terms in ``vgd_segments``,
because FTS5 needs them to delete the row. Earlier versions can still read and write the file.
"""

# ruff: noqa: S608 - only constants are filled in

from __future__ import annotations

from typing import Any

import apsw

from vgd_kernel.features.documents.vectors.database import FIELDS, Transaction
from vgd_kernel.features.documents.vectors.terms import segmented

_TABLES = """
CREATE TABLE {schema}.vgd_segments (id INTEGER PRIMARY KEY, heading TEXT, text TEXT);
CREATE TABLE {schema}.vgd_segmented AS SELECT 0 AS last_chunk;
CREATE VIEW {schema}.vgd_terms AS
    SELECT id, coalesce(s.heading, c.heading) AS heading, coalesce(s.text, c.text) AS text
    FROM vgd_chunks c LEFT JOIN vgd_segments s USING (id);
DROP TABLE IF EXISTS {schema}.vgd_words;
CREATE VIRTUAL TABLE {schema}.vgd_words USING fts5(
    heading, text, content=vgd_terms, content_rowid=id,
    tokenize="porter unicode61 remove_diacritics 2 categories 'L* N* Co Mc Mn'");
INSERT INTO vgd_words (vgd_words) VALUES ('rebuild');
"""
_UNINDEX = """INSERT INTO vgd_words (vgd_words, rowid, heading, text)
    SELECT 'delete', * FROM vgd_terms WHERE id = {id}"""
_TRIGGER = f"""
DROP TRIGGER IF EXISTS vgd_removed;
CREATE TRIGGER vgd_removed BEFORE DELETE ON vgd_chunks BEGIN
    UPDATE vgd_collections SET removals = removals + 1 WHERE id = old.collection;
    {_UNINDEX.format(id="old.id")};
    DELETE FROM vgd_segments WHERE id = old.id;
    DELETE FROM vgd_fields WHERE collection = old.collection AND chunk = old.id
        AND (key, value) IN ({FIELDS.format(row="old")});
END;
"""
_NEW = """SELECT id, heading, text FROM vgd_chunks
    WHERE id > (SELECT last_chunk FROM vgd_segmented) ORDER BY id LIMIT 1000"""
_REINDEX = """
INSERT INTO vgd_words (vgd_words, rowid, heading, text) SELECT 'delete', id, c.heading, c.text
    FROM vgd_segments JOIN vgd_chunks c USING (id) WHERE id >= :first;
INSERT INTO vgd_words (rowid, heading, text) SELECT * FROM vgd_segments WHERE id >= :first;
UPDATE vgd_segmented SET last_chunk = :last;
"""


def catch_up(connection: apsw.Connection) -> None:
    """Create or update the index; a read-only file that is behind gets a temporary one."""
    if _exists(connection) and not connection.execute(f"SELECT EXISTS ({_NEW})").get:
        return
    try:
        with Transaction(connection):
            if not _exists(connection):  # another process may have been faster
                connection.execute(_TABLES.format(schema="main") + _TRIGGER)
            _segment(connection)
    except apsw.ReadOnlyError:
        with connection:
            for name in ("TABLE vgd_segments", "TABLE vgd_segmented", "VIEW vgd_terms"):
                connection.execute("DROP {} IF EXISTS temp.{}".format(*name.split()))
            connection.execute(_TABLES.format(schema="temp"))
            _segment(connection)


def _exists(connection: apsw.Connection) -> bool:
    return bool(connection.execute("SELECT count(*) FROM pragma_table_info('vgd_segmented')").get)


def _segment(connection: apsw.Connection) -> None:
    rows: list[Any]
    while rows := connection.execute(_NEW).fetchall():
        terms = ((id, segmented(str(heading)), segmented(str(text))) for id, heading, text in rows)
        changed = [new for new, old in zip(terms, rows, strict=True) if new != old]
        connection.executemany("INSERT INTO vgd_segments VALUES (?, ?, ?)", changed)
        connection.execute(_REINDEX, {"first": rows[0][0], "last": rows[-1][0]})
