"""The model adapter for Google's Gemini API."""

from typing import Any

import httpx
from google.genai import Client
from google.genai.types import FunctionDeclaration, HttpOptions, Tool
from langchain_google_genai import ChatGoogleGenerativeAI

from vgd_kernel.features.ai.models.connections import Connection, Functions, present
from vgd_kernel.features.ai.models.parameters import Parameters

_TOP_LEVEL = ("generationconfig", "safetysettings", "cachedcontent", "toolconfig", "servicetier")
"""Options that are not part of ``generationConfig``."""


class Adapter(Connection):
    def create(self) -> Any:
        settings = self.settings
        model = ChatGoogleGenerativeAI(
            model=settings.model,
            api_key=settings.key,
            base_url=settings.url,
            vertexai=False,
            use_interactions_api=False,
            temperature=None,
            max_retries=1,  # it counts attempts
        )
        http = HttpOptions(
            base_url=settings.url,
            api_version="v1beta",
            httpx_async_client=self.http_client(httpx.AsyncClient),
        )
        model.client = Client(api_key=settings.key, vertexai=False, http_options=http)
        self.resources.push_async_callback(model.aclose)
        return model

    def with_tools(self, functions: Functions) -> Any:
        """Send JSON Schemas unchanged: LangChain's conversion drops or rejects parts of them."""
        declarations = [
            FunctionDeclaration(
                name=function["name"],
                description=function["description"],
                parameters_json_schema={
                    key: value for key, value in function["parameters"].items() if key != "$schema"
                },
            )
            for function in functions
        ]
        tools = [Tool(function_declarations=declarations)]
        return self.model.bind(tools=tools) if functions else self.model

    def arguments(self, parameters: Parameters) -> dict[str, Any]:
        options = dict(parameters.options)
        names = [name for name in options if name.replace("_", "").lower() in _TOP_LEVEL]
        body = {name: options.pop(name) for name in names}
        if options:
            body["generationConfig"] = {**body.get("generationConfig", {}), **options}
        budget = None
        if parameters.thinking is not None and not parameters.reasoning_effort:
            budget = (parameters.thinking_tokens or -1) if parameters.thinking else 0  # -1: dynamic
        return present(
            **parameters.common(),
            max_output_tokens=parameters.max_tokens,
            thinking_budget=budget,
            include_thoughts=parameters.thinking or None,
            automatic_function_calling={"disable": True},
            http_options={"extra_body": body} if body else None,
        )
