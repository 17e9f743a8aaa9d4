"""The form that runs a job: a field for each parameter, and what its user sees of the run."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.features.jobs.model import ENDED, Job, JobRun, TimeTrigger
from vgd_kernel.features.jobs.notebook_secrets import secrets_in
from vgd_kernel.features.jobs.run_report import RunReport
from vgd_kernel.features.jobs.running.parameters import date_format
from vgd_kernel.features.tables.reports.pages.fields import (
    EntryError,
    FieldType,
    FormField,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import has_environment
from vgd_kernel.model.parameters import Parameter, ParameterError, in_types, read_text
from vgd_kernel.toolkit.security.literal_secrets import references_in
from vgd_kernel.toolkit.security.redaction import REDACTED

YES, NO = "Yes", "No"

_ENDINGS = {
    "cancelled": "The run was canceled.",
    "skipped": "The run was skipped. Ask the owner of this job.",
}


class RunForm:
    """The fields of a job's parameters, except those that hold secrets."""

    def __init__(
        self, job: Job, declared: Mapping[str, Parameter], is_masked: Callable[[str, Any], bool]
    ) -> None:
        """``is_masked`` says whether a parameter's value is hidden from the form's user."""
        self._parameters = declared
        self._values: dict[str, Any] = {}
        self.fields: list[FormField] = []
        due_parameter = job.trigger.parameter if isinstance(job.trigger, TimeTrigger) else ""
        for name, parameter in declared.items():
            value = job.parameters.get(name, parameter.default)
            if secrets_in(value, name) or references_in(str(value)):
                continue
            self._values[name] = value
            gets_due_time = name == due_parameter and name not in job.parameters
            default = "" if gets_due_time or is_masked(name, value) else _text_of(value)
            self.fields.append(_field(parameter, value, default))

    def parse(self, entries: Mapping[str, str]) -> tuple[dict[str, Any], dict[str, str]]:
        """Return the parameters that the user has changed, and the errors of fields."""
        if entries.keys() - self._values:
            raise FlowError("The job's parameters have changed. Reload this page.")
        changes, errors = {}, {}
        for field in self.fields:
            text = entries.get(field.name, field.default)
            try:
                if text != field.default and (value := field.parse(text)) is not None:
                    changes[field.name] = self._convert(field, value)
            except EntryError as error:
                errors[field.name] = str(error)
        return changes, errors

    def _convert(self, field: FormField, value: Any) -> Any:
        name = field.name
        if field.type == "choice":
            return value == YES
        if field.type == "text":
            _check_text(value)
            if isinstance(example := self._values[name], list | dict):
                value = read_text(value)
                if not isinstance(value, type(example)):
                    raise EntryError(f"Enter a {type(example).__name__} as JSON.")
        try:
            return in_types(self._parameters, {name: value}, of="the job")[name]
        except ParameterError:  # its message is for the job's author
            kind = self._parameters[name].kind
            expected = "an integer" if kind == "int" else f"a {kind}"
            raise EntryError(f"Enter {expected}.") from None


def _check_text(text: str) -> None:
    if "${" in text or has_environment(text):  # a run would replace it with a variable or a secret
        raise EntryError("Enter a value without ${…} or $(…).")
    if REDACTED in text:
        raise EntryError("A part of this value is hidden from you. Enter the whole value.")


def _field(parameter: Parameter, value: Any, default: str) -> FormField:
    field_type = _type_of(parameter, value)
    field = FormField(
        name=parameter.name,
        type=field_type,
        choices=[YES, NO] if field_type == "choice" else [],
        required=False,
    )
    try:
        field.parse(default)
    except EntryError:  # an empty field keeps the job's value too
        return field
    return field.model_copy(update={"default": default, "required": bool(default)})


def _type_of(parameter: Parameter, value: Any) -> FieldType:
    kind = parameter.kind or type(value).__name__
    if parameter.time_type == "date" or date_format(value) == "%Y-%m-%d":
        return "date"
    if kind == "bool":
        return "choice"
    return "number" if kind in ("int", "float") else "text"


def _text_of(value: Any) -> str:
    """Return a value as its field shows it, or an empty string if one line cannot hold it."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return YES if value else NO
    if isinstance(value, float):
        return str(value).removesuffix(".0")
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    return "" if "\n" in text else text


def run_view(run: JobRun, report: RunReport) -> dict[str, Any]:
    """Return a run's status for the form. It omits errors and step names, which quote code."""
    if run.state == "queued":
        return {"state": "running", "text": "Waiting to start…"}
    if run.state not in ENDED:
        fraction = run.progress.done / max(run.progress.of, 1) if run.progress else 0
        return {"state": "running", "text": "Working…", "fraction": fraction}
    if run.state != "succeeded":
        text = _ENDINGS.get(run.state, "The run failed. Ask the owner of this job.")
        return {"state": "failed", "text": text}
    return {
        "state": "done",
        "text": "Done.",
        "downloads": list(report.files()),
        "has_report": bool(report.pages() or run.output or run.results),
    }
