"""A worker restarts its own process at a server's request."""

import psutil
import pytest
from device_flows import TAB, node, ticks
from ports import free_port
from processes import VGD, whole_lines
from waiting import until

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


@pytest.mark.parametrize("options", [(), pytest.param(("--metered",), marks=pytest.mark.long)])
async def test_a_restart_keeps_options_secrets_and_state(tmp_path, processes, secured, options):
    port = free_port()
    async with secured(join_port=port, join_address=f"127.0.0.1:{port}", workers=0) as server:
        service, authority = server.service, server.authority
        await until(lambda: authority.address)
        worker = processes.start(
            "env", "VGD_ADMIN_TOKEN=secret", *VGD, "worker", "--identity=a", "--label=name=a",
            f"--join={authority.invite('a', 'worker')}@{authority.address}", *options,
        )  # fmt: skip
        code = (
            "import os\nos.chdir('/')\nflow.set('n', (flow.get('n') or 0) + 1)\n"
            f"with open('{tmp_path}/counts', 'a') as file:\n"
            "    print(flow.get('n'), os.getenv('VGD_ADMIN_TOKEN'), file=file)"
        )
        await service.put("count", [TAB, ticks("i", "n", 0.1), node("n", "python", code=code)])
        await until(lambda: whole_lines(tmp_path / "counts"))
        links = service.controller.links
        (before,) = links.values()

        await before.request("restart")

        (after,) = await until(lambda: [it for it in links.values() if it is not before])
        assert after.card.token != before.card.token
        assert (after.card.labels, after.card.home) == ({"name": "a"}, before.card.home)
        assert before.has_shut_down
        count = len(whole_lines(tmp_path / "counts"))
        await until(lambda: len(whole_lines(tmp_path / "counts")) > count)
        lines = whole_lines(tmp_path / "counts")
        assert lines == [f"{n + 1} None" for n in range(len(lines))]
        assert psutil.Process(worker.pid).environ()["VGD_ADMIN_TOKEN"] == "secret"
        worker.terminate()
        await until(lambda: worker.poll() == 0)


async def test_a_worker_finishes_a_message_in_progress_before_it_exits(
    tmp_path, processes, secured
):
    port = free_port()
    async with secured(join_port=port, join_address=f"127.0.0.1:{port}", workers=0) as server:
        service, authority = server.service, server.authority
        await until(lambda: authority.address)
        join = f"--join={authority.invite('a', 'worker')}@{authority.address}"
        worker = processes.start(*VGD, "worker", "--identity=a", join)
        code = (
            "import asyncio, signal\nsignal.raise_signal(signal.SIGTERM)\n"
            f"await asyncio.sleep(0.5)\nopen('{tmp_path}/finished', 'w').close()"
        )
        start = node("i", "inject", "n", once=True)
        await service.put("slow", [TAB, start, node("n", "python", code=code)])
        await until(lambda: worker.poll() == 0)
        assert (tmp_path / "finished").exists()
