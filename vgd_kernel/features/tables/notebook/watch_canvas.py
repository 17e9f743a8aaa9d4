"""The live canvas of a recording, which follows it after each cell."""

import asyncio
import itertools
from contextlib import suppress
from typing import Any

from vgd_kernel.features.tables.notebook.watch_output import saved_output
from vgd_kernel.features.tables.watching.entries import entries_of
from vgd_kernel.features.tables.watching.panel import RecordedData, StepRowQuestions
from vgd_kernel.features.tables.watching.steps import Recording
from vgd_kernel.features.tables.watching.summary import redacted_code, summary_of
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.widget import FlowWidget
from vgd_kernel.services.inspection import Questions
from vgd_kernel.services.inspection.node_data import DataQuestions


class WatchCanvas:
    """Shows a recording, and answers the data panel.

    A canvas is a request for all findings. They are computed at the end of each cell, on its
    thread, so that they never compete with the user's code.
    """

    def __init__(self, recording: Recording, title: str) -> None:
        self._recording = recording
        self._title = title
        self._document = FlowDocument()
        self._source = RecordedData(recording)
        data = DataQuestions(self._source)
        rows = StepRowQuestions(data, self._source).questions()
        self._questions = Questions(
            data.questions(), {"watch.spans": self._spans}, further=lambda: rows
        )
        self.widget = FlowWidget(self._document, palette=(), title=title, on_ask=self._ask)
        self.widget.on_update = lambda update: None  # the canvas is read-only
        recording.on_change.append(self._follow)
        self._follow()

    def mimebundle(self) -> tuple[dict[str, Any], dict[str, Any]]:
        shown = self.widget._repr_mimebundle_()
        return shown if isinstance(shown, tuple) else (dict(shown or {}), {})

    def _follow(self) -> None:
        try:
            summary = summary_of(self._recording, check=True)
        except KeyboardInterrupt:  # the remaining steps say that they were not checked
            summary = summary_of(self._recording)
        self._source.note_new_steps()
        entries = entries_of(summary, is_watching=self._recording.is_active)
        if entries != self._document.entries():
            self._document.replace(entries)
            self.widget.post({"kind": "output", "data": saved_output(summary, self._title)})
        # any frame makes the data panel ask again, since a table may differ where no count does
        self.widget.post({"kind": "freshness", "stale": [], "reused": []})

    def _ask(self, frame: dict[str, Any]) -> None:
        async def answer() -> None:
            self.widget.post(await self._questions.frame(frame))

        asyncio.run_coroutine_threadsafe(answer(), engine_loop().loop)

    def _spans(self) -> dict[str, Any]:
        """Return the text of the cells as they ran, and where each node is in a cell or a file."""
        cells = dict(self._recording.sources)
        spans = {}
        files: dict[str, Any] = {}
        for step in self._recording.steps:
            place = step.place
            may_have_moved = step.is_stale and place.cell != step.cell
            if (source := cells.get(place.cell)) is not None and not may_have_moved:
                start = _offset(source, place.line, place.column)
                end = _offset(source, place.end_line, place.end_column)
                spans[step.node or step.id] = {"cell": place.cell, "start": start, "end": end}
            if place.file and step.node not in files:
                folder, code = self._recording.folder, redacted_code(step.code)
                with suppress(ValueError):  # it is on another drive
                    path = (folder / place.file).relative_to(folder, walk_up=True).as_posix()
                    files[step.node] = {"path": path, "line": place.line, "code": code}
        return {"cells": cells, "spans": spans, "files": files}


def _offset(source: str, line: int, column: int) -> int:
    """Return a position in a cell as the browser counts it, in UTF-16 code units."""
    earlier_lines = itertools.islice(source.split("\n"), line - 1)
    text = source[: sum(len(each) + 1 for each in earlier_lines) + column]
    return len(text.encode("utf-16-le", "surrogatepass")) // 2
