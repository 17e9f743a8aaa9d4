"""Ai."""

from vgd_kernel.feature import Feature

FEATURE = Feature()
