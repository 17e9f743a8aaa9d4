"""Deployments on real worker processes, and what happens when parts die."""

import asyncio
import itertools
import signal

import pytest
from patience import PATIENCE_S
from servers import host_pid, run_platform, signal_host
from waiting import until, until_value

from vgd_kernel.engine.state.change_tracker import RANKS
from vgd_kernel.features.deployments.control import scaling
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.services.cluster.card import read_cards
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


def is_running(service, name):
    return lambda: service.describe(name)["state"] == "running"


COUNTING = (
    "state['n'] = state.get('n', 0) + 1\n"
    "flow.set('n', flow.get('n', 0) + 1)\n"
    "return {'payload': [state['n'], flow.get('n')]}"
)


def counting(ticks):
    """Return the ticks, counted by a node's state and by the flow's context."""
    (tick,) = (entry for entry in ticks if entry["type"] == "inject")
    tick["wires"] = [["count"]]
    place = {"z": tick["z"], "language": "python", "outputs": 1, "wires": [["out"]]}
    return [*ticks, {"id": "count", "type": "function", "func": COUNTING, **place}]


def counts(service, name):
    records = service.journal(name).read("debug", node="out")
    return [record.body["msg"]["payload"] for record in records]


def has_missed_none(service, name):
    """Tell whether every tick of a counting flow was told, and once."""
    seen = [state for state, _ in counts(service, name)]
    return seen == list(range(seen[0], seen[0] + len(seen)))


async def more_ticks(service, name, count=5):
    journal = service.journal(name)
    while count > 0:
        ticks = await journal.wait("debug", after=journal.cursor.seq, timeout_s=PATIENCE_S)
        assert ticks
        count -= len(ticks)


def saved_values(running, name):
    """Return how many values of a deployment are in the server's store."""
    query = "SELECT count(*) FROM copy_state WHERE copy = ? AND store != ?"
    return running.store[StateTable]._database.read(query, (name, RANKS.encode()))[0][0]


@pytest.mark.defaults("deployments")
async def test_the_own_cluster_runs_a_flow_that_hears_and_tells(tmp_path, ticks):
    async with run_platform(tmp_path, cluster={"workers": 1}) as running:
        service = running.deployments
        deployed = await service.put("plant", ticks, owner="ada")
        assert (deployed["revision"], deployed["owner"]) == (1, "ada")
        await until(is_running(service, "plant"))

        assert await service.send("plant", "echo", {"payload": "hello"}) == "echo"
        journal = service.journal("plant")
        await until(lambda: any(r.body["msg"].get("heard") for r in journal.read("debug")))
        status = await service.status("plant")
        assert status["nodes"]["echo"]["received"] == 1
        with pytest.raises(UnknownNodeError, match='Node "nobody" was not found'):
            await service.send("plant", "nobody", {})

        await service.set_desired("plant", running=False)
        with pytest.raises(DeploymentStateError, match="stopped"):
            await service.send("plant", "echo", {})


async def test_a_killed_worker_is_noticed_at_once_and_what_it_has_counted_moves_along(
    tmp_path, ticks
):
    """Its silence would be noticed only after this test has given up; `tests/bench` has times."""
    async with run_platform(
        tmp_path, cluster={"workers": 2}, context={"state_interval_s": 0.1}
    ) as running:
        service, state = running.deployments, running.store[StateTable]
        await service.put("plant", counting(ticks))
        await until(is_running(service, "plant"))
        await until(lambda: len(service.workers()["workers"]) == 2)
        await more_ticks(service, "plant")
        counted = counts(service, "plant")[-1][0]
        epoch = service.controller.machine.copy("plant").epoch
        version = await service.controller._states.version("plant", epoch)
        # the next one may have been under way
        await until(lambda: state.version("plant", epoch) >= version + 2)
        before = service.describe("plant")["worker"]
        pids = {worker["pid"] for worker in service.workers()["workers"]}

        killed = signal_host(service, "plant")
        await until(lambda: host_pid(service, "plant") not in (killed, None))
        await more_ticks(service, "plant")

        assert host_pid(service, "plant") in pids
        seen = counts(service, "plant")
        assert all(state == context for state, context in seen)
        repeated = [now for (last, _), (now, _) in itertools.pairwise(seen) if now <= last]
        assert all(number > counted for number in repeated), "what was written is there"
        lines = [record.body["text"] for record in service.journal("plant").read("log")]
        assert any(f"worker {before} was lost" in line for line in lines)
        assert any("missing from the metrics" in line for line in lines)
        await until(lambda: len(service.workers()["workers"]) == 2)  # it is made whole again


@pytest.mark.defaults("deployments")
async def test_a_frozen_worker_is_replaced(tmp_path, ticks, caplog):
    async with run_platform(tmp_path, cluster={"workers": 1}) as running:
        service = running.deployments
        await service.put("plant", ticks)
        await until(lambda: host_pid(service, "plant"))

        frozen = signal_host(service, "plant", signal.SIGSTOP)
        await until(lambda: host_pid(service, "plant") not in (frozen, None))

        lines = [record.body["text"] for record in service.journal("plant").read("log")]
        assert any("local-1 was lost" in line and "heartbeat" in line for line in lines)
        assert "Killing worker local-1" in caplog.text


@pytest.mark.exhaustive
async def test_flows_go_on_when_the_scheduler_dies_and_workers_join_the_next_one(
    tmp_path, ticks, processes, port
):
    scheduler = processes.scheduler(port)
    processes.worker(port, "edge-1")
    address = f"tcp://127.0.0.1:{port}"
    async with run_platform(tmp_path, cluster={"scheduler": address}) as running:
        service = running.deployments
        await service.put("plant", counting(ticks))
        await until(is_running(service, "plant"))
        await more_ticks(service, "plant")
        epoch = service.controller.machine.copy("plant").epoch

        scheduler.kill()
        scheduler.wait()
        await more_ticks(service, "plant")
        await asyncio.to_thread(processes.scheduler, port)
        distributed = import_distributed()
        async with distributed.core.rpc(address) as asked:
            await until_value(
                asked.identity, lambda it: [card.name for card in read_cards(it)] == ["edge-1"]
            )
        await more_ticks(service, "plant")

        assert has_missed_none(service, "plant")
        assert service.controller.machine.copy("plant").epoch == epoch, "it never started anew"


@pytest.mark.long
async def test_the_own_cluster_grows_when_its_worker_answers_late(tmp_path, ticks, monkeypatch):
    monkeypatch.setattr(scaling, "PAUSE_S", 1.0)
    busy = {"type": "function", "func": "import time; time.sleep(0.4)", "language": "python"}
    flow = [{**e, **busy} if e["type"] == "debug" else e for e in ticks]
    async with run_platform(tmp_path, cluster={"workers": 1, "most_workers": 2}) as running:
        service = running.deployments
        await service.put("busy", flow)
        await service.put("plant", ticks)
        await until(lambda: len(service.workers()["workers"]) == 2)
        await until(
            lambda: len({service.describe(name)["worker"] for name in ("busy", "plant")}) == 2
        )
        await until(is_running(service, "plant"))
        await more_ticks(service, "plant")


def places(service, name):
    """Return the worker of each running copy."""
    found = service.describe(name)["partitions"]
    return {(p["name"], p["replica"]): p["worker"] for p in found if p["state"] == "running"}


@pytest.mark.long
async def test_a_partition_waits_with_its_reason_and_only_that_of_a_killed_worker_moves(
    tmp_path, ticks, processes, port
):
    """1. a site lacks its worker; 2. it comes; 3. it dies, the other goes on; 4. all run."""
    processes.scheduler(port)
    processes.worker(port, "office", "--label", "site=office")
    plant = {"id": "p", "type": "tab", "vgd": {"placement": {"labels": {"site": "plant"}}}}
    more = [{**e, "id": f"{e['id']}2", "z": "p"} for e in ticks if e["type"] == "debug"]
    async with run_platform(tmp_path, cluster={"scheduler": f"tcp://127.0.0.1:{port}"}) as running:
        service = running.deployments
        office = Placement(labels={"site": "office"})
        await service.put("plant", [*counting(ticks), plant, *more], placement=office)
        why = "no worker has site=plant; workers: office (site=office)"
        await until(lambda: why in service.describe("plant")["reason"])
        assert "waiting" in [part["state"] for part in service.describe("plant")["partitions"]]

        doomed = processes.worker(port, "edge-1", "--label", "site=plant")
        both = {("main", 0): "office", ("site=plant", 0): "edge-1"}
        await until(lambda: places(service, "plant") == both)
        epoch = service.controller.machine.copy("plant").epoch

        doomed.kill()
        await until(lambda: "has been offline since" in service.describe("plant")["reason"])
        assert places(service, "plant") == {("main", 0): "office"}
        await more_ticks(service, "plant")
        processes.worker(port, "edge-2", "--label", "site=plant")
        await until(lambda: places(service, "plant") == {**both, ("site=plant", 0): "edge-2"})
        assert has_missed_none(service, "plant")
        assert service.controller.machine.copy("plant").epoch == epoch, "it never started anew"


async def test_nothing_counted_is_lost_by_a_new_revision_or_a_restart_of_the_server(
    tmp_path, ticks
):
    """1. run; 2. change a node beside; 3. a wrong one; 4. the wrong one strictly; 5. mend it;
    6. stop it, and start it under the next server.
    """
    flow = counting(ticks)
    more = {"id": "more", "type": "function", "z": "tab", "language": "python", "wires": []}

    def with_more(func):
        return [*flow, more | {"func": func}]

    async with run_platform(tmp_path, cluster={"workers": 1}) as running:
        service = running.deployments
        await service.put("plant", flow)
        await until(is_running(service, "plant"))
        await more_ticks(service, "plant")

        await service.put("plant", with_more("return msg"))
        await until(lambda: service.describe("plant")["running"] == 2)
        await more_ticks(service, "plant")

        await service.put("plant", with_more("raise ValueError"), strict=True)
        await until(lambda: service.describe("plant")["running"] == 3)

        broken = [*with_more("return msg"), {"id": "x", "type": "no such type", "z": "tab"}]
        await service.put("plant", broken, strict=True)
        await until(lambda: "could not be applied" in service.describe("plant")["reason"])
        found = service.describe("plant")
        assert (found["state"], found["revision"], found["running"]) == ("running", 4, 3)
        assert "no such type" in found["reason"]
        assert await service.send("plant", "count", {}) == "count"
        await more_ticks(service, "plant")

        await service.put("plant", with_more("return None"), kind="flows")
        await until(lambda: service.describe("plant")["running"] == 5)
        await until(lambda: service.describe("plant")["reason"] == "")  # it may be busy at first
        await more_ticks(service, "plant")

        assert has_missed_none(service, "plant")
        await service.set_desired("plant", running=False)
        await service.controller.settled("plant")

    async with run_platform(tmp_path, cluster={"workers": 1}) as running:
        service = running.deployments
        journal, last = service.journal("plant"), counts(service, "plant")[-1][0]
        after = journal.cursor.seq
        await service.set_desired("plant", running=True)
        first, *_ = await journal.wait("debug", after=after, timeout_s=PATIENCE_S)
        assert first.body["msg"]["payload"][0] > last


@pytest.mark.long
async def test_a_server_that_stops_saves_its_running_deployments(tmp_path, ticks):
    settings = {"cluster": {"workers": 1}, "context": {"state_interval_s": 3600}}
    async with run_platform(tmp_path, **settings) as running:
        await running.deployments.put("plant", counting(ticks))
        await more_ticks(running.deployments, "plant")
        last = counts(running.deployments, "plant")[-1]
    async with run_platform(tmp_path, **settings) as running:
        journal = running.deployments.journal("plant")
        first, *_ = await journal.wait("debug", after=journal.cursor.seq, timeout_s=PATIENCE_S)
        assert min(first.body["msg"]["payload"]) > max(last)


LARGE = [
    {"id": "tab", "type": "tab"},
    {"id": "fill", "type": "python", "z": "tab", "wires": [["out"]],
     "code": "for n in range(18):\n    flow.set(f'k{n}', str(n % 10) * 4_000_000)\n"
             "flow.set('whole', 'x' * 400_000_000)\nreturn msg"},
    {"id": "count", "type": "python", "z": "tab", "wires": [["out"]],
     "code": "msg['payload'] = sum(len(flow.get(f'k{n}', '')) for n in range(18))\nreturn msg"},
    {"id": "out", "type": "debug", "z": "tab", "complete": "payload", "wires": []},
]  # fmt: skip
"""Keeps more in its context than a link takes at once, and a value that is too long for it."""


@pytest.mark.long
async def test_a_flow_that_keeps_much_disturbs_no_neighbour_and_takes_it_along(tmp_path, ticks):
    async with run_platform(
        tmp_path, cluster={"workers": 1}, context={"state_interval_s": 0.1}
    ) as running:
        service = running.deployments
        for name, flow in (("plant", ticks), ("large", LARGE)):
            await service.put(name, flow, owner="ada")
            await until(is_running(service, name))
        (link,) = service.controller.links.values()
        await service.send("large", "fill", {})
        journal = service.journal("large")
        await until(lambda: saved_values(running, "large") == 18)

        def names_the_value():
            texts = [record.body["text"] for record in journal.read("log")]
            return any("'whole' in the context" in text and "400 MB" in text for text in texts)

        await until(names_the_value)
        assert [*service.controller.links.values()] == [link], "the worker was never lost"

        killed = signal_host(service, "large")
        await until(lambda: host_pid(service, "large") not in (killed, None))
        await service.send("large", "count", {})
        await until(lambda: any(r.body["value"] == 72_000_000 for r in journal.read("debug")))
