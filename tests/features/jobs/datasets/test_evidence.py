"""A result is fresh only while its job, its days and the jobs before it give no reason to doubt."""

import json
from types import SimpleNamespace

import pytest

import vgd_kernel as vgd
from vgd_kernel.features.jobs.datasets.revisions import revision_of
from vgd_kernel.features.jobs.model import ALREADY_APPENDED, Job
from vgd_kernel.features.jobs.running.folder import APPENDS
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.store.migrations import MIGRATIONS
from vgd_kernel.features.tables.formats.sources import local_files
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.dataset_recording import stamps
from vgd_kernel.toolkit.runtime.datasets import Dataset
from vgd_kernel.toolkit.security.guard import NO_GUARD

pytestmark = pytest.mark.asyncio

DAILY = {"kind": "cron", "cron": "0 2 * * *", "timezone": "UTC", "parameter": "day"}
FIRST, SECOND, THIRD = DAYS = "2025-12-28", "2025-12-29", "2025-12-30"


def reasons(warehouse, name):
    return [reason["text"] for reason in warehouse.datasets()[name]["reasons"]]


async def test_an_edited_job_is_stale_until_it_has_run_again(shop):
    shop.edit("mart", outputs=[{"output_type": "stream", "text": "saved"}], execution_count=1)
    assert shop.outdated() == {}
    shop.edit("mart", source="region = 'south'")
    assert shop.outdated() == {"mart": "edited", "summary": "stale_input"}
    await shop.refresh()
    assert shop.outdated() == {}
    await shop.schedule.change(shop.ids["mart"], {"parameters": {"region": "north"}})
    assert reasons(shop, "mart") == ["The parameters of job mart have changed since it wrote this."]
    await shop.go("mart summary", region="east")
    assert shop.outdated() == {}, "a caller's value is no change"


@pytest.mark.exhaustive
async def test_a_result_that_an_edited_job_no_longer_writes_is_not_refreshed_forever(shop):
    shop.edit("summary", source="renamed = True")
    shop.functions["summary"] = lambda work: work.write("renamed")
    await shop.refresh()
    assert shop.outdated() == {"summary": "unknown"}
    assert (await shop.schedule.refreshes.plan()).steps == []


async def test_only_what_affects_results_is_in_a_revision(store, root):
    def revision(name, content):
        (root / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return revision_of(Job(id="a", created=0, target=name), store, root, is_starting=True)

    def flow(path):
        flow = vgd.Flow("load")
        flow.read_table(path).write_table("out.csv")
        flow.save(root / "saved.flow.json")
        return json.loads((root / "saved.flow.json").read_text())

    entries = flow("a.csv")
    first = revision("a.flow.json", entries)
    moved = [each | ({"x": 900, "y": 5} if "x" in each else {}) for each in reversed(entries)]
    comment = {"id": "c", "type": "comment", "z": entries[0]["id"], "name": "why", "x": 1, "y": 1}
    assert revision("a.flow.json", [*moved, comment]) == first
    assert revision("a.flow.json", flow("a.csv")) == first
    assert revision("a.flow.json", flow("b.csv")) != first
    assert revision("a.flow.json", [each | {"wires": []} for each in entries]) != first

    def notebook(*canvas):
        edits = [{"id": "n", "code": dict.fromkeys(x, 0), "canvas": x} for x in canvas]
        metadata = {"vgd": {"canvases": {"k": {"key": "k", "revision": 1, "edits": edits}}}}
        return {"cells": [{"cell_type": "code", "source": "import rates"}], "metadata": metadata}

    (root / "rates.py").write_text("VAT = 19")
    first = revision("a.ipynb", notebook())
    assert revision("a.ipynb", notebook({"x": 5, "y": 7})) == first
    assert revision("a.ipynb", notebook({"x": 5, "count": 7})) != first
    assert revision("a.ipynb", notebook()) == first
    (root / "rates.py").write_text("VAT = 7")
    assert revision_of(Job(id="a", created=0, target="a.ipynb"), store, root) != first


@pytest.mark.exhaustive
async def test_canceled_days_are_stale_until_one_refresh_has_run_them(warehouse):
    await warehouse.add("load", writes="raw", mode="upsert", trigger=DAILY)
    await warehouse.add("mart", reads="raw", writes="mart", mode="upsert", after="load")
    await warehouse.go("load", THIRD)
    await warehouse.cancel_backfill("load", FIRST, SECOND)
    await warehouse.go("load", THIRD)
    assert reasons(warehouse, "raw") == [
        f"The last run of job load for {FIRST}, {SECOND} was canceled."
    ]
    await warehouse.refresh()
    assert warehouse.ran == [(name, day) for name in ("load", "mart") for day in (FIRST, SECOND)]
    assert warehouse.outdated() == {}
    await warehouse.cancel_backfill("load", FIRST, THIRD)
    assert reasons(warehouse, "raw") == [f"The last run of job load for {FIRST} was canceled."]


@pytest.mark.exhaustive
async def test_a_replaced_table_is_stale_if_its_newest_day_was_canceled(warehouse):
    await warehouse.add("load", writes="raw", trigger=DAILY)
    await warehouse.go("load", SECOND)
    await warehouse.cancel_backfill("load", FIRST, FIRST)
    assert warehouse.outdated() == {}
    await warehouse.cancel_backfill("load", THIRD, THIRD)
    assert warehouse.outdated() == {"raw": "failed"}
    await warehouse.refresh()
    assert (warehouse.ran, warehouse.outdated()) == ([("load", THIRD)], {})


@pytest.mark.exhaustive
async def test_a_failed_job_that_recorded_nothing_outdates_the_jobs_that_follow_it(warehouse):
    await warehouse.add("fetch")
    await warehouse.add("load", after="fetch")
    await warehouse.add("mart", writes="mart", after="load")
    await warehouse.go("fetch")
    warehouse.failing = {"fetch"}
    await warehouse.go("fetch")
    assert reasons(warehouse, "mart") == [
        "Job fetch has failed since job mart, which follows it, wrote this."
    ]
    warehouse.failing = set()
    await warehouse.refresh("mart", confirm="fetch load")
    assert [name for name, _ in warehouse.ran] == ["fetch", "load", "mart"]
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
@pytest.mark.parametrize(("pattern", "changed"), [("{}.csv", "{}.csv"), ("{}*.csv", "{}-late.csv")])
async def test_each_day_s_files_count_if_code_builds_their_path(warehouse, pattern, changed):
    def load(work):
        work.read_files(pattern.format(work.parameters["day"][:10]))
        work.write("raw", "upsert")

    await warehouse.add("load", load, trigger=DAILY)
    for day in DAYS:
        (warehouse.root / f"{day}.csv").write_text("2")
        await warehouse.go("load", day)
    assert warehouse.outdated() == {}
    for day in (FIRST, THIRD):
        (warehouse.root / changed.format(day)).write_text("2000")
    assert f"{pattern.format(FIRST)}, for {FIRST}" in " ".join(reasons(warehouse, "raw"))
    await warehouse.refresh()
    assert (warehouse.ran, warehouse.outdated()) == ([("load", FIRST), ("load", THIRD)], {})


@pytest.mark.exhaustive
async def test_one_refresh_rewrites_the_file_of_each_stale_day(warehouse):
    def report(work):
        work.read_files(f"in-{(day := work.parameters['day'][:10])}.csv")
        work.write_file(f"out-{day}.csv")

    await warehouse.add("report", report, trigger=DAILY)
    for day in DAYS:
        (warehouse.root / f"in-{day}.csv").write_text("1")
        await warehouse.go("report", day)
    for day in (FIRST, SECOND):
        (warehouse.root / f"in-{day}.csv").write_text("99")
    await warehouse.refresh()
    assert (warehouse.ran, warehouse.outdated()) == ([("report", FIRST), ("report", SECOND)], {})


@pytest.mark.exhaustive
@pytest.mark.parametrize("path", ["inbox", "inbox/*.csv"])
async def test_files_that_read_table_skips_are_no_input(warehouse, path):
    def load(work):
        location = f"{warehouse.root}/{path}"
        files = stamps(local_files(location, NO_GUARD))
        work.read(Dataset("file", "file", location), files=files, listing="table")
        work.write("raw")

    def archive(work):
        for name in ("inbox/_notes.csv", "inbox/archive/dec.csv"):
            work.write_file(name)

    await warehouse.add("archive", archive)
    await warehouse.go("archive")
    (warehouse.root / "inbox/jan.csv").write_text("1")
    await warehouse.add("load", load)
    await warehouse.go("load archive")
    assert warehouse.outdated() == {}
    (warehouse.root / "inbox/feb.csv").write_text("1")
    assert warehouse.outdated() == {"raw": "changed"}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("remedy", ["clear", "replace"])
async def test_a_doubled_table_and_its_results_are_unknown(warehouse, remedy):
    def load(work):
        if work.parameters["day"][:10] == SECOND:
            log = AppendLog.of_job(work.folder / APPENDS, is_strict=False)
            log.begin_append("step", "raw", is_guarded=False, is_doubled=True)
        work.write("raw", "append")

    await warehouse.add("load", load, trigger=DAILY)
    await warehouse.add("mart", reads="raw", writes="mart", after="load")
    await warehouse.add("rebuild", writes="raw")
    for day in DAYS:
        await warehouse.go("load", day)
    await warehouse.restart()
    assert warehouse.outdated() == {"raw": "doubled", "mart": "unknown_input"}
    [text] = reasons(warehouse, "raw")
    assert f"the rows for {SECOND} twice" in text
    assert text.endswith('vgd data clear-doubled "raw"')
    with pytest.raises(FlowError, match="mart is not marked"):
        warehouse.schedule.datasets.clear_doubled("mart")
    if remedy == "clear":
        warehouse.schedule.datasets.clear_doubled("raw")
    else:
        await warehouse.go("rebuild")
    assert warehouse.outdated() == {"mart": "changed"}, "it was computed from the doubled rows"
    await warehouse.go("load", "2025-12-31")
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("trigger", "code", "outdated"),
    [
        ({"kind": "none"}, "pass", "doubled"),
        (DAILY, "pass", "failed"),
        (DAILY | {"parameter": ""}, "os.environ['VGD_DUE_TIME']", "failed"),
    ],
)
async def test_a_new_run_doubles_a_failed_one_s_rows_unless_it_has_its_own_day(
    warehouse, trigger, code, outdated
):
    def load(work):
        work.write("raw", "append")
        if len(warehouse.ran) == 1:
            raise TargetError("A later step failed.")

    await warehouse.add("load", load, trigger=trigger)
    warehouse.edit("load", source=code)
    await warehouse.go("load", FIRST)
    await warehouse.go("load", SECOND)
    kinds = [each["kind"] for each in warehouse.datasets()["raw"]["reasons"]]
    assert kinds == [outdated]


async def test_a_refused_repeat_of_a_day_changes_nothing_and_a_confirmed_one_doubles(warehouse):
    await warehouse.add("load", writes="raw", mode="upsert", trigger=DAILY)
    await warehouse.add("log", writes="log", mode="append", after="load")
    await warehouse.go("load load", FIRST)
    refused, _ = await warehouse.schedule.runs(warehouse.ids["log"])
    assert (refused.error_type, warehouse.outdated()) == (ALREADY_APPENDED, {})
    await warehouse.schedule.run_now(warehouse.ids["log"], due_time=FIRST, append_again=True)
    await warehouse.idle()
    assert warehouse.outdated() == {"log": "doubled"}


@pytest.mark.exhaustive
async def test_a_refresh_has_the_job_s_current_parameters_and_those_of_the_caller(warehouse):
    await warehouse.add("load", writes="raw", parameters={"region": "nroth", "day": "a"})
    await warehouse.go("load")
    warehouse.failing = {"load"}
    await warehouse.go("load", day="b")
    warehouse.failing = set()
    repaired = {"region": "north", "day": "c"}
    await warehouse.schedule.change(warehouse.ids["load"], {"parameters": repaired})
    [step] = (await warehouse.schedule.refreshes.plan()).steps
    await warehouse.refresh()
    run, *_ = await warehouse.schedule.runs(warehouse.ids["load"])
    assert step.parameters == run.parameters == {"region": "north", "day": "b"}
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_a_result_of_an_earlier_release_is_unknown_and_keeps_its_parameters(warehouse):
    await warehouse.add("load", writes="raw", parameters={"day": "a"})
    await warehouse.go("load", region="north")
    [run] = await warehouse.schedule.runs(warehouse.ids["load"])
    new = [f"$.runs.{run.id}.{key}" for key in ("revision", "supplied", "parameters")]
    with warehouse.store.database.transaction() as connection:
        connection.execute("UPDATE job_datasets SET body = json_remove(body, ?, ?, ?)", new)
        connection.execute("UPDATE scheduled_run SET body = json_remove(body, '$.supplied')")
    MIGRATIONS[1](SimpleNamespace(store=warehouse.store))
    assert warehouse.outdated() == {"raw": "unknown"}
    assert (await warehouse.schedule.run(run.job, run.id)).supplied == ("region",)
    await warehouse.go("load")
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
@pytest.mark.parametrize("order", ["raw log", "log raw"])
async def test_two_doubled_tables_are_fresh_once_both_are_cleared(warehouse, order):
    await warehouse.add("load", writes="raw", mode="append", trigger=DAILY)
    await warehouse.add("log", reads="raw", writes="log", mode="append", after="load")
    await warehouse.add("mart", reads="raw", writes="mart", mode="upsert", after="load")
    await warehouse.go("load", FIRST)
    await warehouse.schedule.run_now(warehouse.ids["load"], due_time=FIRST, append_again=True)
    await warehouse.idle()
    await warehouse.go("load", SECOND)
    for name in order.split():
        warehouse.schedule.datasets.clear_doubled(name)
    assert warehouse.outdated() == {"mart": "due_time"}
    assert reasons(warehouse, "mart") == [
        f"The doubled rows of raw for {FIRST} were removed after job mart had read them."
    ]
    await warehouse.refresh()
    assert (warehouse.ran, warehouse.outdated()) == ([("mart", FIRST)], {})


@pytest.mark.exhaustive
async def test_a_follower_s_parameter_for_a_day_does_not_get_the_upstream_results(warehouse):
    await warehouse.add("load", trigger=DAILY)
    await warehouse.add("mart", after="load")
    notebook = warehouse.root / "mart.ipynb"
    notebook.write_text(notebook.read_text().replace("day: str = ''", f"day = '{FIRST}'"))
    trigger = {"kind": "job", "job": warehouse.ids["load"], "parameter": "day"}
    with pytest.raises(FlowError, match="VGD_DUE_TIME"):
        await warehouse.schedule.change(warehouse.ids["mart"], {"trigger": trigger})
