"""Answers a canvas's questions about the items of a loop.

| question | answer |
| --- | --- |
| ``loop.item`` | the chosen item, whose tables the data panel shows; ``at`` chooses another |
| ``loop.repeat`` | nothing; it runs the item ``at`` a position again, or else all failed ones |
"""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import FlowError, RunFailedError, VgdError
from vgd_kernel.services.inspection import Questions
from vgd_kernel.toolkit.runtime.items import ItemRecord
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend


def item_questions(backend: CanvasBackend) -> Questions:
    shown = backend.flow.inspection.shown

    def records_of(node: str) -> Sequence[ItemRecord]:
        if not (records := shown.items.get(node)):
            raise FlowError("The items of this loop are no longer retained. Run the flow.")
        return records

    def item(node: str, at: int | None = None) -> dict[str, Any]:
        records = records_of(node)
        if at is not None and at != shown.chosen_item(node):
            if not 0 <= at < len(records):
                raise FlowError(f"Choose an item from 1 to {len(records):,}.")
            shown.choose_item(node, at)
            backend.previous.clear()  # they may be the tables of another item
        at = shown.chosen_item(node)
        record, later = records[at], (*range(at + 1, len(records)), *range(at))
        return {
            "at": at,
            "next_failed": next((x for x in later if records[x].state == "failed"), None),
            "label": redact(record.label),
            "notebooks": dict(record.notebooks),
            **{x: getattr(record, x) for x in ("state", "worker", "duration_s", "error", "step")},
        }

    def repeat(node: str, at: int | None = None) -> None:
        records, run = records_of(node), backend.flow._run
        failed = [x for x, record in enumerate(records) if record.state == "failed"]

        def start() -> None:
            assert run is not None, "it has the records"
            try:
                run.repeat_items(failed if at is None else at, node)
            except RunFailedError:
                pass  # the canvas shows the run
            except VgdError as error:
                backend.notify("error", str(error))

        # A run that a cell has waited for is waited for again, for longer than a request may take.
        threading.Thread(target=start, name="vgd-repeat-items", daemon=True).start()

    return Questions({"loop.item": item, "loop.repeat": repeat})
