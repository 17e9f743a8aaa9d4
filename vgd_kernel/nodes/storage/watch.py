"""The watch node: polls files and folders and reports changes."""

import asyncio
import json
import stat
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import Browse
from vgd_kernel.toolkit.runtime.folders import Input, folder_of, inputs_named
from vgd_kernel.toolkit.security.guard import guard_of

POLL_S = 0.2
"""The polling interval. Node-RED also reports changes every 0.2 s."""

Mark = tuple[int, int, int, int]
"""A file's signature for detecting changes: inode, size, mtime and ctime."""

_KINDS = (
    (stat.S_ISREG, "file"), (stat.S_ISBLK, "blockdevice"), (stat.S_ISCHR, "characterdevice"),
    (stat.S_ISSOCK, "socket"), (stat.S_ISFIFO, "fifo"), (stat.S_ISDIR, "directory"),
)  # fmt: skip


class Watch(Node):
    """Watches files and folders and reports every change.

    **Output**: one message per changed file, with the path in `payload` and `filename`, the name in
    `file`, the `event` (`update` for a new or changed file, or `remove`), the `type` (`file`,
    `directory`, …, or `none` if it was deleted), the file's `size` in bytes, and the watched paths
    in `topic`. A path that does not exist at startup raises an error that a *catch* node can
    handle.

    Separate multiple paths with commas. For a folder, the node watches its contents. **Watch
    folders recursively** includes subfolders. A path can be created after the flow starts.
    """

    spec = NodeSpec(
        type="watch",
        category="storage",
        color="#DEB887",
        icon="file",
        reaches="files",
        guarded=True,
        shares="nothing",
        inputs=0,
        tags=("file", "folder", "change", "notify", "local file trigger"),
        labels=(Label("{files}"),),
        browse={"files": Browse("any", many=True)},
    )

    files: Text = text_field("", title="Files", description="Comma-separated paths.")
    recursive: Flag = Field(default=False, title="Watch folders recursively")

    def input_files(self) -> Iterable[Input]:
        return inputs_named(*self.files.split(","))

    def start(self, ctx: Context) -> Receive | None:
        """Poll in a thread, one scan at a time."""
        paths = [path.strip() for path in self.files.split(",")]
        topic = paths[0] if len(paths) == 1 else json.dumps(paths, separators=(",", ":"))
        places = {path: folder_of(ctx.service).locate(path) for path in paths if path}
        guard = guard_of(ctx.service)
        for place in places.values():
            guard.check_path(place)
        state: dict[str, Mark] | None = None
        looking = False
        absent: list[str] | None = None

        def compare(before: dict[str, Mark] | None) -> tuple[dict[str, Mark], list[FileChange]]:
            after = scan(list(places.values()), recursive=self.recursive)
            if guard.is_active:  # hidden files, and links that lead elsewhere
                after = {path: mark for path, mark in after.items() if guard.allows_path(path)}
            return after, [] if before is None else changes(before, after)

        def missing() -> list[str]:
            return [path for path in paths if not path or not Path(places[path]).exists()]

        async def work() -> None:
            nonlocal state, looking, absent
            try:
                if absent is None or absent:  # a path that is deleted later is a change
                    now_absent = await asyncio.to_thread(missing)
                    if absent is None:
                        for path in now_absent:
                            ctx.error(f"Error: {path} does not exist.", {"payload": ""})
                    absent = [path for path in now_absent if absent is None or path in absent]
                state, events = await asyncio.to_thread(compare, state)
                if absent:
                    ctx.report_fault(f"{absent[0] or 'the path to watch'} does not exist")
                else:
                    ctx.report_ready()
                for change in events:
                    await ctx.room()  # polling pauses, so changes are coalesced
                    ctx.send(_message(change, _as_typed(change.path, places), topic, ctx.new_id()))
            finally:
                looking = False

        def tick() -> None:
            nonlocal looking
            if not looking:
                looking = True
                ctx.spawn(work(), source=True)

        ctx.report_starting("scanning files")
        tick()
        if any(paths):
            ctx.every(POLL_S, tick)
        return None


def _as_typed(path: str, places: Mapping[str, str]) -> str:
    """Rewrite a path so that it starts with the watched path as the user typed it."""
    for typed, place in places.items():
        if Path(path).is_relative_to(place):
            return str(typed / Path(path).relative_to(place))
    return path


def _message(change: FileChange, path: str, topic: str, id: str) -> Message:
    msg: dict[str, Any] = {
        "_msgid": id,
        "payload": path,
        "topic": topic,
        "file": Path(change.path).name,
        "filename": path,
        "event": change.event,
        "type": change.kind,
    }
    if change.size_bytes is not None:
        msg["size"] = change.size_bytes
    return msg


@dataclass(frozen=True, slots=True)
class FileChange:
    """A change to a watched file.

    Attributes:
        event: ``update`` (new or changed) or ``remove``.
        path: The file's path, starting with the watched path.
        kind: ``file``, ``directory`` and so on, or ``none`` if it was deleted.
        size_bytes: The size of a regular file, otherwise None.
    """

    event: Literal["update", "remove"]
    path: str
    kind: str
    size_bytes: int | None


def scan(paths: Iterable[str], *, recursive: bool) -> dict[str, Mark]:
    """Return the signatures of files and of the contents of folders. This blocks."""
    marks: dict[str, Mark] = {}
    for path in map(Path, paths):
        if path.is_dir():
            for entry in _entries(path, recursive=recursive):
                _note(marks, entry)
        else:
            _note(marks, path)
    return marks


def _entries(folder: Path, *, recursive: bool) -> Iterator[Path]:
    try:
        entries = sorted(folder.iterdir())
    except OSError:
        return  # it went away, or must not be read: as if it were empty
    for path in entries:
        yield path
        if recursive and path.is_dir() and not path.is_symlink():
            yield from _entries(path, recursive=True)


def _note(marks: dict[str, Mark], path: Path) -> None:
    try:
        info = path.stat()
    except OSError:
        return  # it is not there
    is_folder = stat.S_ISDIR(info.st_mode)
    size, changed = (0, 0) if is_folder else (info.st_size, info.st_mtime_ns)
    marks[str(path)] = (info.st_ino, size, changed, 0 if is_folder else info.st_ctime_ns)


def changes(before: Mapping[str, Mark], after: Mapping[str, Mark]) -> list[FileChange]:
    """Return the differences between two scans. This blocks to stat the changed files."""
    changed = [path for path, mark in after.items() if before.get(path) != mark]
    gone = [path for path in before if path not in after]
    return [_describe_change(path) for path in (*gone, *changed)]


def _describe_change(path: str) -> FileChange:
    try:
        state = Path(path).stat()
    except OSError:
        return FileChange("remove", path, "none", None)
    kind = next((name for test, name in _KINDS if test(state.st_mode)), "n/a")
    return FileChange("update", path, kind, state.st_size if kind == "file" else None)
