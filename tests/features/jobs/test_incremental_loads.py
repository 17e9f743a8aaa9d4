"""Jobs that load an API incrementally, each run in a process of its own."""

import contextlib
import os
import sqlite3
from datetime import UTC, datetime

import nbformat
import pandas as pd
import psycopg
import pytest
import pytest_asyncio
from orders_api import order, orders_api
from patience import PATIENCE_S
from postgres_server import postgres

from vgd_kernel import Flow
from vgd_kernel.features.jobs.histories import histories_of
from vgd_kernel.features.jobs.model import FieldError
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.runner import Runner

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.exhaustive]

DAILY = {"kind": "cron", "cron": "0 6 * * *"}
BUSY = (503, {"Retry-After": 0}, {"error": "Service Unavailable"})
TROUBLE = """
import os
if os.path.exists("crash"):
    os.remove("crash")
    os._exit(9)
if os.path.exists("fail"):
    os.remove("fail")
    raise ValueError("not today")
return msg
"""


@pytest_asyncio.fixture
async def runner(root, clock, monkeypatch):
    monkeypatch.chdir(root)
    clock.now = datetime(2026, 3, 20, tzinfo=UTC).timestamp()
    return Runner(FLOW_COMMAND, dict(os.environ))


@pytest.fixture
def api():
    with orders_api() as api:
        yield api


@pytest.fixture
def warehouse():
    with postgres() as url:
        yield url


def at(day):
    return f"2026-03-{day:02}T05:00:00Z"


def new_orders(flow, api):
    return flow.read_api(f"{api.url}/next", since="updated_at", since_param="since", name="orders")


async def create(schedule, flow, **fields):
    flow.save("load.flow.json")
    return await schedule.create({"target": "load.flow.json", **fields})


async def ended(schedule, run):
    await schedule.wait(run.id, timeout_s=PATIENCE_S)
    return await schedule.run(run.job, run.id)


async def run_once(schedule, job, **options):
    return await ended(schedule, await schedule.run_now(job.id, **options))


async def watermarks(schedule, job):
    return [each["value"] for each in (await schedule.describe(job.id)).get("watermarks", ())]


@pytest.mark.long
@pytest.mark.needs("postgresql")
async def test_after_ten_eventful_days_postgresql_holds_the_rows_of_the_api(
    schedule, api, warehouse, root
):
    flow = Flow("load")
    new_orders(flow, api).sql(
        table="orders", if_exists="upsert", keys=["id"], engine="server", url=warehouse
    ).python(TROUBLE)
    job = await create(schedule, flow, trigger=DAILY)
    outage, rate_limit, no_rows, correction, crash = 2, 4, 5, 6, 8

    def stored():
        query = 'SELECT id, amount, updated_at, "customer.zip" FROM orders ORDER BY id'
        with psycopg.connect(warehouse) as database:
            return database.execute(query).fetchall()

    def served():
        return [
            (x["id"], x["amount"], datetime.fromisoformat(x["updated_at"]), x["customer"]["zip"])
            for x in api.orders
        ]

    for day in range(1, 11):
        yesterday = served()
        if day != no_rows:
            api.orders += [order(day * 10 + number, at(day)) for number in range(3)]
        if day == outage:
            api.script = {3: [BUSY] * 5}
        elif day == rate_limit:
            api.script = {2: [(429, {"Retry-After": 1}, {})], 3: [BUSY]}
        elif day == correction:
            api.orders[0] = order(10, at(day), amount=99.25)
        elif day == crash:
            (root / "crash").touch()

        run = await run_once(schedule, job, due_time=f"2026-03-{day:02}T06:00")

        assert run.state == ("failed" if day in (outage, crash) else "succeeded"), run.error
        assert not run.warning
        assert not any(api.script.values())
        assert stored() == (yesterday if day == outage else served())
        newest = day - 1 if day in (outage, no_rows, crash) else day
        assert await watermarks(schedule, job) == [at(newest)]
    assert api.requests[-1]["query"]["since"] == at(9)


@pytest.mark.long
async def test_a_query_is_copied_by_key_although_a_run_crashes(schedule, root):
    flow = Flow("copy")
    orders = flow.sql("SELECT * FROM orders", file="shop.db", since="version", output="dataframe")
    orders.write_table("copy", partition_by="shop", keys=["id"]).python(TROUBLE)
    job = await create(schedule, flow, trigger=DAILY, retries={"times": 1, "delay_s": 0})

    with contextlib.closing(sqlite3.connect("shop.db", isolation_level=None)) as shop:
        shop.execute("CREATE TABLE orders (id INTEGER, version INTEGER, shop TEXT)")
        shop.execute("INSERT INTO orders VALUES (1, 1, 'north'), (2, 2, 'north')")
        assert (await run_once(schedule, job)).state == "succeeded"
        shop.execute("UPDATE orders SET version = 3, shop = 'south' WHERE id = 1")
    (root / "crash").touch()
    run = await run_once(schedule, job)

    assert (run.state, run.attempt) == ("succeeded", 2), run.error
    assert "Read 1 row, since 2, up to 3." in (root / run.folder / "log.txt").read_text()
    assert pd.read_parquet("copy").to_numpy().tolist() == [[2, 2, "north"], [1, 3, "south"]]
    assert await watermarks(schedule, job) == ["3"]


async def test_retries_and_backfills_append_each_record_once(schedule, api, root, finished):
    flow = Flow("load")
    new_orders(flow, api).write_table("orders.csv", append=True).python(TROUBLE)
    job = await create(schedule, flow, trigger=DAILY, retries={"times": 1, "delay_s": 0})
    api.orders = [order(1, at(1)), order(2, at(2))]
    api.script = {1: [(200, {}, {"orders": api.orders[:1]})]}  # the second appears before the retry
    (root / "crash").touch()

    run = await run_once(schedule, job)
    assert (run.state, run.attempt) == ("succeeded", 2), run.error
    await schedule.backfills.start(job, "2026-03-01", "2026-03-02")
    assert [each.state for each in await finished(schedule, job, 3)] == ["succeeded"] * 3
    assert list(pd.read_csv("orders.csv")["id"]) == [1, 2]

    await schedule.reset_watermarks(job.id)
    assert await watermarks(schedule, job) == []


@pytest.mark.long
async def test_only_its_own_retry_replaces_the_file_of_an_increment(schedule, api, root):
    flow = Flow("load")
    orders = new_orders(flow, api)
    orders.write_table("{date}.parquet").python(TROUBLE).sql(
        table="orders", if_exists="upsert", keys=["id"], file="shop.db"
    )
    job = await create(schedule, flow, trigger=DAILY, retries={"times": 1, "delay_s": 0})
    api.orders = [order(1, at(1), goal=None, note="first")]
    first = await run_once(schedule, job, due_time=at(1))
    assert "is empty" not in (root / first.folder / "log.txt").read_text()

    api.orders.append(order(2, at(2), goal={"title": "v1"}))
    (root / "crash").touch()
    run = await run_once(schedule, job, due_time=at(2))
    assert (run.state, run.attempt) == ("succeeded", 2), run.error
    log = (root / run.folder / "log.txt").read_text()
    assert f"Read 1 row, 1 page, since {at(1)}, up to {at(2)}." in log
    assert 'Added columns to table "orders": goal.title.' in log

    api.orders.append(order(3, at(3)))
    await schedule.change(job.id, {"retries": {"times": 0}})
    assert "append=True" in (await run_once(schedule, job, due_time=at(2))).error
    table = pd.read_parquet("2026-03-02.parquet")
    assert (list(table["id"]), "note" in table) == ([2], True)
    assert await watermarks(schedule, job) == [at(2)]


@pytest.mark.parametrize("how", ["new run", pytest.param("resume", marks=pytest.mark.long)])
async def test_a_failed_increment_is_not_appended_again(schedule, api, root, how):
    flow = Flow("load")
    rows = new_orders(flow, api).select_columns(["id"]).write_table("orders.csv", append=True)
    rows.sql(table="orders", file="dw.db").python(TROUBLE)
    job = await create(schedule, flow)
    for day in (1, 2) if how == "new run" else (1,):
        api.orders.append(order(day, at(day)))
        (root / "fail").touch()
        failed = await run_once(schedule, job)
        assert "not today" in failed.error
    api.orders.append(order(3, at(3)))
    if how == "resume":
        assert (await run_once(schedule, job, resumes=failed.id)).state == "succeeded"
    run = await run_once(schedule, job)
    assert (run.state, await watermarks(schedule, job)) == ("succeeded", [at(3)])
    with contextlib.closing(sqlite3.connect("dw.db")) as database:
        stored = pd.read_sql("SELECT id FROM orders", database)
    expected = [each["id"] for each in api.orders]
    assert list(stored["id"]) == list(pd.read_csv("orders.csv")["id"]) == expected
    datasets = schedule.datasets.view().map()["datasets"]
    assert [(x["label"], reason["text"]) for x in datasets for reason in x["reasons"]] == []


async def test_a_retry_from_the_failed_step_commits_the_watermark_once(schedule, api, root):
    flow = Flow("load")
    new_orders(flow, api).python(TROUBLE).write_table("orders.csv", append=True)
    job, api.orders = await create(schedule, flow), [order(1, at(1))]
    (root / "fail").touch()
    failed = await run_once(schedule, job)
    [history] = histories_of(root, failed.folder).values()

    retry = await ended(schedule, await schedule.retry(job, failed, history, cause="test"))
    assert (retry.error, len(api.requests)) == ("", 1)
    assert await watermarks(schedule, job) == [at(1)]
    with pytest.raises(FieldError, match="could overwrite newer ones"):
        await schedule.retry(job, failed, history, cause="test")


@pytest.mark.parametrize("source", ["sql", pytest.param("api", marks=pytest.mark.long)])
async def test_a_retry_removes_the_deleted_rows_or_leaves_them(schedule, api, root, source):
    def publish(*records):
        api.orders = [{"id": id, "updated_at": time} for id, time in records]
        with contextlib.closing(sqlite3.connect("shop.db")) as shop:
            pd.DataFrame(api.orders).to_sql("orders", shop, if_exists="replace", index=False)

    flow = Flow("load")
    if source == "api":
        orders = new_orders(flow, api)
    else:
        orders = flow.sql("SELECT * FROM orders", file="shop.db", since="updated_at")
    orders.python(TROUBLE).write_table("copy.parquet", keys=["id"], if_deleted="remove")
    job = await create(schedule, flow)
    publish((1, at(1)), (2, at(2)))
    assert (await run_once(schedule, job)).state == "succeeded"
    publish((2, at(2)), (3, "2062-03-01T05:00:00Z"))
    (root / "fail").touch()
    failed = await run_once(schedule, job)
    [history] = histories_of(root, failed.folder).values()

    retry = await ended(schedule, await schedule.retry(job, failed, history, cause="test"))
    assert (retry.error, retry.warning.count("(id 3: 2062")) == ("", 1)
    if source == "api":  # it reads when it starts, so a retry leaves it out
        assert "left to the next run" in (root / retry.folder / "log.txt").read_text()
    else:
        assert "Removed 1 row" in (root / retry.folder / "log.txt").read_text()
    assert not (await run_once(schedule, job)).warning
    assert list(pd.read_parquet("copy.parquet")["id"]) == [2, 3]


@pytest.mark.long
async def test_neither_a_caught_error_nor_overlapping_runs_advance_it(schedule, api, root):
    flow = Flow("load")
    new_orders(flow, api).python(TROUBLE, name="store")
    flow.catch().debug()
    job, api.orders = await create(schedule, flow), [order(1, at(1))]
    (root / "fail").touch()
    assert 'did not advance, because "store"' in (await run_once(schedule, job)).warning
    await schedule.change(job.id, {"at_once": 2})
    await run_once(schedule, job)
    assert (len(api.requests), await watermarks(schedule, job)) == (1, [])


@pytest.mark.long
async def test_a_flow_in_a_notebook_step_advances_the_watermark_of_the_job(schedule, api):
    code = f"import vgd_kernel\nflow = vgd_kernel.Flow()\nflow.read_api({api.url!r}, since='id')"
    cell = nbformat.v4.new_code_cell(f"{code}\nflow.run(wait=True);")
    metadata = {"kernelspec": {"name": "python3", "display_name": "Python", "language": "python"}}
    nbformat.write(nbformat.v4.new_notebook(cells=[cell], metadata=metadata), "step.ipynb")
    flow = Flow("load")
    flow.notebook("step.ipynb")
    job, api.orders = await create(schedule, flow), [order(7)]
    assert (await run_once(schedule, job)).error == ""
    assert await watermarks(schedule, job) == ["7"]


@pytest.mark.long
async def test_a_run_with_other_parameters_has_its_own_watermark(schedule, api):
    flow = Flow("load")
    new_orders(flow, api).write_table("orders_${site}.csv", append=True)
    flow["tab"].configure(parameters={"site": "east", "day": ""})
    job = await create(schedule, flow, trigger=DAILY | {"parameter": "day"})
    for day, parameters in enumerate([{}, {"site": "west"}, {"site": "east"}], start=1):
        api.orders = [order(number, at(number)) for number in range(1, day + 1)]
        run = await run_once(schedule, job, parameters=parameters, due_time=at(day))
        assert run.state == "succeeded", run.error
    assert list(pd.read_csv("orders_east.csv")["id"]) == [1, 2, 3]
    assert list(pd.read_csv("orders_west.csv")["id"]) == [1, 2]


@pytest.mark.parametrize("target", ["load.flow.json", "load.ipynb"])
async def test_a_run_fails_if_its_increment_would_replace_a_table(schedule, api, target):
    flow = Flow("load")
    new_orders(flow, api).sql(table="orders", if_exists="replace", file="shop.db")
    flow.save("load.flow.json")
    cell = nbformat.v4.new_code_cell(f"{flow.to_python()}\nflow.run(wait=True)")
    metadata = {"kernelspec": {"name": "python3", "display_name": "Python", "language": "python"}}
    nbformat.write(nbformat.v4.new_notebook(cells=[cell], metadata=metadata), "load.ipynb")
    job = await schedule.create({"target": target})
    if target == "load.flow.json":
        (warning,) = (await schedule.remarks(job.id))["warnings"]
        assert 'if_exists="upsert"' in warning
    for id, state in ((1, "succeeded"), (2, "failed")):
        api.orders.append(order(id, at(id)))
        run = await run_once(schedule, job)
        assert run.state == state
    assert 'if_exists="upsert"' in run.error
    with contextlib.closing(sqlite3.connect("shop.db")) as shop:
        assert shop.execute("SELECT id FROM orders").fetchall() == [(1,)]


async def test_a_run_that_crashes_or_fails_after_its_appends_repeats_none(schedule, root):
    (root / "day.csv").write_text("id\n1\n2\n")
    flow = Flow("load")
    saved = flow.read_table("day.csv").write_table("history.csv", append=True)
    saved.sql(table="history", file="shop.db").python(TROUBLE)
    job = await create(schedule, flow, retries={"times": 2, "delay_s": 0})
    for name in ("crash", "fail"):
        (root / name).touch()
    run = await run_once(schedule, job)
    assert (run.state, run.attempt, run.warning) == ("succeeded", 3, "")
    assert list(pd.read_csv("history.csv")["id"]) == [1, 2]
    with contextlib.closing(sqlite3.connect("shop.db")) as shop:
        assert shop.execute("SELECT id FROM history").fetchall() == [(1,), (2,)]


@pytest.mark.parametrize("how", ["anti", "semi"])
async def test_a_file_that_only_filters_an_increment_is_not_replaced(schedule, api, root, how):
    (root / "known.csv").write_text("id\n1\n3\n")
    flow = Flow("load")
    known = flow.read_table("known.csv")
    new_orders(flow, api).join_tables(known, on="id", how=how).write_table("known.csv")
    assert [each.field for each in flow.check()] == ["append"]
    job = await create(schedule, flow)
    api.orders += [order(id, at(1)) for id in (1, 2, 3, 4)]
    assert (await run_once(schedule, job)).state == "succeeded"
    first_load = (root / "known.csv").read_text()
    api.orders[0] = order(1, at(2))
    assert "was not replaced" in (await run_once(schedule, job)).error
    assert (root / "known.csv").read_text() == first_load


async def test_a_run_shows_the_warning_of_an_incomplete_read_once(schedule, api):
    api.orders = [order(id) for id in range(1, 4)]
    flow = Flow("load")
    flow.read_api(f"{api.url}/plain?limit=2", since="id").debug()
    run = await run_once(schedule, await create(schedule, flow))
    assert run.warning.count("the next runs catch up") == 1
