"""Decides which columns of numbers get thousands separators, in reports and in the grid."""

import re
from typing import Any, Literal

NumberRole = Literal["amount", "measure", "key", "unknown"]
"""The role of a column in a flow's steps. A measure takes part in arithmetic, as years can."""

_SUMMARY_NAME = re.compile(r"(?i)(?:^|[ _])(?:sum|count|total|mean)$")


def has_separators(name: str, sizes: Any, role: NumberRole, *, is_whole: bool) -> bool:
    """Return whether a column gets them; ``sizes`` is an array of its absolute values."""
    if role == "key":
        return False
    if role == "amount" or not is_whole:
        return True
    if ((sizes >= 1800) & (sizes <= 2200)).all():  # years
        return False
    # other integers may be IDs or postal codes
    return role == "measure" or bool(_SUMMARY_NAME.search(name))
