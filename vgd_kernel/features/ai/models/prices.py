"""Token costs come from the prices in the form, or else from the genai-prices list."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelSettings
from vgd_kernel.features.ai.models.providers import is_compatible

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
