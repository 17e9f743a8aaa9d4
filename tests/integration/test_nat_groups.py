"""What a fleet behind real NAT routers exchanges with its servers, with default settings."""

import json
import random

import pytest
from device_flows import TAB, node, ticks
from nat import JOIN_PORT, SERVER, fleet
from npm_registry import write_package
from ports import closed_port, free_port
from processes import VGD, whole_lines
from waiting import wait_until

from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.client import Client

pytestmark = [
    pytest.mark.integration,
    pytest.mark.long("integration/test_dial_out.py"),
    pytest.mark.defaults,
    pytest.mark.timeout(900),
]

METERS = {"labels": {"role": "meter"}, "each": True}
CENTRAL = {"placement": {"each": False}}


def add_meter(site, name, *options):
    device = site.add(name)
    device.work("--join", site.token(name), "--label", "role=meter", *options)
    return device


def noting(file, value="msg['payload']", **fields):
    code = f"with open({str(file)!r}, 'a') as file:\n    print({value}, file=file)"
    return node("note", "python", code=code, **fields)


def test_a_group_of_dial_out_and_metered_devices_takes_revisions_in_waves(tmp_path):
    def deploy(version, **options):
        code = f"return {{'payload': '%s %s %s' % ({version}, env.get('LINE'), env.get('KEY'))}}"
        read = node("read", "python", "note", code=code)
        flow = [TAB, ticks("tick", "read", 0.2), read, noting(ledger, vgd=CENTRAL)]
        site.client.deploy("meters", flow, METERS, **options)

    def await_readings(version, names):
        before = len(whole_lines(ledger))
        expected = {f"{version} line-{name} secret-of-{name}" for name in names}
        wait_until(lambda: expected <= set(whole_lines(ledger)[before:]), str(expected))

    def status():
        return site.client.deployment("meters")

    ledger, waves = tmp_path / "ledger", {"strategy": "waves", "duration_s": 4}
    with fleet(tmp_path) as site:
        site.await_online(add_meter(site, "a", "--metered"), away := add_meter(site, "b"))
        deploy(
            1,
            device_environment={name: {"LINE": f"line-{name}"} for name in "abc"},
            device_secrets={name: {"KEY": f"secret-of-{name}"} for name in "abc"},
        )
        await_readings(1, "ab")

        away.cut()
        add_meter(site, "c")
        wait_until(lambda: "2 of 3 devices; 1 offline (b)" in status()["reason"])
        places = {it.get("device"): it["worker"] for it in status()["partitions"]}
        assert places == {"a": "a", "b": None, "c": "c", None: "local-1"}

        deploy(2, rollout=waves)
        wait_until(lambda: not status()["rollout"], "the waves")
        await_readings(2, "ac")
        away.restore()
        await_readings(2, "abc")

        deploy("1 / 0", rollout=waves)
        wait_until(lambda: status()["revision"] == 4, "the rollback")
        assert "rolled back after reaching 1 of 3 devices" in json.dumps(site.client.logs("meters"))
        await_readings(2, "abc")


def test_payloads_models_tables_and_state_use_the_one_connection(tmp_path):
    def run(name, *nodes, on="fast", **placement):
        site.client.deploy(name, [TAB, *nodes], {"labels": {"name": on}, **placement})

    def send(name, payload):
        site.await_running(name)
        site.client.send(name, "in", {"payload": payload})

    def await_result(name):
        return wait_until(lambda: whole_lines(tmp_path / name), name)[0]

    def reason(name):
        return site.client.deployment(name)["reason"]

    write_package(tmp_path / "palette", "shout")
    with fleet(tmp_path, VGD_PALETTE_DIR=str(tmp_path / "palette")) as site:
        slow, fast = add_meter(site, "slow", "--metered"), site.add("fast")
        shape = "tc qdisc add dev wan root tbf rate 500kbit burst 16k latency 200ms"
        slow.router.run(*shape.split())
        registry = f"http://127.0.0.1:{closed_port()}"
        fast.environment |= {"npm_config_registry": registry, "npm_config_fetch_retries": "0"}
        fast.work("--join", site.token("fast"))
        site.await_online(slow, fast)

        # state that takes longer to send than a server may stall
        keep = "import os\nflow.set('blob', os.urandom(1_500_000))"
        run("state", node("in", "python", code=keep), on="slow")
        send("state", 1)

        # 20 MB and a DataFrame, to the server and back
        make = (
            "import pandas\n"
            "return {'payload': b'x' * 20_000_000, 'rows': pandas.DataFrame({'n': range(100_000)})}"
        )
        end = noting(tmp_path / "large", "len(msg['payload']), msg['rows'].n.sum()", on="fast")
        start = node("in", "python", "pass", on="fast", code=make)
        site.client.deploy("large", [TAB, start, node("pass", "change", "note", rules=[]), end])
        send("large", 1)
        assert await_result("large") == "20000000 4999950000"

        # a model of many pieces
        weights = random.Random(1).randbytes(1_000_000).hex()
        model = f"def predict(row):\n    return row + len('{weights}')"
        (site.server.folder / "size.py").write_text(model)
        site.server.vgd("model", "add", "size.py")
        run("model", node("in", "predict", "note", model="size"), noting(tmp_path / "model"))
        send("model", 1)
        assert await_result("model") == "2000001"

        # npm packages come from the device's own registry, and the status says so
        run("npm", node("in", "shout"), bring_packages=True)
        wait_until(lambda: "shout@1.0.0 was not installed" in reason("npm"))

        # replicated tables
        for name in ("slow", "fast"):
            run(name, node("in", "table", table="stock", columns="n: integer", key="at"), on=name)
            send(name, {"at": name, "n": 1})
        count = node("read", "table", "note", table="stock", columns="", key="at", action="read")
        for name in ("slow", "fast"):
            note = noting(tmp_path / f"{name}.rows", "*(row['at'] for row in msg['payload'])")
            run(f"{name}-rows", ticks("tick", "read", 0.5), count, note, on=name)
        for file in (tmp_path / "slow.rows", tmp_path / "fast.rows"):
            wait_until(lambda file=file: "fast slow" in whole_lines(file), file.name)
        for name in ("slow", "fast"):
            run(f"{name}-keys", node("in", "table", table="keys", key=name), on=name)
        wait_until(lambda: "are not merged" in reason("slow-keys") + reason("fast-keys"))

        assert slow.traffic_bytes() > 1_500_000
        assert "was lost" not in json.dumps(site.client.logs("state"))


@pytest.mark.needs("etcd")
def test_a_device_leaves_a_leader_that_has_lost_its_majority(tmp_path):
    """The other servers are reachable only by port forwardings, which the device has to learn."""

    def flow(version):
        read = node("read", "python", "note", code=f"return {{'payload': {version}}}")
        return [TAB, ticks("tick", "read", 0.5), read, noting(tmp_path / "ledger", vgd=CENTRAL)]

    def are_ready():
        servers = site.client.servers()["servers"]
        return sum(each["applied"] >= 0 and not each["problem"] for each in servers) == 3

    hosts, port = ("198.51.100.2", "198.51.100.3"), free_port(2)
    among_servers = f"ip saddr {{ {SERVER}, {', '.join(hosts)} }}"
    with fleet(tmp_path, VGD_SERVER_NAME="first") as site:
        site.server.chain("incoming", "input")
        for name, host in zip(("second", "third"), hosts, strict=True):
            server = site.add(name, has_nat=False)
            forward = f"tcp dport 443 dnat to {host}:{JOIN_PORT}"
            server.chain("forwarding", "prerouting", forward, kind="nat")
            allowed = ("iif lo", among_servers, "ct status dnat")
            server.chain("incoming", "input", *(f"{it} accept" for it in allowed), "drop")
            server.environment |= {
                "VGD_LISTEN": host,
                "VGD_ADMIN_TOKEN": "t",
                "VGD_SERVER_NAME": name,
                "VGD_JOIN_ADDRESS": f"{host}:443",
            }
            server.start(*VGD, "serve", "--port", str(port), "--join", site.client.server_token())
        wait_until(are_ready, despite=VgdError)
        site.await_online(add_meter(site, "meter"))
        site.client.deploy("meters", flow(1), METERS)
        wait_until(lambda: "1" in whole_lines(tmp_path / "ledger"))

        site.server.chain("incoming", "input", "iif lo accept", f"{among_servers} drop")
        with server.entered(), Client(f"http://127.0.0.1:{port + 1}/", "t") as client:
            wait_until(lambda: "meter" in [it["name"] for it in client.workers()], despite=VgdError)
            client.deploy("meters", flow(2), METERS, rollout="at-once")
            wait_until(lambda: "2" in whole_lines(tmp_path / "ledger"))
