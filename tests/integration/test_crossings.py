"""One flow gives one result, however it is run, and writes each row as often as it should.

To add a flow, put it into `crossing_flows.EXAMPLES`. To add a way, write a function with `way`.
"""

import asyncio
import json
import os
import re
import subprocess
from collections import Counter

import nbformat
import pandas as pd
import pytest
from crossing_flows import EXAMPLES
from crossing_site import API_TOKEN, Case, running_site
from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client
from nbformat.v4 import new_code_cell, new_notebook
from patience import PATIENCE_S
from postgres_server import PASSWORD
from processes import VGD
from waiting import wait_until

import vgd_kernel as vgd

WAYS = []


def way(function):
    """Register a way. It runs a `Case`, and returns the effects to expect if not those of a run."""
    WAYS.append(function)
    return function


@way
def in_a_notebook(case):
    for cell in (f"%cd {case.folder}", *notebook_cells(case)):
        reply = case.site.kernel.execute_interactive(cell, timeout=PATIENCE_S)
        assert reply["content"]["status"] == "ok"


@way
def saved_and_loaded(case):
    case.build().save(case.file)
    os.chdir(case.site.folder)
    vgd.Flow.load(case.file).run(wait=True, parameters=case.example.parameters).stop()


@way
def exported_as_python(case):
    case.program = case.build().to_python(style="flow")
    case.build().run(wait=True, parameters=case.example.parameters).stop()


@way
def through_vgd_run(case):
    case.build().save(case.file)
    options = [f"-p{name}={value}" for name, value in case.example.parameters.items()]
    subprocess.run([*VGD, "run", case.file, "--until-idle", *options], check=True)


@way
def as_a_job(case):
    assert_finished(case, new_job(case).run())


@way
def in_a_scheduled_notebook(case):
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python", "language": "python"}}
    cells = [new_code_cell(source) for source in notebook_cells(case)]
    nbformat.write(new_notebook(cells=cells, metadata=kernel), "example.ipynb")
    assert_finished(case, vgd.schedule("example.ipynb", None, name=case.name).run())


@way
def retried(case):
    """Every table is broken, and one more is repaired before each retry."""
    tables = [table for table in case.tables if table in case.one_run]
    for table in tables:
        case.break_table(table)
    job = new_job(case)
    run = job.run()
    for table in tables:
        assert_state("failed", run)
        case.repair_table(table)
        run = job.retry()
    assert_finished(case, run)


@way
def resumed(case):
    case.break_table("result")
    job = new_job(case)
    failed = job.run()
    assert_state("failed", failed)
    requests = case.effects()["requests"]
    case.repair_table("result")
    assert_finished(case, job.run(resume=failed["id"]))
    return case.one_run + Counter(requests=requests)


@way
def deployed_and_restarted(case):
    flow = with_defaults(case.build(), case)
    if case.example.first_step:
        flow.inject(once=True) >> flow[case.example.first_step]
    deployment = flow.deploy(wait_s=PATIENCE_S)
    try:
        wait_until(lambda: case.effects() >= case.one_run, "the first run")
        deployment.stop()
        assert case.effects() == case.one_run
        case.sql("DELETE FROM result")
        deployment.start()
        expected = case.one_run + Counter(case.example.effects)
        wait_until(lambda: case.effects() >= expected, "the second run")
        deployment.stop()
    finally:
        deployment.remove()
    return expected


@way
def built_through_mcp(case):
    path = case.file.relative_to(case.site.folder).as_posix()

    async def build_and_run():
        server = StdioServerParameters(command=VGD[0], args=[*VGD[1:], "mcp"], env=dict(os.environ))
        async with stdio_client(server) as streams, ClientSession(*streams) as session:
            await session.initialize()
            built = await session.call_tool("build_flow", {"path": path, "code": case.program})
            assert not built.is_error, built.content
            arguments = {"path": path, "parameters": case.example.parameters}
            return await session.call_tool("run_flow", arguments | {"timeout_s": PATIENCE_S})

    assert_state("succeeded", json.loads(asyncio.run(build_and_run()).content[0].text))
    saved = case.build().save(case.folder / "saved.flow.json")
    assert json.loads(case.file.read_text()) == json.loads(saved.read_text())


@way
def pinned_in_a_unit_test(case):
    case.build().save(case.file)
    for file in case.folder.glob("*.csv"):
        if file.name != "customers.csv":  # a lookup that the test does not pin
            file.unlink()
    flow = with_defaults(vgd.Flow.load(case.file), case)
    for node, rows in case.example.pins.items():
        flow.pin(node, rows)
    vgd.compare(case.example.result, flow["result"]).assert_equal()
    return Counter()


def notebook_cells(case):
    return case.program, f"flow.run(wait=True, parameters={case.example.parameters!r}).stop()"


def new_job(case):
    return case.build().schedule(None, parameters=case.example.parameters)


def with_defaults(flow, case):
    if case.example.parameters:
        flow["tab"].configure(parameters=case.example.parameters)
    return flow


def assert_state(state, run):
    assert run["state"] == state, run["error"]
    assert state == "succeeded" or "a planted failure" in run["error"]


def assert_finished(case, run):
    """A job has succeeded, and its datasets name every file and table that the example wrote."""
    assert_state("succeeded", run)
    written = [each["name"] for each in vgd.datasets() if run["job"] in each["writers"]]
    tables = case.effects().keys() - {"requests"}
    tables |= {
        row["name"] for row in case.sql("SELECT name FROM sqlite_master WHERE name = 'copy'")
    }
    for name in tables | {file.name for file in case.folder.glob("out/*")}:
        assert any(each.endswith((f"/{name}", f".public.{name}")) for each in written), written


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with running_site(tmp_path_factory.mktemp("crossings")) as started:
        yield started


@pytest.mark.parametrize("run", WAYS)
@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.name)
def test_a_flow_gives_one_result_however_it_is_run(site, example, run, monkeypatch):
    case = Case(site, example, re.sub(r"\W+|_", "-", f"{example.name} {run.__name__}").lower())
    monkeypatch.chdir(case.folder)
    expected = run(case)
    if expected is None:
        expected = case.one_run
    assert case.effects() == expected
    if expected["result"]:
        assert case.sql("SELECT * FROM result") == example.result
        if example.sheets:
            sheets = pd.read_excel(case.folder / "out/sheets.xlsx", None, engine="calamine")
            assert tuple(sheets) == example.sheets
    for file in case.folder.glob("*.flow.json"):
        assert API_TOKEN not in file.read_text()
        assert PASSWORD not in file.read_text()
