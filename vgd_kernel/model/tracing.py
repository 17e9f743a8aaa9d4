"""What a run is told about tracing, and the spans that it records."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.secrecy import redact
from vgd_kernel.model.trace_context import TraceContext

TRACE_VARIABLE = "TRACEPARENT"
"""Tells a process the trace that it works for (OpenTelemetry, "Environment Variables as Context
Propagation Carriers")."""


@dataclass(slots=True)
class Span:
    """The time that one node spent on one message.

    Attributes:
        context: Its trace, and its own id.
        parent: Id of the span that sent the message; empty for a root.
        run: Name of the run; of a deployment, the id of the copy.
        node: Id of the node.
        name: Name of the node, may be empty.
        type: Type of the node.
        msgid: Of the message.
        start_s: By the wall clock of its machine.
        duration_s: None while the node is at work.
        error: What the node raised or reported, empty when nothing.
        counts: What the node counted meanwhile, such as tokens.
    """

    context: TraceContext
    parent: str
    run: str
    node: str
    name: str
    type: str
    msgid: str
    start_s: float
    duration_s: float | None = None
    error: str = ""
    counts: dict[str, float] = field(default_factory=dict)

    def to_json(self) -> dict[str, Any]:
        """Return it for a canvas."""
        return {
            "trace": self.context.trace_id,
            "id": self.context.span_id,
            "parent": self.parent,
            "node": self.node,
            "name": self.name,
            "type": self.type,
            "start": self.start_s,
            "duration_s": self.duration_s,
            "error": redact(self.error),
            "counts": dict(self.counts),
        }


@dataclass(frozen=True, slots=True)
class Tracing:
    """The service that says which messages the runs of a process trace, and where spans go.

    Attributes:
        share_of: Returns the share (0 to 1) of a run's messages, given its name.
        export: Takes each span that has ended, and must not block.
        parent: The trace that this whole process works for: the run of a job.
    """

    share_of: Callable[[str], float] = lambda name: 0.0
    export: Callable[[Span], None] | None = None
    parent: TraceContext | None = None
