"""What a service of models tells Prometheus."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from prometheus_client import CollectorRegistry, Counter, Histogram, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from vgd_kernel.features.serving.jobs import Jobs
from vgd_kernel.features.serving.metrics import ERRORS, JOBS, OF_BATCHERS, REQUESTS
from vgd_kernel.features.serving.predictor import Predictor
from vgd_kernel.features.serving.versions import Version

_BUCKETS_S = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 2.5, 10, 60)


class Metrics(Collector):
    """Prometheus collector: counts requests, and reads the batchers' gauges on each scrape."""

    def __init__(self, predictors: Iterable[Predictor], jobs: Jobs) -> None:
        self._predictors = tuple(predictors)
        self._jobs = jobs
        self._registry = CollectorRegistry()
        self._registry.register(self)
        self._durations = Histogram(
            REQUESTS.name, REQUESTS.sentence, REQUESTS.labels,
            buckets=_BUCKETS_S, registry=self._registry,
        )  # fmt: skip
        self._errors = Counter(ERRORS.name, ERRORS.sentence, ERRORS.labels, registry=self._registry)

    def answered(self, version: Version, duration_s: float) -> None:
        """Record a successful request."""
        self._durations.labels(version.name, version.version).observe(duration_s)

    def failed(self, status: int) -> None:
        """Record a failed request."""
        self._errors.labels(status).inc()

    def text(self) -> bytes:
        """Return the metrics in Prometheus text format."""
        return generate_latest(self._registry)

    def collect(self) -> Iterator[Metric]:
        """Yield the current metrics of the batchers and jobs."""
        for row in OF_BATCHERS:
            name = row.name.removeprefix("vgd_model_").removesuffix("_total")
            family = CounterMetricFamily if row.kind == "counter" else GaugeMetricFamily
            metric = family(row.name, row.sentence, labels=row.labels)
            for predictor in self._predictors:
                for number, batcher in predictor.batchers.items():
                    metric.add_metric((predictor.name, str(number)), getattr(batcher, name))
            yield metric
        yield GaugeMetricFamily(JOBS.name, JOBS.sentence, value=self._jobs.running)
