"""Options that have no effect with the rest of a job. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from vgd_kernel.features.jobs.errors import FieldError
from vgd_kernel.features.jobs.model import FileTrigger, Job, NoTrigger, Retries, TimeTrigger


def refuse_no_effect(job: Job, stored: Job | None = None) -> None:
    """Refuse options that were set and would be ignored.

    A default counts as not set, since forms and earlier clients send every field.

    Args:
        job: The new or changed job.
        stored: The job before the change. Values that it has already are accepted, so that a job
            of an earlier release can still be edited.

    Raises:
        FieldError: Names each such option.
    """
    problems = [
        (field, f"{field} has no effect: {reason}")
        for field, reason in _ignored(job)
        if stored is None or _value(stored, field) != _value(job, field)
    ]
    if problems:
        raise FieldError(*problems)


def _ignored(job: Job) -> Iterator[tuple[str, str]]:
    trigger = job.trigger
    if isinstance(trigger, FileTrigger):
        if job.catch_up == "all":
            yield "catch_up", "files that changed meanwhile start one run. Use once or skip."
    elif job.catch_up != "once" and not isinstance(trigger, TimeTrigger):
        yield "catch_up", "the job has no schedule, so it misses no runs. Remove the option."
    if isinstance(trigger, NoTrigger) and job.when_busy != "wait":
        yield "when_busy", "runs on demand always wait. Add a trigger, or remove the option."
    if isinstance(trigger, TimeTrigger) and trigger.parameter in job.parameters:
        yield f"parameters.{trigger.parameter}", "the due time replaces it. Remove the value."
    if not job.retries.times:
        for name, field in Retries.model_fields.items():
            if getattr(job.retries, name) != field.default:
                yield f"retries.{name}", "the job has no retries. Set retries.times."
    if job.placement is not None:
        for name in job.placement.model_dump(exclude_defaults=True):
            if name not in ("labels", "resources"):
                yield f"placement.{name}", "jobs use only labels and resources. Remove it."


def _value(job: Job, field: str) -> Any:
    part, _, name = field.partition(".")
    if part == "parameters":  # it is the pair that conflicts
        return job.parameters.get(name), getattr(job.trigger, "parameter", "")
    return getattr(getattr(job, part), name, None) if name else getattr(job, part)


__all__ = ("refuse_no_effect",)
