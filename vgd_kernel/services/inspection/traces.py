"""Questions about the ways of messages. Each answer is a list, to which every copy adds its own."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.questions import Ask, ReadOnly

FOLLOW_S = 30.0
"""A canvas asks again while it waits, so tracing ends by itself when the canvas is closed."""

MOST_SPANS = 500
"""Of one trace and copy; a message that is split or runs in a loop has no end of them."""


def trace_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return the questions; ``run`` returns the run, or raises a `FlowError`."""

    def follow() -> list[Any]:
        """Trace the messages that begin in the next `FOLLOW_S`."""
        run().tracer.follow(FOLLOW_S)
        return []

    def find(at: str, time: float = 0.0) -> list[dict[str, Any]]:
        """Return the span of the node ``at`` at a time, or else its next one; or nothing."""
        if not isinstance(time, (int, float)):
            raise FlowError(f"saw the time {time!r}; expected seconds since 1970.")
        span = run().tracer.first_at(at, time)
        return [] if span is None else [span.to_json()]

    def spans(trace: str) -> list[dict[str, Any]]:
        """Return the first spans of a trace."""
        return [span.to_json() for span in run().tracer.spans(trace)[:MOST_SPANS]]

    return {"trace.follow": follow, "trace.find": ReadOnly(find), "trace.spans": ReadOnly(spans)}


__all__ = ("FOLLOW_S", "MOST_SPANS", "trace_questions")
