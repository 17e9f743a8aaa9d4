"""Decides whether a process joins the mesh, and only then imports and starts it."""

from __future__ import annotations

import asyncio
import importlib
import logging
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.mesh_config import MeshSettings
from vgd_kernel.services.security.handshake_errors import JOIN
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.mesh.gossip import Gossip
    from vgd_kernel.features.deployments.mesh.node import Mesh
    from vgd_kernel.services.security.identity import Identity

logger = logging.getLogger(__name__)


def is_wanted(settings: MeshSettings, host: str) -> bool:
    """Return whether a process that listens on a host joins the mesh, if it has an identity."""
    if settings.mesh == "auto":
        return bool(settings.bootstrap) or not is_loopback(host)
    return settings.mesh == "on"


async def open_mesh(
    settings: MeshSettings | None,
    identity: Identity | None,
    host: str,
    *,
    join_port: int = 0,
    reached_at: str = "",
    cluster: str = "",
) -> Mesh | None:
    """Start and return the local `Mesh` member; None if this process does not join.

    Raises:
        PlatformError: The settings explicitly require the mesh, and it cannot start.
    """
    if settings is None or not is_wanted(settings, host):
        return None
    if identity is None:
        logger.warning("The mesh is disabled because this process has no certificate. %s", JOIN)
        return None
    is_required = bool(settings.mesh == "on" or settings.bootstrap or settings.mesh_port)
    if is_required and settings.mdns and not await _can_import("zeroconf"):
        logger.warning('mDNS is off. To use it, run `pip install "visualgriddev[mesh]"`.')
        settings = settings.model_copy(update={"mdns": False})
    try:
        for module in ("node", *(["mdns"] if settings.mdns else [])):
            await asyncio.to_thread(importlib.import_module, f"{__package__}.{module}")
        from vgd_kernel.features.deployments.mesh.node import Mesh

        mesh = Mesh(settings, identity, await _gossip(settings))
        mesh.join_cluster(cluster)
        await mesh.start(host, join_port=join_port, reached_at=reached_at)
    except ModuleNotFoundError as error:
        problem = (
            f'the mesh requires the module {error.name}. Run `pip install "visualgriddev[mesh]"`, '
            "or set VGD_MESH=off."
        )
    except OSError as error:
        problem = (
            f"the mesh cannot listen on {host}: {error.strerror or error}. It needs two "
            "consecutive free ports. Change VGD_MESH_PORT, or set it to 0 for any."
        )
    else:
        logger.info("%s joined the mesh at %s", mesh.name, mesh.greeting.address)
        return mesh
    if is_required:
        raise PlatformError(problem)
    logger.warning("%s", problem)
    return None


async def _can_import(module: str) -> bool:
    try:
        await asyncio.to_thread(importlib.import_module, module)
    except ImportError:
        return False
    return True


async def _gossip(settings: MeshSettings) -> Gossip:
    if await _can_import("kinship"):
        from vgd_kernel.features.deployments.mesh.kinship_gossip import KinshipGossip

        return KinshipGossip(settings.mesh_pace)
    from vgd_kernel.features.deployments.mesh.gossip import NoGossip

    logger.info("kinship is not installed, so this member probes each of the others itself")
    return NoGossip()
