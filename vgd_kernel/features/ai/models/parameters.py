"""The parameters of a model request, and detection of those that a provider rejects."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Any

from vgd_kernel.features.ai.chat_models import Api, ModelSettings
from vgd_kernel.toolkit.llm.schemas import has_open_values

_MENTIONS = {
    "temperature": "temperature",
    "stop": "stop|stop_?sequences",
    "reasoning_effort": "reasoning[_. ]?effort|effort|thinking[_ ]?level|support thinking",
    "thinking": "think|thinking|thinking_?(config|budget)|chat_template_kwargs",
    "cache_control": "cache_control|cachePoint|prompt caching",
    "response_format": "response_format|json[_ ](schema|mode)|output[_ ]?(config|format)",
    "stream_options": "stream_options|include_usage",
    "encrypted_reasoning": "encrypted[_ ]content",
    "max_tokens": "max_(completion_)?tokens",
    "earlier_reasoning": r"reasoning_(content|details)|messages\S*reasoning|property .reasoning",
}
_TUNING = re.compile(
    r"(top|min)_?[pk]|\w+penalty|seed|logit_bias|verbosity|parallel_tool_calls", re.I
)
"""Options that may be omitted. Others may be there for privacy or safety."""

_UNSUPPORTED = re.compile(
    r"unsupported|(not|n't|no longer) (\w+ )?(support|allow|permit|accept|enabled|compatible)|"
    r"unrecognized|unknown (name|field|param|arg)|unexpected|deprecated|unavailable|"
    r"extra_forbidden|may only be set|cannot both|only \S+ is allowed|only the default|"
    r"only works in",
    re.I,
)
_STALE_SIGNATURE = re.compile(
    r"(invalid|corrupted).{0,12}signature|encrypted content.{0,120}could not be", re.I
)
_MUST_THINK = re.compile(r"thinking|budget\W+0\b|cannot be disabled|an invalid argument", re.I)
"""Refusals of a thinking budget of 0. Some Gemini models do not say which argument is invalid.

See https://ai.google.dev/gemini-api/docs/thinking and
https://github.com/googleapis/python-genai/issues/2936.
"""


@dataclass(frozen=True, slots=True)
class Parameters:
    """The request parameters other than turns and tools; None values are not sent.

    Attributes:
        earlier_reasoning: Whether turns before the last question go back with their reasoning.
        encrypted_reasoning: Whether the Responses API is asked for reasoning that can go back.
        api: Which of OpenAI's APIs gets the request.
        renames_limit: Whether the server wants the other of OpenAI's two names for `max_tokens`.
        required: The names of those that the message set, which are never omitted.
    """

    temperature: float | None
    max_tokens: int | None
    stop: list[str] | None
    reasoning_effort: str | None
    thinking: bool | None
    thinking_tokens: int
    cache_control: Mapping[str, str] | None
    response_format: Mapping[str, Any] | None
    options: Mapping[str, Any]
    stream_options: bool | None = True
    earlier_reasoning: bool | None = True
    encrypted_reasoning: bool | None = True
    api: Api = ""
    renames_limit: bool = False
    required: tuple[str, ...] = ()

    @classmethod
    def of(cls, settings: ModelSettings, schema: Mapping[str, Any] | None = None) -> Parameters:
        described = {"name": "answer", "schema": dict(schema or {}), "strict": False}
        return cls(
            settings.temperature,
            settings.max_tokens or None,
            list(settings.stop) or None,
            settings.reasoning_effort or None,
            {"on": True, "off": False}.get(settings.thinking),
            settings.thinking_tokens,
            {"type": "ephemeral"} if settings.prompt_caching else None,
            None if schema is None else {"type": "json_schema", "json_schema": described},
            settings.options,
        )

    def overridden(self, overrides: Mapping[str, Any]) -> Parameters:
        """Apply a message's parameters. They cannot raise the token limit, which caps the cost."""
        options = dict(overrides)
        limits = filter(None, (self.max_tokens, options.pop("max_tokens", None)))
        required = tuple(options)
        temperature = options.pop("temperature", self.temperature)
        stop = dict.fromkeys((*(self.stop or ()), *options.pop("stop", ())))
        others = {name: value for name, value in self.options.items() if name not in required}
        return replace(
            self,
            temperature=temperature,
            max_tokens=min(limits, default=None),
            stop=list(stop) or None,
            options=others | options,
            required=required,
        )

    def common(self) -> dict[str, Any]:
        """Return the arguments that have the same name in all LangChain provider packages."""
        names = ("temperature", "stop", "reasoning_effort", "response_format")
        return {name: getattr(self, name) for name in names}

    def without_open_schema(self) -> Parameters:
        """Leave a schema with a dictionary or a value of any type to the prompt, which has it too.

        Anthropic and Bedrock enforce only objects with fixed keys, so a dictionary would be empty.
        """
        if self.response_format and has_open_values(self.response_format["json_schema"]["schema"]):
            return replace(self, response_format=None)
        return self

    def claude_thinking(self) -> dict[str, Any] | None:
        """Return `thinking` in Anthropic's format."""
        if self.thinking is None:
            return None
        if self.thinking and self.thinking_tokens:
            return {"type": "enabled", "budget_tokens": self.thinking_tokens}
        return {"type": "adaptive" if self.thinking else "disabled"}

    def openai_thinking(self, provider: str) -> dict[str, Any]:
        """Return the request fields for `thinking` on a server with OpenAI's API."""
        if self.thinking is None:
            return {}
        if provider in ("vllm", "llamacpp"):
            return {"chat_template_kwargs": {"enable_thinking": self.thinking}}
        return {"thinking": {"type": "enabled" if self.thinking else "disabled"}}

    def without(self, names: Collection[str]) -> Parameters:
        """Omit parameters. The token limit caps the cost, so it is only renamed."""
        names = set(names).difference(self.required)
        omitted: dict[str, Any] = dict.fromkeys((_MENTIONS.keys() & names) - {"max_tokens"})
        options = {name: value for name, value in self.options.items() if name not in names}
        return replace(self, **omitted, options=options, renames_limit="max_tokens" in names)

    def rejected_by(self, error: str) -> str:
        """Return the parameter to omit after an error; empty if there is none."""
        if self.earlier_reasoning and _STALE_SIGNATURE.search(error):
            return "earlier_reasoning"
        if name := self._first_unsupported(error):
            return name
        return "thinking" if self.thinking is False and _MUST_THINK.search(error) else ""

    def _first_unsupported(self, error: str) -> str:
        if not _UNSUPPORTED.search(error):
            return ""
        patterns = {
            name: name.replace("_", "_?") for name in self.options if _TUNING.fullmatch(name)
        }
        patterns |= {
            name: pattern
            for name, pattern in _MENTIONS.items()
            if getattr(self, name) is not None or name in self.options
        }
        mentions = [
            (match.start(), name)
            for name, pattern in patterns.items()
            if name not in self.required and (match := re.search(rf"\b({pattern})\b", error, re.I))
        ]
        return min(mentions)[1] if mentions else ""
