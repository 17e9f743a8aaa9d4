"""Registers a worker's handler for upgrade requests, unless its device refuses upgrades."""

from __future__ import annotations

from collections.abc import Coroutine
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.upgrades.eligibility import REFUSALS, UPGRADE
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.settings import read_settings
from vgd_kernel.system.host import CAN_REPLACE_PROCESS

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.worker.endpoint import Endpoint
    from vgd_kernel.features.deployments.worker.host import FlowHost
    from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions


def attach(
    endpoint: Endpoint, host: FlowHost, options: WorkerOptions
) -> Coroutine[Any, Any, None] | None:
    """Add the operation, and announce whether it is allowed."""
    capability = _capability(options)
    endpoint.card = replace(endpoint.card, capabilities=(*endpoint.card.capabilities, capability))

    async def refuse(request: dict[str, Any]) -> None:
        raise FlowError(REFUSALS[capability])

    if capability != UPGRADE or options.home is None or options.restart is None:
        endpoint.operations[UPGRADE] = refuse
        return None
    from vgd_kernel.features.upgrades.upgrader import Upgrader

    upgrader = Upgrader(endpoint, host, options.home.folder, options.restart)
    endpoint.operations[UPGRADE] = upgrader.answer
    return upgrader.run()


def _capability(options: WorkerOptions) -> str:
    if (restart := options.restart) is None:
        return "no-upgrade:hosted"
    if restart.environment.get("KUBERNETES_SERVICE_HOST"):
        return "no-upgrade:pod"
    if not CAN_REPLACE_PROCESS:
        return "no-upgrade:windows"
    from vgd_kernel.features.upgrades.settings import UpgradeSettings

    with suppress(PlatformError):  # unreadable settings allow nothing
        if read_settings(restart.folder, restart.environment)[UpgradeSettings].allow_upgrades:
            return UPGRADE if options.home else "no-upgrade:ephemeral"
    return "no-upgrade:opted-out"
