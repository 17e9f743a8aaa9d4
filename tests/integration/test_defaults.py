"""One server as people get it: a worker that is silent for two seconds is lost, and healing is on.

It takes the features that no other integration test runs with these defaults.
"""

import os

import pytest
from patience import PATIENCE_S
from servers import TOKEN, always_up
from serving.graphs import network
from waiting import wait_until
from wheels import wheel

from vgd_kernel import Flow, ModelRegistry
from vgd_kernel.cli.main import main
from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.integration, pytest.mark.defaults]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder = tmp_path_factory.mktemp("plant")
    (folder / "vgd.toml").write_text(f'[store]\nstate_dir = "{folder}/state"\n')
    (folder / "prices.csv").write_text("item,price\ntea,2\njam,3\n")
    (folder / "house.md").write_text("# Canteen\nLunch is at noon.")
    (folder / "sum.onnx").write_bytes(network([[1], [10]]))
    index = wheel(folder / "wheels", "gauge", "1").parent
    with always_up(
        folder, {**os.environ, "VGD_WORKERS": "1", "VGD_PACKAGE_INDEX": str(index)}
    ) as served:
        yield served


@pytest.fixture(scope="module")
def client(server):
    with Client(server.api, TOKEN) as connected:
        yield connected


def deploy(client, name, *steps, packages=()):
    """Deploy nodes in a row, each a type with its fields, between ``in`` and ``out``."""
    flow = Flow(name)
    if packages:
        flow.add("python environment", packages=packages)
    last = flow.add("junction", id="in")
    for type, fields in (*steps, ("debug", {"id": "out"})):
        last = last >> flow.add(type, **fields)
    placement = {"bring_packages": True} if packages else None
    client.deploy(name, flow.entries(), placement, source=f"{name}.flow.json")
    assert client.settle(name, timeout_s=PATIENCE_S)["state"] == "running"


def answer(client, name, payload=None):
    client.send(name, "in", {"payload": payload})
    messages = client.messages(name, "out", wait_s=PATIENCE_S)["messages"]
    assert messages, client.logs(name)
    return messages[0]["value"]


@pytest.mark.defaults("tables")
def test_a_table_is_read(client):
    total = {"code": "return {'payload': int(msg['payload']['price'].sum())}"}
    deploy(client, "prices", ("read table", {"path": "prices.csv"}), ("python", total))
    assert answer(client, "prices") == 5


@pytest.mark.defaults("sql")
def test_a_database_is_queried(client):
    deploy(client, "query", ("sql", {"query": "SELECT 6 * 7 AS answer"}))
    assert answer(client, "query") == [{"answer": 42}]


@pytest.mark.defaults("documents")
def test_a_document_is_indexed(client):
    deploy(client, "index", ("load", {"path": "house.md"}), ("chunk", {}), ("vector store", {}))
    assert answer(client, "index")["embedded"] == 1


@pytest.mark.defaults("serving")
def test_a_registered_model_predicts(server, client, monkeypatch):
    monkeypatch.chdir(server.folder)
    ModelRegistry().add("sum.onnx", "sum", features=["a", "b"])
    deploy(client, "predict", ("predict", {"model": "sum"}))
    assert answer(client, "predict", {"a": 1, "b": 2}) == [21]


@pytest.mark.defaults("environments")
def test_a_declared_package_is_installed(client):
    version = {"code": "import gauge\nreturn {'payload': gauge.VERSION}"}
    deploy(client, "gauge", ("python", version), packages=["gauge==1"])
    assert answer(client, "gauge") == "1"


@pytest.mark.defaults("edge")
def test_a_row_is_written_to_a_shared_table(client):
    stock = {"table": "stock", "columns": "count: integer", "key": "part"}
    steps = [("table", {**stock, "action": action}) for action in ("write", "read")]
    deploy(client, "stock", *steps)
    assert answer(client, "stock", {"part": "bolt", "count": 2}) == [{"part": "bolt", "count": 2}]


@pytest.mark.defaults("healing", "monitoring")
def test_a_failed_message_is_measured_and_set_aside(client):
    deploy(client, "parse", ("json", {}))
    client.send("parse", "in", {"payload": "{"})
    (row,) = wait_until(lambda: client.set_aside("parse"))
    assert row["msg"]["payload"] == "{"
    wait_until(lambda: client.series("vgd_flow_inputs_per_second", flow="parse", span_s=120))


@pytest.mark.defaults("audit", "backup")
def test_a_running_server_is_backed_up_with_its_audit_log(server, client, monkeypatch, capsys):
    deploy(client, "kept")
    monkeypatch.chdir(server.folder)
    monkeypatch.setenv("VGD_ADMIN_TOKEN", TOKEN)
    assert main(["audit"]) == 0
    assert "kept" in capsys.readouterr().out
    assert main(["backup"]) == 0
    assert len(list(server.folder.glob("backups/*.tar.gz"))) == 1
    assert answer(client, "kept", "still here") == "still here"
