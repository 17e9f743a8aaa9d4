"""Settings of the Assistant (the ``[assistant]`` table), which select its chat model."""

from pydantic import BaseModel, ConfigDict, Field

PAGE_TIMEOUT_S = 90.0
"""How long an open canvas page has to answer; it may have to start a kernel first."""


class AssistantSettings(BaseModel):
    """The chat model that the Assistant uses."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    assistant_provider: str = ""
    """Provider, as in a *chat model* node: `ollama`, `openai`, `anthropic` and others."""
    assistant_model: str = ""
    """Name of the model."""
    assistant_url: str = ""
    """Base URL of the model's server; defaults to the provider's."""
    # not a SecretStr: the server withholds those from kernels, where the Assistant runs
    assistant_key: str | None = Field(default=None, repr=False)
    """Your API key for the provider. Code in your kernels can read it."""


TABLES = {"assistant": AssistantSettings}
