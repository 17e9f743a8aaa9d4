"""`StepCache`: what has been computed for steps, for as long as they exist."""

from collections.abc import Callable
from weakref import WeakKeyDictionary

from vgd_kernel.features.tables.watching.steps import Step


class StepCache[T]:
    """Computes a value once for each step, and again if a further assignment has joined it."""

    def __init__(self, compute: Callable[[Step], T]) -> None:
        self._compute = compute
        self._entries: WeakKeyDictionary[Step, tuple[int, T]] = WeakKeyDictionary()

    def get(self, step: Step) -> T:
        version, entry = len(step.operation.assignments), self._entries.get(step)
        if entry is None or entry[0] != version:
            entry = self._entries[step] = version, self._compute(step)
        return entry[1]

    def peek(self, step: Step) -> T | None:
        """Return a step's value if it has been computed."""
        entry = self._entries.get(step)
        return entry[1] if entry and entry[0] == len(step.operation.assignments) else None

    def set(self, step: Step, value: T) -> None:
        self._entries[step] = len(step.operation.assignments), value
