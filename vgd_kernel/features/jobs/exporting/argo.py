"""Writes a workflow as an Argo WorkflowTemplate, plus a CronWorkflow if it has a schedule.

Argo substitutes ``{{…}}`` everywhere, and Kubernetes ``$(…)`` in a pod's variables. So values are
passed in variables, as JSON with these characters escaped, and never in the script.
"""

import json
import math
import re
from collections.abc import Iterator, Mapping
from importlib.metadata import version
from typing import Any

import yaml

from vgd_kernel.features.jobs.exporting.plans import all_notes, interval_cron, portable_cron
from vgd_kernel.features.jobs.exporting.templates import render
from vgd_kernel.features.jobs.exporting.workflow import (
    Export,
    ExportError,
    Step,
    Workflow,
    comment,
    identifier,
    step_names,
)
from vgd_kernel.features.jobs.model import CronTrigger, IntervalTrigger, JobPlan, OnceTrigger

Json = dict[str, Any]

API_VERSION = "argoproj.io/v1alpha1"
RESULTS_FILE = "/tmp/results.json"  # noqa: S108 - of the pod
LATE_START_S = 86_400
"""How late Argo still starts the last run that it missed; it needs a limit to do so at all."""

_FILLED_IN = re.compile(r"\{\{|\$[($]")
_INPUTS = {
    "notebook": None, "values": "{}", "from-workflow": "{}", "earlier": "{}", "from-results": "{}",
    "from-due": "{}", "types": "{}", "copy-to": "",
}  # fmt: skip
"""The inputs of the notebook template, with their defaults."""

_HEADER = (
    "# A notebook workflow for Argo Workflows 3.7 or later, exported from VisualGridDev.\n# The "
    "volume claim stores the notebooks and their executed copies; the image needs papermill and\n"
    "# the kernels that the notebooks use. Install it with `kubectl apply -f`.\n"
)
_IMAGE_HINT = "# The image names no registry. Add the one that you pushed it to, or use --image.\n"


def to_argo(workflow: Workflow, *, image: str = "", claim: str = "") -> Export:
    """Return the YAML file.

    Args:
        image: The image that runs the notebooks; this version's server image when empty.
        claim: The PersistentVolumeClaim with the notebooks; named like the workflow when empty.

    Raises:
        FlowError: Argo has no such schedule, or would not take a name as it is.
    """
    plan, names = workflow.plan, step_names(workflow.steps, "-")
    name = identifier(plan.name, "-", "workflow")
    header = _HEADER
    if not image:
        # a tag cannot contain "+"; this is the name that build.sh gives
        image = f"visualgriddev-server:{version('visualgriddev').replace('+', '_')}"
        header += _IMAGE_HINT
    if claim and not re.fullmatch(r"[a-z0-9]([-.a-z0-9]*[a-z0-9])?", claim):
        raise ExportError(f"Invalid volume claim {claim!r}. Use a name such as my-notebooks.")
    variables = {key: _variable(key, value) for key, value in workflow.parameters.items()}
    tasks = [_task(step, names, variables) for step in workflow.steps]
    spec: Json = {"entrypoint": "main"}
    if workflow.parameters:
        spec["arguments"] = {"parameters": [_parameter(*i) for i in workflow.parameters.items()]}
    spec["volumes"] = [{"name": "notebooks", "persistentVolumeClaim": {"claimName": claim or name}}]
    spec["templates"] = [
        {"name": "main", "dag": {"failFast": False, "tasks": tasks}},
        _notebook_template(plan, _verbatim(image, "the image"), variables),
    ]
    documents = [_resource("WorkflowTemplate", name, spec)]
    if schedule := _schedule(plan):
        schedule["workflowSpec"] = {"workflowTemplateRef": {"name": name}}
        documents.append(_resource("CronWorkflow", name, schedule))
    notes = all_notes(workflow, _notes(plan, is_scheduled=bool(schedule)))
    text = yaml.dump_all(documents, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1000)
    separator = "#\n" if notes else ""
    return Export(header + separator + comment(notes) + text, notes)


class _Dumper(yaml.SafeDumper):
    """Writes readable YAML: scripts as blocks, and no anchors."""

    def ignore_aliases(self, data: Any) -> bool:
        return True

    def represent_text(self, text: str) -> yaml.ScalarNode:
        # PyYAML leaves these bare, and the YAML of Kubernetes takes them for booleans or numbers
        is_ambiguous = re.fullmatch(r"[yYnN]|[-+.\d][\w.+-]*", text)
        style = None
        if "\n" in text:
            style = "|"
        elif is_ambiguous:
            style = "'"
        return self.represent_scalar("tag:yaml.org,2002:str", text, style)


_Dumper.add_representer(str, _Dumper.represent_text)


def _resource(kind: str, name: str, spec: Json) -> Json:
    return {"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec}


def _json(value: Any) -> str:
    """Return JSON with the substitution markers escaped; they occur only in its strings."""
    return (
        json.dumps(value, ensure_ascii=False).replace("{{", r"\u007b" * 2).replace("$", r"\u0024")
    )


def _verbatim(text: str, what: str) -> str:
    if _FILLED_IN.search(text):
        raise ExportError(
            f"{what} is {text!r}, but Argo and Kubernetes would substitute {{{{, $( and $$ in it. "
            "Rename it."
        )
    return text


def _is_text(value: Any) -> bool:
    return isinstance(value, str) and not _FILLED_IN.search(value)


def _variable(name: str, default: Any) -> str:
    """Return the variable of the pod that holds a parameter of the workflow."""
    if not re.fullmatch(r"[\w-]+", name, re.ASCII):
        raise ExportError(
            f"The tab parameter {name!r} has a name that Argo does not accept. Use only ASCII "
            "letters, digits, - and _."
        )
    return f"{'TEXT' if _is_text(default) else 'JSON'}_{name}"


def _parameter(name: str, default: Any) -> Json:
    if _is_text(default):
        return {"name": name, "value": default}
    return {"name": name, "value": _json(default), "description": "in JSON"}


def _task(step: Step, names: Mapping[str, str], variables: Mapping[str, str]) -> Json:
    sources = {
        parameter: [f"{names[result.step]}.{result.name}" for result in results]
        for parameter, results in step.from_results.items()
    }
    earlier = dict.fromkeys(names[each.step] for row in step.from_results.values() for each in row)
    outputs = (f'"{task}": {{{{tasks.{task}.outputs.parameters.results}}}}' for task in earlier)
    arguments = {
        "notebook": _verbatim(step.notebook, "the path of a notebook"),
        "values": _json(step.constants),
        "from-workflow": _json({k: variables[name] for k, name in step.from_workflow.items()}),
        "earlier": f"{{ {', '.join(outputs)} }}" if earlier else "{}",
        "from-results": _json(sources),
        "from-due": _json(step.from_due),
        "types": _json(step.types),
        "copy-to": _verbatim(step.output, "the path of an executed copy"),
    }
    task: Json = {"name": names[step.id], "template": "notebook"}
    if step.after:
        task["dependencies"] = [names[id] for id in step.after]
    changed = [{"name": k, "value": value} for k, value in arguments.items() if value != _INPUTS[k]]
    return task | {"arguments": {"parameters": changed}}


def _notebook_template(plan: JobPlan, image: str, variables: Mapping[str, str]) -> Json:
    inputs = [{"name": k} if v is None else {"name": k, "default": v} for k, v in _INPUTS.items()]
    template: Json = {"name": "notebook", "inputs": {"parameters": inputs}}
    if plan.timeout_s:
        template["activeDeadlineSeconds"] = str(math.ceil(plan.timeout_s))
    if (retries := plan.retries).times:
        backoff = {
            "duration": f"{math.ceil(retries.delay_s)}s",
            "factor": str(round(retries.factor)),
            "cap": f"{math.ceil(retries.most_s)}s",
        }
        template["retryStrategy"] = {
            "limit": str(retries.times), "retryPolicy": "Always", "backoff": backoff,
        }  # fmt: skip
    environment = {
        **{name.upper().replace("-", "_"): f"{{{{inputs.parameters.{name}}}}}" for name in _INPUTS},
        **{variable: f"{{{{workflow.parameters.{k}}}}}" for k, variable in variables.items()},
        "KERNEL": _verbatim(plan.kernel, "the kernel"),
        "RUN": "{{workflow.name}}/{{pod.name}}",
        "ANNOTATIONS": "{{workflow.annotations.json}}",
        "CREATED": "{{workflow.creationTimestamp}}",
        "RESULTS": RESULTS_FILE,
    }
    template["outputs"] = {"parameters": [{"name": "results", "valueFrom": {"path": RESULTS_FILE}}]}
    template["script"] = {
        "image": image,
        "command": ["python"],
        "workingDir": "/notebooks",
        "volumeMounts": [{"name": "notebooks", "mountPath": "/notebooks"}],
        "env": [{"name": name, "value": value} for name, value in environment.items()],
        "source": render("argo.py.in", plan),
    }
    return template


def _schedule(plan: JobPlan) -> Json:
    """Return the fields of the CronWorkflow; none when it runs on demand."""
    match plan.trigger:
        case CronTrigger(cron=text, timezone=timezone):
            cron = portable_cron(text)
        case IntervalTrigger(every_s=every_s):
            cron, timezone = interval_cron(every_s), "UTC"
            if not cron:
                raise ExportError(
                    f"An interval of {every_s:g} s cannot be written as a cron schedule for Argo. "
                    "Use minutes that divide an hour evenly, or hours that divide a day evenly."
                )
        case _:
            return {}
    schedule: Json = {
        "schedules": [cron],
        "timezone": timezone,
        "concurrencyPolicy": "Forbid" if plan.at_once == 1 else "Allow",
    }
    if plan.catch_up != "skip":
        schedule["startingDeadlineSeconds"] = LATE_START_S
    return schedule | ({"suspend": True} if plan.paused else {})


def _notes(plan: JobPlan, *, is_scheduled: bool) -> Iterator[str]:
    if isinstance(plan.trigger, OnceTrigger):
        yield f"The workflow runs only on demand, not once at {plan.trigger.at.isoformat()}."
    if isinstance(plan.trigger, IntervalTrigger):
        yield "The interval is counted from midnight UTC."
    if plan.retries.times and plan.retries.factor % 1:
        yield (
            f"The retry backoff factor is rounded to {round(plan.retries.factor)}, because Argo "
            "accepts only integers."
        )
    if plan.at_once > 1:
        yield f"Concurrent runs are unlimited, instead of limited to {plan.at_once}."
    elif is_scheduled and plan.when_busy == "wait":
        yield "Runs that are due while another is running are not queued."
    if is_scheduled and plan.catch_up == "all":
        yield "Argo catches up only on the most recent missed run."
