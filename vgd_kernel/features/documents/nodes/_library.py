"""Gives a node access to vector stores and embedding models, on a dedicated thread.

It also checks that the sandbox allows a model, and lists the contents of a store for node forms.
"""

import asyncio
import hashlib
import os
import re
from collections.abc import Callable, Sequence
from functools import cached_property
from operator import attrgetter
from pathlib import Path
from typing import Any, Literal, TypeVar

from vgd_kernel.features.documents.model import (
    Document,
    Embedder,
    EmbeddingChoice,
    Store,
    Vectors,
    model_parts,
    searchable,
)
from vgd_kernel.features.documents.nodes._specs import DEFAULT_FILE
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.node import FindService
from vgd_kernel.model.services import Workplace, Workplaces
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.folders import (
    FlowFolder,
    absolute_file,
    default_file,
    folder_of,
    refuse_url,
)
from vgd_kernel.toolkit.security.guard import Reach, guard_of

ResultT = TypeVar("ResultT")

BATCH = 32
"""Texts per batch; progress is reported, and cancellation is possible, between batches."""

MAX_CACHED = 10_000
"""Vectors of attached passages that a node keeps for follow-up questions."""

MAX_LISTED = 200

HUB = "huggingface.co", 443
"""The host that a policy must allow for a model to be downloaded."""

_HUB_NAME = re.compile(r"\w[\w.-]*/\w[\w.-]*")


def model_location(folder: FlowFolder, model: str) -> str:
    """Return the path of a model if it names a folder, and otherwise its name."""
    path = model if model.startswith("~") else folder.locate(model)
    return path if Path(path).is_dir() else model


def model_reach(model: str) -> Reach:
    """Return the sandbox access that a model needs: its path, unless it is a Hub name."""
    return Reach() if _HUB_NAME.fullmatch(model) else Reach(read=[model])


def check_model(service: FindService, model: str, default: str) -> None:
    """Check that the sandbox allows a model's files or download; the default is exempt.

    Raises:
        SandboxError: The guard refuses.
    """
    guard = guard_of(service)
    folder = Path(os.path.expanduser(model_location(folder_of(service), model)))  # noqa: PTH111 - never raises
    if guard.is_active and folder.is_dir():
        guard.check_path(folder)
        for path in folder.rglob("*"):
            if path.is_symlink():
                guard.check_path(path)
    elif model != default:
        guard.check_host(*HUB)


def store_path(service: FindService, file: str, *, writes: bool = False) -> Path:
    """Return the file of a vector store.

    Raises:
        SandboxError: The guard refuses it.
    """
    guard = guard_of(service)
    if not file:
        return default_file(
            service, DEFAULT_FILE, "append" if writes and guard.is_active else "read"
        )
    refuse_url(file)
    path = absolute_file(service, file, checked=False)
    guard.check_path(path, write=writes)
    return path


async def collections_in(service: FindService, file: str) -> list[str]:
    """Return the collections of a vector store, for a form.

    Raises:
        FlowError: It has none. The message has the path, which depends on the process.
    """
    vectors: Vectors = service(Vectors)
    path = store_path(service, file)
    if names := await asyncio.to_thread(vectors.collections, path):
        return names
    raise FlowError(f"{path} has no collections yet. Type a name, or enter the file's full path.")


async def contents_of(service: FindService, file: str, collection: str) -> list[str]:
    """Return what is indexed, for a form: a summary, then each source after its size and a tab."""
    vectors: Vectors = service(Vectors)
    path = store_path(service, file)
    model, sources = await asyncio.to_thread(vectors.contents, path, collection)
    if not sources:
        return [f'Nothing is indexed in "{collection}" of {path.name} yet.']
    summary = (
        f"{_counted(sum(sources.values()), 'passage')} from {_counted(len(sources), 'source')}"
    )
    summary += f", embedded with {model_parts(model)[0]}." if model else "."
    if len(sources) > MAX_LISTED:
        summary += f" The first {MAX_LISTED} are listed."
    listed = list(sources.items())[:MAX_LISTED]
    return [summary, *(f"{_counted(count, 'passage')}\t{source}" for source, count in listed)]


def _counted(count: int, noun: str) -> str:
    return f"1 {noun}" if count == 1 else f"{count:,} {noun}s"


def workplace[ResultT](ctx: Context, make: Callable[[], ResultT]) -> Workplace[ResultT]:
    """Return a dedicated thread for the node, which holds the object that `make` returns."""
    service: FindService = ctx.service
    places: Workplaces = service(Workplaces)
    return places.open(ctx, make)


class Library:
    """The store and the embedding model of one node; both are opened when first needed."""

    def __init__(
        self, ctx: Context, *, file: str | None = None, embeddings: str = "", writes: bool = False
    ) -> None:
        """Take the fields of the node; `file` is None for one that has no store.

        Raises:
            FlowError: The embedding model did not start.
        """
        service: FindService = ctx.service
        self._ctx = ctx
        self._vectors: Vectors = service(Vectors)
        self.choice = ctx.shared(embeddings) if embeddings else EmbeddingChoice()
        if self.choice is None:
            raise FlowError(
                f'The embedding model "{embeddings}" is not running. Fix it in the form.'
            )
        self._path = Path() if file is None else store_path(service, file, writes=writes)
        self._guard = guard_of(service)
        self._is_checked, self._writes = bool(file), writes
        if file is not None:
            release = self._vectors.hold(self._path)
            ctx.on_close(lambda: asyncio.to_thread(release))
        self._place = workplace(ctx, lambda: self)
        self._has_model = False
        self._cached: dict[bytes, Any] = {}

    async def in_store(self, work: Callable[[Store], ResultT], *, create: bool = True) -> ResultT:
        """Call a function with the store on the node's thread."""
        return await self._place.call(Library._in_store, work, create)

    def record(
        self, collection: str, action: Literal["read", "write"], rows: int, began_s: float = 0
    ) -> None:
        """Record a search or an update of a collection, if this is a job's run."""
        if recorder := recorder_of(self._ctx):
            from vgd_kernel.toolkit.runtime.dataset_names import embedded_table  # only for jobs

            table = embedded_table("sqlite", str(self._path), collection)
            details = {"mode": "upsert", "is_changed": rows > 0} if action == "write" else {}
            recorder.add(table, action, began_s, rows=rows, **details)

    async def model(self) -> str:
        """Load the embedding model, the first time perhaps from the network; return its name."""
        if not self._has_model:
            self._ctx.status("blue", "ring", "loading the model")
            try:
                await self._place.call(attrgetter("_embedder"))
            finally:
                self._ctx.status()
            self._has_model = True
        return self._embedder.model

    async def question(self, text: str) -> Any:
        """Return the vector of a question."""
        await self.model()
        return await self._place.call(Library._question, text)

    async def embed(self, documents: Sequence[Document], *, as_lists: bool = False) -> int:
        """Give documents their vectors; return how many were computed and not found in a store."""
        texts = list(dict.fromkeys(map(searchable, documents)))
        vectors: dict[str, Any] = {}
        computed = 0
        for start in range(0, len(texts), BATCH):
            await self.model()
            if start:
                self._ctx.status("blue", "dot", f"embedding {start:,} of {len(texts):,}")
            batch, new = await self._place.call(Library._embed, texts[start : start + BATCH])
            vectors |= {text: each.tolist() for text, each in batch.items()} if as_lists else batch
            computed += new
        for document in documents:
            document["vector"] = vectors[searchable(document)]
        return computed

    async def embed_again(self, collection: str, model: str) -> int:
        """Replace vectors that a model made with other settings; return how many there were."""
        embedder = self._vectors.loaded_embedder(model)  # perhaps that of an embed node
        if embedder is None:
            return 0
        texts = await self.in_store(lambda store: store.outdated(collection, model))
        vectors: list[Any] = []
        for start in range(0, len(texts), BATCH):
            self._ctx.status("blue", "dot", f"embedding again: {start:,} of {len(texts):,}")
            batch = texts[start : start + BATCH]
            vectors += await self._place.call(Library._passages, embedder, batch)
        if by_text := dict(zip(texts, vectors, strict=True)):
            await self.in_store(lambda store: store.replace_vectors(collection, model, by_text))
        return len(texts)

    async def has(self, collection: str) -> bool:
        return collection in await asyncio.to_thread(self._vectors.collections, self._path)

    async def search_among(self, documents: Sequence[Document], **query: Any) -> list[Document]:
        """Search documents that are in no store. Their text is not retained."""
        if query["vector"] is None:
            documents = [each | {"vector": [1]} for each in documents]
        else:
            keys = [hashlib.sha256(searchable(each).encode()).digest() for each in documents]
            for key, document in zip(keys, documents, strict=True):
                document["vector"] = self._cached.pop(key, None)
            try:
                await self.embed([each for each in documents if each["vector"] is None])
            finally:
                self._ctx.status()
            self._cached.update(zip(keys, (each["vector"] for each in documents), strict=True))
            for key in list(self._cached)[:-MAX_CACHED]:
                del self._cached[key]
        return await self._place.call(Library._search_among, documents, query)

    @cached_property
    def _embedder(self) -> Embedder:
        return self._vectors.embedder(self.choice)

    def _in_store(self, work: Callable[[Store], ResultT], create: bool) -> ResultT:
        if self._is_checked:  # a link may have taken its place
            self._guard.check_path(self._path, write=self._writes)
        return work(self._vectors.store(self._path, create=create))

    def _passages(self, embedder: Embedder, texts: Sequence[str]) -> list[Any]:
        return embedder.passages(texts)

    def _search_among(self, documents: Sequence[Document], query: dict[str, Any]) -> list[Document]:
        return self._vectors.search_among(documents, **query)

    def _question(self, text: str) -> Any:
        return self._embedder.question(text)

    def _embed(self, texts: Sequence[str]) -> tuple[dict[str, Any], int]:
        vectors = self._vectors.stored_vectors(self._embedder.model, texts)
        if missing := [text for text in texts if text not in vectors]:
            vectors.update(zip(missing, self._embedder.passages(missing), strict=True))
        return vectors, len(missing)
