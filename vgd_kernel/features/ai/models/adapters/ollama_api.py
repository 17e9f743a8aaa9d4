"""The adapter for Ollama's native API; its OpenAI API ignores num_ctx and truncates silently."""

import json
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing
from typing import Any

import httpx
from langchain_ollama import ChatOllama

from vgd_kernel.features.ai.chat_models import Turn
from vgd_kernel.features.ai.models import failures
from vgd_kernel.features.ai.models.adapters import openai_api
from vgd_kernel.features.ai.models.connections import Connection, Functions, present
from vgd_kernel.features.ai.models.parameters import Parameters


class _Ollama(ChatOllama):
    """Sends the request itself, because of three limits of Ollama's SDK.

    It cannot send ``truncate``, it drops parts of tool schemas, and it reads a local file if an
    image's data looks like a path.
    """

    http: Any = None

    async def _acreate_chat_stream(
        self, messages: Any, stop: list[str] | None = None, **kwargs: Any
    ) -> AsyncIterator[Any]:
        body = present(**self._chat_params(messages, stop, **kwargs), truncate=False, shift=False)
        async with self.http.stream("POST", "api/chat", json=body) as response:
            if not response.is_success:
                await response.aread()
                raise failures.StatusError(response.status_code, response.text, response)
            pending = ""
            async for text in response.aiter_text():  # aiter_lines also splits at U+0085
                *lines, pending = (pending + text).split("\n")
                for line in filter(str.strip, lines):
                    yield _part(line)
            if pending.strip():
                yield _part(pending)


def _part(line: str) -> Any:
    part = json.loads(line)
    if "error" in part:
        raise failures.StatusError(500, str(part["error"]))
    return part


class Adapter(Connection):
    """Uses langchain-ollama, or OpenAI's API behind a proxy that offers only that."""

    def create(self) -> Any:
        settings = self.settings
        url = settings.url.removesuffix("/v1")
        headers = {"Authorization": f"Bearer {settings.key}"} if settings.key else {}
        http = self.http_client(httpx.AsyncClient, base_url=url, headers=headers)
        self._is_native = bool(settings.num_ctx or settings.thinking or settings.options)
        self._compatible = openai_api.Adapter(settings, self.guard)
        self.resources.push_async_exit(self._compatible.resources)
        return _Ollama(model=settings.model, base_url=url, reasoning=True, http=http)

    def arguments(self, parameters: Parameters) -> dict[str, Any]:
        options = present(
            temperature=parameters.temperature,
            num_predict=parameters.max_tokens,
            num_ctx=self.settings.num_ctx or None,
            stop=parameters.stop,
        )
        options.update(parameters.options)
        effort = parameters.reasoning_effort
        think = False if effort == "none" else effort or parameters.thinking
        return {
            "think": options.pop("think", think),
            "keep_alive": options.pop("keep_alive", None),
            "response_format": parameters.response_format,
            "options": options,
        }

    async def stream(
        self, turns: Sequence[Turn], functions: Functions, parameters: Parameters
    ) -> AsyncGenerator[Any]:
        if not self._is_native:
            response = await self.model.http.get("api/version")
            self._is_native = response.is_success and response.text.startswith('{"version"')
        stream = super().stream if self._is_native else self._compatible.stream
        async with aclosing(stream(turns, functions, parameters)) as chunks:
            async for chunk in chunks:
                yield chunk
