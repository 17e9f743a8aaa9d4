"""The REST server; its hooks run async tests, so they apply to this folder only."""

import asyncio

import pytest
from rest_server import *  # noqa: F403 - fixtures and hooks

from vgd_kernel.cli.main import main
from vgd_kernel.cli.remote import talking_to
from vgd_kernel.features.deployments import client as client_rollouts
from vgd_kernel.features.deployments.rollouts import service
from vgd_kernel.services.server_discovery import ServerPlace


@pytest.fixture
def place(jp_serverapp, jp_http_port, jp_base_url, keeper, http_server_client, monkeypatch):
    monkeypatch.setattr(service, "POLL_S", 0.02)
    monkeypatch.setattr(client_rollouts, "FOLLOW_EVERY_S", 0.02)
    url = f"http://127.0.0.1:{jp_http_port}{jp_base_url}"
    return ServerPlace(url, jp_serverapp.identity_provider.token)


@pytest.fixture
def vgd(place, capsys):
    async def run(*arguments):
        with talking_to(lambda: place):
            code = await asyncio.to_thread(main, [str(each) for each in arguments])
        return code, "".join(capsys.readouterr())

    return run
