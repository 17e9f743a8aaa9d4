"""Documents."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("ai", "tables"), public=("notebook:VectorStore",))
