"""Forms of the nodes that ask models."""

from __future__ import annotations

from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.schemas import rows_form

COLOR = "#C7B8EA"

_PER_MILLION = "Per million tokens. Empty: the list price, if there is one."
CHAT_MODEL: Form = {
    "provider": hint(
        labels={
            "compatible": "OpenAI-compatible server",
            "ollama": "Ollama",
            "lmstudio": "LM Studio",
            "vllm": "vLLM",
            "llamacpp": "llama.cpp",
            "openai": "OpenAI",
            "anthropic": "Anthropic",
            "other": "Other LangChain provider",
        }
    ),
    "url": hint(),
    "model": hint(widget="offered"),
    "temperature": hint("", "Empty: the model's own.", section="Answers", half=True),
    "max_tokens": hint("", "0: the provider's limit.", section="Answers", half=True),
    "timeout_s": hint("", "Longest silence of the model.", section="Requests", half=True),
    "retries": hint(section="Requests", half=True),
    "at_once": hint(section="Requests", half=True),
    "cache_s": hint("", "0: no cache.", section="Requests", half=True),
    "input_price": hint("", _PER_MILLION, section="Costs", half=True),
    "output_price": hint("", _PER_MILLION, section="Costs", half=True),
    "budget": hint("", "For all models of the flow. 0: no limit.", section="Costs", half=True),
    "budget_tokens": hint(
        "", "For all models of the flow. 0: no limit.", section="Costs", half=True
    ),
    "budget_period": hint(
        labels={"hour": "Hour", "day": "Day", "month": "Month", "total": "Lifetime of the flow"},
        section="Costs",
    ),
}
TOOL: Form = {
    "description": hint(),
    "parameters": hint(),
    **rows_form("parameters"),
    "effect": hint(
        labels={
            "reads": "Only reads",
            "changes": "Changes something",
            "asks": "Always needs approval",
        }
    ),
    "any_payload": hint(section="Advanced"),
    "json_schema": hint(section="Advanced"),
}
_ADVANCED = "Advanced"
_IN_ORDER: Form = {"in_order": hint(section=_ADVANCED)}
CHAT: Form = {
    "model": hint("", ""),
    "system": hint(),
    "stream": hint(),
    "memory": hint(section=_ADVANCED),
    **_IN_ORDER,
}
AGENT: Form = {
    "model": hint("", ""),
    "tools": hint(widget="links", types=["tool", "mcp server", "mcp tool", "a2a agent"]),
    "system": hint(),
    "stream": hint(),
    "most_steps": hint(section=_ADVANCED),
    **CHAT,
    "url": hint(section=_ADVANCED),
}
STRUCTURED_OUTPUT: Form = {
    "model": hint("", ""),
    "properties": hint(),
    **rows_form("properties"),
    "system": hint(),
    "json_schema": hint(section=_ADVANCED),
    **_IN_ORDER,
}
CLASSIFY: Form = {"model": hint("", ""), "categories": hint(), "system": hint(), **_IN_ORDER}
