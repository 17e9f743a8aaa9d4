"""Jobs and their runs over REST; the answers fit the description (`call` checks them)."""

import json
import time
from itertools import pairwise

import pytest

NIGHTLY = {"kind": "cron", "cron": "0 3 * * *", "timezone": "Asia/Tokyo"}
LEAP_DAY = {**NIGHTLY, "cron": "0 3 29 2 *"}
"""For a test that counts runs: the nightly one may become due meanwhile."""


@pytest.fixture
def report(jp_root_dir):
    cell = {"cell_type": "code", "metadata": {"tags": ["parameters"]}, "source": "n: int = 1\n"}
    text = json.dumps({"cells": [cell], "metadata": {"kernelspec": {"name": "python3"}}})
    (jp_root_dir / "report.ipynb").write_text(text)
    return "report.ipynb"


async def test_a_job_is_made_changed_run_cancelled_and_removed(call, report, monkeypatch):
    # the run waits for a scheduler that this server lacks, and cancelling waits for that attempt
    monkeypatch.setattr("vgd_kernel.services.heavy.cluster_tasks.CONNECT_LIMIT_S", 5)
    # 1. Made, with all that a job says of itself.
    fields = {
        "target": report, "trigger": LEAP_DAY, "retries": {"times": 2}, "timeout_s": 60,
        "notify": [{"to": "mailto:ops@plant.example"}], "placement": {"labels": {"site": "x"}},
    }  # fmt: skip
    job = await call("POST", "/jobs", body=fields, expect=201)
    assert (job["name"], job["owner"], job["last_run"]) == ("report", "ada", None)
    assert (await call("GET", "/jobs"))["jobs"] == [job]
    # 2. Changed: what is not named stays.
    changed = await call("PATCH", "/jobs/{id}", id=job["id"], body={"at_once": 2})
    assert changed["next_run"] == job["next_run"]
    assert changed["trigger"] == LEAP_DAY | {"parameter": ""}
    assert (await call("POST", "/jobs/{id}/pause", id=job["id"]))["next_run"] is None
    resumed = await call("POST", "/jobs/{id}/resume", id=job["id"])
    assert resumed["next_run"] == job["next_run"]
    assert "watermarks" not in await call("POST", "/jobs/{id}/reset-watermarks", id=job["id"])
    assert await call("GET", "/jobs/{id}/watermarks", id=job["id"]) == {"watermarks": []}
    await call("POST", "/jobs/{id}/reset-watermarks", id=job["id"], body={"step": ""}, expect=400)
    # 3. Run by hand, and cancelled.
    body = {"parameters": {"n": 3}}
    run = await call("POST", "/jobs/{id}/runs", id=job["id"], body=body, expect=202)
    assert (run["cause"], run["parameters"]) == ("asked by ada", {"n": 3})
    names = {"id": job["id"], "run": run["id"]}
    ended = await call("POST", "/jobs/{id}/runs/{run}/cancel", **names)
    assert (ended["state"], ended["error"]) == ("cancelled", "cancelled by ada")
    assert await call("GET", "/jobs/{id}/runs/{run}", **names, query={"wait_s": "1"}) == ended
    assert (await call("GET", "/jobs/{id}/runs", id=job["id"]))["runs"] == [ended]
    scheduled = ended["scheduled"]
    assert (await call("GET", "/runs", query={"from": str(scheduled)}))["runs"] == [ended]
    assert (await call("GET", "/runs", query={"to": str(scheduled)}))["runs"] == []
    log = await call("GET", "/jobs/{id}/runs/{run}/log", **names)
    assert log["next"] == len(log["text"])
    # 4. Removed.
    await call("DELETE", "/jobs/{id}", id=job["id"], expect=204)
    await call("GET", "/jobs/{id}", id=job["id"], expect=404)


@pytest.mark.exhaustive
async def test_all_wrong_fields_of_a_job_are_named_at_once(call, report):
    fields = {"target": report, "trigger": {"kind": "interval"}, "at_once": 0}
    answer = await call("POST", "/jobs", body=fields, expect=400)
    assert [problem["field"] for problem in answer["problems"]] == ["trigger.every_s", "at_once"]


@pytest.mark.exhaustive
async def test_what_a_file_can_be_given_is_told_before_there_is_a_job(call, report):
    form = await call("GET", "/jobs/form", query={"target": report})
    assert form["parameters"] == [{"name": "n", "default": 1, "kind": "int", "help": ""}]
    await call("GET", "/jobs/form", query={"target": "none.ipynb"}, expect=400)


@pytest.mark.integration
async def test_a_message_starts_the_jobs_that_wait_for_its_topic(call, report):
    trigger = {"kind": "topic", "topic": "plant/+/done", "parameter": "n"}
    fields = {"target": report, "trigger": trigger}
    job = await call("POST", "/jobs", body=fields, expect=201)
    for topic, jobs in (("plant/press/done", [job["id"]]), ("plant/done", [])):
        answer = await call("POST", "/events", body={"topic": topic, "payload": 7}, expect=202)
        assert [run["job"] for run in answer["runs"]] == jobs
    (run,) = (await call("GET", "/jobs/{id}/runs", id=job["id"]))["runs"]
    assert (run["cause"], run["parameters"]) == ("message on plant/press/done", {"n": 7})


async def test_a_form_is_told_the_next_times_and_what_is_wrong(call, report):
    draft = {"target": report, "trigger": NIGHTLY, "parameters": {"n": "many"}, "at_once": 0}
    told = await call("POST", "/jobs/check", body=draft)
    assert told["when"] == "at 03:00 every day, Asia/Tokyo"
    assert [later - due for due, later in pairwise(told["next"])] == [86_400.0] * 3
    assert [problem["field"] for problem in told["problems"]] == ["at_once"]
    told = await call("POST", "/jobs/check", body={**draft, "at_once": 1})
    assert [problem["field"] for problem in told["problems"]] == ["parameters.n"]
    # a job of its defaults is a job
    await call("POST", "/jobs", body={**told["defaults"], "target": report}, expect=201)


@pytest.mark.exhaustive
async def test_a_calendar_is_told_what_comes(call, report):
    job = await call("POST", "/jobs", body={"target": report, "trigger": NIGHTLY}, expect=201)
    due = job["next_run"]
    span = {"from": str(due), "to": str(due + 86_400)}
    told = await call("GET", "/runs/coming", query=span)
    assert told["coming"] == [{"job": job["id"], "due": due}]
    # each day has its number, however many there are; in a later month, so that none runs now
    month = time.gmtime(due + 60 * 86_400).tm_mon
    often = {"target": report, "trigger": {"kind": "cron", "cron": f"* * * {month} *"}}
    every = await call("POST", "/jobs", body=often, expect=201)
    at = ",".join(str(every["next_run"] + day * 86_400) for day in range(4))
    days = (await call("GET", "/runs/days", query={"at": at}))["days"]
    assert days == [{"coming": 1441}] * 3
    await call("GET", "/runs/days", query={"at": "today"}, expect=400)
    assert await call("POST", "/runs/hold", body={"seconds": 0}) == {"unrepeatable": {}}
    await call("DELETE", "/jobs/{id}", id=every["id"], expect=204)
    await call("PATCH", "/jobs/{id}", id=job["id"], body={"paused": True})
    assert (await call("GET", "/runs/coming", query=span))["coming"] == []


@pytest.mark.integration
async def test_a_past_range_is_previewed_queued_and_cancelled(call, report):
    fields = {"target": report, "trigger": {**NIGHTLY, "parameter": "n"}}
    id = (await call("POST", "/jobs", body=fields, expect=201))["id"]
    path, days = "/jobs/{id}/backfills", {"start": "2025-03-01", "end": "2025-03-31"}
    preview = await call("POST", path, id=id, body={**days, "dry_run": True})
    assert preview["times"][0] == {"due_time": "2025-03-01T03:00:00+09:00", "action": "run"}
    await call("POST", path, id=id, body={"start": "2001-01-01"}, expect=400)
    backfill = (await call("POST", path, id=id, body=days, expect=202))["backfill"]
    ended = await call("POST", path + "/{backfill}/cancel", id=id, backfill=backfill["id"])
    assert (ended["state"], ended["done"], ended["total"]) == ("cancelled", 31, 31)
    assert (await call("GET", path, id=id))["backfills"] == [ended]
    await call("POST", path + "/{backfill}/cancel", id=id, backfill="none", expect=404)


async def test_an_owner_reads_a_notebooks_secret_parameter_as_it_was_set(call, report, keeper):
    parameters = {"n": 2, "db_password": "open sesame", "pin_secret": 4711}
    fields = {"target": report, "parameters": parameters}
    job = await call("POST", "/jobs", body=fields, expect=201)
    listed = (await call("GET", "/jobs"))["jobs"][0]
    changed = await call("PATCH", "/jobs/{id}", id=job["id"], body={"at_once": 2})
    assert job["parameters"] == listed["parameters"] == changed["parameters"] == parameters
    assert "sesame" not in await (await keeper.get()).schedule.describe_all()


@pytest.mark.exhaustive
async def test_a_job_is_warned_of_what_its_sandbox_will_refuse(call, jp_root_dir, report):
    (jp_root_dir / "fetch.ipynb").write_text(
        (jp_root_dir / report).read_text().replace("= 1", "= vgd.secret('n')")
    )
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "a", "z": "t", "type": "notebook", "notebook": "fetch.ipynb"},
        {"id": "b", "z": "t", "type": "http request", "url": "https://example.org/rates"},
    ]
    (jp_root_dir / "steps.flow.json").write_text(json.dumps(flow))
    fields = {"name": "each night", "target": "steps.flow.json"}
    job = await call("POST", "/jobs", body=fields, expect=201)
    assert "warnings" not in job
    await call("PATCH", "/jobs/{id}/sandbox", id=job["id"], body={"enabled": True})
    host, secret = warnings = (await call("POST", "/jobs/check", body=fields))["warnings"]
    assert "`vgd sandbox grant 'each night' --job --host example.org:443`," in host
    assert "`vgd sandbox grant 'each night' --job --node notebook`." in secret
    assert (await call("PATCH", "/jobs/{id}", id=job["id"], body={}))["warnings"] == warnings
    grants = {"hosts": ["example.org"], "nodes": ["notebook"]}
    await call("PATCH", "/jobs/{id}/sandbox", id=job["id"], body={"grants": grants})
    assert (await call("POST", "/jobs/check", body=fields))["warnings"] == []
