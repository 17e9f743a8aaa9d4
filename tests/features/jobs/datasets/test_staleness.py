"""When a dataset is stale, and what its record survives."""

import os
import shutil

import pytest

from vgd_kernel.features.jobs.datasets.catalog import Catalog
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.moves import Move
from vgd_kernel.toolkit.runtime.datasets import Dataset

pytestmark = pytest.mark.asyncio

NIGHTLY = {"kind": "cron", "cron": "0 2 * * *", "timezone": "UTC"}


def table(name):
    return Dataset("table", "postgres://db:5432", name)


async def test_a_changed_input_makes_its_results_stale_until_they_are_rebuilt(shop):
    assert {each["state"] for each in shop.datasets().values()} == {"fresh"}
    await shop.go("payments")
    assert shop.outdated() == {"mart": "changed", "summary": "stale_input"}
    (reason,) = shop.datasets()["mart"]["reasons"]
    assert reason["text"].startswith("Job payments changed payments at 2026-01-01 00:00:")
    await shop.go("mart")
    assert shop.outdated() == {"summary": "changed"}
    await shop.go("summary")
    assert shop.outdated() == {}


@pytest.mark.exhaustive
async def test_a_change_between_a_run_s_read_and_its_end_counts(shop):
    has_read, may_end = shop.hold("mart")
    await shop.schedule.run_now(shop.ids["mart"])
    await has_read.wait()
    assert shop.datasets()["mart"]["state"] == "unknown"
    run = await shop.schedule.run_now(shop.ids["orders"])
    await shop.schedule.wait(run.id, timeout_s=30)
    may_end.set()
    await shop.idle()
    assert shop.outdated()["mart"] == "changed"


async def test_a_failed_job_makes_its_datasets_stale_until_it_succeeds(shop):
    shop.failing = {"orders"}
    await shop.go("orders mart summary")
    assert shop.outdated() == {"orders": "failed", "mart": "stale_input", "summary": "stale_input"}
    shop.failing = set()
    await shop.go("orders mart summary")
    assert shop.outdated() == {}


@pytest.mark.exhaustive
async def test_the_writes_of_active_and_canceled_runs_count(shop):
    has_written, _ = shop.hold("orders")
    run = await shop.schedule.run_now(shop.ids["orders"])
    await has_written.wait()
    assert shop.outdated()["mart"] == "changed"
    await shop.schedule.cancel(run.id)
    assert (shop.outdated()["orders"], shop.outdated()["mart"]) == ("failed", "changed stale_input")


@pytest.mark.exhaustive
async def test_an_append_of_no_rows_neither_changes_a_table_nor_hides_a_change(shop):
    shop.functions["orders"] = lambda work: work.write("orders", "append", rows=0)
    await shop.go("orders")
    assert shop.outdated() == {}
    assert shop.datasets()["orders"]["last_write"]["rows"] == 0
    counts = iter([3, 0])
    shop.functions["payments"] = lambda work: work.write("payments", "upsert", rows=next(counts))
    await shop.go("payments payments")
    assert shop.outdated()["mart"] == "changed"


@pytest.mark.exhaustive
async def test_a_job_is_overdue_an_hour_after_a_due_time_or_at_once_if_it_is_paused(warehouse):
    await warehouse.add("load", writes="raw", trigger=NIGHTLY)
    await warehouse.add("paused", writes="old", trigger=NIGHTLY, paused=True)
    await warehouse.go("load paused")
    await warehouse.schedule.close()  # so that nothing catches up
    assert warehouse.outdated() == {}
    warehouse.now += 2.5 * 3600
    assert warehouse.outdated() == {"old": "overdue"}
    warehouse.now += 3600
    assert warehouse.outdated() == {"old": "overdue", "raw": "overdue"}


@pytest.mark.exhaustive
async def test_a_run_s_own_writes_do_not_outdate_it(warehouse):
    def stages(work):
        for source, target in [("raw", "clean"), ("clean", "total"), ("total", "raw")]:
            work.read(source)
            work.write(target, "upsert")

    await warehouse.add("stages", stages)
    await warehouse.add("counter", reads="count", writes="count", mode="append")
    await warehouse.go("stages counter stages counter")
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_staleness_does_not_travel_around_a_cycle(warehouse):
    await warehouse.add("source", writes="raw")
    await warehouse.add("one", reads="raw b", writes="a")
    await warehouse.add("other", reads="a", writes="b")
    await warehouse.go("source one other")
    assert warehouse.outdated() == {"a": "changed"}
    await warehouse.go("source")
    assert warehouse.outdated() == {"a": "changed changed", "b": "stale_input"}


@pytest.mark.exhaustive
async def test_a_view_depends_on_its_tables(shop):
    def through_view(work):
        work.read("paid_orders", tables=(table("orders"), table("payments")))
        work.write("report")

    await shop.add("report", through_view)
    await shop.go("report orders")
    assert shop.outdated()["report"] == "changed"
    view = shop.datasets()["paid_orders"]
    assert (view["state"], view["parts"]) == (
        "fresh",
        [str(table(n)) for n in ("orders", "payments")],
    )


async def test_unknown_sql_is_never_fresh(shop):
    def call(work):
        work.read(Dataset("other", "postgres://db:5432", ""), unknown="CALL is not understood")
        work.write("mart")

    await shop.add("raw report", reads="raw", writes="raw_report")
    shop.functions["mart"] = call
    await shop.schedule.run_now(shop.ids["raw report"])
    await shop.idle()
    await shop.go("mart summary")
    states = {label: each["state"] for label, each in shop.datasets().items()}
    assert [states[name] for name in ("mart", "summary", "raw_report")] == ["unknown"] * 3
    assert (states["orders"], states["raw"]) == ("fresh", "source")


@pytest.mark.exhaustive
async def test_a_table_has_the_inputs_of_all_writers_since_it_was_replaced(shop):
    await shop.add("extra", reads="orders", writes="summary", mode="append")
    await shop.go("extra orders mart")
    assert shop.outdated() == {"summary": "changed changed"}
    await shop.go("summary")
    assert shop.outdated() == {}


async def test_local_files_are_watched_for_outside_changes(warehouse):
    inbox = warehouse.root / "in"
    inbox.mkdir()
    (inbox / "a.csv").write_text("1")
    await warehouse.add("load", lambda w: (w.read_files("in/*.csv"), w.write_file("out.csv")))
    changes = [
        lambda: (inbox / "a.csv").write_text("22"),
        lambda: (inbox / "b.csv").write_text("3"),
        (inbox / "a.csv").unlink,
    ]
    for change in changes:
        await warehouse.go("load")
        (inbox / "notes.txt").write_text("not an input")
        assert warehouse.outdated() == {}
        change()
        assert warehouse.outdated() == {"out.csv": "changed"}
    await warehouse.go("load")
    (warehouse.root / "out.csv").unlink()
    assert warehouse.outdated() == {"out.csv": "missing"}


async def test_files_that_a_run_removes_itself_are_no_change(warehouse):
    def load(work):
        work.write_file("scratch.csv")
        work.read_files("order-*.csv")
        work.write("orders")
        for file in warehouse.root.glob("*.csv"):
            file.unlink()

    (warehouse.root / "order-1.csv").write_text("1")
    await warehouse.add("load", load)
    await warehouse.go("load")
    assert warehouse.outdated() == {}
    (warehouse.root / "order-2.csv").write_text("2")
    assert warehouse.outdated()["orders"] == "changed"


@pytest.mark.exhaustive
async def test_a_pattern_depends_on_the_datasets_that_it_matches(warehouse):
    await warehouse.add("north", lambda work: work.write_file("in/north.csv"))
    await warehouse.add("notes", lambda work: work.write_file("in/notes.txt"))
    await warehouse.add("total", lambda w: (w.read_files("in/*.csv"), w.write("total")))
    await warehouse.go("north total notes")
    assert warehouse.outdated() == {}
    warehouse.failing = {"north"}
    await warehouse.go("north")
    assert warehouse.outdated()["total"] == "stale_input"


@pytest.mark.exhaustive
async def test_tonight_s_run_does_not_hide_a_day_that_was_loaded_again_or_late(warehouse):
    daily = {"trigger": NIGHTLY | {"parameter": "day"}, "mode": "upsert"}
    await warehouse.add("load", writes="raw", **daily)
    await warehouse.add("mart", reads="raw", writes="mart", **daily)
    for day in ("02", "03"):
        await warehouse.go("load mart", f"2025-12-{day}")
    await warehouse.go("load", "2025-12-02")
    await warehouse.go("load", "2025-12-01")
    await warehouse.go("load mart", "2025-12-04")
    (reason,) = warehouse.datasets()["mart"]["reasons"]
    assert "has not run for 2025-12-01, 2025-12-02 since job load" in reason["text"]
    await warehouse.refresh()
    assert warehouse.ran == [("mart", "2025-12-01"), ("mart", "2025-12-02")]
    assert warehouse.outdated() == {}


@pytest.mark.exhaustive
async def test_a_follower_in_another_zone_is_compared_by_its_own_days(warehouse):
    tokyo = NIGHTLY | {"timezone": "Asia/Tokyo", "parameter": "day"}
    for name in ("orders", "payments"):
        await warehouse.add(name, writes=name, mode="upsert", trigger=tokyo)
    await warehouse.add(
        "mart", reads="orders payments", writes="mart", mode="upsert", after="orders payments"
    )
    for day in ("01", "08", "15"):
        await warehouse.go("orders payments", f"2025-12-{day}T02:00")
    assert warehouse.outdated() == {}


async def test_the_latest_write_outlives_its_run_its_job_and_the_server(shop):
    await shop.schedule.change(shop.ids["orders"], {"keep": {"runs": 1}})
    await shop.go("orders")
    written = shop.datasets()["orders"]["last_write"]
    shop.functions["orders"] = lambda work: None
    await shop.go("orders orders")
    assert written["run"] not in [run.id for run in await shop.schedule.runs(shop.ids["orders"])]
    await shop.schedule.remove(shop.ids["orders"])
    await shop.restart()
    orders = shop.datasets()["orders"]
    assert (orders["state"], orders["last_write"]) == ("source", written)
    assert shop.outdated()["mart"] == "changed"
    for name in ("payments", "mart", "summary"):
        await shop.schedule.remove(shop.ids[name])
    assert shop.store.is_empty()


async def test_datasets_follow_a_renamed_folder_and_a_restored_server(warehouse, tmp_path):
    root = warehouse.root
    (root / "old").mkdir()
    (root / "old/in.csv").write_text("1")

    def load(work):
        work.read_files("old/in.csv")
        work.write_file("old/out.csv")

    await warehouse.add("load", load, target="old/load.ipynb")
    await warehouse.go("load")
    (root / "old").rename(root / "new")
    await warehouse.schedule.follow_move(Move(root / "old", root / "new"))
    assert (list(warehouse.datasets()), warehouse.outdated()) == (["new/in.csv", "new/out.csv"], {})

    restored = shutil.move(root, tmp_path.resolve() / "restored")
    whole_seconds = int((restored / "new/in.csv").stat().st_mtime)
    os.utime(restored / "new/in.csv", (whole_seconds, whole_seconds))
    datasets = Catalog(warehouse.store, restored, warehouse.tick).view().map()["datasets"]
    assert {each["name"]: each["state"] for each in datasets} == {
        f"{restored}/new/in.csv": "source",
        f"{restored}/new/out.csv": "fresh",
    }


async def test_a_view_of_some_jobs_names_no_other_job_or_dataset(shop):
    shop.failing = {"payments"}
    await shop.go("orders payments mart")
    view = shop.schedule.datasets.view([shop.ids["summary"]])
    shown = str([view.map(), view.details(view.find("mart")), view.details(view.find("summary"))])
    assert list(shop.datasets("summary")) == ["mart", "summary"]
    assert shop.datasets("summary")["mart"]["state"] == "stale"
    for hidden in ("payments", "orders", "Job mart", shop.ids["mart"], shop.ids["payments"]):
        assert hidden not in shown
    with pytest.raises(FlowError, match=r"No job has read or written 'payment'\. List the"):
        view.find("payment")


@pytest.mark.exhaustive
async def test_a_dataset_is_found_by_the_end_of_its_name_if_that_is_unique(warehouse):
    await warehouse.add("load", writes="shop.raw.orders shop.marts.orders shop.raw.payments")
    await warehouse.go("load")
    view = warehouse.schedule.datasets.view()
    assert view.find("payments") == "postgres://db:5432/shop.raw.payments"
    with pytest.raises(FlowError, match=r"Use one of: shop\.marts\.orders, shop\.raw\.orders"):
        view.find("orders")
