"""The tracing service, which exports spans to an OpenTelemetry back end."""

import atexit
import logging
import socket
import threading
from collections import deque
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.tracing import TRACE_VARIABLE, Span, TraceContext, Tracing

MAX_QUEUED = 20_000
"""Maximum queued spans; beyond it the oldest are dropped, so flows keep running."""

BATCH = 512
SEND_EVERY_S = 1.0
TIMEOUT_S = 5.0

_KINDS = {
    "http in": "SERVER", "http request": "CLIENT", "call": "CLIENT",
    "mqtt in": "CONSUMER", "mqtt out": "PRODUCER", "wire out": "PRODUCER",
}  # fmt: skip

logger = logging.getLogger(__name__)


def make_tracing(settings: TelemetrySettings, environment: Mapping[str, str]) -> Tracing:
    """Return the configured service; a job's run continues its caller's trace."""

    def share_of(run: str) -> float:
        if not settings.trace_flows:
            return settings.trace_share
        from vgd_kernel.features.deployments.replicas import deployment_of  # slow to import

        return settings.trace_share if deployment_of(run) in settings.trace_flows else 0.0

    if not settings.trace_endpoint:
        return Tracing(share_of)
    is_job = "VGD_RUN_FOLDER" in environment
    parent = (
        TraceContext.parse({"traceparent": environment.get(TRACE_VARIABLE)}) if is_job else None
    )
    return Tracing(share_of, Exporter(settings.trace_endpoint), parent)


class Exporter:
    """Sends spans by OTLP/HTTP from a thread, which the first span starts, to load the SDK late."""

    def __init__(self, endpoint: str) -> None:
        """Take the address of the back end, with or without ``/v1/traces``."""
        self._url = endpoint.rstrip("/").removesuffix("/v1/traces") + "/v1/traces"
        self._waiting: deque[Span] = deque(maxlen=MAX_QUEUED)
        self._thread: threading.Thread | None = None
        self._starting = threading.Lock()
        self._closed = threading.Event()

    def __call__(self, span: Span) -> None:
        self._waiting.append(span)
        if self._thread is None:
            with self._starting:
                if self._thread is None:
                    self._thread = threading.Thread(target=self._run, name="traces", daemon=True)
                    self._thread.start()
                    atexit.register(self.close)

    def close(self) -> None:
        """Flush the queued spans for at most `TIMEOUT_S`, and stop."""
        self._closed.set()
        if self._thread is not None:
            self._thread.join(TIMEOUT_S)

    def _run(self) -> None:
        try:
            from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter

            convert = _converter()
        except ImportError as error:
            logger.warning(
                "Traces are not sent to VGD_TRACE_ENDPOINT: %s. Install OpenTelemetry: pip "
                "install 'visualgriddev[telemetry]'",
                error,
            )
            return
        otlp = OTLPSpanExporter(self._url, timeout=TIMEOUT_S)  # it logs what it cannot deliver
        is_last = False
        while not is_last:
            is_last = self._closed.wait(SEND_EVERY_S)
            while self._waiting:
                count = min(BATCH, len(self._waiting))
                try:
                    otlp.export([convert(self._waiting.popleft()) for _ in range(count)])
                except Exception:  # boundary: later spans still go
                    logger.exception("%d spans could not be sent", count)
        otlp.shutdown()  # type: ignore[no-untyped-call]  # the SDK has no types here


def _converter() -> Callable[[Span], Any]:
    """Return a function that converts our spans to the SDK's; each flow is a service."""
    from opentelemetry.sdk.resources import OTELResourceDetector, Resource
    from opentelemetry.sdk.trace import ReadableSpan
    from opentelemetry.sdk.util.instrumentation import InstrumentationScope
    from opentelemetry.trace import SpanContext, SpanKind, Status, StatusCode, TraceFlags

    scope, sampled = InstrumentationScope("visualgriddev"), TraceFlags(TraceFlags.SAMPLED)

    from vgd_kernel.features.deployments.replicas import deployment_of

    @cache
    def resource(run: str) -> Resource:
        service = {"service.name": deployment_of(run) or "flow", "service.instance.id": run}
        attributes = {**service, "host.name": socket.gethostname()}
        try:
            return Resource.create(attributes)
        except RuntimeError:  # it starts threads, which the process of a short job no longer can
            return OTELResourceDetector().detect().merge(Resource(attributes))

    def convert(span: Span) -> ReadableSpan:
        def context(span_id: str) -> SpanContext:
            return SpanContext(int(span.context.trace_id, 16), int(span_id, 16), False, sampled)

        attributes = {"vgd.node.id": span.node, "vgd.node.type": span.type, "vgd.msgid": span.msgid}
        counts = {_attribute(name): amount for name, amount in span.counts.items()}
        start_ns = int(span.start_s * 1e9)
        return ReadableSpan(
            name=span.name or span.type,
            context=context(span.context.span_id),
            parent=context(span.parent) if span.parent else None,
            resource=resource(span.run),
            attributes={**attributes, **counts},
            kind=SpanKind[_KINDS.get(span.type, "INTERNAL")],
            status=Status(StatusCode.ERROR, redact(span.error)) if span.error else Status(),
            start_time=start_ns,
            end_time=start_ns + int((span.duration_s or 0) * 1e9),
            instrumentation_scope=scope,
        )

    return convert


def _attribute(count: str) -> str:
    """Return the name of a count; tokens are named as OpenTelemetry's conventions for AI say."""
    return f"gen_ai.usage.{count}" if count.endswith("put_tokens") else f"vgd.{count}"
