"""Makes a job's *file* node append its data only once, however many attempts the run takes.

Each append is logged before it begins, with its position. A later attempt skips the data that it
finds there.
"""

import contextlib
import hashlib
import os
from collections.abc import Callable
from pathlib import Path

from vgd_kernel.model import Context, Message
from vgd_kernel.nodes.storage._files import FileError
from vgd_kernel.toolkit.runtime.append_log import AppendLog, Write, event_test
from vgd_kernel.toolkit.runtime.platform_context import platform


class FileAppends:
    """The appends of one node in a job's run."""

    def __init__(self, ctx: Context, log: AppendLog) -> None:
        self._ctx, self._log, self._is_event = platform(ctx), log, event_test(ctx)
        self._earlier: dict[str, list[Write]] = {}
        for write in log.unmatched:
            if write.node == ctx.id:
                self._earlier.setdefault(write.file, []).append(write)
        self._stored: dict[str, dict[str, list[Write]]] = {}
        self._has_warned = False

    def once(self, msg: Message, path: Path, data: bytes, append: Callable[[], None]) -> None:
        """Call ``append``, unless the file has the data from an earlier attempt. It blocks."""
        log, key, is_doubled = self._log, f"file:{path}", False
        if not self._is_event(msg):
            stored, digest = self._stored_in(path, key), hashlib.sha256(data).hexdigest()
            if same := stored.get(digest):
                log.reach(same.pop(0))
                return
            is_doubled = any(stored.values()) or log.is_incomplete
            start = path.stat().st_size if os.path.isfile(path) else 0  # noqa: PTH113 - never raises
            position = str(start), str(start + len(data))
            log.announce(Write(self._ctx.id, key, "", digest, *position, is_nested=log.is_nested))
        name = path.name
        withdraw = log.begin_append(self._ctx.label, name, is_guarded=True, is_doubled=is_doubled)
        try:
            append()
        except FileError:
            withdraw()
            raise
        if is_doubled and not self._has_warned:
            self._has_warned = True
            log.add_warning(f"An earlier attempt appended other data to {name}. Check the file.")

    def _stored_in(self, path: Path, key: str) -> dict[str, list[Write]]:
        """Return the appends of earlier attempts that are in a file, by their hashes."""
        if earlier := self._earlier.pop(key, None):
            stored = self._stored[key] = {}
            with contextlib.suppress(OSError), path.open("rb") as file:
                # an append that has failed may have the position of the next one
                for write in {(x.before, x.rows): x for x in earlier}.values():
                    file.seek(start := int(write.before))
                    data = file.read(int(write.after) - start)
                    if hashlib.sha256(data).hexdigest() == write.rows:
                        stored.setdefault(write.rows, []).append(write)
        return self._stored.get(key, {})
