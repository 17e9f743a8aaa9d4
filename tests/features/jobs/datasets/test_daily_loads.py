"""A load that adds one day at a time is stale while a day is missing or outdated."""

import os

import pytest

from vgd_kernel.features.jobs.datasets import records
from vgd_kernel.features.jobs.datasets.refreshes import RefreshConflictError
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.toolkit.runtime.dataset_recording import stamps
from vgd_kernel.toolkit.runtime.datasets import Dataset
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, RunWatermarks, Watermark, WatermarkLog

pytestmark = pytest.mark.asyncio

NIGHTLY = {"kind": "cron", "cron": "0 2 * * *", "timezone": "UTC"}
FIRST, SECOND, THIRD = DAYS = "2025-12-28", "2025-12-29", "2025-12-30"


async def add_load(warehouse, name="load", *, mode="upsert", has_watermark=False, cut=10):
    """Add a job that reads the file of its due date; ``cut=7`` reads that of its month."""

    def load(work):
        file = warehouse.root / f"{name}-{warehouse.ran[-1][1][:cut]}.csv"
        dated = Dataset("file", "file", f"{warehouse.root}/{name}-{{date}}.csv")
        work.read(dated, files=stamps([file]))
        work.write(name, mode)
        if has_watermark:
            proposed = {"source": Watermark("step", "id", file.name, [])}
            WatermarkLog(work.folder / WATERMARKS).add(RunWatermarks(proposed=proposed))

    for day in DAYS:
        (warehouse.root / f"{name}-{day[:cut]}.csv").write_text("1")
    await warehouse.add(name, load, trigger=NIGHTLY)


async def nights(warehouse, names="load", *, failing=()):
    for day in DAYS:
        warehouse.failing = {names.split()[-1]} if day in failing else set()
        await warehouse.go(names, day)
    warehouse.failing = set()


def reasons(warehouse, name="load"):
    return [reason["text"] for reason in warehouse.datasets()[name]["reasons"]]


async def effects(warehouse):
    return {step.name: step.effects for step in (await warehouse.schedule.refreshes.plan()).steps}


async def test_a_failed_day_is_stale_until_a_refresh_has_run_it(warehouse):
    await add_load(warehouse)
    await warehouse.add("mart", reads="load", writes="mart", after="load")
    await nights(warehouse, failing=[SECOND])
    await warehouse.restart()
    assert warehouse.outdated() == {"load": "failed", "mart": "stale_input"}
    assert reasons(warehouse) == [f"The last run of job load for {SECOND} failed."]
    await warehouse.refresh()
    assert warehouse.ran == [("load", SECOND), ("mart", THIRD)]
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_a_day_that_fails_again_does_not_block_the_other_days(warehouse):
    await add_load(warehouse)
    await nights(warehouse, failing=[FIRST, THIRD])
    assert reasons(warehouse) == [f"The last run of job load for {FIRST}, {THIRD} failed."]
    warehouse.failing = {"load"}
    await warehouse.refresh()
    assert warehouse.ran == [("load", FIRST), ("load", THIRD)]
    warehouse.failing = set()
    await warehouse.refresh()
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
@pytest.mark.parametrize("options", [{"mode": "replace"}, {"has_watermark": True}])
async def test_a_load_that_replaces_or_has_a_watermark_heals_with_a_success(warehouse, options):
    await add_load(warehouse, **options)
    await nights(warehouse, failing=[SECOND])
    (warehouse.root / f"load-{FIRST}.csv").write_text("99")
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("code", "outdated"), [("region", {}), ("os.environ['VGD_DUE_TIME']", {"load": "failed"})]
)
async def test_a_failed_day_counts_only_if_the_code_uses_the_due_time(warehouse, code, outdated):
    await warehouse.add("load", writes="load", mode="upsert", trigger=NIGHTLY)
    notebook = warehouse.root / "load.ipynb"
    notebook.write_text(notebook.read_text().replace("upstream = {}", code))
    await nights(warehouse, failing=[SECOND])
    assert warehouse.outdated() == outdated


@pytest.mark.exhaustive
async def test_a_failed_day_no_longer_counts_once_another_job_has_replaced_the_table(warehouse):
    await add_load(warehouse)
    await warehouse.add("rebuild", writes="load")
    await nights(warehouse, failing=[SECOND])
    await warehouse.go("rebuild load", THIRD)
    assert warehouse.outdated() == {}


async def test_a_corrected_file_of_an_earlier_day_is_loaded_again(warehouse):
    await add_load(warehouse)
    daily = {"trigger": NIGHTLY | {"parameter": "day"}, "mode": "upsert"}
    await warehouse.add("mart", reads="load", writes="mart", **daily)
    await nights(warehouse, "load mart")
    await warehouse.restart()
    (warehouse.root / f"load-{FIRST}.csv").write_text("99")
    text = f"load-{{date}}.csv has changed on disk for {FIRST} since job load read it."
    assert reasons(warehouse) == [text]
    await warehouse.refresh()
    assert warehouse.ran == [("load", FIRST), ("mart", FIRST)]
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_an_archived_or_restored_file_is_no_change(warehouse):
    await add_load(warehouse)
    await nights(warehouse)
    (warehouse.root / f"load-{FIRST}.csv").unlink()
    restored = warehouse.root / f"load-{SECOND}.csv"
    os.utime(restored, (0, restored.stat().st_mtime_ns // 10**9))
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_a_file_that_several_days_read_counts_in_the_version_that_was_read_last(warehouse):
    await add_load(warehouse, cut=7)
    for number, day in enumerate(DAYS):
        (warehouse.root / "load-2025-12.csv").write_text("1" * number)
        await warehouse.go("load", day)
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_only_the_files_of_the_newest_days_are_remembered(warehouse, monkeypatch):
    monkeypatch.setattr(records, "MAX_DAYS", 2)
    await add_load(warehouse)
    await nights(warehouse)
    for day in (FIRST, SECOND):
        (warehouse.root / f"load-{day}.csv").write_text("99")
    (text,) = reasons(warehouse)
    assert f"for {SECOND} since" in text


async def add_shop(warehouse):
    for name in ("orders", "payments"):
        await add_load(warehouse, name)
    await warehouse.add("mart", reads="orders payments", writes="mart", after="orders payments")
    await warehouse.go("orders payments", FIRST)


async def test_a_job_that_waits_for_a_parent_outside_the_plan_needs_confirmation(warehouse):
    await add_shop(warehouse)
    await warehouse.go("orders", SECOND)
    wait = f"waits for payments, which has not run for {SECOND}"
    assert await effects(warehouse) == {"mart": [wait]}
    with pytest.raises(RefreshConflictError, match=f"Job mart {wait}"):
        await warehouse.refresh()
    assert warehouse.ran == []
    assert (await warehouse.refresh(confirm="mart")).state == "succeeded"


@pytest.mark.exhaustive
async def test_a_parent_that_the_plan_runs_ends_the_wait_only_up_to_that_day(warehouse):
    await add_shop(warehouse)
    warehouse.failing = {"payments"}
    await warehouse.go("orders payments", SECOND)
    assert await effects(warehouse) == {"payments": [], "mart": []}
    await warehouse.go("orders", THIRD)
    assert (await effects(warehouse))["mart"] == [
        f"waits for payments, which has not run for {THIRD}"
    ]


@pytest.mark.exhaustive
@pytest.mark.parametrize("has_run_since", [False, True])
async def test_a_refresh_reruns_the_days_of_older_steps_and_those_after(warehouse, has_run_since):
    await add_load(warehouse)
    await nights(warehouse)
    warehouse.edit("load", source="factor = 2")
    if has_run_since:
        await warehouse.go("load", THIRD)
        text = f"Job load was edited after it had written the rows for {FIRST}, {SECOND}."
        assert reasons(warehouse) == [text]
    await warehouse.restart()
    assert warehouse.outdated() == {"load": "edited"}
    await warehouse.refresh()
    assert (warehouse.ran, warehouse.outdated()) == ([("load", day) for day in DAYS], {})


@pytest.mark.exhaustive
async def test_each_hour_of_older_steps_runs_again(warehouse):
    hourly = NIGHTLY | {"cron": "0 2,14 * * *", "parameter": "day"}
    await warehouse.add("load", writes="load", mode="upsert", trigger=hourly)
    for hour in ("02", "14"):
        await warehouse.go("load", f"{FIRST}T{hour}:00")
    await warehouse.schedule.change(warehouse.ids["load"], {"parameters": {"region": "north"}})
    await warehouse.refresh()
    assert (warehouse.ran, warehouse.outdated()) == ([("load", FIRST)] * 2, {})


@pytest.mark.exhaustive
@pytest.mark.parametrize("remedy", ["clear", "replace"])
async def test_appended_days_of_older_steps_are_unknown(warehouse, remedy):
    await add_load(warehouse, mode="append")
    await warehouse.add("rebuild", writes="load")
    await warehouse.go("load", FIRST)
    warehouse.edit("load", source="factor = 2")
    await warehouse.go("load", SECOND)
    assert warehouse.outdated() == {"load": "older_rows"}
    assert f"the rows for {FIRST}, and" in reasons(warehouse)[0]
    if remedy == "clear":
        warehouse.schedule.datasets.clear_doubled("load")
    else:
        await warehouse.go("rebuild")
    await warehouse.go("load", THIRD)
    assert warehouse.outdated() == {}
    warehouse.edit("load", source="factor = 3")
    assert warehouse.outdated() == {"load": "edited older_rows"}
    warehouse.schedule.datasets.clear_doubled("load")
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_forgotten_days_of_older_steps_are_unknown(warehouse, monkeypatch):
    monkeypatch.setattr(records, "MAX_DAYS", 2)
    await add_load(warehouse)
    await nights(warehouse)
    warehouse.edit("load", source="factor = 2")
    await warehouse.refresh()
    assert warehouse.outdated() == {"load": "older_rows"}


async def test_a_refresh_skips_a_day_that_is_appended_and_runs_a_missing_one(warehouse):
    await add_load(warehouse, mode="append")
    await nights(warehouse, failing=[SECOND])
    (warehouse.root / f"load-{FIRST}.csv").write_text("99")
    [remark] = (await warehouse.refresh(confirm="load")).left_out
    assert f"already appended to load for {FIRST}, which" in remark["reason"]
    assert (warehouse.ran, warehouse.outdated()) == ([("load", SECOND)], {"load": "due_time"})
    await warehouse.schedule.run_now(warehouse.ids["load"], due_time=FIRST, append_again=True)
    await warehouse.idle()
    warehouse.schedule.datasets.clear_doubled("load")
    assert warehouse.outdated() == {}


async def test_a_refresh_does_not_repeat_what_a_failed_run_has_appended(warehouse):
    def load(work):
        work.write("load", "append")
        if len(warehouse.ran) == 2:
            raise TargetError("A later cell failed.")

    await warehouse.add("load", load, trigger=NIGHTLY | {"parameter": "day"})
    await nights(warehouse)
    plan = await warehouse.schedule.refreshes.plan()
    assert f"already appended to load for {SECOND}, which" in plan.left_out[0]["reason"]
    assert (plan.steps, warehouse.outdated()) == ([], {"load": "failed"})
    await warehouse.schedule.run_now(warehouse.ids["load"], due_time=SECOND, append_again=True)
    await warehouse.idle()
    assert warehouse.outdated() == {"load": "doubled"}


async def test_an_increment_that_is_appended_again_after_a_caught_error_is_marked(warehouse):
    def load(work):
        work.write("load", "append")
        proposed = {"source": Watermark("step", "id", "1", [])}
        entry = RunWatermarks(proposed=proposed, held={"source": "a later step"})
        WatermarkLog(work.folder / WATERMARKS).add(entry)

    await warehouse.add("load", load, trigger=NIGHTLY)
    await warehouse.go("load", FIRST)
    assert warehouse.outdated() == {}
    await warehouse.go("load", SECOND)
    assert warehouse.outdated() == {"load": "doubled"}


@pytest.mark.exhaustive
async def test_a_refresh_appends_a_day_again_to_a_table_that_it_replaces(shop):
    await shop.add("extra", writes="mart", mode="append", trigger=NIGHTLY)
    await shop.go("extra orders", FIRST)
    await shop.refresh("mart", confirm="extra")
    assert [name for name, _ in shop.ran] == ["mart", "extra"]
