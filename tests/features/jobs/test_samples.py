"""The metrics of jobs."""

import pytest

from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.samples import job_samples
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.telemetry.metrics import METRICS

HOUR = 3600
SUCCESS = {"state": "succeeded", "scheduled": 6 * HOUR, "started": 6 * HOUR, "finished": 7 * HOUR}
TODAY = {"scheduled": 30 * HOUR, "started": 30 * HOUR}


def measured(store, runs, *, paused=False):
    """Return the samples of a job that is due daily at 6:00, at noon of its second day."""
    trigger = {"kind": "cron", "cron": "0 6 * * *"}
    job = Job(id="j", name="daily", target="a.ipynb", created=0, trigger=trigger, paused=paused)
    store[JobTable].put(job, due=None if paused else 54 * HOUR)
    store[RunTable].add_all(JobRun(id=str(at), job="j", **run) for at, run in enumerate(runs))
    samples = job_samples(store, 36 * HOUR)
    assert all(tuple(each.labels) == METRICS[each.name].labels for each in samples)
    return {
        each.name.removeprefix("vgd_job_"): each.labels.get("state", each.value) for each in samples
    }


def test_a_failure_after_a_success(store):
    failure = {**TODAY, "state": "failed", "finished": 30 * HOUR + 5}
    assert measured(store, [SUCCESS, failure]) == {
        "last_success_timestamp_seconds": 7 * HOUR,
        "last_duration_seconds": 5,
        "state": "failed",
        "paused": 0,
        "next_due_timestamp_seconds": 54 * HOUR,
        "overdue_seconds": 0,
        "success_overdue_seconds": 4 * HOUR,
    }


@pytest.mark.parametrize(
    ("runs", "paused", "overdue_hours", "late_hours"),
    [
        ([SUCCESS, {**TODAY, "state": "succeeded", "finished": 31 * HOUR}], False, 0, 0),
        ([SUCCESS, {**TODAY, "state": "running"}], False, 4, 4),
        ([{**TODAY, "state": "running"}], False, 0, 0),
        ([{"scheduled": 30 * HOUR}], False, 6, 0),
        ([{"scheduled": 30 * HOUR, "backfill": "b"}], False, 0, 0),
        ([{**SUCCESS, "state": "failed"}], False, 0, 30),
        ([SUCCESS], True, 0, 4),
        ([], True, 0, 0),
    ],
)
def test_how_late_a_job_is(store, runs, paused, overdue_hours, late_hours):
    values = measured(store, runs, paused=paused)
    assert values["overdue_seconds"] == overdue_hours * HOUR
    assert values.get("success_overdue_seconds", 0) == late_hours * HOUR
