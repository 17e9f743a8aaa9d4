"""Fills in an engine's template, around the task code that Airflow and Argo share."""

from importlib.resources import files
from string import Template

from vgd_kernel.features.jobs.model import JobPlan, OnceTrigger, TimeTrigger
from vgd_kernel.features.jobs.running.parameters import CONSTRUCTORS
from vgd_kernel.features.jobs.running.results import RESULT_TYPE


def render(name: str, plan: JobPlan, **values: str) -> str:
    """Return the code of a template, with ``task.py.in`` in place of ``${task}``."""
    task = _template("task.py.in").substitute(
        time_zone=_time_zone(plan),
        result_type=RESULT_TYPE,
        constructors="".join(f'    "{kind}": {code!r},\n' for kind, code in CONSTRUCTORS.items()),
    )
    return _template(name).substitute(values, task=task)


def _template(name: str) -> Template:
    return Template(files(__package__).joinpath(name).read_text("utf-8"))


def _time_zone(plan: JobPlan) -> str:
    """Return the IANA name or the UTC offset of the due times; empty for the machine's zone."""
    trigger = plan.trigger
    if isinstance(trigger, TimeTrigger) and trigger.timezone:
        return trigger.timezone
    return f"{trigger.at:%z}" if isinstance(trigger, OnceTrigger) else ""
