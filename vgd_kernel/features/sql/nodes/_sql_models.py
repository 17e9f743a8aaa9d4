"""The models behind the SQL functions ``embed``, ``similar`` and ``complete``."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import cached_property
from typing import Any

from vgd_kernel.features.documents.model import Embedder, EmbeddingChoice, Vectors
from vgd_kernel.features.sql.model import Purpose
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.node import FindService

TEXTS_AT_ONCE = 32
"""Embedded between two chances to cancel."""


class SqlModels:
    """Answers what SQL asks; the embedding model is loaded when it is first needed."""

    def __init__(
        self,
        service: FindService,
        choice: EmbeddingChoice | None,
        complete: Callable[[str], Awaitable[str]],
    ) -> None:
        """Take the embedding model, None when its node is missing, and what answers a prompt."""
        self._service, self._choice, self._complete = service, choice, complete

    async def ask(self, purpose: Purpose, texts: Sequence[str]) -> list[Any]:
        """See `vgd_kernel.features.sql.model.AskModel`."""
        answers: list[Any] = []
        for start in range(0, len(texts), TEXTS_AT_ONCE):
            some = texts[start : start + TEXTS_AT_ONCE]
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
            raise FlowError("the embedding model is not running; fix it in the form.")
        vectors: Vectors = self._service(Vectors)
        try:
            return vectors.embedder(self._choice)
        except ImportError as error:
            raise FlowError(
                f'this Python has no {error.name}; pip install "visualgriddev[vectors]" brings it.'
            ) from None

    def _embed(self, purpose: Purpose, texts: Sequence[str]) -> list[bytes]:
        embedder = self._embedder
        vectors = (
            embedder.passages(texts) if purpose == "passage" else map(embedder.question, texts)
        )
        return [vector.tobytes() for vector in vectors]


__all__ = ("SqlModels",)
