"""The one verdict on a deployment, from what new and old workers report."""

from vgd_kernel.features.deployments.condition import condition_of, faults_of
from vgd_kernel.features.deployments.control.legacy_faults import judge, with_faults
from vgd_kernel.features.deployments.replicas import Copy, Part, ReplicaSet
from vgd_kernel.model.checks.validation import unknown_type
from vgd_kernel.model.registry import Registry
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


def test_an_old_worker_names_what_it_left_out_and_its_sources_are_unchecked():
    problem = unknown_type({"id": "x", "type": "gone"}, Registry())
    faults = faults_of(with_faults({"problems": [problem.to_json()]}))
    assert [(fault.node, fault.kind) for fault in faults] == [("x", "left-out"), ("", "starting")]


def test_the_sources_on_an_old_worker_are_judged_by_status_and_counters():
    def node(fill="", text="", errors=0, sent=0):
        return {"status": {"fill": fill, "text": text}, "errors": errors, "sent": [sent]}

    nodes = {
        "http in": node("red", "cannot listen"),
        "mqtt in": node("yellow", "connecting"),
        "tcp in": node(errors=1),
        "udp in": node(errors=1, sent=5),
        "websocket in": node("red", "disconnected"),
    }
    sources = [{"id": type, "type": type} for type in nodes]
    faults = {fault.node: fault.kind for fault in judge(sources, nodes, is_new=False)}
    assert faults == dict.fromkeys(("http in", "mqtt in", "tcp in"), "not-started")
