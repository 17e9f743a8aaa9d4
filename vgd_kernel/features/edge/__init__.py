"""Queues and caches on the disk of the machine where a flow runs."""

from vgd_kernel.feature import Feature

FEATURE = Feature()
