"""Computes the cost of model responses, tracks a flow's spending, and enforces its budgets.

The totals are in the flow's global context, so they survive restarts and move with a deployment.
Deleting them there resets the count.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from typing import Any

from vgd_kernel.features.ai.chat_models import Budget, BudgetError, ModelSettings, Period, Usage
from vgd_kernel.features.ai.models.providers import is_compatible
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


# Token costs come from the prices in the form, or else from the genai-prices list.

PER_TOKENS = 1_000_000
_LISTED_AS = {"gemini": "google", "bedrock": "aws"}


def cost_of(
    settings: ModelSettings, tokens: Mapping[str, Any], billed: float | None = None
) -> float | None:
    """Return what an answer cost; None when the model's price is unknown.

    The first call for a hosted model loads the list, so make it in a thread.

    Args:
        settings: The model.
        tokens: LangChain's ``usage_metadata``.
        billed: The cost that OpenRouter reports with an answer.
    """
    read, written = tokens["input_tokens"], tokens["output_tokens"]
    if is_compatible(settings) or (settings.input_price, settings.output_price) != (None, None):
        prices = read * (settings.input_price or 0.0) + written * (settings.output_price or 0.0)
        return float(prices / PER_TOKENS)
    if settings.provider == "openrouter" and isinstance(billed, (int, float)):
        return billed
    provider, model = _LISTED_AS.get(settings.provider, settings.provider), settings.model
    if provider == "other":
        provider, _, model = model.partition(":")
    details = tokens.get("input_token_details") or {}
    try:
        import genai_prices

        usage = genai_prices.Usage(
            input_tokens=read,
            output_tokens=written,
            cache_read_tokens=details.get("cache_read") or 0,
            cache_write_tokens=details.get("cache_creation") or 0,
        )
        return float(genai_prices.calc_price(usage, model, provider_id=provider).total_price)
    except (ImportError, LookupError, ValueError):
        return None
