"""Converts a job's schedule and settings for export to Airflow or Argo.

It rewrites cron expressions in a portable form, and lists the settings that are not exported.
"""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import groupby
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from pydantic import ValidationError

from vgd_kernel.features.jobs.exporting.workflow import ExportError, Workflow
from vgd_kernel.features.jobs.model import (
    EventTrigger,
    JobPlan,
    TimeTrigger,
    trigger_text,
)
from vgd_kernel.model.errors import wanted
from vgd_kernel.model.fields import has_environment, number
from vgd_kernel.nodes.common.inject import Inject
from vgd_kernel.services.local_zone import with_zone
from vgd_kernel.toolkit.units.cron import (
    DAY,
    HOUR,
    MINUTE,
    MONTH,
    WEEKDAY,
    CronField,
    Days,
    read_cron,
)

_CARRIED = frozenset({
    "at_once", "catch_up", "kernel", "name", "parameters", "paused", "retries", "target",
    "timeout_s", "trigger", "when_busy",
})  # fmt: skip
"""Fields of a job that each engine carries over, or has its own note for."""


def read_plan(fields: Mapping[str, Any]) -> JobPlan:
    """Parse job fields; a cron expression without a time zone gets the local one.

    Raises:
        FlowError: A field is unknown or wrong.
    """
    trigger = with_zone(fields.get("trigger") or {"kind": "none"})
    try:
        plan = JobPlan.model_validate({"target": "workflow", **fields, "trigger": trigger})
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        field = ".".join(map(str, first["loc"]))
        if first["type"] == "extra_forbidden":
            raise ExportError(
                f"Unknown job field {field}. Use a field such as retries or timeout_s."
            ) from None
        raise ExportError(
            f"Invalid value {first.get('input')!r} for {field}: expected {wanted(first)}."
        ) from None
    try:
        parameters = json.loads(json.dumps(plan.parameters, allow_nan=False))
    except (TypeError, ValueError) as error:
        raise ExportError(
            f"A parameter cannot be exported: {error}. Use JSON-serializable values."
        ) from None
    if isinstance(plan.trigger, TimeTrigger) and (
        plan.trigger.timezone or plan.trigger.kind == "cron"
    ):
        try:
            ZoneInfo(plan.trigger.timezone)
        except ZoneInfoNotFoundError, ValueError, OSError:
            raise ExportError(
                f"Unknown time zone {plan.trigger.timezone!r}. Use an IANA name such as "
                "Europe/Berlin."
            ) from None
    return plan.model_copy(update={"parameters": parameters})


def with_times_of(injects: Collection[Inject], plan: JobPlan) -> tuple[JobPlan, list[str]]:
    """Give a plan without a trigger the inject nodes' schedule; return it with export notes.

    Raises:
        ExportError: The nodes have different times, or such as no other engine has.
    """
    times = {
        (inject.repeat, "")
        if has_environment(inject.repeat) or number(inject.repeat) > 0
        else ("", inject.crontab)
        for inject in injects
    }
    if times <= {("", "")}:
        return plan, []
    if plan.trigger.kind != "none":
        return plan, [
            "The schedules of the inject nodes are ignored, because the export specifies its own."
        ]
    (repeat, crontab), *others = times
    if others or has_environment(repeat + crontab):
        raise ExportError(
            "The inject nodes have different schedules or read them from the environment. Specify "
            "one schedule for the export, such as --cron '0 6 * * *'."
        )
    trigger = (
        {"kind": "interval", "every_s": number(repeat)}
        if repeat
        else {"kind": "cron", "cron": portable_cron(crontab, node_red=True)}
    )
    return plan.model_copy(update={"trigger": read_plan({"trigger": trigger}).trigger}), []


def all_notes(workflow: Workflow, of_engine: Iterable[str]) -> tuple[str, ...]:
    return (*workflow.notes, *_plan_notes(workflow), *of_engine)


def _plan_notes(workflow: Workflow) -> Iterator[str]:
    plan = workflow.plan
    if isinstance(plan.trigger, EventTrigger):
        yield f"The workflow runs only on demand, not {trigger_text(plan.trigger.model_dump())}."
    is_due_passed = any(step.from_due for step in workflow.steps)
    if isinstance(plan.trigger, TimeTrigger) and plan.trigger.parameter and not is_due_passed:
        yield f'No notebook receives the due time in the parameter "{plan.trigger.parameter}".'
    if len(workflow.steps) > 1 and plan.timeout_s:
        yield "The timeout applies to each notebook, not to the whole run."
    if len(workflow.steps) > 1 and plan.retries.times:
        yield "Retries apply to each notebook, not to the whole run."
    for field in plan.model_dump(exclude_defaults=True):
        if field not in _CARRIED:
            yield f'The job setting "{field}" is not exported.'


def portable_cron(text: str, *, node_red: bool = False) -> str:
    """Return five plain cron fields that Airflow (croniter) and Argo (robfig/cron) read as we do.

    >>> portable_cron("0 22-2 * * fri-mon")
    '0 0-2,22,23 * * SUN,MON,FRI,SAT'

    The expression is regenerated from its meaning, since the three differ in what they accept: a
    range over midnight, 7 for Sunday, a step from a single value.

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
