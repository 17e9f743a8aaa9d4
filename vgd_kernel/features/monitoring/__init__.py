"""Monitoring: metrics, their history, alerts and traces.

One table names all metrics (`services.telemetry.metrics`). Every 5 s the collector polls the
workers and passes one *snapshot* to its subscribers: ``/metrics``, the time series, the alerts and
the healing loop. A sampled message carries its trace in ``msg._trace``; while tracing is off, nodes
use the plain ports at no cost (`engine.reporting.tracer`).

- `collector`: takes the snapshots of deployments and workers.
- `series`: records snapshots in SQLite, downsamples them as they age, and exports them.
- `alerts`: evaluates Prometheus rules on each snapshot, with `alerting` (rules, states and
  notifications), `promql` and `rule_files`. `store` persists alerts and silences.
- `tracing`: sends spans to an OpenTelemetry back end. `grafana`: generates a dashboard.
- `nodes`: the InfluxDB nodes, built on `influx`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "deployments", "edge", "jobs", "tables"),
    exports=("alerts", "collector", "series.store"),
    routes=(
        "/alert-rules",
        "/alerts",
        "/metrics",
        "/operations",
        "/plotly.js",
        "/series",
        "/silences",
    ),
    server_routes=("/metrics",),
    implements=("Tracing",),
)
