"""Collects ``schedule()`` calls in place of creating jobs, for a caller that saves the flow itself.

``vgd mcp`` builds flows this way, so that a job is created only after its flow has been saved.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.errors import FlowError


@dataclass(frozen=True, slots=True)
class DeferredSchedule:
    """One call. The calling code gets it in place of a job.

    Attributes:
        subject: The flow, or the path of the file, that is to be scheduled.
        plan: The fields of the job, except its target.
    """

    subject: object
    plan: Mapping[str, Any]

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(
            f"The job has no {name} yet, because it is created after the flow has been saved."
        )


_schedules: ContextVar[list[DeferredSchedule] | None] = ContextVar("schedules", default=None)


@contextmanager
def deferring_schedules() -> Iterator[list[DeferredSchedule]]:
    """Yield a list that collects the calls in this block."""
    schedules: list[DeferredSchedule] = []
    token = _schedules.set(schedules)
    try:
        yield schedules
    finally:
        _schedules.reset(token)


def defer_schedule(
    subject: object, plan: Mapping[str, Any], **options: object
) -> DeferredSchedule | None:
    """Collect a call and return its `DeferredSchedule`; return None if calls are not deferred.

    Args:
        options: Whether each option that cannot be deferred is used, by its name.

    Raises:
        FlowError: One of these options is used.
    """
    schedules = _schedules.get()
    if schedules is None:
        return None
    for name, is_used in options.items():
        if is_used:
            raise FlowError(f"schedule() does not take {name}= while a flow is built. Remove it.")
    schedules.append(DeferredSchedule(subject, plan))
    return schedules[-1]
