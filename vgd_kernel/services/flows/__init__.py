"""Settings that apply to all flows."""

from vgd_kernel.services.flows.config import FlowSettings

__all__ = ("FlowSettings",)
