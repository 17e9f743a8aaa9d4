"""Provides the tracing service to runs."""

from vgd_kernel.features.monitoring.tracing import make_tracing
from vgd_kernel.settings import (
    Settings,
    whole_environment,
)
from vgd_kernel.toolkit.telemetry.tracing import Tracing


def services(settings: Settings) -> dict[type, object]:
    return {Tracing: make_tracing(settings.telemetry, whole_environment())}
