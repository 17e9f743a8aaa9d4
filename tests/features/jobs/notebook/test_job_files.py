"""`Job.files` finds a run's files from any folder below the server's root."""

import shutil

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.notebook import server
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration


def test_each_run_has_its_own_files(tmp_path, monkeypatch):
    folder = tmp_path / "reports"
    folder.mkdir()
    monkeypatch.chdir(folder)
    (folder / "days.csv").write_text("day,units\nSun,1\n")
    flow = Flow("days")
    flow.read_table("days.csv").report("Days")
    with Client.embedded(tmp_path) as client:
        monkeypatch.setattr(server, "_connected", [client])
        job = flow.schedule("0 6 1 1 *", timezone="UTC")
        assert job.files() == []

        first = job.run()
        (folder / "days.csv").write_text("day,units\nMon,2\n")
        job.run()
        [earlier] = job.files(first["id"], "*.report.html")
        [latest] = job.files(pattern="*.report.html")
        assert ">Sun<" in earlier.read_text("utf-8")
        assert ">Mon<" in latest.read_text("utf-8")
        assert job.files(pattern="*.pdf") == []

        with pytest.raises(ServerError):
            job.files("unknown")
        shutil.rmtree(tmp_path / first["folder"])
        with pytest.raises(FlowError, match="was not found: it was deleted"):
            job.files(first["id"])
