"""Other services and agents: the router (`routing`) and its protocols (`calling`)."""

from vgd_kernel.feature import Feature

FEATURE = Feature()
