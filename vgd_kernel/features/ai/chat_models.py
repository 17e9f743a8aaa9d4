"""The interface between nodes and language models: settings, client, replies and usage.

A *chat model* node shares a `ModelClient`::

    client = model_client(ctx, self.model)
    reply = await client.ask(ctx, [{"role": "user", "content": "Hello"}], on_text=pieces.add)
    msg["payload"], msg["usage"] = reply.text, reply.usage.to_json()
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol, get_args, runtime_checkable

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, PeerError
from vgd_kernel.toolkit.llm.models import chat_client
from vgd_kernel.toolkit.llm.tools import Tool

Turn = dict[str, Any]
"""One message of a conversation, as plain data.

``role`` is ``system``, ``user``, ``assistant`` or ``tool``; ``content`` is a text or a list of
blocks. An assistant's turn may have ``tool_calls`` (``id``, ``name``, ``args``); a tool's turn has
``tool_call_id``. ``native`` is an assistant's turn as its provider sent it, with reasoning and
signatures. Keep it: the same model needs it back.
"""

ADDRESSES = {
    "ollama": "http://localhost:11434/v1",
    "lmstudio": "http://localhost:1234/v1",
    "vllm": "http://localhost:8000/v1",
    "llamacpp": "http://localhost:8080/v1",
    "openai": "https://api.openai.com/v1",
    "anthropic": "https://api.anthropic.com",
    "gemini": "https://generativelanguage.googleapis.com",
    "openrouter": "https://openrouter.ai/api/v1",
}
"""The usual base URL of each provider."""

Provider = Literal[
    "compatible",
    "ollama",
    "lmstudio",
    "vllm",
    "llamacpp",
    "openai",
    "anthropic",
    "azure",
    "gemini",
    "bedrock",
    "openrouter",
    "other",
]

Api = Literal["", "chat_completions", "responses"]
"""One of OpenAI's two APIs, or empty to choose automatically."""

SUPPORTED_BY: Mapping[str, tuple[str, ...]] = {
    "api": ("openai", "azure", "compatible", "lmstudio", "vllm", "llamacpp"),
    "reasoning_effort": tuple(name for name in get_args(Provider) if name != "other"),
    "thinking": tuple(
        name for name in get_args(Provider) if name not in ("openai", "azure", "lmstudio", "other")
    ),
    "thinking_tokens": ("anthropic", "bedrock", "gemini"),
    "prompt_caching": ("anthropic", "bedrock", "openrouter"),
    "num_ctx": ("ollama",),
    "region": ("bedrock",),
    "api_version": ("azure",),
}
"""The settings that only some providers have."""

Period = Literal["hour", "day", "month", "total"]


OVERRIDES = "model_parameters"
"""The message property that overrides model parameters."""

UNUSABLE = frozenset({"key", "model", "quota", "unreachable"})
"""Codes of failures that do not depend on what was asked."""


class ModelError(PeerError):
    """A model gave no usable answer.

    Attributes:
        code: ``key``, ``model``, ``unreachable``, ``timeout``, ``rate-limit``, ``quota``,
            ``server``, ``cut``, ``empty``, ``context``, ``no-tools``, ``no-json``, ``filtered``
            or ``refused``; ``rows`` if too many rows of a table have failed.
        is_heard: Part of the answer was streamed, so another attempt would repeat it.
        status: The HTTP status with which the request was ``refused`` for an unknown reason, or 0.
        usage: What the invalid answers took, for ``no-json``.
        is_lasting: The next requests would fail too, whatever they ask.
    """

    def __init__(
        self,
        text: str,
        *,
        code: str,
        is_heard: bool = False,
        status: int = 0,
        usage: Usage | None = None,
        is_lasting: bool = False,
    ) -> None:
        super().__init__(text)
        self.code = code
        self.is_heard = is_heard
        self.status = status
        self.usage = usage or Usage()
        self.is_lasting = is_lasting or code in UNUSABLE


class BudgetError(FlowError):
    """The flow has used up its budget, so no model is asked."""

    code = "budget"


@dataclass(frozen=True, slots=True)
class Usage:
    """The tokens, cost and time of model responses; ``+`` adds them up.

    Attributes:
        cost: Money, in the currency of the prices; None when a price is unknown.
        seconds: From question to answer, including waits and retries.
        requests: Answers from the provider.
        cached: Answers from the cache, which take neither tokens nor money.
        is_estimate: The provider reported no tokens, so they were estimated from the text.
    """

    input_tokens: int = 0
    output_tokens: int = 0
    cost: float | None = 0.0
    seconds: float = 0.0
    requests: int = 0
    cached: int = 0
    is_estimate: bool = False

    def __add__(self, other: Usage) -> Usage:
        return Usage(
            self.input_tokens + other.input_tokens,
            self.output_tokens + other.output_tokens,
            None if self.cost is None or other.cost is None else self.cost + other.cost,
            self.seconds + other.seconds,
            self.requests + other.requests,
            self.cached + other.cached,
            self.is_estimate or other.is_estimate,
        )

    def to_json(self) -> dict[str, Any]:
        """Return the value of ``msg.usage``; ``Usage(**value)`` reads it back."""
        return {name: getattr(self, name) for name in self.__slots__}  # asdict() is slow


@dataclass(frozen=True, slots=True)
class Reply:
    """One answer of a model.

    Attributes:
        turn: The answer as the next turn of the conversation. A tool call whose arguments are not
            JSON has empty ``args`` there, and its text in ``malformed``.
        malformed: Id of such a tool call to the text of its arguments.
        is_truncated: The model stopped at its limit of tokens.
        reasoning: What the model thought before it answered, if the provider shows it.
        fallback: The name of the fallback model, if that answered.
    """

    text: str
    turn: Turn
    usage: Usage
    malformed: Mapping[str, str] = field(default_factory=dict)
    is_truncated: bool = False
    reasoning: str = ""
    fallback: str = ""


@dataclass(frozen=True, slots=True)
class Budget:
    """The spending limit for all models of a flow in a period (UTC); 0 means no limit."""

    money: float = 0.0
    tokens: int = 0
    period: Period = "day"


@dataclass(frozen=True, slots=True)
class ModelSettings:
    """A model's connection and request settings; the *chat model* help explains them."""

    provider: Provider
    model: str = ""
    url: str = ""
    key: str = field(default="", repr=False)
    temperature: float | None = None
    max_tokens: int = 0
    timeout_s: float = 300.0
    retries: int = 3
    at_once: int = 4
    cache_s: float = 0.0
    input_price: float | None = None
    output_price: float | None = None
    budget: Budget = Budget()
    reasoning_effort: str = ""
    thinking: str = ""
    thinking_tokens: int = 0
    num_ctx: int = 0
    stop: Sequence[str] = ()
    prompt_caching: bool = False
    options: Mapping[str, Any] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    fallback: str = ""
    api_version: str = ""
    region: str = ""
    aws_key_id: str = field(default="", repr=False)
    aws_secret: str = field(default="", repr=False)
    api: Api = ""

    @property
    def uses_machine_credentials(self) -> bool:
        """Whether AWS's SDK has to find credentials in the environment, files or a role."""
        return self.provider == "bedrock" and not (self.key or self.aws_secret)


def default_url(provider: str, region: str) -> str:
    """Return a provider's usual base URL; empty if it has none."""
    if provider == "bedrock" and region:
        return f"https://bedrock-runtime.{region}.amazonaws.com"
    return ADDRESSES.get(provider, "")


class ModelClient(Protocol):
    """One model, with its limit of requests, retries, cache and budget."""

    @property
    def settings(self) -> ModelSettings:
        """The settings of its node, with the provider's defaults."""

    @property
    def at_once(self) -> int:
        """The maximum number of concurrent requests."""

    async def ask(
        self,
        ctx: Context,
        turns: Sequence[Turn],
        *,
        on_text: Callable[[str], None] | None = None,
        tools: Sequence[Tool] = (),
        schema: Mapping[str, Any] | None = None,
        overrides: Mapping[str, Any] | None = None,
        in_bulk: bool = False,
    ) -> Reply:
        """Return the model's next turn.

        Args:
            ctx: Of the node that asks; its metrics count the usage.
            turns: The conversation so far.
            on_text: Takes the text as it comes. Once it has had some, a failure is not retried.
            tools: What the model may ask to have called.
            schema: JSON Schema that the provider is to hold the answer to, if it can.
            overrides: See `read_overrides`. They are never omitted.
            in_bulk: It is one of many requests without ``on_text`` and ``tools``, which may take a
                faster path that skips LangChain's callbacks.

        Raises:
            ModelError: There is no answer, after all retries.
            BudgetError: The flow's budget is used up.
        """

    async def need_tools(self) -> None:
        """Make sure that the model sees the tools that it is given.

        Raises:
            ModelError: It does not (``no-tools``), or cannot be asked.
        """


@runtime_checkable
class ChatModels(Protocol):
    def connect(self, ctx: Context, settings: ModelSettings) -> ModelClient:
        """Return a client that lasts until the node stops; nothing is sent yet.

        Raises:
            FlowError: The settings are incomplete.
        """

    def in_run(self, ctx: Context) -> list[ModelSettings]:
        """Return the settings of the chat models of a node's run."""

    async def names(self, settings: ModelSettings) -> list[str]:
        """Return the names of the provider's models.

        Raises:
            FlowError: It cannot be asked; says why.
        """


def model_client(ctx: Context, node: str) -> ModelClient:
    """Return the client of a *chat model* node, by its id.

    Raises:
        FlowError: There is no such node, or it did not start.
    """
    client: ModelClient = chat_client(ctx, node)
    return client


class _Overrides(BaseModel):
    model_config = ConfigDict(extra="forbid", strict=True)

    temperature: float | None = Field(default=None, ge=0, le=2)
    max_tokens: int | None = Field(default=None, ge=1)
    stop: list[str] | str | None = None
    top_p: float | None = Field(default=None, ge=0, le=1)
    seed: int | None = None
    frequency_penalty: float | None = Field(default=None, ge=-2, le=2)
    presence_penalty: float | None = Field(default=None, ge=-2, le=2)


def read_overrides(value: Any) -> dict[str, Any]:
    """Return the model parameters that a message overrides, with ``stop`` as a list.

    Raises:
        FlowError: One is unknown or invalid.
    """
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise FlowError(f"msg.{OVERRIDES} is {value!r:.80}; expected an object.")
    try:
        overrides = _Overrides.model_validate(value).model_dump(exclude_none=True)
    except ValidationError as error:
        first = error.errors()[0]
        name = f"{first['loc'][0]!s:.100}"
        if first["type"] == "extra_forbidden":
            raise FlowError(f'The parameter "{name}" is not supported. Remove it.') from None
        raise FlowError(f"Invalid {name}: {first['msg']}.") from None
    if stop := overrides.pop("stop", None):
        overrides["stop"] = [stop] if isinstance(stop, str) else stop
    return overrides
