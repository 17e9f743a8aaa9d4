"""The deferred result of a *group rows* step that has formulas of aggregates.

The query computes the aggregates, and pandas the formulas once the groups are loaded. So the step
streams whatever functions those formulas use.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.plan.lowering.grouping import Aggregating, Finishing
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.table import StepTable, TableFailedError
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.model.errors import ExpressionError


class GroupTable(StepTable):
    """Its query lacks the final formulas, so it must be evaluated, and never passed on."""

    def __init__(self, step: GroupRows, values: Sequence[Any], settings: TableSettings) -> None:
        super().__init__(Aggregating.model_construct(**dict(step)), values, settings)
        self._finishing = Finishing.model_construct(**dict(step))

    def evaluate(self, work: Work) -> pd.DataFrame:
        groups = super().evaluate(work)
        try:
            frame, warnings = self._finishing.apply(groups)
        except ExpressionError as error:
            self.outcome = None
            raise TableFailedError(self, error) from None
        assert self.outcome is not None, "the groups have been computed"
        self.outcome = replace(self.outcome, warnings=(*self.outcome.warnings, *warnings))
        return frame


def table_of(step: TableStep, values: Sequence[Any], settings: TableSettings) -> StepTable:
    """Plan a step; see `StepTable`."""
    if type(step) is GroupRows and not (step.grouping().is_finished or step.order_by):
        return GroupTable(step, values, settings)
    return StepTable(step, values, settings)
