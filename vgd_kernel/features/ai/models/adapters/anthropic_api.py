"""The model adapter for Anthropic's Messages API."""

from __future__ import annotations

from typing import Any

import anthropic
from langchain_anthropic import ChatAnthropic

from vgd_kernel.features.ai.models.connections import Connection, present
from vgd_kernel.features.ai.models.parameters import Parameters


class Adapter(Connection):
    """Uses langchain-anthropic."""

    def create(self) -> Any:
        return ChatAnthropic(
            model=self.settings.model,
            base_url=self.settings.url,
            api_key=self.settings.key,
            http_async_client=self.http_client(anthropic.DefaultAsyncHttpxClient),
            max_retries=0,
        )

    def arguments(self, parameters: Parameters) -> dict[str, Any]:
        return present(
            **parameters.common(),
            max_tokens=parameters.max_tokens,
            thinking=parameters.claude_thinking(),
            cache_control=parameters.cache_control,
            extra_body=dict(parameters.options) or None,
        )
