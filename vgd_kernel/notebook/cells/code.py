"""Generates the cell for a whole flow."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model import Registry
from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.cells.comparison import with_appearance
from vgd_kernel.notebook.cells.writer import new_cell
from vgd_kernel.notebook.flow import Flow


def code_for(entries: Sequence[Mapping[str, Any]], name: str, registry: Registry) -> str:
    """Return a cell that builds and shows a flow, as if it had been drawn from ``Flow(name)``.

    Raises:
        EditRefused: The flow cannot be written as code.
    """
    return code_and_entries(entries, name, registry)[0]


def code_and_entries(
    entries: Sequence[Mapping[str, Any]], name: str, registry: Registry
) -> tuple[str, list[Entry]]:
    """Return the result of `code_for`, and the entries that it builds, with their appearance."""
    text, replay = new_cell(Flow, entries, name, registry)
    originals = {entry["id"]: entry for entry in entries}
    built = replay.placed.items()
    return text.written, [with_appearance(entry, originals.get(id, entry)) for id, entry in built]
