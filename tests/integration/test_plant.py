"""The guide's plant under faults, checked by an independent ledger.

Three enrolled devices read numbered readings from a mosquitto at QoS 1 and score them. The server's
worker stores them, and turns each anomaly into a ticket through an agent and a technician, who
uses only the HTTP path. The guide's nightly notebook rolls out the models. The ledger knows only
what the broker acknowledged, and the rows in the database.
"""

import contextlib
import json
import os
import re
import runpy
import shutil
import signal
import socket
import sqlite3
import subprocess
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest
from guide_runs import NOTEBOOKS
from model_server import Call, ModelServer, text_of
from patience import PATIENCE_S
from ports import free_port
from processes import VGD, Processes, listens
from servers import TOKEN, always_up
from sklearn.tree import DecisionTreeClassifier
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel.services.client import Client
from vgd_kernel.services.network.mqtt_packets import frame, pack_text

pytestmark = [
    pytest.mark.integration,
    pytest.mark.long("integration/test_notebooks.py"),
    pytest.mark.defaults,
    pytest.mark.needs("mosquitto"),
    pytest.mark.timeout(900),
]

PUMPS = ("pump-1", "pump-2", "pump-3")
ANOMALY_EVERY = 7
"""It has no factor in common with the number of pumps, so each of them has anomalies."""

labeled_readings = runpy.run_path(str(NOTEBOOKS / "4_ai/simulator.py"))["labeled_readings"]


def read_manual() -> str:
    """Return the pump's maintenance manual."""
    return Path("pump_manual.txt").read_text(encoding="utf-8")


def with_version(msg):
    return {**msg, "payload": {**msg["payload"], "version": msg["prediction"]["version"]}}


def describe(msg):
    return {**msg, "reading": msg["payload"], "payload": f"Reading {msg['payload']['n']}"}


def write_ticket(msg):
    ticket = {**msg["reading"], "advice": msg["payload"], "decision": msg["answer"]}
    return {**msg, "payload": ticket}


def plant_flow(broker_port, model_url):
    flow = vgd.Flow("plant")
    broker = flow.mqtt_broker(
        "127.0.0.1", port=broker_port, client_id="${VGD_DEVICE_NAME}", clean_session=False
    )
    sensor = flow.mqtt_in("plant/${VGD_DEVICE_NAME}", qos=1, broker=broker)
    score = sensor.predict("pump-faults", column="faulty")
    scored = score.fitness("payload.faulty", measure="value", better="lower", name="alarm rate")
    on_pumps = flow.group(sensor, score, scored)
    flow[on_pumps].set(vgd={"placement": {"labels": {"role": "pump"}, "each": True}})

    reading = scored.python(with_version)
    reading.sql(file="plant.db", table="readings", exactly_once=True)
    graph = reading.switch(vgd.msg.payload.faulty == True).python(describe).langgraph()  # noqa: E712
    advice = graph.agent(model=flow.chat_model("m", url=model_url), tools=[read_manual])
    technician = advice.ask_a_person("Repair {{reading.n}}?", options=[], url="/repairs")
    flow.group(graph, advice, technician)
    technician.python(write_ticket).sql(file="plant.db", table="tickets", exactly_once=True)
    return flow


class Plant:
    """The machines and people of the plant, and the faults that happen to them."""

    def __init__(self, folder, stack):
        self.folder, self.stack = folder, stack
        self.processes = Processes(folder)
        stack.callback(self.processes.end)
        self.sent, self.devices, self.commands = {}, {}, {}
        self.is_closed, self.is_quiet = threading.Event(), threading.Event()
        self.model_may_answer, self.waiting_for_model = threading.Event(), set()
        self.model_may_answer.set()
        self.broker_port = free_port()

    # -- machines ------------------------------------------------------------------------------

    def start(self):
        config = self.folder / "mosquitto.conf"
        config.write_text(f"listener {self.broker_port} 127.0.0.1\nallow_anonymous true\n")
        self.processes.start("mosquitto", "-c", str(config))
        wait_until(lambda: listens(self.broker_port), "the broker")
        self.model = self.stack.enter_context(ModelServer())
        self.model.otherwise = self.advise
        self.stack.callback(self.model_may_answer.set)
        self.vgd("ca", "init")
        self.start_server()
        self.client.workers()  # the cluster starts on first use
        for name in PUMPS:
            self.enroll(name)
        wait_until(lambda: set(PUMPS) <= {each["name"] for each in self.client.workers()})

    def vgd(self, *arguments):
        return json.loads(subprocess.check_output([*VGD, *arguments, "--json"], cwd=self.folder))

    def start_server(self):
        self.server = self.stack.enter_context(always_up(self.folder))
        self.client = self.stack.enter_context(Client(self.server.api, TOKEN))

    def enroll(self, name):
        home = self.folder.parent / name
        home.mkdir()
        self.commands[name] = (
            "env", "-C", str(home), "-u", "VGD_SCHEDULER_PORT",
            f"VGD_STATE_DIR={home}", f"VGD_HTTP_PORT={free_port()}",
            *VGD, "worker", "--join", self.vgd("ca", "token", name)["token"],
            "--host", "127.0.0.1", "--label", "role=pump", "--reserved",
        )  # fmt: skip
        self.start_device(name)

    def start_device(self, name):
        self.devices[name] = self.processes.start(*self.commands[name])

    def kill_device(self, name):
        self.devices[name].kill()
        self.devices[name].wait()

    def wait_for_state(self, name, state):
        def states():
            return {each["name"]: each["state"] for each in self.client.group_devices("plant")}

        wait_until(lambda: states().get(name) == state, f"{name} to be {state}")

    # -- the sensors, the language model and the technician ------------------------------------

    def publish(self):
        """Publish at QoS 1. A reading enters the ledger when the broker has acknowledged it."""
        with socket.create_connection(("127.0.0.1", self.broker_port)) as broker:
            broker.sendall(frame(0x10, pack_text("MQTT"), b"\4\2\0\0", pack_text("sensors")))
            broker.recv(4, socket.MSG_WAITALL)
            while not self.is_quiet.wait(0.08):
                n = len(self.sent) + 1
                vibration = (8 if n % ANOMALY_EVERY == 0 else 3) + n % 100 / 1000
                reading = {"n": n, "pump": PUMPS[n % 3], "temperature": 60, "vibration": vibration}
                topic = pack_text(f"plant/{reading['pump']}")
                broker.sendall(frame(0x32, topic, b"\0\1", json.dumps(reading).encode()))
                assert broker.recv(4, socket.MSG_WAITALL) == b"\x40\2\0\1"
                self.sent[n] = reading

    def advise(self, request):
        question, last = text_of(request["messages"][0]), request["messages"][-1]
        if last["role"] != "tool":
            return Call("read_manual")
        self.waiting_for_model.add(question)
        self.model_may_answer.wait()
        self.waiting_for_model.discard(question)
        return f"{question}: {text_of(last).splitlines()[0]}"

    def answer_questions(self):
        """Answer with the number in each question, so that a ticket shows whose answer it got."""
        url = f"http://127.0.0.1:{os.environ['VGD_HTTP_PORT']}/repairs"
        with httpx.Client(trust_env=False) as http:
            while not self.is_closed.wait(0.3):
                with contextlib.suppress(httpx.HTTPError):  # the server is restarting
                    for question in http.get(url).raise_for_status().json():
                        answer = f"Order {re.search('[0-9]+', question['text'])[0]}"
                        http.post(f"{url}/{question['id']}", json={"answer": answer})

    def run_night(self, history):
        history.to_csv(self.folder / "pump_history.csv", index=False)
        run = self.client.run_job(self.job)
        run = self.client.wait_run(self.job, run["id"], timeout_s=3 * PATIENCE_S)
        assert run["state"] == "succeeded", run["error"]
        return run

    # -- the ledger ----------------------------------------------------------------------------

    def rows(self, table):
        with contextlib.closing(sqlite3.connect(self.folder / "plant.db")) as database:
            database.row_factory = sqlite3.Row
            if not database.execute(
                "SELECT 1 FROM sqlite_master WHERE name = ?", [table]
            ).fetchall():
                return []
            return [dict(row) for row in database.execute(f"SELECT * FROM {table}")]

    def missing(self, last):
        """Return the readings up to a number without a row, and the anomalies without a ticket."""
        readings = [row for row in self.rows("readings") if row["n"] <= last]
        unstored = set(range(1, last + 1)) - {row["n"] for row in readings}
        anomalies = {row["n"] for row in readings if row["faulty"]}
        return sorted(unstored), sorted(anomalies - {row["n"] for row in self.rows("tickets")})

    def catch_up(self, readings=30):
        """Wait until further readings, and all before them, are accounted for."""
        last = len(self.sent) + readings
        with contextlib.suppress(AssertionError):
            wait_until(lambda: self.missing(last) == ([], []), every_s=0.3)
        assert self.missing(last) == ([], []), self.client.logs("plant")


@pytest.fixture
def plant(tmp_path, monkeypatch):
    folder, join_port = tmp_path / "center", free_port()
    folder.mkdir()
    for name in ("retrain.ipynb", "pump_manual.txt"):
        shutil.copy(NOTEBOOKS / "4_ai" / name, folder)
    variables = {
        "STATE_DIR": tmp_path / "state", "WORKERS": 1, "MDNS": "false",
        "HTTP_PORT": free_port(), "SCHEDULER_PORT": free_port(),
        "JOIN_PORT": join_port, "JOIN_ADDRESS": f"127.0.0.1:{join_port}",
    }  # fmt: skip
    for name, value in variables.items():
        monkeypatch.setenv(f"VGD_{name}", str(value))
    history = labeled_readings(500)
    model = DecisionTreeClassifier().fit(history[["temperature", "vibration"]], history["faulty"])
    vgd.ModelRegistry().add(model, "pump-faults")

    with contextlib.ExitStack() as stack:
        plant = Plant(folder, stack)
        plant.start()
        flow = plant_flow(plant.broker_port, plant.model.url)
        flow.save(folder / "plant.flow.json")
        subprocess.run([*VGD, "deploy", "plant.flow.json", "--wait", "120"], cwd=folder, check=True)
        nightly = str(folder / "retrain.ipynb")
        plant.job = plant.client.create_job(nightly, parameters={"observe_s": 15})["id"]
        for name in PUMPS:
            plant.wait_for_state(name, "running")  # the broker queues only for subscribers
        with ThreadPoolExecutor() as threads:
            plant.sensors = threads.submit(plant.publish)
            technician = threads.submit(plant.answer_questions)
            yield plant
            plant.is_quiet.set()
            plant.is_closed.set()
        technician.result()


def test_every_alarm_is_accounted_for_through_crashes_restarts_and_a_bad_model(plant):
    plant.catch_up()

    # 1. Each device is killed, and one is paused until the server has given it up.
    for name in PUMPS:
        plant.kill_device(name)
        plant.wait_for_state(name, "offline")
        plant.start_device(name)
        plant.catch_up()
    plant.devices["pump-2"].send_signal(signal.SIGSTOP)
    plant.wait_for_state("pump-2", "offline")
    plant.devices["pump-2"].send_signal(signal.SIGCONT)
    plant.catch_up()

    # 2. The server is stopped, and later killed, while several threads wait for the model.
    for number in (signal.SIGTERM, signal.SIGKILL):
        plant.model_may_answer.clear()
        wait_until(lambda: len(plant.waiting_for_model) >= 4, "threads in the slow step")
        plant.server.end(number)
        plant.model_may_answer.set()
        plant.start_server()
        plant.catch_up()

    # 3. A good model reaches all devices. A bad one is rejected while a device is down.
    good = plant.run_night(labeled_readings(1000))
    assert (good["results"]["version"], good["warning"]) == (2, "")
    plant.kill_device("pump-3")
    plant.wait_for_state("pump-3", "offline")
    in_inches = labeled_readings(1500).eval("vibration = vibration / 25.4")
    bad = plant.run_night(in_inches)
    assert bad["results"] == {"version": 3, "verdict": "rolled back"}
    assert "alarm rate" in bad["warning"]
    plant.start_device("pump-3")
    plant.catch_up()
    plant.catch_up()
    plant.is_quiet.set()
    plant.sensors.result()
    plant.catch_up(readings=0)

    # 4. The ledger agrees with the database.
    readings, tickets = plant.rows("readings"), plant.rows("tickets")
    assert Counter(row["n"] for row in readings) == Counter(plant.sent.keys())
    assert all(plant.sent[row["n"]].items() <= row.items() for row in readings)
    anomalies = {row["n"]: row for row in readings if row["faulty"]}
    assert Counter(ticket["n"] for ticket in tickets) == Counter(anomalies.keys())
    for ticket in tickets:
        n = ticket["n"]
        assert anomalies[n].items() <= ticket.items()
        assert ticket["advice"].startswith(f"Reading {n}: Vibration above 7 mm/s")
        assert ticket["decision"] == f"Order {n}"
    assert plant.client.set_aside("plant") == []

    # 5. Only the first wave has had the bad model, and all devices end on the good one.
    by_good_models = [row for row in readings if row["version"] != 3]
    assert all(row["faulty"] == (row["n"] % ANOMALY_EVERY == 0) for row in by_good_models)
    assert {row["pump"] for row in readings if row["version"] == 3} == {"pump-1"}
    latest = {row["pump"]: row["version"] for row in sorted(readings, key=lambda row: row["n"])}
    assert latest == dict.fromkeys(PUMPS, 2)
