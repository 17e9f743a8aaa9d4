"""How ``vgd worker`` connects, from its flags and the settings."""

from __future__ import annotations

import argparse
from dataclasses import replace
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.uplink.dialing import Proxy
    from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
    from vgd_kernel.settings import Settings


def proxy_of(arguments: argparse.Namespace, settings: Settings) -> Proxy | None:
    """Return the HTTP proxy for connections to the server, if any."""
    if arguments.embedded:
        return None
    from vgd_kernel.features.deployments.uplink.dialing import Proxy
    from vgd_kernel.settings import process_environment

    url = arguments.proxy or settings.cluster.worker_proxy.get_secret_value()
    return Proxy.choose(url, process_environment())


def with_network(
    options: WorkerOptions, arguments: argparse.Namespace, settings: Settings, proxy: Proxy | None
) -> WorkerOptions:
    """Return the options with their port and dial-out settings filled in.

    Raises:
        FlowError: The worker must dial out, but that is disabled or it has not joined a server.
    """
    if arguments.embedded:  # the settings are its server's
        return replace(options, port=arguments.port or 0)
    from vgd_kernel.features.deployments.uplink.dialing import is_url
    from vgd_kernel.features.deployments.worker.worker_options import used_identity

    cluster, mesh = settings.cluster, settings.mesh
    identity = used_identity(options.scheduler, options.identity)
    join_addresses = identity.doors if identity else []
    dial_out = "on" if arguments.dial_out else cluster.dial_out
    metered = arguments.metered or cluster.metered
    if metered or (proxy and not proxy.is_fallback) or any(map(is_url, join_addresses)):
        if dial_out == "off":
            raise FlowError(
                "A worker with a metered link or a proxy has to dial out, but VGD_DIAL_OUT is off. "
                "Remove that setting."
            )
        dial_out = "on"
    if dial_out == "on" and not join_addresses:
        raise FlowError(
            "This worker cannot dial out, because it has not joined a server. Pass --join with a "
            "token from `vgd ca token`."
        )
    if metered and mesh.mesh == "auto":  # its members probe each other every second
        mesh = mesh.model_copy(update={"mesh": "off"})
    return replace(
        options,
        dial_out=dial_out,
        metered=metered,
        proxy=proxy,
        port=cluster.worker_port if arguments.port is None else arguments.port,
        mesh=mesh,
        has_task_cluster=bool(cluster.tasks),
    )
