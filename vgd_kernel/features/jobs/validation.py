"""Validates a job before it is stored, and moves its secrets to the secret store."""

import contextlib
import json
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from vgd_kernel.features.jobs.apprise_urls import PREFIX, Destination, is_apprise_receiver
from vgd_kernel.features.jobs.model import (
    CronTrigger,
    EventTrigger,
    FieldError,
    FileTrigger,
    Job,
    JobRun,
    JobsTrigger,
    JobTrigger,
    Notify,
    NoTrigger,
    OnceTrigger,
    Retries,
    TimeTrigger,
    TopicTrigger,
)
from vgd_kernel.features.jobs.nodes._steps import as_rows
from vgd_kernel.features.jobs.notebook_secrets import (
    RESULTS_PLACE,
    is_reference,
    revealed,
    with_references,
)
from vgd_kernel.features.jobs.running.cache import has_dated_file_names, reads_due_time
from vgd_kernel.features.jobs.running.flow_parameters import STARTING, read_flow
from vgd_kernel.features.jobs.running.kernels import check_kernel, kernel_of, language_of
from vgd_kernel.features.jobs.running.notebook_parameters import (
    UntaggedError,
    code_of,
    read_notebook,
    refuse_overwritten,
)
from vgd_kernel.features.jobs.running.parameters import TargetError, due_value, type_warnings
from vgd_kernel.features.jobs.running.targets import (
    FLOW,
    kind_of,
    read_parameters,
    typed_values,
    undeclared,
)
from vgd_kernel.features.jobs.timetable import CronError, due_text, next_cron, zone
from vgd_kernel.model.checks.validation import check
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.document.tab_parameters import secret_parameters
from vgd_kernel.model.errors import FlowError, wanted
from vgd_kernel.model.parameters import ParameterError
from vgd_kernel.model.registry import has_type, installed
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.toolkit.net.mqtt import can_subscribe
from vgd_kernel.toolkit.runtime.notebook_variables import VARIABLE_TYPE
from vgd_kernel.toolkit.security.literal_secrets import references_in, replace_literals
from vgd_kernel.toolkit.security.recognition import is_named_secret
from vgd_kernel.toolkit.security.redaction import REDACTED
from vgd_kernel.toolkit.values.serialize import to_unredacted

_KINDS = "an object whose kind is cron, interval, once, file, job, jobs, topic or none"
_MOMENT = "a date and time with a UTC offset, such as 2026-12-24T06:00:00+01:00"
_EXPECTED = {
    "union_tag_invalid": _KINDS,
    "union_tag_not_found": _KINDS,
    "timezone_aware": _MOMENT,
    "datetime_from_date_parsing": _MOMENT,
    "datetime_parsing": _MOMENT,
    "string_pattern_mismatch": (
        "log, https://…, an Apprise URL such as slack://…, mailto:ADDRESS or flow:DEPLOYMENT/NODE"
    ),
}
"""Replacements for pydantic's unhelpful error messages, by error type."""


def read_job(data: Mapping[str, Any]) -> Job:
    """Parse a job from JSON.

    Raises:
        FieldError: A field is unknown, missing or of the wrong kind; names them all.
    """
    try:
        return Job.model_validate(data)
    except ValidationError as error:
        problems = error.errors(include_url=False)
        raise FieldError(*(_problem(dict(item)) for item in problems)) from None


def _problem(item: dict[str, Any]) -> tuple[str, str]:
    parts = [str(part) for part in item["loc"]]
    if parts[0] == "trigger" and len(parts) > 1:
        del parts[1]  # the kind of the trigger, which is no field
    field = ".".join(parts)
    if item["type"] == "missing":
        return field, f"The field {field} is required."
    if item["type"] == "extra_forbidden":
        return field, f"Unknown job field {field}. Remove it."
    expected = _EXPECTED.get(item["type"]) or wanted(item)
    return field, f"Invalid value {item['input']!r} for {field}: expected {expected}."


def in_its_zone(fields: Mapping[str, Any], before: Job) -> Mapping[str, Any]:
    """Give a changed cron trigger the previous time zone, unless it names one."""
    trigger = fields.get("trigger")
    if isinstance(before.trigger, CronTrigger) and isinstance(trigger, Mapping):
        zone = {"timezone": before.trigger.timezone} if trigger.get("kind") == "cron" else {}
        return {**fields, "trigger": {**zone, **trigger}}
    return fields


class JobValidator:
    """Validates jobs against the server's root folder, outside of which nothing runs."""

    def __init__(self, root: Path, secrets: SecretStore | None = None) -> None:
        self._secrets = secrets
        self.root = root.resolve()

    def check(self, job: Job, now: float, *, stored: Job | None = None) -> Job:
        """Return a job with its target as a relative path and its parameters typed.

        Args:
            now: Seconds since the epoch.
            stored: The job before a change. What is unchanged may be over, or have no effect.

        Raises:
            FieldError: A field cannot be used.
        """
        trigger = job.trigger
        if isinstance(trigger, TimeTrigger | JobsTrigger) and (
            trigger.timezone or trigger.kind == "cron"
        ):
            try:
                zone(trigger.timezone)
            except CronError as error:
                raise FieldError(("trigger.timezone", str(error))) from None
        stored_at = getattr(stored and stored.trigger, "at", None)
        match trigger:
            case CronTrigger(cron=cron, timezone=timezone):
                try:
                    next_cron(cron, timezone, now)
                except CronError as error:
                    raise FieldError(("trigger.cron", str(error))) from None
            case OnceTrigger(at=at) if at != stored_at and at.timestamp() <= now:
                text = f"{at.isoformat()} is in the past. Choose a later time, or run the job now."
                raise FieldError(("trigger.at", text))
            case FileTrigger(path=path):
                _check_pattern(path)
            case TopicTrigger(topic=topic) if not can_subscribe(topic):
                text = (
                    f"{topic!r} is not a valid MQTT topic filter. Separate levels with '/', and "
                    "use '+' for any one level or a final '#' for all remaining levels."
                )
                raise FieldError(("trigger.topic", text))
        for index, notify in enumerate(job.notify):
            _check_attachments(notify, f"notify.{index}.attach")
            _check_error_text(notify, f"notify.{index}.include_error")
            _check_apprise_url(notify.to, f"notify.{index}.to")
        values = self.values(job, job.parameters)
        if isinstance(job.trigger, EventTrigger) and job.trigger.parameter:
            self._check_parameter(job, job.trigger.parameter)
        is_new = stored is None or stored.trigger != trigger
        if is_new and isinstance(trigger, JobTrigger | JobsTrigger) and trigger.parameter:
            self._check_results_parameter(job, trigger.parameter)
        if isinstance(trigger, TimeTrigger) and trigger.parameter:
            self._check_due_parameter(job, trigger.parameter, now)
        refuse_no_effect(job, stored)
        self._check_payload(job, stored)
        if kind_of(self.path(job.target)) == "notebook":
            self._check_kernel(job)
        elif job.kernel:
            text = f"{job.target} is a flow and does not use a kernel. Remove the kernel option."
            raise FieldError(("kernel", text))
        else:
            self._check_notebook_steps(job)
        if job.record_pandas:
            self._check_recording(job)
        target = self.path(job.target).relative_to(self.root)
        name = job.name or target.name.partition(".")[0]
        if secrets := self._secrets:
            job = job.model_copy(
                update={"notify": tuple(stored_notify(secrets, n) for n in job.notify)}
            )
        return job.model_copy(
            update={"target": target.as_posix(), "parameters": values, "name": name}
        )

    def _check_kernel(self, job: Job) -> None:
        path = self.path(job.target)
        elsewhere = job.placement is not None and job.placement.names_a_worker
        try:
            kernel_of(path, job.kernel) if elsewhere else check_kernel(path, job.kernel)
        except TargetError as error:
            raise FieldError(("kernel" if job.kernel else "target", str(error))) from None

    def _check_notebook_steps(self, job: Job) -> None:
        """Refuse a flow whose step passes a value that its notebook would overwrite."""
        flow = self.path(job.target)
        for entry in expand(read_flow(flow)).nodes.values():
            if has_type(entry, "notebook") and not entry.get("d"):
                names = {str(row.get("p")) for row in _rows_of(entry)}
                try:
                    notebook = self.path(str(flow.parent / str(entry.get("notebook"))))
                    if (known := read_parameters(notebook)) is not None:
                        refuse_overwritten(notebook, names - known.keys())
                except TargetError:
                    continue  # an earlier step may write it
                except UntaggedError as error:
                    raise FieldError(("target", str(error))) from None

    def _check_recording(self, job: Job) -> None:
        path = self.path(job.target)
        if kind_of(path) != "notebook":
            problem = f"{job.target} is a flow, whose history already has its steps."
        elif (language := language_of(path, job.kernel)).lower() != "python":
            problem = f"{job.target} runs in {language}, and only Python can be recorded."
        else:
            return
        raise FieldError(("record_pandas", f"{problem} Remove the record_pandas option."))

    def _check_parameter(self, job: Job, name: str) -> None:
        try:  # any type is accepted, because the event's value is not known yet
            typed_values(self.path(job.target), {name: None})
        except ParameterError as error:
            known = self.form(job.target)["parameters"] or ()
            if name not in [each["name"] for each in known]:
                raise FieldError(("trigger.parameter", str(error))) from error

    def _check_results_parameter(self, job: Job, name: str) -> None:
        """Refuse a parameter that is meant for a day or other text, and would get a dictionary."""
        declared = (read_parameters(self.path(job.target)) or {}).get(name)
        if declared and (declared.time_type or (declared.kind == "str" and declared.default)):
            text = (
                f"{name!r} would receive the upstream results as a dictionary, but its default is "
                "text or a date. For the run's day, remove this option and read the environment "
                "variable VGD_DUE_TIME. For the results, make the default {}."
            )
            raise FieldError(("trigger.parameter", text))

    def _check_due_parameter(self, job: Job, name: str, now: float) -> None:
        self._check_parameter(job, name)
        path = self.path(job.target)
        known, problem = read_parameters(path), ""
        if kind_of(path) == "flow":
            if name == "run_for_s":
                problem = "run_for_s is the duration of the run. Choose another parameter."
        elif known is not None and name not in known:
            names_in_code = re.findall(r"\w+", "\n".join(code_of(read_notebook(path))))
            if name not in names_in_code:
                problem = (
                    f"{path.name} has no parameter {name!r} (available: "
                    f"{', '.join(known) or 'none'}). Correct the name, or add it to the cell "
                    "tagged 'parameters'."
                )
        try:
            due_value((known or {}).get(name), due_text(job, now))
        except ParameterError as error:
            problem = str(error)
        if problem:
            raise FieldError(("trigger.parameter", problem))

    def _check_payload(self, job: Job, stored: Job | None) -> None:
        """Refuse a new ``payload`` for a flow that has no inject node to send it."""
        path, field = self.path(job.target), _payload_field(job)
        if not field or kind_of(path) != "flow" or (stored and _payload_field(stored)):
            return
        if not any(map(_takes_payload, read_flow(path))):
            text = (
                f"payload has no effect: {path.name} has no inject node for the job to trigger. "
                "Add one that does not inject on start, or use a flow variable."
            )
            raise FieldError((field, text))

    def ignored_due_time(self, job: Job) -> list[str]:
        """Return a warning when a job's target does not seem to read its due time.

        Raises:
            FieldError: The target cannot be used.
        """
        self.form(job.target)
        path = self.path(job.target)
        if isinstance(job.trigger, TimeTrigger) and job.trigger.parameter:
            return []
        if kind_of(path) == "notebook":
            is_read = reads_due_time(path)
        else:  # its steps are not searched
            has_steps = any(entry["type"] in ("notebook", "job") for entry in read_flow(path))
            has_variable = DUE_TIME_VARIABLE in path.read_text(encoding="utf-8")
            is_read = has_steps or has_variable or has_dated_file_names(path)
        warning = (
            f"The job has no parameter for the due time, and {path.name} does not mention "
            f"{DUE_TIME_VARIABLE}, so every run may compute the same result."
        )
        return [] if is_read else [warning]

    def frozen_variables(self, job: Job) -> list[str]:
        """Return a note for each notebook variable that a job's flow has a snapshot of."""
        path = self.path(job.target)
        if kind_of(path) != "flow":
            return []
        names = dict.fromkeys(
            str(entry.get("variable"))
            for entry in read_flow(path)
            if has_type(entry, VARIABLE_TYPE) and entry.get("snapshot") and not entry.get("d")
        )
        return [
            f"The notebook variable “{name}” is frozen into this job: every run uses the value "
            "that it had when the flow was saved. For fresh data, read a file or schedule the "
            "notebook."
            for name in names
        ]

    def data_loss_warnings(self, job: Job) -> list[str]:
        """Return a warning for each step of a job's flow that would discard rows."""
        try:
            path = self.path(job.target)
            problems = check(read_flow(path), installed()) if kind_of(path) == "flow" else ()
        except TargetError:
            return []  # the run says so
        return [str(problem) for problem in problems if problem.code == "data-loss"]

    def default_warnings(self, job: Job, run: JobRun) -> list[str]:
        """Warn if a run took defaults from a file that has been saved since."""
        try:
            path = self.path(job.target)
            is_newer = path.stat().st_mtime > (run.started or run.scheduled)
            declared = read_parameters(path) if is_newer else None
        except OSError, FieldError, TargetError:
            return []  # the new run reports it
        passed = {*run.parameters, run.due_parameter, *STARTING}
        names = ", ".join(name for name in declared or () if name not in passed)
        text = f"{path.name} has changed since that run. Its current defaults apply to: {names}."
        return [text] if names else []

    def values(
        self, job: Job, arguments: Mapping[str, Any], source: Path | None = None
    ) -> dict[str, Any]:
        """Convert values to the parameter types of a job's target, or of ``source``.

        Raises:
            FieldError: The target cannot be used, or a value.
        """
        try:
            path = source or self.path(job.target)
            kind = kind_of(path)
            values = typed_values(path, given := revealed(self._secrets, arguments))
            if kind == "notebook":  # what was moved before sharing stays in the store
                values |= {k: v for k, v in arguments.items() if v != given[k] == values[k]}
            return stored_parameters(self._secrets, path, values) if self._secrets else values
        except TargetError as error:
            raise FieldError(("target", str(error))) from None
        except ParameterError as error:
            raise FieldError((f"parameters.{error.name}", str(error))) from error

    def run_values(self, parameters: Mapping[str, Any]) -> dict[str, Any]:
        """Return a run's parameters with a notebook's secrets; raise `FlowError` if one is lost."""
        values = revealed(self._secrets, parameters)
        if lost := ", ".join(name for name, value in values.items() if is_reference(name, value)):
            raise FlowError(f"The secret store has no value for {lost}. Enter the parameter again.")
        return values

    def store_results(self, job: Job, run: str, unmasked: Mapping[str, Any]) -> None:
        """Put results that contain secrets in the secret store, for the job node that waits."""
        if unmasked and self._secrets:
            text = json.dumps({run: to_unredacted(dict(unmasked))})
            self._secrets.set(RESULTS_PLACE.format(job=job.id), {"value": text})

    def parameter_warnings(self, job: Job, values: Mapping[str, Any]) -> list[str]:
        """Warn of names that a job's notebook does not declare, and of unexpected types."""
        into = job.trigger.parameter if isinstance(job.trigger, EventTrigger | TimeTrigger) else ""
        try:
            path = self.path(job.target)
            unknown = undeclared(path, [*values, *([into] if into else [])])
            known = read_parameters(path) or {}
            return [*unknown, *type_warnings(known, revealed(self._secrets, values), into)]
        except TargetError:
            return []  # the run says so

    def watched(self, job: Job) -> str:
        """Return the absolute pattern of the files that start a job; empty for other triggers."""
        return str(self.root / job.trigger.path) if isinstance(job.trigger, FileTrigger) else ""

    def misplaced_pattern(self, job: Job) -> list[str]:
        """Return a warning when a file pattern seems to be meant for the folder of the target."""
        if not isinstance(job.trigger, FileTrigger):
            return []
        pattern, beside = Path(job.trigger.path), Path(job.target).parent
        probe = pattern.parent if pattern.parent.name else pattern  # its folder, if it has one
        here, there = (any((self.root / base).glob(str(probe))) for base in ("", beside))
        if here or not there:
            return []
        return [
            (
                f"The pattern {job.trigger.path!r} is relative to the server's root folder, "
                f"{self.root}, which does not contain {str(probe)!r}. To watch the folder of "
                f"{Path(job.target).name}, use {(beside / pattern).as_posix()!r}."
            )
        ]

    def form(self, target: str) -> dict[str, Any]:
        """Return a target's kind and parameters; ``parameters`` is None when it takes any.

        Raises:
            FieldError: The target cannot be used.
        """
        try:
            path = self.path(target)
            kind = kind_of(path)
            known = read_parameters(path)
        except TargetError as error:
            raise FieldError(("target", str(error))) from None
        parameters = None
        if known is not None:
            parameters = [
                {"name": each.name, "default": each.default, "kind": each.kind, "help": each.help}
                for each in known.values()
            ]
            for row in parameters:  # a default may be a password, or a URL with one
                default = {"variables": {row["name"]: row["default"]}}
                hidden = replace_literals(default, None, lambda *_: REDACTED)
                row["default"] = hidden["variables"][row["name"]]
        return {"target": target, "kind": kind, "parameters": parameters}

    def problem(self, target: str) -> str:
        """Return why a job's target cannot run, without reading it; empty if it exists."""
        if not os.path.isfile(os.path.join(self.root, target)):  # noqa: PTH113, PTH118 - polled often
            return f"The file {target} is missing. Restore it, or choose another file for the job."
        try:
            if target.startswith("../") or not target.endswith((".ipynb", FLOW)):
                kind_of(self.path(target))  # a rename has put it out of reach
        except TargetError as error:
            return str(error)
        return ""

    def path(self, target: str) -> Path:
        """Return the absolute path of a target.

        Raises:
            TargetError: Outside of the folder.
        """
        path = (self.root / target).resolve()  # an absolute path replaces the root here
        if not path.is_relative_to(self.root):
            raise TargetError(
                f"{target!r} is outside the server's root folder. Move the file, or use a "
                "relative path such as 'notebooks/report.ipynb'."
            )
        return path


def _rows_of(step: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    with contextlib.suppress(ValueError, TypeError):  # the flow's own check reports it
        return [row for row in as_rows(step.get("parameters")) if isinstance(row, Mapping)]
    return []


def _takes_payload(entry: Mapping[str, Any]) -> bool:
    """Return whether a job may start a node with its ``payload``."""
    if entry["type"] == "inject":
        return not entry.get("once")
    node_class = installed().get(entry["type"])
    return node_class is not None and node_class.spec.button == "press"


def _payload_field(job: Job) -> str:
    """Return the field by which a job sets the parameter ``payload``, empty when it does not."""
    if getattr(job.trigger, "parameter", "") == "payload":
        return "trigger.parameter"
    return "" if job.parameters.get("payload") is None else "parameters.payload"


def _check_apprise_url(to: str, field: str) -> None:
    """Refuse an Apprise URL that cannot work; a stored one was checked when it was entered."""
    if is_apprise_receiver(to) and not references_in(to):
        try:
            Destination(to)
        except FlowError as error:
            raise FieldError((field, str(error))) from None


def _check_error_text(notify: Notify, field: str) -> None:
    """Refuse ``include_error`` where it has no effect."""
    if notify.include_error and not notify.to.startswith("mailto:"):
        text = "Only an email leaves out the error message. Turn this option off."
        raise FieldError((field, text))
    if notify.include_error and "failure" not in notify.on:
        raise FieldError((field, "Only a failed run has an error message. Also notify on failure."))


def _check_attachments(notify: Notify, field: str) -> None:
    """Refuse attachments that would never be sent."""
    if notify.attach and not notify.to.startswith("mailto:"):
        text = "Only an email can have attachments. Send to mailto:ADDRESS, or attach nothing."
        raise FieldError((field, text))
    if notify.attach and set(notify.on) == {"failure"}:
        text = "A failed run has no report to attach. Also notify on success."
        raise FieldError((field, text))


def _check_pattern(pattern: str) -> None:
    """Raise `FieldError` for a pattern that cannot match files below the server's root."""
    path = Path(pattern)
    try:
        if path.anchor or ".." in path.parts:
            raise ValueError("it is outside the server's root folder")
        if any("**" in part and part != "**" for part in path.parts):  # glob would take it for *
            raise ValueError("'**' can only be an entire path component")
        next(Path("/dev/null").glob(pattern), None)
    except (ValueError, NotImplementedError) as error:
        text = (
            f"Invalid file pattern {pattern!r}: {str(error).lower()}. Use a pattern relative to "
            "the server's root folder, such as 'data/*.csv'."
        )
        raise FieldError(("trigger.path", text)) from None


def refuse_no_effect(job: Job, stored: Job | None = None) -> None:
    """Refuse options that were set and would be ignored.

    A default counts as not set, since forms send every field.

    Args:
        job: The new or changed job.
        stored: The job before the change. Values that it has already are accepted, so that a
            stored job can always be edited.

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
            yield (
                "catch_up",
                "files that changed during downtime start a single run. Use once or skip.",
            )
    elif job.catch_up != "once" and not isinstance(trigger, TimeTrigger):
        yield "catch_up", "the job has no schedule, so it cannot miss runs. Remove the option."
    if isinstance(trigger, NoTrigger) and job.when_busy != "wait":
        yield "when_busy", "manual runs are always queued. Add a trigger, or remove the option."
    if isinstance(trigger, TimeTrigger) and trigger.parameter in job.parameters:
        yield f"parameters.{trigger.parameter}", "the due time replaces it. Remove the value."
    if not job.retries.times:
        for name, field in Retries.model_fields.items():
            if getattr(job.retries, name) != field.default:
                yield f"retries.{name}", "the job has no retries. Set retries.times."
    if job.placement is not None:
        for name in job.placement.model_dump(exclude_defaults=True):
            if name not in ("labels", "resources", "bring_packages"):
                yield f"placement.{name}", "jobs use only labels and resources. Remove it."


def _value(job: Job, field: str) -> Any:
    part, _, name = field.partition(".")
    if part == "parameters":  # it is the pair that conflicts
        return job.parameters.get(name), getattr(job.trigger, "parameter", "")
    return getattr(getattr(job, part), name, None) if name else getattr(job, part)


def stored_parameters(
    store: SecretStore, target: Path, values: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the values of parameters with references in place of secrets.

    Raises:
        PlatformError: The secrets cannot be stored.
    """
    if kind_of(target) == "notebook":
        return with_references(store, values)
    texts = {k: v for k, v in values.items() if isinstance(v, str) and k not in STARTING}
    if not texts:
        return dict(values)
    declared = set[str]()
    with contextlib.suppress(TargetError):  # an old job's file may be gone
        declared = secret_parameters(read_flow(target).entries())
    declared |= {name for name, text in texts.items() if is_named_secret(name, text)}
    return dict(values) | store.extract_with(
        target,
        lambda intake: {
            k: intake.parameter(k, v, is_secret=k in declared) for k, v in texts.items()
        },
    )


def stored_notify(store: SecretStore, notify: Notify) -> Notify:
    """Return a notification with a reference in place of the password or key in its URL.

    All of an Apprise URL after its scheme is secret.
    """
    if is_apprise_receiver(notify.to) and not references_in(notify.to):
        scheme, _, rest = notify.to.strip().partition("://")
        reference = store.extract_with("notifications", lambda intake: intake.reference("to", rest))
        prefix = PREFIX if scheme == "https" else ""
        return notify.model_copy(update={"to": f"{prefix}{scheme}://{reference}"})
    moved = store.extract_with("notifications", lambda intake: intake.fields({"to": notify.to}, ""))
    return notify.model_copy(update=moved)
