"""The parts of `vgd_kernel.model.migrations` that parse formulas."""

import re
from collections.abc import Mapping

from vgd_kernel.model.migrations.steps import Fields


def unambiguous_formulas(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Spell out the direction of ``rank(n)`` and the digits of ``replace(n, 0, 1)``."""
    if not re.search("rank|replace", str(entry), re.IGNORECASE):
        return {}  # the parser imports pandas
    from vgd_kernel.features.tables.sugar.ambiguous_spellings import restated

    return restated(entry)
