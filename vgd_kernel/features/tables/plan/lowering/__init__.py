"""Translates (lowers) table steps to polars queries that give the same results as pandas.

Whatever cannot be guaranteed raises `NotLowered`: from `lower` if the step shows it, and from
`collect` or `execute` if only the data does.
"""

from vgd_kernel.features.tables.plan.lowering.dtypes import to_pandas
from vgd_kernel.features.tables.plan.lowering.query import NotLowered, Query
from vgd_kernel.features.tables.plan.lowering.results import Collected, Verdict, collect, execute
from vgd_kernel.features.tables.plan.lowering.steps import lower, scan

__all__ = (
    "Collected",
    "NotLowered",
    "Query",
    "Verdict",
    "collect",
    "execute",
    "lower",
    "scan",
    "to_pandas",
)
