"""Jobs and runs after their files have moved, or are gone."""

import json

import pytest

from vgd_kernel.features.jobs.execution import MOVED
from vgd_kernel.features.jobs.file_trigger import scan_files
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.runner import refuse_empty
from vgd_kernel.features.jobs.store.jobs import JobFileTable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.services.moves import Move


async def move(schedule, root, old, new):
    (root / old).rename(root / new)
    await schedule.follow_move(Move(root / old, root / new))


@pytest.mark.asyncio
async def test_a_waiting_run_takes_the_renamed_file_and_not_its_successor(
    schedule, root, runner, finished
):
    job = await schedule.create({"target": "report.ipynb"})
    await schedule.run_now(job.id)
    await runner.began.wait()
    await schedule.run_now(job.id)
    await move(schedule, root, "report.ipynb", "daily.ipynb")
    (root / "report.ipynb").write_text("{}")
    runner.ends.set()
    assert {run.state for run in await finished(schedule, job, 2)} == {"succeeded"}
    assert [name for name, _ in runner.asked] == ["report.ipynb", "daily.ipynb"]


@pytest.mark.asyncio
async def test_runs_and_watched_files_follow_a_folder(schedule, store, root, runner, finished):
    (root / "a").mkdir()
    (root / "a/t.csv").write_text("n")
    (root / "report.ipynb").rename(root / "a/report.ipynb")
    trigger = {"kind": "file", "path": "a/*.csv", "parameter": "of"}
    job = await schedule.create({"target": "a/report.ipynb", "trigger": trigger})
    runner.ends.set()
    await schedule.run_now(job.id)
    await finished(schedule, job)
    runner.ends.clear()
    runner.began.clear()
    going = await schedule.run_now(job.id)
    await runner.began.wait()
    await schedule.run_now(job.id, {"of": [str(root / "a/t.csv")]})

    await move(schedule, root, "a", "b [1]")
    runner.error = FlowError("no such folder")
    runner.ends.set()
    runs = await finished(schedule, job, 3)

    moved = await schedule.get(job.id)
    assert (moved.target, moved.trigger.path) == ("b [1]/report.ipynb", "b [[]1]/*.csv")
    assert list(scan_files(root, moved.trigger.path)) == ["b [1]/t.csv"]
    assert store[JobFileTable].get(job.id, moved.trigger.path) == scan_files(
        root, moved.trigger.path
    )
    assert runner.asked[-1][1] == {"of": [str(root / "b [1]/t.csv")]}
    assert (await schedule.run(job.id, going.id)).error == MOVED
    assert all((root / run.output).is_file() for run in runs)


@pytest.mark.asyncio
async def test_a_job_is_marked_for_as_long_as_its_file_is_gone(schedule, root):
    job = await schedule.create({"target": "report.ipynb"})

    async def problem():
        (listed,) = json.loads(await schedule.describe_all())
        assert listed == await schedule.describe(job.id)
        return listed["problem"]

    assert await problem() == ""
    (root / "report.ipynb").rename(root / "elsewhere")
    assert "report.ipynb is missing" in await problem()
    (root / "elsewhere").rename(root / "report.ipynb")
    assert await problem() == ""
    await move(schedule, root, "report.ipynb", "report.txt")
    assert "cannot run as a job" in await problem()


TAB = {"id": "t", "type": "tab"}
INJECT = {"id": "i", "type": "inject", "z": "t", "wires": [["d"]]}
DEBUG = {"id": "d", "type": "debug", "z": "t"}
SUBFLOW = {"id": "s", "type": "subflow", "in": [], "out": []}
INSTANCE = {"id": "u", "type": "subflow:s", "z": "t"}


@pytest.mark.parametrize(
    ("entries", "reason"),
    [
        ([], "is empty"),
        ([TAB, {"id": "c", "type": "comment", "z": "t"}], "is empty"),
        ([TAB, {"id": "b", "type": "mqtt-broker"}], "is empty"),
        ([TAB, SUBFLOW, {**INJECT, "z": "s"}], "is empty"),
        ([TAB, SUBFLOW, INSTANCE], "is empty"),
        ([{**TAB, "disabled": True}, INJECT, DEBUG], "nothing to run"),
        ([TAB, {**INJECT, "d": True}, DEBUG], "nothing to run"),
    ],
)
def test_a_flow_that_would_do_nothing_is_refused(entries, reason):
    with pytest.raises(TargetError, match=reason):
        refuse_empty(FlowDocument(entries), "f.flow.json")


@pytest.mark.parametrize(
    "entries", [[TAB, INJECT, DEBUG], [TAB, SUBFLOW, INSTANCE, {**INJECT, "z": "s"}]]
)
def test_one_working_node_is_enough(entries):
    assert refuse_empty(FlowDocument(entries), "f.flow.json") is None
