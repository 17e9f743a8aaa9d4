"""A wrong clock is named once, although the worker keeps trying."""

import asyncio
import logging
import time

import pytest
from waiting import until

from vgd_kernel.features.deployments.worker import membership
from vgd_kernel.features.deployments.worker.membership import Membership
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.dask_roles import dask_security
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.system.tasks import cancel_and_wait

TOMORROW_S = 24 * 3600


@pytest.mark.asyncio
@pytest.mark.parametrize("issued_later", ["worker", "server"])
async def test_a_clock_that_is_behind_is_named_once(tmp_path, monkeypatch, caplog, issued_later):
    """A certificate from tomorrow is what a device sees whose clock is a day behind."""
    today = Authority.create(tmp_path / "authority")
    tomorrow = Authority(tmp_path / "authority", clock=lambda: time.time() + TOMORROW_S)
    for role in ("worker", "server"):
        (tomorrow if role == issued_later else today).issue(role, role, tmp_path / role)
    monkeypatch.setattr(membership, "RETRY_S", 0.01)
    attempts, welcome = [], Membership._is_trusted

    async def counted(self, security):
        attempts.append(await welcome(self, security))
        return attempts[-1]

    monkeypatch.setattr(Membership, "_is_trusted", counted)
    async with import_distributed().Scheduler(
        host="127.0.0.1",
        protocol="tls",
        security=dask_security(Identity(tmp_path / "server")),
        dashboard=False,
        dashboard_address="127.0.0.1:0",
    ) as scheduler:
        identity = Identity(tmp_path / "worker")
        member = Membership(scheduler.address, list, resources={}, scratch=None, identity=identity)
        joining = asyncio.ensure_future(member.run())
        await until(lambda: len(attempts) >= 4)
        await cancel_and_wait(joining)
    lines = [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING]
    assert lines
    assert all("clock" in line for line in lines), lines
    assert len(lines) == (1 if issued_later == "worker" else len(set(lines))), lines
