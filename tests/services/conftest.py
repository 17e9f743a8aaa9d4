"""The services wait longer here than they do for people: a busy machine is no failure."""

import pytest

PATIENT = {
    "cluster.endpoint": ["HELLO_LIMIT_S", "STALL_LIMIT_S"],
    "cluster.joining": ["LIMIT_S"],
    "cluster.link": ["CONNECT_LIMIT_S"],
    "cluster.pulse": ["CONNECT_LIMIT_S"],
    "cluster.trust": ["TELL_LIMIT_S"],
    "edge_tables.statements": ["LIMIT_S"],
    "healing.monitor": ["ANSWER_LIMIT_S"],
    "healing.remedies": ["WAIT_S"],
    "heavy.cluster_tasks": ["CONNECT_LIMIT_S", "REACH_LIMIT_S"],
    "mesh.listener": ["HANDSHAKE_LIMIT_S"],
    "mesh.node": ["DIAL_LIMIT_S"],
    "mesh.paths": ["DIAL_LIMIT_S"],
    "mesh.scout": ["DIAL_LIMIT_S"],
    "network.http_server": ["KEEP_ALIVE_S"],
    "nodejs.companion": ["CLOSE_S"],
    "nodejs.process": ["TRACE_S"],
    "rollouts.readings": ["ANSWER_LIMIT_S"],
    "servers.gate": ["CONNECT_LIMIT_S"],
    "servers.joining": ["PATIENCE_S"],
    "servers.leaving": ["PATIENCE_S"],
    "telemetry.cluster_samples": ["ANSWER_LIMIT_S"],
    "telemetry.collector": ["SOURCE_LIMIT_S"],
    "telemetry.snapshot": ["_LATE_S"],
    "telemetry.tracing": ["TIMEOUT_S"],
}
"""Limits that are a minute; a test that wants one to run out sets it itself."""


@pytest.fixture(autouse=True)
def patience():
    with pytest.MonkeyPatch.context() as patch:
        for module, names in PATIENT.items():
            for name in names:
                patch.setattr(f"vgd_kernel.services.{module}.{name}", 60)
        patch.setattr("vgd_kernel.system.sqlite.WAIT_S", 60)
        yield
