"""Nearest-neighbor search in one collection, with the index that suits its size.

Up to `EXACT_ROWS` a ``vec0`` table compares the question with every row. Above, a side index
proposes candidates, and their exact vectors in the table rank them. Both indexes are derived data:
a search compares the counters of the collection with those that the index has seen, and catches up.
"""

# ruff: noqa: S608 - the only names in statements are made of integers

from __future__ import annotations

import contextlib
import json
import logging
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import apsw
import numpy as np
from numpy.typing import NDArray

from vgd_kernel.features.documents.vectors.database import Transaction

if TYPE_CHECKING:
    from vgd_kernel.features.documents.vectors.side_index import Ids, SideIndex

logger = logging.getLogger(__name__)

EXACT_ROWS = 10_000
"""``vec0`` takes about 3 ms for so many rows of 384 dimensions."""

CANDIDATES = 40
"""Rescored for ten results; int8 alone puts about one in twenty in the wrong place."""

FEW_ROWS = 300
"""Up to this many filtered rows, ranking them directly is faster than any index."""

_RANK = """SELECT chunk.id, vec_distance_cosine(embedding, ?) AS distance
    FROM json_each(?) row CROSS JOIN vgd_chunks chunk ON chunk.id = row.value ORDER BY distance"""


class Collection(NamedTuple):
    """A row of ``vgd_collections``."""

    id: int
    name: str
    model: str
    dimension: int
    additions: int
    removals: int
    vec0_revision: int | None
    side_checksum: int | None

    @property
    def rows(self) -> int:
        """Number of its chunks."""
        return self.additions - self.removals

    @property
    def revision(self) -> int:
        """A number that increases with every change."""
        return self.additions + self.removals


class Nearest:
    """Searches one collection and keeps its indexes up to date."""

    def __init__(self, connection: apsw.Connection, id: int) -> None:
        self._connection = connection
        self._id = id
        self._vec0 = f"vgd_vec_{id}"
        name = connection.filename
        self._file = Path(f"{name}.{id}.index") if name else None
        self._side: SideIndex | None = None
        self._seen = (-1, -1)  # additions and removals that the side index has

    def search(
        self, collection: Collection, vector: NDArray[np.float32], count: int, among: Ids | None
    ) -> list[tuple[int, float]]:
        """Return at least the `count` nearest rows with their cosine distances, nearest first."""
        if among is not None and len(among) <= FEW_ROWS:
            return self.rank(vector, among.tolist())
        if collection.rows > EXACT_ROWS:
            side = self._side_index(collection)
            return self.rank(vector, side.candidates(vector, max(CANDIDATES, 2 * count), among))
        if among is None and self._has_fresh_vec0(collection):
            statement = (
                f"SELECT rowid, distance FROM {self._vec0} WHERE embedding MATCH ? AND k = ?"
            )
            try:
                return list(self._connection.execute(statement, (vector.tobytes(), count)))
            except apsw.SQLError as error:
                logger.warning("Rebuilding %s of %s: %s", self._vec0, collection.name, error)
                self._drop_vec0()
        return self.rank(vector, (self._ids() if among is None else among).tolist())

    def rank(self, vector: NDArray[np.float32], ids: list[int]) -> list[tuple[int, float]]:
        """Return some rows with their exact distances, nearest first."""
        return list(self._connection.execute(_RANK, (vector.tobytes(), json.dumps(ids))))

    def refresh(self, collection: Collection) -> None:
        """Update the index now instead of during the next search."""
        if collection.rows > EXACT_ROWS:
            self._side_index(collection)
        else:
            self._has_fresh_vec0(collection)

    def drop(self) -> None:
        self._drop_vec0()
        self._drop_side_index()

    def _has_fresh_vec0(self, collection: Collection) -> bool:
        """Bring ``vec0`` up to date; False when the file cannot be written."""
        if collection.vec0_revision == collection.revision:
            return True
        own = f"FROM vgd_chunks WHERE collection = {self._id}"
        try:
            with Transaction(self._connection):
                self._connection.execute(f"""
                    CREATE VIRTUAL TABLE IF NOT EXISTS {self._vec0} USING vec0(
                        embedding FLOAT[{int(collection.dimension)}] distance_metric=cosine,
                        chunk_size=256)""")
                indexed = {
                    id for (id,) in self._connection.execute(f"SELECT rowid FROM {self._vec0}")
                }
                present = set(self._ids().tolist())
                self._connection.executemany(
                    f"DELETE FROM {self._vec0} WHERE rowid = ?", [(id,) for id in indexed - present]
                )
                self._connection.executemany(
                    f"INSERT INTO {self._vec0} (rowid, embedding) "
                    f"SELECT id, embedding {own} AND id = ?",
                    [(id,) for id in sorted(present - indexed)],
                )
                self._note("vec0_revision = additions + removals, side_checksum = NULL")
        except apsw.ReadOnlyError:
            return False
        self._drop_side_index()
        return True

    def _side_index(self, collection: Collection) -> SideIndex:
        side, counters = self._side, (collection.additions, collection.removals)
        if side is not None and counters == self._seen:
            return side
        from vgd_kernel.features.documents.vectors.side_index import SideIndex  # faiss takes 30 MB

        if side is None and self._file is not None:
            side = SideIndex.load(self._file, collection.side_checksum)
        if side is not None and collection.removals != self._seen[1]:
            side.keep_only(self._ids())
        if side is None or not side.suits(collection.rows):
            logger.info("Building the index for %s (%d rows)", collection.name, collection.rows)
            side = SideIndex.build(self._ids(), self._vectors)
        else:
            side.add(self._ids(after=int(side.ids[-1])), self._vectors)
        self._side, self._seen = side, counters
        if side.unsaved > len(side.ids) // 20:  # less is caught up faster than it is written
            self._save(side)
        return side

    def _save(self, side: SideIndex) -> None:
        try:
            self._drop_vec0()
            if self._file is not None:
                self._note(f"side_checksum = {side.save(self._file)}")
        except (OSError, apsw.ReadOnlyError) as error:
            side.unsaved = 0
            logger.warning("%s is stored in memory only: %s", self._file, error)

    def _drop_vec0(self) -> None:
        with Transaction(self._connection):
            self._connection.execute(f"DROP TABLE IF EXISTS {self._vec0}")
            self._note("vec0_revision = NULL")

    def _drop_side_index(self) -> None:
        self._side, self._seen = None, (-1, -1)
        if self._file is not None:
            with contextlib.suppress(OSError):  # without its checksum it is never read
                self._file.unlink()

    def _note(self, assignments: str) -> None:
        self._connection.execute(f"UPDATE vgd_collections SET {assignments} WHERE id = {self._id}")

    def _ids(self, after: int = 0) -> Ids:
        statement = "SELECT id FROM vgd_chunks WHERE collection = ? AND id > ?"
        return np.sort(select_ids(self._connection, statement, (self._id, after)))

    def _vectors(self, ids: Ids) -> tuple[Ids, NDArray[np.float32]]:
        rows: list[Any] = self._connection.execute(
            "SELECT id, embedding FROM vgd_chunks WHERE id IN (SELECT value FROM json_each(?))",
            (json.dumps(ids.tolist()),),
        ).fetchall()
        data = b"".join(row[1] for row in rows)
        vectors = np.frombuffer(data, np.float32).reshape(len(rows), -1)
        lengths = np.sqrt(np.einsum("ij,ij->i", vectors, vectors))
        return np.array([row[0] for row in rows], np.int64), vectors / lengths[:, None]


def select_ids(connection: apsw.Connection, statement: str, parameters: tuple[Any, ...]) -> Ids:
    """Return the integers that a statement selects, without a Python object for each."""
    joined = f"WITH selected (id) AS ({statement}) SELECT group_concat(id) FROM selected"
    text = connection.execute(joined, parameters).get
    return np.fromstring(text, np.int64, sep=",") if text else np.empty(0, np.int64)
