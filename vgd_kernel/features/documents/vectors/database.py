"""A vector store's SQLite file: connections, schema, transactions and error messages.

``vgd_chunks`` is the source of truth. Triggers keep the word index, the metadata index and a
collection's counters in sync with it for any writer. Vector indexes catch up by these counters.

Connections are always apsw's. Many Pythons (pyenv's, macOS's) cannot load extensions into their own
``sqlite3``, and one SQLite everywhere means one behaviour everywhere.
"""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import apsw
import sqlite_vec

from vgd_kernel.features.documents.vectors.filters import number_in
from vgd_kernel.features.documents.vectors.terms import segmented
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.patches import connect_apsw

# ruff: noqa: S608 - only constants are filled in

FORMAT = 1
BUSY_MS = 30_000
"""How long a writer waits for another process."""

FIELDS = """
    SELECT field.key, coalesce(item.value, field.value) FROM json_each({row}.metadata) field
    LEFT JOIN json_each(iif(field.type = 'array', field.value, '[]')) item
    WHERE coalesce(item.type, field.type) NOT IN ('object', 'array', 'null')"""

_SCHEMA = f"""
CREATE TABLE vgd_format (version INTEGER NOT NULL);
INSERT INTO vgd_format VALUES ({FORMAT});
CREATE TABLE vgd_collections (
    id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE,
    model TEXT NOT NULL, dimension INTEGER NOT NULL,
    additions INTEGER NOT NULL DEFAULT 0, removals INTEGER NOT NULL DEFAULT 0,
    vec0_revision INTEGER, side_checksum INTEGER);
CREATE TABLE vgd_files (
    collection INTEGER NOT NULL, source TEXT NOT NULL, PRIMARY KEY (collection, source)
) WITHOUT ROWID;
CREATE TABLE vgd_chunks (
    id INTEGER PRIMARY KEY AUTOINCREMENT, collection INTEGER NOT NULL, embedding BLOB NOT NULL,
    hash BLOB NOT NULL, source TEXT NOT NULL, metadata TEXT NOT NULL,
    heading TEXT NOT NULL, text TEXT NOT NULL);
CREATE INDEX vgd_chunks_by_collection ON vgd_chunks (collection);
CREATE INDEX vgd_chunks_by_source ON vgd_chunks (collection, source);
CREATE INDEX vgd_chunks_by_hash ON vgd_chunks (hash, collection);
CREATE TABLE vgd_fields (
    collection INTEGER, key TEXT, value, chunk INTEGER, PRIMARY KEY (collection, key, value, chunk)
) WITHOUT ROWID;
CREATE TABLE vgd_evaluations (id INTEGER PRIMARY KEY, name TEXT NOT NULL, scores TEXT NOT NULL);
CREATE TRIGGER vgd_added AFTER INSERT ON vgd_chunks BEGIN
    UPDATE vgd_collections SET additions = additions + 1 WHERE id = new.collection;
    INSERT INTO vgd_words (rowid, heading, text) VALUES (new.id, new.heading, new.text);
    INSERT OR IGNORE INTO vgd_fields SELECT new.collection, *, new.id
        FROM ({FIELDS.format(row="new")});
END;
CREATE TRIGGER vgd_changed BEFORE UPDATE ON vgd_chunks BEGIN
    SELECT RAISE(ABORT, 'chunks cannot be updated; delete the row and insert a new one');
END;
"""


def connect(path: Path | str) -> apsw.Connection:
    """Return a connection that knows sqlite-vec's ``vec0`` and ``vec_distance_cosine``."""
    connection = connect_apsw(str(path), apsw.SQLITE_OPEN_READWRITE | apsw.SQLITE_OPEN_CREATE)
    connection.set_busy_timeout(BUSY_MS)
    connection.enable_load_extension(True)
    connection.load_extension(sqlite_vec.loadable_path())
    connection.enable_load_extension(False)  # SQL must not load any other
    connection.create_scalar_function("vgd_number", number_in, 1, deterministic=True)
    return connection


def has_tables(connection: apsw.Connection) -> bool:
    return bool(connection.execute("SELECT 1 FROM sqlite_schema WHERE name = 'vgd_format'").get)


def prepare(connection: apsw.Connection, index_words: Callable[[apsw.Connection], None]) -> None:
    """Make the tables of a store where they are missing; other tables are left alone.

    `index_words` creates or migrates the word index, with the trigger for deletions.

    Raises:
        FlowError: A newer version wrote the file.
    """
    if not has_tables(connection):
        connection.pragma("page_size", 16384)  # a vector and its text fit one page
        connection.pragma("journal_mode", "wal")
        with Transaction(connection):
            if not has_tables(connection):  # another process may have been faster
                connection.execute(_SCHEMA)
                index_words(connection)
    version = connection.execute("SELECT version FROM vgd_format").get
    if version != FORMAT:
        raise FlowError(
            f"{connection.filename} uses vector store format {version}, but this version supports "
            f"format {FORMAT}. Upgrade visualgriddev, or index into a different file."
        )
    index_words(connection)
    connection.pragma("mmap_size", 2**31)  # rescoring reads rows without a system call


class Transaction:
    """A write transaction; it takes the lock first, so that it waits for other writers."""

    def __init__(self, connection: apsw.Connection) -> None:
        """The connection may already be in a transaction, in which case a savepoint is used."""
        self._connection = connection
        self._is_outermost = False

    def __enter__(self) -> None:
        self._is_outermost = not self._connection.in_transaction
        self._connection.execute("BEGIN IMMEDIATE" if self._is_outermost else "SAVEPOINT vgd")

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """Commit, or roll back after an error (a full disk has done that already)."""
        if kind is None:
            self._connection.execute("COMMIT" if self._is_outermost else "RELEASE vgd")
        elif self._connection.in_transaction:
            undo = "ROLLBACK" if self._is_outermost else "ROLLBACK TO vgd; RELEASE vgd"
            self._connection.execute(undo)


def explain(error: apsw.Error, path: Path) -> FlowError:
    """Translate an SQLite error for users, and back up a corrupted file."""
    if isinstance(error, (apsw.CorruptError, apsw.NotADBError)):
        return FlowError(
            f"The vector store {path} is corrupted or is not an SQLite database ({error}). "
            f"{_keep_copy(path)} Restore it from a backup, or delete it and reindex."
        )
    if isinstance(error, apsw.BusyError):
        return FlowError(
            f"The vector store {path} was locked for {BUSY_MS // 1000} s. End the transaction in "
            "the process that is writing to it."
        )
    return FlowError(f"The vector store {path} cannot be used: {error}")


def _keep_copy(path: Path) -> str:
    try:
        copy = path.with_name(f"{path.name}.damaged-{int(path.stat().st_mtime)}")
        for suffix in ("", "-wal"):
            source, target = Path(f"{path}{suffix}"), Path(f"{copy}{suffix}")
            if source.exists() and not target.exists():
                shutil.copy2(source, target)
    except OSError as error:
        return f"A backup copy could not be created ({error.strerror})."
    return f"A copy was saved as {copy.name}."


# The full-text index of a store.
#
# Triggers index each chunk as it is, so any SQLite client can write. `update_word_index` then
# reindexes the chunks whose terms differ from their text (see `terms`), and keeps those terms in
# ``vgd_segments``, because FTS5 needs them to delete the row.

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


def update_word_index(connection: apsw.Connection) -> None:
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
