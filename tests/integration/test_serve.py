"""``vgd serve`` as a process: started, asked, ended."""

import json
import os
import signal
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from patience import PATIENCE_S
from servers import Served

pytestmark = [pytest.mark.integration, pytest.mark.defaults("nodered")]

FLOW = [
    {"id": "t", "type": "tab"},
    {
        "id": "in", "type": "http in", "z": "t", "url": "/hello/:name", "method": "get",
        "x": 1, "y": 1, "wires": [["out"]],
    },
    {"id": "out", "type": "http response", "z": "t", "x": 1, "y": 1, "wires": []},
    {
        "id": "warn", "type": "function", "z": "t", "name": "teller", "language": "python",
        "func": "node.warn('careful')", "x": 1, "y": 1, "wires": [],
    },
]  # fmt: skip


class Server(Served):
    """The server of the flows file of a folder."""

    def __init__(self, folder: Path, *arguments: str, **variables: str) -> None:
        folder.mkdir(exist_ok=True)
        environment = {**os.environ, **variables}
        super().__init__(folder, folder / "flows.json", *arguments, environment=environment)

    def ask(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, str]:
        data = None if body is None else json.dumps(body).encode()
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        request = urllib.request.Request(
            self.url + path, data, {"Content-Type": "application/json", **named}, method=method
        )
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()


def serving(folder: Path) -> Server:
    (folder / "flows.json").write_text(json.dumps(FLOW))
    started = Server(folder)
    started.next_line("Started flows")
    return started


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    started = serving(tmp_path_factory.mktemp("served"))
    yield started
    started.end()


def test_http_nodes_and_the_api_answer_on_one_port(server):
    assert server.ask("GET", "/hello/ali")[0] == 200
    assert json.loads(server.ask("GET", "/flows")[1]) == FLOW
    assert server.ask("POST", "/inject/warn") == (200, "OK")
    assert server.next_line("careful").endswith(" - [warn] [function:teller] careful")


def test_a_deployment_is_logged_as_node_red_logs_it(server):
    for kind, line in (("nodes", "modified nodes"), ("flows", "modified flows"), ("full", "flows")):
        assert server.ask("POST", "/flows", FLOW, Node_RED_Deployment_Type=kind)[0] == 204
        assert server.next_line("Started ").endswith(f" - [info] Started {line}")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_stops_the_flows_and_ends(tmp_path, number):
    server = serving(tmp_path)
    assert server.end(number) == 0
    assert server.lines[-1].endswith(" - [info] Stopped flows")


def test_an_empty_folder_is_begun(tmp_path):
    started = Server(tmp_path / "new", "--json")
    assert json.loads(started.next_line("Started flows"))["level"] == "info"
    assert started.end() == 0
    assert json.loads((tmp_path / "new" / "flows.json").read_text()) == []


@pytest.mark.parametrize(
    ("arguments", "variables", "reason"),
    [
        (["--host", "0.0.0.0"], {}, "VGD_ADMIN_TOKEN"),
        ([], {"VGD_CREDENTIAL_SECRET": "wrong"}, "cannot be decrypted"),
        (["--port", "99999"], {}, "http_port"),
    ],
)
def test_what_cannot_be_served_is_refused_with_the_reason(tmp_path, arguments, variables, reason):
    (tmp_path / "flows_cred.json").write_text('{"$": "00000000000000000000000000000000YWJj"}')
    started = Server(tmp_path, *arguments, **variables)
    assert started.process.wait(PATIENCE_S) == 2
    started.end()
    assert reason in "\n".join(started.lines)


def test_a_port_in_use_is_named(server, tmp_path):
    port = server.url.rpartition(":")[2]
    second = Server(tmp_path / "second", "--port", port)
    assert second.process.wait(PATIENCE_S) == 2
    second.end()
    assert f"port {port}" in "\n".join(second.lines)


def test_a_flows_file_has_one_server(server):
    second = Server(server.folder)
    assert second.process.wait(PATIENCE_S) == 2
    second.end()
    assert f"is already served by {server.url}/" in "\n".join(second.lines)


def test_nothing_heavy_is_imported_to_serve():
    heavy = ("dask", "distributed", "pandas", "jupyter_server", "IPython", "papermill", "httpx",
             "vgd_kernel.features.jobs.running", "vgd_kernel.features.nodered.editor")  # fmt: skip
    code = (
        "import sys, vgd_kernel.app, vgd_kernel.cli.serve\n"
        "import vgd_kernel.features.nodered.admin, vgd_kernel.features.nodered.cli.serve_flows\n"
        "from vgd_kernel.model.registry import installed\n"
        f"installed().classes; print([name for name in {heavy!r} if name in sys.modules])"
    )
    found = subprocess.run(
        (sys.executable, "-P", "-c", code), capture_output=True, text=True, check=True
    )
    assert found.stdout.strip() == "[]"
