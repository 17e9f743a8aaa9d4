"""Jobs and runs as rows: what is due is taken once, what is old goes, what was there stays."""

import pytest

from vgd_kernel.features.jobs.model import Job, JobRun, Keep
from vgd_kernel.features.jobs.store.jobs import DueUpdate, JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store import Store
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database


@pytest.fixture
def store(tmp_path):
    opened = Store(tmp_path / "state")
    yield opened
    opened.close()


def job(id="j1", **fields):
    return Job(**{"id": id, "target": "a.ipynb", "created": 1.0, "owner": "ada", **fields})


def run(id="r1", **fields):
    return JobRun(**{"id": id, "job": "j1", "scheduled": 60.0, **fields})


def ended(id, scheduled):
    return run(id, state="succeeded", scheduled=scheduled, finished=scheduled)


def test_a_job_is_kept_changed_and_removed_with_its_runs(store):
    store[JobTable].put(job(), due=60.0)
    store[JobTable].change(job(name="b"))
    (found,) = store[JobTable].all()
    assert (found.job, found.due, found.had) == (job(name="b"), 60.0, None)
    assert store[RunTable].add(run())
    store[JobTable].remove("j1")
    assert store[JobTable].get("j1") is None
    assert store[RunTable].get("r1") is None
    assert not store[RunTable].add(run())


def test_a_due_time_is_taken_once_whoever_else_has_read_it(store):
    store[JobTable].put(job(), due=60.0)
    store[JobTable].put(job("j2"), due=61.0)
    assert store[JobTable].next_due() == 60.0
    (found,) = store[JobTable].due(60.0, most=10)
    assert store[JobTable].take([DueUpdate(found, [run("r1")], 120.0, 60.0)]) == [run("r1")]
    assert store[JobTable].take([DueUpdate(found, [run("r2")], 120.0, 60.0)]) == []
    assert [each.id for each in store[RunTable].of("j1")] == ["r1"]
    (again, other) = store[JobTable].all()
    assert (again.due, again.had, other.due) == (120.0, 60.0, 61.0)


def test_what_is_due_is_found_without_looking_at_all_jobs(store):
    query = "SELECT body, due, had FROM scheduled_job WHERE due <= ? ORDER BY due LIMIT ?"
    plan = str(store.database.read(f"EXPLAIN QUERY PLAN {query}", (1.0, 1)))
    assert "USING INDEX scheduled_job_by_due" in plan
    query = "SELECT body FROM scheduled_job WHERE json_extract(body, '$.trigger.job') = ?"
    plan = str(store.database.read(f"EXPLAIN QUERY PLAN {query}", ("j",)))
    assert "USING INDEX scheduled_job_after" in plan


def test_the_newest_runs_stay_and_the_dropped_ones_are_told(store):
    store[JobTable].put(job(), due=None)
    for number in range(4):
        store[RunTable].add(run(f"r{number}", scheduled=float(number)))
        dropped = store[RunTable].end(ended(f"r{number}", float(number)), Keep(runs=2))
        assert [each.id for each in dropped] == ([f"r{number - 2}"] if number > 1 else [])
    assert [each.id for each in store[RunTable].of("j1")] == ["r3", "r2"]


def test_runs_older_than_so_many_days_go_but_never_one_that_waits(store):
    store[JobTable].put(job(), due=None)
    for old in (ended("old", 0.0), run("waits", scheduled=1.0), run("new", scheduled=90_000.0)):
        store[RunTable].add(old)
    dropped = store[RunTable].end(ended("new", 90_000.0), Keep(days=1))
    assert [each.id for each in dropped] == ["old"]
    assert [each.id for each, _ in store[RunTable].unfinished()] == ["waits"]


def test_runs_are_found_by_time_and_the_last_one_by_job(store):
    for name in ("j1", "j2"):
        store[JobTable].put(job(name), due=None)
    for each in (run("a", scheduled=1), run("b", scheduled=2), run("c", job="j2", scheduled=3)):
        store[RunTable].add(each)
    assert [each.id for each in store[RunTable].between(2, 9, most=5)] == ["c", "b"]
    assert {name: each.id for name, each in store[RunTable].last().items()} == {
        "j1": "b",
        "j2": "c",
    }
    assert store[RunTable].last_of("j1").id == "b"


def test_jobs_of_an_older_version_go_on(tmp_path):
    database = Database(tmp_path / "vgd.sqlite", MIGRATIONS[:4])
    with database.transaction() as connection:
        for row in (
            "job VALUES ('j1', 'a', 'a.ipynb', '0 6 * * *', 'UTC', '{\"n\": 1}', 1, 'ada', 5)",
            "job VALUES ('j2', 'b', 'b.ipynb', '', 'UTC', '{}', 0, 'ada', 6)",
            "job_run VALUES ('r1', 'j1', 'failed', 1, NULL, 2, 3, '', '{\"sum\": 3}', 'why')",
        ):
            connection.execute(f"INSERT INTO {row}")
    database.close()
    store = Store(tmp_path)
    first, second = (found.job for found in store[JobTable].all())
    assert first.model_dump(exclude_defaults=True) == {
        "id": "j1", "name": "a", "target": "a.ipynb", "paused": True, "parameters": {"n": 1},
        "trigger": {"cron": "0 6 * * *"}, "catch_up": "skip", "owner": "ada", "created": 5.0,
    }  # fmt: skip
    assert second.trigger.kind == "none"
    found = store[RunTable].get("r1")
    assert (found.state, found.started, found.results, found.error) == (
        "failed", 2.0, {"sum": 3}, "why",
    )  # fmt: skip
    store.close()
