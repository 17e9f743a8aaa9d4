"""Community."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("audit",))
