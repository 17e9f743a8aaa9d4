"""The vector store: writes and searches collections of chunks in one SQLite file.

The file also holds the scores of the *evaluate* node.

A source is written as a whole, in one transaction: chunks that it still has stay as they are, the
others go, and new ones are added. So indexing twice changes nothing, and a crash leaves each source
in its old or its new state. Threads take turns; processes may share the file.
"""

from __future__ import annotations

import contextlib
import json
import re
import threading
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import compress
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any, get_args

import apsw
import numpy as np

from vgd_kernel.features.documents.model import (
    Document,
    Query,
    SearchMode,
    citation,
    model_parts,
    searchable,
)
from vgd_kernel.features.documents.vectors import database, keyword_search
from vgd_kernel.features.documents.vectors.chunks import Chunk, chunk_of, text_hash, vector_of
from vgd_kernel.features.documents.vectors.database import Transaction, connect, explain, prepare
from vgd_kernel.features.documents.vectors.filters import Filter
from vgd_kernel.features.documents.vectors.nearest import (
    CANDIDATES,
    Collection,
    Nearest,
    select_ids,
)
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.documents.vectors.side_index import Ids

MAX_RESULTS = 1000
MAX_RUNS = 50
"""The limit of runs in an evaluation's report; the table keeps all."""

MAX_PLACES = 12
"""Places that the citation of a repeated text names."""

_WORD = re.compile(r"[^\W_]+")
_INSERT = """INSERT INTO vgd_chunks (collection, embedding, hash, source, metadata, heading, text)
    SELECT ?, * FROM (VALUES {rows})"""
_ROWS_AT_ONCE = 200
"""FTS5 writes its index after each statement, so one statement inserts many rows."""


class SqliteStore:
    """Implements `documents.model.Store`. Every method may raise `FlowError`."""

    def __init__(self, path: Path) -> None:
        """Open or create the file; ``:memory:`` creates an in-memory store."""
        self.path = path
        self._lock = threading.RLock()
        self._nearest: dict[int, Nearest] = {}
        self._passing = lru_cache(16)(self._select_passing)
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            self._connection = connect(path)
        except (OSError, apsw.Error) as error:
            raise FlowError(
                f"Could not open the vector store {path} ({error}). Check that its folder is "
                "writable."
            ) from None
        try:
            with self.using() as connection:
                prepare(connection, database.update_word_index)
        except FlowError:
            self.close()
            raise

    @contextlib.contextmanager
    def using(self) -> Iterator[apsw.Connection]:
        """Lock the connection, and translate SQLite errors to `FlowError`."""
        with self._lock:
            try:
                yield self._connection
            except apsw.Error as error:
                raise explain(error, self.path) from None

    def close(self) -> None:
        with self._lock:
            self._nearest.clear()
            self._passing.cache_clear()
            self._connection.close()

    def collections(self) -> list[Collection]:
        with self.using() as connection:
            rows = connection.execute("SELECT * FROM vgd_collections ORDER BY name")
            return [Collection(*row) for row in rows]

    def write(
        self,
        collection: str,
        documents: Sequence[Document],
        *,
        model: str = "",
        are_files: bool = False,
    ) -> dict[str, int]:
        """Replace the stored chunks of these documents' sources.

        Args:
            collection: Made when it is new, with the model and the dimension of these vectors.
            documents: Each with its ``vector``.
            model: What made the vectors; empty: not known.
            are_files: The sources are paths, which `files` lists.

        Returns:
            How many sources were ``added``, ``updated`` and ``unchanged``.
        """
        sources: dict[str, dict[tuple[bytes, str], Chunk]] = {}
        for chunk in map(chunk_of, documents):
            sources.setdefault(chunk.source, {})[chunk.hash, chunk.metadata] = chunk
        counts: Counter[str] = Counter()
        if not sources:
            return counts
        sizes = [len(chunk.embedding) // 4 for each in sources.values() for chunk in each.values()]
        with self.using() as connection, Transaction(connection):
            target = self._writable(collection, model, sizes[0])
            for size in set(sizes):
                _check_fit(target, model, size)
            new: list[Chunk] = []
            for source, chunks in sources.items():
                counts[self._remove_outdated(target.id, source, chunks)] += 1
                new += chunks.values()
            self._insert(target.id, new)
            if are_files:
                rows = [(target.id, source) for source in sources]
                connection.executemany("INSERT OR IGNORE INTO vgd_files VALUES (?, ?)", rows)
        return counts

    def _writable(self, name: str, model: str, dimension: int) -> Collection:
        """Return a collection, creating it with this model and dimension if it is new or empty."""
        collection = self._find(name)
        if collection is not None and not collection.rows:
            self.drop(name)
        if collection is None or not collection.rows:
            statement = "INSERT INTO vgd_collections (name, model, dimension) VALUES (?, ?, ?)"
            self._connection.execute(statement, (name, model, dimension))
        return self._collection(name)

    def _remove_outdated(
        self, collection: int, source: str, chunks: dict[tuple[bytes, str], Chunk]
    ) -> str:
        """Delete a source's outdated rows, and remove the unchanged ones from `chunks`."""
        rows: list[Any] = self._connection.execute(
            "SELECT id, hash, metadata, embedding FROM vgd_chunks "
            "WHERE collection = ? AND source = ?",
            (collection, source),
        ).fetchall()
        outdated = []
        for id, hash, metadata, embedding in rows:
            chunk = chunks.get((hash, metadata))
            if chunk is not None and chunk.embedding == embedding:
                del chunks[hash, metadata]
            else:
                outdated.append((id,))
        self._connection.executemany("DELETE FROM vgd_chunks WHERE id = ?", outdated)
        if not rows:
            return "added"
        return "updated" if outdated or chunks else "unchanged"

    def _insert(self, collection: int, chunks: Sequence[Chunk]) -> None:
        for start in range(0, len(chunks), _ROWS_AT_ONCE):
            batch = chunks[start : start + _ROWS_AT_ONCE]
            statement = _INSERT.format(rows=", ".join(["(?, ?, ?, ?, ?, ?)"] * len(batch)))
            values = [value for chunk in batch for value in chunk]
            self._connection.execute(statement, (collection, *values))
        database.update_word_index(self._connection)

    def outdated(self, collection: str, model: str) -> list[str]:
        """Return the texts of a collection that this model embedded with other settings."""
        with self.using():
            target = self._find(collection)
            if target is None or not _has_other_settings(target, model):
                return []
            return list(dict.fromkeys(text for text, _ in self._chunks(target)))

    def replace_vectors(self, collection: str, model: str, vectors: Mapping[str, Any]) -> None:
        """Give all `outdated` texts their new vectors, in one transaction."""
        with self.using() as connection, Transaction(connection):
            target, chunks = self._collection(collection), []
            if not _has_other_settings(target, model):  # another process was faster
                return
            for text, chunk in self._chunks(target):
                if text not in vectors:
                    raise FlowError(
                        f'The collection "{collection}" changed while it was being embedded again. '
                        "Give all nodes that write to it the same embedding model, and reindex."
                    )
                vector = vector_of(vectors[text] if text.strip() else chunk.embedding)
                _check_fit(target, "", len(vector))
                chunks.append(chunk._replace(embedding=vector.tobytes()))
            connection.execute("DELETE FROM vgd_chunks WHERE collection = ?", (target.id,))
            self._insert(target.id, chunks)
            statement = "UPDATE vgd_collections SET model = ? WHERE id = ?"
            connection.execute(statement, (model, target.id))

    def _chunks(self, collection: Collection) -> Iterator[tuple[str, Chunk]]:
        """Yield (text to embed, chunk) for each chunk of a collection."""
        statement = """SELECT embedding, hash, source, metadata, heading, text FROM vgd_chunks
            WHERE collection = ?"""
        for chunk in map(Chunk._make, self._connection.execute(statement, (collection.id,))):
            yield searchable({"text": chunk.text, "metadata": {"heading": chunk.heading}}), chunk

    def remove(self, collection: str, sources: Sequence[str]) -> int:
        """Remove sources; return how many there were."""
        removed = 0
        with self.using() as connection, Transaction(connection):
            if (target := self._find(collection)) is None:
                return 0
            for source in [self._full_source(collection, each) for each in sources]:
                row = (target.id, source)
                connection.execute("DELETE FROM vgd_files WHERE (collection, source) = (?, ?)", row)
                connection.execute(
                    "DELETE FROM vgd_chunks WHERE (collection, source) = (?, ?)", row
                )
                removed += connection.changes() > 0
        return removed

    def same_name_uploads(self, collection: str, source: str) -> list[str]:
        """Return the uploads in any folder that have the same file name as ``source``."""
        if not source.startswith("upload:"):
            return []
        with self.using() as connection:
            rows = connection.execute(
                "SELECT DISTINCT source FROM vgd_chunks WHERE source GLOB 'upload:*' "
                "AND collection = (SELECT id FROM vgd_collections WHERE name = ?1) "
                "AND (source = 'upload:' || ?2 OR substr(source, -length(?2) - 1) = '/' || ?2)",
                (collection, source.removeprefix("upload:").rpartition("/")[2]),
            )
            return [each for (each,) in rows]

    def _full_source(self, collection: str, source: str) -> str:
        """Resolve a source name, which may omit the folder of an upload."""
        uploads = [] if "/" in str(source) else self.same_name_uploads(collection, str(source))
        if not uploads or source in uploads:
            return source
        if len(uploads) > 1:
            raise FlowError(f"{source} could be {' or '.join(uploads[:5])}. Include its folder.")
        return uploads[0]

    def drop(self, collection: str) -> None:
        """Remove a collection with its indexes."""
        with self.using() as connection, Transaction(connection):
            id = self._collection(collection).id
            self._index(id).drop()
            del self._nearest[id]
            connection.execute("DELETE FROM vgd_chunks WHERE collection = ?", (id,))
            connection.execute("DELETE FROM vgd_files WHERE collection = ?", (id,))
            connection.execute("DELETE FROM vgd_collections WHERE id = ?", (id,))

    def files(self, collection: str, folder: str) -> list[str]:
        """Return the sources that were loaded from a path, or from below it."""
        with self.using() as connection:
            rows = connection.execute(
                "SELECT source FROM vgd_files JOIN vgd_collections ON id = collection "
                "WHERE name = ?",
                (collection,),
            )
            return [source for (source,) in rows if PurePosixPath(source).is_relative_to(folder)]

    def mounts(self, collection: str, add: Sequence[str], remove: Sequence[str]) -> list[str]:
        """Update and return the folders that were mount points when they were indexed."""
        with self.using() as connection, Transaction(connection):
            if not add and not connection.table_exists(None, "vgd_mounts"):
                return []
            connection.execute(
                "CREATE TABLE IF NOT EXISTS vgd_mounts "
                "(collection TEXT, folder TEXT, PRIMARY KEY (collection, folder))"
            )
            for statement, folders in (
                ("INSERT OR IGNORE INTO vgd_mounts VALUES (?, ?)", add),
                ("DELETE FROM vgd_mounts WHERE (collection, folder) = (?, ?)", remove),
            ):
                connection.executemany(statement, [(collection, folder) for folder in folders])
            statement = "SELECT folder FROM vgd_mounts WHERE collection = ?"
            return [folder for (folder,) in connection.execute(statement, (collection,))]

    def stored_vectors(self, model: str, texts: Iterable[str]) -> dict[str, Any]:
        """Return the vectors that a model has made of these texts, in any collection, by text."""
        vectors = {}
        statement = "SELECT embedding FROM vgd_chunks WHERE hash = ? AND collection = ? LIMIT 1"
        with self.using() as connection:
            ids = [each.id for each in self.collections() if _are_one_model(each.model, model)]
            for text in texts:
                for id in ids:
                    if data := connection.execute(statement, (text_hash(text), id)).get:
                        vectors[text] = np.frombuffer(data, np.float32)
        return vectors

    def refresh(self, collection: str) -> int:
        """Bring the indexes of a collection up to date; return the number of its chunks."""
        with self.using():
            if (target := self._find(collection)) is None:
                return 0
            self._index(target.id).refresh(target)
            return target.rows

    def search(
        self,
        collection: str,
        *,
        text: str = "",
        vector: Any = None,
        model: str = "",
        count: int = 10,
        where: Mapping[str, Any] | None = None,
        mode: SearchMode = "hybrid",
        also: Query | None = None,
    ) -> list[Document]:
        """Return the best passages first; identical texts are merged, and cite all their sources.

        Args:
            text: The question, for the search by words.
            model: What made the vector; empty: not known.
            count: Most passages.
            where: A filter, see `vgd_kernel.features.documents.vectors.filters`.
            mode: By what to search; ``hybrid`` takes what it gets of `text` and `vector`.
            also: Another wording of the question, such as with the topic of its conversation.
        """
        if not isinstance(count, int) or not 1 <= count <= MAX_RESULTS:
            raise FlowError(f"Invalid number of results {count!r}; expected 1 to {MAX_RESULTS}.")
        if mode not in get_args(SearchMode):
            raise FlowError(f"Invalid mode {mode!r}; expected hybrid, vectors or words.")
        with self.using():
            target = self._collection(collection)
            if mode == "words" or (mode == "hybrid" and vector is None):
                vector = None
            else:
                vector = vector_of(vector)
                # a collection may have recorded its model without the prefix
                is_same = model_parts(model)[0] == target.model
                is_same |= model == model_parts(target.model)[0]  # a question needs no such prefix
                _check_fit(target, "" if is_same else model, len(vector))
            queries = [
                Query(
                    "" if mode == "vectors" else each.text,
                    None if vector is None else vector_of(each.vector),
                    each.weight,
                )
                for each in filter(None, (Query(text, vector, 1), also))
            ]
            among = self._among(target, where)
            depth = count
            while True:  # search deeper only if duplicates have displaced results
                scores, distances = self._rank(target, queries, depth, among)
                passages = self._passages(scores, distances, count)
                if len(passages) == count or len(scores) < depth or depth >= MAX_RESULTS:
                    return [self._cited(target, among, text, *each) for each in passages.items()]
                depth = min(MAX_RESULTS, depth * 4)

    def _rank(
        self, collection: Collection, queries: Sequence[Query], depth: int, among: Ids | None
    ) -> tuple[dict[int, float], dict[int, float]]:
        """Return the scores of chunks, best first, and their distances where there is a vector."""
        index = self._index(collection.id)
        text, vector, _ = queries[0]
        if vector is not None and not text and len(queries) == 1:
            distances = dict(index.search(collection, vector, depth, among))
            return {id: 1 - distance for id, distance in distances.items()}, distances
        connection, depth = self._connection, max(depth, CANDIDATES)
        allowed = None if among is None else among.tolist()
        database.update_word_index(connection)
        candidates: set[int] = set()
        for text, vector, _ in queries:
            candidates.update(keyword_search.best(connection, collection.id, text, depth, allowed))
            if vector is not None:
                candidates.update(dict(index.search(collection, vector, depth, among)[:depth]))
        ids = sorted(candidates)
        scores = dict.fromkeys(ids, 0.0)
        for text, vector, weight in reversed(queries):  # ends with the distances of the first
            distances = {} if vector is None else dict(index.rank(vector, ids))
            with connection:  # the statistics of all terms come from one snapshot
                matches = keyword_search.matches(connection, text, ids)
            for id, score in keyword_search.scores(
                text, matches, distances, collection.model
            ).items():
                scores[id] += weight * score
        ids.sort(key=lambda id: -scores[id])
        if text:
            reported = keyword_search.reported_scores(matches, distances, depth)
        else:
            reported = sorted((1 - distances.get(id, 1) for id in ids), reverse=True)
        return dict(zip(ids, reported, strict=True)), distances

    def _passages(
        self, scores: Mapping[int, float], distances: Mapping[int, float], count: int
    ) -> dict[bytes, Document]:
        passages: dict[bytes, Document] = {}
        statement = "SELECT hash, metadata, text FROM vgd_chunks WHERE id = ?"
        with self._connection:  # one lock of the file for all rows
            for id, score in scores.items():
                row = self._connection.execute(statement, (id,)).get
                if row is None or row[0] in passages:
                    continue
                metadata = json.loads(row[1])
                passages[row[0]] = {
                    "text": row[2],
                    "metadata": metadata,
                    "citation": citation(metadata),
                    "score": score,
                    "distance": distances.get(id),
                }
                if len(passages) == count:
                    break
        return passages

    def _cited(
        self, collection: Collection, among: Ids | None, question: str, hash: bytes, best: Document
    ) -> Document:
        """Cite every place that has a passage's text, first the one that the question names."""
        statement = "SELECT id, metadata FROM vgd_chunks WHERE hash = ? AND collection = ?"
        rows: list[Any] = self._connection.execute(statement, (hash, collection.id)).fetchall()
        if among is not None and len(rows) > 1:
            rows = list(compress(rows, np.isin([id for id, _ in rows], among)))
        if len(rows) < 2:
            return best
        twins = [best["metadata"], *(json.loads(metadata) for _, metadata in rows)]
        places = {citation(metadata): metadata for metadata in twins}
        places[best["citation"]] = best["metadata"]
        asked = set(_WORD.findall(question.casefold()))
        names = sorted(places, key=lambda name: -len(asked & {*_WORD.findall(name.casefold())}))
        if len(names) > MAX_PLACES:
            names[MAX_PLACES:] = [f"and {len(names) - MAX_PLACES:,} more"]
        return best | {"metadata": places[names[0]], "citation": "; ".join(names)}

    def _among(self, collection: Collection, where: Mapping[str, Any] | None) -> Ids | None:
        if where is None or where == {}:
            return None
        filter = Filter(collection.id, where)
        return self._passing(collection.revision, filter.sql, tuple(filter.parameters))

    def _select_passing(self, revision: int, statement: str, parameters: tuple[Any, ...]) -> Ids:
        """Return the chunks that match a filter; ``revision`` only invalidates the cache."""
        return np.unique(select_ids(self._connection, statement, parameters))

    def record(self, name: str, scores: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Add a run to an evaluation; return its latest runs, oldest first and numbered."""
        with self.using() as connection, Transaction(connection):
            statement = "INSERT INTO vgd_evaluations (name, scores) VALUES (?, ?)"
            connection.execute(statement, (name, json.dumps(scores)))
            rows: list[Any] = connection.execute(
                "SELECT row_number() OVER (ORDER BY id), scores FROM vgd_evaluations "
                "WHERE name = ? ORDER BY id DESC LIMIT ?",
                (name, MAX_RUNS),
            ).fetchall()
        return [{"run": number, **json.loads(text)} for number, text in reversed(rows)]

    def _index(self, id: int) -> Nearest:
        if id not in self._nearest:
            self._nearest[id] = Nearest(self._connection, id)
        return self._nearest[id]

    def _find(self, name: str) -> Collection | None:
        row = self._connection.execute("SELECT * FROM vgd_collections WHERE name = ?", (name,)).get
        return Collection(*row) if row else None

    def _collection(self, name: str) -> Collection:
        if (collection := self._find(name)) is None:
            names = ", ".join(each.name for each in self.collections())
            raise FlowError(
                f'{self.path} has no collection "{name}"'
                f"{f'; expected one of {names}' if names else ''}. Index documents into it first."
            )
        return collection


def _are_one_model(one: str, other: str) -> bool:
    return (model_parts(one)[1] or one) == (model_parts(other)[1] or other)


def _has_other_settings(collection: Collection, model: str) -> bool:
    return model != collection.model and model_parts(model)[0] == model_parts(collection.model)[0]


def _check_fit(collection: Collection, model: str, dimension: int) -> None:
    """Refuse vectors that cannot be compared with those of a collection."""
    origin = f" from {collection.model}" if collection.model else ""
    if dimension != collection.dimension:
        seen = f"a vector with {dimension} dimensions"
    elif _has_other_settings(collection, model):
        raise FlowError(
            f'The collection "{collection.name}" was embedded with a different passage prefix, '
            f"pooling or version of {model_parts(model)[0]}. Run the vector store node with this "
            "embedding model to embed it again, or restore the earlier settings."
        )
    elif model and collection.model and not _are_one_model(model, collection.model):
        seen = f"a vector from {model}"
    else:
        return
    raise FlowError(
        f'Got {seen}, but the collection "{collection.name}" has vectors with '
        f"{collection.dimension} dimensions{origin}. Use the model that created it, or a "
        "different collection."
    )
