"""Which server a process belongs to."""

import json
import os

import pytest

from vgd_kernel.model.errors import ServerError
from vgd_kernel.services import base_client
from vgd_kernel.services.server_discovery import (
    ServerPlace,
    announced,
    find_server,
    is_announced,
    local_servers,
)

NOBODY = 1 << 22
"""More than the largest process id of Linux."""


@pytest.fixture
def runtime(tmp_path, monkeypatch):
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path))

    def write(name, **info):
        (tmp_path / f"jpserver-{name}.json").write_text(json.dumps(info))

    return write


def test_a_server_that_is_named_comes_first(runtime):
    runtime(1, pid=os.getpid(), url="http://other/", token="x")
    environment = {"VGD_SERVER_URL": "http://host:1/base", "VGD_SERVER_TOKEN": "secret"}
    assert find_server(environment, os.getpid()) == ServerPlace("http://host:1/base/", "secret")


def test_in_a_hub_it_is_the_users_own_server(runtime):
    environment = {
        "JUPYTERHUB_SERVICE_URL": "http://0.0.0.0:8888/user/ada/",
        "JUPYTERHUB_SERVICE_PREFIX": "/user/ada/",
        "JUPYTERHUB_API_TOKEN": "secret",
    }
    found = find_server(environment, NOBODY)
    assert found == ServerPlace("http://127.0.0.1:8888/user/ada/", "secret")


def test_in_a_binder_it_is_opened_by_its_own_token_not_by_the_hubs(runtime):
    runtime(1, pid=os.getpid(), url="http://jupyter-x:8888/user/x/", token="own")
    runtime(2, pid=os.getpid(), url="http://jupyter-x:8889/user/x/", token="other")
    environment = {
        "JUPYTERHUB_SERVICE_URL": "http://0.0.0.0:8888/user/x/",
        "JUPYTERHUB_SERVICE_PREFIX": "/user/x/",
        "JUPYTERHUB_API_TOKEN": "of-the-hub",
    }
    found = find_server(environment, NOBODY)
    assert found == ServerPlace("http://127.0.0.1:8888/user/x/", "own")


@pytest.mark.parametrize("environment", [{}, {"JPY_PARENT_PID": str(os.getpid())}])
def test_a_kernel_belongs_to_the_server_that_is_its_parent(runtime, environment):
    runtime(1, pid=os.getppid(), url="http://wrong/", token="x")
    runtime(2, pid=os.getpid(), url="http://right", token="secret")
    parent = os.getpid() if not environment else NOBODY
    assert find_server(environment, parent) == ServerPlace("http://right/", "secret")


def test_servers_that_have_ended_and_broken_files_are_passed_over(runtime, tmp_path):
    runtime(1, pid=NOBODY, url="http://gone/", token="x")
    (tmp_path / "jpserver-2.json").write_text("{")
    (tmp_path / "jpserver-3.json").write_text("[]")
    assert list(local_servers()) == []
    assert find_server({}, NOBODY) is None


def test_a_client_waits_for_a_server_that_is_starting(runtime, tmp_path, monkeypatch):
    def start(_seconds):
        runtime(1, pid=os.getpid(), url="http://here:1/", root_dir=str(tmp_path))

    monkeypatch.setattr(base_client, "_answers", lambda _server: True)
    monkeypatch.setattr(base_client.time, "sleep", start)
    with announced(tmp_path / "other"), pytest.raises(ServerError, match="No VisualGridDev server"):
        base_client.BaseClient.connect({}, near=tmp_path)
    with announced(tmp_path), base_client.BaseClient.connect({}, near=tmp_path / "a") as client:
        assert client.url == "http://here:1/"
    assert not is_announced(tmp_path)
