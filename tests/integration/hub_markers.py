"""The marker test: secrets enter a hub by every way in, a day's work is done, and none is found.

Each secret is distinct, so a finding names the way by which it came. The flows present their
secrets to a web server of this test, which proves that they still have them. A new way in belongs
in `enter`, and a new kind of work in `work`. Values that stay in plain text (`plain_values`) must
reach those who can edit their item, and nobody else.
"""

from __future__ import annotations

import asyncio
import base64
import itertools
import json
import re
import threading
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import httpx
import psutil
import pytest
from drawing import Hand, Kernel
from hub_driver import Person
from leaks import Search, marker
from mail_server import PASSWORD
from patience import PATIENCE_S
from plain_values import PLAIN, notebook_with_values, plain, plain_flow, typed_everywhere
from ports import closed_port
from servers import Served
from vgd_server import openapi
from waiting import wait_until
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.features.assistants import tools
from vgd_kernel.features.hub.folder import TOKENS
from vgd_kernel.features.kubernetes.operator.document import deployment_request
from vgd_kernel.features.kubernetes.operator.platform import Platform
from vgd_kernel.features.kubernetes.operator.reconciler import Deployer
from vgd_kernel.features.kubernetes.operator.spec import read_spec
from vgd_kernel.model.rights import ROLES

BY_HAND = "by-hand.flow.json"

OWN_FILES = re.compile(rf"(?!GET )(.*/)?(vgd\.toml|vault-token|keys/[\w-]+|{BY_HAND})")
"""Where people have written secrets themselves, also in the backup of the whole hub."""


class Outside(BaseHTTPRequestHandler):
    """What the flows call, the back end of traces, and Vault."""

    def do_GET(self) -> None:
        credentials = self.headers.get("Authorization", "").removeprefix("Basic ")
        self.server.presented.append(f"{self.path} {self.headers} {base64.b64decode(credentials)}")
        if self.path.startswith("/echo"):
            self.answer([*self.headers.values(), *re.split("[=&]", self.path)])
            return
        self.answer({"data": {"key": marker("in vault")}} if self.path.startswith("/v1/") else {})

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path.startswith("/hook"):
            self.server.notifications.append(body)
            self.do_GET()
        else:
            self.server.traces.append(body)
            self.answer({})

    def answer(self, content: Any) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(content).encode())

    def log_message(self, *arguments: Any) -> None:
        pass


@contextmanager
def outside_world(home: Path) -> Iterator[Any]:
    """Run `Outside`; its ``variables`` are for the spaces of the hub."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Outside) as server:
        server.presented, server.traces, server.notifications = [], [], []
        server.host = f"127.0.0.1:{server.server_port}"
        (home / "vault-token").write_text(marker("vault token"))
        server.variables = {
            "VGD_TRACE_ENDPOINT": f"http://{server.host}",
            "VGD_TRACE_SHARE": "1",
            "VGD_HEALING": "on",  # it collects the failed messages
            "VGD_VAULT_ADDRESS": f"http://{server.host}",
            "VGD_VAULT_TOKEN_FILE": str(home / "vault-token"),
            "VGD_JOB_BROKER": f"mqtt://hub:{marker('job broker')}@127.0.0.1:{closed_port()}",
        }
        thread = threading.Thread(target=server.serve_forever, args=(0.05,))
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


class Day:
    """Ada, an operator, works in the space of her group."""

    def __init__(self, month: Any, ada: Person, elsewhere: Path) -> None:
        """Take the hub, and a folder for Ada's laptop and for a file that she has written."""
        self.month, self.outside, self.ada, self.elsewhere = month, month.outside, ada, elsewhere
        self.laptop = elsewhere / "laptop"
        self.plant = month.space(ada, "@plant")
        self.seen: dict[str, bytes] = {}
        self.paths: list[str] = []

    def flow(self, way: str) -> list[dict[str, Any]]:
        """Return a flow that has secrets of every kind, uses them, shows them, and fails."""
        host, rule = self.outside.host, {"t": "set", "p": "payload", "pt": "msg", "tot": "env"}
        headers = {"X-API-Key": marker(f"{way} header"), "X-Token": "${TOKEN}", "X-Key": "${KEY}"}
        rows = [
            {"keyType": "other", "keyValue": name, "valueType": "other", "valueValue": value}
            for name, value in headers.items()
        ]
        url = f"http://ada:{marker(f'{way} url')}@{host}/?api_key={marker(f'{way} query')}"
        login = {"user": "ada", "password": marker(f"{way} password")}
        return [
            {"id": "tab", "type": "tab",
             "env": [{"name": "KEY", "type": "cred", "value": marker(f"{way} variable")}]},
            {"id": "sub", "type": "subflow", "name": "unused", "in": [], "out": [],
             "env": [{"name": "INNER", "type": "cred", "value": marker(f"{way} subflow")}]},
            {"id": "in", "type": "inject", "z": "tab", "once": True, "onceDelay": 0, "props": [],
             "wires": [["call", "login"]]},
            {"id": "call", "type": "http request", "z": "tab", "url": url, "headers": rows,
             "wires": [["out"]]},
            {"id": "login", "type": "http request", "z": "tab", "url": f"http://{host}/",
             "authType": "basic", "credentials": login, "wires": [["key"]]},
            {"id": "key", "type": "change", "z": "tab", "rules": [rule | {"to": "KEY"}],
             "wires": [["out", "fails"]]},
            {"id": "fails", "type": "json", "z": "tab", "action": "obj", "wires": [[]]},
            {"id": "out", "type": "debug", "z": "tab", "name": "out", "complete": "true",
             "console": True, "wires": []},
        ]  # fmt: skip

    def presents(self, way: str, *others: str) -> None:
        """Wait until a flow has used its secrets, and forget that."""
        kinds = ("header", "query", "password", "variable")
        names = others or [f"{way} {kind}" for kind in kinds]
        requests = self.outside.presented
        wait_until(lambda: all(marker(name) in "".join(requests) for name in names), way)
        requests.clear()

    def note(self, place: str, answer: Any) -> Any:
        self.seen[f"{place} {len(self.seen)}"] = json.dumps(answer, default=str).encode()
        return answer

    def enter(self, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
        """Plant secrets by every way in."""
        plant = self.plant
        monkeypatch.setenv("VGD_SERVER_URL", plant.url)
        monkeypatch.setenv("VGD_SERVER_TOKEN", self.ada.token)
        monkeypatch.setenv("VGD_STATE_DIR", str(self.laptop / "state"))

        (file := self.elsewhere / "pump.flow.json").write_text(json.dumps(self.flow("cli")))
        main(["deploy", str(file), "--env", f"TOKEN={marker('env')}", "--wait", str(PATIENCE_S)])
        self.presents("cli", "cli header", "cli password", "cli variable", "env")
        self.note("vgd deploy", capsys.readouterr())
        self.note("rollout", plant.deploy("pump", self.flow("rollout"), rollout="judged"))
        self.presents("rollout")
        self.note("abort", plant.end_rollout("pump", keep=False))
        self.presents("cli")  # each revision has its own

        self.note("save", plant.save_flow("saved.flow.json", self.flow("save")))
        plant.put_file("uploaded.flow.json", json.dumps(self.flow("upload")).encode())
        self.note("MCP", tools.save_flow(plant, "assistant.flow.json", self.flow("MCP save")))
        self.note("MCP", tools.deploy_flow(plant, "assistant", flow=self.flow("MCP deploy")))
        self.presents("MCP deploy")
        self.paths = ["saved.flow.json", "uploaded.flow.json", "assistant.flow.json"]
        with self.http(self.ada) as http:
            commit = {"path": "saved.flow.json", "flow": self.flow("commit")}
            self.note("commit", http.post("flow-revisions", json=commit).raise_for_status().text)
            typed = {
                "node": "login",
                "type": "http request",
                "values": {"password": marker("form")},
            }
            http.post("editor/secrets.set", json=typed).raise_for_status()
        asyncio.run(self.as_the_operator())
        self.in_jupyter()
        self.in_a_notebook(monkeypatch)
        self.by_the_admin_api()

    async def as_the_operator(self) -> None:
        spec = read_spec({"spec": {"nodes": [], "environment": {"TOKEN": marker("resource")}}})
        text = json.dumps(self.flow("operator"))
        request = deployment_request("pods", spec, text, limit_bytes=10**6, salt="uid")
        with self.http(self.ada) as own:
            options = {"base_url": own.base_url, "headers": own.headers, "timeout": own.timeout}
        async with httpx.AsyncClient(**options) as http:
            accepted = await Deployer("pods", Platform(http)).settle(request, None)
        assert accepted.holds, accepted

    def in_jupyter(self) -> None:
        """Save as the flow tab does, and upload as the file browser does."""
        with self.ada.own_server() as own:
            headers = {"Authorization": f"token {self.ada.token}"}
            uploaded = base64.b64encode(json.dumps(self.flow("browser upload")).encode()).decode()
            for name, form, content in (
                ("tab.flow.json", "text", json.dumps(self.flow("flow tab"))),
                ("flows.json", "base64", uploaded),
            ):
                model = {"type": "file", "format": form, "content": content}
                url = f"{own.url}api/contents/{name}"
                httpx.put(url, json=model, headers=headers, timeout=PATIENCE_S).raise_for_status()
                saved = self.note(name, httpx.get(url, headers=headers, timeout=PATIENCE_S).json())
            own.deploy("mine", json.loads(saved["content"]), strict=True)  # her space has them
            own.remove("mine")
            count = len(own.secrets())
            with pytest.MonkeyPatch.context() as patch:  # a script in her terminal has her store
                home = self.month.folder / "homes/ada/.local/state/visualgriddev"
                assert (home / "secrets").is_dir()
                patch.setenv("VGD_STATE_DIR", str(home))
                Flow("script", self.flow("script")).save(file := self.elsewhere / "s.flow.json")
                own.deploy("script", json.loads(file.read_text()), strict=True)
            assert len(own.secrets()) > count
            own.remove("script")
        self.ada.stop_server()

    def in_a_notebook(self, monkeypatch: pytest.MonkeyPatch) -> None:
        (folder := self.laptop / "work").mkdir(parents=True)
        monkeypatch.chdir(folder)
        kernel = Kernel(monkeypatch, folder)
        flow = kernel.cell(lambda: Flow("drawn", self.flow("code")), "a")
        hand, drawn = Hand(flow), self.flow("canvas")
        hand.set("call", url=drawn[3]["url"])
        hand.add("pasted", **{key: value for key, value in drawn[4].items() if key != "id"})
        flow = kernel.cell(lambda: flow, "b")
        flow.hand_over()
        self.presents("code", "code header", "canvas query", "code password")
        flow.commit()
        flow.save_for_jobs()
        flow.save("exported.flow.json")
        self.plant.deploy("drawn", Flow.load("exported.flow.json").entries(), strict=True)
        self.paths.append(self.plant.bring(folder / "exported.flow.json"))
        assert "no stored secret" not in str(
            self.plant.check_flow(self.plant.flow(self.paths[-1])["flow"])
        )
        flow.to_notebook("exported.ipynb")
        self.note("script", flow.to_python())
        kernel.restart()
        kernel.save()

    def by_the_admin_api(self) -> None:
        (folder := self.laptop / "node-red").mkdir()
        (folder / "flows.json").write_text("[]")
        with Served(folder, "flows.json") as served, httpx.Client(timeout=PATIENCE_S) as http:
            http.post(f"{served.url}/flows", json=self.flow("admin API")).raise_for_status()
            self.presents("admin API")
            for path in ("flows", "flow/tab", "flow/global", "credentials/http-request/login"):
                self.note(path, http.get(f"{served.url}/{path}").raise_for_status().text)
            served.next_line("[secret]")
        self.note("log of vgd serve", served.lines)

    def work(self) -> None:
        """Run, fail, schedule, notify, promote, share, trace, set aside, export and back up."""
        plant, outside = self.plant, self.outside
        hook = f"http://ada:{marker('webhook')}@{outside.host}/hook"
        (self.month.folder / "homes/@plant" / BY_HAND).write_text(json.dumps(self.flow("by hand")))
        self.by_hand = plant.create_job(BY_HAND)["id"]
        self.paths.append(BY_HAND)
        self.job = plant.create_job(
            "saved.flow.json", parameters={"KEY": marker("parameter")},
            trigger={"kind": "interval", "every_s": 86_400},
            notify=[{"to": "mailto:board@plant.example"}, {"to": hook}],
        )["id"]  # fmt: skip
        mails = len(self.month.mailbox.mails)
        self.run = self.note("run", plant.wait_run(self.job, plant.run_job(self.job)["id"]))
        assert self.run["state"] == "failed"
        self.presents("job", "save header", "save password", "parameter", "webhook")
        wait_until(lambda: len(self.month.mailbox.mails) > mails, "the email")

        plant.set_secrets("tab@pump.live", {"KEY": "${vault:kv/pump#key}"})
        plant.set_secrets("sub@pump.live", {"INNER": marker("stage subflow")})
        plant.set_secrets("login@pump.live", {"user": "ada", "password": marker("stage")})
        self.note("promotion", plant.promote("pump", "live", None, {"TOKEN": marker("stage env")}))
        self.presents("stage", "stage", "stage env", "in vault", "vault token")

        wait_until(lambda: plant.set_aside("pump.live"), "a failed message")
        wait_until(lambda: outside.traces, "traces")
        for kind, name in (("deployment", "pump"), ("flow", "saved.flow.json"), ("job", self.job)):
            plant.share(kind, name, "eve", "look")
        self.note("backup", self.month.reader.type("vgd backup --hub"))

    def work_with_plain_values(self) -> None:
        """Commit, deploy, schedule and share values that no name or format gives away."""
        plant, host = self.plant, self.outside.host
        plant.put_file("line/step.ipynb", notebook_with_values())
        plant.save_flow("plain.flow.json", flow := plain_flow(host))
        with self.http(self.ada) as http:
            commit = {"path": self.paths[0], "flow": flow}
            http.post("flow-revisions", json=commit).raise_for_status()
        plant.deploy("plain", flow)
        step = {"id": "step", "type": "notebook", "z": "tab", "notebook": "step.ipynb", "wires": []}
        plant.save_flow("line/steps.flow.json", [*flow, step])
        plant.put_file("all.flow.json", json.dumps(typed_everywhere()).encode())
        self.paths += ["plain.flow.json", "line/steps.flow.json", "all.flow.json"]
        values = {"db_password": marker("notebook"), "site": f"/?sid={plain('notebook')}"}
        self.notebook = plant.create_job("line/step.ipynb", parameters=values)["id"]
        self.steps = plant.create_job(
            "line/steps.flow.json", parameters={"SITE": f"http://{host}/?sid={plain('parameter')}"},
            notify=[{"to": f"http://{host}/hook/{plain('notification')}", "on": ["success"]}],
        )["id"]  # fmt: skip
        asked = plant.run_job(self.steps, {"SITE": f"http://{host}/?sid={plain('run')}"})
        self.steps_run = plant.wait_run(self.steps, asked["id"])
        assert self.steps_run["state"] == "succeeded", self.steps_run
        wait_until(lambda: PLAIN in str(plant.messages("plain")), "the echo")
        shared = (("deployment", "plain"), ("flow", "plain.flow.json"), ("job", self.steps))
        for kind, name in shared:
            plant.share(kind, name, "eve", "look")

    def search(self, admin: Person, guest: Person) -> dict[str, set[str]]:
        """Return where secrets are found."""
        keys = [(self.month.folder / "keys" / name).read_text().strip() for name in TOKENS]
        search = Search([PASSWORD, *keys])
        people = {"admin": admin, "operator": self.ada, "guest": guest}
        for role in sorted(ROLES.keys() - people.keys()):
            admin.ask_hub("POST", f"users/{role}")
            for group in ("plant", f"vgd-{role}"):
                admin.ask_hub("POST", f"groups/{group}/users", json={"users": [role]})
            people[role] = self.month.log_in(role)
        with ThreadPoolExecutor(len(people)) as pool:  # each request waits for four processes
            answers = pool.map(list, [self.read_everything(p, p is guest) for p in people.values()])
        for role, read in zip(people, list(answers), strict=True):
            plain_values, may_edit = Search([PLAIN]), role in ("admin", "operator", "editor")
            read.extend(() if may_edit else self.try_every_change(people[role]))
            for path, body in read:
                search.look(f"GET {path} as {role}", body)
                plain_values.look(path, body)
            assert bool(plain_values.found) == may_edit, (role, plain_values.found)
            items = [path for path in plain_values.found if re.match("jobs|deployments|the ", path)]
            assert bool(items) == (role in ("admin", "operator")), (role, items)
        for place, data in self.seen.items():
            search.look(place, data)
        for _, mail in self.month.mailbox.mails:
            for part in mail.walk():
                search.look(
                    "email", str(part.items()).encode() + (part.get_payload(decode=True) or b"")
                )
        for body in (*self.outside.traces, *self.outside.notifications):
            search.look("trace or notification", body)
        for process in self.month.reader.processes():
            with suppress(psutil.NoSuchProcess):
                search.look(f"arguments of {process.name()}", " ".join(process.cmdline()).encode())
        search.files(self.month.folder.parent)
        search.files(self.laptop)
        return search.found

    def read_everything(self, person: Person, is_guest: bool) -> Iterator[tuple[str, bytes]]:
        """Yield the answer of every GET route of the API's description, for all that there is."""
        values = {
            "name": [each["name"] for each in self.plant.deployments()],
            "revision": [1, 2], "number": [1, 2], "path": self.paths, "entry": ["latest"],
            "id": [self.job, self.by_hand, self.steps, self.notebook], "view": ["pins", "messages"],
            "run": [self.run["id"], self.steps_run["id"]],
        }  # fmt: skip
        queries = {
            "flow-revisions": {"path": self.paths[0]},
            "jobs/form": {"target": self.paths[0]},
            f"jobs/{self.steps}/runs/": {"node": "query"},
            "hidden-values": {"kind": "job", "name": self.steps},
            "plain-secrets": {"kind": "job", "name": self.steps},
        }
        answered, jobs = set(), {run["id"]: run["job"] for run in (self.run, self.steps_run)}
        with self.http(person) as http:
            for template, item in openapi.document()["paths"].items():
                if "get" not in item:
                    continue
                names = re.findall(r"{(\w+)}", template)
                is_ours = template.startswith(("/deployments", "/jobs", "/flow", "/files"))
                choices = [values.get(name, [1]) if is_ours else ["x1"] for name in names]
                for chosen in itertools.product(*choices):
                    parts = dict(zip(names, chosen, strict=True))
                    if parts.get("run") in jobs and jobs[parts["run"]] != parts.get("id"):
                        continue  # the run of another job
                    path = template.format(**parts)[1:]
                    query = next((q for start, q in queries.items() if path.startswith(start)), {})
                    answer = http.get(path, params=query)
                    answered |= {template} if answer.is_success else set()
                    yield path, str(answer.headers).encode() + answer.content
            assert {
                "/deployments/{name}/revisions/{revision}",
                "/flows/{path}",
                "/jobs/{id}",
            } <= answered
            for path, body in {  # they only read, although they are POST routes
                "deployments/plain/reach": {"flow": []},
                "deployments/plain/questions": {"question": "data.node", "node": "query"},
                "deployments/plain/promotion/preview": {"to": "live"},
                "jobs/check": {"target": "line/steps.flow.json"},
            }.items():
                yield path, http.post(path, json=body).content
            for run in (self.run, self.steps_run):
                for file in (run["folder"] + "/run.json", *run["files"], "line/step.ipynb"):
                    yield file, http.get(f"files/{file}").content
                report = f"{self.month.url}/services/vgd/reports/@plant/{run['job']}"
                yield "the report", http.get(report).content
            yield from self.read_sockets(http, is_guest)

    def try_every_change(self, person: Person) -> Iterator[tuple[str, bytes]]:
        """Yield the answer of every other route; a runner's requests do start and stop things."""
        values = {"name": "plain", "id": self.steps, "run": self.steps_run["id"]}
        values = defaultdict(lambda: "1", values, path="plain.flow.json")
        with self.http(person) as http:
            for template, item in openapi.document()["paths"].items():
                path = template.format_map(values)[1:]
                for method in item.keys() & {"post", "put", "patch", "delete"}:
                    answer = http.request(method, path, json={})
                    assert answer.status_code != 500, (method, path, answer.text)
                    yield f"{path} ({method})", str(answer.headers).encode() + answer.content

    def read_sockets(self, http: httpx.Client, is_guest: bool) -> Iterator[tuple[str, bytes]]:
        """Yield the frames of every WebSocket of the API's description."""
        paths = openapi.document()["paths"].items()
        sockets = {
            path for path, item in paths if "101" in item.get("get", {}).get("responses", ())
        }
        assert sockets == {"/deployments/{name}/stream", "/canvases/link", "/dashboard/{path}"}

        def opened(path: str, **options: Any) -> Any:
            url = str(http.base_url).replace("http", "ws", 1) + path
            token = {"Authorization": http.headers["Authorization"]}
            return connect(url, additional_headers=token, open_timeout=PATIENCE_S, **options)

        ask = {"kind": "ask", "id": "1", "question": "data.node", "args": {"node": "query"}}
        for stream in ("deployments/pump/stream", "deployments/plain/stream"):
            with opened(stream) as socket:
                frames = [socket.recv(PATIENCE_S) for _ in range(2)]
                socket.send(json.dumps(ask))
                while json.loads(frames[-1])["kind"] != "answer":
                    frames.append(socket.recv(PATIENCE_S))
            yield stream, "".join(frames).encode()
        if is_guest:
            for path in ("canvases/link", "dashboard/individual-task-stream/ws"):
                with pytest.raises(InvalidStatus, match="403"):
                    opened(path)
            return

        with opened("canvases/link") as socket, ThreadPoolExecutor() as pool:
            socket.send(json.dumps({"canvases": {"1": "plain"}}))
            wait_until(lambda: http.get("canvases").json()["canvases"], "the canvas")
            flow = pool.submit(http.get, "canvases/flow")
            request = socket.recv(PATIENCE_S)
            socket.send(json.dumps({"id": json.loads(request)["id"], "value": plain_flow("plant")}))
            yield "canvases/link", request.encode() + flow.result().raise_for_status().content

        page = http.get(path := "dashboard/individual-task-stream").raise_for_status().text
        protocols = ["bokeh", re.findall(r'"token": ?"([^"]+)"', page)[0]]
        with opened(f"{path}/ws", subprotocols=protocols) as socket:
            frames = [socket.recv(PATIENCE_S) for _ in range(3)]  # header, metadata and content
            for part in ({"msgid": "1", "msgtype": "PULL-DOC-REQ"}, {}, {}):
                socket.send(json.dumps(part))
            while "PULL-DOC-REPLY" not in str(frames[-3]):
                frames.append(socket.recv(PATIENCE_S))
        assert "roots" in frames[-1]
        yield path, f"{page}{frames}".encode()

    def http(self, person: Person) -> httpx.Client:
        headers = {"Authorization": f"token {person.token}"}
        return httpx.Client(
            base_url=f"{self.plant.url}vgd/api/", headers=headers, timeout=PATIENCE_S
        )


def no_secret_is_found(
    day: Day, guest: Person, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    day.enter(monkeypatch, capsys)
    day.work()
    day.work_with_plain_values()
    found = day.search(day.month.log_in("mia"), guest)
    for role in ("admin", "operator"):  # they may change the job, so they read its parameters
        for path in ("jobs", f"jobs/{day.notebook}"):
            assert {*found.pop(f"GET {path} as {role}")} == {marker("notebook")}
    own = {place: secrets for place, secrets in found.items() if OWN_FILES.fullmatch(place)}
    leaks = [f"{place}: {sorted(secrets)}" for place, secrets in found.items() if place not in own]
    assert not leaks, "\n".join(leaks)
    # the search works: it finds what the administrator wrote, even inside the backup
    assert any("!" in place and PASSWORD in secrets for place, secrets in own.items())
