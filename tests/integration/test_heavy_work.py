"""Work of nodes in processes of their own and on a Dask cluster, with real ones."""

import asyncio
import contextlib
import importlib
import os
import signal
import sys
from pathlib import Path

import pandas as pd
import psutil
import pytest
from patience import PATIENCE_S
from waiting import until

from vgd_kernel.app import make_services
from vgd_kernel.engine import RunOptions
from vgd_kernel.model import installed
from vgd_kernel.model.errors import NodeMemoryError
from vgd_kernel.model.function_node import function_node
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.heavy import cluster_tasks
from vgd_kernel.settings import Settings, read_settings
from vgd_kernel.testing import FakeContext, run_node

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


PACKAGE = """
import os
from vgd_kernel.model.function_node import function_node

calls = []

@function_node(run_in="process")
def counted(payload):
    calls.append(payload)
    for _ in range(2):
        yield [os.getpid(), len(calls)]
"""


async def play(node, *payloads):
    options = RunOptions(services=make_services(read_settings(Path.cwd())))
    msgs = [{"payload": payload} for payload in payloads]
    outcome = await run_node(node, msgs, options=options, timeout_s=PATIENCE_S)
    assert outcome.errors == []
    return [msg["payload"] for msg in outcome.outputs[0]]


def python(code, run_in):
    return installed().get("python").parse({"id": "node", "code": code, "run_in": run_in})


async def test_a_function_of_a_notebook_works_in_a_process_and_a_table_comes_back():
    @function_node(run_in="process")
    def doubled(payload, times: int = 2):
        sys.stdout.write("what is printed does not disturb")
        return [os.getpid(), payload * times]

    table = pd.DataFrame({"a": [1, 2], "b": ["x", None]})
    (one, number), (other, result) = await play(doubled(), 2, table)
    assert os.getpid() not in (one, other)
    assert number == 4
    pd.testing.assert_frame_equal(result, table * 2)


async def test_a_function_of_a_package_is_imported_there_once(tmp_path, monkeypatch):
    (tmp_path / "plant_nodes.py").write_text(PACKAGE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("VGD_HEAVY_WORKERS", "1")
    found = await play(importlib.import_module("plant_nodes").counted(), "a", "b")
    assert [calls for _, calls in found] == [1, 1, 2, 2]
    assert os.getpid() not in {process for process, _ in found}


async def test_a_process_that_ends_is_an_error_and_a_stop_ends_one_that_works(tmp_path):
    ctx = FakeContext()
    heavy = make_services(Settings())[HeavyWork]

    def work(value):
        if value == "die":
            os.kill(os.getpid(), signal.SIGKILL)
        while value != "well":
            Path(value).touch()
        return value

    def working():
        processes = []
        for child in psutil.Process().children():
            with contextlib.suppress(psutil.NoSuchProcess):  # it has ended
                if "heavy.child" in " ".join(child.cmdline()):
                    processes.append(child)
        return processes

    sent = []
    receive = heavy.handler(
        ctx, "process", work, take=lambda m: m["payload"], send=lambda _, value: sent.append(value)
    )
    with pytest.raises(NodeMemoryError, match="exited with code -9"):
        await receive({"payload": "die"})
    await receive({"payload": "well"})
    assert len(working()) == 1
    hanging = asyncio.ensure_future(receive({"payload": str(tmp_path / "at-work")}))
    await until((tmp_path / "at-work").exists)
    hanging.cancel()
    await asyncio.wait([hanging])
    await ctx.close()
    assert (sent, working()) == (["well"], [])


async def test_the_cluster_of_a_client_that_is_there_computes_what_is_lazy(
    processes, port, monkeypatch, tmp_path
):
    """1. lazy values are computed there; 2. a table goes there and back, though only we have
    pyarrow; 3. large values do not pass the scheduler; 4. a task that no worker can take says so.
    """
    scheduler = processes.scheduler(port)
    without = tmp_path / "without_pyarrow.py"
    without.write_text("import sys\nsys.modules['pyarrow'] = None\n")
    address = f"tcp://127.0.0.1:{port}"
    worker = processes.start(
        sys.executable, "-m", "dask", "worker", address, "--no-nanny", "--no-dashboard",
        "--dashboard-address", "127.0.0.1:0", "--nthreads", "1",
        "--preload", str(without),
    )  # fmt: skip
    client = await asyncio.to_thread(import_distributed().Client, address)
    with contextlib.closing(client):
        await asyncio.to_thread(client.wait_for_workers, 1, PATIENCE_S)
        code = (
            "import os, dask\nfrom distributed import get_client\n"
            "msg['lazy'] = dask.delayed(sum)([1, msg['payload']])\n"
            "msg['future'] = get_client().submit(max, [7, 8])\n"
            "msg['payload'] = os.getpid()\nreturn msg"
        )
        options = RunOptions(services=make_services(Settings()))
        node = python(code, "dask")
        outcome = await run_node(node, [{"payload": 2}], options=options, timeout_s=PATIENCE_S)
        assert outcome.errors == []
        (msg,) = outcome.outputs[0]
        assert (msg["payload"], msg["lazy"], msg["future"]) == (worker.pid, 3, 8)

        table = pd.DataFrame({"text": ["ü", None], "zoned": pd.to_datetime([0, 1], utc=True)})
        code = "msg['storage'] = msg['payload'].text.dtype.storage\nreturn msg"
        node = python(code, "dask")
        outcome = await run_node(node, [{"payload": table}], options=options, timeout_s=PATIENCE_S)
        assert outcome.errors == []
        assert outcome.outputs[0][0]["storage"] == "python", "no pyarrow there"
        pd.testing.assert_frame_equal(outcome.outputs[0][0]["payload"], table)

        before = psutil.Process(scheduler.pid).memory_info().rss
        node = python("msg['payload'] = msg['payload'] + b'!'\nreturn msg", "dask")
        msgs = [{"payload": bytes(100_000_000)}]
        outcome = await run_node(node, msgs, options=options, timeout_s=PATIENCE_S)
        assert outcome.errors == []
        assert len(outcome.outputs[0][0]["payload"]) == 100_000_001
        assert peak_memory(scheduler.pid) - before < 50_000_000

        monkeypatch.setattr(cluster_tasks, "WORKER_WAIT_S", 0.1)
        ctx = FakeContext()
        ctx.resources = {"GPU": 1}
        receive = make_services(Settings())[HeavyWork].handler(
            ctx, "dask", str, take=lambda m: m["payload"], send=lambda *_: None
        )
        waiting = asyncio.ensure_future(receive({"payload": 1}))
        await until(lambda: bool(ctx.events))
        assert "none of the 1 workers in the Dask cluster has GPU=1" in ctx.events[0].text
        waiting.cancel()
        await asyncio.wait([waiting])
        await ctx.close()


def peak_memory(pid):
    """Return the most memory that a process had so far, in bytes."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) * 1024 for line in lines if line.startswith("VmHWM"))
