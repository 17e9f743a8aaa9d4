"""A space is run by another account of this machine."""

import os
import sys
import tempfile
from pathlib import Path

import psutil
import pytest
from hub_rights import FLOW

from vgd_kernel.features.hub.spaces import SpaceSettings, home_of
from vgd_kernel.features.hub.spaces.home import find_account
from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer

VERSION = f"python{sys.version_info.major}.{sys.version_info.minor}"

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="os.geteuid() is not 0"),
]


@pytest.fixture
def open_folder():
    """A folder that other accounts may pass through; pytest's own are shut by every run of it."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)
        yield Path(folder)


def test_what_a_person_writes_runs_as_the_account_of_the_spaces(open_folder, monkeypatch):
    home = home_of("ben", SpaceSettings(spaces_account="nobody"), open_folder)
    nobody = find_account("nobody")
    assert home.account is not None
    variables = {**os.environ, "VGD_STATE_DIR": home.state, **home.account.variables()}
    del variables["JUPYTER_RUNTIME_DIR"]  # the private folder of this test process
    if Path(sys.base_prefix).is_relative_to("/root"):
        # Only root can enter its home. Use the link's target or the system's Python instead.
        python = Path(sys.executable).resolve()
        if python.is_relative_to("/root"):
            python = Path("/usr/bin", VERSION)
        monkeypatch.setattr(sys, "executable", str(python))
        variables["PYTHONPATH"] = os.pathsep.join(filter(None, sys.path))
    order = HeadlessConfig(str(home.root), state="")
    server = HeadlessServer(order, variables, account=home.account.process())
    try:
        with Client(server.place.url, server.place.token) as client:
            client.save_flow("mine.flow.json", FLOW)
            job = client.create_job("mine.flow.json")
            run = client.run_job(job["id"])
            assert client.wait_run(job["id"], run["id"], timeout_s=60)["state"] == "succeeded"
            assert client.me()["username"] == "nobody"
        children = psutil.Process().children()
        assert nobody.user in {child.uids().effective for child in children}
        made = [home.root / "mine.flow.json", *Path(home.state).rglob("*.sqlite")]
        assert {file.stat().st_uid for file in made} == {nobody.user}
    finally:
        server.close()
