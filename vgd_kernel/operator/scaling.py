"""The operator's autoscaler, for trying out its settings."""

from vgd_kernel.features.kubernetes.operator.scaling import Autoscaler, Reading

__all__ = ("Autoscaler", "Reading")
