"""Jobs with ``record_pandas``: their history, comparison and datasets, through a real server."""

import asyncio
import json

import nbformat
import pytest
from history_flows import flow, node
from history_jobs import RUN

from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.notebook.job import Job
from vgd_kernel.toolkit.runtime.datasets import DATASETS, read_accesses

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

READ = """import pandas as pd
orders = pd.read_csv("orders.csv")
customers = pd.concat([pd.read_csv(name) for name in ["customers.csv"]])"""
MERGE = """sales = orders.merge(customers, on="customer")
sales.to_csv("sales.csv", index=False)
sales.to_csv("log.csv", mode="a")
len(sales), pd.get_option("display.max_columns")"""
FAIL_ONCE = """import os
if not os.path.exists("tried"):
    open("tried", "w").close()
    raise ValueError("not today")"""


def notebook(*sources):
    cells = [nbformat.v4.new_code_cell(source) for source in sources]
    content = nbformat.v4.new_notebook(cells=[nbformat.v4.new_markdown_cell("# Sales"), *cells])
    content.metadata["kernelspec"] = {"name": "python3", "display_name": "Python 3"}
    return content


@pytest.fixture(autouse=True)
def inputs(jp_root_dir):
    (jp_root_dir / "orders.csv").write_text("customer,amount\nAdaeze,1\nBertil,2\nBertil,3\n")
    (jp_root_dir / "customers.csv").write_text("customer,region\nAdaeze,North\nBertil,South\n")


def outputs_of(root, run):
    cells = json.loads((root / run["output"]).read_text())["cells"]
    return [(cell["source"], cell.get("execution_count"), cell.get("outputs")) for cell in cells]


def merge_of(nodes):
    return next(node for node in nodes if node["name"].startswith("merge"))


async def test_two_runs_show_the_rows_that_a_merge_has_lost(jobs, jp_root_dir, shared, capsys):
    await jobs.add("sales.ipynb", notebook(READ, MERGE))
    assert not (await jobs.call("GET", "/jobs/{id}", id=jobs.id))["record_pandas"]
    plain = await jobs.run()
    await jobs.call("PATCH", "/jobs/{id}", id=jobs.id, body={"record_pandas": True})
    first = await jobs.run()
    assert (first["state"], first["files"], first["warning"]) == ("succeeded", [], "")
    assert outputs_of(jp_root_dir, first) == outputs_of(jp_root_dir, plain)

    (jp_root_dir / "customers.csv").write_text("customer,region\nAdaeze,North\n")
    (jp_root_dir / "sales.ipynb").write_text(json.dumps(notebook("moved = True", READ, MERGE)))
    second = await jobs.run()
    merge = merge_of((await jobs.view(second, "comparison", before=first["id"]))["nodes"])
    assert merge["name"] == "merge → sales (cell 4, line 1)"
    assert merge["changes"][0] == "-2 rows"
    assert merge["changes"][1].endswith("(before: 0)")
    await jobs.view(second, "comparison", 404, before=plain["id"])
    await jobs.view(second, "pins", 404)

    def use():
        history = Job(jobs.id).history()
        assert history.findings()[["kind", "rows"]].values.tolist() == [["unmatched-left", 2]]
        assert history.compare(first["id"]).set_index("name").loc[merge["name"], "rows_after"] == 1
        assert main(["history", "compare", "sales", first["id"]]) == 0
        assert "-2 rows" in capsys.readouterr().out

    with shared:
        await asyncio.to_thread(use)

    accesses = read_accesses(jp_root_dir / second["folder"] / DATASETS)
    assert [(each.mode or each.action, each.dataset.name) for each in accesses] == [
        ("read", str(jp_root_dir / "orders.csv")),
        ("read", str(jp_root_dir / "customers.csv")),
        ("replace", str(jp_root_dir / "sales.csv")),
        ("append", str(jp_root_dir / "log.csv")),
    ]
    assert all(each.files[0].size > 0 for each in accesses)
    assert "sales.csv" in json.dumps(await jobs.call("GET", "/datasets"))


async def test_a_retried_run_has_no_secret_or_cell_and_a_guest_sees_no_code(
    jobs, jp_root_dir, without
):
    secrets = """orders = orders.assign(password="tiger-42-lily")
orders = orders.rename(columns={"amount": api_key})
orders = orders[orders["customer"] != "unusual words"]"""
    content = notebook('api_key = ""', READ, secrets, FAIL_ONCE, MERGE)
    content.cells[1].metadata["tags"] = ["parameters"]
    fields = {"parameters": {"api_key": "k3y-0f-the-j0b"}, "retries": {"times": 1, "delay_s": 0}}
    await jobs.add("sales.ipynb", content, record_pandas=True, **fields)
    run = await jobs.run()
    assert (run["state"], run["attempt"]) == ("succeeded", 2)

    listed = await jobs.call("GET", RUN + "/history", id=jobs.id, run=run["id"])
    assert [entry["state"] for entry in listed["entries"]] == ["failed", "succeeded"]
    failed, latest = await jobs.open(run, "1"), await jobs.open(run)
    assert failed["nodes"].keys() < latest["nodes"].keys()
    assert list(failed["nodes"].values())[-1]["findings"] == [], "a failed run is checked too"
    compared = await jobs.view(run, "comparison", before=run["id"])
    assert not any(row["changes"] for row in compared["nodes"]), "both are the last attempt"

    stored = "".join(file.read_text() for file in jp_root_dir.glob("runs/*/.history/*/*"))
    assert "unusual words" in stored
    assert not [text for text in ("tiger-42", "k3y-0f", "Adaeze") if text in stored]

    without("flows:read")
    as_guest = await jobs.open(run)
    assert merge_of(as_guest["nodes"].values())["result"]["rows"] == 3
    assert len(as_guest["flow"]) == len(latest["flow"])
    assert "unusual words" not in json.dumps([as_guest, listed, compared])


async def test_a_kernel_that_dies_leaves_the_steps_of_its_finished_cells(jobs):
    await jobs.add("sales.ipynb", notebook(READ, "import os; os._exit(3)"), record_pandas=True)
    run = await jobs.run()
    history = await jobs.open(run)
    assert (run["state"], history["state"]) == ("failed", "interrupted")
    assert next(iter(history["nodes"].values()))["result"]["rows"] == 3


async def test_a_recording_that_fails_is_only_a_warning(jobs):
    damage = "import sys; sys.modules['vgd_kernel.features.jobs.running.pandas_kernel'] = None"
    await jobs.add("sales.ipynb", notebook(READ, damage, MERGE), record_pandas=True)
    run = await jobs.run()
    assert run["state"] == "succeeded"
    assert run["warning"].startswith("The pandas steps were not fully recorded: ModuleNotFound")


async def test_the_option_is_refused_for_a_flow(call, jp_root_dir):
    (jp_root_dir / "a.flow.json").write_text(json.dumps(flow(node("go", "inject"))))
    body = {"target": "a.flow.json", "record_pandas": True}
    assert "Remove the record_pandas" in json.dumps(
        await call("POST", "/jobs", body=body, expect=400)
    )
