"""A space is stopped as idle only if it has no work."""

from contextlib import closing

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.hub.web_service.running_spaces import _has_work
from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer

pytestmark = pytest.mark.integration


def test_a_manual_run_of_a_paused_job_is_work_until_it_ends(tmp_path):
    flow = Flow()
    flow.add("inject") >> flow.add("delay", timeout=1, timeoutUnits="hours")
    flow.save(tmp_path / "long.flow.json")
    with (
        closing(HeadlessServer(HeadlessConfig(str(tmp_path)))) as server,
        Client(server.place.url, server.place.token) as client,
    ):
        job = client.create_job("long.flow.json", paused=True)["id"]
        assert not _has_work(server.place)
        run = client.run_job(job)["id"]
        assert _has_work(server.place)
        client.cancel_run(job, run)
        assert client.wait_run(job, run)["state"] == "cancelled"
        assert not _has_work(server.place)
