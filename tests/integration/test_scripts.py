"""Python scripts outside of Jupyter, as cron runs them: in a folder, with hardly any variables."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from patience import PATIENCE_S
from servers import TOKEN, always_up

from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

NIGHTLY = """
import vgd_kernel as vgd

flow = vgd.Flow("nightly")
flow.add("inject", name="start") >> flow.add("debug", name="out")
print([each.name for each in vgd.deployments()])
print(flow.deploy().wait(120).state)
print(flow.schedule("0 6 * * *").status()["target"])
"""

TIDY = """
flow.schedule("0 7 * * *")
for each in (*vgd.jobs(), *vgd.deployments()):
    each.remove()
"""

TABLES = """
import pandas as pd
import vgd_kernel as vgd

MAKE = '''
import pandas as pd

def handle(msg):
    days = pd.date_range("2026-01-01", periods=msg["payload"], tz="Europe/Oslo")
    return {"payload": pd.DataFrame({"day": days, "sold": range(msg["payload"])})}
'''
flow = vgd.Flow("tables")
flow.add("python", id="make", code=MAKE) >> flow.add("debug", name="out")
run, deployment = flow.run(), flow.deploy().wait(120)
for each in (run, deployment):
    each.send("make", 365)
run.wait(120)
pd.testing.assert_frame_equal(deployment.frame("out", count=1, timeout_s=120), run.frame("out"))
pd.testing.assert_frame_equal(deployment.values("out")[0], run.values("out")[0])
deployment.send("make", 9000)
print(len(deployment.frame("out", count=2, timeout_s=120)))
"""


def test_a_script_finds_the_server_of_its_folder_and_gets_a_private_one_where_there_is_none(
    tmp_path: Path,
) -> None:
    home, folder = tmp_path / "home", tmp_path / "plant"
    for each in (home, folder):
        each.mkdir()
    environment = {"HOME": str(home), "PATH": "/usr/bin:/bin", "TZ": "America/New_York"}

    def run(script: str = NIGHTLY) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-P", "-c", script], cwd=folder, env=environment,
            capture_output=True, text=True, check=False, timeout=2 * PATIENCE_S,
        )  # fmt: skip

    # 1. without a server it works with a private one, and warns on standard error only
    alone = run(f"{NIGHTLY}{TIDY}")
    assert alone.stdout.splitlines() == ["[]", "running", "nightly.flow.json"], alone
    assert alone.returncode == 0
    assert alone.stderr.count("It stops when this Python process exits") == 1
    assert alone.stderr.count("without a time zone use America/New_York") == 1

    # 2. what it deploys and schedules is there when it has ended, and when it runs again
    of_server = {**environment, "VGD_WORKERS": "1"}
    with always_up(folder, of_server) as served, Client(served.api, TOKEN) as standing:
        for before in ("[]", "['nightly']"):
            script = run()
            assert script.stdout.splitlines() == [before, "running", "nightly.flow.json"], script
        assert standing.deployment("nightly")["state"] == "running"
        assert [job["name"] for job in standing.jobs()] == ["nightly"]

        # 3. it gets the same values from a deployment as from a run of its own
        tables = run(TABLES)
        assert (tables.returncode, tables.stdout) == (0, "5365\n"), tables.stderr
        assert 'a table at "out" has 5,000 of its 9,000 rows' in tables.stderr
