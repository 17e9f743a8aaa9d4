"""The model adapter for OpenRouter."""

from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing
from types import SimpleNamespace
from typing import Any

import httpx
from langchain_openrouter import ChatOpenRouter
from openrouter import OpenRouter
from openrouter.components import ChatRequest

from vgd_kernel.features.ai.chat_models import Turn
from vgd_kernel.features.ai.models import failures
from vgd_kernel.features.ai.models.connections import Connection, Functions, present
from vgd_kernel.features.ai.models.extra_fields import DELTAS, EXTRAS
from vgd_kernel.features.ai.models.parameters import Parameters
from vgd_kernel.model.errors import FlowError


class Adapter(Connection):
    def create(self) -> Any:
        settings = self.settings
        if unknown := settings.options.keys() - ChatRequest.model_fields.keys():
            raise FlowError(
                f'OpenRouter has no option "{min(unknown)}". Correct it in the chat model.'
            )
        http = self.http_client(httpx.AsyncClient)
        sdk = OpenRouter(
            settings.key, server_url=settings.url, async_client=http, retry_config=None
        )

        async def send(**request: Any) -> AsyncIterator[Any]:
            return self._checked(await sdk.chat.send_async(**request))

        sdk.chat  # noqa: B018 - imports its modules here, outside the event loop
        client = SimpleNamespace(chat=SimpleNamespace(send_async=send))
        return ChatOpenRouter(model=settings.model, api_key=settings.key, client=client)

    async def _checked(self, chunks: Any) -> AsyncIterator[Any]:
        """Yield the SDK's chunks, and raise the errors and refusals that LangChain skips."""
        refusal = ""
        async with chunks:
            async for chunk in chunks:
                if chunk.error:
                    raise failures.StatusError(chunk.error.code, chunk.error.message)
                refusal += "".join(choice.delta.refusal or "" for choice in chunk.choices)
                yield chunk
        if refusal:
            raise failures.declined(refusal)

    async def stream(
        self, turns: Sequence[Turn], functions: Functions, parameters: Parameters
    ) -> AsyncGenerator[Any]:
        """Keep ``reasoning_details`` from LangChain's merge, which corrupts their ``format``."""
        for turn in turns:
            fields = turn.get("additional_kwargs", {})
            fields.update(fields.pop(EXTRAS, {}))
        async with aclosing(super().stream(turns, functions, parameters)) as chunks:
            async for chunk in chunks:
                if details := chunk.additional_kwargs.pop("reasoning_details", None):
                    chunk.additional_kwargs[DELTAS] = [{"reasoning_details": details}]
                yield chunk

    def arguments(self, parameters: Parameters) -> dict[str, Any]:
        arguments = present(
            **parameters.common(),
            max_tokens=parameters.max_tokens,
            cache_control=parameters.cache_control,
        )
        default = {None: None, True: "medium", False: "none"}[parameters.thinking]
        if effort := arguments.pop("reasoning_effort", default):
            arguments["reasoning"] = {"effort": effort}
        return {**arguments, **parameters.options}
