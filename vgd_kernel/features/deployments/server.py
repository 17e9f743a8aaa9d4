"""Sets up deployments in a server: the controller, the embedded cluster and the gateway."""

from __future__ import annotations

import logging
import sys
from typing import TYPE_CHECKING

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.equipment import sandbox_site
from vgd_kernel.features.deployments.control.cluster import DaskCluster
from vgd_kernel.features.deployments.control.embedded import EmbeddedCluster
from vgd_kernel.features.deployments.gateway.ports import Ports
from vgd_kernel.features.deployments.mesh.startup import is_wanted
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.migrations import MIGRATIONS
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.services.confinement.access import Access
from vgd_kernel.services.network.port_holders import PortHolders
from vgd_kernel.settings import (
    Settings,
    identity_folder,
    ports_folder,
    security_folder,
    whole_environment,
)
from vgd_kernel.system.accounts import can_check_accounts
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.trust import Trust

WORKER_COMMAND = (sys.executable, "-P", "-m", "vgd_kernel.cli.main", "worker")
"""Starts an embedded worker; ``-P`` keeps its working directory from hiding modules."""

logger = logging.getLogger(__name__)


def open_trust(settings: Settings) -> Trust | None:
    """Return this machine's identity and authority; None if it has no identity.

    Raises:
        PlatformError: The identity is corrupt.
    """
    folder = identity_folder(settings)
    if not folder.exists():
        return None
    from vgd_kernel.features.deployments.trust import Trust  # loads cryptography

    return Trust.open(folder, security_folder(settings) / "authority")


def setup(platform: Platform) -> Hooks:
    """Provide `Deployments`; the option ``cluster`` replaces the one that the settings describe."""
    settings, root, folder = platform.settings, platform.root, platform.store.folder
    # the spaces of a hub share one machine's ports, unless each is a pod
    is_pod = "KUBERNETES_SERVICE_HOST" in whole_environment()
    is_space = bool(settings.value("space_name")) and not is_pod
    cluster, mesh = settings.cluster, settings.mesh
    is_built_in = not cluster.scheduler and is_loopback(cluster.listen)
    if is_built_in and (is_space or not (cluster.cluster_accounts or can_check_accounts())):
        from vgd_kernel.features.deployments import own_authority  # loads cryptography

        own_authority.secure_space(settings)
        if own_authority.is_local_only(settings):
            cluster = cluster.model_copy(update={"join_address": ""})
            mesh = mesh.model_copy(update={"mesh": "off"})
    trust = open_trust(settings)
    cluster_id = "" if trust is None else platform.store.cluster_id()
    embedded = None
    if not settings.cluster.scheduler:
        embedded = EmbeddedCluster(settings.cluster, folder, WORKER_COMMAND, root, trust=trust)
        platform.provide(own_cluster=embedded)
    table = platform.store[DeploymentTable]
    table.secrets = platform.secrets
    deployments = Deployments(
        platform.store,
        settings.cluster,
        platform.options.get("cluster") or DaskCluster(cluster, embedded, trust, mesh, cluster_id),
        journal_size=settings.store.journal_size,
        contexts=settings.context,
        root=root,
        cache=Cache.of(settings),
        access=Access(
            settings.sandbox,
            root,
            sandbox_site(settings),
            is_space=bool(settings.value("space_name")),
        ),
    )
    platform.provide(deployments=deployments)
    controller = deployments.controller
    controller.give = platform.secrets.inject
    controller.trust = trust
    if isinstance(deployments.cluster, DaskCluster):
        deployments.cluster.uplinks = controller.uplinks
    controller.leading.cluster_id = cluster_id

    holders = PortHolders(ports_folder(settings))
    ports = Ports(settings.network, folder, root, holders, is_space=is_space)
    listen = settings.cluster.listen
    accepts_other_machines = not is_loopback(listen) or (
        trust is not None and (is_wanted(mesh, listen) or bool(cluster.join_address))
    )

    async def start() -> None:
        await deployments.start()
        await deployments.gateway.start(ports)
        if accepts_other_machines:
            deployments.ensure_cluster()

    return Hooks(
        before_start=lambda: platform.migrate("deployments", MIGRATIONS),
        start=start,
        stop=deployments.close,
        follow_move=lambda move: deployments.follow_move(move.old, move.new),
        has_work=deployments.is_wanted,
    )
