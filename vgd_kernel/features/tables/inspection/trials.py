"""Runs one step on the first rows of its input, for the *Try on 5 rows* button of its form.

Such a step costs money, so it has no automatic preview; see `NodeSpec.table_mode`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.node import config_references
from vgd_kernel.model.registry import Registry, has_type

TRIAL_ROWS = 5

_SURROUNDINGS = ("tab", "group", "subflow", "global-config", "sandbox")
"""The types that give a step its variables and permissions."""


@runtime_checkable
class TriesRows(Protocol):
    """The object that such a step shares while it runs."""

    async def try_rows(self, msg: Mapping[str, Any], count: int) -> tuple[Any, str]:
        """Return the result for the first rows, and a sentence on the cost of the whole table."""


def with_only(document: FlowDocument, id: str, registry: Registry) -> FlowDocument:
    """Return a flow in which only one step and its config nodes are enabled."""
    needed = [id]
    for user in needed:
        entry = document.entry(user)
        if (cls := registry.get(entry["type"])) is not None:
            used = (entry.get(field, "") for field, _, _ in config_references(cls))
            needed += [each for each in used if each in document and each not in needed]

    def is_needed(entry: Entry) -> bool:
        surrounds = any(has_type(entry, name) for name in _SURROUNDINGS)
        return surrounds or entry["id"] in needed or entry["type"].startswith("subflow:")

    entries = document.entries()
    return FlowDocument(entry if is_needed(entry) else {**entry, "d": True} for entry in entries)


async def try_step(
    document: FlowDocument, id: str, msg: Mapping[str, Any], registry: Registry, options: RunOptions
) -> tuple[Any, str]:
    """Start a flow, and return what `TriesRows.try_rows` of one of its steps returns.

    Raises:
        VgdError: The step does not start, or fails.
    """
    run = await start(document, registry, options)
    try:
        step = run.shared_state.shared.get(id)
        if not isinstance(step, TriesRows):
            reasons = [str(problem) for problem in run.problems if problem.severity == "error"]
            raise FlowError(" ".join(reasons) or "This node cannot be tried on a few rows.")
        return await step.try_rows(msg, TRIAL_ROWS)
    finally:
        await run.stop()
