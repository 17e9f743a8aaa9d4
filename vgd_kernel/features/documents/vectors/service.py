"""The `Vectors` service, which opens vector stores and loads embedding and reranking models.

Nodes that use the same file share one store and its index. Importing this module is cheap; the
libraries load on the thread that first needs them.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

from vgd_kernel.features.documents.model import Document, Embedder, EmbeddingChoice, Reranker
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.documents.vectors.store import SqliteStore


@dataclass(slots=True)
class _Held:
    """A reference-counted store; `inode` detects that the file was replaced."""

    holders: int = 0
    store: SqliteStore | None = None
    inode: int | None = None
    opening: threading.Lock = field(default_factory=threading.Lock)


class SharedVectors:
    """Implements `vgd_kernel.features.documents.model.Vectors`."""

    def __init__(self) -> None:
        self._held: dict[Path, _Held] = {}
        self._embedders: WeakSet[Embedder] = WeakSet()
        self._lock = threading.Lock()

    def hold(self, path: Path) -> Callable[[], None]:
        """See `Vectors`; the result blocks while it closes the file."""
        with self._lock:
            held = self._held.setdefault(path, _Held())
            held.holders += 1

        def release() -> None:
            with self._lock:
                held.holders -= 1
                if held.holders:
                    return
                del self._held[path]
            with held.opening:
                if held.store is not None:
                    held.store.close()

        return release

    def store(self, path: Path, *, create: bool = True) -> SqliteStore:
        """See `Vectors`; a file that was deleted or replaced is opened anew."""
        from vgd_kernel.features.documents.vectors.store import SqliteStore

        if (held := self._held.get(path)) is None:
            raise FlowError(f"The vector store {path} was closed because its flow stopped.")
        with held.opening:
            inode = _inode(path)
            if held.store is not None and inode != held.inode:
                held.store.close()
                held.store = None
            if held.store is None:
                if inode is None and not create:
                    raise FlowError(
                        f"The vector store {path} does not exist. Index documents first with the "
                        "load, chunk and vector store nodes."
                    )
                held.store = SqliteStore(path)
                held.inode = _inode(path)
            return held.store

    def collections(self, path: Path) -> list[str]:
        """See `Vectors`; the file is not changed."""
        return [name for (name,) in _read(path, "SELECT name FROM vgd_collections ORDER BY name")]

    def contents(self, path: Path, collection: str) -> tuple[str, dict[str, int]]:
        """See `Vectors`; the file is not changed."""
        statement = """SELECT model, source, count(*) FROM vgd_collections c
            JOIN vgd_chunks ON collection = c.id WHERE name = ? GROUP BY source ORDER BY source"""
        rows = _read(path, statement, collection)
        return rows[0][0] if rows else "", {source: count for _, source, count in rows}

    def search_among(self, documents: Sequence[Document], **query: Any) -> list[Document]:
        from vgd_kernel.features.documents.vectors.store import SqliteStore

        with contextlib.closing(SqliteStore(Path(":memory:"))) as store:
            store.write("attachments", documents)
            return store.search("attachments", **query)

    def loaded_embedder(self, model: str) -> Embedder | None:
        with self._lock:
            return next((each for each in self._embedders if each.model == model), None)

    def stored_vectors(self, model: str, texts: Sequence[str]) -> dict[str, Any]:
        vectors: dict[str, Any] = {}
        for path in list(self._held):
            with contextlib.suppress(FlowError):  # the nodes that use this store will say so
                missing = [text for text in texts if text not in vectors]
                vectors |= self.store(path, create=False).stored_vectors(model, missing)
        return vectors

    def embedder(self, choice: EmbeddingChoice) -> Embedder:
        embedder = _embedder(choice)
        with self._lock:
            self._embedders.add(embedder)
        return embedder

    def reranker(self, model: str) -> Reranker:
        from vgd_kernel.features.documents.vectors.encoders import CrossEncoder

        return CrossEncoder(model)


def _embedder(choice: EmbeddingChoice) -> Embedder:
    if choice.kind == "local":
        from vgd_kernel.features.documents.vectors.encoders import LocalEmbedder

        return LocalEmbedder(choice)
    from vgd_kernel.features.documents.vectors.langchain_embedder import LangChainEmbedder

    return LangChainEmbedder.of(choice)


def _read(path: Path, statement: str, *parameters: str) -> list[Any]:
    """Return the rows of a query; none if the file is not a store yet."""
    import apsw

    from vgd_kernel.features.documents.vectors.database import BUSY_MS, has_tables
    from vgd_kernel.system.patches import connect_apsw

    if not path.is_file():
        return []
    try:
        reading = connect_apsw(str(path), apsw.SQLITE_OPEN_READONLY)
        with contextlib.closing(reading):
            reading.set_busy_timeout(BUSY_MS)
            return list(reading.execute(statement, parameters)) if has_tables(reading) else []
    except apsw.Error as error:
        raise FlowError(f"{path.name} cannot be read as a vector store: {error}.") from None


def _inode(path: Path) -> int | None:
    try:
        return path.stat().st_ino
    except OSError:
        return None
