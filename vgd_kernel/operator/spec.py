"""The autoscaling settings of a pool of workers."""

from vgd_kernel.features.kubernetes.operator.spec import Autoscaling

__all__ = ("Autoscaling",)
