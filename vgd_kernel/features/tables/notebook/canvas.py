"""Registers the table preview requests with a notebook canvas."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.settings import process_environment

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend


def attach(backend: CanvasBackend) -> None:
    """Add the questions ``table.preview``, ``table.files`` and ``table.rename``."""
    flow, last = backend.flow, LastMessages()
    flow.inspection.on_prepare(last.prepare)
    tables = TablePreviews(
        lambda: flow.registry, last, process_environment, backend.secrets.inject, backend.services
    )
    backend.questions.add(tables.questions())
