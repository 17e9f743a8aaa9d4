"""The main job on whatever system and versions run this script, in an empty working directory.

It runs, deploys, schedules and serves a flow with default settings, and needs only the package.
With ``--no-javascript`` it does not start V8.
"""

import json
import os
import signal
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

import httpx

from vgd_kernel import Flow, connect
from vgd_kernel.model import installed
from vgd_kernel.system.files import read_at
from vgd_kernel.system.process import signal_child, spawn

PATIENCE_S = 180
TEXT = "Łódź 東京"


def wait_for(look):
    deadline_s = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline_s:
        with suppress(httpx.TransportError):
            if found := look():
                return found
        time.sleep(0.2)
    raise TimeoutError


def greeting():
    flow = Flow("greeting")
    code = f"print({TEXT!r})\nreturn {{**msg, 'payload': '<p>' + {TEXT!r} + '</p>'}}"
    last = flow.add("inject", name="start") >> flow.add("python", code=code, name="write")
    if "--no-javascript" not in sys.argv:
        last = last >> flow.add("function", func="return {...msg};")
    last >> flow.add("html", tag="p", ret="text") >> flow.add("debug", name="out")
    return flow


def run():
    assert installed().broken == {}
    flow = greeting()
    assert "application/vnd.jupyter.widget-view+json" in flow._repr_mimebundle_()[0]
    assert flow.call()["payload"] == [TEXT]


def deploy():
    flow = greeting()
    flow["out"].set(vgd={"placement": {"apart": "start"}})
    deployment = flow.deploy()
    with suppress(TimeoutError):
        wait_for(lambda: deployment.state not in ("waiting", "starting"))
    assert deployment.state == "running", deployment.status()
    assert len({part["worker"] for part in deployment.status()["partitions"]}) == 2
    deployment.send("write", {})
    assert wait_for(lambda: deployment.messages("out"))[0]["payload"] == [TEXT]


def schedule():
    result = greeting().schedule("0 6 29 2 *").run(timeout_s=PATIENCE_S)
    assert result["state"] == "succeeded", result
    assert result["results"] == {"out": [TEXT]}, result


def serve():
    folder = Path("served")
    folder.mkdir()
    nodes = [
        {"id": "tab", "type": "tab"},
        {"id": "a", "z": "tab", "type": "http in", "url": "/a", "method": "get", "wires": [["b"]]},
        {"id": "b", "z": "tab", "type": "http response", "wires": []},
    ]
    (folder / "flows.json").write_text(json.dumps(nodes))
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = os.environ.get("MAIN_JOB_PORT") or str(free.getsockname()[1])
    program = "from vgd_kernel.cli.main import main; raise SystemExit(main())"
    server = spawn([sys.executable, "-c", program, "serve", "served/flows.json", "--port", port])
    try:
        url = f"http://127.0.0.1:{port}/a?city={TEXT}"
        wait_for(lambda: server.poll() is not None or httpx.get(url, trust_env=False).is_success)
        assert httpx.get(url, trust_env=False, timeout=PATIENCE_S).json() == {"city": TEXT}
    finally:
        signal_child(server, signal.SIGTERM)
    assert server.wait(PATIENCE_S) == 0


if __name__ == "__main__":
    sys.stdout.reconfigure(encoding="utf-8", line_buffering=True)
    os.environ["JUPYTER_RUNTIME_DIR"] = str(Path("runtime").resolve())  # find no other server
    server_log = os.dup(connect(private=True)._server._log.fileno())
    try:
        for step in (run, deploy, schedule, serve):
            step()
            sys.stdout.write(f"passed: {step.__name__}\n")
    finally:
        sys.stdout.write(read_at(server_log, 20_000, 0).decode(errors="replace"))
