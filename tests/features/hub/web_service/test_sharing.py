"""The hub's service in front of a real space: who gets what of what is shared, and until when."""

import asyncio
import base64
import io
import json
import zipfile
from functools import partial
from types import SimpleNamespace
from urllib.parse import quote

import httpx
import pandas as pd
import pytest
from jupyterhub.services.auth import HubOAuth
from nbformat.v4 import new_code_cell, new_notebook, new_output
from plain_values import PLAIN, notebook_with_values, plain, plain_flow
from tornado.httpserver import HTTPServer
from tornado.testing import bind_unused_port
from tornado.web import Application, RequestHandler
from vgd_server.forwarding import Forwarder
from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed

import vgd_kernel as vgd
from vgd_kernel.app import deployment_services
from vgd_kernel.cli.main import main
from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.hub.releases import ReleaseTable
from vgd_kernel.features.hub.sharing import Share
from vgd_kernel.features.hub.web_service.auth import HubHandler
from vgd_kernel.features.hub.web_service.gateway import WITHDRAWN, routes
from vgd_kernel.features.hub.web_service.sharing import ShareManager, ShareStore
from vgd_kernel.features.jobs.model import JobRun, Keep, waiting_text
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.store.datasets import RunDatasets
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.notebook import server as notebook_server
from vgd_kernel.services.rights import RightsSettings
from vgd_kernel.services.secrets.external import ExternalSecrets
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.toolkit.runtime.datasets import Dataset, DatasetAccess
from vgd_kernel.toolkit.security.literal_secrets import references_in

pytestmark = pytest.mark.integration

ACCESS = "access:services!service=vgd"
PEOPLE = {
    "ada": ("operator", ["plant"]),
    "ben": ("operator", ["office"]),
    "eve": ("viewer", ["office", "plant"]),
    "rui": ("runner", ["plant"]),
    "edi": ("editor", ["plant"]),
}


class Hub(HubOAuth):
    """Knows `PEOPLE`; a token, and a cookie, is the name."""

    async def user_for_token(self, token, **_):
        role, groups = PEOPLE[token]
        return {"name": token, "groups": groups, "scopes": [ACCESS, f"custom:vgd:{role}"]}

    def _get_token_cookie(self, handler):
        return handler.get_cookie("name")


class Service:
    """The service, with one server standing for every space."""

    def __init__(self, folder, place, port):
        self.folder, self._place = folder, place
        self.url = f"http://127.0.0.1:{port}/services/vgd/"
        self.audit = AuditLog(folder)
        self.names = {*PEOPLE, "@plant", "@office"}
        self.sharing = ShareManager(folder, self, self.audit)
        self.http = httpx.AsyncClient(base_url=self.url, trust_env=False, timeout=60)

    async def place(self, _):
        return self._place

    async def removed_spaces(self, names):
        return sorted(set(names) - self.names)

    async def ask(self, who, request, body=None, *, expect=200, space="ada"):
        method, path = request.split(" ")
        answer = await self.http.request(
            method, f"spaces/{space}/vgd/api/{path}", json=body, headers=as_token(who)
        )
        assert answer.status_code == expect, (who, request, answer.text)
        return answer.json() if answer.content else None

    async def share(self, kind, name, to, may="look", **options):
        plan = {"kind": kind, "name": name, "to": to, "may": may}
        who = options.pop("who", "ada")
        return await self.ask(who, "POST shares", plan, **{"expect": 201, **options})


def as_token(who):
    return {"Authorization": f"token {who}"}


@pytest.fixture
def serving(jp_serverapp, jp_fetch, jp_http_port, jp_base_url, keeper, tmp_path, monkeypatch):
    hub = Hub(
        api_token="x", access_scopes={ACCESS}, oauth_client_id="vgd", base_url="/services/vgd/"
    )
    monkeypatch.setattr(HubHandler, "_hub_auth", hub)
    url = f"http://127.0.0.1:{jp_http_port}{jp_base_url}"
    socket, port = bind_unused_port()
    service = Service(tmp_path, ServerPlace(url, jp_serverapp.identity_provider.token), port)
    return service, socket


@pytest.fixture
def service(serving, jp_asyncio_loop):
    service, socket = serving
    forwarder = Forwarder()
    application = Application(
        routes("/services/vgd/"), cookie_secret="secret", vgd_rights=RightsSettings(),
        vgd_spaces=service, vgd_sharing=service.sharing, vgd_forwarder=forwarder,
        vgd_prefix="/services/vgd/",
    )  # fmt: skip
    server = HTTPServer(application)

    async def start():
        server.add_socket(socket)

    async def stop():
        server.stop()
        await service.http.aclose()
        await server.close_all_connections()
        await forwarder.close()

    jp_asyncio_loop.run_until_complete(start())
    yield service
    jp_asyncio_loop.run_until_complete(stop())


async def add_job(service, echo, name):
    await service.ask("ada", f"PUT flows/{name}.flow.json", {"flow": echo}, expect=201)
    job = await service.ask("ada", "POST jobs", {"target": f"{name}.flow.json"}, expect=201)
    return job["id"]


async def next_frame(socket, kind):
    async for text in socket:
        if (frame := json.loads(text))["kind"] == kind:
            return frame
    raise AssertionError(f"no {kind}")


async def test_a_colleague_watches_a_deployment_until_it_is_withdrawn(
    service, echo, fits, monkeypatch
):
    ask = service.ask
    for name in ("pumps", "private"):
        await ask("ada", f"PUT deployments/{name}", {"flow": echo}, expect=201)
    await ask("ben", "GET deployments/pumps", expect=404)
    # 1. To look: that one alone, and nothing that changes it.
    share = await service.share("deployment", "pumps", "ben")
    fits("#/components/schemas/Share", share)
    fits("#/components/schemas/Spaces", await ask("ben", "GET spaces", space="ben"))
    listed = (await ask("ben", "GET deployments"))["deployments"]
    assert [each["name"] for each in listed] == ["pumps"]
    for request in ("GET deployments/private", "POST deployments/pumps/stop", "GET secrets"):
        await ask("ben", request, expect=403)
    # 2. Live: a command is refused, and the withdrawal ends the stream.
    stream = f"{service.url.replace('http', 'ws')}spaces/ada/vgd/api/deployments/pumps/stream"
    async with connect(stream, additional_headers=as_token("ben"), proxy=None) as socket:
        await next_frame(socket, "state")
        await socket.send(json.dumps({"kind": "command", "command": "stop"}))
        assert (await next_frame(socket, "notice"))["reason"] == "Forbidden"
        await ask("ada", f"DELETE shares/{share['id']}", expect=204)
        with pytest.raises(ConnectionClosed):
            await next_frame(socket, "nothing")
        assert socket.close_code == WITHDRAWN
    assert (await ask("ada", "GET deployments/pumps"))["desired"] == "running"
    await ask("ben", "GET deployments/pumps", expect=404)
    # 3. To edit, for a group: its viewer still only looks, and nobody deletes it or shares it on.
    await service.share("deployment", "pumps", "@office", "edit")
    assert (await ask("ben", "PUT deployments/pumps", {"flow": echo[:2]}))["revision"] == 2
    await ask("eve", "GET deployments/pumps")
    assert (await ask("eve", "GET spaces"))["shared"][0]["may"] == "look"
    await ask("eve", "POST deployments/pumps/stop", expect=403)
    await ask("ben", "DELETE deployments/pumps", expect=403)
    await service.share("deployment", "pumps", "rui", who="ben", expect=400)
    # 4. Who leaves the group stops watching.
    async with connect(stream, additional_headers=as_token("eve"), proxy=None) as socket:
        await next_frame(socket, "state")
        await service.sharing.check_watchers()
        assert len(service.sharing.watchers) == 1
        monkeypatch.setitem(PEOPLE, "eve", ("viewer", []))
        await service.sharing.check_watchers()
        with pytest.raises(ConnectionClosed):
            await next_frame(socket, "nothing")
    # 5. A new one of the same name is not shared; the log has it all.
    await ask("ada", "DELETE deployments/pumps", expect=204)
    assert (await ask("ada", "GET shares"))["shares"] == []
    log = [(e["who"], e["what"], e["result"]) for e in await service.audit.entries()]
    assert ("ada", "shared the deployment pumps with ben to look", 200) in log
    assert ("ada", "withdrew the deployment pumps with ben to look", 200) in log
    assert ("ben", "stop /services/vgd/spaces/ada/vgd/api/deployments/pumps/stream", 403) in log


async def test_a_job_its_report_and_a_flow_are_shared_each_by_itself(
    service, echo, keeper, jp_root_dir
):
    ask = service.ask
    job, other = await add_job(service, echo, "weekly"), await add_job(service, echo, "salaries")
    report = f"reports/ada/{job}"

    async def open_report(who, query=""):
        return await service.http.get(report + query, headers={"Cookie": f"name={who}"})

    # 1. A report: its page and its tables by a log-in, and nothing of the job.
    assert "not shared with you (eve)" in (await open_report("eve")).text
    await service.share("report", job, "@office")
    assert "has no report yet" in (await open_report("eve")).text
    (jp_root_dir / "runs/r").mkdir(parents=True)
    files = {"a.report.html": "<h1>Sales</h1>", "süd.csv": "n\n1\n", "step.ipynb": "{}"}
    for name, text in files.items():
        (jp_root_dir / "runs/r" / name).write_text(text)
    paths = tuple(f"runs/r/{name}" for name in files)
    facts = {"scheduled": 1, "finished": 2, "folder": "runs/r", "files": paths}
    keeper.platform.store[RunTable].add(JobRun(id="r", job=job, state="succeeded", **facts))
    page = await open_report("eve")
    assert "&lt;h1&gt;Sales" in page.text
    assert page.headers["Content-Type"].startswith("text/html")
    assert page.headers["Content-Security-Policy"].startswith("sandbox allow-scripts")
    assert (await open_report("eve", "?file=süd.csv")).text == "n\n1\n"
    assert (await open_report("eve", "?file=step.ipynb")).status_code == 404
    assert (await service.http.get(report)).status_code == 302
    assert (await ask("eve", "GET jobs"))["jobs"] == []
    await ask("eve", f"GET jobs/{job}/runs/r/log", expect=403)
    # 2. A cookie may only look, which is not taken for a lost role.
    assert (await open_report("ada")).status_code == 200
    assert keeper.platform.standing.refusal("ada") is None
    # 3. A job to edit: its schedule, but not so that it reaches other files or jobs.
    await service.share("job", job, "ben", "edit")
    hourly = {"target": "weekly.flow.json", "trigger": {"kind": "interval", "every_s": 3600}}
    await ask("ben", "POST jobs/check", hourly)
    assert (await ask("ben", f"PATCH jobs/{job}", hourly))["when"]
    await ask("ben", f"PATCH jobs/{job}", {"target": "salaries.flow.json"}, expect=403)
    await ask("ben", f"PATCH jobs/{job}", {"trigger": {"kind": "job", "job": other}}, expect=403)
    await ask("ben", f"PATCH jobs/{job}", {"notify": [{"to": "flow:pumps/in"}]}, expect=403)
    of_owner = {"to": "http://127.0.0.1:1/ada?k=${secret:hook}"}
    await ask("ada", f"PATCH jobs/{job}", {"notify": [of_owner]})
    for to in ("http://127.0.0.1:1/ben?k=${secret:hook}", "json://127.0.0.1:1/${vault:a#b}"):
        await ask("ben", f"PATCH jobs/{job}", {"notify": [{"to": to}]}, expect=403)
    await ask("ben", f"PATCH jobs/{job}", {"notify": [of_owner, {"to": "http://127.0.0.1:1/ben"}]})
    await ask("ben", "GET jobs/form?target=salaries.flow.json", expect=403)
    await ask("ben", "GET flows/weekly.flow.json", expect=403)
    # 4. A flow to edit.
    await service.share("flow", "weekly.flow.json", "ben", "edit")
    revision = (await ask("ben", "GET flows/weekly.flow.json"))["revision"]
    await ask("ben", "PUT flows/weekly.flow.json", {"flow": echo[:1], "revision": revision})
    await ask("ben", "PUT flows/new.flow.json", {"flow": echo}, expect=403)
    # 5. What cannot be shared.
    for plan, text in [
        (("job", job, "bne"), "no user 'bne'"),
        (("job", job, "@nobody"), "no group 'nobody'"),
        (("job", "form", "ben"), "has no job 'form'"),
        (("flow", "../x.flow.json", "ben"), "has no flow"),
        (("job", job, "ben", "own"), "expected 'look', 'run' or 'edit'"),
    ]:
        assert text in (await service.share(*plan, expect=400))["message"]
    await service.share("job", job, "ben", "edit", who="rui", space="@plant", expect=403)
    await service.share("job", job, "ben", who="eve", space="@plant", expect=403)
    # 6. Who leaves loses all; the rest is there after a restart.
    service.names.remove("ben")
    await service.sharing.revoke_removed_users()
    assert [s.to for s in ShareManager(service.folder, service, service.audit).all()] == ["@office"]


async def test_commands_and_python_work_in_a_groups_space_with_what_the_hub_sets(
    service, echo, jp_root_dir, tmp_path, monkeypatch, capsys
):
    home = tmp_path / "home"
    (home / "data").mkdir(parents=True)
    (home / "data/süd 1.csv").write_text("n\n")
    (home / "pumps.flow.json").write_text(json.dumps(echo))
    notebook = {"cells": [], "metadata": {"kernelspec": {"name": "python3"}}}
    (home / "weekly.ipynb").write_text(json.dumps(notebook))
    monkeypatch.chdir(home)
    monkeypatch.setenv("VGD_HUB_SERVICE", service.url)
    monkeypatch.setenv("JUPYTERHUB_API_TOKEN", "ada")
    monkeypatch.setattr(notebook_server, "_spaces", {})

    def command(line, code=0):
        assert main([*line.split(), "--space", "@plant"]) == code
        return "".join(capsys.readouterr())

    def work():
        job = vgd.schedule("weekly.ipynb", "@weekly", space="@plant", files=["data"])
        assert job.status()["target"] == "ada/weekly.ipynb"
        assert (jp_root_dir / "ada/data/süd 1.csv").read_text() == "n\n"
        assert job.share_report("@office")[0]["space"] == "@plant"
        assert "@office" in command("share list")
        partly = command("share add report weekly --with ben --with @nobody", 2)
        assert "shared with ben, but not with @nobody" in partly
        job.unshare()
        assert "not shared with anyone" in command("share rm report weekly", 2)
        deployment = vgd.Flow.load("pumps.flow.json").deploy(space="@plant")
        assert (deployment.space, deployment.status()["owner"]) == ("@plant", "ada")
        assert "pumps" in command("ps")
        for bring in ("--bring data", ""):  # a later revision keeps the folder
            main(f"deploy pumps.flow.json {bring} --wait 0 --space @plant".split())
            assert deployment.status()["folder"] == "ada"
        assert (
            deployment.status()["revision"],
            (jp_root_dir / "ada/pumps.flow.json").exists(),
        ) == (3, True)
        assert main(["deploy", "pumps.flow.json", "--bring", "data"]) == 2
        assert "needs a flow file and --space" in capsys.readouterr().err
        (home / "empty.flow.json").write_text("[]")
        command("flows put empty.flow.json a.flow.json --replace")
        assert "Add --replace" in command("flows put pumps.flow.json a.flow.json", 2)
        assert json.loads(command("flows get a.flow.json")) == []
        command("flows put pumps.flow.json a.flow.json --replace")
        assert len(json.loads(command("flows get a.flow.json"))) == len(echo)
        assert "ada/weekly.ipynb" in command("files list ada")
        assert "already exists" in command("files get ada/weekly.ipynb", 2)
        assert "Invalid path" in command("files put weekly.ipynb vgd.toml", 2)
        notice = "--notify mailto:a@plant.example --notify log --attach pdf"
        added = json.loads(command(f"job add ada/weekly.ipynb {notice} --json"))
        assert [each["attach"] for each in added["notify"]] == [["pdf"], []]

    try:
        await asyncio.to_thread(work)
    finally:
        for client in notebook_server._spaces.values():
            client.close()
    await service.ask("eve", "GET files/ada/weekly.ipynb", space="@plant")
    await service.ask("eve", "PUT files/a.txt", {"content": ""}, space="@plant", expect=403)
    await service.ask("eve", "GET files/backups/a.vgd.tar.gz", space="@plant", expect=403)
    await service.ask("ada", "GET files", expect=400)


async def test_a_users_server_reaches_other_spaces_only_in_a_hub(service, call, jp_serverapp):
    assert (await call("GET", "/spaces"))["spaces"] == []
    assert "JupyterHub" in (await call("POST", "/shares", expect=400))["message"]
    shared = jp_serverapp.web_app.settings
    in_hub = shared["vgd_settings"]().with_values({"rights": {"hub_service": service.url}})
    shared["vgd_settings"] = lambda: in_hub
    jp_serverapp.identity_provider.hub_auth = SimpleNamespace(get_token=lambda _: "eve")
    me = await call("GET", "/me", query={"in_space": "@plant"})
    assert (me["username"], me["space"]) == ("eve", "@plant")
    assert (await call("GET", "/files", query={"in_space": "@plant"}))["files"] == []


async def test_a_share_follows_its_flow_and_opens_nothing_else(
    service, echo, fits, jp_root_dir, tmp_path
):
    ask, id = service.ask, await add_job(service, echo, "pumps")
    for name in ("pumps", "private"):
        await ask("ada", f"PUT deployments/{name}", {"flow": echo}, expect=201)
    await service.share("flow", "pumps.flow.json", "ben", "edit")
    old, new = jp_root_dir / "pumps.flow.json", jp_root_dir / "plant/private.flow.json"
    new.parent.mkdir()
    old.rename(new)
    await ask("ben", "POST moves", {"path": str(old), "to": str(new)}, expect=403)
    await ask("ada", "POST moves", {"path": str(old), "to": str(new)})
    await ask("ada", "PUT flows/pumps.flow.json", {"flow": echo}, expect=201)

    assert (await ask("ada", f"GET jobs/{id}"))["target"] == "plant/private.flow.json"
    for request in ("GET flows/plant/private.flow.json", "GET deployments/pumps"):
        await ask("ben", request)
    for request in ("GET flows/pumps.flow.json", "GET deployments/private"):
        await ask("ben", request, expect=403)
    (share,) = (await ask("ada", "GET shares"))["shares"]
    fits("#/components/schemas/Share", share)
    assert ShareManager(tmp_path, service, service.audit).all() == service.sharing.all()

    new.unlink()
    new.parent.rmdir()
    await ask("ada", "POST moves", {"path": "plant", "to": None})
    assert service.sharing.all() == ()


@pytest.mark.parametrize("way", ["terminal", "api", "rename", "group files"])
async def test_a_share_does_not_pass_to_a_file_that_takes_its_name(service, jp_root_dir, way):
    ask, file = partial(service.ask, space="@plant"), jp_root_dir / "a b.flow.json"
    flow, url = small_flow("pumps"), quote(file.name)
    flow.save(file)
    await service.share("flow", file.name, "ben", "edit", space="@plant")
    if way == "group files":
        await ask("ada", f"DELETE files/{url}", expect=204)
        flow.save(file)
    elif way == "rename":
        flow.save(jp_root_dir / "copy.flow.json").replace(file)
        await ask("ada", "POST moves", {"path": "copy.flow.json", "to": file.name})
    elif way == "api":
        file.unlink()
        await ask("ada", f"PUT flows/{url}", {"flow": flow.entries()}, expect=201)
    else:
        file.unlink()
        small_flow("salaries").save(file)
    await ask("ben", f"GET flows/{url}", expect=404)
    assert service.sharing.all() == ()


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
async def test_a_share_outlasts_new_versions_of_its_file(
    service, jp_root_dir, is_of_earlier_release
):
    file = small_flow("pumps").save(jp_root_dir / "a.flow.json")
    share = await service.share("flow", file.name, "ben", "edit")
    if is_of_earlier_release:
        await service.sharing.give(Share(**share), address="")
    await service.ask("ben", "GET flows/a.flow.json")
    # 1. Saving may change everything.
    flow = small_flow("valves")
    flow.save(file)
    await service.ask("ben", "GET flows/a.flow.json")
    # 2. Git removes the file, and writes the next version.
    file.unlink()
    flow.add("comment")
    file.write_text(flow.to_json())
    await service.ask("ben", "GET flows/a.flow.json")
    # 3. While it is away, the recipient cannot create another.
    away = file.rename(jp_root_dir / "away")
    await service.ask("ben", "PUT flows/a.flow.json", {"flow": flow.entries()}, expect=404)
    away.rename(file)
    await service.ask("ben", "GET flows/a.flow.json")


def small_flow(name):
    flow = vgd.Flow(name)
    flow.inject("go").debug()
    return flow


@pytest.mark.integration
async def test_a_variable_with_a_secrets_name_is_masked_for_everyone(service):
    flow = vgd.Flow()
    code = "node.warn(env.get('SITE') + ' ' + env.get('DB_PASSWORD'))\nreturn msg"
    flow.inject("go", once=True).python(code).debug()
    environment = {"SITE": "north-harbor", "DB_PASSWORD": "quiet-meadow"}
    body = {"flow": flow.entries(), "environment": environment}
    await service.ask("ada", "PUT deployments/pumps", body, expect=201)
    await service.share("deployment", "pumps", "ben")
    await service.ask("ada", "GET deployments/pumps/messages?wait_s=30")
    for who in ("ada", "ben"):
        assert "north-harbor [secret]" in str(await service.ask(who, "GET deployments/pumps/logs"))


class Echo(RequestHandler):
    def get(self):
        values = [*self.request.headers.values(), self.get_query_argument("who")]
        self.finish(" ".join(values))


@pytest.fixture
def site(jp_asyncio_loop, keeper):
    """Return the host of a server that answers with the values of a request, without names."""
    keeper.services.update(deployment_services())
    socket, port = bind_unused_port()
    server = HTTPServer(Application([("/echo", Echo)]))
    jp_asyncio_loop.call_soon(server.add_socket, socket)
    yield f"127.0.0.1:{port}"
    server.stop()
    jp_asyncio_loop.run_until_complete(server.close_all_connections())


@pytest.mark.integration
async def test_a_viewer_gets_no_value_of_a_deployment_not_even_of_a_later_revision(
    service, echo, site
):
    ask = service.ask
    await ask("ada", "PUT deployments/pumps", {"flow": echo}, expect=201)
    await service.share("deployment", "pumps", "ben")
    stream = f"{service.url.replace('http', 'ws')}spaces/ada/vgd/api/deployments/pumps/stream"
    async with connect(stream, additional_headers=as_token("ben"), proxy=None) as socket:
        while not (await next_frame(socket, "live"))["nodes"]:
            pass  # the worker retains messages only once it is watched
        poll = asyncio.ensure_future(ask("ben", "GET deployments/pumps/messages?wait_s=30"))
        await ask("ada", "PUT deployments/pumps", {"flow": plain_flow(site)})
        assert plain("header") in str(await ask("ada", "GET deployments/pumps/messages?wait_s=30"))
        frames = ""
        while "statusCode" not in frames:
            frames += await socket.recv()

        async def query(question, **args):
            frame = {"kind": "ask", "id": "1", "question": question}
            await socket.send(json.dumps(frame | {"args": {"node": "code", **args}}))
            answer = await next_frame(socket, "answer")
            return answer.get("value") or answer["error"]

        ref = (data := await query("data.node"))["outputs"][0]["messages"][0]["ref"]
        part = await query("data.get", ref=ref, path=["headers", "Gate"], start=1)
        for question in ("data.rows", "data.cells", "data.sum"):
            assert "may search" in str(await query(question, ref=ref, search="a"))
    search = quote(json.dumps({"ref": ref, "search": "a"}))
    await ask("ben", f"GET deployments/pumps/logs?args={search}", expect=403)
    assert part["start"] == "[secret]"
    assert "text/csv" in str(data)
    assert data["may_search"] is False
    assert "[secret]" in (await poll)["messages"][0]["msg"]["payload"]
    assert PLAIN not in f"{frames}{data}{await poll}"
    for path in ("revisions/2", "logs"):
        assert PLAIN in str(await ask("ada", f"GET deployments/pumps/{path}"))
        assert PLAIN not in str(await ask("ben", f"GET deployments/pumps/{path}"))
    assert await ask("ben", "GET palette") == await ask("ada", "GET palette")
    await service.share("deployment", "pumps", "ben", "edit")
    assert PLAIN in str(await ask("ben", "GET deployments/pumps/revisions/2"))


@pytest.mark.starts("python")
async def test_a_viewer_gets_no_value_of_a_job_its_report_or_its_files(
    service, keeper, jp_root_dir
):
    ask, url = service.ask, f"http://127.0.0.1:1/?sid={plain('parameter')}"
    (jp_root_dir / "weekly.ipynb").write_bytes(notebook_with_values())
    notify = [{"to": f"http://127.0.0.1:1/T0/{plain('path')}", "on": ["recovery"]}]
    plan = {"target": "weekly.ipynb", "parameters": {"site": url}, "notify": notify}
    job = (await ask("ada", "POST jobs", plan, expect=201))["id"]
    with zipfile.ZipFile(workbook := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("sheet.xml", plain("cell") * 9)
    files = {"a.report.html": f"<p>{plain('cell')}".encode(), "a.xlsx": workbook.getvalue()}
    for name, content in files.items():
        (jp_root_dir / name).write_bytes(content)
    facts = {"scheduled": 1, "finished": 2, "files": tuple(files), "parameters": {"site": url}}
    keeper.platform.store[RunTable].add(JobRun(id="r", job=job, state="succeeded", **facts))
    await service.share("job", job, "eve")
    await service.share("job", job, "ben", "edit")
    await service.share("job", job, "rui", "run")
    for who, may_read in (("ada", True), ("ben", True), ("eve", False), ("rui", False)):
        for path in ("jobs", f"jobs/{job}", f"jobs/{job}/runs"):
            assert (PLAIN in str(await ask(who, f"GET {path}"))) == may_read, (who, path)
        report, cookie = f"reports/ada/{job}", {"Cookie": f"name={who}"}
        page = await service.http.get(report, headers=cookie)
        assert (page.status_code, PLAIN in page.text) == (200, may_read)
        download = await service.http.get(f"{report}?file=a.xlsx", headers=cookie)
        assert download.status_code == (200 if may_read else 403)
    file = await ask("eve", "GET files/weekly.ipynb", space="@plant")
    assert "[secret]" in str(json.loads(base64.b64decode(file["content"]))["cells"])
    await ask("eve", "GET files/a.xlsx", space="@plant", expect=403)
    # A runner repeats a run with the values that are hidden from them.
    shown = (await ask("rui", f"GET jobs/{job}/runs/r"))["parameters"]
    run = await ask("rui", f"POST jobs/{job}/runs", {"parameters": shown}, expect=202)
    assert (await ask("ada", f"GET jobs/{job}/runs/{run['id']}"))["parameters"] == {"site": url}
    for who, may_read in (("ada", True), ("edi", False)):  # it depends on the right to the job
        for login in (as_token(who), {"Cookie": f"name={who}"}):
            for path in ("jobs", f"jobs/{job}", "files/weekly.ipynb"):
                answer = await service.http.get(f"spaces/@plant/vgd/api/{path}", headers=login)
                text = base64.b64decode(answer.json().get("content", "")).decode() or answer.text
                assert (PLAIN in text) == (may_read or path.startswith("files")), (who, path)
    # The notebook's code cannot be moved.
    left = (await ask("ada", f"POST plain-secrets?kind=job&name={job}"))["secrets"]
    assert left == [{"place": "cell 1 of the notebook", "name": "Badge", "is_movable": False}]
    stored = await keeper.platform[Schedule].change(job, {"at_once": 2})
    assert PLAIN not in str(stored)
    assert (await ask("ada", f"GET jobs/{job}"))["parameters"] == {"site": url}
    (to,) = (each["to"] for each in (await ask("ada", f"GET jobs/{job}"))["notify"])
    assert PLAIN not in to
    assert keeper.platform.secrets.resolve(to) == notify[0]["to"]


async def test_sharing_lists_the_secrets_in_plain_text_and_moves_them(
    service, site, keeper, jp_root_dir, fits, monkeypatch, capsys
):
    monkeypatch.setenv("VGD_HUB_SERVICE", service.url)
    monkeypatch.setenv("JUPYTERHUB_API_TOKEN", "ada")
    flow = plain_flow(site)
    saved = await service.ask("ada", "PUT flows/a.flow.json", {"flow": flow}, expect=201)
    body = {"flow": flow, "source": "a.flow.json"}
    await service.ask("ada", "PUT deployments/a", body, expect=201)
    listed = await service.ask("rui", "GET plain-secrets?kind=deployment&name=a", space="@plant")
    fits("#/components/schemas/PlainSecrets", listed)
    names = {each["name"] for each in listed["secrets"] if each["is_movable"]}
    assert names == {"sid", "Badge", "Gate", "Door", "who", "Tenant"}

    async def share(words):
        line = f"share add {words} --with ben --may edit --space @plant"
        assert await asyncio.to_thread(main, line.split()) == 0
        return capsys.readouterr().err

    for item in ("flow a.flow.json", "deployment a"):
        warning = await share(item)
        assert 'http request "query": Tenant' in warning
        assert "--move-secrets" in warning
        assert PLAIN not in warning
        if "flow" in item:  # past the JupyterLab of the owner, whose notebooks would lack them
            await service.ask("ada", "POST plain-secrets?kind=flow&name=a.flow.json", expect=400)
            assert PLAIN in (jp_root_dir / "a.flow.json").read_text()
        report = await share(f"{item} --move-secrets")
        assert "warning" not in report
        assert 'Moved to the secret store: http request "query": Tenant' in report
    revision = await service.ask("ada", "GET deployments/a/revisions/1")
    file = json.loads((jp_root_dir / "a.flow.json").read_text())
    assert PLAIN not in f"{revision}{file}"
    assert "${secret:Tenant-" in str(file)
    assert {*references_in(revision["flow"])} == {*references_in(file)}  # so it is up to date
    assert keeper.platform.secrets.inject(file) == saved["flow"]
    await service.ask("ada", "PUT deployments/b", {"flow": file, "strict": True}, expect=201)
    echoed = str(await service.ask("ada", "GET deployments/b/messages?wait_s=30"))
    assert "'statusCode': 200" in echoed
    assert "${secret" not in echoed


async def test_a_viewer_gets_no_secret_that_a_run_has_recorded(
    service, keeper, jp_root_dir, monkeypatch
):
    (jp_root_dir / "weekly.ipynb").write_bytes(notebook_with_values())
    values = {"db_password": "Correct Horse", "pin_secret": 4711, "db": {"password": "tiger"}}
    plan = {"target": "weekly.ipynb", "parameters": values}
    job = (await service.ask("ada", "POST jobs", plan, expect=201))["id"]
    keeper.platform.secrets.set("warehouse", {"value": "sunshine"})
    keeper.platform.secrets.set("outside", {"value": "${env:DB_KEY}"})
    monkeypatch.setattr(ExternalSecrets, "_variable", lambda *_: "moonlight")
    results = {
        "a": "is Correct Horse",
        "b": [4711, 47110],
        "c": "sunshine, tiger",
        "d": "moonlight",
    }
    run = JobRun(id="r", job=job, state="succeeded", scheduled=1, results=results)
    keeper.platform.store[RunTable].add(run)
    await service.share("job", job, "eve")
    assert (await service.ask("ada", f"GET jobs/{job}/runs/r"))["results"] == results
    assert (await service.ask("eve", f"GET jobs/{job}/runs/r"))["results"] == {
        "a": "is [secret]", "b": ["[secret]", 47110], "c": "[secret], [secret]", "d": "[secret]",
    }  # fmt: skip


async def test_sharing_a_pipeline_warns_about_its_steps_and_moves_its_parameters(
    service, keeper, jp_root_dir, monkeypatch, caplog
):
    (jp_root_dir / "line").mkdir()
    (jp_root_dir / "line/step.ipynb").write_bytes(notebook_with_values())
    flow = [
        {"id": "tab", "type": "tab", "env": [{"name": "SITE", "type": "str", "value": ""}]},
        {"id": "step", "type": "notebook", "z": "tab", "notebook": "line/step.ipynb", "wires": []},
    ]
    await service.ask("ada", "PUT flows/a.flow.json", {"flow": flow}, expect=201)
    await service.ask("ada", "PUT deployments/a", {"flow": flow}, expect=201)
    values = {"SITE": f"http://127.0.0.1:1/?sid={plain('parameter')}"}
    plan = {"target": "a.flow.json", "parameters": values}
    job = (await service.ask("ada", "POST jobs", plan, expect=201))["id"]

    monkeypatch.setenv("VGD_HUB_SERVICE", service.url)
    monkeypatch.setenv("JUPYTERHUB_API_TOKEN", "ada")
    await asyncio.to_thread(lambda: vgd.Job(job, "@plant").share("ben"))
    assert (
        "the job's parameters: sid\n  the code in the step step.ipynb: Badge\nTo move"
        in caplog.text
    )

    step = {"place": "the code in the step step.ipynb", "name": "Badge", "is_movable": False}
    for item in (f"job&name={job}", "flow&name=a.flow.json", "deployment&name=a"):
        assert await service.ask("ada", f"POST plain-secrets?kind={item}") == {"secrets": [step]}
    stored = (await keeper.platform[Schedule].get(job)).parameters
    assert stored != values
    assert keeper.platform.secrets.resolve_variables(stored) == values


GENE, DOI, PASSWORD = "ENSG00000139618", "10.1038/s41586-020-2649-2", "Zq7tiger4Lily"
PRINTED = f"model resnet50v2, run SRR1553607 {DOI}"
GENE_CODE = f"""gene, series, doi = "{GENE}", "GSE183947", "{DOI}"
password = "{PASSWORD}"
print("model resnet50v2, run SRR1553607", doi, password)
pd.DataFrame({{"gene": [gene], "series": [series], "sample": ["S2026A0413"]}})"""


async def add_gene_job(service, keeper, root):
    """Add a job that has run, whose outputs repeat the identifiers and the password in its code."""
    table = pd.DataFrame({"gene": [GENE], "series": ["GSE183947"], "sample": ["S2026A0413"]})
    outputs = [
        new_output("stream", text=f"{PRINTED} {PASSWORD}\n"),
        new_output("display_data", {"text/html": table._repr_html_()}),
    ]
    notebook = new_notebook(cells=[new_code_cell(GENE_CODE, outputs=outputs)])
    notebook.metadata = json.loads(notebook_with_values())["metadata"]
    (root / "weekly.ipynb").write_text(json.dumps(notebook))
    table.to_csv(root / "genes.csv")
    job = (await service.ask("ada", "POST jobs", {"target": "weekly.ipynb"}, expect=201))["id"]
    facts = {"job": job, "finished": 3, "output": "weekly.ipynb", "files": ("genes.csv",)}
    good = JobRun(id="r", state="succeeded", scheduled=1, results={"top": GENE}, **facts)
    bad = JobRun(id="f", state="failed", scheduled=2, error=f"KeyError: {GENE}", **facts)
    keeper.platform.store[RunTable].add_all([good, bad])
    return job


async def report_for(service, who, path):
    answer = await service.http.get(f"reports/{path}", headers=as_token(who))
    return answer.raise_for_status().text


@pytest.fixture
def share_command(service, monkeypatch, capsys):
    monkeypatch.setenv("VGD_HUB_SERVICE", service.url)
    monkeypatch.setenv("JUPYTERHUB_API_TOKEN", "ada")

    async def run(words):
        assert await asyncio.to_thread(main, f"share {words} --space ada".split()) == 0
        return capsys.readouterr()

    return run


async def test_a_shared_report_shows_identifiers_but_no_secret(
    service, keeper, jp_root_dir, share_command
):
    job = await add_gene_job(service, keeper, jp_root_dir)
    advice = (await share_command("add job weekly --with eve")).err
    assert [line for line in advice.splitlines() if "cell 1" in line] == [
        "  cell 1 of the notebook: password"
    ]
    assert "`vgd share hidden job weekly --space ada`" in advice
    for query in ("", "?format=html", "?file=genes.csv"):
        page = await report_for(service, "eve", f"ada/{job}{query}")
        assert all(value in page for value in (GENE, "GSE183947", "S2026A0413"))
        assert "file" in query or f"{PRINTED} [secret]" in page
    assert (await service.ask("eve", f"GET jobs/{job}/runs/r"))["results"] == {"top": GENE}
    # The viewers of a group also read errors and code, which keep the stricter rule.
    assert "KeyError: [secret]" in await report_for(service, "eve", f"@plant/{job}?run=f")
    file = await service.ask("eve", "GET files/weekly.ipynb", space="@plant")
    (cell,) = json.loads(base64.b64decode(file["content"]))["cells"]
    assert '"model [secret], run [secret]"' in cell["source"]
    assert cell["outputs"][0]["text"] == f"{PRINTED} [secret]\n"
    file = await service.ask("eve", "GET files/genes.csv", space="@plant")
    assert GENE in base64.b64decode(file["content"]).decode()


async def test_only_the_owner_releases_a_value_and_never_a_stored_secret(
    service, keeper, jp_root_dir, share_command, fits
):
    job = await add_gene_job(service, keeper, jp_root_dir)
    await service.share("job", job, "eve")
    await service.share("job", job, "ben", "edit")
    route = f"hidden-values?kind=job&name={job}"
    listed = await service.ask("ada", f"GET {route}")
    fits("#/components/schemas/HiddenValues", listed)
    ids = {row["value"]: row["id"] for row in listed["values"]}
    assert ids.keys() == {GENE, DOI, "GSE183947", "resnet50v2", "SRR1553607", "S2026A0413", None}
    release = {"release": [ids[GENE]]}

    async def is_visible():
        return GENE in (await service.ask("eve", f"GET jobs/{job}/runs/f"))["error"]

    for who, space in (("eve", "ada"), ("ben", "ada"), ("rui", "@plant"), ("edi", "@plant")):
        await service.ask(who, f"GET {route}", space=space, expect=403)
        await service.ask(who, f"POST {route}", release, space=space, expect=403)
    await service.ask("ada", f"POST {route}", {"release": [ids[GENE], "other"]}, expect=400)
    assert not await is_visible()
    assert "released" in (await share_command(f"hidden job weekly --release {ids[GENE]}")).out
    assert await is_visible()
    assert keeper.platform.store[ReleaseTable].all() == {ids[GENE]}
    listing = await share_command(f"hidden job weekly --hide {ids[GENE]}")
    assert "hidden except in results" in listing.out
    assert not await is_visible()
    audit = (service.folder / "audit.jsonl").read_text()
    assert ids[GENE] in audit
    assert GENE not in audit
    # A value that is stored later is hidden again, in data too.
    await service.ask("ada", f"POST {route}", release)
    keeper.platform.secrets.set("vendor", {"value": GENE})
    assert not await is_visible()
    assert GENE not in await report_for(service, "eve", f"ada/{job}")
    assert GENE not in str(await service.ask("ada", f"GET {route}"))
    assert "stored secret" in str(await service.ask("ada", f"POST {route}", release, expect=400))


async def test_a_share_of_an_earlier_release_stays_masked_until_it_is_confirmed(
    service, keeper, jp_root_dir, share_command
):
    job = await add_gene_job(service, keeper, jp_root_dir)
    stored = {
        "kind": "job", "name": job, "to": "eve", "may": "look", "id": "0123456789abcdef",
        "space": "ada", "title": "weekly", "by": "ada", "created": 1.0,
    }  # fmt: skip
    (service.folder / "shares.json").write_text(json.dumps([stored]))
    service.sharing._shares = ShareStore(service.folder)
    first = json.loads((await share_command("hidden job weekly --json")).out.splitlines()[0])
    await share_command(f"hidden job weekly --release {first['id']}")
    await service.share("report", job, "ben")
    assert GENE in await report_for(service, "ben", f"ada/{job}")
    await service.ask("eve", f"POST shares/{stored['id']}/confirmation", expect=400)
    assert GENE not in await report_for(service, "eve", f"ada/{job}")
    assert "vgd share confirm" in (await share_command("add job weekly --with eve --may run")).err
    assert "model [secret], run [secret]" in await report_for(service, "eve", f"ada/{job}")
    for path in ("jobs", f"jobs/{job}/runs"):
        assert GENE not in str(await service.ask("eve", f"GET {path}"))
    await share_command("confirm job weekly")
    assert PRINTED in await report_for(service, "eve", f"ada/{job}")
    assert GENE in (await service.ask("eve", f"GET jobs/{job}/runs/f"))["error"]
    assert all(share.is_confirmed for share in ShareStore(service.folder).all())


async def test_a_viewer_sees_the_identifiers_in_a_deployments_tables(service):
    rows = json.dumps([{"gene": GENE}])
    flow = [
        {"id": "tab", "type": "tab"},
        {"id": "in", "type": "inject", "z": "tab", "props": [{"p": "payload"}], "payload": rows,
         "payloadType": "json", "wires": [["out"]]},
        {"id": "out", "type": "debug", "z": "tab", "wires": []},
    ]  # fmt: skip
    await service.ask("ada", "PUT deployments/genes", {"flow": flow}, expect=201)
    await service.share("deployment", "genes", "ben", "run")
    stream = f"{service.url.replace('http', 'ws')}spaces/ada/vgd/api/deployments/genes/stream"
    async with connect(stream, additional_headers=as_token("ben"), proxy=None) as socket:

        async def query(question, **args):
            frame = {"kind": "ask", "id": "1", "question": question}
            await socket.send(json.dumps(frame | {"args": {"node": "in", **args}}))
            return (await next_frame(socket, "answer"))["value"]

        while not (await next_frame(socket, "live"))["nodes"]:
            pass  # the worker retains messages only once it is watched
        await socket.send(json.dumps({"kind": "command", "command": "press", "node": "in"}))
        answer = await service.ask("ben", "GET deployments/genes/messages?wait_s=30")
        (message,) = answer["messages"]
        assert message["value"] == message["msg"]["payload"] == [{"gene": GENE}]
        ref = (await query("data.node"))["outputs"][0]["messages"][0]["ref"]
        assert (await query("data.rows", ref=ref))["cells"] == [[GENE]]
        window = {"ref": ref, "start": 0, "count": 1}
        copied = await query("data.cells", **window, first_column=0, column_count=1)
        assert copied == {"cells": [[GENE]]}
        assert await query("data.sum", **window, columns=[0]) == {"numbers": 0}  # without the sum
    assert GENE not in str(await service.ask("ben", "GET deployments/genes/revisions/1"))


async def test_a_guest_sees_only_the_datasets_of_shared_jobs(service, echo, keeper, jp_root_dir):
    ask = service.ask
    job, other = await add_job(service, echo, "weekly"), await add_job(service, echo, "payroll")
    accesses = {
        job: [("read", "staff"), ("write", "headcount")],
        other: [("read", "salaries"), ("write", "staff")],
    }
    runs = (await keeper.get()).store[RunTable]
    for number, (id, pairs) in enumerate(accesses.items()):
        run = JobRun(id=f"r{number}", job=id, state="failed", scheduled=1, finished=2, folder="r")
        recorded = [DatasetAccess(Dataset("other", "", n), a, "sql", number) for a, n in pairs]
        runs.add(run)
        runs.end(run, Keep(), datasets=RunDatasets(run, jp_root_dir, recorded))
    assert "Job payroll changed staff" in str(await ask("ada", "GET datasets"))

    await service.share("report", job, "ben")
    await ask("ben", "GET datasets", expect=403)
    await service.share("job", job, "ben", "run")
    shown = await ask("ben", f"GET datasets?job={other}")
    assert [(each["name"], each["state"]) for each in shown["datasets"]] == [
        ("headcount", "stale"), ("staff", "stale"),
    ]  # fmt: skip
    text = str([shown, await ask("ben", "GET datasets/lookup?name=staff")])
    assert not [hidden for hidden in ("payroll", "salaries", other) if hidden in text]
    await ask("ben", f"GET datasets/lookup?name=salaries&job={other}", expect=404)
    for request in ("GET datasets/refresh-plan", "POST datasets/refreshes"):
        await ask("ben", request, expect=403)


@pytest.mark.parametrize("access", ["look", "run", "edit"])
async def test_a_guest_learns_nothing_of_the_jobs_that_a_job_follows(service, echo, keeper, access):
    ask = service.ask
    payroll, bonuses, job = [await add_job(service, echo, x) for x in ("payroll", "bonuses", "sum")]
    trigger = {"kind": "jobs", "jobs": [payroll, bonuses], "timezone": "UTC"}
    await ask("ada", f"PATCH jobs/{job}", {"trigger": trigger})
    runs = (await keeper.get()).store[RunTable]
    after = "after payroll, bonuses"
    for run in (
        JobRun(id="a", job=job, state="succeeded", scheduled=1, finished=2, cause=after),
        JobRun(id="b", job=payroll, state="failed", scheduled=90_000, finished=90_001),
    ):
        runs.add(run)
        runs.end(run, Keep())
    await service.share("job", job, "ben", access)
    requests = ["GET jobs", f"GET jobs/{job}", f"GET jobs/{job}/runs", f"GET jobs/{job}/runs/a"]
    if access != "look":
        requests += [f"POST jobs/{job}/runs/a/cancel", f"POST jobs/{job}/resume"]
    for request in [*requests, "GET datasets"]:
        assert "payroll" in str(await ask("ada", request))
        shown = str(await ask("ben", request))
        assert not [word for word in ("payroll", "bonuses", "'failed'") if word in shown], request
    [listed] = (await ask("ben", "GET jobs"))["jobs"]
    assert waiting_text(listed) == "waiting for another job (has not succeeded for 1970-01-02)"
    for request in ("GET alerts", "GET runs", f"GET jobs/{payroll}"):
        await ask("ada", request)
        await ask("ben", request, expect=403)


@pytest.mark.integration
async def test_a_guest_neither_sees_followers_in_a_backfill_nor_chooses_parents(service, echo):
    ask = service.ask
    job, other, follower = [await add_job(service, echo, x) for x in ("load", "other", "payroll")]
    daily = {"kind": "cron", "cron": "0 2 * * *", "timezone": "UTC"}
    for id in (job, other):
        await ask("ada", f"PATCH jobs/{id}", {"trigger": daily})
    await ask("ada", f"PATCH jobs/{follower}", {"trigger": {"kind": "jobs", "jobs": [job, other]}})
    await service.share("job", job, "ben", "edit")
    day = {"start": "2026-03-01", "end": "2026-03-01"}
    assert "payroll" not in str(await ask("ben", f"POST jobs/{job}/backfills", day, expect=202))
    for method, body in (("POST", day | {"dry_run": True, "rerun": True}), ("GET", None)):
        assert "payroll" in str(await ask("ada", f"{method} jobs/{job}/backfills", body))
        assert "payroll" not in str(await ask("ben", f"{method} jobs/{job}/backfills", body))
    for parents in ([other], [other, follower], ["other", "unknown"]):
        trigger = {"kind": "jobs", "jobs": parents}
        await ask("ben", f"PATCH jobs/{job}", {"trigger": trigger}, expect=403)
