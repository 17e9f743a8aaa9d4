"""Distributed tracing: W3C Trace Context propagation, spans and the tracing service.

A traced message has its trace under `TRACE_KEY`. Another message belongs to the trace in its
``traceparent``, which may be a property, a header of its request or an MQTT 5 user property. Any
other message is the root of a trace whose ID derives from its ``_msgid``, so all its calls share
it.
"""

import hashlib
import re
from collections.abc import Callable, Mapping
from dataclasses import field
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.toolkit.security.redaction import redact

TRACE_KEY = "_trace"
"""Key of a sampled message: the ``traceparent`` of its last span; True asks for a new trace."""

_TRACEPARENT = re.compile(r"([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?")
_TRACESTATE = re.compile(r"[\x20-\x7e]{1,512}")
"""Trace Context 3.3.1.5: "Vendors SHOULD propagate at least 512 characters"."""


@dataclass(frozen=True, slots=True)
class TraceContext:
    """The identity of a span in a trace.

    Attributes:
        trace_id: 32 hex digits.
        span_id: 16 hex digits.
        flags: 2 hex digits; ``01`` means sampled.
        state: The ``tracestate``, handed on as it came.
        is_recorded: The span is one that this platform records, so a callee may name it as parent.
    """

    trace_id: str
    span_id: str
    flags: str = "01"
    state: str = ""
    is_recorded: bool = False

    @classmethod
    def parse(cls, carrier: Any) -> TraceContext | None:
        """Read headers or any other mapping; None when it has no valid ``traceparent``."""
        text = carrier.get("traceparent") if isinstance(carrier, Mapping) else None
        match = _TRACEPARENT.fullmatch(text.strip()) if isinstance(text, str) else None
        if match is None:
            return None
        version, trace_id, span_id, flags, rest = match.groups()
        is_null = not int(trace_id, 16) or not int(span_id, 16)
        if version == "ff" or (version == "00" and rest) or is_null:
            return None
        state = carrier.get("tracestate")
        is_valid = isinstance(state, str) and _TRACESTATE.fullmatch(state)
        return cls(trace_id, span_id, flags, state.strip() if is_valid else "")

    @classmethod
    def of(cls, msg: Mapping[str, Any]) -> TraceContext:
        """Return the trace of a message; see the module."""
        if context := cls.carried(msg) or cls.received(msg):
            return context
        msgid = str(msg.get("_msgid", "")).encode("utf-8", "replace")
        digest = hashlib.blake2b(msgid, digest_size=24).hexdigest()
        return cls(digest[:32], digest[32:])

    @classmethod
    def carried(cls, msg: Mapping[str, Any]) -> TraceContext | None:
        """Return the last span of a message that is being traced, None for any other."""
        own = cls.parse({"traceparent": msg[TRACE_KEY]}) if TRACE_KEY in msg else None
        if own is None:
            return None
        caller = cls.received(msg)
        state = caller.state if caller is not None and caller.trace_id == own.trace_id else ""
        return cls(own.trace_id, own.span_id, own.flags, state, is_recorded=True)

    @classmethod
    def received(cls, msg: Mapping[str, Any]) -> TraceContext | None:
        """Return the trace context that the message's sender passed, if any."""
        request = msg.get("req")
        headers = request.get("headers") if isinstance(request, Mapping) else None
        for carrier in (msg, headers, msg.get("userProperties")):
            if carrier is not None and (context := cls.parse(carrier)):
                return context
        return None

    @property
    def is_sampled(self) -> bool:
        """Whether the caller records this trace."""
        return bool(int(self.flags, 16) & 1)

    def child(self, span_id: str) -> TraceContext:
        """Return a further span of the same trace."""
        return TraceContext(self.trace_id, span_id, self.flags, self.state)

    def headers(self) -> dict[str, str]:
        """Return ``traceparent`` and ``tracestate``, as headers or as properties of a message."""
        parent = {"traceparent": f"00-{self.trace_id}-{self.span_id}-{self.flags}"}
        return {**parent, "tracestate": self.state} if self.state else parent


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
        name: The node name, which may be empty.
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
