"""Methods of live runs and deployments for recent calls and the dead-letter queue."""

from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.base_run import BaseRun

DeadLetterRef = str | Mapping[str, Any]
"""A row of ``dead_letters()``, or its id."""


class DeadLetters(BaseRun):
    """Methods of `LiveRun` and `Deployment` for outgoing calls and the dead-letter queue."""

    def recent_calls(self, *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the recent calls made by *call*, MCP and A2A nodes, oldest first.

        Each has its ``node``, ``address``, ``traceId``, ``ms`` and ``attempts``. A failed call also
        has a ``code``.
        """
        return list(self._inquire("calls.recent", most=limit))

    def dead_letters(self, *, limit: int = 1000) -> list[dict[str, Any]]:
        """Return the most recent messages whose calls to tools or agents failed, oldest first.

        Each has an ``id``, its ``node``, ``time``, ``error`` and ``code``, the ``call`` with its
        attempts, and the beginning of its ``payload``. A deployment's other failed messages are in
        ``healing.set_aside()``.
        """
        return list(self._inquire("calls.letters", most=limit))

    def send_again(self, letters: DeadLetterRef | Iterable[DeadLetterRef] | None = None) -> int:
        """Resend the given dead letters, or all of them, and return the number sent.

        This does not wait for the calls to finish. A message that fails again becomes a new dead
        letter.

        Raises:
            FlowError: A dead letter was not found. The others are still sent.
        """
        return self._decide("calls.again", letters)

    def drop_letters(self, letters: DeadLetterRef | Iterable[DeadLetterRef] | None = None) -> int:
        """Delete the given dead letters, or all of them, and return the number deleted.

        Raises:
            FlowError: A dead letter was not found. The others are still deleted.
        """
        return self._decide("calls.drop", letters)

    def _decide(
        self, question: str, letters: DeadLetterRef | Iterable[DeadLetterRef] | None
    ) -> int:
        named = [letters] if isinstance(letters, (str, Mapping)) else letters
        ids = None
        if named is not None:
            ids = [str(each.get("id") if isinstance(each, Mapping) else each) for each in named]
        handled = self._inquire(question, ids=ids)
        if missing := sorted(set(ids or ()) - set(handled)):
            raise FlowError(
                f"Dead letter {', '.join(missing):.200} was not found. It may already have been "
                "resent or deleted; list the dead letters again."
            )
        return len(handled)
