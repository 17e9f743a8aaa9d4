"""Proposes the keys of a join that starts from columns of the grid."""

from collections.abc import Sequence
from typing import Any

import pandas as pd

_FURTHER_KEY_SHARE = 0.9
"""A further key must keep this share of the matches."""


def propose_keys(
    first: pd.DataFrame, second: pd.DataFrame, columns: Sequence[str]
) -> list[dict[str, str]]:
    """Return the field ``keys``, with the column of the second table that matches most rows.

    While these keys repeat in the second table, columns that both tables have are added, provided
    that they make the keys unique and keep the matches.
    """
    others = {str(name): _comparable(column) for name, column in second.items()}
    own: dict[str, pd.Series[Any]] = {}
    pairs: dict[str, str] = {}

    def share(keys: dict[str, str]) -> float:
        for name in keys.keys() - own.keys():
            own[name] = _comparable(first[name])
        left = pd.MultiIndex.from_arrays([own[name] for name in keys])
        return float(left.isin(keys_of(keys)).mean()) if len(left) else 0.0

    def keys_of(keys: dict[str, str]) -> pd.MultiIndex:
        return pd.MultiIndex.from_arrays([others[name] for name in keys.values()]).dropna()

    for name in columns:
        shares = {other: share({name: other}) for other in others if other not in pairs.values()}
        best = max(shares, key=lambda it: (shares[it], others[it].nunique()), default=name)
        # Small integers also match a column of row numbers, so the same name counts for more.
        is_same = not shares.get(best) or 2 * shares.get(name, -1) >= shares[best]
        pairs[name] = name if is_same else best
    if set(pairs.values()) <= others.keys():
        extended, least = pairs, _FURTHER_KEY_SHARE * share(pairs)
        for name in others:
            if least and name in first and name not in (*extended, *extended.values()):
                keys = extended | {name: name}
                is_finer = keys_of(keys).nunique() > keys_of(extended).nunique()
                extended = keys if is_finer and share(keys) >= least else extended
        pairs = extended if keys_of(extended).is_unique else pairs
    return [{"column": name, "other": "" if it == name else it} for name, it in pairs.items()]


def _comparable(column: pd.Series[Any]) -> pd.Series[Any]:
    """Return the cells as text, without the differences that a join can ignore."""
    return column.astype("string").str.strip().str.casefold().str.removesuffix(".0")
