"""Finds the rows of a join that have a partner in the other table, whether or not it keeps them."""

from collections.abc import Sequence

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.empty_lists import lacks_columns
from vgd_kernel.features.tables.lineage.links import NO_ROW, Positions, links_of
from vgd_kernel.features.tables.pandas_helpers.joins import has_match
from vgd_kernel.features.tables.steps.row_relations import PairKeys
from vgd_kernel.features.tables.steps.step import TableStep


def unmatched_positions(
    join: TableStep, keys: PairKeys, tables: Sequence[pd.DataFrame], side: int
) -> Positions:
    """Return the rows of the first (0) or second table (1) that have no match."""
    if any(map(lacks_columns, tables)):
        return np.arange(len(tables[side]))
    if keys.takes_closest:
        matches = links_of(join, tables, None)[1]
        return matches.unused() if side else np.flatnonzero(matches.rows == NO_ROW)
    values = keys.values(tables)
    return np.flatnonzero(~has_match(values[side], values[1 - side]))


def partner_positions(
    keys: PairKeys, tables: Sequence[pd.DataFrame], positions: Positions
) -> Positions:
    """Return the rows of the second table that match some rows of the first."""
    if not len(positions):
        return positions
    first, second = keys.values(tables)
    return np.flatnonzero(has_match(second, first.take(positions)))
