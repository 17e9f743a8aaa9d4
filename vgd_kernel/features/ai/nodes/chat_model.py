"""The chat model config node: a language model that other nodes share."""

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.ai.chat_models import (
    Api,
    Budget,
    ChatModels,
    ModelSettings,
    Period,
    Provider,
    default_url,
)
from vgd_kernel.features.ai.nodes._model_nodes import COLOR
from vgd_kernel.model import Context, Label, NodeSpec, code_field, config_field, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.security.credentials import CredentialModes, NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, hosts_named
from vgd_kernel.toolkit.security.redaction import conceal

_PER_MILLION = "Per million tokens. Leave empty to use the list price, if known."
_RESERVED = {"model", "messages", "contents", "input", "tools", "stream", "n", "max_tokens"}
_HEADER = re.compile(r"([\w!#$%&'*+.^`|~-]+): *([ -~]+)", re.ASCII)


class ChatModel(NodeWithCredentials):
    """A language model that *chat*, *agent* and other nodes share.

    **Provider**: Ollama, LM Studio, vLLM, llama.cpp and other servers with OpenAI's API are reached
    by their URL; leave it empty for the usual port on this machine. Hosted providers need a
    key, which is stored as a secret. For Azure OpenAI, enter the resource's URL, and the deployment
    as the model. Gemini, Amazon Bedrock and OpenRouter need the `providers` extra. For any other
    LangChain provider, install its package and write the model as `PROVIDER:MODEL`.

    **API**: OpenAI has two, and its newer models accept tools only through Responses. If the server
    refuses Chat Completions for that reason, *Automatic* switches to Responses and stays there. The
    provider is asked not to store the responses, unless the options have `{"store": true}`.

    **Options** are further request fields, such as `{"top_p": 0.9}`. **Headers** are stored as a
    secret: `Name: value`, or a JSON object for several. If the model does not support a parameter
    such as the temperature, it is omitted and a warning is logged. For a Bedrock ARN, name the
    model behind it in the option `base_model`. **Thinking** uses DeepSeek's format on an
    OpenAI-compatible server, and Claude models without adaptive thinking need a thinking budget.

    Bedrock, Gemini and Ollama accept images as bytes or `data:` URLs, but not as links.

    The **fallback model** answers when this one is unavailable, and `msg.fallback` names it.

    **Timeout** is the longest wait for the first token, or between two tokens. Rate limits, server
    errors and lost connections are **retried** with backoff, or after the delay that the provider
    asks for; all nodes that use the model wait together. A used-up daily quota, or a delay that is
    longer than the timeout, is not retried.

    **Cache**: the same question gets the same answer, at no cost, for this many seconds. The
    process remembers the last 2,000 complete answers.

    **Prices** are per million tokens. When they are empty, OpenAI's, Anthropic's and other known
    models cost their list price in US dollars, and self-hosted models cost nothing. An
    OpenAI-compatible server with a key or headers counts as hosted. Missing token counts are
    estimated, with `usage.is_estimate`.

    **Budget**: once all chat models of the flow, including those in *langgraph* code, have used
    this much, new requests fail with a budget error; answers in progress are completed. A cost
    budget needs the price of each model. The totals are in `modelSpending` in the global context.
    Parts of a deployment that run on different workers count separately.
    """

    spec = NodeSpec(
        type="chat model",
        category="ai",
        color=COLOR,
        icon="robot",
        positional=("model",),
        reaches="network",
        guarded=True,
        inputs=0,
        outputs=0,
        config=True,
        labels=(Label("{model}"), Label("{url}")),
        modules=("langchain", "langchain_openai"),
        extra="ai",
        tags=(
            "llm",
            "openai",
            "anthropic",
            "claude",
            "ollama",
            "llama",
            "vllm",
            "langchain",
            "azure",
            "gemini",
            "bedrock",
            "openrouter",
            "deepseek",
        ),
        form={
            "provider": hint(
                labels={
                    "compatible": "OpenAI-compatible server",
                    "ollama": "Ollama",
                    "lmstudio": "LM Studio",
                    "vllm": "vLLM",
                    "llamacpp": "llama.cpp",
                    "openai": "OpenAI",
                    "anthropic": "Anthropic",
                    "azure": "Azure OpenAI",
                    "gemini": "Google Gemini",
                    "bedrock": "Amazon Bedrock",
                    "openrouter": "OpenRouter",
                    "other": "Other LangChain provider",
                }
            ),
            "url": hint(),
            "model": hint(widget="offered"),
            "region": hint(section="Azure and Bedrock", half=True),
            "api_version": hint(section="Azure and Bedrock", half=True),
            "temperature": hint(
                "", "Leave empty for the model's default.", section="Answers", half=True
            ),
            "max_tokens": hint("", "0 uses the provider's limit.", section="Answers", half=True),
            "reasoning_effort": hint(
                labels={"": "Model default"}, section="Model options", half=True
            ),
            "thinking": hint(
                labels={"": "Model default", "on": "On", "off": "Off"},
                section="Model options",
                half=True,
            ),
            "thinking_tokens": hint(
                "", "0 lets the model decide.", section="Model options", half=True
            ),
            "num_ctx": hint(
                "", "For Ollama. 0 uses its default.", section="Model options", half=True
            ),
            "stop": hint(widget="texts", section="Model options"),
            "prompt_caching": hint(
                "", "For Anthropic, Bedrock and OpenRouter.", section="Model options"
            ),
            "options": hint(section="Model options"),
            "api": hint(
                "",
                "For OpenAI, Azure and compatible servers.",
                labels={
                    "": "Automatic",
                    "chat_completions": "Chat Completions",
                    "responses": "Responses",
                },
                section="Requests",
            ),
            "fallback": hint("", "Answers when this model is unavailable.", section="Requests"),
            "timeout_s": hint(
                "", "Maximum time without output from the model.", section="Requests", half=True
            ),
            "retries": hint(section="Requests", half=True),
            "at_once": hint(section="Requests", half=True),
            "cache_s": hint("", "0: no cache.", section="Requests", half=True),
            "input_price": hint("", _PER_MILLION, section="Costs", half=True),
            "output_price": hint("", _PER_MILLION, section="Costs", half=True),
            "budget": hint(
                "",
                "For all models in the flow. Recreating the flow resets the count. 0: no limit.",
                section="Costs",
                half=True,
            ),
            "budget_tokens": hint(
                "",
                "For all models in the flow. Recreating the flow resets the count. 0: no limit.",
                section="Costs",
                half=True,
            ),
            "budget_period": hint(
                labels={
                    "hour": "Hour",
                    "day": "Day",
                    "month": "Month",
                    "total": "Lifetime of the flow",
                },
                section="Costs",
            ),
        },
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "key": "password",
        "headers": "password",
        "aws_key_id": "text",
        "aws_secret": "password",
    }
    credential_modes: ClassVar[CredentialModes] = {
        "aws_key_id": {"provider": ["bedrock"]},
        "aws_secret": {"provider": ["bedrock"]},
    }

    provider: Provider = Field(default="compatible", title="Provider")
    url: str = text_field(title="URL", description="For example, http://localhost:8080/v1.")
    model: str = text_field(title="Model")
    temperature: float | None = Field(default=None, ge=0, le=2, title="Temperature")
    max_tokens: int = Field(default=0, ge=0, title="Maximum output tokens")
    timeout_s: float = Field(default=300, gt=0, le=86_400, title="Timeout (seconds)")
    retries: int = Field(default=3, ge=0, le=20, title="Retries")
    at_once: int = Field(default=4, ge=1, le=1_000, title="Concurrent requests")
    cache_s: float = Field(default=0, ge=0, title="Cache (seconds)")
    input_price: float | None = Field(default=None, ge=0, title="Input price")
    output_price: float | None = Field(default=None, ge=0, title="Output price")
    budget: float = Field(default=0, ge=0, title="Cost budget")
    budget_tokens: int = Field(default=0, ge=0, title="Token budget")
    budget_period: Period = Field(default="day", title="Budget per")
    region: str = text_field(title="AWS region", description="For example, us-east-1.")
    api_version: str = text_field(
        title="API version", description="Leave empty for Azure's v1 API."
    )
    reasoning_effort: Literal["", "none", "minimal", "low", "medium", "high", "xhigh", "max"] = (
        Field(default="", title="Reasoning effort")
    )
    thinking: Literal["", "on", "off"] = Field(default="", title="Thinking")
    thinking_tokens: int = Field(default=0, ge=0, title="Thinking budget (tokens)")
    num_ctx: int = Field(default=0, ge=0, title="Context size (num_ctx)")
    stop: list[str] = Field(default=[], title="Stop sequences")
    prompt_caching: bool = Field(default=False, title="Prompt caching")
    options: str = code_field(
        title="Options", language="json", description="Further request fields, as a JSON object."
    )
    fallback: str = config_field("chat model", title="Fallback model")
    api: Api = Field(default="", title="API")

    @checked
    def _check_options(self) -> Self:
        self._options()
        return self

    def _options(self) -> dict[str, Any]:
        options = _json_object(self.options.strip() or "{}")
        if options is None:
            raise ValueError('options as a JSON object, such as {"top_p": 0.9}')
        if reserved := _RESERVED & options.keys():
            raise ValueError(f'options without "{min(reserved)}", which the node sets itself')
        return options

    def _headers(self) -> dict[str, str]:
        text, headers = self._credentials["headers"].strip(), {}
        pairs = _json_object(text)
        for line in text.splitlines() if pairs is None else (f"{k}: {v}" for k, v in pairs.items()):
            match = _HEADER.fullmatch(line.strip())
            if not match or match[1].lower() in ("host", "content-length", "transfer-encoding"):
                raise FlowError(
                    'The headers are invalid. Enter "Name: value" or a JSON object, in ASCII and '
                    "without Host, Content-Length or Transfer-Encoding."
                )
            headers[match[1]] = match[2]
            conceal(match[2].removeprefix("Bearer "))
        return headers

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        models: ChatModels = service(ChatModels)
        return await models.names(self._settings())

    def reach(self) -> Reach:
        if self.provider == "other":
            return Reach(unguarded="calls a provider whose connections cannot be checked")
        return Reach(hosts=hosts_named(self.url.strip() or default_url(self.provider, self.region)))

    @property
    def has_budget(self) -> bool:
        return bool(self.budget or self.budget_tokens)

    @property
    def applies_to_flow(self) -> bool:
        """Whether it has an effect without being selected: a budget, or prices for graphs."""
        has_prices = self.input_price is not None or self.output_price is not None
        return bool(has_prices or self.has_budget)

    def start(self, ctx: Context) -> None:
        """Share the client; it connects for the first question."""
        models = ctx.service(ChatModels)  # type: ignore[type-abstract]  # asked for by protocol
        ctx.share(models.connect(ctx, self._settings()))

    def _settings(self) -> ModelSettings:
        fields = self.model_dump(exclude={"name", "budget", "budget_tokens", "budget_period"})
        try:
            fields |= {"options": self._options(), "stop": list(filter(None, self.stop))}
        except ValueError as error:
            raise FlowError(f"Invalid options; expected {error}.") from None
        fields |= {name: self._credentials[name] for name in ("key", "aws_key_id", "aws_secret")}
        budget = Budget(self.budget, self.budget_tokens, self.budget_period)
        return ModelSettings(budget=budget, headers=self._headers(), **fields)


def _json_object(text: str) -> dict[str, Any] | None:
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        return None
    return value if isinstance(value, dict) else None
