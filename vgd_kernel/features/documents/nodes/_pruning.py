"""Pruning: finds the indexed files that a load node's last message no longer lists."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from pathlib import PurePosixPath
from typing import Any

from vgd_kernel.features.documents.model import Store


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
    """Return a warning for each upload without a folder, as 0.2 stored all, that may be stale."""
    return {
        other: f"{other} may be an earlier version of {source}. It stays in the collection; to "
        f'remove it, send "{other}" in msg.remove.'
        for source in sources
        if "/" in source
        for other in store.namesakes(collection, source)
        if "/" not in other
    }
