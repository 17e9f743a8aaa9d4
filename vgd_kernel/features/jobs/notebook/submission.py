"""Creates the job of a ``schedule()`` call, or updates the one that it replaces."""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from pydantic_core import to_jsonable_python

from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.features.jobs.notebook.generated_files import runs_file
from vgd_kernel.features.jobs.notebook.schedule_calls import ScheduleCall
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.parameters import Parameter, ParameterError, typed
from vgd_kernel.services.base_client import request_value
from vgd_kernel.services.local_zone import with_zone
from vgd_kernel.toolkit.security.literal_secrets import references_in

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

Json = Mapping[str, Any]

logger = logging.getLogger(__name__)


class Spelling(NamedTuple):
    """The names of the call and its options, for messages."""

    call: str = "schedule()"
    name: str = "name="
    replace: str = "replace=True"


PYTHON = Spelling()


class Submission:
    """One ``schedule()`` call and the job that it updates.

    Attributes:
        previous: The ID of the job that the call made when its cell ran before, or empty.
        is_interactive: The call is in a cell, which keeps the job that it made.
    """

    def __init__(
        self,
        server: Client,
        space: str,
        targets: Sequence[str],
        plan: Json,
        *,
        replace: bool | None,
        spelling: Spelling = PYTHON,
        # not warnings.warn, which would end the scripts that run with -W error
        warn: Callable[[str], None] = logger.warning,
    ) -> None:
        """``targets`` has the file, the flow's name or both, and ``plan`` has the other fields."""
        self._server, self._space, self._plan, self._replace = server, space, plan, replace
        self._spelling, self._warn = spelling, warn
        self._call = None if replace is False else ScheduleCall.current(space, targets, plan)
        self._jobs = [] if replace is False else server.jobs()
        ids = {job["id"] for job in self._jobs}
        self._receipt = self._call.previous(ids) if self._call else None
        self.previous = self._receipt.job if self._receipt else ""
        self.is_interactive = self._call is not None and not replace

    def unclaimed(self, files: Collection[Path]) -> list[str]:
        """Return the IDs of this name's jobs that run one of the files and belong to no cell."""
        claimed = {each.job for each in self._call.receipts} if self._call else set()
        return [
            job["id"]
            for job in self._jobs
            if job["name"] == self._plan["name"] and job["id"] not in claimed
            if any(runs_file(job, file, self._server, self._space) for file in files)
        ]

    def check(self, files: Collection[Path], *, is_named: bool) -> None:
        """Refuse what `send` would refuse, before a file that a job runs is overwritten."""
        ids = self.unclaimed(files)
        if not self._replace and not self._receipt:
            self._updated_among([job for job in self._jobs if job["id"] in ids], is_named=is_named)

    def _updated_among(self, twins: Sequence[Json], *, is_named: bool) -> Sequence[Json]:
        """Return those jobs of this name and file that a call without ``replace`` may mean.

        Raises:
            FlowError: A script may as well mean another job, since its parameters differ.
        """
        values = self._plan.get("parameters", {})
        same = [job for job in twins if _are_stored_as(values, job.get("parameters", {}))]
        if same or is_named or not twins:
            return same or twins
        if self._call:  # the calls of a notebook keep their own jobs, as in a loop over regions
            claimed = {each.job for each in self._call.receipts}
            return [job for job in twins if job["id"] not in claimed]
        raise FlowError(
            f'The job "{twins[0]["name"]}" already runs {twins[0]["target"]} with other '
            f"parameters. To add a second job, give it its own {self._spelling.name}. To change "
            f"this one, pass {self._spelling.replace}."
        )

    def send(self, target: str, *, is_named: bool, switching: Collection[str] = ()) -> Json:
        """Create or update the job, and return it.

        Args:
            is_named: The user chose the name, so it identifies a job whatever that runs.
            switching: The IDs of jobs that run the same flow from another file.
        """
        name = self._plan["name"] or Path(target).name.partition(".")[0]
        namesakes = [job for job in self._jobs if job["name"] == name]
        twins = [
            job
            for job in namesakes
            if job["id"] in switching or runs_file(job, Path(target), self._server, self._space)
        ]
        replaced: Sequence[Json]
        if self._replace:
            replaced = twins or (namesakes if is_named else [])
        else:
            replaced = [] if self._receipt else self._updated_among(twins, is_named=is_named)
        if self._receipt:
            job = self._update(self.previous, target, self._receipt.settings)
        elif len(replaced) > 1:
            raise FlowError(
                f'{len(replaced)} jobs are named "{name}", so it is unclear which one to replace. '
                f"Remove all but one: {', '.join(job['id'] for job in replaced)}."
            )
        elif replaced and not self._replace:
            job = self._update(replaced[0]["id"], target, ())
        elif replaced:
            job = self._update(replaced[0]["id"], target, JobPlan.model_fields.keys() - {"paused"})
            omitted = JobPlan.model_fields.keys() - {"target", *self._plan}
            if lost := sorted(x for x in omitted if replaced[0].get(x) != job.get(x)):
                self._warn(
                    f'The job "{name}" was replaced, and lost these settings: {", ".join(lost)}. '
                    f"Pass them to {self._spelling.call} to keep them."
                )
        else:
            job = self._server.create_job(target, **self._plan)
            if self._replace and namesakes:
                self._warn(
                    f'The job "{name}" (ID {namesakes[0]["id"]}) runs another file, '
                    f"{namesakes[0]['target']}, so it was not replaced, and now both run. Remove "
                    f"one, and pass {self._spelling.name} to replace a job whatever it runs."
                )
        if self._call:
            self._call.record(job["id"], self._receipt)
        return job

    def _update(self, id: str, target: str, reset: Collection[str]) -> Json:
        """Change a job. The settings in ``reset`` get their defaults unless the call has them."""
        defaults = to_jsonable_python(dict(JobPlan(target=target)))
        fields = {name: defaults[name] for name in reset if name in defaults} | dict(self._plan)
        fields |= {"target": target, "trigger": with_zone(fields["trigger"])}
        job = self._server.change_job(id, **fields)
        if not self._replace:
            say(f'Updated the job "{job["name"]}".', error=not self.is_interactive)
        return job


def _are_stored_as(values: Json, stored: Json) -> bool:
    """Return whether a call's parameters are a job's, which the server has converted."""

    def is_same(value: Any, other: Any) -> bool:
        with suppress(ParameterError):
            value = typed(Parameter("", other, type(other).__name__), value)
        return value == other or bool(references_in(str(other)))  # a secret cannot be compared

    values = request_value(values)
    return values.keys() == stored.keys() and all(is_same(values[k], stored[k]) for k in values)
