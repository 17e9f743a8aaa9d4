"""How many workers the own cluster has."""

from vgd_kernel.features.deployments.control.scaling import (
    CALM_S,
    OVERLOAD_S,
    PAUSE_S,
    Empty,
    End,
    Grow,
    MoveReplica,
    Scaler,
    WorkerLoad,
)


def worker(name, load=0.0, latency_s=0.001, *, draining=False, **queued):
    return WorkerLoad(f"h:{name}", name, load, latency_s, queued, draining)


def steps(scaler, readings, *times):
    return [scaler.next_step(readings, time_s) for time_s in times]


def test_a_worker_that_is_pressed_for_long_is_relieved_by_one_that_is_started_for_it():
    scaler, pressed = Scaler(1, 2), worker("1", 1.0, f=5000, g=10)
    assert steps(scaler, [pressed], 0, 1, OVERLOAD_S) == [None, None, Grow()]
    both = [pressed, worker("2")]
    assert steps(scaler, both, OVERLOAD_S + 1, OVERLOAD_S + PAUSE_S) == [None, MoveReplica("f")]


def test_a_late_answer_is_a_sign_too_but_a_burst_is_none():
    scaler, late = Scaler(1, 2), worker("1", 1.0, 0.5, f=0, g=0)
    assert steps(scaler, [late], 0, 2) == [None, None]
    assert steps(scaler, [worker("1", f=0, g=0)], 2.5) == [None]
    assert steps(scaler, [late], 4, 6, 4 + OVERLOAD_S) == [None, None, Grow()]


def test_no_more_than_the_most_are_started_and_a_copy_alone_is_left_where_it_is():
    assert steps(Scaler(1, 1), [worker("1", 1.0, f=5000, g=0)], 0, 99) == [None, None]
    assert steps(Scaler(1, 2), [worker("1", 1.0, f=5000)], 0, 99) == [None, None]


def test_after_a_long_calm_the_last_worker_is_emptied_and_then_ended():
    scaler, calm = Scaler(1, 3), [worker("1", f=0), worker("2", g=0)]
    assert steps(scaler, calm, 0, CALM_S - 1, CALM_S) == [None, None, Empty("h:2")]
    assert steps(scaler, [calm[0], worker("2", draining=True, g=0)], CALM_S + 1) == [None]
    assert steps(scaler, [calm[0], worker("2", draining=True)], CALM_S + 2) == [End("h:2")]
    assert steps(scaler, calm[:1], 999, 9999) == [None, None], "the least stay"
