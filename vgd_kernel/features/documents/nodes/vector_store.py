"""The vector store node: indexes documents without duplicates, and prunes deleted files."""

import os
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from pathlib import PurePosixPath
from typing import Any

from pydantic import Field

from vgd_kernel.features.documents.model import Document, Store, documents_of
from vgd_kernel.features.documents.nodes._library import Library, collections_in, contents_of
from vgd_kernel.features.documents.nodes._questions import part_of
from vgd_kernel.features.documents.nodes._specs import (
    COLOR,
    DEFAULT_FILE,
    EMBEDDING_MODULES,
    STORE_MODULES,
    VECTOR_STORE,
    collection_field,
    embeddings_field,
    file_field,
    skip_file,
    unread_status,
)
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.form import Browse
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.runtime.folders import Input, absolute_file, inputs_named
from vgd_kernel.toolkit.security.guard import guard_of

COUNTS = ("added", "updated", "unchanged", "removed", "embedded")
MAX_OPEN = 64
"""The limit of folders with pending counts; a canceled load never sends its last message."""

_LOST = "It was read, but did not reach the vector store. Check the nodes in between."


class VectorStore(Node):
    """Stores documents in an SQLite file, where *retrieve* finds them.

    Wire *load*, *chunk* and this node, and run them as often as you like: only new and changed
    passages are embedded, and files that were removed from the folder are removed from the
    collection.

    **Input**: `payload` is a string, a document (`{text, metadata, vector}`) or a list of either;
    documents without a vector are embedded. A message replaces everything that the collection has
    from its sources (`metadata.source`), so the passages of one source must arrive in one message.
    A message with `msg.remove`, a source or a list of them, removes these instead; a name that
    ends with `/` is a folder.

    **Output**: one message when a whole folder is done. Its `payload` counts the sources that were
    `added`, `updated`, `unchanged` and `removed`, the passages `embedded`, and all `chunks` of the
    collection; `skipped` says which files could not be read or embedded, and `gaps` which parts of
    the others were not read. The collection keeps the earlier version of a skipped file,
    unless that is now empty.

    Up to 10,000 passages, a collection is searched exactly, by sqlite-vec. Above that an index is
    stored next to the file, and rebuilt when it is missing or damaged. In Python,
    `vgd_kernel.VectorStore(file)` opens the same store, and runs SQL.
    """

    spec = NodeSpec(
        type="vector store",
        category="documents",
        color=COLOR,
        icon="database",
        reaches="files",
        guarded=True,
        reaches_if="file",
        labels=(Label("store {collection}"),),
        modules=(*STORE_MODULES, *EMBEDDING_MODULES),
        extra="vectors",
        tags=("rag", "index", "sqlite-vec", "database", "ingest", "upsert"),
        form=VECTOR_STORE,
        browse={"file": Browse("new")},
    )

    file: str = file_field()
    collection: str = collection_field()
    embeddings: str = embeddings_field()
    prune: bool = Field(default=True, title="Remove files that are no longer in the folder")

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the collections in the file, or the ``contents`` of the chosen one."""
        if field == "contents":
            return await contents_of(service, self.file, self.collection)
        return await collections_in(service, self.file)

    def input_files(self) -> Iterable[Input]:
        """Return the store that it writes."""
        return inputs_named(self.file or DEFAULT_FILE, access="append")

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the counts of a folder add up until its last message."""
        library = Library(ctx, file=self.file, embeddings=self.embeddings, writes=True)
        folders: dict[Any, tuple[Counter[str], dict[str, str]]] = {}
        failed: dict[str, str] = {}  # also of earlier loads, until the file is loaded again

        def exists(folder: str) -> bool:
            if guard_of(ctx.service).is_active:  # a sandbox may not look at other folders
                return True
            return os.path.lexists(absolute_file(ctx.service, folder))

        async def work(msg: Message) -> Message | None:
            loaded = part_of(msg, "loaded")
            counts, arrived = folders.pop(loaded.get("id"), (Counter(), {}))
            if remove := msg.get("remove"):
                sources = list(map(str, remove if isinstance(remove, list) else [remove]))
                counts["removed"] += await library.in_store(
                    lambda store: self._remove(store, sources)
                )
            elif "error" not in loaded:
                try:
                    counts.update(await self._write(library, msg))
                except VgdError as error:
                    skip_file(ctx, msg, error)
            arrived |= _errors_by_source(msg)
            if "id" in loaded and "sources" not in loaded:
                folders[loaded["id"]] = counts, arrived
                if len(folders) > MAX_OPEN:
                    del folders[next(iter(folders))]
                ctx.status("blue", "dot", f"{counts['embedded']:,} embedded")
                return None
            if "id" in loaded:
                ctx.status("blue", "ring", "indexing")
            removed, chunks, warnings = await library.in_store(
                lambda store: self._finish(store, loaded, exists)
            )
            counts["removed"] += removed
            changed = counts["added"] + counts["updated"] + counts["removed"]
            library.record(self.collection, "write", changed)
            for warning in warnings.values():
                ctx.log(warning, level="warn", msg=msg)
            _update_failures(failed, loaded, arrived)
            skipped = {**failed, **loaded.get("skipped", {}), **warnings}
            gaps = loaded.get("gaps", {})
            unread = unread_status(skipped, gaps)
            ctx.status("yellow" if unread else "green", "dot", f"{chunks:,} passages{unread}")
            summary = {name: counts[name] for name in COUNTS}
            msg["payload"] = {**summary, "chunks": chunks, "skipped": skipped}
            msg["payload"] |= {"gaps": gaps} if gaps else {}
            if "id" in loaded and part_of(msg, "parts").get("id") == loaded["id"]:
                outer = msg.pop("parts").get("parts")  # the folder's sequence ends here
                msg |= {"parts": outer} if outer else {}
            return msg

        return ctx.parallel(work, at_once=1)

    async def _write(self, library: Library, msg: Message) -> Mapping[str, int]:
        documents = _documents(msg)
        earlier = part_of(msg, "embedding")
        bare = [document for document in documents if document.get("vector") is None]
        model = await library.model() if bare else earlier.get("model", "")
        embedded = await library.embed_again(self.collection, model)
        embedded += await library.embed(bare) + earlier.get("computed", 0)
        are_files = bool(part_of(msg, "loaded").get("are_files"))
        counts = await library.in_store(
            lambda store: store.write(self.collection, documents, model=model, are_files=are_files)
        )
        return {**counts, "embedded": embedded}

    def _remove(self, store: Store, sources: list[str]) -> int:
        folders = [source for source in sources if source.endswith("/")]
        files = [file for folder in folders for file in store.files(self.collection, folder)]
        return store.remove(self.collection, sources + files)

    def _finish(
        self, store: Store, loaded: Mapping[str, Any], exists: Callable[[str], bool]
    ) -> tuple[int, int, dict[str, str]]:
        """Return how many sources were pruned, how many chunks remain, and warnings by folder."""
        if not self.prune or not loaded.get("path"):
            warnings = earlier_uploads(store, self.collection, loaded.get("sources", ()))
            return 0, store.refresh(self.collection), warnings
        gone, warnings = gone_files(store, self.collection, loaded)
        if loaded.get("is_whole_folder"):
            warnings |= renamed_folders(store, self.collection, loaded, exists)
        return store.remove(self.collection, gone), store.refresh(self.collection), warnings


def _documents(msg: Message) -> list[Document]:
    documents = documents_of(msg.get("payload"))
    if isinstance(msg["payload"], str):
        documents[0]["vector"] = msg.get("vector")
    return [each for each in documents if each["text"].strip() or each.get("vector") is not None]


def _errors_by_source(msg: Message) -> dict[str, str]:
    """Return the error of each source in a message, or an empty string. *join* merges several."""
    loaded = part_of(msg, "loaded")
    if "source" not in loaded:
        return {}
    documents = [] if msg.get("remove") else documents_of(msg.get("payload"))
    sources = {str(each["metadata"].get("source")): "" for each in documents}
    return sources | {loaded["source"]: loaded.get("error", "")}


def _update_failures(
    failed: dict[str, str], loaded: Mapping[str, Any], arrived: Mapping[str, str]
) -> None:
    """Replace the failures below a loaded path with those of its latest load."""
    for source in [each for each in failed if loaded.get("path") in _with_parents([each])]:
        del failed[source]
    for source in loaded.get("sources", ()):
        if source not in loaded.get("skipped", ()) and (reason := arrived.get(source, _LOST)):
            failed[source] = reason


# Pruning: finds the indexed files that a load node's last message no longer lists.


def gone_files(
    store: Store, collection: str, loaded: Mapping[str, Any]
) -> tuple[list[str], dict[str, str]]:
    """Return the sources to remove, and a warning for each folder that may only be offline."""
    path, sources, others = loaded["path"], set(loaded["sources"]), set(loaded.get("others", ()))
    gone = [
        source
        for source in store.files(collection, path)
        if source not in sources and others.isdisjoint(_with_parents([source]))
    ]
    mounts = set(loaded.get("mounts", ()))
    inside = [mount for mount in mounts if path in _with_parents([mount])]
    offline = {}
    if unmounted := set(store.mounts(collection, inside, ())) - mounts:
        offline = dict.fromkeys(unmounted, "is no longer mounted")
        # a folder is an ordinary one again when none of its indexed files is missing
        complete = unmounted - _with_parents(gone)
        store.mounts(collection, (), [each for each in complete if path in _with_parents([each])])
    if loaded.get("is_missing") and gone != [path]:
        offline[path] = "was not found"
    affected = _with_parents(gone)
    return (
        [source for source in gone if offline.keys().isdisjoint(_with_parents([source]))],
        {folder: _warning(folder, why) for folder, why in offline.items() if folder in affected},
    )


def renamed_folders(
    store: Store, collection: str, loaded: Mapping[str, Any], exists: Callable[[str], bool]
) -> dict[str, str]:
    """Return a warning for each missing folder that had most of the files of the loaded one."""
    path = loaded["path"]
    names = {source.removeprefix(f"{path}/") for source in loaded["sources"]}
    indexed = {*store.files(collection, "."), *store.files(collection, "/")}
    folders = Counter(
        folder
        for source in indexed.difference(store.files(collection, path))
        for folder in map(str, PurePosixPath(source).parents)
        if source.removeprefix(f"{folder}/") in names
    )
    return {
        folder: _warning(folder, f"was not found, and may have been renamed to {path}")
        for folder, count in folders.items()
        if 2 * count >= len(names) and not exists(folder)
    }


def _with_parents(sources: Iterable[str]) -> set[str]:
    return {str(each) for source in sources for each in (source, *PurePosixPath(source).parents)}


def _warning(folder: str, reason: str) -> str:
    return (
        f"The folder {folder} {reason}. Its documents stay in the collection; to remove them, "
        f'send "{folder}/" in msg.remove.'
    )


def earlier_uploads(store: Store, collection: str, sources: Iterable[str]) -> dict[str, str]:
    """Warn of possibly stale uploads that were stored without a folder, as in release 0.2."""
    return {
        other: f"{other} may be an earlier version of {source}. It stays in the collection; to "
        f'remove it, send "{other}" in msg.remove.'
        for source in sources
        if "/" in source
        for other in store.same_name_uploads(collection, source)
        if "/" not in other
    }
