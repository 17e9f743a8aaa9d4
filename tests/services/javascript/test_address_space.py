"""V8 would end a process whose addresses are limited."""

import json
import subprocess
import sys

import pytest

LIMIT = 4_000_000_000
HARD = "let all = {}; for (const x of [2, 1].sort()) all[x] = new Date(x); msg.payload = all; "
FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "in", "type": "inject", "z": "t", "wires": [["code", "rest"]]},
    {"id": "code", "type": "function", "z": "t", "func": f"{HARD}return msg", "wires": []},
    {"id": "rest", "type": "debug", "z": "t", "wires": []},
]
RUN = f"""
import asyncio, json, resource, sys
resource.setrlimit(resource.RLIMIT_AS, ({LIMIT}, {LIMIT}))
from vgd_kernel.app import start_run
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed
async def main():
    run = await start_run(FlowDocument(json.loads(sys.argv[1])), installed())
    run.send("in", {{}})
    await run.idle()
    print(run.counters()["rest"].received, *run.problems)
    await run.stop()
asyncio.run(main())
"""


@pytest.mark.integration
@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such limits")
def test_function_nodes_say_why_they_cannot_run_and_the_rest_runs():
    done = subprocess.run(
        (sys.executable, "-P", "-c", RUN, json.dumps(FLOW)),
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert done.stdout.startswith("1 "), done.stderr
    assert 'node "function (code)"' in done.stdout
    assert "is limited to 4 GB of address space (ulimit -v)" in done.stdout
