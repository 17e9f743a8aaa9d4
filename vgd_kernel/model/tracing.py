"""What a run is told about tracing, and the spans that it records."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.secrecy import redact
from vgd_kernel.model.trace_context import TraceContext

TRACE_VARIABLE = "TRACEPARENT"
"""Passes a trace to a process (OpenTelemetry, "Environment Variables as Context Propagation
Carriers")."""


@dataclass(slots=True)
class Span:
    """The time that one node spent on one message.

    Attributes:
        context: Its trace ID and span ID.
        parent: The ID of the span that sent the message, or empty for a root.
        run: The name of the run, or the replica ID in a deployment.
        node: The node ID.
        name: The node name, which may be empty.
        type: The node type.
        msgid: The message ID.
        start_s: The start time, by the wall clock of its machine.
        duration_s: None while the node is working.
        error: The error that the node raised or reported, if any.
        counts: The node's counter increments during the span, such as tokens.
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
    """The service that configures the sampling and export of traces for a process.

    Attributes:
        share_of: Returns the sampling rate (0 to 1) of a run, given its name.
        export: Called with each finished span. It must not block.
        parent: The trace that the entire process belongs to, such as a job's run.
    """

    share_of: Callable[[str], float] = lambda name: 0.0
    export: Callable[[Span], None] | None = None
    parent: TraceContext | None = None
