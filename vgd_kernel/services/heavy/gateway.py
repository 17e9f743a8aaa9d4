"""Connects to a user's personal Dask cluster through Dask Gateway.

Authentication follows Dask's ``gateway.auth`` setting, which is a hub token in JupyterHub. Users
see only their own clusters. A running cluster is reused, and keeps running for the user's other
processes until the gateway's ``idle_timeout``.
"""

import contextlib
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.patches import isolate_tls_errors
from vgd_kernel.toolkit.python.libraries import import_failure

MARK = "gateway+"
"""The prefix that distinguishes a gateway address from a scheduler address."""


def connect(address: str) -> Any:
    """Return a ``distributed.Client`` for the user's cluster, starting one if needed.

    Args:
        address: ``gateway+http://HOST:PORT``.

    Raises:
        PlatformError: There is no dask-gateway here, or it refuses.
    """
    try:
        from dask_gateway import Gateway
    except ImportError as error:
        raise PlatformError(
            f"{address} is a Dask Gateway. {import_failure(error, 'gateway')}"
        ) from None
    gateway = None
    try:
        gateway = Gateway(address.removeprefix(MARK))
        running = gateway.list_clusters()
        if running:
            cluster = gateway.connect(running[0].name)
        else:
            cluster = gateway.new_cluster(shutdown_on_close=False)
            cluster.adapt(minimum=1)
        client = cluster.get_client(set_as_default=False)
        with contextlib.suppress(ImportError):  # the scheduler may lack this package
            client.run_on_scheduler(isolate_tls_errors)
    except Exception as error:  # noqa: BLE001 - aiohttp's, the gateway's, Dask's
        raise PlatformError(
            f"The Dask Gateway at {address.removeprefix(MARK)} did not provide a cluster: "
            f"{error}. Check gateway.auth in Dask's configuration. In a JupyterHub, users have "
            "clusters, but group spaces do not."
        ) from None
    finally:
        if gateway is not None:
            gateway.close()
            _forget(gateway)
    return client


def leave(client: Any) -> None:
    """Close a client from `connect`, leaving the cluster running."""
    cluster = client.cluster
    client.close()
    cluster.close(shutdown=False)
    _forget(cluster.gateway)


def _forget(gateway: Any) -> None:
    """Keep a closed gateway from closing again when it is collected, which raises."""
    gateway._asynchronous = True
