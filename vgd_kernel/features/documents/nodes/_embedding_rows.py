"""`EmbeddingRows`: computes the vectors of a table's rows, in batches."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

from vgd_kernel.features.ai.chat_models import Usage
from vgd_kernel.features.ai.rows.model import Answer, RowPrompt
from vgd_kernel.features.documents.model import documents_of
from vgd_kernel.features.documents.nodes._library import BATCH, Library


class EmbeddingRows:
    """Implements `vgd_kernel.features.ai.rows.model.RowModel`."""

    at_once = 1
    batch_size = BATCH

    def __init__(self, library: Library) -> None:
        self._library = library
        self.name = library.choice.model

    async def identity(self) -> Mapping[str, Any]:
        settings = asdict(self._library.choice)
        del settings["api_key"]
        return settings | {"fingerprint": await self._library.model()}

    async def ask(self, prompts: Sequence[RowPrompt]) -> list[Answer]:
        documents = documents_of([prompt.text for prompt in prompts])
        await self._library.embed(documents, as_lists=True)
        usage = Usage(cost=0.0 if self._library.choice.kind == "local" else None)
        return [Answer([document["vector"]], usage) for document in documents]

    def priced(self, usage: Usage) -> Usage:
        return usage
