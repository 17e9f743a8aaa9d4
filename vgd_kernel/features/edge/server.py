"""Relays the tables of devices through the server (`tables.relay`), once a worker has a table."""

from __future__ import annotations

import asyncio
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.control.catalog import DeploymentSpec
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.vitals import Vitals
from vgd_kernel.settings import tables_file
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.telemetry.faults import Fault

if TYPE_CHECKING:
    from vgd_kernel.features.edge.tables.relay import TableRelay


def setup(platform: Platform) -> Hooks:
    driver = RelayDriver(platform[Deployments].controller, tables_file(platform.settings))
    return Hooks(stop=driver.close)


class RelayDriver:
    """Passes the workers' heartbeats to a `TableRelay`, and reports its problems as faults."""

    def __init__(self, controller: Controller, file: Path) -> None:
        self._controller = controller
        self._file = file
        self._relay: TableRelay | None = None
        self._tasks = TaskSet("table relay")
        self._is_closed = False
        controller.vitals_listeners.append(self._on_vitals)
        controller.fault_sources.append(self._faults)

    def _open_relay(self) -> TableRelay:
        if self._relay is None:
            from vgd_kernel.features.edge.tables.relay import TableRelay
            from vgd_kernel.features.edge.tables.table_file import TableFile

            self._relay = TableRelay(TableFile(self._file))
        return self._relay

    def _on_vitals(self, link: Link, vitals: Vitals) -> None:
        if self._is_closed:  # the controller stops after this feature
            return
        card = link.card
        if vitals.tables:
            request = partial(link.request, "tables")
            exchange = self._open_relay().hear(
                card.name, dict(vitals.tables), request, is_device=bool(card.uplink)
            )
            self._tasks.spawn(exchange)

    def _faults(self, spec: DeploymentSpec) -> list[Fault]:
        """Return the faults that keep a deployment's tables from syncing with its devices."""
        machine = self._controller.machine
        replicas = machine.items.get(spec.row.name)
        if replicas is None or self._relay is None or not spec.table_nodes:
            return []
        from vgd_kernel.features.edge.table_model import DEFAULT_TABLE

        names = {str(node.get("table", DEFAULT_TABLE)).strip().lower() for node in spec.table_nodes}
        problems: set[str] = set()
        for replica in replicas.wanted():
            if card := machine.workers.get(replica.address):
                problems.update(self._relay.problems(card.name, names))
        return [Fault("", "", "", "interrupted", text) for text in sorted(problems)]

    async def close(self) -> None:
        self._is_closed = True
        await self._tasks.close()
        if self._relay is not None:
            await asyncio.to_thread(self._relay.close)
