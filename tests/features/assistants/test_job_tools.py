"""A coding agent that has only the tools of ``vgd mcp`` schedules a flow and diagnoses its runs."""

import asyncio
import json
import re
import shutil
from pathlib import Path

import nbformat
import pytest
from mcp import Client as McpClient
from nbformat.v4 import new_code_cell, new_notebook

from vgd_kernel import Flow
from vgd_kernel.features.assistants import job_tools, tools
from vgd_kernel.features.assistants.run_tools import RUN_TOOLS
from vgd_kernel.features.assistants.tools import PlatformServer
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

MANUAL = Path(__file__).parents[3] / "notebooks/reference/assistant.md"
PATH = "daily.flow.json"
FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "in", "type": "inject", "z": "t", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "t", "wires": []},
]
CODE = """
import vgd_kernel as vgd
flow = vgd.Flow("daily")
flow.read_table("orders.csv").write_table("copy.csv", id="write").debug(name="orders")
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A client of one server for all tests, and its folder."""
    home = tmp_path_factory.mktemp("flows")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        with Client.embedded(home) as platform:
            yield platform, home


@pytest.fixture
def home(server):
    _, home = server
    orders = "".join(f"{number},{10 + number % 2}\n" for number in range(300))
    (home / "orders.csv").write_text(f"order,customer\n{orders}")
    (home / "customers.csv").write_text("customer,country\n10,DE\n11,FR\n")
    return home


@pytest.fixture
def platform(server, home):
    """The server's client. The next test finds no jobs or files."""
    platform, _ = server
    yield platform
    for job in reversed(platform.jobs()):  # those that follow others first
        platform.remove_job(job["id"])
    for path in home.iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()


def call(platform, tool, **arguments):
    """Call a tool through an MCP client; return its answer, or the text of its error."""

    async def visit():
        server = PlatformServer(lambda: Client(platform.place.url, platform.place.token))
        async with McpClient(server) as client:
            return await client.call_tool(tool, arguments)

    result = asyncio.run(visit())
    text = result.content[0].text
    return text if result.is_error else json.loads(text)


def test_an_agent_schedules_the_manuals_report_and_diagnoses_a_failure(platform, home):
    section = MANUAL.read_text(encoding="utf-8").partition("## Jupyter AI")[2]
    [code] = re.findall(r"```python\n(.*?)```", section, re.DOTALL)
    code += 'flow.schedule("0 6 * * *", timezone="Europe/Berlin")'
    [job] = call(platform, "build_flow", path=PATH, code=code)["jobs"]
    assert (job["when"], job["change"]) == ("0 6 * * * (Europe/Berlin)", "created")
    [repeated] = call(platform, "build_flow", path=PATH, code=code)["jobs"]
    assert (repeated["id"], repeated["change"]) == (job["id"], "updated")
    joined = call(platform, "preview_table", path=PATH, node="joined", rows=1)
    assert (joined["first_rows"], joined["rows"]) == ([["0", "10", "DE"]], 300)
    assert list((home / "runs").iterdir()) == []
    assert "has not run yet" in call(platform, "read_run", job="daily")

    (home / "customers.csv").write_text("client,country\n10,DE\n")
    platform.wait_run(job["id"], platform.run_job(job["id"])["id"])
    [listed] = call(platform, "list_jobs")
    assert listed["last_run"]["state"] == "failed"
    [run] = call(platform, "list_runs", job="daily")
    failure = call(platform, "read_run", job="daily", run=run["id"])
    for text in (failure["error"], failure["log"], failure["nodes"]["joined"]["errors"][0]):
        assert "customer" in text
    columns = call(platform, "preview_table", path="customers.csv")["columns"]
    assert [column["name"] for column in columns] == ["client", "country"]


@pytest.mark.exhaustive
def test_tables_are_short_and_a_preview_writes_nothing(platform, home):
    (home / "team").mkdir()
    (home / "orders.csv").rename(home / "team/orders.csv")
    path = f"team/{PATH}"
    tools.build_flow(platform, path, CODE)
    assert len(tools.preview_table(platform, path, "write")["first_rows"]) == 5
    assert not (home / "team/copy.csv").exists()
    ran = tools.run_flow(platform, path)
    assert (len(ran["results"]["orders"]["data"]), ran["results"]["orders"]["rows"]) == (5, 300)
    assert len(json.dumps(ran)) < 2000
    assert len(job_tools.read_run(platform, "daily", rows=50)["results"]["orders"]["data"]) == 50


@pytest.mark.exhaustive
def test_scheduling_again_updates_the_job_and_keeps_its_settings(platform):
    platform.save_flow(PATH, FLOW)
    first = job_tools.schedule_flow(platform, PATH, "0 6 * * *", "Asia/Tokyo", retries=2)
    assert job_tools.pause_job(platform, "daily")["paused"]
    second = job_tools.schedule_flow(platform, f"./{PATH}", "0 7 * * *")
    assert (second["id"], second["retries"], second["paused"]) == (first["id"], 2, True)
    assert second["when"] == "0 7 * * * (Asia/Tokyo)"
    assert "next_run" in job_tools.resume_job(platform, "daily")

    for _ in range(2):
        job_tools.schedule_flow(platform, PATH, "6h", name="often")
    with pytest.raises(FlowError, match="Several jobs run"):
        job_tools.schedule_flow(platform, PATH, "1h")
    job_tools.remove_job(platform, "daily")
    assert [job["when"] for job in job_tools.list_jobs(platform)] == ["every 6 h"]


@pytest.mark.exhaustive
def test_a_call_that_fails_leaves_no_job(platform):
    platform.save_flow("good.flow.json", FLOW)
    platform.save_flow("bad.flow.json", [*FLOW, {"id": "x", "type": "nonsense", "z": "t"}])
    with pytest.raises(FlowError, match="nonsense"):
        job_tools.schedule_flow(platform, "bad.flow.json", "0 6 * * *")
    with pytest.raises(ServerError, match="unknown"):
        tools.run_flow(platform, "good.flow.json", {"unknown": 1})
    schedule = 'flow.schedule("0 6 * * *", name="first")\n'
    with pytest.raises(FlowError, match="ZeroDivisionError"):
        tools.build_flow(platform, PATH, f"{CODE}{schedule}1 / 0")
    with pytest.raises(FlowError, match="was saved as revision"):
        tools.build_flow(platform, PATH, f'{CODE}{schedule}flow.schedule("99 6 * * *", name="b")')
    assert platform.jobs() == []


def test_an_agent_chains_jobs_and_repairs_a_late_load(platform, home):
    for name, source, output in (
        ("orders", "orders.csv", "a.csv"),
        ("payments", "payments.csv", "b.csv"),
        ("mart", "b.csv", "mart.csv"),
    ):
        flow = Flow(name)
        flow.read_table(source).write_table(output)
        platform.save_flow(f"{name}.flow.json", flow.entries())
    for name in ("orders", "payments"):
        call(platform, "schedule_flow", path=f"{name}.flow.json", when="@daily", timezone="UTC")
    mart = call(platform, "schedule_flow", path="mart.flow.json", after=["orders", "payments"])
    assert mart["follows"] == ["orders", "payments"]
    notify = [{"to": "log", "on": ["failure"], "attach": [], "include_error": False}]
    assert call(platform, "set_notifications", job="mart", notify=notify)["notify"] == notify

    assert call(platform, "run_job", job="payments", due_time="2026-03-01")["state"] == "failed"
    filled = call(platform, "backfill_job", job="orders", start="2026-03-01", end="2026-03-01")
    assert (filled["state"], filled["to_run"]) == ("succeeded", ["2026-03-01T00:00:00+00:00"])
    assert filled["missed"] == ["mart is missing 2026-03-01: It waits for payments, which failed."]
    assert "payments (failed" in call(platform, "list_jobs")[2]["waiting"]
    assert "Choose a failed one" in call(platform, "retry_run", job="orders")

    (home / "payments.csv").write_text("order,paid\n1,10\n")
    retried = call(platform, "retry_run", job="payments")
    assert (retried["state"], retried["due_time"][:10]) == ("succeeded", "2026-03-01")
    [run] = platform.runs(mart["id"])
    assert platform.wait_run(mart["id"], run["id"])["state"] == "succeeded"
    assert call(platform, "list_backfills", job="orders")[0]["missed"] == []

    graph = call(platform, "read_map")
    assert graph["jobs"][2]["follows"] == ["orders", "payments"]
    staged = next(each for each in graph["datasets"] if each["name"] == "b.csv")
    assert (staged["writers"], staged["readers"]) == (["payments"], ["mart"])
    assert call(platform, "read_map", outdated=True)["datasets"] == []
    (home / "payments.csv").write_text("order,paid\n1,10\n2,30\n")
    result = call(platform, "read_dataset", name="mart.csv")
    assert (result["state"], result["last_write"]["rows"]) == ("stale", 1)


@pytest.mark.exhaustive
def test_an_agent_schedules_and_retries_a_notebook(platform, home):
    cells = [new_code_cell("day = '2020-01-31'"), new_code_cell("open(f'{day}.txt').close()")]
    cells[0].metadata.tags = ["parameters"]
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python 3", "language": "python"}}
    nbformat.write(new_notebook(cells=cells, metadata=kernel), home / "load.ipynb")
    notify = [{"to": "log"}]
    job = call(
        platform, "schedule_notebook", path="load.ipynb", when="1d", into="day", notify=notify
    )
    assert job["notify"] == [
        {"to": "log", "on": ["failure", "recovery"], "attach": [], "include_error": False}
    ]
    assert call(platform, "run_job", job="load", due_time="2026-03-01")["state"] == "failed"
    (home / "2026-03-01.txt").touch()
    assert call(platform, "retry_run", job="load")["state"] == "succeeded"


@pytest.mark.exhaustive
def test_an_agent_records_the_pandas_steps_of_a_notebook(platform, home):
    cells = [new_code_cell("import pandas as pd\nsales = pd.DataFrame({'amount': [1, 2]})")]
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python 3", "language": "python"}}
    nbformat.write(new_notebook(cells=cells, metadata=kernel), home / "sales.ipynb")
    call(platform, "schedule_notebook", path="sales.ipynb", when="1d", record_pandas=True)
    assert call(platform, "schedule_notebook", path="sales.ipynb", when="2d")["record_pandas"]
    [step] = call(platform, "run_job", job="sales")["nodes"].values()
    assert (step["name"], step["rows"]) == ("DataFrame → sales (cell 1, line 2)", 2)


@pytest.mark.exhaustive
def test_an_answer_notes_unknown_arguments(platform):
    platform.save_flow(PATH, FLOW)
    job = call(platform, "schedule_flow", path=PATH, when="1h", email="ops@example.org")
    assert job["unknown_arguments"].startswith("Ignored unknown arguments: email. schedule_flow")
    assert "unknown arguments: cron" in call(platform, "schedule_flow", path=PATH, cron="@daily")
    assert "unknown_arguments" not in call(platform, "pause_job", job="daily")
    server = PlatformServer(lambda: Client(platform.place.url, platform.place.token))
    jobs, note = asyncio.run(server.call_tool("list_jobs", {"all": True})).content
    assert json.loads(jobs.text)[0]["name"] == "daily"
    assert note.text == "Ignored unknown arguments: all. list_jobs takes no arguments."


def test_a_viewer_may_only_read_jobs(tmp_path, monkeypatch):
    (home := tmp_path / "flows").mkdir()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("VGD_DEFAULT_ROLES", "viewer")
    (home / PATH).write_text(json.dumps(FLOW))
    with Client.embedded(home) as platform:
        server = PlatformServer(lambda: Client(platform.place.url, platform.place.token))
        offered = {tool.name for tool in asyncio.run(server.list_tools())}
        job_names = {tool.__name__ for tool in job_tools.JOB_TOOLS | RUN_TOOLS}
        assert offered & job_names == {
            "list_jobs", "list_runs", "read_run", "list_backfills", "read_map", "read_dataset",
        }  # fmt: skip
        assert "jobs:change" in call(platform, "schedule_flow", path=PATH, when="1h")
        assert "flows:change" in call(platform, "preview_table", path="orders.csv")
        assert call(platform, "list_jobs") == []
