"""The predict node with real models: in place, confined, at a service, and on a distant worker."""

import os

import numpy as np
import pandas as pd
import pytest
from patience import PATIENCE_S
from ports import closed_port
from serving.graphs import network
from waiting import until

import vgd_kernel as vgd
from vgd_kernel.engine import RunOptions
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.features.serving.nodes.predict import Predict
from vgd_kernel.features.serving.recorder import Recorder
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.service import RegisteredModels
from vgd_kernel.features.serving.table_step import CHUNK_ROWS
from vgd_kernel.model import installed
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.store import Store
from vgd_kernel.testing import run_node
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.security.confinement import Policy

pytestmark = pytest.mark.asyncio


def services_of(registry):
    return {**runtime_services(), Predictions: RegisteredModels(registry)}


async def predicted(registry, payloads, policy=None, **fields):
    node = Predict.load({"id": "node", "type": "predict", **fields})
    options = RunOptions(services={**services_of(registry), Policy: policy or Policy()})
    return await run_node(node, [{"payload": p} for p in payloads], options=options, timeout_s=120)


def payloads_of(outcome):
    return [msg["payload"] for msg in outcome.outputs[0]]


async def test_rows_tables_and_arrays_are_predicted_in_their_order(registry):
    table = pd.DataFrame({"b": [1, 2], "a": [0, 0]})
    data = [{"a": 1, "b": 2}, [1], table, table.iloc[1], np.ones((1, 2)), np.ones(2)]
    outcome = await predicted(registry, data, model="sum")
    assert payloads_of(outcome) == [[21], [[10], [20]], [20], [[11]], [11]]
    assert outcome.outputs[0][0]["prediction"] == {"model": "sum", "version": 1, "input": data[0]}
    assert "expected 2: a, b" in str(outcome.errors)


async def test_a_prediction_becomes_a_column(registry):
    table = pd.DataFrame({"b": 1, "a": range(CHUNK_ROWS + 1), "note": "x"}).iloc[::-1]
    row = {"a": 1, "b": 2}
    payloads = [table, table.head(0), row, [row], row | {"Total Cost": 0}, [1, 2]]
    outcome = await predicted(registry, payloads, model="sum", column="Total Cost")
    whole, empty, one, several = payloads_of(outcome)
    pd.testing.assert_frame_equal(whole, table.assign(**{"Total Cost": table.a + 10.0}))
    assert list(empty) == ["b", "a", "note", "Total Cost"]
    assert [one] == several == [row | {"Total Cost": 21}]
    assert "already has a column" in outcome.errors[0]
    assert "needs a table" in outcome.errors[1]


@pytest.mark.exhaustive
async def test_a_model_that_is_not_there_is_an_error_of_the_message(registry):
    assert "vgd model add" in str((await predicted(registry, [1], model="churn")).errors)


async def test_a_service_answers_those_who_have_its_token(models, registry):
    with models.serve("sum", token="open sesame") as service:
        fields = {"model": "sum", "run_in": "service", "url": service.url}
        assert "returned 401" in str((await predicted(registry, [[1, 2]], **fields)).errors)
        flow = vgd.Flow()
        flow.add("predict", name="ask", token="open sesame", **fields) >> flow.add(
            "debug", name="out"
        )
        with flow.run() as run:
            run.send("ask", {"payload": [1, 2]})
            assert run.wait(120)
            assert run.values("out") == [[21]]
    assert Predict(**fields).oversteps(Policy(confined=True))
    assert not Predict(**fields).oversteps(Policy(confined=True, network=("127.0.0.1",)))


def curious(path):
    if path:
        with open(path) as file:  # noqa: PTH123
            return file.read()
    return os.getpid()


@pytest.mark.integration
async def test_a_confining_policy_holds_for_a_model_that_is_code(models, registry, tmp_path):
    models.add(curious, "curious")
    (secret := tmp_path / "secret").write_text("private")
    data = [str(secret), ""]
    assert payloads_of(await predicted(registry, data, model="curious")) == ["private", os.getpid()]
    confined = await predicted(registry, data, Policy(confined=True, time_s=60), model="curious")
    assert len(payloads_of(confined)) == 1, confined.errors
    (pid,) = payloads_of(confined)
    assert (pid != os.getpid(), len(confined.errors)) == (True, 1)


@pytest.mark.integration
async def test_any_model_can_be_sent_to_the_sandbox(registry):
    assert payloads_of(await predicted(registry, [[1, 2]], model="sum", run_in="sandbox")) == [[21]]


class OneWorker:
    """A cluster of one card."""

    def __init__(self, card):
        self.card = card

    async def run(self, on_cards):
        on_cards([self.card])

    def lost(self, card):
        """Nothing is to be done."""

    async def close(self):
        """Nothing is to be done."""


@pytest.mark.exhaustive
async def test_a_worker_with_a_registry_of_its_own_is_sent_the_model(models, registry, tmp_path):
    (tmp_path / "wide.onnx").write_bytes(network(np.ones((2, 40_000)), np.ones((40_000, 1))))
    models.add("wide.onnx", "sum")  # more than one piece
    distant, store, flow = Registry(tmp_path / "distant"), Store(tmp_path / "server"), vgd.Flow()
    flow.add("predict", name="ask", model="sum") >> flow.add("debug")
    store[DeploymentTable].put(
        "f", flow=flow.entries(), placement=Placement(), environment={}, owner="", now=1.0
    )
    options = WorkerOptions(f"tcp://127.0.0.1:{closed_port()}", host="127.0.0.1", scratch=tmp_path)
    async with host_flows(
        options, installed(), services_of(distant), {}, on_shutdown=print, on_scheduler=print
    ) as endpoint:
        settings = ClusterSettings(workers=0, silent_after_s=PATIENCE_S)
        server = Deployments(store, settings, OneWorker(endpoint.card), journal_size=100)
        server.controller.preparers["predict"] = Recorder(registry, server, store).prepare
        await server.start()
        await until(lambda: server.describe("f")["state"] == "running")
        await server.send("f", "ask", {"payload": [1, 2]})
        await until(lambda: server.journal("f").read("debug"))
        assert "120000" in str(server.journal("f").read("debug"))
        await server.close()
    store.close()
    assert distant.names() == []
