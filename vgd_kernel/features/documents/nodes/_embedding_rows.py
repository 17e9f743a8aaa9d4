"""`EmbeddingRows`: computes the vectors of a table's rows, in batches."""

import asyncio
import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from typing import Any

from vgd_kernel.features.ai.chat_models import ChatModels, ModelSettings, Usage
from vgd_kernel.features.ai.models.spending import (
    CHARACTERS_PER_TOKEN,
    PER_TOKENS,
    check_budgets,
    cost_of,
    need_price,
    record_usage,
)
from vgd_kernel.features.ai.rows.model import Answer, RowPrompt
from vgd_kernel.features.documents.model import EmbeddingChoice, documents_of
from vgd_kernel.features.documents.nodes._library import BATCH, Library
from vgd_kernel.model import Context


class EmbeddingRows:
    """Implements `vgd_kernel.features.ai.rows.model.RowModel`."""

    at_once = 1
    batch_size = BATCH

    def __init__(self, ctx: Context, library: Library) -> None:
        self._ctx, self._library = ctx, library
        self._billing = _billing(library.choice)
        self.name = library.choice.model

    async def identity(self) -> Mapping[str, Any]:
        settings = asdict(self._library.choice)
        del settings["api_key"], settings["input_price"]
        return settings | {"fingerprint": await self._library.model()}

    async def ask(self, prompts: Sequence[RowPrompt]) -> list[Answer]:
        texts = [prompt.text for prompt in prompts]
        if self._library.choice.kind == "local":
            return [Answer([vector]) for vector in await self._vectors(texts)]
        models = self._ctx.service(ChatModels).in_run(self._ctx)  # type: ignore[type-abstract]  # protocol
        budgets = [model.budget for model in models]
        usages = await asyncio.to_thread(self._estimates, texts)  # it may load the price list
        need_price(self._billing, budgets, "Enter it in the embedding model (0 if it is free).")
        check_budgets(self._ctx, budgets)
        vectors = await self._vectors(texts)
        record_usage(self._ctx, sum(usages, Usage()))
        return [Answer([vector], usage) for vector, usage in zip(vectors, usages, strict=True)]

    def priced(self, usage: Usage) -> Usage:
        price = self._billing.input_price
        if price is None:
            return usage
        return replace(usage, cost=usage.input_tokens * price / PER_TOKENS)

    async def _vectors(self, texts: list[str]) -> list[Any]:
        documents = documents_of(texts)
        await self._library.embed(documents, as_lists=True)
        return [document["vector"] for document in documents]

    def _estimates(self, texts: Sequence[str]) -> list[Usage]:
        """Return the usage of each text in one request. LangChain's embeddings report none."""
        price = cost_of(self._billing, {"input_tokens": PER_TOKENS, "output_tokens": 0})
        usages = []
        for text in texts:
            length = len(self._library.choice.passage_prefix + text)
            tokens = math.ceil(length / CHARACTERS_PER_TOKEN)
            cost = None if price is None else tokens * price / PER_TOKENS
            usages.append(Usage(tokens, cost=cost, is_estimate=True))
        usages[0] = replace(usages[0], requests=1)
        return usages


def _billing(choice: EmbeddingChoice) -> ModelSettings:
    """Return the settings of a chat model that is priced by the same rules."""
    settings = ModelSettings(
        "other", choice.model, choice.base_url, choice.api_key, input_price=choice.input_price
    )
    provider, _, model = choice.model.partition(":")
    if provider == "ollama":
        return replace(settings, provider="ollama", model=model)
    if provider == "openai" and choice.base_url:
        return replace(settings, provider="compatible", model=model)
    return settings
