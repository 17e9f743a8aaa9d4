"""Devices behind real NAT routers and firewalls, with default settings."""

import signal
import time
from itertools import groupby

import httpx
import pytest
from device_flows import TAB, metering, node, ticks, webhook
from dialing import served_at
from nat import JOIN_PORT, PROXY_PORT, SERVER, fleet, publish
from own_wheels import WORKER, as_version, own_wheel
from patience import PATIENCE_S
from processes import whole_lines
from proxies import tinyproxy_command
from waiting import wait_until
from wheels import wheel

from vgd_kernel.features.deployments.link import ATTENTIVE_S
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED, PACES

pytestmark = [
    pytest.mark.integration,
    pytest.mark.long("integration/test_dial_out.py"),
    pytest.mark.defaults,
    pytest.mark.timeout(900),
]


def test_five_devices_pass_an_outage_and_two_upgrades_with_a_complete_ledger(tmp_path):
    def sent(device):
        return whole_lines(device.folder / "sent.txt")

    def received(device):  # delivery is at least once
        return list(dict.fromkeys(whole_lines(tmp_path / f"{device.name}.txt")))

    def await_new_readings():
        before = {device: len(sent(device)) for device in devices}
        wait_until(lambda: all(len(received(it)) > before[it] + 5 for it in devices), "readings")

    def versions():
        return [row["version"] for row in site.client.devices() if row["online"]]

    def serve(version):
        site.server.process.terminate()
        site.server.process.wait()
        site.server.environment["PYTHONPATH"] = as_version(tmp_path / "servers", version)
        site.serve()

    def upgrade_server(version):
        serve(version)
        wait_until(lambda: len(site.client.cluster()["outdated"]) == 5, "outdated devices")

    index = tmp_path / "index"  # only the server knows it
    wheel(index, "meter-driver", "1", {"meter_driver.py": "def after(n):\n    return n + 1"})
    wheel(index, "new-dependency", "1")
    own_wheel(index, "9.1", {WORKER: "import new_dependency"}, ["new-dependency"])
    broken = own_wheel(tmp_path, "9.2", {WORKER: "import forgotten_dependency"})

    with fleet(tmp_path, VGD_PACKAGE_INDEX=str(index)) as site:
        # 1. enroll with one token
        token = site.token("meter", "--uses", "5")
        devices = [site.add(f"meter-{number}") for number in range(5)]
        for device in devices:
            device.work("--join", token, "--name", device.name, "--label=role=meter", "--port=9000")
        site.await_online(*devices)
        assert {site.workers()[it.name]["connection"] for it in devices} == {"dial-out"}

        # 2. one flow with a dependency, on each of them
        group = {"labels": {"role": "meter"}, "each": True, "bring_packages": True}
        site.client.deploy("meters", metering(str(tmp_path)), group)
        await_new_readings()

        # 3. an outage, during which the devices keep reading
        for device in devices:
            device.cut()
        site.await_offline(*devices)
        wait_until(lambda: all(len(sent(it)) > len(received(it)) + 50 for it in devices))
        for device in devices:
            device.restore()
        await_new_readings()

        # 4. an upgrade, during which the server restarts
        upgrade_server("9.1")
        site.client.upgrade_devices("9.1", labels=group["labels"], soak_s=5)
        wait_until(lambda: "verifying" in site.client.upgrade_status()["counts"], "the first wave")
        serve("9.1")
        upgrade = site.client.wait_for_upgrade(on_progress=print)
        assert (upgrade["state"], upgrade["counts"]) == ("completed", {"upgraded": 5})
        assert upgrade["wave"] == 3
        await_new_readings()
        assert versions() == ["9.1"] * 5
        assert not any("Traceback" in device.log() for device in devices)

        # 5. a broken version gets no further than one device, which rolls it back
        upgrade_server("9.2")
        site.client.upgrade_devices(broken, labels=group["labels"])
        upgrade = site.client.wait_for_upgrade(on_progress=print)
        assert upgrade["state"] == "failed"
        assert upgrade["counts"] == {"rolled-back": 1, "canceled": 4}
        assert "No module named 'forgotten_dependency'" in upgrade["reason"]
        serve("9.1")
        await_new_readings()
        assert versions() == ["9.1"] * 5

        # 6. the ledger
        for device in devices:
            (device.folder / "stop").touch()
        wait_until(lambda: all((it.folder / "stopped").exists() for it in devices))
        wait_until(lambda: all(received(it)[-1] == sent(it)[-1] for it in devices), "the last")
        for device in devices:
            numbers = [str(n + 1) for n in range(len(sent(device)))]
            assert received(device) == sent(device) == numbers
        site.await_running("meters")
        assert [it.process.poll() for it in devices] == [None] * 5
        logs = "".join(machine.log() for machine in (site.server, *devices))
        assert logs.count("Traceback") == 1  # of the broken version


def post(site, deployment, text):
    site.await_running(deployment)
    (route,) = wait_until(lambda: site.client.deployment(deployment)["urls"])
    with served_at(route["url"]):
        headers = {"Content-Type": "text/plain"}
        return httpx.post(route["url"], content=text, headers=headers, timeout=PATIENCE_S).text


def test_each_worker_takes_the_path_that_its_firewall_leaves(tmp_path):
    with fleet(tmp_path, VGD_SCHEDULER_PORT="8786", VGD_WORKER_PORT="9100") as site:
        site.server.firewall(JOIN_PORT, 8786, 8791, *range(9100, 9108))
        closed, fixed, late = (
            site.add(name, has_nat=False) for name in ("closed", "fixed", "late")
        )
        hidden = site.add("hidden")
        closed.firewall()
        fixed.firewall(*range(9000, 9004))
        late.firewall()
        for device in site.devices:
            device.work("--join", site.token(device.name), *["--port=9000"] * (device is fixed))
        site.await_online(closed, fixed, late, hidden)
        workers = site.workers()
        direct = {n: it["address"][-4:] for n, it in workers.items() if it["runs_dask_tasks"]}
        assert direct == {"fixed": "9000", "local-1": "9100", "local-2": "9104"}
        assert "Joined the scheduler" not in closed.log() + hidden.log()

        site.client.deploy("closed", webhook("closed", "fixed"))
        assert post(site, "closed", "abc") == "ABC"
        there_and_back = [
            TAB,
            ticks("tick", "pass", 1, on="hidden"),
            node("pass", "change", "end", on="late", rules=[]),
            node("end", "python", on="hidden", code="open('back', 'w').close()"),
        ]
        site.client.deploy("mixed", there_and_back)
        wait_until((hidden.folder / "back").exists, "a message by way of another worker")
        wait_until(lambda: ":9002" in closed.run("ss", "-tn", "state", "established"), "a wire")

        fixed.chain("incoming", "input", "tcp dport 9000-9003 iif wan drop")
        wait_until(lambda: site.workers().get("fixed", {}).get("connection") == "dial-out")
        assert post(site, "closed", "later") == "LATER"


def test_without_kinship_a_lost_proxy_moves_a_single_instance_and_it_never_runs_twice(tmp_path):
    (tmp_path / "kinship.py").write_text("raise ModuleNotFoundError(name='kinship')")
    with fleet(tmp_path, PYTHONPATH=str(tmp_path)) as site:
        proxy = site.server.start(*tinyproxy_command(tmp_path, SERVER, PROXY_PORT, JOIN_PORT))
        first, second = site.add("first"), site.add("second")
        first.router.chain("blocked", "forward", f"tcp dport {JOIN_PORT} drop")
        first.environment["HTTPS_PROXY"] = f"http://mia:secret@{SERVER}:{PROXY_PORT}"
        code = (
            "import os, time\nif os.path.exists('slow'):\n"
            "    os.remove('slow')\n    import ctypes\n    ctypes.CDLL(None).sleep(14)\n"
            f"with open('{tmp_path}/runs', 'a') as file:\n    print(env.get('WHO'), file=file)"
        )
        flow = [TAB, ticks("tick", "note", 0.1), node("note", "python", code=code)]
        site.client.deploy("single", flow, {"labels": {"role": "pump"}, "when_alone": "once"})
        for device in site.devices:
            device.environment |= {"PYTHONPATH": str(tmp_path), "WHO": device.name}
            device.work("--join", site.token(device.name), "--label", "role=pump")
            site.await_online(device)
            site.await_running("single")
        site.client.deploy("hook", webhook("first", "second"))
        assert post(site, "hook", "abc") == "ABC"

        (first.folder / "slow").touch()  # a long call is no outage
        wait_until(lambda: site.workers()["first"]["busy"], "a busy worker")
        wait_until(lambda: not site.workers()["first"]["busy"])

        proxy.kill()
        wait_until(lambda: whole_lines(tmp_path / "runs").count("second") > 20, "the move")
        assert [name for name, _ in groupby(whole_lines(tmp_path / "runs"))] == ["first", "second"]
        second.process.send_signal(signal.SIGSTOP)
        site.await_offline(second)
        assert "kinship is not installed" in site.server.log()


def test_an_idle_metered_device_uses_less_than_100_mb_a_month(tmp_path):
    count = "flow.set('n', (flow.get('n') or 0) + 1)\nreturn msg if flow.get('n') == 1 else None"
    with fleet(tmp_path) as site:
        for name in ("local", "wired", "unmetered"):
            device = site.add(name)
            device.work("--join", site.token(name), *["--metered"] * (name != "unmetered"))
        site.await_online(*site.devices)
        for device in site.devices:
            name, is_wired = device.name, device.name == "wired"
            flow = [
                TAB,
                ticks("tick", "count", 1, on=name),
                node("count", "python", "end", on=name, code=count),
                node("end", "python", on="" if is_wired else name, code="open('ran', 'w').close()"),
            ]
            site.client.deploy(name, flow)
            wait_until(((site.server if is_wired else device).folder / "ran").exists, name)
        time.sleep(2 * ATTENTIVE_S)
        before = {device: device.traffic_bytes() for device in site.devices}
        time.sleep(period_s := PACES[METERED].report_s + 15)  # all that is periodic happens once
        monthly_mb = {
            device.name: round((device.traffic_bytes() - bytes_) / period_s * 30 * 86400 / 1e6)
            for device, bytes_ in before.items()
        }
        publish("metered", monthly_mb)
        assert max(monthly_mb["local"], monthly_mb["wired"]) < 100
        assert not any("Lost the server" in device.log() for device in site.devices)
        assert {it["condition"]["state"] for it in site.client.deployments()} == {"running"}
