"""A reference is not a secret: it stays in the flow file, and anyone can supply its value."""

import io
import json
import os
import sys

import pytest
from orders_api import orders_api

from vgd_kernel import Flow
from vgd_kernel.app import secret_store
from vgd_kernel.cli.main import main
from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.settings import drop_secret_variables, process_environment
from vgd_kernel.toolkit.security.secret_stripping import without_secrets

WITH_SECRET = "postgresql://etl:${secret:sales-db}@db.example:5432/sales"
WITH_VARIABLES = "postgresql://etl:${DB_PASSWORD}@${DB_HOST}/sales?sslmode=require"


@pytest.fixture(autouse=True)
def empty_home(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path / "runtime"))


def saved(url, tmp_path):
    flow = Flow("load")
    flow.sql(query="SELECT 1", engine="server", url=url)
    flow.save("load.flow.json")
    return json.loads((tmp_path / "load.flow.json").read_text())


def url_in_run(entries, environment):
    document = FlowDocument(secret_store(installed()).inject(entries))
    (node,) = compile_flow(document, installed(), environment).nodes.values()
    return node.config.database().url


@pytest.mark.parametrize("url", [WITH_SECRET, WITH_VARIABLES])
def test_a_url_with_a_reference_stays_in_files(url, tmp_path):
    node = saved(url, tmp_path)[-1]
    assert node["credentials"] == {"url": url}
    assert "vgd" not in node
    assert without_secrets(node, installed())["credentials"] == {"url": url}
    assert secret_store(installed()).names() == {}


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://etl:tiger-42@db/sales",
        "postgresql://etl:tiger-42${SUFFIX}@db/sales",
        "postgresql://etl:${PREFIX}tiger-42@db/sales",
        "postgresql://etl:${PREFIX}@tiger-42@db/sales",
        "postgresql://${USER}:tiger-42@db/sales",
        "postgresql://etl:${secret:sales-db}@db/sales?sslpassword=tiger-42",
    ],
)
def test_a_url_with_any_part_of_a_password_is_moved(url, tmp_path):
    entries = saved(url, tmp_path)
    assert "tiger" not in json.dumps(entries)
    assert entries[-1]["vgd"]["secrets"] == ["url"]


def test_variables_fill_the_parts_of_a_url(tmp_path):
    variables = {"DB_PASSWORD": "p@ss/word", "DB_HOST": "db.example:5433"}
    url = url_in_run(saved(WITH_VARIABLES, tmp_path), variables)
    assert url == "postgresql://etl:p%40ss%2Fword@db.example:5433/sales?sslmode=require"


def test_a_run_names_a_variable_that_is_not_set(tmp_path, capsys, monkeypatch):
    monkeypatch.delenv("DB_PASSWORD", raising=False)
    saved(WITH_VARIABLES, tmp_path)
    assert main(["run", "load.flow.json", "--until-idle"]) == 1
    assert "the variable DB_PASSWORD, which is not set" in capsys.readouterr().err


def test_a_secret_is_stored_and_removed_without_a_server(tmp_path, monkeypatch, capsys):
    entries = saved(WITH_SECRET, tmp_path)
    monkeypatch.setattr(sys, "stdin", io.StringIO("p@ss word\n"))
    assert main(["secret", "set", "sales-db"]) == 0
    assert url_in_run(entries, {}) == "postgresql://etl:p%40ss%20word@db.example:5432/sales"

    capsys.readouterr()
    assert main(["secret", "list", "--json"]) == 0
    assert json.loads(capsys.readouterr().out) == {"node": "sales-db", "names": ["value"]}
    assert main(["secret", "rm", "sales-db"]) == 0
    assert secret_store(installed()).missing(entries)


def test_the_environment_supplies_a_secret_to_a_local_run(tmp_path, monkeypatch):
    entries = saved(WITH_SECRET, tmp_path)
    monkeypatch.setenv("VGD_SECRET_VALUE_SALES_DB", "from ci")
    store = secret_store(installed())
    assert store.missing(entries) == []
    assert url_in_run(entries, {}) == "postgresql://etl:from%20ci@db.example:5432/sales"
    assert store.used_by(entries) == {}  # which a deployment would send
    assert "VGD_SECRET_VALUE_SALES_DB" not in process_environment()


def test_servers_and_their_jobs_refuse_supplied_secrets(tmp_path, monkeypatch, caplog):
    entries = saved(WITH_SECRET, tmp_path)
    monkeypatch.setenv("VGD_SECRET_VALUE_SALES_DB", "from ci")
    with monkeypatch.context() as in_job:
        in_job.setenv("VGD_SERVER_FOLDER", str(tmp_path))
        assert secret_store(installed()).missing(entries)

    drop_secret_variables()
    assert "VGD_SECRET_VALUE_SALES_DB" not in os.environ
    assert "Ignoring VGD_SECRET_VALUE_SALES_DB" in caplog.text
    assert secret_store(installed()).missing(entries)


@pytest.mark.exhaustive
def test_a_run_does_not_need_the_secret_of_a_disabled_node(capsys):
    flow = Flow()
    flow.inject(1, once=True).debug(id="out")
    flow.add("sql", d=True, engine="server", query="SELECT 1", credentials={"url": WITH_SECRET})
    flow.save("load.flow.json")
    assert main(["run", "load.flow.json", "--until-idle", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["msg"]["payload"] == 1


@pytest.mark.exhaustive
def test_a_flow_parameter_fills_a_url_that_is_a_credential():
    flow = Flow()
    flow["tab"].configure(parameters={"CHANNEL": "sales"})
    with orders_api() as api:
        url = api.url.replace("http", "json") + "/${CHANNEL}"
        flow.inject("Done") >> flow.add("notify", credentials={"url": url})
        flow.run(wait=True).stop()
    assert [request["path"] for request in api.requests] == ["/sales"]
