"""Computes the cost of model responses, tracks a flow's spending, and enforces its budgets.

The totals are in the flow's global context, so they survive restarts and move with a deployment.
Deleting them there resets the count.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Any

from vgd_kernel.features.ai.chat_models import Budget, BudgetError, Period, Usage
from vgd_kernel.model.context import Context

KEY = "modelSpending"
_PERIODS: dict[Period, tuple[str, str]] = {
    "hour": ("%Y-%m-%dT%H", "this hour"),
    "day": ("%Y-%m-%d", "today"),
    "month": ("%Y-%m", "this month"),
    "total": ("all", "in total"),
}


def spending(ctx: Context) -> dict[str, dict[str, Any]]:
    """Return ``tokens`` and ``cost`` of each current period."""
    stored = ctx.context("global").get(KEY)
    now = datetime.fromtimestamp(ctx.time(), UTC)
    sums: dict[str, dict[str, Any]] = {}
    for period, (form, _) in _PERIODS.items():
        fresh = {"period": now.strftime(form), "tokens": 0, "cost": 0.0}
        before = stored.get(period) if isinstance(stored, dict) else None
        is_current = isinstance(before, dict) and before.get("period") == fresh["period"]
        sums[period] = {**fresh, **before} if is_current and before else fresh
    return sums


def spend(ctx: Context, usage: Usage) -> None:
    """Add to the sums."""
    sums = spending(ctx)
    for spent in sums.values():
        spent["tokens"] += usage.input_tokens + usage.output_tokens
        spent["cost"] += usage.cost or 0.0
    ctx.context("global").set(KEY, sums)


def check_budgets(ctx: Context, budgets: Iterable[Budget]) -> None:
    """Make sure that a model may be asked.

    Raises:
        BudgetError: One of the budgets is used up.
    """
    for budget in budgets:
        spent = spending(ctx)[budget.period]
        if budget.money and spent["cost"] >= budget.money:
            seen = f"spent {spent['cost']:.4g} of {budget.money:g}"
        elif budget.tokens and spent["tokens"] >= budget.tokens:
            seen = f"used {spent['tokens']:,} of {budget.tokens:,} tokens"
        else:
            continue
        wait = "" if budget.period == "total" else f", or wait for the next {budget.period} (UTC)"
        raise BudgetError(
            f"The flow's budget is exhausted: its models have {seen} "
            f"{_PERIODS[budget.period][1]}. Increase the budget in the chat model{wait}."
        )
