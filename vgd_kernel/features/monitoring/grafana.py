"""Generates a Grafana dashboard of all metrics, for Prometheus or VictoriaMetrics.

Each metric is a panel: counters as rates, histograms as percentiles, gauges as they are.
"""

from collections.abc import Iterator
from typing import Any

from vgd_kernel.services.telemetry.metrics import METRICS
from vgd_kernel.toolkit.telemetry.metric import Metric

_SOURCE = {"type": "prometheus", "uid": "${source}"}
_ROWS = {
    "flow": "Flows",
    "node": "Nodes",
    "copy": "Copies",
    "worker": "Workers",
    "job": "Jobs",
    "model": "Model services",
}
_UNITS = {"seconds": "s", "bytes": "bytes"}
_WIDTH, _HEIGHT = 8, 7
"""The size of a panel; Grafana's grid is 24 wide."""
_MAX_LINES = 20
"""Limit for each query, so that 500 flows stay readable."""


def dashboard() -> dict[str, Any]:
    """Return the dashboard as Grafana imports it."""
    rows: dict[str, list[Metric]] = {title: [] for title in (*_ROWS.values(), "Platform")}
    for metric in METRICS.values():
        if not metric.name.endswith("_info"):
            rows[_ROWS.get(metric.name.split("_")[1], "Platform")].append(metric)
    panels: list[dict[str, Any]] = []
    top = 0
    for title, metrics in filter(lambda row: row[1], rows.items()):
        place = {"x": 0, "y": top, "w": 24, "h": 1}
        panels.append({"type": "row", "title": title, "collapsed": False, "gridPos": place})
        for at, metric in enumerate(metrics):
            down, across = divmod(at, 24 // _WIDTH)
            place = {"x": across * _WIDTH, "y": top + 1 + down * _HEIGHT, "w": _WIDTH, "h": _HEIGHT}
            panels.append(_panel(metric) | {"gridPos": place})
        top = place["y"] + _HEIGHT
    revisions = {
        "name": "Revisions",
        "datasource": _SOURCE,
        "enable": True,
        "iconColor": "purple",
        "expr": 'changes(vgd_flow_revision{flow=~"$flow"}[1m]) > 0',
        "titleFormat": "{{flow}}: a new revision",
    }
    return {
        "uid": "visualgriddev",
        "title": "VisualGridDev",
        "schemaVersion": 39,
        "refresh": "10s",
        "graphTooltip": 1,
        "time": {"from": "now-1h", "to": "now"},
        "templating": {
            "list": [
                {"name": "source", "label": "Source", "type": "datasource", "query": "prometheus"},
                _variable("flow", "vgd_flow_wanted"),
                _variable("worker", "vgd_worker_up"),
            ]
        },
        "annotations": {"list": [revisions]},
        "panels": [{"id": number, **panel} for number, panel in enumerate(panels, 1)],
    }


def _variable(label: str, metric: str) -> dict[str, Any]:
    return {
        "name": label,
        "label": label.title(),
        "type": "query",
        "datasource": _SOURCE,
        "query": f"label_values({metric}, {label})",
        "refresh": 2,
        "multi": True,
        "includeAll": True,
        "allValue": ".*",
        "current": {"text": "All", "value": "$__all"},
    }


def _panel(metric: Metric) -> dict[str, Any]:
    is_rate = metric.kind == "counter"
    words = metric.name.removeprefix("vgd_").removesuffix("_total").replace("_", " ")
    targets = [
        {"refId": chr(ord("A") + at), "datasource": _SOURCE, "expr": query, "legendFormat": legend}
        for at, (query, legend) in enumerate(_queries(metric))
    ]
    return {
        "type": "timeseries",
        "title": words.capitalize() + (" per second" if is_rate else ""),
        "description": metric.sentence,
        "datasource": _SOURCE,
        "fieldConfig": {
            "defaults": {"unit": "short" if is_rate else _UNITS.get(metric.unit, "short")},
            "overrides": [],
        },
        "targets": targets,
    }


def _queries(metric: Metric) -> Iterator[tuple[str, str]]:
    """Yield each query of a metric with its legend."""
    merged = ("revision",) if metric.name.startswith("vgd_copy_") else ("revision", "copy")
    labels = [label for label in metric.labels if label not in merged]
    chosen = ",".join(f'{it}=~"${it}"' for it in ("flow", "worker") if it in metric.labels)
    by, legend = ", ".join(labels), " ".join(f"{{{{{label}}}}}" for label in labels)
    if metric.kind == "histogram":
        rate = f"rate({metric.name}_bucket{{{chosen}}}[$__rate_interval])"
        for share, name in ((0.5, "p50"), (0.99, "p99")):
            query = f"histogram_quantile({share}, sum by ({', '.join([*labels, 'le'])}) ({rate}))"
            yield f"topk({_MAX_LINES}, {query})", f"{legend} {name}"
        return
    values = f"{metric.name}{{{chosen}}}"
    if metric.kind == "counter":
        values = f"rate({values}[$__rate_interval])"
    pick = "bottomk" if metric.name.endswith(("_up", "_available_bytes")) else "topk"
    yield f"{pick}({_MAX_LINES}, sum by ({by}) ({values}))", legend
