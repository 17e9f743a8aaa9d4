"""A small flow for each package: ``python -m community.flows PACKAGE…`` prints how long they took.

They are the most downloaded ones that can be kept on loopback. Left out are those that reach their
vendor's hosts (weather services; modbus and string fetch dependencies from outside the registry)
and those that listen on every interface (aedes).
"""

from __future__ import annotations

import json
import os
import select
import sys
import tempfile
import time
import traceback
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

from community.mocks import home_assistant, mail_server, web_server

if TYPE_CHECKING:
    from community.trial import Trial

FLOWS: dict[str, Callable[[Trial], None]] = {}
"""Package to its flow, which asserts what it should do."""


def flow_of(package: str) -> Callable[[Callable[[Trial], None]], None]:
    return lambda flow: FLOWS.update({package: flow})


def add_old_dashboard(trial: Trial) -> None:
    trial.add("page", "ui_tab", name="Home")
    trial.add("group", "ui_group", name="Hall", tab="page")


@flow_of("node-red-dashboard")
def old_dashboard(trial: Trial) -> None:
    add_old_dashboard(trial)
    trial.add("button", "ui_button", group="group", payload="pressed", payloadType="str")
    trial.start()
    trial.emit(trial.dashboard("/ui", "ui-controls"), "update-value", {"id": "button"})
    trial.gives("pressed")


@flow_of("@flowfuse/node-red-dashboard")
def dashboard(trial: Trial) -> None:
    trial.add("base", "ui-base", path="/dashboard")
    trial.add("theme", "ui-theme")
    trial.add("hall", "ui-page", ui="base", path="/home", theme="theme")
    trial.add("group", "ui-group", page="hall")
    trial.add("button", "ui-button", group="group", payload="pressed", payloadType="str")
    trial.start()
    trial.emit(trial.dashboard("/dashboard", "ui-config"), "widget-action", "button", {})
    trial.gives("pressed")


def shows(trial: Trial, type: str, payload: Any, text: str) -> None:
    add_old_dashboard(trial)
    trial.add("widget", type, group="group")
    trial.start()
    socket = trial.dashboard("/ui", "ui-controls")
    trial.run.send("widget", {"payload": payload})
    trial.hears(socket, text)


@flow_of("node-red-node-ui-table")
def table(trial: Trial) -> None:
    shows(trial, "ui_table", [{"room": "cellar"}], "cellar")


@flow_of("node-red-contrib-ui-led")
def led(trial: Trial) -> None:
    shows(trial, "ui_led", True, '"payload":true')


@flow_of("node-red-contrib-web-worldmap")
def worldmap(trial: Trial) -> None:
    trial.add("map", "worldmap", path="/worldmap")
    trial.add("visitors", "worldmap in", path="/worldmap", events="connect")
    trial.start()
    socket = trial.socket("/worldmap/socket/websocket")
    socket.send(json.dumps({"action": "connected"}))
    trial.gives(lambda msg: msg["payload"]["action"] == "connected")
    trial.run.send("map", {"payload": {"name": "Greenwich", "lat": 51.5, "lon": 0}})
    trial.hears(socket, "Greenwich")


@flow_of("node-red-contrib-home-assistant-websocket")
def light(trial: Trial) -> None:
    calls: list[dict[str, Any]] = []
    port = trial.enter_context(home_assistant(calls))
    secrets = {"host": f"http://127.0.0.1:{port}", "access_token": "token"}
    trial.add("home", "server", secrets, version=6, addon=False, connectionDelay=False)
    trial.add(
        "on", "api-call-service", server="home", version=7, action="light.turn_on",
        entityId=["light.hall"], dataType="json", data="{}",
    )  # fmt: skip
    trial.start()
    trial.until(lambda: calls, again=lambda: trial.run.send("on", {}))
    assert calls[0]["service"] == "turn_on"


@flow_of("node-red-contrib-telegrambot")
def telegram(trial: Trial) -> None:
    chat, person = {"id": 7, "type": "private"}, {"id": 7, "is_bot": False, "first_name": "Ada"}
    message = {"message_id": 1, "date": 1, "text": "hello", "chat": chat, "from": person}
    updates, sent = [[{"update_id": 1, "message": message}]], []

    def answer(path: str, body: bytes) -> Any:
        if "getUpdates" in path:
            time.sleep(0 if updates else 0.3)  # a long poll
            return {"ok": True, "result": updates.pop() if updates else []}
        sent.append(body)
        return {"ok": True, "result": message}

    port = trial.enter_context(web_server(answer))
    address = f"http://127.0.0.1:{port}"
    trial.add("bot", "telegram bot", {"token": "1:a"}, botname="b", baseapiurl=address)
    trial.add("receiver", "telegram receiver", bot="bot")
    trial.add("sender", "telegram sender", bot="bot")
    reply = {"payload": {"chatId": 7, "type": "message", "content": "welcome"}}
    trial.answers("sender", reply, lambda msg: msg["payload"].get("content") == "hello")
    trial.until(lambda: any(b"welcome" in body for body in sent))


@flow_of("node-red-contrib-influxdb")
def influxdb(trial: Trial) -> None:
    written = []
    series = {"name": "t", "columns": ["time", "v"], "values": [["2026-01-01T00:00:00Z", 3]]}

    def answer(path: str, body: bytes) -> Any:
        return {"results": [{"series": [series]}]} if "query" in path else written.append(body)

    port = trial.enter_context(web_server(answer))
    trial.add("db", "influxdb", hostname="127.0.0.1", port=str(port), database="plant")
    trial.add("write", "influxdb out", influxdb="db", measurement="t")
    trial.add("read", "influxdb in", influxdb="db", query="select * from t")
    trial.answers("read", {}, lambda msg: msg["payload"][0]["v"] == 3)
    trial.run.send("write", {"payload": {"v": 4}})
    trial.until(lambda: any(b"t v=4" in body for body in written))


@flow_of("node-red-node-email")
def email(trial: Trial) -> None:
    mails: list[str] = []
    port = trial.enter_context(mail_server(mails))
    trial.add(
        "mail", "e-mail", server="127.0.0.1", port=str(port), secure=False, tls=False,
        authtype="NONE", name="to@example.org",
    )  # fmt: skip
    trial.start()
    trial.run.send("mail", {"payload": "text", "topic": "Pump 7", "from": "me@example.org"})
    assert "Subject: Pump 7" in trial.until(lambda: mails)[0]


@flow_of("node-red-contrib-oauth2")
def oauth2(trial: Trial) -> None:
    token = {"access_token": "granted", "token_type": "Bearer", "expires_in": 60}
    port = trial.enter_context(web_server(lambda path, body: token))
    trial.add(
        "login", "oauth2", grant_type="client_credentials", client_id="a", client_secret="b",
        access_token_url=f"http://127.0.0.1:{port}/token",
    )  # fmt: skip
    trial.answers("login", {}, lambda msg: msg["oauth2Response"]["access_token"] == "granted")


@flow_of("node-red-node-feedparser")
def feed(trial: Trial) -> None:
    item = "<item><title>News</title><description>Pump 7</description><guid>7</guid></item>"
    rss = f"<rss version='2.0'><channel><title>Plant</title>{item}</channel></rss>"
    port = trial.enter_context(web_server(lambda path, body: rss))
    trial.add("feed", "feedparse", url=f"http://127.0.0.1:{port}/rss")
    trial.start()
    trial.gives("Pump 7")


@flow_of("node-red-node-serialport")
def serial(trial: Trial) -> None:
    import tty  # not on Windows

    ours, theirs = os.openpty()
    for end in (ours, theirs):
        tty.setraw(end)
        trial.callback(os.close, end)
    trial.add("port", "serial-port", serialport=os.ttyname(theirs), serialbaud="9600")
    trial.add("read", "serial in", serial="port")
    trial.add("write", "serial out", serial="port")
    trial.start()
    trial.gives("level 7\n", again=lambda: os.write(ours, b"level 7\n"))
    trial.run.send("write", "stop")
    trial.until(lambda: select.select([ours], [], [], 0)[0] and b"stop" in os.read(ours, 999))


@flow_of("node-red-node-tail")
def tail(trial: Trial) -> None:
    file = Path(trial.enter_context(tempfile.TemporaryDirectory())) / "log"
    log = trial.enter_context(file.open("a", buffering=1))
    trial.add("tail", "tail", filename=str(file))
    trial.start()
    trial.gives("a line", again=lambda: log.write("a line\n"))


@flow_of("node-red-contrib-cron-plus")
def cron(trial: Trial) -> None:
    schedule = {"name": "s", "topic": "s", "payloadType": "str", "payload": "due"}
    schedule |= {"expressionType": "cron", "expression": "* * * * * *"}
    trial.add("cron", "cronplus", options=[schedule])
    trial.start()
    trial.gives("due")


@flow_of("node-red-contrib-moment")
def moment(trial: Trial) -> None:
    zones = {"inTz": "UTC", "outTz": "Asia/Tokyo"}
    trial.add("time", "moment", format="dddd HH:mm", locale="en", **zones)
    trial.answers("time", "2026-01-01T00:00:00Z", "Thursday 09:00")


@flow_of("node-red-contrib-credentials")
def credentials(trial: Trial) -> None:
    secrets = {"creds": json.dumps([{"value": "hidden"}])}
    trial.add("vault", "credentials", secrets, props=[{"type": "msg", "value": "payload"}])
    trial.answers("vault", {}, "hidden")


@flow_of("node-red-contrib-crypto-js")
def digest(trial: Trial) -> None:
    trial.add("hash", "digest", algorithm="MD5")
    trial.answers("hash", "abc", "900150983cd24fb0d6963f7d28e17f72")


@flow_of("node-red-contrib-uuid")
def identifier(trial: Trial) -> None:
    trial.add("new", "uuid", uuidVersion="v4")
    trial.answers("new", {}, lambda msg: uuid.UUID(msg["payload"]).version == 4)


@flow_of("node-red-contrib-stoptimer")
def stoptimer(trial: Trial) -> None:
    trial.add("timer", "stoptimer", duration="100", units="Millisecond")
    trial.answers("timer", "later", "later")


@flow_of("node-red-node-smooth")
def smooth(trial: Trial) -> None:
    trial.add("mean", "smooth")
    trial.answers("mean", 2, 2)
    trial.run.send("mean", 4)
    trial.gives(3)


@flow_of("node-red-node-base64")
def base64(trial: Trial) -> None:
    trial.add("text", "base64")
    trial.answers("text", b"\0\xff", "AP8=")


@flow_of("node-red-node-random")
def random(trial: Trial) -> None:
    trial.add("dice", "random", low=5, high=5)
    trial.answers("dice", {}, 5)


def main(packages: list[str]) -> int:
    from community.trial import Trial
    from vgd_kernel.features.community.installed import own_palette

    versions = {each["name"]: each["version"] for each in own_palette().installer.installed()}
    failures = 0
    for package in packages:
        try:
            with Trial() as trial:
                FLOWS[package](trial)
                seconds = time.monotonic() - trial.started_s
            print(json.dumps([f"{package} {versions[package]}", seconds]), flush=True)
        except Exception:  # noqa: BLE001 - the others are tried all the same
            print(f"{package} failed:\n{traceback.format_exc()}", file=sys.stderr)
            failures += 1
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
