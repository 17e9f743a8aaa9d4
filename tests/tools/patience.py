"""The one place where time limits are raised.

The product's limits are for what hangs; in tests, a busy machine must not reach them. A test of a
limit sets it itself. Nothing is raised for a test marked ``defaults``, or for a benchmark.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Collection
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pytest

PATIENCE_S = 120
"""Nothing is expected by a time; this only ends a wait that hangs."""

PATIENCE_MS = PATIENCE_S * 1000
INSTALL_MS = 400_000
"""For a page that waits for npm."""

SERVER_SETTINGS = {"cluster": {"silent_after_s": 2 * PATIENCE_S}, "healing": {"healing": "off"}}
"""A server neither gives up a slow worker nor treats its flows. No test waits so long: a worker
that is found lost was not found by its silence."""

END_S = 20.0
END_LIMITS = (
    "vgd_kernel.engine.lifecycle.shutdown.STOP_LIMIT_S",
    "vgd_kernel.nodes.network._mqtt_broker.CLOSE_MESSAGE_LIMIT_S",
    "vgd_kernel.services.network.mqtt_client.CLOSE_LIMIT_S",
)
"""For what stops or closes in good order."""

ANSWERS = (
    "vgd_kernel.notebook.live_run.LiveRun.call",
    "vgd_kernel.notebook.live_run.LiveRun.acall",
    "vgd_kernel.notebook.live_run.LiveRun.map",
    "vgd_kernel.notebook.live_run.LiveRun.amap",
    "vgd_kernel.notebook.base_run.BaseRun.questions",
    "vgd_kernel.notebook.live_run.LiveRun.wait",
    "vgd_kernel.notebook.messages.Messages.follow",
)
"""Methods that wait for a message; the first of its kind may wait for a library's import."""

SERVICE_S = 60
SERVICE_LIMITS = (
    "vgd_kernel.features.deployments.worker.endpoint.HELLO_LIMIT_S",
    "vgd_kernel.features.deployments.worker.endpoint.STALL_LIMIT_S",
    "vgd_kernel.features.deployments.enrollment.LIMIT_S",
    "vgd_kernel.features.deployments.uplink.dialer.DIAL_LIMIT_S",
    "vgd_kernel.features.deployments.link.CONNECT_LIMIT_S",
    "vgd_kernel.features.deployments.heartbeat.CONNECT_LIMIT_S",
    "vgd_kernel.features.deployments.trust.SEND_LIMIT_S",
    "vgd_kernel.features.devices.service.ANSWER_S",
    "vgd_kernel.services.confinement.confined_node.STOP_S",
    "vgd_kernel.services.javascript.direct._END_S",
    "vgd_kernel.features.edge.tables.statements.LIMIT_S",
    "vgd_kernel.features.healing.monitor.ANSWER_LIMIT_S",
    "vgd_kernel.features.healing.remedies.WAIT_S",
    "vgd_kernel.services.heavy.cluster_tasks.CONNECT_LIMIT_S",
    "vgd_kernel.services.heavy.cluster_tasks.REACH_LIMIT_S",
    "vgd_kernel.features.deployments.mesh.listener.HANDSHAKE_LIMIT_S",
    "vgd_kernel.features.deployments.mesh.node.DIAL_LIMIT_S",
    "vgd_kernel.features.deployments.mesh.paths.DIAL_LIMIT_S",
    "vgd_kernel.features.deployments.mesh.discovery.DIAL_LIMIT_S",
    "vgd_kernel.services.network.http_server.KEEP_ALIVE_S",
    "vgd_kernel.features.community.sidecar.CLOSE_S",
    "vgd_kernel.services.nodejs.process.TRACE_S",
    "vgd_kernel.features.deployments.rollouts.readings.ANSWER_LIMIT_S",
    "vgd_kernel.features.servers.gate.CONNECT_LIMIT_S",
    "vgd_kernel.features.servers.enrollment.TIMEOUT_S",
    "vgd_kernel.features.servers.enrollment.REMOVE_TIMEOUT_S",
    "vgd_kernel.system.sqlite.WAIT_S",
    "vgd_kernel.features.monitoring.collector.ANSWER_LIMIT_S",
    "vgd_kernel.features.monitoring.collector.SOURCE_LIMIT_S",
    "vgd_kernel.services.telemetry.snapshot._LATE_S",
    "vgd_kernel.features.monitoring.tracing.TIMEOUT_S",
)

is_raised = False
"""Whether the current test has raised limits; ``conftest.py`` sets it before any fixture runs."""


def server_settings() -> dict[str, dict[str, Any]]:
    """Return the tables of settings that a server gets now."""
    return SERVER_SETTINGS if is_raised else {}


def server_variables() -> dict[str, str]:
    """Return `server_settings` as the environment of a server in another process."""
    tables = server_settings().values()
    return {f"VGD_{key.upper()}": str(value) for table in tables for key, value in table.items()}


def raise_limits(patch: pytest.MonkeyPatch, folders: Collection[str]) -> None:
    """Raise the limits for a test in some folders; it pays only for importing what it uses."""
    if {"features", "nodes", "notebook", "server"}.intersection(folders):
        for name in END_LIMITS:
            patch.setattr(name, END_S)
        for method in map(pkgutil.resolve_name, ANSWERS):
            if "timeout_s" in (method.__kwdefaults__ or {}):
                patch.setitem(method.__kwdefaults__, "timeout_s", PATIENCE_S)
            else:
                patch.setattr(method, "__defaults__", (PATIENCE_S,))
    if {"features", "services"}.intersection(folders):
        for name in SERVICE_LIMITS:
            if ".servers." not in name or find_spec("etcd3gw"):  # some test environments lack it
                patch.setattr(name, SERVICE_S)
    if "integration" in folders:  # for servers that the product starts itself
        for name, value in server_variables().items():
            patch.setenv(name, value)
