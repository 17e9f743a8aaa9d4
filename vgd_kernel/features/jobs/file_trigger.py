"""The file trigger: starts jobs when files appear or change.

Files are scanned, which works on every file system and catches changes made while no server ran. A
scan follows each file system notification (`FileEvents`), or repeats where there are none. A
change counts once two consecutive scans agree, so the writer has paused for that long.

A job must not trigger itself with its own output. Files that Python wrote during its runs are
known. A file that changed while a run had other programs active may or may not be its output: it
starts the job once, but not again if it also changes during that run.

With notifications, idle folders need no polling. But they miss changes by other machines (network
drives, folders that a virtual machine shares), and a system can watch only a limited number of
folders. In those cases `FileEvents.is_quiet` is never true.
"""

import asyncio
import contextlib
import logging
import math
import stat
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatch
from functools import partial
from itertools import takewhile
from pathlib import Path

import psutil  # type: ignore[import-untyped]
from watchfiles import Change, watch

from vgd_kernel.features.jobs.execution import ClosingError, Execution
from vgd_kernel.features.jobs.model import FileTrigger, Job
from vgd_kernel.features.jobs.running.folder import RUNS
from vgd_kernel.features.jobs.running.written import written_in
from vgd_kernel.features.jobs.store.jobs import JobFileTable, JobTable, Marks
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import cancel_and_wait, wait_for_event

MAX_SHARE = 0.1
"""Maximum share of time spent scanning: 50,000 files are scanned every few seconds. Only the second
scan of files that have just changed comes sooner."""

CHANGED_SHARE = 0.5
"""The share after a change notification."""

QUIET_SHARE = 0.005
"""The share while a watch reports nothing; the folder may have been replaced."""

QUIET_S = 30.0
"""Minimum time between scans while a watch reports nothing."""

LAST_RUNS = 20
"""Number of recent runs that are checked for having written a changed file."""

LATE_S = 0.1
"""Maximum difference between a file's timestamp and the clock."""

logger = logging.getLogger(__name__)


LOCAL = frozenset({
    "apfs", "bcachefs", "btrfs", "exfat", "ext2", "ext3", "ext4", "f2fs", "fuseblk", "hfs", "jfs",
    "msdos", "ntfs", "ntfs3", "overlay", "ramfs", "refs", "tmpfs", "ufs", "vfat", "xfs", "zfs",
})  # fmt: skip
"""Kinds of file systems that only this machine writes to."""

STEP_MS = 200
"""Changes within this time are batched; the listening thread wakes up this often."""

ARMED_MS = 500
"""Time after which a new watch is considered active."""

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


def settled(seen: Marks, before: Marks, now: Marks) -> list[str]:
    """Return the files that differ from ``seen`` but agree in the last two scans, sorted."""
    return sorted(
        path for path, mark in now.items() if seen.get(path) != mark and before.get(path) == mark
    )


def scan_files(root: Path, pattern: str) -> Marks:
    """Return the modification time and size of each file that matches a pattern.

    Run folders are skipped unless the pattern names them, so that a job does not trigger itself.
    """
    marks: dict[str, tuple[int, int]] = {}
    own = RUNS in Path(pattern).parts
    cut = len(root.as_posix().rstrip("/")) + 1
    for path in root.glob(pattern):
        below = path.as_posix()[cut:]  # a Path for each of many files would cost more
        if not own and RUNS in below.split("/")[:-1]:
            continue
        with contextlib.suppress(OSError):  # it went away meanwhile
            facts = path.stat()
            if stat.S_ISREG(facts.st_mode):
                marks[below] = (facts.st_mtime_ns, facts.st_size)
    return marks


@dataclass(frozen=True, slots=True)
class Scan:
    """The timing of one scan of a job's files.

    Attributes:
        ended: When it ended, monotonic seconds.
        settled: It agreed with the previous scan.
    """

    ended: float
    took_s: float
    settled: bool


def pause_s(
    last: Scan, all_took_s: float, *, look_s: float, news: bool = False, quiet: bool = False
) -> float:
    """Return the delay before the next scan of a job's files.

    Args:
        all_took_s: The total duration of the latest scans of all jobs.
        look_s: The minimum delay.
        news: A change was reported.
        quiet: A watch is active and has reported nothing.
    """
    if not last.settled:
        return max(look_s, all_took_s)
    if quiet:
        return max(look_s, QUIET_S, all_took_s / QUIET_SHARE)
    return max(look_s, all_took_s / (CHANGED_SHARE if news else MAX_SHARE))


class FileTriggers:
    """Scans the files of all jobs with a file trigger, at least ``look_s`` apart."""

    def __init__(self, root: Path, store: Store, execution: Execution, look_s: float) -> None:
        self._root = root
        self._store = store
        self._execution = execution
        self._interval_s = look_s
        self._wake = asyncio.Event()
        self._jobs_changed = True
        self._events = FileEvents(self._wake.set)
        self._before: dict[str, Marks] = {}
        self._scans: dict[str, Scan] = {}
        self._doubtful = defaultdict[str, deque[tuple[str, set[str]]]](
            lambda: deque(maxlen=LAST_RUNS)
        )
        self._task: asyncio.Task[None] | None = None

    async def start(self) -> None:
        """Start scanning. Jobs with ``catch_up = skip`` ignore earlier changes."""
        for job in await asyncio.to_thread(self._store[JobTable].of_kind, "file"):
            if job.catch_up == "skip" and isinstance(job.trigger, FileTrigger):
                pattern = job.trigger.path
                marks = await asyncio.to_thread(scan_files, self._root, pattern)
                await asyncio.to_thread(self._store[JobFileTable].put, job.id, pattern, marks)
        self._task = asyncio.get_running_loop().create_task(self._watch())

    def refresh(self) -> None:
        self._jobs_changed = True
        self._wake.set()

    async def close(self) -> None:
        await cancel_and_wait(self._task)
        await self._events.close()

    async def _watch(self) -> None:
        jobs: Sequence[Job] = ()
        while True:
            self._wake.clear()
            if self._jobs_changed:
                self._jobs_changed = False
                known, jobs = jobs, await asyncio.to_thread(self._store[JobTable].of_kind, "file")
                same = {job.id for job in jobs if job in known}
                self._scans = {id: look for id, look in self._scans.items() if id in same}
                self._before = {job.id: self._before.get(job.id, {}) for job in jobs}
            now = time.monotonic()
            due = [job for job in jobs if self._next_scan(job) <= now]
            if due or not jobs:
                self._events.follow(await asyncio.to_thread(self._places, jobs))
            for job in due:
                began, seen = time.monotonic(), self._before[job.id]
                self._events.start_scan(job.id)
                try:
                    await self._scan(job)
                except ClosingError:
                    return
                except Exception:  # boundary: the other jobs continue
                    logger.exception("Cannot check the files of job %s", job.name)
                ended = time.monotonic()
                self._scans[job.id] = Scan(ended, ended - began, self._before[job.id] == seen)
            upcoming = min(map(self._next_scan, jobs), default=None)
            await wait_for_event(self._wake, upcoming and upcoming - time.monotonic())

    def _next_scan(self, job: Job) -> float:
        """Return the time of a job's next scan, in monotonic seconds."""
        last = self._scans.get(job.id)
        if last is None:
            return 0.0
        all_took_s = sum(look.took_s for look in self._scans.values())
        news, quiet = self._events.has_changes(job.id), self._events.is_quiet(job.id)
        pause = pause_s(last, all_took_s, look_s=self._interval_s, news=news, quiet=quiet)
        return last.ended + pause

    def _places(self, jobs: Iterable[Job]) -> dict[str, Place]:
        places = dict[str, Place]()
        for job in jobs:
            assert isinstance(job.trigger, FileTrigger), "only these are asked for"
            with contextlib.suppress(OSError):  # its files are polled instead
                places[job.id] = place_of(self._root, job.trigger.path)
        return places

    async def _scan(self, job: Job) -> None:
        trigger = job.trigger
        assert isinstance(trigger, FileTrigger), "only these are asked for"
        now = await asyncio.to_thread(scan_files, self._root, trigger.path)
        seen = await asyncio.to_thread(self._store[JobFileTable].get, job.id, trigger.path)
        before = self._before.get(job.id, {})
        self._before[job.id] = now
        put = partial(self._store[JobFileTable].put, job.id, trigger.path)
        if seen is None:  # what is there when a job is made does not start it
            await self._execution.write(partial(put, now))
            return
        changed = settled(seen, before, now)
        if not changed and seen.keys() <= now.keys():
            return
        known = {path: mark for path, mark in seen.items() if path in now}
        known |= {path: now[path] for path in changed}
        marks = {path: now[path] for path in changed}
        own, doubtful = await asyncio.to_thread(self._own, job, marks)
        if own:
            logger.info("Job %s is not triggered by its own output: %s", job.name, sorted(own))
            changed = [path for path in changed if path not in own]
        starting = [job] if changed and not job.paused else []
        cause = f"{changed[0]} changed" if len(changed) == 1 else f"{len(changed)} files changed"
        paths = [str(self._root / path) for path in changed]
        runs = self._execution.new_runs(starting, cause, paths)
        await self._execution.write(partial(put, known, [run for _, run in runs]))
        for each, run in runs:
            if doubtful:
                self._doubtful[each.id].append((run.id, doubtful))
            self._execution.add(each, [run])

    def _own(self, job: Job, changed: Marks) -> tuple[set[str], set[str]]:
        """Return the files that runs of the job have written, and those that they may have."""
        own, doubtful = set[str](), set[str]()
        started_by = dict(self._doubtful[job.id])
        last = [run for run in self._store[RunTable].of(job.id)[:LAST_RUNS] if run.folder]
        for run in last:
            written, others = written_in(self._root / run.folder)
            end = run.finished or math.inf
            meanwhile = {
                path
                for path, (moment_ns, _) in changed.items()
                if run.scheduled <= moment_ns / 1e9 <= end + LATE_S
            }
            own |= {path for path in meanwhile if str(self._root / path) in written}
            if others:
                own |= meanwhile & started_by.get(run.id, set())
                doubtful |= meanwhile
        return own, doubtful - own
