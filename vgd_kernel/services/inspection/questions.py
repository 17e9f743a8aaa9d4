"""Questions: the request and response protocol between a canvas and a run.

A request is ``{"kind": "ask", "id": TEXT, "question": NAME, "args": {...}}``. The response is
``{"kind": "answer", "id": TEXT, "value": JSON}``, with ``"error": {"reason", "message"}`` instead
of the value on failure. Each subject provides a table of questions named ``subject.verb``.
"""

import importlib
import inspect
import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from vgd_kernel.feature import Feature, feature_of, features, part_names
from vgd_kernel.model.errors import FlowError, FlowInvalidError, NodeConfigError, VgdError

logger = logging.getLogger(__name__)

Ask = Callable[..., Any]
"""Takes the arguments of a question by name; returns JSON data, or an awaitable of it."""


class ReadOnly(partial[Any]):
    """Marks a question as read-only, so that users with view access may ask it."""


class Questions:
    def __init__(
        self, *tables: Mapping[str, Ask], further: Callable[[], Questions] | None = None
    ) -> None:
        """Merge tables; ``further`` returns a fallback for unknown names, or raises `VgdError`."""
        self._table: dict[str, Ask] = {}
        self._further = further
        self._unloaded: dict[str, object] = {}
        for table in tables:
            self.add(table)

    def add(self, table: Mapping[str, Ask]) -> None:
        """Add questions, replacing any with the same name."""
        self._table.update(table)

    def add_features(self, part: str, owner: object) -> None:
        """Let features add their questions with ``attach(owner)`` in one of their parts.

        A feature that declares its `Feature.questions` is imported when the first one is asked.
        """
        self._unloaded.update(dict.fromkeys(part_names(part), owner))
        self.load_features(lambda feature: not feature.questions)

    def load_features(self, is_needed: Callable[[Feature], bool]) -> None:
        for module, owner in list(self._unloaded.items()):
            if is_needed(features()[feature_of(module)]):
                importlib.import_module(module).attach(owner)
                del self._unloaded[module]

    def read_only(self) -> frozenset[str]:
        self.load_features(lambda _: True)
        return frozenset(name for name, ask in self._table.items() if isinstance(ask, ReadOnly))

    async def answer(self, question: str, args: Mapping[str, Any]) -> Any:
        """Return the answer, as JSON data.

        Raises:
            FlowError: There is no such question, or it takes other arguments.
            VgdError: What the question raises.
        """
        if question not in self._table:
            self.load_features(lambda feature: question.startswith(feature.questions))
        ask = self._table.get(question)
        if ask is None and self._further is not None:
            return await self._further().answer(question, args)
        if ask is None:
            self.load_features(lambda _: True)  # to list their questions too
            raise FlowError(
                f"Unknown request {question!r}. Supported requests: "
                f"{', '.join(sorted(self._table))}."
            )
        try:
            inspect.signature(ask).bind(**args)
        except TypeError as error:
            raise FlowError(
                f"Invalid request {question!r}: {error}. Its signature is {inspect.signature(ask)}."
            ) from None
        answer = ask(**args)
        return await answer if inspect.isawaitable(answer) else answer

    async def frame(self, frame: Mapping[str, Any]) -> dict[str, Any]:
        """Return the response frame for a request frame; errors become responses too."""
        answer = {"kind": "answer", "id": frame.get("id")}
        try:
            question, args = str(frame.get("question", "")), frame.get("args")
            value = await self.answer(question, args if isinstance(args, dict) else {})
            return {**answer, "value": value}
        except Exception as error:
            if not isinstance(error, VgdError):
                logger.warning("Request %s failed", frame.get("question"), exc_info=True)
            return {**answer, "error": describe(error)}


def describe(error: Exception) -> dict[str, Any]:
    """Return an error as JSON: ``reason`` (its class), ``message`` and perhaps ``problems``."""
    description: dict[str, Any] = {
        "reason": type(error).__name__,
        "message": str(error) or type(error).__name__,
    }
    if isinstance(error, (FlowInvalidError, NodeConfigError)):
        description["problems"] = [problem.to_json() for problem in error.problems]
    return description
