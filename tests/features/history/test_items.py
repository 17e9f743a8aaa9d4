"""The items of a loop in a real job: listed, retried, resumed, repeated and reused."""

import asyncio
import sqlite3
from contextlib import closing

import pytest
from history_jobs import RUN

from vgd_kernel import Flow, col
from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.notebook.job import Job

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]


async def test_a_job_runs_only_the_items_that_are_needed(jobs, jp_root_dir, shared, capsys):
    def write(**files):
        for name, km in files.items():
            (jp_root_dir / f"in-{name}.csv").write_text(f"km\n{km}\n")

    def check(run, state, numbers, written):
        items = Job(jobs.id).items(run["id"])
        assert run["state"] == state, run["error"]
        assert items.query("worker != 'earlier run'").index.tolist() == numbers
        with closing(sqlite3.connect(jp_root_dir / "out.db")) as connection:
            stored = [km for (km,) in connection.execute("SELECT km FROM trips")]
        lines = (jp_root_dir / "log.csv").read_text().split()[1:]
        assert stored == [*map(float, lines)] == written

    def use():
        job = Job(jobs.id)
        check(job.run(), "failed", [0, 1, 2], [1, 2])  # c has failed after its appends
        write(b=1)  # the rows of a
        check(retried := job.retry(), "failed", [1, 2], [1, 2, 1])
        (jp_root_dir / "may pass").touch()
        check(job.run(resume=retried["id"]), "succeeded", [2], [1, 2, 1])
        check(job.repeat_items([0]), "succeeded", [0], [1, 2, 1])
        write(d=4)
        check(job.run(), "succeeded", [3], [1, 2, 1, 4])
        logs = [file.read_text() for file in jp_root_dir.glob("runs/*/log.txt")]
        assert any("Reused 3 of 4 items; 1 to run." in log for log in logs)
        assert (jp_root_dir / "all.csv").read_text().count("in-") == 8
        assert main(["history", "items", "a"]) == 0
        assert capsys.readouterr().out.count("earlier run") == 3
        assert main(["history", "repeat", "a", "--items", "4"]) == 2
        assert "There is no item 4" in capsys.readouterr().err

    gate = """
import os
def handle(df, stem):
    assert stem != "in-c" or os.path.exists("may pass")
    return df"""
    write(a=1, b="x", c=2)
    flow = Flow("a")
    days = flow.for_each_file("in-*.csv", reuse=True).read_table().add_column(km=col("km") / 1)
    logged = days.write_table("log.csv", append=True)
    logged.sql(file="out.db", table="trips", if_exists="append")
    logged.pipe(gate).collect().write_table("all.csv")
    await jobs.add("a.flow.json", flow.entries())
    with shared:
        await asyncio.to_thread(use)
    place = {
        "id": jobs.id,
        "run": (await jobs.call("GET", "/jobs/{id}/runs", id=jobs.id))["runs"][0]["id"],
    }
    [items] = (await jobs.call("GET", RUN + "/items", **place))["loops"].values()
    assert [item["values"]["stem"] for item in items] == ["in-a", "in-b", "in-c", "in-d"]
    await jobs.call("POST", RUN + "/items/repeat", body={"numbers": []}, expect=400, **place)
