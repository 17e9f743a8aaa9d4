"""Gives an answer only to the ``interrupt()`` call that asks the question that was answered.

LangGraph replays a task with its answers, and hands them out in the order of the calls. That order
changes if the calls are parallel, and the questions change if the code before them does.
"""

import sys
from collections.abc import Callable
from typing import Any

from langgraph.types import _interrupt_id

IS_ANSWER_TO = "__vgd_is_answer_to"
"""Key in a graph's ``configurable``: tells whether an interrupt, by its ID, has shown a value."""


class TaskAnswers(list[Any]):
    """The answers that a task has received, in the order in which they were given."""

    def __init__(self, answers: list[Any], next_index: Callable[[], int]) -> None:
        super().__init__(answers)
        self._next_index = next_index
        self._unused = dict.fromkeys(range(len(answers)), True)
        self._kept = 0

    def __getitem__(self, index: Any) -> Any:
        """LangGraph saves the answers up to a call's own, which would drop those of others."""
        if isinstance(index, slice) and index.stop is not None:
            index = slice(index.start, max(index.stop, self._kept), index.step)
        return super().__getitem__(index)

    def index_for_caller(self) -> int:
        """Return the index of the answer for the calling ``interrupt()``; past the end to ask."""
        call = sys._getframe(1).f_locals  # modules have their own references to that function
        conf = call["conf"]
        if IS_ANSWER_TO not in conf:  # the graph is not a node's
            return self._next_index()
        for index in range(len(self)):
            id = _interrupt_id(conf["checkpoint_ns"], index)
            if conf[IS_ANSWER_TO](id, call["value"]) and self._unused.pop(index, False):
                self._kept = max(self._kept, index + 1)
                return index
        self._kept = len(self)
        conf["__pregel_send"]([("__resume__", list(self))])
        return len(self)
