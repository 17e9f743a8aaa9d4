"""Budgets and their periods."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from vgd_kernel.features.ai.chat_models import Budget, BudgetError, ModelSettings, Usage
from vgd_kernel.features.ai.models.spending import TokenCount, check_budgets, cost_of, spend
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


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("provider", "reports", "expected"),
    [
        ("openai", [(1000, 1), (1000, 2), (1000, 200)], (1000, 200, False)),
        ("groq", [(1000, 1), (1000, 200), (0, 0)], (1000, 200, False)),
        ("anthropic", [(1000, 1), (0, 100), (0, 200)], (1000, 200, False)),
        ("google_genai", [(1000, 50), (0, 50), (0, 100)], (1000, 200, False)),
        ("openai", [(0, 0)], (3, 2, True)),
    ],
)
def test_running_totals_and_increments_give_the_same_count(provider, reports, expected):
    count = TokenCount()
    for read, written in reports:
        tokens = {"input_tokens": read, "output_tokens": written, "total_tokens": read + written}
        metadata = {"model_provider": provider}
        count.add(SimpleNamespace(usage_metadata=tokens, response_metadata=metadata))
    usage = count.usage(ModelSettings("vllm"), ["Who is there"], ["Nobody"])
    assert (usage.input_tokens, usage.output_tokens, usage.is_estimate) == expected


def test_a_compatible_server_with_a_key_is_not_free():
    def cost(**settings):
        tokens = {"input_tokens": 1000, "output_tokens": 10}
        return cost_of(ModelSettings("compatible", "deepseek-chat", **settings), tokens)

    assert (cost(), cost(key="k"), cost(key="k", input_price=0)) == (0, None, 0)
    assert cost(key="k", url="https://api.deepseek.com/v1") > 0


def test_an_empty_price_is_the_list_price():
    def cost(read, written, provider="openai", **prices):
        tokens = {"input_tokens": read, "output_tokens": written}
        return cost_of(ModelSettings(provider, "gpt-4o", **prices), tokens)

    assert min(cost(1000, 0), cost(0, 500)) > 0
    assert cost(1000, 500, input_price=1000) == pytest.approx(1 + cost(0, 500))
    assert cost(1000, 500, output_price=0) == pytest.approx(cost(1000, 0))
    assert cost(1000, 500, input_price=1000, output_price=4000) == 3
    assert cost(1000, 500, "vllm", input_price=1000) == 1
