"""200 devices behind NAT on one server. The results are in ``tests/artifacts/fleet.json``."""

import sys
import time

import light_devices
import psutil
import pytest
from device_flows import TAB, node, ticks
from nat import fleet, publish
from processes import whole_lines
from waiting import wait_until

from vgd_kernel.features.deployments.link import ATTENTIVE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.long("integration/test_dial_out.py"),
    pytest.mark.defaults,
    pytest.mark.timeout(900),
]

SITES = [[f"meter-{site}-{number}" for number in range(50)] for site in range(4)]
DEVICES = [name for names in SITES for name in names]


def cpu_s(processes):
    return sum(sum(each.cpu_times()[:2]) for each in processes)


def idle_use(server, duration_s):
    """Return the CPU and memory of the server and of its workers, once they have settled."""
    time.sleep(ATTENTIVE_S + 2)
    groups = {"server": [server], "workers": server.children(recursive=True)}
    before = {name: cpu_s(group) for name, group in groups.items()}
    time.sleep(duration_s)
    return {
        name: {
            "cpu_percent": round(100 * (cpu_s(group) - before[name]) / duration_s, 1),
            "memory_mb": round(sum(each.memory_info().rss for each in group) / 1e6),
        }
        for name, group in groups.items()
    }


def reporting(revision, ledger):
    """Return a flow in which each device sends its secret to the server every ten seconds."""
    write = f"with open({str(ledger)!r}, 'a') as file:\n    print(msg['payload'], file=file)"
    return [
        TAB,
        ticks("tick", "read", 10) | {"once": True},
        node(
            "read", "python", "write", code=f"return {{'payload': '{revision} ' + env.get('KEY')}}"
        ),
        node("write", "python", code=write, vgd={"placement": {"each": False}}),
    ]


def test_a_revision_reaches_200_devices_in_waves_within_a_minute(tmp_path):
    def server():
        """Return the process that has the deployments; ``vgd serve`` itself runs a flows file."""
        (child,) = psutil.Process(site.server.process.pid).children()
        return child

    def record(name, value):
        results[name] = value
        publish("fleet", results)

    def await_all(name, revision, began_s, began_cpu_s):
        """Wait until all devices are healthy and have reported, and no rollout is left."""
        expected = {f"{revision} secret-of-{device}" for device in DEVICES}
        wait_until(lambda: expected <= set(whole_lines(ledger)), "all devices", every_s=0.5)

        def is_done():
            status = site.client.deployment("meters")
            assert status["revision"] == revision
            is_healthy = status["condition"]["state"] == "running" and not status["rollout"]
            return is_healthy and status["devices"]["updated"] == len(DEVICES)

        wait_until(is_done, "a healthy deployment", every_s=1)
        took_s, used_s = time.monotonic() - began_s, cpu_s([server()]) - began_cpu_s
        record(name, {"wall_s": round(took_s, 1), "server_cpu_s": round(used_s, 1)})

    def deploy(name, revision, **options):
        began = time.monotonic(), cpu_s([server()])
        group = {"labels": {"role": "meter"}, "each": True}
        site.client.deploy("meters", reporting(revision, ledger), group, **options)
        await_all(name, revision, *began)

    results, ledger = {}, tmp_path / "ledger"
    with fleet(tmp_path) as site:
        record("without devices", idle_use(server(), 10))
        token = site.token("meter", "--uses", str(len(DEVICES)))
        for number, names in enumerate(SITES):
            site.add(f"site-{number}").start(
                sys.executable, "-P", light_devices.__file__, token, *names
            )
        wait_until(lambda: site.workers().keys() >= set(DEVICES), "200", every_s=2, within_s=600)
        deploy("deploy", 1, device_secrets={it: {"KEY": f"secret-of-{it}"} for it in DEVICES})
        record("idle", idle_use(server(), 30))
        deploy("rollout", 2)
        assert not any("Lost the server" in machine.log() for machine in site.devices)

        site.server.process.terminate()
        site.server.process.wait()
        ledger.unlink()
        began_s = time.monotonic()
        site.serve()
        await_all("restart", 2, began_s, 0.0)
        assert "Traceback" not in site.server.log()
        assert results["rollout"]["wall_s"] < 60
