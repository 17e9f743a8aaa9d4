"""The base class of live runs and deployments: lists and answers questions that wait for a user.

Features add methods to both in ``notebook/run_methods.py``.
"""

import time
from collections.abc import Mapping
from typing import Any

from vgd_kernel.cli.progress import Progress
from vgd_kernel.toolkit.units.times import Duration, to_seconds

_POLL_S = 0.05


class BaseRun:
    """A running flow, in this process or on a cluster."""

    def _inquire(self, question: str, **args: Any) -> Any:
        """Send a canvas request to the run and return the response."""
        raise NotImplementedError

    def questions(self, *, count: int = 0, timeout_s: Duration = 10.0) -> list[dict[str, Any]]:
        """Return the questions that are waiting for an answer, oldest first.

        Each has an ``id``, the ``node`` that asks, its ``text``, ``choices`` (empty if any answer
        is accepted), ``details`` and the ``thread`` of a graph that waits for it.

        Args:
            count: Wait until there are this many questions, or until the timeout expires.
            timeout_s: The timeout in seconds.
        """
        timeout_s = to_seconds(timeout_s)
        deadline = time.monotonic() + timeout_s
        with Progress("waiting", unit="questions") as show:
            while True:
                questions: list[dict[str, Any]] = self._inquire("person.questions")
                if len(questions) >= count or time.monotonic() >= deadline:
                    return questions
                show(len(questions), of=count)
                time.sleep(_POLL_S)

    def answer(self, question: str | Mapping[str, Any], answer: Any) -> None:
        """Answer a question so that the flow can continue.

        Args:
            question: An item from `questions`, or its ID.
            answer: One of the question's choices (True and False mean yes and no), or any JSON
                value if it has no choices.

        Raises:
            VgdError: The question is not open, or the answer is invalid.
        """
        id = question if isinstance(question, str) else question.get("id")
        self._inquire("person.answer", id=id, answer=answer)
