"""Notebooks that run by the clock, and the running of notebooks itself."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("tables",))
