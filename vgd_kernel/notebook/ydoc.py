"""The server-side Yjs document for collaborative editing of flow files (``vgdflow``).

A file that is not a valid flow is stored under ``meta`` and written back unchanged, and the canvas
shows its error. The server saves a room whenever it is opened, so an unedited file keeps its exact
bytes and an edited one keeps its style (`vgd_kernel.model.document.file_style`).
"""

import asyncio
import contextlib
import json
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from jupyter_ydoc.ybasedoc import YBaseDoc
from pycrdt import Awareness

from vgd_kernel.model.document.file_style import FileStyle, RoomText
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, FlowDocument, parse_entries
from vgd_kernel.model.migrations import migrated
from vgd_kernel.model.revisions.overlaps import separated
from vgd_kernel.model.revisions.three_way import Merged, merge
from vgd_kernel.notebook.ysync import SharedDoc, read_entries, roots, write_entries

_AFTER_READING_S = 0.3

_NEW = "[]\n"
"""The text of a new file, in the canonical form."""


class YFlow(YBaseDoc):  # type: ignore[misc]  # the base class comes without types
    """A flow file as a shared document; see `vgd_kernel.notebook.ysync` for its structure."""

    def __init__(self, ydoc: SharedDoc | None = None, awareness: Awareness | None = None) -> None:
        super().__init__(ydoc, awareness)
        self._nodes, self._order, self._meta = roots(self._ydoc)
        for root in (self._nodes, self._order, self._meta):
            self.undo_manager.expand_scope(root)
        self._style, self._unedited = FileStyle(_NEW), _NEW
        self._returned = self._on_disk = ""  # the text last returned, and the text on disk
        self._saving = RoomText()

    @property
    def version(self) -> str:
        return "1.0.0"

    def get(self) -> str:
        """Return the text of the file, in the style in which it was read."""
        broken = self._meta.get("broken")
        if isinstance(broken, str):
            return broken
        entries = read_entries(self._ydoc)
        self._returned = FlowDocument(entries).to_json()
        # A room loads a file through another document, so the text is only available in `meta`.
        source = self._meta.get("source", _NEW)
        if source != self._style.source:
            self._style = FileStyle(source)
            self._unedited = FlowDocument.from_json(source).to_json()
        # A migration alone is no reason to change the file.
        is_unedited = self._returned == self._unedited
        self._saving = RoomText(source if is_unedited else self._style.write(entries))
        return self._saving

    def set(self, value: str) -> None:
        """Load the text of the file, writing only the differences."""
        try:
            entries = migrated(parse_entries(value))
        except FlowSyntaxError:
            with self._ydoc.transaction():
                write_entries(self._ydoc, [])
                self._meta["broken"] = value
            return
        merged = self._merged(entries)
        self._on_disk = self._returned = FlowDocument(entries).to_json()
        with self._ydoc.transaction():
            if "broken" in self._meta:
                del self._meta["broken"]
            if value == self._on_disk:
                self._meta.pop("source", None)
            elif value != self._meta.get("source"):
                self._meta["source"] = value
            write_entries(self._ydoc, merged.entries)
            if merged.conflicts:
                conflicts = [conflict.to_json() for conflict in merged.conflicts]
                self._meta["conflicts"] = json.dumps(conflicts)
        if self._on_disk != FlowDocument(merged.entries).to_json():
            self._ask_for_saving()

    def _merged(self, entries: list[Entry]) -> Merged:
        """Merge a file that was changed under the document with edits that are not saved yet."""
        ours = read_entries(self._ydoc)
        if not self._on_disk or FlowDocument(ours).to_json() == self._on_disk:
            return Merged(entries, [])
        merged = merge(parse_entries(self._on_disk), ours, entries)
        return Merged(separated(merged.entries, ours, entries), merged.conflicts)

    def _ask_for_saving(self) -> None:
        """Trigger a save with a delayed change. The server ignores changes while it loads."""
        with contextlib.suppress(RuntimeError):  # without a loop there is no autosave
            loop = asyncio.get_running_loop()
            loop.call_later(_AFTER_READING_S, self._meta.__setitem__, "merged", time.time())

    @property
    def hash(self) -> str | None:
        """Return the digest of the file; the server sets it when it has saved."""
        value: str | None = super().hash
        return value

    @hash.setter
    def hash(self, value: str) -> None:
        self._on_disk = self._returned
        saved, self._saving = self._saving, RoomText()
        if saved.rewritten is not None:
            self.set(saved.rewritten)
        YBaseDoc.hash.fset(self, value)

    def observe(self, callback: Callable[[str, Any], None]) -> None:
        """Call ``callback`` with the name of the root and the events of each change."""
        self.unobserve()
        self._subscriptions[self._ystate] = self._ystate.observe(partial(callback, "state"))
        for name, root in (("nodes", self._nodes), ("order", self._order), ("meta", self._meta)):
            self._subscriptions[root] = root.observe_deep(partial(callback, name))
