"""What pipelines keep between runs: steps, watermarks, writes, answers, pages and models."""

import asyncio
import json
import sqlite3
import sys
from contextlib import closing
from pathlib import Path
from unittest import mock

import aiohttp
import pandas as pd
import psycopg
import pytest
from orders_api import order, orders_api
from page_site import Browser, texts
from ports import free_port
from postgres_server import postgres_server
from stored_formats import since
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.app import secret_store
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.edge.files import LocalFiles
from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.watermarks import WatermarkTable
from vgd_kernel.features.serving import pipeline_model
from vgd_kernel.features.serving.loading import load
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.tables.api_client import reader
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import RunFailedError
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, WATERMARKS_VARIABLE

pytestmark = pytest.mark.exhaustive


@pytest.fixture(autouse=True)
def own_services(monkeypatch):
    """The cached services of this process have another port and state folder."""
    monkeypatch.setattr("vgd_kernel.app.runtime_services", runtime_services.__wrapped__)


@since(6)
def test_table_steps_have_their_formulas_keys_and_formats(stored):
    Path("sales.csv").write_text("shop,day,units\nBonn,2026-02-01,10\nKiel,2026-03-02,20\n")
    flow = Flow.load("sales.flow.json")
    with flow.run(wait=True) as run:
        columns = run.output("columns")[["code", "place", "total"]]
        codes = ("11", "21") if stored.format == 6 else (10, 20)  # its code replaced digits
        assert columns.to_numpy().tolist() == [[codes[0], 2, 20], [codes[1], 1, 6000]]
        assert run.output("best")["month"].tolist() == [3, 2]
    assert dict(pd.read_parquet("months.parquet").to_numpy()) == {1: 20, 2: 20, 3: 6000}
    assert "€6,000" in Path("months.report.html").read_text("utf-8")

    Path("shops.csv").write_text("shop,price\nBonn,2\n")
    with pytest.raises(RunFailedError, match="no match"):
        flow.run(wait=True)


@since(6)
def test_a_url_gets_its_secret_and_its_variable(stored, monkeypatch):
    monkeypatch.setenv("VGD_SECRET_VALUE_WAREHOUSE", "made-up-8")
    entries = secret_store(installed()).inject(list(Flow.load("warehouse.flow.json")))
    plan = compile_flow(FlowDocument(entries), installed(), {"DB_HOST": "db.example"})
    assert (
        plan.nodes["query"].config.database().url == "postgresql://etl:made-up-8@db.example/sales"
    )


def use_watermarks(stored, folder, monkeypatch):
    """Give runs in this process the watermarks of the only job on another server."""
    with closing(Store(stored.apart / folder / "state")) as store:
        (scheduled,) = store[JobTable].all()
        store[WatermarkTable].begin_attempt(scheduled.job, stored.work, {})
    monkeypatch.setenv(WATERMARKS_VARIABLE, str(stored.work / WATERMARKS))


@since(6)
def test_a_query_finds_a_late_row_within_its_look_back(stored, monkeypatch):
    use_watermarks(stored, "copies", monkeypatch)
    folder = stored.apart / "copies/work"
    with closing(sqlite3.connect(folder / "shop.db")) as database, database:
        database.execute("INSERT INTO orders VALUES (3, '2026-03-01 12:00:00')")
    with Flow.load(folder / "copy.flow.json").run(wait=True) as run:
        assert [row["id"] for row in run.output("query")] == [3]


@since(6)
@pytest.mark.needs("postgresql")
@pytest.mark.asyncio
async def test_the_writes_of_an_outage_reach_their_database(stored):
    def as_deployment(run):
        run.custody.is_available = True
        run.custody.enable()

    services = {**runtime_services(), EdgeFiles: LocalFiles(stored.apart / "outage")}
    options = RunOptions(name="plant", services=services, prepare=as_deployment)
    with postgres_server() as server:
        flow = Flow("plant")
        flow.sql(table="readings", url=server.url, id="store").debug(id="out")
        run = await start(FlowDocument(list(flow)), installed(), options)
        try:
            await until(lambda: run.counters()["out"].received == 2)
        finally:
            await run.stop()
        with psycopg.connect(server.url) as connection:
            assert connection.execute("SELECT n FROM readings").fetchall() == [(1,), (2,)]


@since(5)
def test_a_load_continues_after_its_watermark(stored, monkeypatch):
    use_watermarks(stored, "loads", monkeypatch)
    flow = Flow.load(stored.apart / "loads/work/orders.flow.json")
    with orders_api() as api:
        api.orders = [order(1, "2026-02-01T08:00:00Z"), order(2), order(3)]
        old_url, url = flow.entry("api")["url"], f"{api.url}/link"
        flow.update("api", {"url": url})
        # A watermark belongs to its URL, whose port was that of another day.
        monkeypatch.setattr(reader, "redact", lambda text: text.replace(url, old_url))
        with flow.run(wait=True) as run:
            assert run.output("api")["id"].tolist() == [3]


@since(5)
def test_cached_answers_need_no_model(stored, monkeypatch):
    # The stored URL has the port of another day, which must not be dialed.
    refuse = mock.Mock(side_effect=ConnectionRefusedError)
    monkeypatch.setattr("asyncio.BaseEventLoop.create_connection", refuse)
    answers = Flow.load("tickets.flow.json").output("ask")["answer"]
    assert answers.tolist() == ["NO PAPER", "TÜR KLEMMT"]


@since(5)
def test_a_live_report_shows_its_sections(stored, monkeypatch):
    monkeypatch.setenv("VGD_HTTP_PORT", str(port := free_port()))

    async def visit():
        url = f"http://127.0.0.1:{port}/page/socket"
        async with aiohttp.ClientSession() as session, session.ws_connect(url) as socket:
            await socket.send_json({"password": ""})
            return await Browser(socket, await socket.receive_json()).view()

    with Flow.load("line.flow.json").run(state=stored.work / "line.state"):
        view = asyncio.run(visit())
    assert texts(view) == ["Oven 71", "Trend"]
    assert "[70, 71]" in json.dumps(view)


@since(5)
def test_a_pipeline_model_has_its_task_options_and_weights(stored, monkeypatch):
    """The stand-in for transformers shows what it is given; ``real_pipelines`` runs the library."""
    predict = mock.Mock(return_value={"labels": ["bug", "billing"], "scores": [0.75, 0.25]})
    predict.model.config.max_position_embeddings = 0
    predict.tokenizer.pad_token_id = None

    def pipeline(task, folder, **options):
        assert task == "zero-shot-classification"
        assert Path(folder, "model.safetensors").read_bytes() == b"made-up weights"
        return predict

    monkeypatch.setattr(pipeline_model, "_transformers", lambda: mock.Mock(pipeline=pipeline))
    monkeypatch.setitem(sys.modules, "av", mock.Mock())  # it comes with the same extra
    registry = Registry(stored.state / "models")
    version = registry.version("topic", 1)
    model = load(registry.read(version), version.recipe, ())
    assert model.signature == version.signature
    assert model(["It crashes"])["label"] == ["bug"]
    predict.assert_called_once_with("It crashes", candidate_labels=["billing", "bug"])


@since(6)
@pytest.mark.filterwarnings("ignore:Trying to unpickle estimator")  # of an older scikit-learn
def test_a_model_has_the_function_that_it_was_stored_with(stored):
    scored = Flow().inject([{"units": 3}, {"units": 50}]).predict("capped", column="guess")
    assert [row["guess"] for row in scored.output()] == pytest.approx([6, 20])
