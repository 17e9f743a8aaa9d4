"""Runs in real processes: the due time, cleanup after a stop, and the limits on output."""

import asyncio
import json
import os

import nbformat
import pytest
from waiting import wait_until

from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.notebook_client import MAX_PRINTED
from vgd_kernel.features.jobs.running.process import MAX_LOG_BYTES, TAIL_BYTES
from vgd_kernel.features.jobs.running.runner import Runner

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.usefixtures("no_leak"),
    pytest.mark.exhaustive,
]

DUE = "2026-03-29T00:30:00+01:00"

CLEANS_UP = """import asyncio, time
try:
    open("{name}.began", "w").close()
    {wait}(600)
finally:
    {wait}({seconds})
    open("{name}.cleaned", "w").close()
"""


def write_notebook(path, *sources):
    cells = [nbformat.v4.new_code_cell(source) for source in sources]
    cells[0].metadata["tags"] = ["parameters"]
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python"}}
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata=kernel), path)


def start(target, parameters):
    running = Runner(FLOW_COMMAND, dict(os.environ)).run(
        target, parameters, run="r1", folder=target.parent / "r1", progress=lambda _: None,
        variables={"VGD_DUE_TIME": DUE, "VGD_DUE_PARAMETER": "day"},
    )  # fmt: skip
    return asyncio.ensure_future(running)


async def stop(running):
    """Cancel twice, as a shutdown after a timeout does."""
    running.cancel()
    await asyncio.sleep(0)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running


async def test_a_cell_that_prints_without_end_is_truncated_and_cleans_up(tmp_path):
    endless = """try:
    for _ in range(20):
        print("x" * 1_000_000, flush=True)
    open("began", "w").close()
    while True:
        print("x" * 1_000_000, flush=True)
        time.sleep(0.2)  # or a busy machine cannot read the backlog within the grace period
finally:
    open("cleaned", "w").write(repr(day) + os.environ["VGD_DUE_TIME"])"""
    declares = "import os, datetime, time\nday = datetime.date.today()"
    write_notebook(tmp_path / "a.ipynb", declares, endless, "open('later', 'w')")
    running = start(tmp_path / "a.ipynb", {"day": "2026-03-29"})
    await asyncio.to_thread(wait_until, lambda: running.done() or (tmp_path / "began").exists())
    log = tmp_path / "r1" / LOG
    await asyncio.to_thread(wait_until, lambda: "output truncated" in log.read_text())
    await stop(running)
    assert (tmp_path / "cleaned").read_text() == f"datetime.date(2026, 3, 29){DUE}"
    assert not (tmp_path / "later").exists()
    copy = (tmp_path / "r1" / "a.ipynb").read_text()
    assert copy.count("output truncated: a cell may print 5 MB") == 1
    assert MAX_PRINTED < len(copy) < MAX_PRINTED + 100_000


@pytest.mark.long
async def test_every_kind_of_python_node_cleans_up_and_the_log_is_truncated(tmp_path):
    def node(name, wait="time.sleep", seconds=0.2, **fields):
        code = CLEANS_UP.format(name=name, wait=wait, seconds=seconds)
        return {"id": name, "type": "python", "z": "t", "code": code, **fields}

    step = CLEANS_UP.format(name="step", wait="time.sleep", seconds=0)
    write_notebook(tmp_path / "step.ipynb", "day = 20200101", "assert day == 20260329", step)
    gate = """import asyncio, glob
while len(glob.glob("*.began")) < 4:
    await asyncio.sleep(0.05)
for _ in range(30):
    print("x" * 1_000_000)
return msg"""
    nodes = [
        node("thread", run_in="thread"),
        node("process", run_in="process"),
        node("async", "await asyncio.sleep", 2.5),  # longer than an ordinary stop waits
        {"id": "step", "type": "notebook", "z": "t", "notebook": "step.ipynb"},
        {"id": "gate", "type": "python", "z": "t", "code": gate, "wires": [["loop"]]},
    ]
    inject = {"id": "go", "type": "inject", "z": "t", "wires": [[each["id"] for each in nodes]]}
    flow = tmp_path / "a.flow.json"
    flow.write_text(json.dumps([{"id": "t", "type": "tab"}, inject, *nodes, node("loop")]))
    running = start(flow, {})
    began = tmp_path / "loop.began"
    await asyncio.to_thread(wait_until, lambda: running.done() or began.exists())
    await stop(running)
    log = (tmp_path / "r1" / LOG).read_text()
    cleaned = {path.stem for path in tmp_path.glob("*.cleaned")}
    assert cleaned == {"thread", "process", "async", "step", "loop"}, log[-2000:].strip("x")
    assert log.count("log truncated at its limit of 10 MB") == 1
    assert len(log) < MAX_LOG_BYTES + TAIL_BYTES + 1000


async def test_confined_code_knows_the_due_time_and_cleans_up(tmp_path):
    code = """import asyncio, time
try:
    node.warn("began")
    {wait}(600)
finally:
    node.warn("cleaned " + env("VGD_DUE_TIME"))"""
    nodes = [
        {"id": wait, "type": "python", "z": "t", "code": code.format(wait=wait)}
        for wait in ("time.sleep", "await asyncio.sleep")
    ]
    inject = {"id": "go", "type": "inject", "z": "t", "wires": [[each["id"] for each in nodes]]}
    flow, log = tmp_path / "a.flow.json", tmp_path / "r1" / LOG
    sandbox = {"id": "box", "type": "sandbox"}
    flow.write_text(json.dumps([{"id": "t", "type": "tab"}, sandbox, inject, *nodes]))
    running = start(flow, {})

    def began():
        return running.done() or (log.exists() and log.read_text().count("began") == 2)

    await asyncio.to_thread(wait_until, began)
    await stop(running)
    assert log.read_text().count(f"cleaned {DUE}") == 2, log.read_text()
