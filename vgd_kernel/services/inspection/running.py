"""Questions about a run: what is known of its nodes."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.services.inspection.questions import Ask, ReadOnly


def run_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return the questions about a run.

    Args:
        run: Returns it; raises a `FlowError` when there is none.
    """

    def metrics(nodes: Sequence[str] | None = None) -> dict[str, Any]:
        """Return the metrics of nodes by id: of those that are asked for, or of all."""
        running = run().counters()
        ids = running if nodes is None else [id for id in nodes if id in running]
        return {id: found.to_json() for id, found in run().metrics(ids).items()}

    def seen(node: str) -> Any:
        """Return a preview of a message that came to a node lately; None when none was seen."""
        return run().seen_by(node)

    return {"run.metrics": ReadOnly(metrics), "run.seen": ReadOnly(seen)}


__all__ = ("run_questions",)
