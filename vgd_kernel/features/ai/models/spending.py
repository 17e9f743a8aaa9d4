"""Counts the tokens and cost of model responses, tracks a flow's spending, and enforces budgets.

The totals are in the flow's global context, so they survive restarts and move with a deployment.
Deleting them there resets the count.
"""

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from typing import Any, NamedTuple
from weakref import WeakSet

from vgd_kernel.features.ai.chat_models import Budget, BudgetError, ModelSettings, Period, Usage
from vgd_kernel.features.ai.models.message_conversion import texts_of
from vgd_kernel.features.ai.models.providers import is_compatible
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.platform_context import platform

CHARACTERS_PER_TOKEN = 4
"""OpenAI's rule of thumb for English; used where a provider reports no tokens."""

KEY = "modelSpending"
_PERIODS: dict[Period, tuple[str, str]] = {
    "hour": ("%Y-%m-%dT%H", "this hour"),
    "day": ("%Y-%m-%d", "today"),
    "month": ("%Y-%m", "this month"),
    "total": ("all", "in total"),
}
_warned: WeakSet[Context] = WeakSet()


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
    sums = spending(ctx)
    for spent in sums.values():
        _add(spent, usage)
    ctx.context("global").set(KEY, sums)


def _add(spent: dict[str, Any], usage: Usage) -> None:
    spent["tokens"] += usage.input_tokens + usage.output_tokens
    spent["cost"] += usage.cost or 0.0


def record_usage(ctx: Context, usage: Usage) -> None:
    if usage.requests:
        spend(ctx, usage)
    amounts = usage.to_json()
    del amounts["is_estimate"]
    platform(ctx).count({name: amount or 0 for name, amount in amounts.items()})


def warn_of_estimate(ctx: Context) -> None:
    """Log, once for each node, that an answer came without token counts."""
    if ctx not in _warned:
        _warned.add(ctx)
        text = "The model reported no token counts, so usage, costs and budgets use estimates."
        ctx.log(text, level="warn")


def check_budgets(ctx: Context, budgets: Iterable[Budget], *unrecorded: Usage) -> None:
    """Check that no budget is exhausted, counting ``unrecorded`` usage too.

    Raises:
        BudgetError: One of the budgets is used up.
    """
    for budget in budgets:
        if not budget.money and not budget.tokens:
            continue
        spent = spending(ctx)[budget.period]
        for usage in unrecorded:
            _add(spent, usage)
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


class TokenCount:
    """The tokens of one answer. Most APIs report running totals, and some report increments.

    Attributes:
        tokens: LangChain's ``usage_metadata`` so far.
    """

    def __init__(self) -> None:
        self.tokens: Any = {"input_tokens": 0, "output_tokens": 0}
        self._billed: float | None = None

    def add(self, message: Any) -> None:
        from langchain_core.messages.ai import add_usage

        before, report, metadata = self.tokens, message.usage_metadata, message.response_metadata
        self._billed = metadata.get("cost", self._billed)
        if not report:
            return
        # an increment does not count the prompt again
        is_total = 0 < before["input_tokens"] <= report["input_tokens"]
        if is_total or metadata.get("model_provider") in ("openai", "anthropic"):
            written = max(before["output_tokens"], report["output_tokens"])
            fullest = max(report, before, key=lambda tokens: tokens["input_tokens"])
            self.tokens = {**fullest, "output_tokens": written}
        else:
            self.tokens = add_usage(before, report)

    def usage(self, settings: ModelSettings, prompt: Iterable[Any], answer: Iterable[Any]) -> Usage:
        """Return the usage. Tokens that were not reported are estimated from the contents."""
        read, written = self.tokens["input_tokens"], self.tokens["output_tokens"]
        if read:  # xAI, and Gemini behind OpenAI's API, count reasoning only in the total
            written = max(written, self.tokens.get("total_tokens", 0) - read)
        counts = read or _estimate(prompt), written or _estimate(answer)
        tokens = {**self.tokens, "input_tokens": counts[0], "output_tokens": counts[1]}
        cost = cost_of(settings, tokens, self._billed)
        return Usage(*counts, cost, requests=1, is_estimate=counts != (read, written))


def _estimate(contents: Iterable[Any]) -> int:
    texts = (text for content in contents for text in texts_of(content))
    return -(-sum(map(len, texts)) // CHARACTERS_PER_TOKEN)


# Token costs come from the prices in the form, or else from the genai-prices list.

PER_TOKENS = 1_000_000
_LISTED_AS = {
    "gemini": "google",
    "google_genai": "google",
    "google_vertexai": "google",
    "bedrock": "aws",
    "bedrock_converse": "aws",
    "amazon_bedrock": "aws",
}
_CACHE_WRITES = ("cache_creation", "ephemeral_5m_input_tokens", "ephemeral_1h_input_tokens")


def is_free(settings: ModelSettings) -> bool:
    """Return whether a model is self-hosted and has no prices. A server with a key may bill."""
    has_prices = (settings.input_price, settings.output_price) != (None, None)
    return _is_self_hosted(settings) and not has_prices


def _is_self_hosted(settings: ModelSettings) -> bool:
    may_bill = settings.provider == "compatible" and (settings.key or settings.headers)
    return is_compatible(settings) and not may_bill


def need_price(settings: ModelSettings, budgets: Iterable[Budget], remedy: str) -> None:
    """Raise `FlowError` if there is a cost budget, and the model's cost cannot be computed."""
    if (
        any(budget.money for budget in budgets)
        and settings.provider != "openrouter"  # it reports the cost
        and cost_of(settings, {"input_tokens": 1, "output_tokens": 1}) is None
    ):
        raise FlowError(
            f'The price of "{settings.model}" is unknown, but the flow has a cost budget. {remedy}'
        )


def cost_of(
    settings: ModelSettings, tokens: Mapping[str, Any], billed: float | None = None
) -> float | None:
    """Return what an answer cost; None when the model's price is unknown.

    The first call for a hosted model loads the list, so make it in a thread.

    Args:
        tokens: LangChain's ``usage_metadata``.
        billed: The cost that OpenRouter reports with an answer.
    """
    prices = settings.input_price, settings.output_price
    listed = _list_cost(settings, tokens) if None in prices else None
    if prices == (None, None):
        if settings.provider == "openrouter" and isinstance(billed, (int, float)):
            return billed
        return listed.total if listed else None
    listed = listed or _ListCost()
    own_cost = tokens["input_tokens"] * (settings.input_price or 0.0)
    own_cost += tokens["output_tokens"] * (settings.output_price or 0.0)
    other_cost = listed.input if settings.input_price is None else listed.output
    return float(own_cost / PER_TOKENS + other_cost)


class _ListCost(NamedTuple):
    """The cost of an answer at list prices. The total may include a fee per request."""

    input: float = 0.0
    output: float = 0.0
    total: float = 0.0


def _list_cost(settings: ModelSettings, tokens: Mapping[str, Any]) -> _ListCost | None:
    """Return None for a hosted model that is not in the list."""
    if _is_self_hosted(settings):
        return _ListCost()
    provider: str = settings.provider
    model = settings.model
    if provider == "other":
        provider, _, model = model.partition(":")
    details = tokens.get("input_token_details") or {}
    try:
        import genai_prices

        usage = genai_prices.Usage(
            input_tokens=tokens["input_tokens"],
            output_tokens=tokens["output_tokens"],
            cache_read_tokens=details.get("cache_read") or 0,
            cache_write_tokens=sum(details.get(name) or 0 for name in _CACHE_WRITES),
        )
        if provider == "compatible":
            price = genai_prices.calc_price(usage, model, provider_api_url=settings.url)
        else:
            listed = _LISTED_AS.get(provider, provider)
            price = genai_prices.calc_price(usage, model, provider_id=listed)
        return _ListCost(
            float(price.input_price), float(price.output_price), float(price.total_price)
        )
    except ImportError, LookupError, ValueError:
        return None
