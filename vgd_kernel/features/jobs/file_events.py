"""File system notifications for file triggers, so that idle folders need no polling.

A notification only prompts a scan. Notifications miss changes by other machines (network drives,
folders that a virtual machine shares), and a system can watch only a limited number of folders. In
those cases `is_quiet` is never true.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from fnmatch import fnmatch
from itertools import takewhile
from pathlib import Path

import psutil  # type: ignore[import-untyped]
from watchfiles import Change, watch

from vgd_kernel.features.jobs.running.folder import RUNS

LOCAL = frozenset({
    "apfs", "bcachefs", "btrfs", "exfat", "ext2", "ext3", "ext4", "f2fs", "fuseblk", "hfs", "jfs",
    "msdos", "ntfs", "ntfs3", "overlay", "ramfs", "refs", "tmpfs", "ufs", "vfat", "xfs", "zfs",
})  # fmt: skip
"""Kinds of file systems that only this machine writes to."""

STEP_MS = 200
"""Changes within this time are batched; the listening thread wakes up this often."""

ARMED_MS = 500
"""Time after which a new watch is considered active."""

logger = logging.getLogger(__name__)
logging.getLogger("watchfiles").setLevel(logging.WARNING)  # it logs every change


@dataclass(frozen=True, slots=True)
class Place:
    """The folder to watch for a pattern. A folder that replaces it is a different place.

    Attributes:
        pattern: The files, as a `Path.glob` pattern.
        deep: Subfolders are watched too.
        identity: Device and inode number.
    """

    pattern: str
    folder: Path
    deep: bool
    identity: tuple[int, int]


def place_of(root: Path, pattern: str) -> Place:
    """Return the folder to watch for a glob pattern below ``root``, or its nearest existing parent.

    Raises:
        OSError: ``root`` does not exist.
    """
    parts = Path(pattern).parts
    fixed = list(takewhile(lambda part: not set("*?[") & set(part), parts[:-1]))
    folder, deep = root.joinpath(*fixed), len(parts) - len(fixed) > 1
    while not folder.is_dir() and folder != root:
        folder, deep = folder.parent, False
    facts = folder.stat()
    return Place(pattern, folder.resolve(), deep, (facts.st_dev, facts.st_ino))


class FileEvents:
    """Watches folders for jobs, by job id. Use it on one event loop.

    ``on_event`` is called after a relevant change, and when a watch becomes active.
    """

    def __init__(self, on_event: Callable[[], None]) -> None:
        self._on_event = on_event
        self._listeners: dict[bool, _Listener] = {}
        self._changed: set[str] = set()

    def follow(self, places: Mapping[str, Place]) -> None:
        """Watch exactly these places; unchanged watches keep running."""
        for deep in (False, True):  # the library takes folders of one kind
            chosen = {id: place for id, place in places.items() if place.deep == deep}
            listener = self._listeners.get(deep)
            if listener is not None and listener.places != chosen:
                listener.stop.set()
                del self._listeners[deep]
            if chosen and deep not in self._listeners:
                self._listeners[deep] = _Listener(chosen, self._record)

    def has_changes(self, id: str) -> bool:
        """Return whether a change was reported since the last scan."""
        return id in self._changed

    def is_quiet(self, id: str) -> bool:
        """Return whether a watch is active and has reported nothing since the last scan."""
        is_watched = any(each.listens and id in each.places for each in self._listeners.values())
        return is_watched and id not in self._changed

    def start_scan(self, id: str) -> None:
        """Clear the reported changes, because a scan is starting."""
        self._changed.discard(id)

    def _record(self, ids: Iterable[str]) -> None:
        self._changed.update(ids)
        self._on_event()

    async def close(self) -> None:
        for listener in self._listeners.values():
            listener.stop.set()
        for listener in self._listeners.values():
            await asyncio.to_thread(listener.thread.join, 1)


class _Listener:
    """A thread that receives file system notifications."""

    def __init__(
        self, places: Mapping[str, Place], on_news: Callable[[Iterable[str]], None]
    ) -> None:
        self.places = places
        self.stop = threading.Event()
        self.listens = False
        self._on_news = on_news
        self._loop = asyncio.get_running_loop()
        self.thread = threading.Thread(target=self._run, name="vgd-file-events", daemon=True)
        self.thread.start()

    def _run(self) -> None:
        folders = {place.folder for place in self.places.values()}
        try:
            remote = _remote(folders)
            if remote:
                logger.info(
                    "%s: other machines may change these files, so they are polled.", remote
                )
                return
            changes = watch(
                *folders,
                watch_filter=None,
                step=STEP_MS,
                rust_timeout=ARMED_MS,
                yield_on_timeout=True,
                stop_event=self.stop,
                raise_interrupt=False,
                force_polling=False,
                ignore_permission_denied=False,  # or it says nothing of missing watches, either
                recursive=any(place.deep for place in self.places.values()),
            )
            for change in changes:
                news = self._concerned(change) if self.listens else set(self.places)
                self.listens = True
                if news and not self.stop.is_set():
                    self._loop.call_soon_threadsafe(self._on_news, news)
        except (OSError, RuntimeError) as error:  # such as no watches left
            logger.info("File change notifications are unavailable: %s. Polling instead.", error)
        finally:
            self.listens = False

    def _concerned(self, changes: Iterable[tuple[Change, str]]) -> set[str]:
        """Return the ids of the jobs that these changes may affect."""
        seen = [(change, Path(path)) for change, path in changes]
        return {
            id
            for id, place in self.places.items()
            if any(concerns(place, change, path) for change, path in seen)
        }


def concerns(place: Place, change: Change, path: Path) -> bool:
    """Return whether a change may involve a file that matches a place's pattern."""
    if not path.is_relative_to(place.folder):
        return False
    pattern = Path(place.pattern)
    if RUNS not in pattern.parts and RUNS in path.relative_to(place.folder).parts:
        return False
    # what came or went may be a folder with such files in it
    return change is not Change.modified or fnmatch(path.name, pattern.name)


def _remote(folders: Iterable[Path]) -> Path | None:
    """Return a folder whose files other machines may change without a notification, if any."""
    drives = {Path(drive.mountpoint): drive for drive in psutil.disk_partitions(all=True)}
    for folder in folders:
        holds = next((path for path in (folder, *folder.parents) if path in drives), folder)
        for path in (holds, *(path for path in drives if path.is_relative_to(folder))):
            drive = drives.get(path)
            if drive is None or drive.fstype.lower() not in LOCAL or "remote" in drive.opts:
                return path
    return None
