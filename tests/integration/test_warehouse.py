"""Two weeks of a small warehouse: each table is right or not fresh, and one refresh repairs it."""

import signal
import sqlite3
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime

import nbformat
import pandas as pd
import pytest
from orders_api import order, orders_api
from patience import PATIENCE_S
from servers import TOKEN, always_up
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel.features.jobs.model import ENDED
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.long("features/jobs/datasets/test_two_weeks.py")

LOADS = ("orders", "payments")
MARTS = {
    "unpaid": "SELECT id, amount FROM orders WHERE id NOT IN (SELECT id FROM payments) "
    "UNION SELECT 0, sum(amount) FROM payments ORDER BY id",
    "revenue": "SELECT count(*) AS orders, sum(amount) AS amount FROM orders",
}
"""The first follows both loads, and the second has a schedule of its own."""

TRAFFIC = "SELECT count(*) AS days, sum(amount) AS amount FROM visits"
PAUSE = """
import pathlib, time
def pause(name):
    while pathlib.Path(name).exists():
        pathlib.Path("paused").touch()
        time.sleep(0.05)
"""
PANDAS = f"{PAUSE}\nimport sqlite3, pandas as pd\ndatabase = sqlite3.connect('dw.db')\n"
VISITS = """pause("before")
rows = pd.read_csv(f"visits-{day[:10]}.csv")
rows.to_sql("visits", database, if_exists="append", index=False)
pause("after")"""


class Warehouse:
    """A server with jobs. ``due`` has the days that each table should hold."""

    def __init__(self, folder, api):
        self.folder, self.server, self.ids, self.failed = folder, ExitStack(), {}, set()
        self.api, self.due, self.queries = api, {}, {**MARTS, "traffic": TRAFFIC}

    def start(self):
        self.served = self.server.enter_context(always_up(self.folder))
        self.client = self.server.enter_context(Client(self.served.api, TOKEN))

    def add(self, flow, name, trigger):
        flow.save(self.folder / f"{name}.flow.json")
        self.ids[name] = self.client.create_job(f"{name}.flow.json", trigger=trigger)["id"]

    def write_notebook(self, name, code):
        parameters = nbformat.v4.new_code_cell("day = ''", metadata={"tags": ["parameters"]})
        cells = [parameters, nbformat.v4.new_code_cell(PANDAS + code)]
        notebook = nbformat.v4.new_notebook(cells=cells)
        notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python 3"}
        nbformat.write(notebook, self.folder / f"{name}.ipynb")

    def write_traffic(self, query):
        self.queries["traffic"] = query
        code = f"pd.read_sql({query!r}, database).to_csv('traffic.csv', index=False)"
        self.write_notebook("traffic", code)

    def deliver(self, name, day, amount=10):
        (self.folder / f"{name}-{date(day)}.csv").write_text(f"id,amount\n{day},{amount}\n")

    def begin(self, name, day):
        self.due.setdefault(name, set()).add(day)
        return self.client.run_job(self.ids[name], due_time=date(day))["id"]

    def run(self, name, day):
        run = self.client.wait_run(self.ids[name], self.begin(name, day), timeout_s=PATIENCE_S)
        (self.failed.add if run["state"] == "failed" else self.failed.discard)((name, day))

    @contextmanager
    def paused(self, place):
        """Have a run wait before or after its write; yield a function that waits for that."""
        (self.folder / place).touch()
        yield lambda: wait_until((self.folder / "paused").exists, f"a run that waits {place}")
        for name in (place, "paused"):
            (self.folder / name).unlink()

    def interrupt(self, name, day, number):
        """End the server by a signal between a run's write and its end, and start it again."""
        self.deliver(name, day)
        with self.paused("after") as wait:
            self.begin(name, day)
            wait()
            self.served.end(number)
            self.server.close()
        self.start()

    def refresh(self):
        plan = self.client.refresh_plan()["steps"]
        started = self.client.start_refresh(confirm=[x["job"] for x in plan if x["effects"]])
        refresh = self.client.wait_refresh(started["id"])
        assert refresh["state"] == "succeeded", refresh

    def is_idle(self):
        runs = (run for id in self.ids.values() for run in self.client.runs(id))
        return all(run["state"] in ENDED for run in runs)

    def recomputed(self):
        """Return each table and mart that can be computed from the sources."""
        tables = {"stock": pd.DataFrame(self.api.orders)[["id", "amount"]]}
        for name in (*LOADS, "visits", "clicks"):
            files = [self.folder / f"{name}-{date(day)}.csv" for day in sorted(self.due[name])]
            if all(file.exists() for file in files):
                tables[name] = pd.concat(map(pd.read_csv, files), ignore_index=True)
        with closing(sqlite3.connect(":memory:")) as database:
            for name, table in tables.items():
                table.to_sql(name, database, index=False)
            for name, query in self.queries.items():
                with suppress(pd.errors.DatabaseError):
                    tables[f"{name}.csv"] = pd.read_sql(query, database)
        return tables

    def check(self):
        """Compare each result with a recomputation; return the states of those that are marked."""
        wait_until(self.is_idle, "the end of all runs")
        recomputed, marked = self.recomputed(), {}
        with closing(sqlite3.connect(self.folder / "dw.db")) as database:
            for name in (*LOADS, "visits", "clicks", "stock", *(f"{x}.csv" for x in self.queries)):
                if name.endswith(".csv"):
                    stored = pd.read_csv(self.folder / name)
                else:
                    stored = pd.read_sql(f"SELECT id, amount FROM {name} ORDER BY id", database)
                dataset = self.client.dataset(name)
                if dataset["state"] == "fresh":
                    assert stored.equals(recomputed.get(name)), (name, stored)
                else:
                    marked[name] = dataset["state"]
            for name, query in MARTS.items():  # these are never marked in vain
                is_right = pd.read_csv(self.folder / f"{name}.csv").equals(
                    pd.read_sql(query, database)
                )
                has_cause = not is_right or any(load in query for load, _ in self.failed)
                assert marked.get(f"{name}.csv") == ("stale" if has_cause else None), name
        return marked


def date(day):
    return f"2026-03-{day:02}"


def add_jobs(warehouse):
    hour = (datetime.now(UTC).hour + 12) % 24  # the schedule itself starts nothing meanwhile
    daily = {"kind": "cron", "cron": f"0 {hour} * * *", "timezone": "UTC"}
    for name in LOADS:
        flow = vgd.Flow(name)
        rows = flow.read_table(name + "-{date}.csv")
        rows.sql(table=name, if_exists="upsert", keys=["id"], file="dw.db")
        warehouse.add(flow, name, daily)
    both = {"kind": "jobs", "jobs": list(warehouse.ids.values()), "timezone": "UTC"}
    for (name, query), trigger in zip(MARTS.items(), (both, daily), strict=True):
        flow = vgd.Flow(name)
        flow.sql(query, file="dw.db").write_table(f"{name}.csv")
        warehouse.add(flow, name, trigger)

    flow = vgd.Flow("clicks")
    appended = flow.read_table("clicks-{date}.csv").sql(table="clicks", file="dw.db")
    appended.python(f"{PAUSE}\npause('after')\nreturn msg")
    warehouse.add(flow, "clicks", daily)
    flow = vgd.Flow("stock")
    flow.read_api(f"{warehouse.api.url}/total").sql(
        table="stock", if_exists="replace", file="dw.db"
    )
    warehouse.add(flow, "stock", daily)

    def add_notebook(name, trigger):
        job = warehouse.client.create_job(f"{name}.ipynb", trigger=trigger, record_pandas=True)
        warehouse.ids[name] = job["id"]

    warehouse.write_notebook("visits", VISITS)
    add_notebook("visits", daily | {"parameter": "day"})
    warehouse.write_traffic(TRAFFIC)
    add_notebook("traffic", {"kind": "job", "job": warehouse.ids["visits"]})


@pytest.mark.timeout(900)
def test_each_table_equals_a_recomputation_or_is_not_shown_as_fresh(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_WORKERS", "0")
    monkeypatch.chdir(tmp_path)
    (tmp_path / "vgd.toml").write_text(f'[store]\nstate_dir = "{tmp_path}/state"\n')
    with orders_api() as api:
        warehouse = Warehouse(tmp_path, api)
        with warehouse.server:
            warehouse.start()
            add_jobs(warehouse)
            api.orders = [order(1), order(2)]
            for name in ("visits", "clicks", "stock"):
                warehouse.deliver(name, 1)
                warehouse.run(name, 1)
            for day in (day for day in range(1, 15) if day not in (11, 12)):
                load_day(warehouse, day)
                if event := EVENTS.get(day):
                    event(warehouse)
            repair(warehouse)


def load_day(warehouse, day):
    late, failing = {3: "orders", 9: "payments"}, {5: "payments"}
    for name in LOADS:
        if name not in (late.get(day), failing.get(day)):
            warehouse.deliver(name, day)
        if name != late.get(day):
            warehouse.run(name, day)
    warehouse.run("revenue", day)
    marked = warehouse.check()
    assert day > 1 or marked == {}
    if day in late:
        warehouse.deliver(late[day], day)
        warehouse.run(late[day], day)
        warehouse.check()
    if failed := failing.get(day - 1):  # the next night's success has left a gap
        warehouse.deliver(failed, day - 1)
        warehouse.run(failed, day - 1)
        warehouse.check()


def restart_after_a_step_has_appended(warehouse):
    warehouse.interrupt("clicks", 2, signal.SIGTERM)
    assert warehouse.check() == {}


def cancel_two_days(warehouse):
    for day in (2, 3, 4):
        warehouse.deliver("visits", day)
    warehouse.due["visits"] |= {2, 3}
    with warehouse.paused("before") as wait:
        started = warehouse.client.backfill(warehouse.ids["visits"], date(2), date(3))
        wait()
        warehouse.client.cancel_backfill(warehouse.ids["visits"], started["backfill"]["id"])
    warehouse.run("visits", 4)
    assert warehouse.check() == {"visits": "stale", "traffic.csv": "stale"}
    warehouse.refresh()
    assert warehouse.check() == {}


def edit_a_notebook(warehouse):
    warehouse.write_traffic(TRAFFIC.replace("sum", "max"))
    assert warehouse.check() == {"traffic.csv": "stale"}


def correct_a_day_and_kill_after_pandas_has_appended(warehouse):
    warehouse.deliver("orders", 2, amount=99)
    assert warehouse.client.dataset("orders")["state"] == "stale"
    warehouse.run("orders", 2)
    warehouse.check()
    warehouse.interrupt("visits", 7, signal.SIGKILL)
    assert warehouse.check()["visits"] == "stale"
    assert warehouse.client.runs(warehouse.ids["visits"])[0]["state"] == "failed"


def read_a_part(warehouse):
    api = warehouse.api
    api.size, api.orders = 10, [order(id) for id in range(1, 6)]
    api.script[1] = [(200, {}, {"orders": api.orders[:3], "total": 5})]
    warehouse.run("stock", 13)
    assert warehouse.check()["stock"] == "stale"


EVENTS = {
    2: restart_after_a_step_has_appended,
    4: cancel_two_days,
    6: edit_a_notebook,
    7: correct_a_day_and_kill_after_pandas_has_appended,
    13: read_a_part,
}


def repair(warehouse):
    for day in (11, 12):  # the days that were left out
        warehouse.deliver("orders", day)
        warehouse.due["orders"].add(day)
    warehouse.client.backfill(warehouse.ids["orders"], date(11), date(12))
    assert warehouse.check().keys() >= {"unpaid.csv", "revenue.csv"}
    [remark] = (x for x in warehouse.client.refresh_plan()["left_out"] if x["name"] == "visits")
    assert f"already appended to visits for {date(7)}" in remark["reason"]
    warehouse.client.run_job(warehouse.ids["visits"], due_time=date(7), append_again=True)
    warehouse.check()
    effects = {x["name"]: x["effects"] for x in warehouse.client.refresh_plan()["steps"]}
    assert effects.keys() == {*MARTS, "stock"}
    assert effects["unpaid"] == [f"waits for payments, which has not run for {date(12)}"]
    warehouse.refresh()
    assert warehouse.check() == {"visits": "unknown", "traffic.csv": "unknown"}

    [reason] = warehouse.client.dataset("visits")["reasons"]
    assert reason["text"].endswith('vgd data clear-doubled "visits"')
    with closing(sqlite3.connect(warehouse.folder / "dw.db")) as database, database:
        database.execute("DELETE FROM visits WHERE rowid = (SELECT max(rowid) FROM visits)")
    warehouse.client.clear_doubled("visits")
    assert warehouse.check() == {"traffic.csv": "stale"}
    warehouse.refresh()
    assert warehouse.check() == {}
