"""The secret parameters that earlier releases stored in a job and its runs."""

import json
import sqlite3
from contextlib import closing

import nbformat
import pytest
from servers import run_platform
from stored_formats import since

from vgd_kernel.features.jobs.service import Schedule

pytestmark = pytest.mark.asyncio

PASSWORD = "made-up-" + "job-password"


def plant_password(stored):
    """Give the fixture's job, its run and that run's files a password, as their release did."""
    with closing(sqlite3.connect(stored.state / "vgd.sqlite")) as database, database:
        database.execute("UPDATE copy SET worker = ''")
        for table in ("scheduled_job", "scheduled_run"):
            ((body,),) = database.execute(
                f"UPDATE {table} SET body = json_set(body, '$.parameters.db_password', ?) "
                "WHERE json_extract(body, '$.parameters.site') = 'north' RETURNING body",
                (PASSWORD,),
            ).fetchall()
    run = json.loads(body)
    copy = nbformat.read(stored.work / run["output"], 4)
    copy.metadata.papermill.parameters["db_password"] = PASSWORD
    (cell,) = (each for each in copy.cells if "injected-parameters" in each.metadata.tags)
    cell.source += f'db_password = "{PASSWORD}"\n'
    cell.outputs = [nbformat.v4.new_output("stream", text=PASSWORD)]
    nbformat.write(copy, stored.work / run["output"])
    for file in (stored.work / run["folder"]).iterdir():
        if file.name == "run.json":
            file.write_text(
                json.dumps(json.loads(file.read_text()) | {"parameters": run["parameters"]})
            )
        elif "log" in file.name:
            file.write_text(file.read_text() + PASSWORD)
    return run


@since(1, last=3)  # later releases put such a parameter into the secret store themselves
async def test_a_password_leaves_the_store_and_the_files_of_old_runs(stored, site):
    old = plant_password(stored)
    async with run_platform(stored.work, site, store={"state_dir": stored.state}) as platform:
        job, (run,) = (
            await platform[Schedule].get(old["job"]),
            await platform[Schedule].runs(old["job"]),
        )
        assert job.parameters == run.parameters
        assert platform.secrets.resolve_variables(job.parameters) == old["parameters"]
        assert "done" in (await platform[Schedule].log(job.id, run.id))["text"]
        files = [file for file in stored.work.parent.rglob("*") if file.is_file()]
        assert [file for file in files if PASSWORD.encode() in file.read_bytes()] == []
    nbformat.validate(nbformat.read(stored.work / run.output, 4))


@pytest.mark.integration
@pytest.mark.parametrize("stored", [1], indirect=True)
async def test_a_migrated_job_runs_with_its_password(stored, site):
    old = plant_password(stored)
    notebook = nbformat.read(stored.work / "nightly.ipynb", 4)
    notebook.cells[-1].source += f"\nassert db_password[::-1] == {PASSWORD[::-1]!r}"
    nbformat.write(notebook, stored.work / "nightly.ipynb")
    async with run_platform(stored.work, site, store={"state_dir": stored.state}) as platform:
        schedule = platform[Schedule]
        run = await schedule.run_now(old["job"])
        await schedule.wait(run.id, timeout_s=100)
        run = await schedule.run(old["job"], run.id)
    assert (run.state, run.error) == ("succeeded", "")


@pytest.mark.parametrize("stored", [1], indirect=True)
@pytest.mark.parametrize("name", ["db_password", "LOGIN"])
async def test_the_secret_parameters_of_a_flow_move_too(stored, site, name):
    tab = {"id": "tab", "type": "tab", "env": [{"name": name, "type": "cred"}]}
    if name == "LOGIN":  # the other flow has been deleted since
        (stored.work / "old.flow.json").write_text(json.dumps([tab]))
    values = {"site": "north", name: PASSWORD}
    with closing(sqlite3.connect(stored.state / "vgd.sqlite")) as database, database:
        database.execute("UPDATE copy SET worker = ''")
        for table, field, value in (("job", "target", "old.flow.json"), ("run", "output", "")):
            ((body,),) = database.execute(
                f"UPDATE scheduled_{table} "
                "SET body = json_set(body, '$.parameters', json(?), ?, ?) "
                "WHERE json_extract(body, '$.parameters.site') = 'north' RETURNING body",
                (json.dumps(values), f"$.{field}", value),
            ).fetchall()
    old = json.loads(body)
    (stored.work / old["folder"] / "run.json").write_text(json.dumps({"parameters": values}))
    async with run_platform(stored.work, site, store={"state_dir": stored.state}) as platform:
        (run,) = await platform[Schedule].runs(old["job"])
        assert (await platform[Schedule].get(run.job)).parameters == run.parameters
        assert platform.secrets.resolve_variables(run.parameters) == values
        files = [file for file in stored.work.parent.rglob("*") if file.is_file()]
        assert [file for file in files if PASSWORD.encode() in file.read_bytes()] == []
