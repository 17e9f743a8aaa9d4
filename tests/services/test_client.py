"""What the client sends, and what it says when it gets nothing."""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest

from vgd_kernel.features.deployments.notebook import base_deployment
from vgd_kernel.features.deployments.notebook.deployment import Deployment
from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client
from vgd_kernel.toolkit.python.environment import BUILDING


class Server:
    """Answers requests as it was told, in turn."""

    def __init__(self, *answers):
        self.answers = list(answers)
        self.seen = []

    def __call__(self, request):
        body = json.loads(request.content) if request.content else None
        self.seen.append((request.method, request.url.raw_path.decode(), body))
        self.token = request.headers.get("Authorization")
        answer = self.answers.pop(0) if len(self.answers) > 1 else self.answers[0]
        if isinstance(answer, Exception):
            raise answer
        status, data = answer
        if isinstance(data, str):
            return httpx.Response(status, text=data)
        return httpx.Response(status, json=data) if data is not None else httpx.Response(status)


def client_of(*answers):
    server = Server(*answers)
    return Client("http://host/base", "secret", transport=httpx.MockTransport(server)), server


def test_requests_carry_the_token_and_quote_names():
    client, server = client_of((200, {"name": "a/b"}))
    client.deploy("a/b", [{"id": "x", "type": "tab"}], {"labels": {"site": "y"}})
    body = {
        "flow": [{"id": "x", "type": "tab"}], "placement": {"labels": {"site": "y"}},
        "strict": False, "kind": "nodes",
    }  # fmt: skip
    assert server.seen == [("PUT", "/base/vgd/api/deployments/a%2Fb", body)]
    assert server.token == "token secret"


@pytest.mark.parametrize(
    ("call", "method", "path", "body"),
    [
        (lambda c: c.start("f"), "POST", "deployments/f/start", None),
        (lambda c: c.stop("f"), "POST", "deployments/f/stop", None),
        (lambda c: c.remove("f"), "DELETE", "deployments/f", None),
        (lambda c: c.rollback("f", 2), "POST", "deployments/f/rollback", {"revision": 2}),
        (lambda c: c.revision("f", 2), "GET", "deployments/f/revisions/2", None),
        (lambda c: c.status("f"), "GET", "deployments/f/status", None),
        (lambda c: c.job("j"), "GET", "jobs/j", None),
        (lambda c: c.change_job("j", paused=True), "PATCH", "jobs/j", {"paused": True}),
        (lambda c: c.remove_job("j"), "DELETE", "jobs/j", None),
        (
            lambda c: c.run_job("j"),
            "POST",
            "jobs/j/runs",
            {"parameters": {}, "resume": "", "within": ""},
        ),
        (lambda c: c.cancel_run("j", "r"), "POST", "jobs/j/runs/r/cancel", None),
    ],
)
def test_each_method_is_one_request(call, method, path, body):
    client, server = client_of((200, {}))
    call(client)
    assert server.seen == [(method, f"/base/vgd/api/{path}", body)]


@pytest.mark.parametrize(
    ("key", "call"),
    [
        ("types", Client.palette),
        ("workers", Client.workers),
        ("deployments", Client.deployments),
        ("jobs", Client.jobs),
        ("revisions", lambda client: client.revisions("f")),
        ("runs", lambda client: client.runs("j")),
    ],
)
def test_lists_come_out_of_their_envelopes(key, call):
    client, _ = client_of((200, {key: [{"name": "one"}]}))
    assert call(client) == [{"name": "one"}]


def test_waiting_for_a_message_asks_again_until_one_comes():
    client, server = client_of(
        (200, {"messages": [], "next": 0}), (200, {"messages": [{"seq": 1}], "next": 1})
    )
    assert client.messages("f", "out", wait_s=60)["next"] == 1
    assert len(server.seen) == 2
    assert "node=out" in server.seen[0][1]


def test_settling_ends_when_the_deployment_has_failed():
    client, server = client_of(
        (200, {"state": "starting"}), (200, {"logs": [{}], "next": 1}), (200, {"state": "failed"})
    )
    assert client.settle("f", timeout_s=60)["state"] == "failed"
    assert len(server.seen) == 3


def test_waiting_outlasts_the_old_failure_while_an_environment_is_built(monkeypatch, caplog):
    progress = f"revision 2 is {BUILDING}"
    building, running = (
        (200, {"state": "running", "partitions": [], "condition": {"state": state, "reason": why}})
        for state, why in (("degraded", f"No module named 'gauge'; {progress}"), ("running", ""))
    )
    client, _ = client_of(building, (200, {"logs": [{}], "next": 1}), running)
    notes = []
    assert (client.settle("f", note=notes.append), notes) == (running[1], [progress])

    workers = 200, {"workers": [{}]}
    client, server = client_of(workers, building, workers, running)
    monkeypatch.setattr(base_deployment, "connect", lambda **_: client)
    Deployment("f").wait()
    assert (len(server.seen), "gauge" in caplog.text) == (4, False)


def test_waiting_for_a_run_ends_with_the_run():
    client, _ = client_of((200, {"state": "running"}), (200, {"state": "succeeded"}))
    assert client.wait_run("j", "r", timeout_s=30)["state"] == "succeeded"
    client, _ = client_of((200, {"state": "running"}))
    assert client.wait_run("j", "r", timeout_s=0)["state"] == "running"


@pytest.mark.parametrize(
    ("answer", "status", "text"),
    [
        ((404, {"message": "no deployment", "reason": "X"}), 404, "no deployment"),
        ((404, "<html>"), 404, "does not have the VisualGridDev server extension"),
        ((403, {"message": "Forbidden", "reason": None}), 403, "VGD_SERVER_TOKEN"),
        ((500, "oops"), 500, "status 500"),
        (httpx.ConnectError("refused"), 0, "is not responding"),
    ],
)
def test_a_refusal_says_what_to_do(answer, status, text):
    client, _ = client_of(answer)
    with pytest.raises(ServerError, match=text) as caught:
        client.me()
    assert caught.value.status == status
    assert not client.answers()


def test_without_a_server_it_says_how_to_name_one(monkeypatch, tmp_path):
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path))
    with pytest.raises(ServerError, match="VGD_SERVER_URL"):
        Client.connect({}, near=tmp_path)


@pytest.fixture
def say_where(tmp_path, monkeypatch):
    """Has a server say that it runs for a folder, as Jupyter servers do."""
    runtime = tmp_path / "runtime"
    runtime.mkdir()
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(runtime))
    with ThreadingHTTPServer(("127.0.0.1", 0), Answering) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/"

        def say(name, **more):
            root = str(tmp_path / name)
            info = {"pid": os.getpid(), "url": url + name, "root_dir": root, **more}
            (runtime / f"jpserver-{name}.json").write_text(json.dumps(info))

        yield say
        server.shutdown()


class Answering(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"{}")

    def log_message(self, *_):
        """Say nothing."""


def test_the_command_line_talks_to_the_server_of_its_folder(say_where, tmp_path):
    say_where("a")
    assert Client.connect({}, near=tmp_path / "elsewhere").url.endswith("/a/")
    before = Client.connect({}, near=tmp_path)
    assert not before.has_ended
    (tmp_path / "runtime/jpserver-a.json").unlink()
    assert before.has_ended
    say_where("a")
    say_where("plant")
    assert Client.connect({}, near=tmp_path / "plant/flows").url.endswith("/plant/")
    with pytest.raises(ServerError, match=r"several are running for other folders: .*/a .*/plant "):
        Client.connect({}, near=tmp_path / "elsewhere")


def test_a_server_that_ends_with_another_process_is_none_for_what_is_to_last(say_where, tmp_path):
    say_where("a", vgd_private=True)
    assert Client.connect({}, near=tmp_path / "a").url.endswith("/a/")
    with pytest.raises(ServerError, match=f"was found for the folder {tmp_path}/a. Start"):
        Client.connect({}, near=tmp_path / "a", lasting=True)
