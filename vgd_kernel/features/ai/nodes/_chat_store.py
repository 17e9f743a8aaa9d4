"""Stores a chat's conversations in SQLite. All calls run on one background thread."""

import json
import sqlite3
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.ai.nodes._chat_turn import ChatTurn, Json
from vgd_kernel.system.sqlite import connect

MAX_VISITOR_CONVERSATIONS = 2_000
"""Limits visitor conversations, to protect the disk. The oldest go first, rated ones last."""

MAX_IMAGE_BYTES = 256 * 2**20
"""The limit for all images, and separately for all documents. Eviction keeps the turns."""

MAX_LISTED = 200

_TABLES = """
CREATE TABLE IF NOT EXISTS conversations (
    id TEXT PRIMARY KEY, node TEXT NOT NULL, visitor TEXT NOT NULL, title TEXT NOT NULL,
    time REAL NOT NULL);
CREATE INDEX IF NOT EXISTS conversations_by_visitor ON conversations (node, visitor, time);
CREATE TABLE IF NOT EXISTS turns (
    id TEXT PRIMARY KEY, conversation TEXT NOT NULL REFERENCES conversations ON DELETE CASCADE,
    rating INTEGER NOT NULL, record TEXT NOT NULL);
CREATE INDEX IF NOT EXISTS turns_by_conversation ON turns (conversation, rating);
CREATE TABLE IF NOT EXISTS images (
    turn TEXT PRIMARY KEY REFERENCES turns ON DELETE CASCADE, size INTEGER NOT NULL,
    data TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS documents (
    turn TEXT PRIMARY KEY REFERENCES turns ON DELETE CASCADE, size INTEGER NOT NULL,
    data TEXT NOT NULL);
"""

_VISIBLE = "c.node = :node AND (:visitor IS NULL OR c.visitor = :visitor)"


class ChatStore:
    """The rows of one *chat in* node. The file is made when the first message is written.

    Wherever a method takes ``visitor`` it sees only that visitor's conversations; None sees all.
    """

    def __init__(self, file: Path, node: str) -> None:
        self._file = file
        self._node = node
        self._connection: sqlite3.Connection | None = None

    def _open(self) -> sqlite3.Connection:
        if self._connection is None:
            self._file.parent.mkdir(parents=True, exist_ok=True)
            self._file.touch(mode=0o600)
            pragmas = "PRAGMA foreign_keys = ON; PRAGMA secure_delete = ON;"
            self._connection = connect(self._file, pragmas + _TABLES)
        return self._connection

    def _rows(self, query: str, **values: Any) -> list[Any]:
        if self._connection is None and not self._file.exists():
            return []
        return self._open().execute(query, {"node": self._node, **values}).fetchall()

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()

    def headings(self, visitor: str | None) -> list[Json]:
        rows = self._rows(
            f"SELECT id, title, time, visitor FROM conversations c WHERE {_VISIBLE} "  # noqa: S608
            "ORDER BY time DESC, rowid DESC LIMIT :most",
            visitor=visitor,
            most=MAX_LISTED,
        )
        return [
            {"id": id, "title": title, "time": time, "of_visitor": visitor is None and bool(owner)}
            for id, title, time, owner in rows
        ]

    def turns(self, visitor: str | None, conversation: str) -> list[ChatTurn]:
        """Return the turns of a conversation, oldest first."""
        return self._turns("c.id = :id", visitor=visitor, id=conversation)

    def turn(self, visitor: str | None, id: str) -> list[ChatTurn]:
        """Return the turn with an id, or none."""
        return self._turns("t.id = :id", visitor=visitor, id=id)

    def has_untrusted(self, visitor: str) -> bool:
        """Return whether any answer to a visitor rests on retrieved text."""
        return bool(self._turns("json_extract(record, '$.is_untrusted')", visitor=visitor))

    def rated(self) -> list[ChatTurn]:
        return self._turns("t.rating != 0", visitor=None)

    def _turns(self, condition: str, **values: Any) -> list[ChatTurn]:
        rows = self._rows(
            "SELECT record FROM turns t JOIN conversations c ON c.id = t.conversation "  # noqa: S608
            f"WHERE {_VISIBLE} AND {condition} ORDER BY t.rowid",
            **values,
        )
        return [ChatTurn.from_text(record) for (record,) in rows]

    def image(self, turn: str) -> str:
        """Return the image of a turn as a data URL; empty when there is none."""
        rows = self._rows("SELECT data FROM images WHERE turn = :turn", turn=turn)
        return str(rows[0][0]) if rows else ""

    def passages(self, turn: str) -> list[Json] | None:
        """Return the passages of a turn's document; None when it is not stored."""
        rows = self._rows("SELECT data FROM documents WHERE turn = :turn", turn=turn)
        return list(json.loads(rows[0][0])) if rows else None

    def add(
        self, turn: ChatTurn, visitor: str | None, image: str, passages: Sequence[Json] = ()
    ) -> None:
        """Write a new turn, and its conversation if that is new."""
        title = " ".join(turn.text.split())[:80]
        with self._open() as connection:
            connection.execute(
                "INSERT INTO conversations VALUES (?, ?, ?, ?, ?) "
                "ON CONFLICT (id) DO UPDATE SET time = excluded.time",
                (turn.conversation, self._node, visitor or "", title, turn.time),
            )
            row = turn.id, turn.conversation, turn.to_text()
            connection.execute("INSERT INTO turns VALUES (?, ?, 0, ?)", row)
            if image:
                _attach(connection, "images", turn.id, image)
            if passages:
                _attach(connection, "documents", turn.id, json.dumps(passages))
            if visitor:
                connection.execute(
                    "DELETE FROM conversations WHERE id IN (SELECT id FROM conversations c "
                    "WHERE node = ? AND visitor != '' AND id != ? ORDER BY EXISTS (SELECT 1 FROM "
                    "turns WHERE conversation = c.id AND rating != 0) DESC, time DESC "
                    "LIMIT -1 OFFSET ?)",
                    (self._node, turn.conversation, MAX_VISITOR_CONVERSATIONS - 1),
                )

    def save(self, id: str, rating: int, record: str) -> None:
        """Update a turn, unless it was deleted in the meantime."""
        with self._open() as connection:
            query = "UPDATE turns SET rating = ?, record = ? WHERE id = ?"
            connection.execute(query, (rating, record, id))

    def delete(self, conversation: str) -> None:
        with self._open() as connection:
            connection.execute("DELETE FROM conversations WHERE id = ?", (conversation,))


def _attach(connection: sqlite3.Connection, table: str, turn: str, data: str) -> None:
    connection.execute(f"INSERT INTO {table} VALUES (?, ?, ?)", (turn, len(data), data))  # noqa: S608
    connection.execute(
        f"DELETE FROM {table} WHERE turn IN (SELECT turn FROM (SELECT turn, sum(size) "  # noqa: S608
        f"OVER (ORDER BY rowid DESC) AS total FROM {table}) WHERE total > ?)",
        (MAX_IMAGE_BYTES,),
    )
