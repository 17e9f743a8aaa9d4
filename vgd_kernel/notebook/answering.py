"""The open questions and the threads of a flow, in a live run and in a deployment alike."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any

from vgd_kernel.cli.progress import Progress
from vgd_kernel.features.agents.notebook.dead_letters import DeadLetters

_LOOK_EVERY_S = 0.05


class Answering(DeadLetters):
    """The part of a `LiveRun` and of a `Deployment` that answers questions and steers threads."""

    def questions(self, *, count: int = 0, timeout_s: float = 10.0) -> list[dict[str, Any]]:
        """Return the questions that wait for a person, oldest first.

        Each has an ``id``, the ``node`` that asks, its ``text``, ``choices`` (none: any answer),
        ``details`` and the ``thread`` of a graph that waits for it.

        Args:
            count: Wait until there are so many, or until the time is over.
            timeout_s: Longest wait, in seconds.
        """
        deadline = time.monotonic() + timeout_s
        with Progress("waiting", unit="questions") as show:
            while True:
                questions: list[dict[str, Any]] = self._inquire("person.questions")
                if len(questions) >= count or time.monotonic() >= deadline:
                    return questions
                show(len(questions), of=count)
                time.sleep(_LOOK_EVERY_S)

    def answer(self, question: str | Mapping[str, Any], answer: Any) -> None:
        """Answer a question; the flow goes on.

        Args:
            question: One of `questions`, or its id.
            answer: One of its choices (True and False are yes and no), or any JSON value when it
                has none.

        Raises:
            VgdError: The question is not open, or does not take this answer.
        """
        id = question if isinstance(question, str) else question.get("id")
        self._inquire("person.answer", id=id, answer=answer)

    def threads(self, node: str = "", *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the threads of *langgraph* nodes: those that are not done, then the newest.

        Each has its name as ``thread``, the ``node`` of its graph, a ``status`` (``running``,
        ``waiting``, ``failed``, ``done``), and an ``error`` with its ``failed_node``.

        Args:
            node: Only those of this graph, by id or name. The other methods need it only when
                several graphs have a thread of one name.
            limit: Most threads of each graph.
        """
        threads: list[dict[str, Any]] = self._inquire("graph.threads", node=node, limit=limit)
        return threads

    def history(self, thread: str, node: str = "", *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the newest checkpoints of a thread, oldest first.

        Each has its id as ``checkpoint``, a ``step`` number, the nodes that come ``next``, and
        ``is_current``, which is false for those that `go_on` has left behind.
        """
        rows: list[dict[str, Any]] = self._inquire(
            "graph.history", thread=thread, node=node, limit=limit
        )
        return rows

    def thread_state(self, thread: str, checkpoint: str = "", node: str = "") -> Any:
        """Return the state of a thread as JSON data, at a checkpoint or at its newest one."""
        return self._inquire("graph.state", thread=thread, checkpoint=checkpoint, node=node)

    def retry(self, thread: str, node: str = "") -> None:
        """Run a failed thread again, from the step that failed."""
        self._inquire("graph.retry", thread=thread, node=node)

    def go_on(self, thread: str, checkpoint: str | Mapping[str, Any], node: str = "") -> None:
        """Run a thread on from a checkpoint of its `history`, given as that row or by its id."""
        id = checkpoint if isinstance(checkpoint, str) else checkpoint.get("checkpoint")
        self._inquire("graph.go_on", thread=thread, checkpoint=id, node=node)

    def forget(self, thread: str, node: str = "") -> None:
        """Delete a thread that is not running, with its checkpoints and questions."""
        self._inquire("graph.forget", thread=thread, node=node)


__all__ = ("Answering",)
