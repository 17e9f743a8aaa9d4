"""Runs Dask Gateway as a service of the hub, so that each user can have a Dask cluster.

    pip install "visualgriddev[gateway] @ $SOURCE" "dask-gateway-server>=2026.3"

Copy this file to the hub's folder, end `jupyterhub_config.py` with these lines, and restart:

    command = ["dask-gateway-server", "-f", "dask_gateway_config.py"]
    c.JupyterHub.services.append({"name": "dask-gateway", "command": command})
    configure_folder(c, here, gateway="http://127.0.0.1:8815")

This configuration is for a trial on one machine: clusters run as the user who started the hub. In
production, use another backend, such as Kubernetes or Slurm, and install VisualGridDev on its
workers. The gateway gets its credentials from the hub and authenticates users through it.
Before 2026.3, it admits every user of the hub, including viewers.
"""

import sys

c = get_config()  # noqa: F821 - provided by Dask Gateway

c.Proxy.address = "127.0.0.1:8815"
c.DaskGateway.address = "127.0.0.1:8816"
c.DaskGateway.authenticator_class = "dask_gateway_server.auth.JupyterHubAuthenticator"
c.DaskGateway.backend_class = "dask_gateway_server.backends.local.UnsafeLocalBackend"
c.LocalClusterConfig.scheduler_cmd = [sys.executable, "-m", "dask", "scheduler"]
c.LocalClusterConfig.worker_cmd = [sys.executable, "-m", "dask", "worker"]
c.ClusterConfig.idle_timeout = 900  # seconds until an idle cluster shuts down
