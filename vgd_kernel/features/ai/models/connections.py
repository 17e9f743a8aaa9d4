"""The base class of provider adapters, which wraps a LangChain chat model."""

from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import AsyncExitStack, aclosing
from typing import Any

from vgd_kernel.engine.reporting.tracer import current_trace
from vgd_kernel.features.ai.chat_models import ModelSettings, Turn
from vgd_kernel.features.ai.models.failures import ignores_tools
from vgd_kernel.features.ai.models.parameters import Parameters
from vgd_kernel.features.ai.models.providers import CONNECT_S
from vgd_kernel.features.ai.models.tool_usage import OWN_CALL
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.security.guard import Guard

Functions = Sequence[Mapping[str, Any]]


class Connection:
    """A LangChain model, and the translation of parameters for it.

    This class serves any installed provider; those in `adapters` serve the named ones. Retries and
    timeouts are the client's, so they switch off those of the SDKs.
    """

    def __init__(self, settings: ModelSettings, guard: Guard) -> None:
        """Create the model. That imports for seconds, so call it in a thread."""
        self.settings = settings
        self.guard = guard
        self.resources = AsyncExitStack()
        self.model = self.create()

    def create(self) -> Any:
        from langchain.chat_models import init_chat_model

        settings = self.settings
        arguments = present(
            temperature=settings.temperature,
            base_url=settings.url or None,
            api_key=settings.key or None,
            max_tokens=settings.max_tokens or None,
            default_headers=dict(settings.headers) or None,
        )
        try:
            model = init_chat_model(settings.model, **{**arguments, **settings.options})
        except (ImportError, ValueError) as error:
            raise FlowError(
                f'Cannot load the model "{settings.model}"; expected PROVIDER:MODEL for an '
                "installed LangChain provider. LangChain reported: "
                f"{' '.join(str(error).split())[:400]}"
            ) from None
        if settings.headers and "default_headers" not in type(model).model_fields:
            raise FlowError(f"{type(model).__name__} does not accept headers. Remove them.")
        return model

    def arguments(self, parameters: Parameters) -> dict[str, Any]:
        return present(stop=parameters.stop)

    async def stream(
        self, turns: Sequence[Turn], functions: Functions, parameters: Parameters
    ) -> AsyncGenerator[Any]:
        config = {"metadata": {OWN_CALL: True}}
        chunks = self.with_tools(functions).astream(turns, config, **self.arguments(parameters))
        async with aclosing(chunks):
            async for chunk in chunks:
                yield chunk

    def stream_in_bulk(self, turns: Sequence[Turn], parameters: Parameters) -> AsyncGenerator[Any]:
        """Like `stream`, for one of many requests whose text nobody reads until it is complete.

        An adapter may save time by requesting the whole answer as one chunk.
        """
        return self.stream(turns, (), parameters)

    def with_tools(self, functions: Functions) -> Any:
        tools = [{"type": "function", "function": function} for function in functions]
        try:
            return self.model.bind_tools(tools) if tools else self.model
        except NotImplementedError:
            raise ignores_tools(self.settings) from None

    def http_client(self, client_class: Any, **arguments: Any) -> Any:
        """Return an httpx client that obeys the sandbox and closes with the connection."""

        async def prepare(request: Any) -> None:
            self.guard.check_request(request)
            request.headers.update(self.settings.headers)
            if (trace := current_trace()) is not None:
                request.headers.update(trace.headers())

        # on a redirect to another host, httpx removes only the Authorization header
        has_secret_header = self.settings.headers or self.settings.provider in ("azure", "gemini")
        client = client_class(
            timeout=(CONNECT_S, None, None, None),
            event_hooks={"request": [prepare]},
            follow_redirects=not (self.guard.is_active or has_secret_header),
            **arguments,
        )
        self.resources.push_async_callback(client.aclose)
        return client


def present(**values: Any) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value is not None}
