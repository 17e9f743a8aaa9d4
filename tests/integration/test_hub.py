"""A real JupyterHub lives through a month, run by somebody who follows its guide to the letter.

It is below a path, behind a real nginx. The guide's installations are left to `tests/install`, and
its way for root to people: it makes accounts on the machine. `test_space_account.py` runs a space
as another account.
"""

import json
import re
import shlex
import sqlite3
import ssl
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from socket import create_connection
from typing import Any

import httpx
import psutil
import pytest
from guide_reader import Reader
from hub_driver import Person
from hub_markers import Day, no_secret_is_found, outside_world
from hub_rights import (
    FLOW,
    a_cookie_changes_nothing,
    may_do_what_the_role_says,
    noted,
    spaces_are_apart,
)
from mail_server import PASSWORD, mail_server
from nbformat.v4 import new_code_cell, new_notebook
from nginx import nginx
from npm_registry import NpmRegistry
from patience import server_variables
from ports import free_port
from waiting import wait_until
from websockets.sync.client import connect

from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1200)]

NOT_FOLLOWED = {
    "Install as root", "Create the hub as root", "Install as a regular user",
    "Install a new release", "Send a report by email",
}  # fmt: skip

OWN_WORKERS = ["local-1", "local-2"]

COUNT = "state['n'] = msg['payload'] = state.get('n', 0) + 1\nreturn msg"
PUMP = [
    {"id": "tab", "type": "tab"},
    {"id": "tick", "type": "inject", "z": "tab", "repeat": "0.5", "wires": [["count"]]},
    {"id": "count", "type": "python", "z": "tab", "code": COUNT, "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "wires": []},
]
"""Counts twice a second; it would begin at 1 again if its state were lost."""


class Month:
    """The hub, who runs it, and who has logged in."""

    def __init__(self, home: Path, until_the_end: ExitStack) -> None:
        port, public_port = free_port(), free_port()
        self.url = f"http://127.0.0.1:{public_port}/jupyter"
        own = {":8000": f":{port}", "10.0.0.5": "127.0.0.1", "8790": str(free_port())}
        self.reader = until_the_end.enter_context(closing(Reader(home, own)))
        until_the_end.enter_context(nginx(home / "nginx", public_port, own))
        self.mailbox = until_the_end.enter_context(mail_server())
        self.npm = until_the_end.enter_context(closing(NpmRegistry()))
        self.outside = until_the_end.enter_context(outside_world(home))
        self.password = ""
        self._until_the_end = until_the_end

    @property
    def folder(self) -> Path:
        return self.reader.folder

    def log_in(self, name: str) -> Person:
        return self._until_the_end.enter_context(closing(Person(self, name, self.password)))

    def stop(self) -> None:
        self.reader.type("vgd hub stop")
        wait_until(lambda: not self.reader.processes())

    def space(self, person: Person, name: str = "") -> Client:
        return self._until_the_end.enter_context(person.space(name))


@pytest.fixture
def month(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Month]:
    monkeypatch.delenv("VGD_WORKERS")  # the hub's own file says it
    with ExitStack() as until_the_end:
        yield Month(tmp_path, until_the_end)


def test_a_new_hub_keeps_spaces_apart_enforces_roles_confines_code_and_leaks_no_marker(
    month: Month,
    tmp_path_factory: pytest.TempPathFactory,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """The month's first day. Each further space and each restart costs seconds."""
    the_hub_is_made(month, month.outside.variables)
    ada, eve = month.log_in("ada"), month.log_in("eve")
    spaces_are_apart(month.folder, ada, eve)
    may_do_what_the_role_says(eve, "viewer", "@shared")
    code_in_flows_is_confined(month, ada)
    only_a_space_can_use_its_scheduler(month, ada)
    an_operator_needs_no_administrator_and_a_guest_gets_no_home(month, month.log_in("ben"), ada)
    the_service_sends_the_mail(month, ada)
    no_secret_is_found(Day(month, ada, tmp_path_factory.mktemp("own")), eve, monkeypatch, capsys)
    ben_loses_his_role(month, month.log_in("ben"), ada)
    month.stop()


@pytest.mark.long("features/hub", "features/backup")
def test_a_hub_lives_through_a_month(month: Month) -> None:
    the_hub_is_made(month)
    ada, mia = month.log_in("ada"), month.log_in("mia")
    a_worker_of_another_machine_comes_and_goes(month, ada)
    the_hub_is_upgraded(month, ada, mia)  # early: each restart starts all spaces that run
    the_tokens_are_rotated_under_a_running_flow(month, ada)
    ada, ben, eve, mia, sam = map(month.log_in, ("ada", "ben", "eve", "mia", "sam"))
    assert "admin-react" in mia.open("/hub/admin")
    with pytest.raises(httpx.HTTPStatusError, match="403"):
        ada.open("/hub/admin")
    spaces_are_apart(month.folder, ada, eve)
    may_do_what_the_role_says(ada, "operator", "ada")
    may_do_what_the_role_says(eve, "viewer", "@shared")
    ada_finds_the_guide_and_her_work_outlasts_her_server(month, ada)
    code_in_flows_is_confined(month, ada)
    an_allowed_community_node_runs(month, ada)
    the_webhooks_of_a_space_answer_at_one_address(month, ada)
    a_report_is_shared(month, ada, ben, eve, sam)
    ben_loses_his_role(month, ben, ada)
    sam_is_deleted(month, sam, ada, mia)
    the_month_is_accounted_for(month)
    the_hub_is_restored_elsewhere(month, eve)
    month.stop()
    assert month.reader.unread == NOT_FOLLOWED


def the_hub_is_made(month: Month, variables: dict[str, str] | None = None) -> None:
    month.reader.follow("Create the hub as a regular user")
    # what a test needs besides: a quick eye, few processes, and nothing but loopback
    file = month.folder / "vgd.toml"
    text = file.read_text().replace("[hub]\n", "[hub]\nhub_look_every_s = 2\n")
    for name in ("proxy", "api", "service"):
        text = re.sub(rf"(hub_{name}_port = )\d+", rf"\g<1>{free_port()}", text)
    text += 'VGD_MDNS = "false"\nVGD_MESH_PORT = "0"\nVGD_MESH = "on"\n'
    text += f'VGD_MAIL_SERVER = "{month.mailbox.url}"\n'
    npm = month.npm.variables(month.folder.with_name("npm"))
    variables = server_variables() | npm | (variables or {})
    text += "".join(f'{name} = "{value}"\n' for name, value in variables.items())
    text += '[palette]\npalette_allow = ["@plant/shout@1.*"]\n'
    text = text.replace("sandbox_network = []", f'sandbox_network = ["{month.outside.host}"]')
    for name in ("ada", "sam", "@lab", "@shared"):
        text += f'[hub.space_variables."{name}"]\nVGD_WORKERS = "0"\n'
    file.write_text(text)
    file, last = month.folder / "jupyterhub_config.py", "configure_folder(c, here)"
    lines = f'c.JupyterHub.base_url = "/jupyter/"\nc.JupyterHub.public_url = "{month.url}/"\n'
    file.write_text(file.read_text().replace(last, lines + last))
    printed = month.reader.follow("Start the hub")
    assert f"ada can log in at {month.url} " in printed
    sockets = [each for process in month.reader.processes() for each in process.net_connections()]
    assert {each.laddr.ip for each in sockets if each.status == "LISTEN"} == {"127.0.0.1"}
    month.password = re.findall(r"ada can log in at \S+ with the password (\S+)", printed)[0]
    assert re.search(r"^ben +operator +lab, plant", month.reader.follow("Add users"), re.M)
    with pytest.raises(httpx.HTTPStatusError, match="403"):
        month.log_in("stranger")


def only_a_space_can_use_its_scheduler(month: Month, ada: Person) -> None:
    """Every account can connect to loopback, and Dask runs the code of whoever it admits."""
    address = month.space(ada, "@plant").cluster()["scheduler"]
    assert address.startswith("tls://127.0.0.1:")
    without_certificate = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    without_certificate.check_hostname = False
    without_certificate.verify_mode = ssl.CERT_NONE
    with (
        create_connection(("127.0.0.1", int(address.rpartition(":")[2])), 120) as plain,
        suppress(ssl.SSLError, ConnectionError),
        without_certificate.wrap_socket(plain) as connection,
    ):
        assert connection.recv(1) == b""  # a scheduler greets those that it admits


def a_worker_of_another_machine_comes_and_goes(month: Month, ada: Person) -> None:
    invitation = month.reader.follow("Add a remote worker").splitlines()[-1]
    elsewhere = shlex.quote(str(month.folder.with_name("edge")))
    join = f"HOME=$PWD {invitation} --label site=plant-1"
    month.reader.type(f"(mkdir {elsewhere}; cd {elsewhere}; {join} >log 2>&1 &)")
    plant = month.space(ada, "@plant")
    plant.deploy("edge", FLOW, placement={"labels": {"site": "plant-1"}})
    wait_until(lambda: plant.deployment("edge")["state"] == "running")
    assert plant.deployment("edge")["worker"] == "edge-1"
    plant.remove("edge")
    month.reader.follow("Revoke a worker")
    wait_until(lambda: sorted(each["name"] for each in plant.workers()) == OWN_WORKERS)
    plant.deploy("pump", PUMP)


def ada_finds_the_guide_and_her_work_outlasts_her_server(month: Month, ada: Person) -> None:
    who = {"Authorization": f"token {ada.token}"}
    with ada.own_server() as own:
        assert "@visualgriddev/labextension" in ada.open("/user/ada/lab")
        guide = httpx.get(f"{own.url}vgd/api/guide", headers=who, timeout=120).json()
        assert {"1_start/1_first_flow.ipynb", "5_administration/hub/jupyterhub_config.py"} <= guide[
            "files"
        ].keys()
        own.save_flow("count.flow.json", FLOW)
        job = own.create_job("count.flow.json")
        own.deploy("mine", FLOW)  # its canvas sees it through both servers
        dashboard = httpx.get(f"{own.url}vgd/api/dashboard/status", headers=who, timeout=120)
        assert "<title>Dask" in dashboard.text
        stream = f"{own.url.replace('http', 'ws')}vgd/api/deployments/mine/stream"
        with connect(stream, additional_headers=who, open_timeout=120) as socket:
            assert json.loads(socket.recv())["kind"] == "state"
        a_cookie_changes_nothing(month.folder, ada, "mine")
        own.remove("mine")
    ada.stop_server()
    assert run(month.space(ada), job["id"])["state"] == "succeeded"
    month.space(ada).remove_job(job["id"])


def code_in_flows_is_confined(month: Month, ada: Person) -> None:
    code = f"msg['payload'] = open({str(month.folder / 'keys/admin-token')!r}).read()\nreturn msg"
    curious = [
        FLOW[0], FLOW[1] | {"wires": [["read"]]}, FLOW[2],
        {"id": "read", "type": "python", "z": "tab", "code": code, "wires": [["out"]]},
    ]  # fmt: skip
    plant = month.space(ada, "@plant")
    plant.deploy("curious", curious)
    wait_until(lambda: "The sandbox refused" in str(plant.logs("curious")))
    assert plant.messages("curious")["messages"] == []
    plant.remove("curious")
    plant.save_flow("curious.flow.json", curious)
    job = plant.create_job("curious.flow.json")["id"]
    assert "The sandbox refused" in run(plant, job)["error"]
    plant.remove_job(job)


def an_operator_needs_no_administrator_and_a_guest_gets_no_home(
    month: Month, ben: Person, ada: Person
) -> None:
    home, own, guest = month.folder / "homes/ben", month.space(ben), month.space(ada, "ben")
    (home / "sales").mkdir(parents=True)
    for name in ("private.csv", "sales/sales.csv"):
        (home / name).write_text("region,amount\nNorth,3\n")

    def reading(path: str) -> list[dict[str, Any]]:
        table = {"id": "table", "type": "read table", "z": "tab", "path": path, "wires": [["page"]]}
        return [FLOW[0], table, {"id": "page", "type": "report", "z": "tab", "title": "Week"}]

    def refusal() -> str:
        return str(own.settle("line", timeout_s=120)["condition"]["reason"])

    own.deploy("line", reading("sales.csv"), folder="sales")
    wait_until((home / "sales/output/week.report.html").exists)
    share = own.share("deployment", "line", "ada", "edit")
    assert guest.deploy("line", reading("../private.csv"), folder=home)["folder"] == "sales"
    assert "The sandbox refused to read" in refusal()
    for ask in (
        lambda: guest.grant("line", read=["../private.csv"]),
        lambda: guest.deploy("line", reading("../private.csv"), grants={"read": ["/"]}),
    ):
        with pytest.raises(ServerError, match=r"guest|not allowed|shared"):
            ask()
    own.unshare(share["id"])

    own.deploy("line", reading("private.csv"), folder=".")
    assert "directly in a home directory" in refusal()
    assert own.grant("line", read=["private.csv"])["read"] == ["private.csv", "output/line"]
    wait_until((home / "output/line/week.report.html").exists)
    own.remove("line")

    own.save_flow("week.flow.json", reading("private.csv"))
    job = own.create_job("week.flow.json")["id"]
    assert "directly in a home directory" in run(own, job)["error"]
    own.grant(job, read=["private.csv"], job=True)
    assert run(own, job)["state"] == "succeeded"
    own.remove_job(job)


def the_service_sends_the_mail(month: Month, ada: Person) -> None:
    plant = month.space(ada, "@plant")
    plant.save_flow("mailed.flow.json", FLOW)
    notify = [{"to": "mailto:board@plant.example", "on": ["success"]}]
    job = plant.create_job("mailed.flow.json", notify=notify)["id"]
    assert run(plant, job)["state"] == "succeeded"
    wait_until(lambda: month.mailbox.mails)
    link = re.findall(r"Report: (\S+)", month.mailbox.mails[0][1].get_content())[0]
    assert link.startswith(f"{month.url}/services/vgd/reports/@plant/")
    assert "<title>mailed" in ada.open(link)
    wait_until(lambda: noted(month.folder, space="@plant", what="sent an email"))
    assert PASSWORD not in month.reader.type("vgd hub exec @plant env")
    for process in month.reader.processes():
        with suppress(psutil.NoSuchProcess):
            assert PASSWORD not in str(process.environ()), process.cmdline()
    plant.remove_job(job)


def an_allowed_community_node_runs(month: Month, ada: Person) -> None:
    month.npm.publish("@plant/shout", node="shout")
    hers = {"VGD_SERVER_URL": month.space(ada).url, "VGD_SERVER_TOKEN": ada.token}
    month.reader.type("vgd palette add @plant/shout --yes --space @plant", **hers)
    plant = month.space(ada, "@plant")
    source = FLOW[1] | {"payload": "hello", "payloadType": "str", "wires": [["shout"]]}
    shout = {"id": "shout", "type": "shout", "z": "tab", "wires": [["out"]]}
    plant.deploy("shout", [FLOW[0], source, shout, FLOW[2]])
    assert plant.settle("shout", timeout_s=120)["condition"]["state"] == "running"
    wait_until(lambda: [m["value"] for m in plant.messages("shout")["messages"]] == ["HELLO"])
    plant.remove("shout")


def the_webhooks_of_a_space_answer_at_one_address(month: Month, ada: Person) -> None:
    plant, urls = month.space(ada, "@plant"), {}
    for name in ("one", "two"):
        plant.deploy(name, [
            FLOW[0],
            {"id": "in", "type": "http in", "z": "tab", "url": f"/{name}", "wires": [["text"]]},
            {"id": "text", "type": "template", "z": "tab", "template": name, "wires": [["out"]]},
            {"id": "out", "type": "http response", "z": "tab"},
        ])  # fmt: skip
        deployment = plant.settle(name, timeout_s=120)
        assert deployment["condition"] == {"state": "running", "reason": "", "faults": []}
        urls[name] = deployment["urls"][0]["url"]
    assert urls["one"].removesuffix("/one") == urls["two"].removesuffix("/two")
    for name, url in urls.items():
        assert httpx.get(url, trust_env=False).text == name
        plant.remove(name)


def a_report_is_shared(month: Month, ada: Person, ben: Person, eve: Person, sam: Person) -> None:
    hub, month.reader.folder = month.folder, month.folder / "homes/ada"
    notebook = new_notebook(cells=[new_code_cell("print(open('sales.csv').read())")])
    notebook.metadata["kernelspec"] = {"name": "vgd", "display_name": "VGD (Python 3)"}
    (month.folder / "weekly.ipynb").write_text(json.dumps(notebook))
    (month.folder / "sales.csv").write_text("pumps,17")
    hers = {"VGD_SERVER_URL": month.space(ada).url, "VGD_SERVER_TOKEN": ada.token}
    assert "sales.csv" in month.reader.follow("Run a job in a group's space", **hers)
    address = month.reader.follow("Share a report", **hers).split()[-1]
    month.reader.folder = hub
    assert "pumps,17" in eve.open(address)
    assert [share["kind"] for share in month.space(ben, "@plant").shared_with_me()] == ["report"]
    assert month.space(sam, "@plant").shared_with_me() == []


def ben_loses_his_role(month: Month, ben: Person, ada: Person) -> None:
    his, hers = month.space(ben, "@plant"), month.space(ada, "@plant")
    others = {d["name"]: d["desired"] for d in hers.deployments()}
    his.save_flow("count.flow.json", FLOW)
    job = his.create_job("count.flow.json")["id"]
    for name in ("his", "hers"):
        his.deploy(name, FLOW)
    hers.deploy("hers", [*FLOW, {"id": "more", "type": "tab"}])  # she takes it over
    month.reader.follow("Change a role")
    why = "stopped his: ben is no longer allowed to run deployments"
    wait_until(lambda: noted(month.folder, space="@plant", what=why))
    assert {d["name"]: d["desired"] for d in hers.deployments()} == {
        "his": "stopped", "hers": "running", **others,
    }  # fmt: skip
    assert "The job's owner, ben, no longer has the" in run(hers, job)["error"]
    wait_until(lambda: "jobs:run" not in his.me()["permissions"])
    month.reader.type("vgd hub user set ben --role runner")
    wait_until(lambda: run(hers, job)["state"] == "succeeded")
    wait_until(lambda: "jobs:run" in his.me()["permissions"])
    may_do_what_the_role_says(ben, "runner", "@plant")


def sam_is_deleted(month: Month, sam: Person, ada: Person, mia: Person) -> None:
    own, plant = month.space(sam), month.space(ada, "@plant")
    own.save_flow("sams.flow.json", FLOW)
    own.create_job("sams.flow.json")
    job = month.space(sam, "@plant").create_job("count.flow.json")["id"]
    month.space(sam, "@plant").deploy("sams", FLOW)
    assert re.search(r"^sam +\d{4}-", month.reader.follow("Remove a user"), re.M)
    with pytest.raises(ServerError, match="is locked"):
        month.space(mia, "sam").me()  # an admin enters all other spaces
    wait_until(lambda: plant.deployment("sams")["desired"] == "stopped")
    assert "The job's owner, sam, no longer has" in run(plant, job)["error"]
    month.reader.follow("Delete a removed user's space")
    assert not (month.folder / "spaces/sam").exists()


def the_tokens_are_rotated_under_a_running_flow(month: Month, ada: Person) -> None:
    plant = month.space(ada, "@plant")
    old = [(month.folder / f"keys/{n}-token").read_text().strip() for n in ("admin", "service")]
    counts_on(plant)
    workers = pids(plant)
    month.reader.follow("Rotate the tokens")
    for token in old:
        who = {"Authorization": f"token {token}"}
        assert httpx.get(f"{month.url}/hub/api/user", headers=who, timeout=120).status_code == 403
    assert "/hub/login" in ada.open("/hub/home")
    counts_on(plant)
    wait_until(lambda: pids(plant) == workers)


def the_hub_is_upgraded(month: Month, ada: Person, mia: Person) -> None:
    """The space of the group lab is as the release before has left it."""
    state = month.folder / "spaces/@lab/state"
    state.mkdir(parents=True)
    with closing(sqlite3.connect(state / "vgd.sqlite")) as store:
        store.executescript(Path(__file__).with_name("store_of_0_1.sql").read_text())
    plant = month.space(ada, "@plant")
    counts_on(plant)
    workers = pids(plant)
    assert (
        month.reader.follow("Restart on the new release").count(": replaced ") == len(workers) == 2
    )
    assert not pids(plant) & workers
    counts_on(plant)
    lab = month.space(mia, "@lab")
    assert [message["value"] for message in lab.messages("samples")["messages"]] == [1, 2, 3]
    assert lab.deployment("samples")["desired"] == "running"
    lab.save_flow("samples.flow.json", lab.revision("samples", 1)["flow"])
    job = lab.find_job("new year")["id"]
    assert lab.runs(job)[-1]["state"] == "succeeded"  # the run of that release
    assert "No node ran" in run(lab, job)["error"]  # nothing starts this flow
    lab.remove("samples")
    lab.remove_job(job)


def the_month_is_accounted_for(month: Month) -> None:
    assert re.search(r"^@plant +4 +8 GB", month.reader.follow("Set resource limits"), re.M)
    assert "@plant" in month.folder.with_name("usage.html").read_text()
    changes = month.reader.follow("Read the audit log")
    assert re.search(r" sam .* @plant +deployed +deployment sams", changes)
    assert re.search(r'user ben .*\["operator"\] -> \["viewer"\]', changes)


def the_hub_is_restored_elsewhere(month: Month, eve: Person) -> None:
    month.reader.follow("Back up the hub")
    month.stop()
    old, lost_s = month.folder, time.time()
    month.reader.folder = old.rename(old.with_name("lost"))
    month.reader.follow("Restore a backup")
    plant = month.space(month.log_in("ada"), "@plant")
    wait_until(lambda: bool(counts(plant, since_s=lost_s)))
    assert counts(plant, since_s=lost_s)[0] > 1  # on from the state that was saved last
    weekly = plant.find_job("weekly")["id"]
    assert b"pumps,17" in month.space(eve, "@plant").report(weekly)
    assert not old.exists()
    with pytest.raises(httpx.HTTPStatusError, match="403"):
        month.log_in("sam")  # he has not returned with the start


def run(space: Client, job: str) -> Any:
    return space.wait_run(job, space.run_job(job)["id"])


def pids(space: Client) -> set[int]:
    return {worker["pid"] for worker in space.workers()}


def counts(plant: Client, *, since_s: float = 0.0) -> list[int]:
    """Return what the pump has counted."""
    messages = plant.messages("pump")["messages"]
    return [message["value"] for message in messages if message["time"] > since_s]


def counts_on(plant: Client) -> None:
    """Wait until the pump counts again, and see that it has never begun anew."""
    now_s = time.time()
    wait_until(lambda: len(counts(plant, since_s=now_s)) > 1)
    assert (numbers := counts(plant)) == sorted(numbers)
