"""Python values reach the server as JSON."""

import json
from datetime import date, timedelta
from zoneinfo import ZoneInfo

import httpx
import numpy as np
import pandas as pd
import pytest

from vgd_kernel import Flow
from vgd_kernel.features.deployments.notebook import base_deployment
from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.features.jobs.notebook import job
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.services.client import Client


@pytest.fixture
def bodies(monkeypatch):
    sent = []

    def respond(request):
        if request.method == "GET" and request.url.path.endswith("/jobs"):
            return httpx.Response(200, json={"jobs": []})
        sent.append(json.loads(request.content) if request.content else dict(request.url.params))
        return httpx.Response(200, json={"id": "j", "node": "n", "messages": [], "next": 0})

    with Client("http://server.invalid", transport=httpx.MockTransport(respond)) as client:
        for module in (job, base_deployment):
            monkeypatch.setattr(module, "connect", lambda: client)
        yield sent


def test_schedule_takes_python_values(bodies):
    job.schedule(
        "a.ipynb",
        "0 6 * * *",
        timezone=ZoneInfo("Europe/Oslo"),
        parameters={"day": date(2024, 3, 5)},
        timeout_s=timedelta(minutes=2),
        retries=2,
    )
    plan = JobPlan(**bodies[-1])
    assert (plan.trigger.timezone, plan.timeout_s, plan.retries.times) == ("Europe/Oslo", 120, 2)
    assert plan.parameters == {"day": "2024-03-05"}
    job.schedule("a.ipynb", None)
    assert JobPlan(**bodies[-1]).trigger.kind == "none"
    with pytest.raises(ServerError, match="Did you mean catch_up"):
        job.schedule("a.ipynb", 60, catchup="all")


def test_a_deployment_takes_python_values_and_node_objects(bodies):
    deployment, node = base_deployment.BaseDeployment("d"), Flow().debug(id="out")
    deployment.send(node, [np.int64(2**60 + 1), np.array([True]), pd.NaT])
    assert bodies[-1] == {"node": "out", "msg": {"payload": [2**60 + 1, [True], None]}}
    deployment.values(node)
    assert bodies[-1]["node"] == "out"
    base_deployment.connect().promote("d", "production", environment={"N": 3, "ON": True})
    assert bodies[-1]["environment"] == {"N": "3", "ON": "true"}
    for value in (pd.DataFrame(), np.datetime64(1, "ns")):
        with pytest.raises(FlowError, match=type(value).__name__):
            deployment.send(node, value)
