"""Conditions, and the events that tell of their changes."""

from dataclasses import replace

import pytest

from vgd_kernel.features.deployments.planner import Candidate, Requirements, plan
from vgd_kernel.features.kubernetes.operator.document import Needs
from vgd_kernel.features.kubernetes.operator.status import (
    Condition,
    Observation,
    events_for,
    status_after_failure,
    status_of,
)

RESOURCE = {"metadata": {"name": "a", "namespace": "n", "uid": "u", "generation": 1}}
COPY = {"name": "main", "state": "running", "worker": "flow-a-0", "queued": 7}
DEPLOYMENT = {
    "name": "a", "state": "running", "revision": 2, "running": 2, "rollout": None, "reason": "",
    "partitions": [COPY],
}  # fmt: skip
PODS = {
    "metadata": {"generation": 3},
    "status": {"replicas": 1, "updatedReplicas": 1, "readyReplicas": 1, "observedGeneration": 3},
}
WELL = Observation(Condition(True, "Deployed", "fine"), DEPLOYMENT, PODS, joined=1, target=1)
REFUSED = replace(WELL, accepted=Condition(False, "UnknownNodeType", "no such type."))


def after(seen):
    return {**RESOURCE, "status": status_of(RESOURCE, seen, "then")}


def told(resource, status):
    return [(event["type"], event["reason"]) for event in events_for(resource, status, "now")]


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({}, "Running"),
        ({"target": 0}, "Stopped"),
        ({"target": 2}, "Scaling"),
        ({"workers": {**PODS, "status": {**PODS["status"], "readyReplicas": 0}}}, "Starting"),
        ({"joined": 0}, "Starting"),
        ({"workers": {**PODS, "metadata": {"generation": 4}}}, "RollingOut"),
        ({"deployment": {**DEPLOYMENT, "running": 1}}, "Starting"),
        ({"deployment": {**DEPLOYMENT, "state": "failed"}}, "Failed"),
        ({"deployment": {**DEPLOYMENT, "rollout": {"text": "10 %"}}}, "RollingOut"),
    ],
)
def test_a_flow_is_ready_only_when_its_newest_revision_runs_on_all_pods(changes, reason):
    _, ready = status_of(RESOURCE, replace(WELL, **changes), "now")["conditions"]
    assert (ready["status"], ready["reason"]) == (str(reason == "Running"), reason)


def test_a_pass_that_sees_the_same_changes_nothing_and_tells_nothing():
    resource = after(WELL)
    status = status_of(resource, WELL, "now")
    assert (status, told(resource, status)) == (resource["status"], [])


def test_a_refused_change_is_one_warning_and_says_what_goes_on():
    status = status_of(after(WELL), REFUSED, "now")
    assert told(after(WELL), status) == [("Warning", "UnknownNodeType")]
    assert status["conditions"][1]["message"] == "no such type. Revision 2 keeps running."


def test_scaling_is_one_event():
    (event,) = events_for(
        after(WELL), status_of(after(WELL), replace(WELL, target=9), "now"), "now"
    )
    assert (event["type"], event["message"]) == ("Normal", "From 1 to 9 pods; 7 queued.")


def test_without_the_server_readiness_is_unknown_and_the_rest_stays():
    status = status_after_failure(after(WELL), Condition(None, "ServerUnavailable", "away"), "now")
    assert [each["status"] for each in status["conditions"]] == ["True", "Unknown"]
    assert (status["revision"], told(after(WELL), status)) == (
        2,
        [("Warning", "ServerUnavailable")],
    )


def test_a_flow_whose_image_lacks_packages_is_told_to_set_the_image():
    ask = Requirements("a", "a", modules=frozenset({"pandas"}))
    reason = plan([ask], [Candidate("0", "flow-a-0")], {}).waiting["a"]
    seen = replace(WELL, deployment={**DEPLOYMENT, "state": "waiting", "reason": reason})
    ready = after(seen)["status"]["conditions"][1]
    assert ready["reason"] == "MissingPackages"
    assert "flow-a-0 lacks pandas. Set spec.image" in ready["message"]


def test_a_flow_that_stores_data_without_a_volume_is_told_so():
    seen = replace(WELL, needs=Needs(stores_data=True), workers={**PODS, "spec": {}})
    assert "data is lost" in after(seen)["status"]["conditions"][1]["message"]


def test_a_revision_that_the_pods_refuse_has_failed():
    reason = "main: revision 2 could not be applied, so revision 1 keeps running: the sandbox"
    seen = replace(WELL, deployment={**DEPLOYMENT, "running": 1, "reason": reason})
    assert told(after(WELL), after(seen)["status"]) == [("Warning", "Failed")]


@pytest.mark.parametrize(
    "status",
    [
        {"conditions": [{"type": "PodScheduled", "message": "the cause."}]},
        {
            "conditions": [{"type": "Ready", "message": "unready"}, {"type": "PodScheduled"}],
            "containerStatuses": [{"state": {"waiting": {"message": "the cause"}}}],
        },
    ],
)
def test_the_status_says_why_a_pod_does_not_start(status):
    seen = replace(WELL, joined=0, absent={"metadata": {"name": "flow-a-0"}, "status": status})
    assert "server. flow-a-0: the cause. If" in after(seen)["status"]["conditions"][1]["message"]
