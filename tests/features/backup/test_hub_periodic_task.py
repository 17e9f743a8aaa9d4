"""A hub's service follows the plan of its backups."""

from types import SimpleNamespace

import pytest
from waiting import until

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.backup.command import BackupCommand
from vgd_kernel.features.backup.model import BackupOrder
from vgd_kernel.features.backup.plans import HubPlan, read_plan, write_plan
from vgd_kernel.features.hub.spaces import SpaceSettings
from vgd_kernel.features.hub.web_service import periodic_tasks


@pytest.mark.asyncio
async def test_the_service_makes_a_backup_that_is_due_and_audits_it(tmp_path, monkeypatch):
    async def make(self, order):
        return {"archive": "hub.tar", "bytes": 1, "warnings": []}

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(BackupCommand, "make", make)
    monkeypatch.setattr(periodic_tasks, "FILES_S", 0.01)
    write_plan(tmp_path, HubPlan(cron="0 2 1 1 *", timezone="UTC", order=BackupOrder(), since=0))
    service, audit = periodic_tasks.PeriodicTasks(tmp_path, SpaceSettings()), AuditLog(tmp_path)
    service.begin(SimpleNamespace(audit=audit, places=dict), None)
    try:
        await until(lambda: read_plan(tmp_path).since > 0)
    finally:
        await service.close()
    (entry,) = await audit.entries()
    assert entry["change"]["after"]["archive"] == "hub.tar"
