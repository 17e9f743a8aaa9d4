"""The reference of settings, rights and metrics, out of the classes that declare them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from docs.docstrings import field_docs, items, split
from docs.tables import anchor, code, table

from vgd_kernel.engine.measurement.metrics import FlowAccount, NodeMetrics, PortMetrics
from vgd_kernel.features.deployments.vitals import Vitals
from vgd_kernel.model.rights import PERMISSIONS, ROLES
from vgd_kernel.services.telemetry.metrics import METRICS as SERIES
from vgd_kernel.settings import PROCESS_VARIABLES, Settings

METRICS = {
    NodeMetrics: "`run.metrics()`, `GET /deployments/{name}/status` and the canvas",
    PortMetrics: "the `ports` of a node's metrics",
    FlowAccount: "`run.accounting()`, for each tab",
    Vitals: "`GET /workers`",
}
"""Classes that hold metrics, and where they are told."""


def pages() -> Iterator[tuple[str, str]]:
    """Yield file names and texts."""
    yield "settings.md", settings()
    yield "rights.md", rights()
    yield "metrics.md", metrics()


def settings() -> str:
    """Return the page of all settings."""
    parts = [
        "# Settings",
        "Set a key in its section of `vgd.toml` in the server's folder, or set its environment "
        "variable, which takes precedence. A key that ends in `_s` or `_days` accepts a number of "
        "seconds or days, or a duration such as `1h30m`.",
        "Deployments and jobs use the server's file, and a file in a job's folder overrides it. "
        "Interactive notebooks and commands use only the file in their working directory.",
    ]
    for name, section in Settings.model_fields.items():
        model: Any = section.annotation
        texts, summary = field_docs(model), (model.__doc__ or "").partition("\n")[0]
        missing = sorted(model.model_fields.keys() - texts.keys())
        assert not missing, f"Add a docstring below these fields of {model.__name__}: {missing}"
        rows = (
            (variable(field), code(field), default(about), texts[field])
            for field, about in model.model_fields.items()
        )
        parts += [f"## [{name}]", field_docs(Settings).get(name) or summary]
        parts.append(table(("Variable", "Key", "Default", "Description"), rows))
    parts += ["## Environment only", "These variables have no key in `vgd.toml`."]
    rows = ((variable(name.removeprefix("VGD_")), text) for name, text in PROCESS_VARIABLES.items())
    parts.append(table(("Variable", "Description"), rows))
    return "\n\n".join(parts) + "\n"


def variable(name: str) -> str:
    """Return the variable of a setting, with a place to link to."""
    full = f"VGD_{name.upper()}"
    return f'<span id="{anchor("setting", full)}"></span>`{full}`'


def default(field: Any) -> str:
    """Return the default of a setting; empty when it is made anew each time."""
    value = field.get_default(call_default_factory=True)
    return code(value if isinstance(value, (bool, int, float, str)) else None)


def rights() -> str:
    """Return the page of permissions and the roles that have them."""
    rows = (
        (
            f'<span id="{anchor("permission", name)}"></span>`{name}`',
            permission.text,
            *("✓" if name in given else "" for given in ROLES.values()),
        )
        for name, permission in PERMISSIONS.items()
    )
    intro = "Each API route and command requires a permission. A role is a set of permissions."
    matrix = table(("Permission", "Allows you to", *ROLES), rows)
    return f"# Roles and permissions\n\n{intro}\n\n{matrix}\n"


def metrics() -> str:
    """Return the page of what is always measured."""
    parts = ["# Metrics", "These metrics are collected whenever a flow runs."]
    series = (
        (f"`{m.name}`", m.kind, m.unit, ", ".join(m.labels), m.sentence) for m in SERIES.values()
    )
    parts += [
        "## Prometheus",
        "Servers, workers and `vgd serve` expose these metrics at `/metrics`. "
        "A model service exposes `vgd_model_*`.",
    ]
    parts.append(table(("Metric", "Type", "Unit", "Labels", "Description"), series))
    for cls, where in METRICS.items():
        free, sections = split(cls.__doc__ or "")
        rows = (
            (f'<span id="{anchor("metric", f"{cls.__name__} {name}")}"></span>`{name}`', text)
            for name, text in items(sections["Attributes"]).items()
        )
        parts += [f"## {cls.__name__}", f"{free} Available from {where}."]
        parts.append(table(("Metric", "Description"), rows))
    return "\n\n".join(parts).replace("``", "`") + "\n"
