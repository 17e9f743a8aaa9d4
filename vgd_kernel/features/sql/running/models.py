"""Calls the embedding and chat models for SQL functions."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import cached_property
from typing import Any

from vgd_kernel.features.sql.model import Purpose
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.llm.models import Embedder, Embedders, EmbeddingChoice
from vgd_kernel.toolkit.python.libraries import import_failure

MODEL_BATCH = 32
"""Strings per model batch. Cancellation is possible between batches."""


class SqlModels:
    """The models behind ``embed``, ``similar`` and ``complete``. The embedder loads lazily."""

    def __init__(
        self,
        service: FindService,
        choice: EmbeddingChoice | None,
        complete: Callable[[str], Awaitable[str]],
    ) -> None:
        """``choice`` is None if the embedding model's node is missing."""
        self._service, self._choice, self._complete = service, choice, complete

    async def ask(self, purpose: Purpose, texts: Sequence[str]) -> list[Any]:
        answers: list[Any] = []
        for start in range(0, len(texts), MODEL_BATCH):
            some = texts[start : start + MODEL_BATCH]
            if purpose != "prompt":
                answers += await asyncio.to_thread(self._embed, purpose, some)
                continue
            for answer in await asyncio.gather(*map(self._complete, some), return_exceptions=True):
                if isinstance(answer, BaseException):
                    raise answer
                answers.append(answer)
        return answers

    @cached_property
    def _embedder(self) -> Embedder:
        if self._choice is None:
            raise FlowError("The embedding model is not running. Fix it in the form.")
        embedders: Embedders = self._service(Embedders)
        try:
            return embedders.embedder(self._choice)
        except ImportError as error:
            raise FlowError(import_failure(error, "vectors")) from None

    def _embed(self, purpose: Purpose, texts: Sequence[str]) -> list[bytes]:
        embedder = self._embedder
        vectors = (
            embedder.passages(texts) if purpose == "passage" else map(embedder.question, texts)
        )
        return [vector.tobytes() for vector in vectors]
