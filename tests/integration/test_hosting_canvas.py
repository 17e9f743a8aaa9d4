"""The canvas of a notebook and the server: what a person deploys there is shown there."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from queue import SimpleQueue
from typing import Any

import pytest
from patience import PATIENCE_S
from waiting import wait_until

from vgd_kernel.model.errors import ServerError
from vgd_kernel.notebook import server
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

Frame = Mapping[str, Any]


class Browser:
    """The frames that the canvas sends."""

    def __init__(self, flow: Flow) -> None:
        self.widget: Any = flow.canvas.widget
        self.frames: list[Frame] = []
        self.answers: SimpleQueue[Frame] = SimpleQueue()
        self.came = threading.Condition()
        self.widget.send = self._take

    def _take(self, content: Frame, buffers: object = ()) -> None:
        if content["kind"] == "answer":  # it may come before or after a state that is waited for
            self.answers.put(content)
            return
        with self.came:
            self.frames.append(content)
            self.came.notify_all()

    def wait(self, matches: Callable[[Frame], object]) -> Frame:
        """Return the next frame that matches; those before it are forgotten."""

        def arrived() -> bool:
            while self.frames and not matches(self.frames[0]):
                self.frames.pop(0)
            return bool(self.frames)

        with self.came:
            assert self.came.wait_for(arrived, PATIENCE_S)
            return self.frames.pop(0)

    def state(self, text: str) -> Frame:
        return self.wait(lambda frame: text in str(frame.get("message")))

    def command(self, command: str, **fields: Any) -> None:
        self.widget._handle_custom_msg({"kind": "command", "command": command, **fields}, [])

    def ask(self, question: str, **args: Any) -> Any:
        frame = {"kind": "ask", "id": question, "question": question, "args": args}
        self.widget._handle_custom_msg(frame, [])
        answer = self.answers.get(timeout=PATIENCE_S)
        assert (answer["id"], "error" in answer) == (question, False), answer
        return answer["value"]


@pytest.fixture
def client(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    monkeypatch.chdir(tmp_path)
    with Client.embedded(tmp_path) as client:
        monkeypatch.setattr(server, "_connected", [client])
        yield client


def test_a_canvas_deploys_schedules_and_shows_what_became_of_it(client: Client) -> None:
    flow = Flow("plant")
    flow.add("inject", name="start") >> flow.add("debug", name="out")
    browser = Browser(flow)
    assert browser.ask("hosting.placement") == {}

    # 1. it says why the flow waits, and where it runs
    browser.command("deploy", placement={"labels": {"site": "oslo"}})
    waits = browser.state("no worker has site=oslo")
    assert (waits["where"], waits["running"], waits["waits"]) == ("deployment", True, True)
    assert browser.ask("hosting.placement") == {"labels": {"site": "oslo"}}
    browser.command("deploy", placement={})
    runs = browser.state("Running · revision 2 · on local-")
    assert not runs["waits"]

    # 2. buttons, counters and questions are those of the deployment
    browser.command("send", node="start", msg={"payload": 7})
    browser.wait(lambda f: f["kind"] == "live" and f["nodes"].get("out", {}).get("received") == 1)
    assert browser.ask("run.metrics")["out"]["received"] == 1

    # 3. a run in the kernel is shown while it lasts
    flow.update("out", {"name": "changed"})
    assert "Running" in browser.wait(lambda f: f.get("edited"))["message"]
    flow.run()
    browser.wait(lambda f: f.get("where") == "kernel" and f["running"])
    browser.command("stop")
    assert browser.state("Running · revision 2")["where"] == "deployment"
    browser.command("stop")
    assert not browser.state("Stopped · revision 2")["running"]

    # 4. what is scheduled is the flow as it is drawn
    assert browser.ask("hosting.file") == "plant.flow.json"
    job = browser.ask("hosting.schedule", cron="0 6 * * *", timezone="Europe/Oslo")
    assert job["trigger"] == {
        "kind": "cron",
        "cron": "0 6 * * *",
        "timezone": "Europe/Oslo",
        "parameter": "",
    }
    job = browser.ask("hosting.schedule", every_s=86_400, timezone="UTC")
    assert (job["trigger"]["kind"], job["trigger"]["every_s"]) == ("interval", 86_400)
    assert "changed" in Path("plant.flow.json").read_text("utf-8")

    # 5. a canvas that is opened later, or by another kernel, shows the deployment, too
    client.start("plant")
    later = Browser(Flow("plant", flow.entries()))
    later.ask("hosting.placement")
    later.state("Running · revision 2")
    client.remove("plant")
    assert later.wait(lambda f: f["kind"] == "state" and f["where"] == "kernel")["running"] is False

    # 6. a deployment that was given another name is found again, and only by its own flow
    flow.save("plant.flow.json")
    assert not browser.ask("hosting.naming")["isDeployed"]
    browser.command("deploy", name="north")
    browser.state("Running · revision 1")
    naming = Browser(Flow.load("plant.flow.json")).ask("hosting.naming")
    assert naming == {"name": "north", "isDeployed": True, "taken": ["north"]}
    assert not Browser(Flow("other")).ask("hosting.naming")["isDeployed"]


def test_a_canvas_asks_before_it_discards_questions_and_a_program_is_warned(
    client: Client, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    def paying(name: str) -> Flow:
        flow = Flow("pay")
        flow.inject(name="start").ask_a_person("Pay?", name=name)
        return flow

    def ask_once() -> None:
        deployment.wait().send("start", 1)
        wait_until(deployment.questions)

    # 1. Python goes ahead, and says so
    deployment = paying("clerk").deploy()
    ask_once()
    paying("accountant").deploy()
    assert '1 open question of "clerk" to the dead-letter queue' in caplog.text

    # 2. the canvas asks first
    ask_once()
    browser = Browser(flow := paying("owner"))
    browser.command("deploy")
    assert "1 open question" in browser.wait(lambda frame: frame["kind"] == "consent")["message"]
    assert deployment.status()["revision"] == 2
    browser.command("deploy", confirmed=True)
    browser.state("Running · revision 3")
    wait_until(lambda: len(client.set_aside("pay")) == 2)

    # 3. a revision that was rolled back needs an argument
    deployment.rollback(2)
    with pytest.raises(ServerError, match=r"confirm=\['rejected'\]"):
        paying("owner").deploy()
    deployment.rollback(3, confirm="rejected")

    # 4. without its server, nothing is known
    browser.state("Running · revision 5")
    monkeypatch.setattr(Client, "has_ended", False)  # or a private one would start
    client._server.close()
    assert browser.state("Unknown")["waits"]
    flow._backend.hosting.close()  # or it would keep looking for a server
