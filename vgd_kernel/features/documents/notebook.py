"""`VectorStore`: the notebook API to fill, search and query a vector store file with SQL."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, Self

from vgd_kernel.features.documents.model import (
    DEFAULT_COLLECTION,
    DEFAULT_EMBEDDINGS,
    Document,
    Embedder,
    EmbeddingChoice,
    SearchMode,
    documents_of,
    searchable,
)
from vgd_kernel.features.documents.vectors.service import SharedVectors
from vgd_kernel.model.errors import FlowError, PlatformError


class Rows(list[tuple[Any, ...]]):
    """The rows returned by a statement, as a list with cursor-style methods."""

    def fetchall(self) -> list[tuple[Any, ...]]:
        return list(self)

    def fetchone(self) -> tuple[Any, ...] | None:
        """Remove and return the next row, or return None if there are no more."""
        return self.pop(0) if self else None


class VectorStore:
    """A vector store in an SQLite file. Methods raise `FlowError` on failure.

    Add documents and search them::

        store = VectorStore("vectors.db")
        store.add(["Pumps are serviced every 2000 hours.", "The canteen opens at noon."])
        store.search("When is maintenance due?", count=1)

    Or use sqlite-vec directly, even if Python's ``sqlite3`` cannot load extensions::

        store.execute("CREATE VIRTUAL TABLE embeddings USING vec0("
                      "id INTEGER PRIMARY KEY, embedding FLOAT[768])")
        store.execute("INSERT INTO embeddings VALUES (?, ?)", [1, vector])
        store.execute("SELECT id, vec_distance_cosine(embedding, ?) AS distance FROM embeddings "
                      "WHERE distance < 0.2 ORDER BY distance", [vector])

    Passages are stored in the ``vgd_chunks`` table.
    """

    def __init__(
        self, path: str | Path = ":memory:", *, embeddings: Any = DEFAULT_EMBEDDINGS
    ) -> None:
        """Open the file, creating it if it does not exist.

        Args:
            path: The file. If omitted, the store is in memory.
            embeddings: A Hugging Face model name, a model folder, or a LangChain ``Embeddings``
                object. The model is loaded on first use.

        Raises:
            PlatformError: The ``vectors`` extra is not installed.
        """
        try:
            from vgd_kernel.features.documents.vectors.store import SqliteStore
        except ModuleNotFoundError as error:
            raise PlatformError(
                f'{error.name} is not installed. Run pip install "visualgriddev[vectors]".'
            ) from None
        self._store = SqliteStore(Path(path).expanduser())
        self._embeddings = embeddings

    @cached_property
    def _embedder(self) -> Embedder:
        if isinstance(self._embeddings, (str, Path)):
            return SharedVectors().embedder(EmbeddingChoice(model=str(self._embeddings)))
        from vgd_kernel.features.documents.vectors.langchain_embedder import LangChainEmbedder

        name = type(self._embeddings).__name__
        return LangChainEmbedder(self._embeddings, EmbeddingChoice("class", name))

    def embed(self, text: str) -> Any:
        """Return the embedding of a query as a float32 array."""
        return self._embedder.question(text)

    def add(self, documents: Any, *, collection: str = DEFAULT_COLLECTION) -> dict[str, int]:
        """Add strings or ``{text, metadata, vector}`` dicts, computing missing embeddings.

        They replace any existing passages with the same ``metadata["source"]``.

        Returns:
            The number of sources that were ``added``, ``updated`` and ``unchanged``.
        """
        documents, model = documents_of(documents), ""
        if bare := [each for each in documents if each.get("vector") is None]:
            model, texts = self._embedder.model, dict.fromkeys(map(searchable, bare))
            vectors = self._store.stored_vectors(model, texts)
            if missing := [text for text in texts if text not in vectors]:
                vectors.update(zip(missing, self._embedder.passages(missing), strict=True))
            for document in bare:
                document["vector"] = vectors[searchable(document)]
        counts = self._store.write(collection, documents, model=model)
        return {name: counts.get(name, 0) for name in ("added", "updated", "unchanged")}

    def search(
        self,
        question: Any,
        *,
        collection: str = DEFAULT_COLLECTION,
        count: int = 5,
        where: Mapping[str, Any] | None = None,
        mode: SearchMode = "hybrid",
    ) -> list[Document]:
        """Return the best-matching passages, best first, as the *retrieve* node does.

        The first search after many additions builds the index.

        Args:
            question: The query, as a string or a vector.
            count: The maximum number of passages, up to 1,000.
            where: A filter on metadata, such as ``{"page": {"$lte": 10}}``.
            mode: For a string query: ``vectors`` (semantic), ``words`` (keyword) or ``hybrid``.
        """
        query: dict[str, Any] = {"vector": question, "mode": "vectors"}
        if isinstance(question, str):
            query = {"text": question, "mode": mode}
            if mode != "words":
                query |= {"vector": self.embed(question), "model": self._embedder.model}
        return self._store.search(collection, count=count, where=where, **query)

    def remove(self, *sources: str, collection: str = DEFAULT_COLLECTION) -> int:
        """Remove all passages from the given sources, and return the number of sources found."""
        return self._store.remove(collection, sources)

    def drop(self, collection: str) -> None:
        """Remove a collection."""
        self._store.drop(collection)

    def collections(self) -> dict[str, int]:
        """Return the number of passages in each collection."""
        return {each.name: each.rows for each in self._store.collections()}

    def execute(self, sql: str, parameters: Sequence[Any] | Mapping[str, Any] = ()) -> Rows:
        """Run SQL and return the rows. Changes are autocommitted unless you ran ``BEGIN``.

        A parameter that is a list of numbers or an array is passed as a float32 vector.
        """
        import apsw

        from vgd_kernel.system.sqlite_vectors import bound, unshadowed

        if isinstance(parameters, Mapping):
            values: Any = {name: bound(value) for name, value in parameters.items()}
        else:
            values = [bound(value) for value in parameters]
        with self._store.using() as connection:
            try:
                return Rows(connection.execute(unshadowed(connection, sql), values))
            except (apsw.SQLError, apsw.ConstraintError, apsw.BindingsError) as error:
                raise FlowError(f"SQLite rejected the statement: {error}") from None

    def close(self) -> None:
        """Close the file."""
        self._store.close()

    def __enter__(self) -> Self:
        """Return itself."""
        return self

    def __exit__(self, *_: object) -> None:
        """Close the file."""
        self.close()

    def __repr__(self) -> str:
        """Return the file."""
        return f"VectorStore({str(self._store.path)!r})"
