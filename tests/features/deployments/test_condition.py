"""The one verdict on a deployment, from what workers report."""

from vgd_kernel.features.deployments.condition import condition_of
from vgd_kernel.features.deployments.replicas import Copy, Part, ReplicaSet
from vgd_kernel.toolkit.telemetry.faults import Fault

FAILED = Fault("a", "tcp in", "meter", "not-started", "the port is taken")
STARTING = Fault("b", "mqtt in", "", "starting", "connecting")


def condition(state="running", **faults):
    copies = [
        Copy(f"plant/{name}", 1, Part(name), phase="running", faults=each)
        for name, each in faults.items()
    ]
    whole = condition_of(
        state, "", copies, ReplicaSet("plant", 1, 0, {copy.id: copy for copy in copies})
    )
    return whole["state"], whole["reason"]


def test_a_flow_is_starting_until_its_sources_are_ready():
    assert condition(edge=(STARTING,)) == (
        "starting",
        'Node "b" (mqtt in) is starting: connecting.',
    )
    assert condition(edge=()) == ("running", "")


def test_a_failure_outweighs_a_start_and_its_partition_is_named():
    reason = 'hall: Node "meter" (tcp in) could not start: the port is taken.'
    assert condition(edge=(STARTING,), hall=(FAILED,)) == ("degraded", reason)


def test_a_worse_state_stays():
    assert condition("waiting", edge=(FAILED,))[0] == "waiting"
