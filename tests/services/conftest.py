"""The services wait longer here than they do for people: a busy machine is no failure."""

import pytest

PATIENT = {
    "features.deployments.worker.endpoint": ["HELLO_LIMIT_S", "STALL_LIMIT_S"],
    "features.deployments.joining": ["LIMIT_S"],
    "features.deployments.link": ["CONNECT_LIMIT_S"],
    "features.deployments.pulse": ["CONNECT_LIMIT_S"],
    "features.deployments.trust": ["TELL_LIMIT_S"],
    "features.edge.tables.statements": ["LIMIT_S"],
    "features.healing.monitor": ["ANSWER_LIMIT_S"],
    "features.healing.remedies": ["WAIT_S"],
    "services.heavy.cluster_tasks": ["CONNECT_LIMIT_S", "REACH_LIMIT_S"],
    "features.mesh.listener": ["HANDSHAKE_LIMIT_S"],
    "features.mesh.node": ["DIAL_LIMIT_S"],
    "features.mesh.paths": ["DIAL_LIMIT_S"],
    "features.mesh.scout": ["DIAL_LIMIT_S"],
    "services.network.http_server": ["KEEP_ALIVE_S"],
    "features.community.companion": ["CLOSE_S"],
    "services.nodejs.process": ["TRACE_S"],
    "features.deployments.rollouts.readings": ["ANSWER_LIMIT_S"],
    "features.servers.gate": ["CONNECT_LIMIT_S"],
    "features.servers.joining": ["PATIENCE_S"],
    "features.servers.leaving": ["PATIENCE_S"],
    "services.store.database": ["WAIT_S"],
    "features.deployments.cluster_samples": ["ANSWER_LIMIT_S"],
    "features.monitoring.collector": ["SOURCE_LIMIT_S"],
    "features.monitoring.snapshot": ["_LATE_S"],
    "features.monitoring.tracing": ["TIMEOUT_S"],
}
"""Limits that are a minute; a test that wants one to run out sets it itself."""


@pytest.fixture(autouse=True)
def patience():
    with pytest.MonkeyPatch.context() as patch:
        for module, names in PATIENT.items():
            for name in names:
                patch.setattr(f"vgd_kernel.{module}.{name}", 60)
        yield
