"""Each starter flow runs as it is unpacked, and does what its card says."""

from __future__ import annotations

import json
import urllib.error
import urllib.request

import pytest
from model_server import Call, ModelServer
from patience import PATIENCE_S
from waiting import wait_until
from websockets.sync.client import connect

from vgd_kernel import Flow, equipment
from vgd_kernel.model import installed
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.starters import starters

pytestmark = pytest.mark.integration


@pytest.fixture
def unpack(tmp_path, monkeypatch):
    """Returns the flow of a starter, with its files in the current folder."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / ".state"))
    monkeypatch.setenv("VGD_HTTP_PORT", "0")
    # the services of this process may have been made with another port
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)

    def make(name):
        starter = starters()[name]
        for path, text in starter.files().items():
            (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / path).write_text(text, encoding="utf-8")
        return Flow(name, starter.entries(installed()))

    return make


def first(run, node):
    """Return the payload of the first message of a debug node."""
    messages = run.messages(node).follow(PATIENCE_S)
    try:
        return next(messages)["payload"]
    finally:
        messages.close()


def port_of(flow):
    answer = flow.inspection.questions.answer("run.http", {})
    return engine_loop().wait(answer, timeout_s=None)["port"]


def wait_for_page(folder, text):
    def is_there():
        pages = folder.glob("[!.]*.report.html")  # a hidden one is still being written
        return any(text in page.read_text("utf-8") for page in pages)

    wait_until(is_there, f"a report with {text!r}", every_s=0.5)


def wait_for_live_page(flow, text, meanwhile=lambda: None):
    """Wait until a new viewer sees a text, and return the kinds of the page's tiles."""
    url = f"ws://127.0.0.1:{port_of(flow)}{flow['page'].entry['url']}/socket"

    def kinds():
        with connect(url, proxy=None) as socket:
            socket.send("{}")
            _hello, frame = socket.recv(PATIENCE_S), socket.recv(PATIENCE_S)
        if text not in frame:
            return meanwhile()
        return [tile["kind"] for row in json.loads(frame)["view"]["rows"] for tile in row["tiles"]]

    return wait_until(kinds, f"a live page with {text!r}", every_s=0.5)


@pytest.mark.parametrize("name", starters())
def test_a_starter_has_no_findings_and_names_the_extra_of_its_nodes(unpack, name):
    assert unpack(name).check() == ()
    starter = starters()[name]
    extras = {installed().get(node["type"]).spec.extra for node in starter.nodes}
    assert extras - {""} == {starter.extra} - {""}


def test_the_table_report_writes_its_page(unpack, tmp_path):
    with unpack("table-report").run():
        wait_for_page(tmp_path, "median_tip_percent")


def test_the_sensor_raises_an_alarm(unpack):
    flow = unpack("sensor-alarm")
    flow["pace"].set(rate="100")
    with flow.run() as run:
        assert first(run, "alarm") == "Alarm: 117.8 is above the limit"
        assert wait_for_live_page(flow, "Alarm: ") == ["number", "figure", "text"]


def test_the_dashboard_follows_its_file(unpack, tmp_path):
    flow = unpack("dashboard")
    with flow.run():
        wait_for_live_page(flow, "Oceania")
        data = tmp_path / "starter-data/gapminder.csv"
        changed = data.read_bytes().replace(b"Oceania", b"Pacific")

        def save():  # again and again: the watch may begin after the first page
            with data.open("r+b") as file:
                file.write(changed)

        wait_for_live_page(flow, "Pacific<", save)


def test_the_api_answers_and_refuses(unpack):
    flow = unpack("http-api")
    with flow.run() as run:
        years = first(run, "answer")
        address = f"http://127.0.0.1:{port_of(flow)}/countries"
        with urllib.request.urlopen(f"{address}/norway", timeout=PATIENCE_S) as answer:
            assert json.load(answer) == years
        with pytest.raises(urllib.error.HTTPError, match="404") as refusal:
            urllib.request.urlopen(f"{address}/Atlantis", timeout=PATIENCE_S)
        refusal.value.close()
    assert years[-1] == {"year": 2007, "pop": 4627926, "lifeExp": 80.196}


@pytest.mark.integration
def test_the_second_notebook_gets_the_result_of_the_first(unpack):
    with unpack("notebook-workflow").run() as run:
        assert run.wait(PATIENCE_S)
        assert first(run, "results")["company"] == "AAPL"


def test_node_reds_nodes_find_the_flowers(unpack):
    with unpack("node-red").run() as run:
        assert first(run, "flowers") == "virginica: 6.6 cm"


@pytest.mark.integration
def test_the_manuals_answer_with_their_source(unpack):
    flow = unpack("ask-documents")
    with flow.run() as run:
        assert first(run, "indexed")["added"] == 3
        assert "http2" in flow.chat().ask("How do I enable HTTP/2?").answer


def test_the_agent_looks_a_country_up(unpack):
    flow = unpack("agent")
    with ModelServer() as server:
        server.script(Call("country_facts", country="Chile"))
        flow["model"].set(url=server.url)
        with flow.run() as run:
            assert first(run, "facts")[-1]["pop"] == 16284741
            assert "16284741" in flow.chat().ask("How many people live in Chile?").answer
