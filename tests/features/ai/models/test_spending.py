"""Budgets and their periods."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from vgd_kernel.features.ai.chat_models import Budget, BudgetError, Usage
from vgd_kernel.features.ai.models.spending import check_budgets, spend
from vgd_kernel.testing import FakeContext

DAY_S = 24 * 3600


def test_a_daily_budget_is_new_at_midnight_and_a_monthly_one_is_not():
    now = [DAY_S - 1]
    ctx = SimpleNamespace(context=FakeContext().context, time=lambda: now[0])
    spend(ctx, Usage(input_tokens=60, output_tokens=40))
    with pytest.raises(BudgetError, match=r"100 of 100 tokens today.*next day \(UTC\)"):
        check_budgets(ctx, [Budget(), Budget(tokens=100)])
    now[0] += 1
    check_budgets(ctx, [Budget(tokens=100)])
    with pytest.raises(BudgetError, match="this month"):
        check_budgets(ctx, [Budget(tokens=100, period="month")])
