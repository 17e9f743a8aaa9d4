"""Validates and completes model settings for each provider: URL, key and supported options."""

import re
from dataclasses import replace
from urllib.parse import urlsplit

from vgd_kernel.features.ai.chat_models import SUPPORTED_BY, ModelSettings, default_url
from vgd_kernel.features.ai.flow_checks import NEED_KEY
from vgd_kernel.model.errors import FlowError

CONNECT_S = 10.0
"""Longest time to open a connection; only the answer may be slow."""

NO_KEY = "none"
"""Sent where no key is set. Without it the SDK would send ``OPENAI_API_KEY`` to any address."""


def is_compatible(settings: ModelSettings) -> bool:
    """Return whether the provider is an OpenAI-compatible server, usually a local one."""
    return settings.provider in ("compatible", "ollama", "lmstudio", "vllm", "llamacpp")


def completed(settings: ModelSettings) -> ModelSettings:
    """Return the settings with the base URL that the SDK needs.

    Raises:
        FlowError: The address or the key is missing or malformed.
    """
    url = settings.url.strip().rstrip("/") or default_url(settings.provider, settings.region)
    key = settings.key.strip()
    if not key.isascii() or not key.isprintable():
        raise FlowError(
            "The API key contains invalid characters. Enter it again as ASCII on a single line."
        )
    if not key and settings.provider in NEED_KEY:
        raise FlowError(
            f"No API key is set for {settings.provider}. Enter it in the chat model's form, where "
            "it is stored as a secret."
        )
    _check_options(settings)
    if url or settings.provider != "other":
        url = _base_url(url, settings)
    return replace(settings, url=url, key=key, model=settings.model.strip())


def _check_options(settings: ModelSettings) -> None:
    for name, providers in SUPPORTED_BY.items():
        if getattr(settings, name) and settings.provider not in providers:
            raise FlowError(
                f"The provider {settings.provider} does not support {name}. Clear it in the chat "
                f"model, or choose one of: {', '.join(providers)}."
            )
    if settings.thinking_tokens and settings.thinking != "on":
        raise FlowError("A thinking budget requires thinking. Turn it on, or set the budget to 0.")
    has_budget = settings.thinking == "off" or settings.thinking_tokens
    if (
        has_budget
        and settings.reasoning_effort
        and settings.provider in ("gemini", "ollama", "openrouter")
    ):
        raise FlowError(
            "The reasoning effort would override the thinking settings. Clear one of them."
        )
    if settings.provider == "bedrock":
        if not re.fullmatch(r"[a-z]+(-[a-z]+)+-\d+", settings.region):
            raise FlowError("Enter an AWS region, such as us-east-1, in the chat model.")
        if bool(settings.aws_key_id) != bool(settings.aws_secret):
            raise FlowError("Enter both the AWS access key ID and its secret in the chat model.")


def _base_url(url: str, settings: ModelSettings) -> str:
    try:
        parts = urlsplit(url)
        is_valid = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid:
        seen = "The URL is not a valid HTTP URL" if url else "No URL is set"
        is_azure = settings.provider == "azure"
        example = "https://NAME.openai.azure.com" if is_azure else "http://localhost:8080/v1"
        raise FlowError(f"{seen}. Enter a URL such as {example} in the chat model.")
    if parts.username or parts.query:
        raise FlowError(
            "The URL contains a username or a query string. Enter only the base URL, and put the "
            "key in the API key field."
        )
    if settings.provider == "anthropic":
        return url.removesuffix("/messages").removesuffix("/v1")
    if settings.provider == "azure":
        path = re.sub(r"(/openai(/v1.*|/deployments/.*)?|/v1)$", "", parts.path)
        return parts._replace(path=path).geturl()
    if settings.provider == "gemini":
        return re.sub(r"/v1(beta)?(/openai)?$", "", url)
    if settings.provider in ("bedrock", "other"):
        return url
    return url.removesuffix("/chat/completions") if parts.path else f"{url}/v1"
