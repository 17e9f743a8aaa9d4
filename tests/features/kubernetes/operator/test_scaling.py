"""How many pods a flow gets."""

from vgd_kernel.features.kubernetes.operator.scaling import Autoscaler, Reading
from vgd_kernel.features.kubernetes.operator.spec import Autoscaling

RULES = Autoscaling(maxReplicas=100, calmSeconds=10)


def targets(pods, readings, rules=RULES):
    """Return the decisions about readings that come every second."""
    autoscaler = Autoscaler()
    return [autoscaler.look(rules, pods, each, float(s)) for s, each in enumerate(readings)]


def calm(workers, load=0.0):
    return Reading(0, [0.001] * workers, load)


def test_a_long_queue_gets_all_its_pods_in_one_step_and_no_more_than_allowed():
    assert targets(1, [Reading(20_000, [0.01], 1)] * 4) == [1, 1, 40, 40]
    assert targets(1, [Reading(10**7, [0.01], 1)] * 3)[-1] == 100


def test_a_burst_starts_nothing():
    assert set(targets(1, [Reading(20_000, [0.01], 1), calm(1)] * 5)) == {1}


def test_late_answers_double_the_pods_once_until_the_new_ones_have_joined():
    assert targets(2, [Reading(0, [3.0, 3.0], 2)] * 20)[2:] == [4] * 18


def test_pods_grow_in_proportion_to_the_lateness_of_the_median_worker():
    assert targets(4, [Reading(0, [0.3] * 4, 4)] * 3)[-1] == 5
    assert targets(3, [Reading(0, [0.01, 0.01, 9.0], 2)] * 5)[-1] == 3


def test_pods_go_only_after_a_calm_time_also_when_the_operator_has_just_started():
    assert targets(50, [calm(50)] * 12) == [50] * 11 + [1]


def test_a_flow_that_keeps_up_keeps_the_pods_that_are_busy():
    assert targets(50, [calm(50, load=7.0)] * 12)[-1] == 10


def test_without_news_of_any_worker_no_pod_goes():
    assert targets(50, [calm(0)] * 30)[-1] == 50


def test_new_bounds_hold_at_once():
    assert targets(50, [calm(50)], Autoscaling(maxReplicas=20)) == [20]
    assert targets(0, [calm(0)], Autoscaling(minReplicas=3, maxReplicas=20)) == [3]
