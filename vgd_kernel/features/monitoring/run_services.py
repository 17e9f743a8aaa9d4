"""Provides the tracing service to runs."""

from __future__ import annotations

from vgd_kernel.features.monitoring.tracing import make_tracing
from vgd_kernel.model.telemetry.tracing import Tracing
from vgd_kernel.settings import (
    Settings,
    whole_environment,
)


def services(settings: Settings) -> dict[type, object]:
    return {Tracing: make_tracing(settings.telemetry, whole_environment())}
