"""The recipients and contents of notifications when a run ends."""

import pytest

from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.notifier import notices, text

HOUR = 3600.0


def run(state, finished):
    return JobRun(id="r", job="j", scheduled=finished, finished=finished, state=state, error="why")


@pytest.mark.parametrize(
    ("before", "now", "occasion"),
    [
        (None, ("failed", 0), "failure"),
        (None, ("succeeded", 0), None),
        (("succeeded", 0), ("failed", 1), "failure"),
        (("failed", 0), ("failed", HOUR / 2), None),
        (("failed", 0), ("failed", 24 * HOUR), "failure"),
        (("failed", 0), ("succeeded", 1), "recovery"),
        (("succeeded", 0), ("succeeded", 1), None),
        (("failed", 0), ("cancelled", 1), None),
    ],
)
def test_a_failure_and_the_recovery_are_told_but_not_every_minute(before, now, occasion):
    to = [{"to": "log"}, {"to": "mailto:a@b", "on": ["failure"]}, {"to": "log", "on": ["recovery"]}]
    job = Job(id="j", target="a.ipynb", name="daily", created=0, notify=to)
    told = notices(job, run(*now), before and run(*before))
    assert [(notice.to, notice.on) for notice in told] == {
        None: [],
        "failure": [("log", "failure"), ("mailto:a@b", "failure")],
        "recovery": [("log", "recovery"), ("log", "recovery")],
    }[occasion]


def test_the_text_names_job_run_and_reason():
    job = Job(id="j", target="a.ipynb", name="daily", created=0, notify=[{"to": "log"}])
    (notice,) = notices(job, run("failed", 0), None)
    assert text(notice) == (
        "The job daily failed.\n\nDue: 1970-01-01 00:00:00 UTC\nRun: r, attempt 1\n\nwhy"
    )


FAILURE = {
    "failed_step": "load orders",
    "error_type": "KeyError",
    "error": "no total at 06:00:01 in https://ada:tulip-77@shop.example/a?api_key=k3yk3yk3y",
    "due_time": "2026-07-01T00:30:00+02:00",
}


@pytest.mark.parametrize("options", [{}, {"include_error": True}])
def test_an_email_has_step_type_and_local_time_and_the_masked_message_on_request(options):
    job = Job(id="j", target="a.ipynb", created=0, notify=[{"to": "mailto:a@b", **options}])
    (notice,) = notices(job, run("failed", 0).model_copy(update=FAILURE), None)
    email = text(notice)
    facts = {
        "Due: 2026-07-01 00:30:00 UTC+02:00",
        "Failed step: load orders",
        "Error type: KeyError",
    }
    assert facts <= set(email.splitlines())
    assert ("no total at 06:00:01" in email) == bool(options)
    assert "tulip" not in email
    assert "k3y" not in email


@pytest.mark.parametrize(
    ("change", "count"),
    [
        ({"error": FAILURE["error"].replace("06:00:01", "06:01:02")}, 0),
        ({"error": "no price"}, 1),
        ({"error_type": "OSError"}, 1),
        ({"failed_step": "store orders"}, 1),
    ],
)
def test_only_the_same_failure_is_a_repetition(change, count):
    job = Job(id="j", target="a.ipynb", created=0, notify=[{"to": "log"}])
    before = run("failed", 0).model_copy(update=FAILURE)
    assert len(notices(job, run("failed", 60).model_copy(update=FAILURE | change), before)) == count
