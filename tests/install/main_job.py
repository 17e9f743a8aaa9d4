"""The main job on whatever system and versions run this script, in an empty working directory.

It runs, deploys, schedules and serves a flow with default settings, and needs only the package.
With ``--kernels`` it also runs the flow from a canvas, and schedules a notebook.
With ``--no-javascript`` it does not start V8.
"""

import json
import os
import runpy
import signal
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

import httpx

import vgd_kernel as vgd
from vgd_kernel import Flow, connect
from vgd_kernel.model import installed
from vgd_kernel.system.files import read_at
from vgd_kernel.system.process import signal_child, spawn

PATIENCE_S = 180
TEXT = "Łódź 東京"
FILE = "grüße.flow.json"
WIDGET = "application/vnd.jupyter.widget-view+json"


def wait_for(look):
    """Poll like `waiting.wait_until`, which this standalone script cannot import."""
    deadline_s = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline_s:
        with suppress(httpx.TransportError):
            if found := look():
                return found
        time.sleep(0.2)
    raise TimeoutError


def greeting():
    flow = Flow("greeting")
    code = f"print({TEXT!r})\nreturn {{**msg, 'payload': [{TEXT!r}]}}"
    last = flow.add("inject", name="start") >> flow.add("python", code=code, name="write")
    if "--no-javascript" not in sys.argv:
        last = last >> flow.add("function", func="return {...msg};")
    last >> flow.add("debug", name="out")
    return flow


def run():
    assert installed().broken == {}
    flow = greeting()
    assert WIDGET in flow._repr_mimebundle_()[0]
    assert flow.call()["payload"] == [TEXT]
    page = Flow("page")  # beside a function, the html node would run in Node.js
    page.add("inject") >> page.add("html", tag="p", ret="text") >> page.add("debug")
    assert page.call({"payload": f"<p>{TEXT}</p>"})["payload"] == [TEXT]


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


def canvas():
    """Be the browser of a canvas in a real kernel."""
    from jupyter_client.manager import KernelManager

    free_port = runpy.run_path(str(Path(__file__).parents[1] / "tools/ports.py"))["free_port"]

    def receive(is_wanted):
        while not is_wanted(
            data := (message := client.get_iopub_msg(timeout=PATIENCE_S))["content"].get("data", {})
        ):
            assert message["msg_type"] != "error", message["content"]
        return data

    def send(**frame):
        content = {"comm_id": comm, "data": {"method": "custom", "content": frame}}
        client.shell_channel.send(client.session.msg("comm_msg", content))

    def frame(kind, text=""):
        return receive(
            lambda data: data.get("content", {}).get("kind") == kind and text in str(data)
        )["content"]

    flow = greeting()
    flow["start"].set(once=True)
    flow.save(FILE)
    channels = ("shell_port", "iopub_port", "stdin_port", "hb_port", "control_port")
    manager = KernelManager(cache_ports=False, **{name: free_port() for name in channels})
    manager.start_kernel()
    client = manager.client()
    try:
        client.start_channels()
        client.wait_for_ready(PATIENCE_S)
        client.execute(f"from vgd_kernel import Flow\nflow = Flow.load({FILE!r})\nflow")
        comm = receive(lambda data: WIDGET in data)[WIDGET]["model_id"]
        send(kind="asset", name="widget.js")
        assert "error" not in frame("asset")
        send(kind="command", command="run")
        events = frame("live", "'kind': 'debug'")["events"]
        assert TEXT in str([event for event in events if event["kind"] == "debug"]), events
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)


def notebook():
    from nbformat import v4, write

    Path("reports").mkdir()
    cell = v4.new_code_cell(f"import vgd_kernel as vgd\nvgd.result('city', {TEXT!r})")
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    write(v4.new_notebook(cells=[cell], metadata={"kernelspec": kernel}), "reports/daily.ipynb")
    job = vgd.schedule(Path("reports/daily.ipynb"), "0 6 29 2 *", name="daily: all")
    result = job.run(timeout_s=PATIENCE_S)
    assert (result["state"], result["results"]) == ("succeeded", {"city": TEXT}), result
    assert "\\" not in result["folder"], result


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
        for step in (run, deploy, schedule, serve, *(canvas, notebook) * ("--kernels" in sys.argv)):
            step()
            sys.stdout.write(f"passed: {step.__name__}\n")
    finally:
        sys.stdout.write(read_at(server_log, 20_000, 0).decode(errors="replace"))
