"""Finish reasons: any reason that is not known to be good is an error."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelSettings
from vgd_kernel.features.ai.models import failures
from vgd_kernel.features.ai.models.extra_fields import EXTRAS

_COMPLETE = re.compile(
    "stop|stop_sequence|end|end_turn|eos|eos_token|completed?|tool_calls?|tool_use|function_call"
)
_TRUNCATED = re.compile(
    "(model_)?length|max_(output_)?tokens|model_context_window_exceeded|incomplete"
)
_FILTERED = re.compile("filter|safety|guardrail|recitation|block|prohibited|spii|sensitive|toxic")
_REPORT_ENDINGS = ("openai", "anthropic", "google_genai", "openrouter", "groq", "deepseek", "xai")


def ending_of(metadata: Mapping[str, Any]) -> str:
    """Return why the answer ended, if a chunk's ``response_metadata`` says so."""
    if reason := (metadata.get("prompt_feedback") or {}).get("block_reason"):
        return f"prompt blocked: {getattr(reason, 'name', reason)}".lower()
    names = ("finish_reason", "stop_reason", "stopReason", "done_reason", "status")
    reasons = [(metadata.get("incomplete_details") or {}).get("reason"), *map(metadata.get, names)]
    return next((str(each).lower() for each in reasons if each and each != "in_progress"), "")


def check_ending(settings: ModelSettings, message: Any, endings: Collection[str]) -> bool:
    """Return whether the answer stopped at a token limit.

    Raises:
        ModelError: It was refused or filtered, or it broke off.
    """
    metadata = message.response_metadata
    blocks = message.content if isinstance(message.content, list) else []
    parts = [message.additional_kwargs, message.additional_kwargs.get(EXTRAS), *blocks]
    refusal = "".join(part.get("refusal") or "" for part in parts if isinstance(part, dict))
    if refusal or "refusal" in endings:
        explanation = (metadata.get("stop_details") or {}).get("explanation")
        raise failures.declined(refusal or explanation or str(message.text))
    unfinished = [ending for ending in endings if not _COMPLETE.fullmatch(ending)]
    for ending in unfinished:
        if _FILTERED.search(ending):
            raise failures.filtered(ending)
        if not _TRUNCATED.fullmatch(ending):
            raise failures.broke_off(settings, ending)
    is_expected = settings.provider != "other" or metadata.get("model_provider") in _REPORT_ENDINGS
    if is_expected and not endings:
        raise failures.broke_off(settings)
    return bool(unfinished)
