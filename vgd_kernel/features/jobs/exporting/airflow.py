"""Writes a workflow as an Apache Airflow DAG, with a task for each notebook.

Values go in the bodies of the tasks and never in an operator's fields, which Airflow would render
as Jinja templates.
"""

import keyword
from collections.abc import Iterator, Mapping
from datetime import UTC, date
from typing import Any

from vgd_kernel.features.jobs.exporting.plans import all_notes, portable_cron
from vgd_kernel.features.jobs.exporting.templates import render
from vgd_kernel.features.jobs.exporting.workflow import (
    Export,
    Step,
    Workflow,
    comment,
    identifier,
    step_names,
)
from vgd_kernel.features.jobs.model import CronTrigger, IntervalTrigger, JobPlan, OnceTrigger
from vgd_kernel.toolkit.units.times import exact_duration

_RESERVED = frozenset({
    *keyword.kwlist, "dag", "get_current_context", "parameters", "params",
    "results", "run_notebook", "task", "workflow",
})  # fmt: skip
"""Names that the code needs for something else."""

_RESULTS = '''

def results(task_ids, /, **names):
    """Return results of earlier tasks as parameters: parameter="result". The last task wins."""
    instance = get_current_context()["ti"]
    recorded = {}
    for task_id in task_ids:
        recorded |= instance.xcom_pull(task_ids=task_id) or {}
    return {parameter: recorded[name] for parameter, name in names.items() if name in recorded}
'''

_SCHEMA_TYPES = {
    bool: "boolean", int: "integer", float: "number", str: "string", list: "array", dict: "object",
}  # fmt: skip
_EMPTY: tuple[Any, ...] = ("", [], {})


def to_airflow(workflow: Workflow, today: date) -> Export:
    """Return the Python file of a DAG. If it catches up on all runs, its start date is ``today``.

    Raises:
        FlowError: The cron expression is invalid, or Airflow would interpret it differently.
    """
    plan, names = workflow.plan, step_names(workflow.steps, "_", _RESERVED)
    notes = all_notes(workflow, _notes(plan))
    options = dict(_options(workflow, today))
    sdk_names = ["dag", "get_current_context", "task"]
    if workflow.parameters:
        sdk_names.insert(0, "Param")
    if "Timetable" in options["schedule"]:
        sdk_names.insert(0, options["schedule"].partition("(")[0])
    times = ["UTC", "date", "datetime"] if "start_date" in options else ["date", "datetime"]
    if "default_args" in options or isinstance(plan.trigger, IntervalTrigger):
        times.append("timedelta")
    tasks = [_task(step, names, workflow.parameters) for step in workflow.steps]
    code = render(
        "airflow.py.in",
        plan,
        notes=comment(notes) + ("\n" if notes else ""),
        datetime_names=", ".join(times),
        sdk_names=", ".join(sdk_names),
        kernel=literal(plan.kernel or None),
        results=_RESULTS if any(step.from_results for step in workflow.steps) else "",
        options="".join(f"    {name}={value},\n" for name, value in options.items()),
        tasks="\n".join([*tasks, "".join(_dependencies(workflow, names))]),
    )
    return Export(code, notes)


def literal(value: Any) -> str:
    """Format a JSON value as a Python literal, with the quotes that formatters prefer."""
    match value:
        case str() if '"' not in value and "'" not in value:
            return f'"{repr(value)[1:-1]}"'
        case list():
            return f"[{', '.join(map(literal, value))}]"
        case dict():
            return f"{{{', '.join(f'{literal(k)}: {literal(v)}' for k, v in value.items())}}}"
    return repr(value)


def _options(workflow: Workflow, today: date) -> Iterator[tuple[str, str]]:
    plan = workflow.plan
    dag_id = identifier(plan.name, "_", "workflow")
    yield "dag_id", literal(dag_id)
    if plan.name != dag_id:
        yield "dag_display_name", literal(plan.name)
    match plan.trigger:
        case CronTrigger(cron=cron, timezone=timezone):
            arguments = f"{literal(portable_cron(cron))}, timezone={literal(timezone)}"
            yield "schedule", f"CronTriggerTimetable({arguments})"
        case IntervalTrigger(every_s=every_s):
            yield "schedule", f"DeltaTriggerTimetable({_duration(every_s)})"
        case OnceTrigger(at=at):
            parts = ", ".join(map(str, at.astimezone(UTC).timetuple()[:6]))
            yield "schedule", '"@once"'
            yield "start_date", f"datetime({parts}, tzinfo=UTC)"
        case _:
            yield "schedule", "None"
    if plan.trigger.kind in ("cron", "interval"):
        if plan.catch_up == "all":
            yield "start_date", f"datetime({today.year}, {today.month}, {today.day}, tzinfo=UTC)"
        yield "catchup", str(plan.catch_up == "all")
    yield "max_active_runs", str(plan.at_once)
    if plan.paused:
        yield "is_paused_upon_creation", "True"
    if defaults := dict(_task_defaults(plan)):
        yield "default_args", _mapping(defaults)
    if workflow.parameters:
        yield "params", _mapping({k: _param(v) for k, v in workflow.parameters.items()})


def _task_defaults(plan: JobPlan) -> Iterator[tuple[str, str]]:
    retries = plan.retries
    if retries.times:
        yield "retries", str(retries.times)
        yield "retry_delay", _duration(retries.delay_s)
        yield "retry_exponential_backoff", str(retries.factor)
        yield "max_retry_delay", _duration(retries.most_s)
    if plan.timeout_s:
        yield "execution_timeout", _duration(plan.timeout_s)


def _notes(plan: JobPlan) -> Iterator[str]:
    if plan.when_busy == "skip":
        yield "Airflow queues a run that is due while others are running, instead of skipping it."
    if plan.catch_up == "skip" and plan.trigger.kind in ("cron", "interval"):
        yield "Airflow may catch up on the most recent missed run."


def _param(default: Any) -> str:
    """Return a parameter; the trigger form requires a value unless its type allows null."""
    if not (kind := _SCHEMA_TYPES.get(type(default))):
        return "Param(None)"
    schema = f"type={literal([kind, 'null'] if default in _EMPTY else kind)}"
    if kind == "array" and (not default or "\n".join(map(str, default)).splitlines() != default):
        # without the types of its items, the form edits an array as lines of text
        items = ["number", "string", "boolean", "array", "object", "null"]
        schema += f", items={literal({'type': items})}"
    return f"Param({literal(default)}, {schema})"


def _duration(seconds: float) -> str:
    count, unit = exact_duration(seconds, ("days", "hours", "minutes", "seconds"))
    return f"timedelta({unit}={count})"


def _mapping(items: Mapping[str, str]) -> str:
    rows = "".join(f"        {literal(key)}: {code},\n" for key, code in items.items())
    return f"{{\n{rows}    }}"


def _task(step: Step, names: Mapping[str, str], defaults: Mapping[str, Any]) -> str:
    rows = [*_results(step, names)]
    for parameter, source in step.from_workflow.items():
        # the form sends None for an empty field
        empty = f" or {literal(defaults[source])}" if defaults[source] in _EMPTY else ""
        rows.append(f"{literal(parameter)}: params[{literal(source)}]{empty}")
    rows += [f"{literal(k)}: {literal(v)}" for k, v in step.constants.items()]
    parameters = "".join(f"            {row},\n" for row in rows)
    name = names[step.id]
    title = f"(task_display_name={literal(step.title)})" if step.title != name else ""
    options = {"copy_to": step.output, "from_due": step.from_due, "types": step.types}
    keywords = "".join(f", {key}={literal(value)}" for key, value in options.items() if value)
    return (
        f"    @task{title}\n"
        f"    def {name}({'params' if step.from_workflow else ''}):\n"
        + (f"        parameters = {{\n{parameters}        }}\n" if rows else "")
        + f"        return run_notebook({literal(step.notebook)}, "
        f"{'parameters' if rows else '{}'}{keywords})\n"
    )


def _results(step: Step, names: Mapping[str, str]) -> Iterator[str]:
    """Yield the calls that fetch results; explicit mappings come last, to override name matches."""
    calls: dict[tuple[bool, tuple[str, ...]], list[str]] = {}
    for parameter, results in step.from_results.items():
        for name in dict.fromkeys(result.name for result in results):
            task_ids = tuple(names[result.step] for result in results if result.name == name)
            calls.setdefault((name != parameter, task_ids), []).append(
                f"{parameter}={literal(name)}"
            )
    for (_, task_ids), arguments in sorted(calls.items()):
        yield f"**results({literal(list(task_ids))}, {', '.join(arguments)})"


def _dependencies(workflow: Workflow, names: Mapping[str, str]) -> Iterator[str]:
    if not any(step.after for step in workflow.steps):
        yield from (f"    {name}()\n" for name in names.values())
        return
    variables: dict[str, str] = {}
    for id, name in names.items():
        variable = f"{name}_task"
        while variable in names.values():
            variable += "_"
        variables[id] = variable
        yield f"    {variable} = {name}()\n"
    yield "\n"
    for step in workflow.steps:
        before = ", ".join(variables[id] for id in step.after)
        if step.after:
            yield f"    {f'[{before}]' if step.after[1:] else before} >> {variables[step.id]}\n"
