"""Snapshots of real deployments, and what becomes of counters between two of them."""

import math
import subprocess

import pytest
from waiting import until

from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.services.telemetry.metrics import METRICS, metric_of
from vgd_kernel.services.telemetry.readings import read_process
from vgd_kernel.services.telemetry.snapshot import Differences, Sample, expose, quantile


def flow(label):
    code = "if msg['payload'] < 0:\n    raise ValueError('negative')\nreturn msg"
    return [
        {"id": "t", "type": "tab"},
        {"id": "a", "type": "python", "z": "t", "name": '"b"\n\\', "code": code, "wires": [["b"]]},
        {"id": "b", "type": "change", "z": "t", "name": label, "rules": [], "wires": [[]]},
    ]  # fmt: skip


@pytest.mark.needs("promtool")
@pytest.mark.asyncio
async def test_a_deployment_is_counted_by_revision_and_prometheus_reads_it(platform):
    deployments, collector = platform.deployments, platform.collector

    async def run_revision(number, payloads):
        await deployments.put("plant", flow(f"revision {number}"))
        await until(lambda: deployments.describe("plant")["running"] == number)
        for payload in payloads:
            await deployments.send("plant", "a", {"payload": payload})
        grown = 0
        while grown < len(payloads) + sum(payload >= 0 for payload in payloads):
            snapshot = await collector.collect()
            grown += snapshot.increase("vgd_flow_messages_total", flow="plant")
        return snapshot, grown

    await collector.collect()
    # 1. messages, errors and latencies are there, by flow and by node
    first, grown = await run_revision(1, [1, 2, -1])
    assert grown == 5
    assert first.total("vgd_flow_up", flow="plant") == 1
    assert first.total("vgd_flow_inputs_total", flow="plant") == 3
    assert first.total("vgd_node_errors_total", node="a", revision="1") == 1
    assert first.total("vgd_node_latency_seconds_bucket", node="b", le="+Inf") == 2
    # 2. a revision that is taken in place starts at 0, though its first node went on
    second, grown = await run_revision(2, [3])
    assert grown == 2
    assert second.total("vgd_flow_errors_total", revision="2") == 0
    assert second.total("vgd_node_latency_seconds_count", node="a") == 1
    assert second.total("vgd_flow_errors_total", revision="1") is None
    # 3. every sample is as the table says, and promtool has no complaint
    for name, labels, _ in second.samples:
        assert labels.keys() - {"le"} == set(metric_of(name).labels), name
    seen = {metric_of(sample.name).name for sample in second.samples}
    assert {name for name in METRICS if name.startswith("vgd_worker")} <= seen
    check = subprocess.run(
        ["promtool", "check", "metrics"], input=expose(second.samples), capture_output=True
    )
    assert (check.returncode, check.stderr) == (0, b"")


@pytest.mark.asyncio
async def test_what_a_revision_or_replica_counts_after_its_last_sample_is_not_lost(platform):
    deployments, collector = platform.deployments, platform.collector
    inputs = []
    collector.subscribe(lambda it: inputs.append(it.increase("vgd_flow_inputs_total")))
    await collector.collect()
    # in place, then with a restart, because the environment changes
    for number, environment in enumerate([{}, {}, {"A": "1"}], 1):
        await deployments.put("plant", flow(f"revision {number}"), environment=environment)
        await until(lambda n=number: deployments.describe("plant")["running"] == n)
        await deployments.send("plant", "a", {"payload": 1})
        await collector.collect()
        await deployments.send("plant", "a", {"payload": 2})
        await deployments.status("plant")
    await deployments.set_desired("plant", running=False)
    await deployments.controller.settled("plant")
    await collector.collect()
    await collector.collect()
    assert sum(inputs) == 6


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_message_that_crosses_to_another_worker_is_one_input(platform):
    entries = flow("far")
    for entry, site in zip(entries[1:], ("east", "west"), strict=True):
        entry["vgd"] = {"placement": {"labels": {"site": site}}}
    await platform.deployments.put("plant", entries)
    await until(lambda: platform.deployments.describe("plant")["state"] == "running")
    await platform.deployments.send("plant", "a", {"payload": 1})

    async def has_arrived():
        return (await platform.collector.collect()).total("vgd_node_messages_total", node="b")

    await until(has_arrived)
    assert (await platform.collector.collect()).total("vgd_flow_inputs_total") == 1


@pytest.mark.asyncio
async def test_a_source_or_a_subscriber_that_fails_does_not_take_the_others_along(caplog):
    collector, snapshots = Collector(), []
    collector.add_source(lambda: 1 / 0)
    collector.add_source(lambda: [Sample("own", {}, 7)])
    collector.subscribe(lambda _: 1 / 0)
    collector.subscribe(snapshots.append)
    await collector.collect()
    assert snapshots[0].total("own") == 7
    assert len(caplog.records) == 2


@pytest.mark.parametrize(
    ("rounds", "increases"),
    [
        pytest.param([(5, 10), (10, 25)], [10, 15], id="a new copy"),
        pytest.param([(900, 5000), (905, 5010)], [0, 10], id="a copy that ran before the server"),
        pytest.param([(5, 10), (2, 40)], [10, 40], id="a restart that overtakes its count"),
        pytest.param([(5, 10), None, (15, 30)], [10, 0, 20], id="a round without an answer"),
        pytest.param([(5, 10), None, (3, 30)], [10, 0, 30], id="a stop and a start"),
    ],
)
def test_counters_become_increases(rounds, increases):
    differences, labels = Differences(), {"copy": "plant", "revision": "1"}
    names = ("vgd_copy_counted_seconds", "vgd_flow_errors_total")
    samples = [[Sample(n, labels, v) for n, v in zip(names, r or (), strict=False)] for r in rounds]
    assert [sum(s.value for s in differences.increases(each, 5)) for each in samples] == increases


def test_a_quantile_is_interpolated_in_its_bucket():
    assert quantile(0.75, {1: 2, 3: 4, math.inf: 4}) == 2
    assert quantile(0.99, {1: 2, math.inf: 4}) == 1
    assert quantile(0.5, {1: 0, math.inf: 0}) is None


def test_the_limits_of_a_container_count_where_there_are_some(tmp_path):
    (tmp_path / "cpu.max").write_text("max 100000\n")
    assert read_process(tmp_path)["vgd_worker_cpu_limit_cores"] == 1
    (tmp_path / "cpu.max").write_text("25000 100000\n")
    (tmp_path / "memory.max").write_text("1000000\n")
    values = read_process(tmp_path)
    assert values["vgd_worker_cpu_limit_cores"] == 0.25
    assert values["vgd_worker_memory_limit_bytes"] == 1_000_000
