"""The format of documents in messages, and the interfaces that read, embed and store them.

A document is a dict, so that every node can work on it::

    {"text": "…", "metadata": {"source": "manuals/pump.pdf", "page": 4}, "vector": [0.01, …]}

``source`` says where it came from and is its identity in a store. A *passage* is a document that a
search returned; it also has ``citation``, ``distance`` and ``score``.

The services' methods block, so nodes call them on a dedicated thread, never on the event loop.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple, Protocol, runtime_checkable

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.models import DEFAULT_EMBEDDINGS as DEFAULT_EMBEDDINGS
from vgd_kernel.toolkit.llm.models import Embedder as Embedder
from vgd_kernel.toolkit.llm.models import Embedders
from vgd_kernel.toolkit.llm.models import EmbeddingChoice as EmbeddingChoice
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard
from vgd_kernel.toolkit.values.well_formed import well_formed

Document = dict[str, Any]
SearchMode = Literal["hybrid", "vectors", "words"]

DEFAULT_RERANKER = "cross-encoder/ms-marco-MiniLM-L6-v2"
DEFAULT_COLLECTION = "documents"


def documents_of(payload: Any) -> list[Document]:
    """Return a payload as new documents: a text, a document, or a list of either.

    LangChain's documents count too. Keys beside ``text`` and ``metadata`` are kept.

    Raises:
        FlowError: It is something else.
    """
    items = payload if isinstance(payload, (list, tuple)) else [payload]
    return [_document(item) for item in items]


def _document(item: Any) -> Document:
    if isinstance(item, str):
        item = {"text": item}
    elif hasattr(item, "page_content"):
        item = {"text": item.page_content, "metadata": item.metadata}
    if isinstance(item, Mapping) and isinstance(item.get("text"), str):
        metadata = item.get("metadata") or {}
        if isinstance(metadata, Mapping):
            return {**item, "text": well_formed(item["text"]), "metadata": dict(metadata)}
    raise FlowError(
        f"Invalid document ({type(item).__name__} {str(item)[:60]!r}); expected a string or "
        '{"text": …, "metadata": {…}}. Use the load node to read files as documents.'
    )


def searchable(document: Document) -> str:
    """Return the text that is embedded: a passage often makes sense only under its heading.

    >>> searchable({"text": "Every 2000 hours.", "metadata": {"heading": "Service"}})
    'Service: Every 2000 hours.'
    """
    heading = document["metadata"].get("heading")
    return f"{heading}: {document['text']}" if heading else str(document["text"])


def citation(metadata: Mapping[str, Any]) -> str:
    """Return the human-readable location of a passage.

    >>> citation({"source": "manuals/pump.pdf", "file": "pump.pdf", "page": 4})
    'pump.pdf, page 4'
    """
    keys = ("message", "attachment", "page", "slide", "sheet", "row", "record", "cell")
    places = [
        f"{key} {metadata[key]}"
        for key in keys
        if key in metadata and (key not in ("message", "record") or isinstance(metadata[key], int))
    ]
    name = metadata.get("file") or metadata.get("source") or "text"
    return ", ".join(str(part) for part in (name, *places, metadata.get("heading")) if part)


class Query(NamedTuple):
    """An alternative phrasing of a question; its scores are added with this weight."""

    text: str
    vector: Any
    weight: float


def model_parts(model: str) -> tuple[str, str]:
    """Return the name of an embedding model, and the fingerprint of its settings if it has one."""
    parts = re.fullmatch(r"(.*)@([0-9a-f]{12})", model)
    return (parts[1], parts[2]) if parts else (model, "")


class Reranker(Protocol):
    """A model that reads a question and a passage together."""

    def scores(self, question: str, texts: Sequence[str]) -> list[float]:
        """Return how well each text answers the question, from 0 to 1."""


class Store(Protocol):
    """A database of collections; `vgd_kernel.features.documents.vectors.store` has the details."""

    def write(
        self,
        collection: str,
        documents: Sequence[Document],
        *,
        model: str = "",
        are_files: bool = False,
    ) -> dict[str, int]:
        """Replace the stored chunks of these documents' sources; count the sources by outcome."""

    def remove(self, collection: str, sources: Sequence[str]) -> int:
        """Remove sources; return how many there were."""

    def same_name_uploads(self, collection: str, source: str) -> list[str]:
        """Return the uploads in any folder that have the same file name as ``source``."""

    def files(self, collection: str, folder: str) -> list[str]:
        """Return the sources that were loaded from a path, or from below it."""

    def mounts(self, collection: str, add: Sequence[str], remove: Sequence[str]) -> list[str]:
        """Update and return the folders that were mount points when they were indexed."""

    def refresh(self, collection: str) -> int:
        """Bring the indexes of a collection up to date; return the number of its chunks."""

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
        """Return the best passages first."""

    def outdated(self, collection: str, model: str) -> list[str]:
        """Return the texts of a collection that this model embedded with other settings."""

    def replace_vectors(self, collection: str, model: str, vectors: Mapping[str, Any]) -> None:
        """Give all `outdated` texts their new vectors, in one transaction."""

    def record(self, name: str, scores: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Add a run to an evaluation; return its latest runs, oldest first."""


@runtime_checkable
class Vectors(Embedders, Protocol):
    """Stores and models, shared by the nodes of a process. All raise `FlowError`."""

    def hold(self, path: Path) -> Callable[[], None]:
        """Keep a store open from its first use until the result is called; does not block."""

    def store(self, path: Path, *, create: bool = True) -> Store:
        """Return a store that is held."""

    def collections(self, path: Path) -> list[str]:
        """Return the names of the collections in a file; none when there is no file."""

    def contents(self, path: Path, collection: str) -> tuple[str, dict[str, int]]:
        """Return the model of a collection, and the number of passages of each source."""

    def search_among(self, documents: Sequence[Document], **query: Any) -> list[Document]:
        """Search documents that have vectors, without storing them; see `Store.search`."""

    def loaded_embedder(self, model: str) -> Embedder | None:
        """Return the model with this `Embedder.model`, if a node of this process has it."""

    def stored_vectors(self, model: str, texts: Sequence[str]) -> dict[str, Any]:
        """Return the vectors that held stores already have of these texts, by text."""

    def reranker(self, model: str) -> Reranker:
        """Return a cross-encoder by its name on Hugging Face or its folder."""


NO_EXTENSION = "it has no extension. To read it as text, add its name to Files"
"""The reason to skip a file such as LICENSE, which is rarely a document."""


class Listing(NamedTuple):
    """The entries at or below a path; a source in neither `files` nor `others` was removed.

    Attributes:
        others: Files that are not read, and folders that were not entered.
        skipped: The reason, for those of `others` that no pattern excludes.
        mounts: The mount points above and below the path.
    """

    files: list[Path]
    others: list[Path]
    skipped: dict[Path, str]
    mounts: list[Path]


@runtime_checkable
class DocumentReader(Protocol):
    """Reads files and pages into documents. All raise `FlowError`."""

    def files(self, folder: Path, patterns: Sequence[str]) -> list[Path]:
        """Return the readable files below a folder, sorted."""

    def listing(self, root: Path, path: Path, patterns: Sequence[str]) -> Listing:
        """Return what is at or below a path; the patterns are relative to `root`."""

    def with_formats(self, patterns: Sequence[str]) -> tuple[str, ...]:
        """Return some patterns, with one for each format if they only exclude files."""

    def read(
        self,
        source: Path | str | bytes,
        *,
        name: str,
        encoding: str,
        columns: Sequence[str],
        guard: Guard = NO_GUARD,
        ocr: bool | Literal["all"] = True,
        on_gap: Callable[[str], object] | None = None,
        on_progress: Callable[[str], object] | None = None,
    ) -> list[Document]:
        """Return the pages, sections or rows of a file, a URL or bytes.

        Args:
            source: The file, URL or content.
            name: Used in messages; its suffix selects the format.
            guard: Checks a URL and each redirect.
            encoding: The encoding of text files; detected if empty.
            columns: Table columns whose values also become metadata.
            ocr: Whether to recognize text in images, if that extra is installed; ``all`` includes
                those on PDF pages that have text.
            on_gap: Called for each visible part that was not read.
            on_progress: Called for each page; may raise `asyncio.CancelledError` to stop.
        """
