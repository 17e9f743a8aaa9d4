"""The SQL functions that call models: ``embed``, ``similar`` and ``complete``.

In this process they call the model directly. A sandboxed process cannot call back, so there they
record the missing request and return a placeholder. The transaction is then rolled back and rerun
with the responses.
"""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from vgd_kernel.features.sql.model import Purpose, SqlError

Fetch = Callable[[Purpose, Sequence[str]], list[Any]]

MAX_CACHED = 20_000
"""Most vectors cached between transactions: 30 MB with the default model."""

PENDING = "\ue000pending\ue000"
"""Placeholder for a prompt's response; strings that contain it are not sent to a model."""


class ModelFunctions:
    """The functions of one connection. Each takes a column of values, and NULL gives NULL.

    Attributes:
        missing: The requests that could not be made, in order.
        failure: The last exception from a function; DuckDB passes on only its message.
    """

    def __init__(self, fetch: Fetch | None) -> None:
        """``fetch`` calls the models; it is None in a sandbox."""
        self._fetch = fetch
        self._vectors: dict[tuple[Purpose, str], Any] = {}
        self._replies: dict[tuple[Purpose, str], Any] = {}
        self.missing: dict[tuple[Purpose, str], None] = {}
        self.failure: Exception | None = None

    def begin(self, answers: Sequence[Sequence[Any]]) -> None:
        """Begin a transaction, or retry one with (purpose, text, answer) for `missing`."""
        self.missing, self.failure = {}, None
        if not answers:
            self._replies.clear()
            if len(self._vectors) > MAX_CACHED:
                self._vectors.clear()
        for purpose, text, answer in answers:
            self._known(purpose)[purpose, text] = answer

    def embed(self, texts: Sequence[Any]) -> list[Any]:
        """Return the bytes of a float32 vector for each text."""
        return self._answers("passage", texts)

    def complete(self, prompts: Sequence[Any]) -> list[Any]:
        return self._answers("prompt", prompts)

    def similar(self, values: Sequence[Any], texts: Sequence[Any]) -> list[float | None]:
        """Return the cosine similarity of each value, a text or a vector, to its text."""
        embedded = self.embed([None if _is_vector(value) else value for value in values])
        questions = self._answers("question", texts)
        return [
            _cosine(value if _is_vector(value) else vector, question)
            for value, vector, question in zip(values, embedded, questions, strict=True)
        ]

    def _known(self, purpose: Purpose) -> dict[tuple[Purpose, str], Any]:
        return self._replies if purpose == "prompt" else self._vectors

    def _answers(self, purpose: Purpose, values: Sequence[Any]) -> list[Any]:
        known = self._known(purpose)
        keys = [None if value is None else (purpose, str(value)) for value in values]
        new = [key for key in dict.fromkeys(keys) if key and key not in known]
        if new and self._fetch is not None:
            known.update(zip(new, self._fetch(purpose, [text for _, text in new]), strict=True))
        elif new:
            self.missing.update(dict.fromkeys(key for key in new if PENDING not in key[1]))
        placeholder = PENDING if purpose == "prompt" else next(iter(known.values()), None)
        return [key and known.get(key, placeholder) for key in keys]


def _is_vector(value: Any) -> bool:
    return isinstance(value, (bytes, list))


def _cosine(value: bytes | list[float] | None, question: bytes | None) -> float | None:
    if value is None or question is None:
        return None
    data = value if isinstance(value, bytes) else np.asarray(value, np.float32).tobytes()
    if len(data) != len(question):
        raise SqlError(
            f"similar() got a vector with {len(data) / 4:g} dimensions, but the embedding model "
            f"produces {len(question) // 4}. Choose the model that was used to fill the column."
        )
    first, second = np.frombuffer(data, np.float32), np.frombuffer(question, np.float32)
    lengths = float(np.linalg.norm(first) * np.linalg.norm(second))
    return float(first @ second) / lengths if lengths else None
