"""Computes due times from cron expressions with time zones, intervals and single dates. No I/O.

It also parses and formats times in a job's time zone.
"""

import math
from datetime import datetime, time, tzinfo
from functools import cache
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from vgd_kernel.features.jobs.model import (
    CronTrigger,
    FieldError,
    IntervalTrigger,
    Job,
    JobsTrigger,
    OnceTrigger,
    TimeTrigger,
)
from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.toolkit.units.cron import next_time, read_cron

_YEAR_9999 = 253_370_764_800
_DAY_S = 86_400


class CronError(FlowError):
    """A cron expression or a time zone is invalid."""


def next_due(job: Job, after: float) -> float | None:
    """Return a job's first due time after a timestamp, if any, even if the job is paused.

    Raises:
        CronError: The expression or the time zone is invalid.
    """
    match job.trigger:
        case CronTrigger(cron=cron, timezone=timezone):
            return next_cron(cron, timezone, after)
        case IntervalTrigger(every_s=every_s):
            turns = max(0, math.floor((after - job.created) / every_s))
            due = job.created + (turns + 1) * every_s
            return due if due > after else due + every_s  # the division may have rounded
        case OnceTrigger(at=at) if at.timestamp() > after:
            return at.timestamp()
    return None


def due_between(job: Job, first: float, last: float, *, most: int) -> list[float]:
    """Return up to ``most`` due times from ``first`` to ``last``, inclusive.

    Times before the job's creation count. They are compared in whole seconds, as they are shown.
    """
    if isinstance(job.trigger, IntervalTrigger):
        every_s = job.trigger.every_s
        turn = math.ceil((first - job.created) / every_s)
        dues = (job.created + (turn + step) * every_s for step in range(most))
        return [due for due in dues if int(due) <= last]
    times: list[float] = []
    due = next_due(job, first - 0.001)
    while due is not None and int(due) <= last and len(times) < most:
        times.append(due)
        due = next_due(job, due)
    return times


def day_around(job: Job, moment: float) -> tuple[int, int]:
    """Return the first and the last second of a timestamp's day in the job's zone."""
    day = datetime.fromtimestamp(moment, zone_of(job)).date()
    first, last = (datetime.combine(day, each, zone_of(job)) for each in (time.min, time.max))
    return int(first.timestamp()), int(last.replace(fold=1).timestamp())


def is_due_several_times_a_day(job: Job, moment: float) -> bool:
    """Return whether a job is due more than once on a timestamp's day, or else on its next day."""
    if isinstance(job.trigger, IntervalTrigger) and job.trigger.every_s < _DAY_S:
        return True
    due = due_between(job, day_around(job, moment)[0], _YEAR_9999, most=1)
    return bool(due) and len(due_between(job, *day_around(job, due[0]), most=2)) > 1


def due_text(job: Job, due: float) -> str:
    """Return a time as ISO 8601 in the job's zone, in whole seconds."""
    return datetime.fromtimestamp(int(due)).astimezone(zone_of(job)).isoformat()


def read_time(job: Job, text: str, *, field: str, is_end: bool = False) -> float:
    """Return an ISO date or time in seconds since the epoch; without an offset, in the job's zone.

    Args:
        text: Such as ``2026-03-01`` or ``2026-03-01T06:00``.
        field: Its name, for the error.
        is_end: It ends a range: a date means its last second, a repeated hour its second pass.

    Raises:
        FieldError: It is not a date or time.
    """
    try:
        moment = datetime.fromisoformat(text.strip())
        if is_end and len(text.strip()) <= len("2026-03-01"):
            moment = moment.replace(hour=23, minute=59, second=59)
        if moment.tzinfo is not None:
            seconds = moment.timestamp()
        else:
            local = moment.replace(tzinfo=zone_of(job))
            passes = [local.replace(fold=fold).timestamp() for fold in (0, 1)]
            seconds = max(passes) if is_end else min(passes)
        if 0 <= seconds < _YEAR_9999:
            return seconds
    except ValueError, OverflowError:
        pass
    problem = (
        f"{text!r} is not a valid date or time (1970 or later). Use the format 2026-03-01 or "
        "2026-03-01T06:00."
    )
    raise FieldError((field, problem))


def zone_of(job: Job) -> tzinfo | None:
    """Return the zone of a job's due times; None stands for the server's."""
    trigger = job.trigger
    if isinstance(trigger, TimeTrigger | JobsTrigger) and trigger.timezone:
        return zone(trigger.timezone)
    return trigger.at.tzinfo if isinstance(trigger, OnceTrigger) else None


def count_due(job: Job, begin: float, end: float) -> int:
    """Count a job's due times in ``[begin, end)``, without iterating where possible."""
    if isinstance(job.trigger, IntervalTrigger):
        first, last = (
            max(1, math.ceil((moment - job.created) / job.trigger.every_s))
            for moment in (begin, end)
        )
        return last - first
    if isinstance(job.trigger, CronTrigger):
        here, there = (
            datetime.fromtimestamp(moment, zone(job.trigger.timezone)) for moment in (begin, end)
        )
        if here.utcoffset() == there.utcoffset():
            cron = read_cron(job.trigger.cron)
            return cron.count(here.replace(tzinfo=None), there.replace(tzinfo=None))
    count, due = 0, next_due(job, begin - 0.001)
    while due is not None and due < end:
        count, due = count + 1, next_due(job, due)
    return count


def next_cron(cron: str, timezone: str, after: float) -> float | None:
    """Return the first match of a cron expression after a timestamp, if any within 50 years.

    Raises:
        CronError: The expression or the IANA time zone is invalid.
    """
    place = zone(timezone)
    try:
        return next_time(read_cron(cron), after, place)
    except ExpressionError as error:
        raise CronError(str(error)) from None


@cache
def zone(name: str) -> ZoneInfo:
    """Return a time zone.

    Raises:
        CronError: There is none of this name.
    """
    try:
        return ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        raise CronError(
            f"Unknown time zone {name!r}. Use an IANA name such as 'Europe/Berlin' or 'UTC'."
        ) from None
