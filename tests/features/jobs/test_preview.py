"""What is told of jobs before they are kept, and of runs before they are due."""

import json
from datetime import UTC, datetime

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.preview import MAX_PER_DAY, preview, scheduled_runs
from vgd_kernel.features.jobs.validation import JobValidator

NOW = datetime(2026, 12, 17, 12, 0, tzinfo=UTC).timestamp()
DAY_S = 86_400.0


def test_when_a_job_runs_is_told_though_its_target_is_missing(tmp_path):
    told = preview({"trigger": {"kind": "interval", "every_s": 60}}, JobValidator(tmp_path), NOW)
    assert [field for field, _ in told.problems] == ["target"]
    assert (told.when, told.next[:2]) == ("every 1 min", (NOW + 60, NOW + 120))


def test_the_form_names_the_notebook_variables_that_are_frozen(tmp_path):
    flow = Flow()
    flow.add("debug")
    fields = {"target": "a.flow.json", "trigger": {"kind": "interval", "every_s": 60}}
    flow.save(tmp_path / "a.flow.json")
    assert preview(fields, JobValidator(tmp_path), NOW).warnings == ()

    source = {"id": "v", "type": "notebook variable", "variable": "sales", "snapshot": "data"}
    (tmp_path / "a.flow.json").write_text(json.dumps([*flow.entries(), source]), "utf-8")
    (warning,) = preview(fields, JobValidator(tmp_path), NOW).warnings
    assert warning.startswith("The notebook variable “sales” is frozen into this job")


def test_of_a_wrong_trigger_no_times_are_told(tmp_path):
    fields = {"target": "a.ipynb", "trigger": {"kind": "cron", "cron": "99 * * * *"}}
    told = preview(fields, JobValidator(tmp_path), NOW)
    assert [field for field, _ in told.problems] == ["trigger.cron", "target"]
    assert (told.when, told.next) == ("", ())


def test_a_job_that_runs_all_the_time_leaves_room_for_the_other_days_of_a_calendar():
    job = Job.model_validate(
        {"id": "a", "created": NOW, "target": "a", "trigger": {"kind": "cron", "cron": "* * * * *"}}
    )
    found = scheduled_runs([job], NOW, NOW + 3 * DAY_S)
    days = [int((due - NOW) // DAY_S) for _, due in found]
    assert [days.count(day) for day in range(3)] == [MAX_PER_DAY] * 3


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"target": ""}, "target"),
        ({"trigger": {"kind": "jobs", "jobs": []}}, "trigger.jobs"),
        ({"trigger": {"kind": "file", "path": ""}}, "trigger.path"),
        ({"trigger": {"kind": "topic", "topic": ""}}, "trigger.topic"),
    ],
)
@pytest.mark.asyncio
async def test_an_empty_field_is_a_problem_of_that_field(schedule, fields, field):
    assert field in dict((await schedule.preview({"target": "report.ipynb", **fields})).problems)
