"""What the server is asked so that each pod runs one copy."""

from vgd_kernel.features.kubernetes.operator.scaling import (
    Step,
    after_outboxes,
    own_workers,
    pods_for,
    steps_for,
)


def deployment(*hosts, **fields):
    copies = [
        {"name": "main", "replica": replica, "state": "running", "worker": f"flow-a-{ordinal}"}
        for replica, ordinal in enumerate(hosts)
    ]
    return {"name": "a", "desired": "running", "rollout": None, "partitions": copies, **fields}


def workers(count, draining=()):
    own = [{"name": f"flow-a-{n}", "draining": n in draining} for n in range(count)]
    return own_workers("a", [*own, {"name": "flow-a-1-0"}, {"name": "local-1"}])


def scale(replicas):
    return Step("deployments/a/scale", {"replicas": replicas})


def drain(ordinal, on=True):
    return Step(f"workers/flow-a-{ordinal}/drain", {"on": on})


def test_nothing_is_asked_when_each_pod_has_a_copy():
    assert steps_for(deployment(0, 1), workers(2), 2) == []


def test_copies_follow_the_pods_that_have_joined():
    assert pods_for(deployment(0), workers(1), 100, 1) == 100
    assert steps_for(deployment(0), workers(1), 100) == []
    assert steps_for(deployment(0), workers(3), 100) == [scale(3)]


def test_a_pod_that_is_away_costs_no_copy():
    assert steps_for(deployment(0, 0), workers(1), 2) == []


def test_pods_are_emptied_before_they_go():
    assert steps_for(deployment(2, 1, 0), workers(3), 1) == [scale(1), drain(2), drain(1)]
    assert pods_for(deployment(2), workers(3, {1, 2}), 1, 3) == 3
    assert pods_for(deployment(0), workers(3, {1, 2}), 1, 3) == 1


def test_a_pod_that_may_stay_after_all_is_used_again():
    assert steps_for(deployment(0), workers(2, {1}), 2) == [drain(1, on=False), scale(2)]


def test_a_pod_that_has_come_back_gets_a_copy_of_a_crowded_one():
    steps = steps_for(deployment(0, 0, 2), workers(3), 3)
    assert steps == [Step("deployments/a/move", {"replica": 1})]


def test_a_rollout_keeps_its_copies_and_their_pods():
    rolling = deployment(0, 1, rollout={"text": "…"})
    assert (steps_for(rolling, workers(2), 1), pods_for(rolling, workers(2), 1, 2)) == ([], 2)


def test_no_replicas_stop_the_flow_before_its_pod_and_one_starts_it():
    assert steps_for(deployment(0), workers(1), 0) == [Step("deployments/a/stop")]
    assert pods_for(deployment(0), workers(1), 0, 1) == 1
    stopped = deployment(desired="stopped")
    assert (steps_for(stopped, workers(1), 0), pods_for(stopped, workers(1), 0, 1)) == ([], 0)
    assert steps_for(stopped, workers(0), 1) == [Step("deployments/a/start")]


def pinned(*ordinals):
    return {n: workers(n + 1)[n] | {"labels": {"vgd-replica": str(n)}} for n in ordinals}


def test_a_pinned_pod_keeps_its_replica_until_it_has_gone():
    assert pods_for(deployment(0, 1), pinned(0, 1), 1, 2) == 1
    assert steps_for(deployment(0, 1), pinned(0, 1), 1) == [drain(1)]
    assert steps_for(deployment(0, 1), pinned(0), 1) == [scale(1)]


def test_a_pod_stays_until_it_has_delivered_its_outbox():
    pods = pinned(0, 1, 2)
    pods[1]["undelivered"] = 5
    assert after_outboxes(pods, 1, 3) == 2
    assert pods_for(deployment(0, 1, 2), pods, 2, 3) == 2
    assert steps_for(deployment(0, 1, 2), pods, 2) == [drain(2)]
    assert after_outboxes(pods, 1, 1) == 1, "a pod that is terminating does not return"
    assert after_outboxes(pods, 0, 3) == 0
    pods[1]["undelivered"] = 0
    assert after_outboxes(pods, 1, 2) == 1


def test_a_drained_pod_stays_without_a_replica_until_it_has_sent_its_backlog():
    pods = workers(2, {1})
    pods[1]["undelivered"] = 5
    assert (after_outboxes(pods, 1, 2), pods_for(deployment(0), pods, 1, 2)) == (1, 2)


def test_a_pinned_pod_gets_its_replica_in_whichever_order_the_pods_join():
    assert steps_for(deployment(0), pinned(0, 2), 3) == [scale(3)]
    steps = steps_for(deployment(1, 1), workers(2) | pinned(0), 2)
    assert steps == [Step("deployments/a/move", {"replica": 0})]
