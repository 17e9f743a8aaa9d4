"""A report that runs while its server ends is made again by the next one, at once."""

import json
import os
import signal

import pytest
from patience import PATIENCE_S
from processes import is_alive, whole_lines
from servers import TOKEN, always_up
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

REPORT = """import os
import time
from pathlib import Path
with open("begun.txt", "a") as file:
    file.write(f"{os.getpid()}\\n")
while not Path("go").exists():
    time.sleep(0.05)
"""


def begun(folder):
    """Return the kernels that have begun the report."""
    return [int(line) for line in whole_lines(folder / "begun.txt")]


@pytest.mark.long("features/jobs/test_schedule_durability.py")
@pytest.mark.asyncio
async def test_a_report_outlives_that_its_server_is_killed_and_that_it_is_stopped(
    tmp_path, monkeypatch
):
    monkeypatch.setenv("VGD_WORKERS", "0")
    cell = {"cell_type": "code", "id": "a", "metadata": {}, "source": REPORT,
            "outputs": [], "execution_count": None}  # fmt: skip
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    notebook = {"cells": [cell], "metadata": {"kernelspec": kernel}, "nbformat": 4,
                "nbformat_minor": 5}  # fmt: skip
    (tmp_path / "report.ipynb").write_text(json.dumps(notebook))
    (tmp_path / "vgd.toml").write_text(f'[store]\nstate_dir = "{tmp_path}/state"\n')

    job = None
    for number, ending in enumerate((signal.SIGKILL, signal.SIGTERM), 1):
        with always_up(tmp_path) as served, Client(served.api, TOKEN) as client:
            if job is None:
                job = client.create_job(str(tmp_path / "report.ipynb"))["id"]
                client.run_job(job)
            await until(lambda number=number: len(begun(tmp_path)) == number)
            served.process.send_signal(ending)
            served.process.wait(PATIENCE_S)
        # its kernel does not go on beside the one that comes
        await until(lambda: not is_alive(begun(tmp_path)[-1]))

    with always_up(tmp_path) as served, Client(served.api, TOKEN) as client:
        await until(lambda: len(begun(tmp_path)) == 3)
        (tmp_path / "go").touch()
        (run,) = client.runs(job)
        ended = client.wait_run(job, run["id"], timeout_s=PATIENCE_S)
        assert (ended["state"], ended["attempt"], ended["error"]) == ("succeeded", 3, "")


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_server_that_is_stopped_lets_its_job_finish(tmp_path):
    flow = Flow("report")
    flow.inject().python(REPORT + "Path('ended').touch()")
    flow.save(tmp_path / "report.flow.json")
    variables = {"VGD_WORKERS": "0", "VGD_JOB_WAIT_S": "120", "VGD_STATE_DIR": f"{tmp_path}/state"}
    with always_up(tmp_path, os.environ | variables) as served, Client(served.api, TOKEN) as client:
        client.run_job(client.create_job(str(tmp_path / "report.flow.json"), name="report")["id"])
        await until(lambda: begun(tmp_path))
        served.process.terminate()
        served.next_line("Waiting up to 120 s for these jobs to finish: report.")
        (tmp_path / "go").touch()
        served.process.wait(PATIENCE_S)
    assert (tmp_path / "ended").exists()
    assert not any("is interrupted" in line for line in served.lines)
