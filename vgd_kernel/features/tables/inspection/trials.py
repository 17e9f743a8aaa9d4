"""Runs a step on the first rows of its input, for the *Try on 5 rows* button of its form.

Such a step costs money, so it has no automatic preview; see `NodeSpec.table_mode`. If others of
its kind come directly before it and have not run, the same rows pass through them first.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.features.tables.inspection.upstream import label_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import config_references
from vgd_kernel.model.registry import Registry, has_type

TRIAL_ROWS = 5

_SURROUNDINGS = ("tab", "group", "subflow", "global-config", "sandbox")
"""The types that give a step its variables and permissions."""


@runtime_checkable
class TriesRows(Protocol):
    """The object that such a step shares while it runs."""

    async def try_rows(self, msg: Message, count: int, total: int | None) -> tuple[int, str]:
        """Replace the payload with the result for its first rows.

        Args:
            total: The size of the whole table, if an earlier trial has shortened it.

        Returns:
            The size of the whole table, and a sentence on its cost.
        """


def with_only(document: FlowDocument, ids: Sequence[str], registry: Registry) -> FlowDocument:
    """Return a flow in which only some steps and their config nodes are enabled."""
    needed = list(ids)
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


async def try_steps(
    document: FlowDocument,
    steps: Sequence[NodePlan],
    msg: Mapping[str, Any],
    registry: Registry,
    options: RunOptions,
) -> tuple[Any, str]:
    """Start a flow, and try a chain of its steps. Return the last result, and all estimates.

    Raises:
        VgdError: A step does not start, or fails.
    """
    passed, estimates = dict(msg), []
    total: int | None = None
    run = await start(document, registry, options)
    try:
        for node in steps:
            step = run.shared_state.shared.get(node.id)
            if not isinstance(step, TriesRows):
                reasons = [str(problem) for problem in run.problems if problem.severity == "error"]
                raise FlowError(" ".join(reasons) or "This node cannot be tried on a few rows.")
            total, estimate = await step.try_rows(passed, TRIAL_ROWS, total)
            if node is not steps[-1]:
                estimate = f"The earlier step “{label_of(node)}” was tried too. {estimate}"
            estimates.append(estimate)
        return passed["payload"], " ".join(reversed(estimates))
    finally:
        await run.stop()
