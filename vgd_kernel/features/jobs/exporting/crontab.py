"""Rewrites cron expressions so that Airflow (croniter) and Argo (robfig/cron) agree with us.

The expression is regenerated from its meaning, since the three differ in what they accept: a range
over midnight, 7 for Sunday, a step from a single value.
"""

from __future__ import annotations

from collections.abc import Collection
from itertools import groupby

from vgd_kernel.features.jobs.exporting.workflow import ExportError
from vgd_kernel.model.units.cron import (
    DAY,
    HOUR,
    MINUTE,
    MONTH,
    WEEKDAY,
    CronField,
    Days,
    read_cron,
)


def portable_cron(text: str, *, node_red: bool = False) -> str:
    """Return a cron text in five plain fields.

    >>> portable_cron("0 22-2 * * fri-mon")
    '0 0-2,22,23 * * SUN,MON,FRI,SAT'

    Raises:
        ExpressionError: It cannot be read.
        ExportError: Five plain fields cannot say it.
    """
    cron = read_cron(text, node_red=node_red)
    in_month, in_week = cron.in_month or Days(), cron.in_week or Days()
    has_both = cron.in_month is not None and cron.in_week is not None
    needs_both = has_both and not node_red and "*" in (cron.fields[3][0], cron.fields[5][0])
    for is_used, what in (
        (cron.seconds != (0,), "seconds"),
        (cron.years is not None, "years"),
        (in_month != Days(days=in_month.days), "L or W"),
        (in_week != Days(weekdays=in_week.weekdays), "L or #"),
        (needs_both, "days that must match both day fields"),
    ):
        if is_used:
            raise ExportError(
                f"The cron expression {text!r} uses {what}, which other engines interpret "
                "differently. Export with a standard five-field expression."
            )
    day, weekday = _field(DAY, in_month.days), _field(WEEKDAY, in_week.weekdays)
    if has_both and "*" in (day, weekday):  # either may fit, and one always does
        day = weekday = "*"
    minute, hour = _field(MINUTE, cron.minutes), _field(HOUR, cron.hours)
    return f"{minute} {hour} {day} {_field(MONTH, cron.months)} {weekday}"


def interval_cron(every_s: float) -> str:
    """Return the cron expression for an interval, or an empty string if there is none.

    >>> interval_cron(900), interval_cron(21600), interval_cron(420)
    ('*/15 * * * *', '0 */6 * * *', '')
    """
    if every_s % 60 == 0 and 3600 % every_s == 0:
        return f"{_field(MINUTE, range(0, 60, int(every_s // 60)))} * * * *"
    if every_s % 3600 == 0 and 86400 % every_s == 0:
        return f"0 {_field(HOUR, range(0, 24, int(every_s // 3600)))} * * *"
    return ""


def _field(field: CronField, members: Collection[int]) -> str:
    values, every = sorted(members), list(range(field.first, field.last + 1))
    if values in ([], every):
        return "*"
    # in a field of days a star would change how the two fields go together
    if len(values) > 2 and field not in (DAY, WEEKDAY):
        step = values[1] - values[0]
        if values == every[::step]:
            return f"*/{step}"
    items = []
    for _, pairs in groupby(enumerate(values), lambda pair: pair[1] - pair[0]):
        run = [
            field.names[value - field.first] if field.names else str(value) for _, value in pairs
        ]
        items += [f"{run[0]}-{run[-1]}"] if len(run) > 2 else run
    return ",".join(items)
