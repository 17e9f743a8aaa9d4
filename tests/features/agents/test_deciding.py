"""The pure parts of the router: retries and the circuit breaker."""

from __future__ import annotations

import pytest

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.routing.retries import Retries, status_failure
from vgd_kernel.toolkit.runtime.circuits import Breaker, BreakerPolicy


def pauses(retries, error, *, is_repeatable=False, chance=1.0):
    def pause():
        return retries.after(error, is_repeatable=is_repeatable, chance=chance)

    return list(iter(pause, None))


def test_pauses_double_up_to_a_minute_and_are_drawn_from_their_upper_half():
    error, policy = CallFailedError("", "", "unsent"), BreakerPolicy(attempts=5, backoff_s=10)
    assert pauses(Retries(policy), error) == [10, 20, 40, 60]
    assert pauses(Retries(policy), error, chance=0) == [5, 10, 20, 30]


@pytest.mark.parametrize(
    ("outcome", "is_repeatable", "repeats_all", "count"),
    [
        ("unsent", False, False, 2),
        ("unknown", False, False, 0),
        ("unknown", True, False, 2),
        ("unknown", False, True, 2),
        ("refused", True, True, 0),
    ],
)
def test_what_may_have_been_done_is_repeated_only_when_harmless(
    outcome, is_repeatable, repeats_all, count
):
    retries, error = (
        Retries(BreakerPolicy(repeats_all=repeats_all)),
        CallFailedError("", "", outcome),
    )
    assert len(pauses(retries, error, is_repeatable=is_repeatable)) == count


@pytest.mark.parametrize(
    ("header", "expected"),
    [("7", [7, 7]), ("3600", []), ("soon", [0.5, 1]), ("Fri, 31 Dec 2100 23:59:59 GMT", [])],
)
def test_retry_after_is_kept_to_and_a_long_one_ends_the_call(header, expected):
    assert (
        pauses(Retries(BreakerPolicy()), status_failure(429, {"retry-after": header})) == expected
    )


def test_refused_credentials_are_renewed_once():
    assert pauses(Retries(BreakerPolicy(attempts=1), can_renew=True), status_failure(401, {})) == [
        0
    ]


def fail(breaker, now_s):
    breaker.settle(breaker.admit(now_s), now_s, is_alive=False)


def test_the_circuit_opens_after_failures_in_a_row_and_lets_one_probe_through():
    breaker = Breaker(BreakerPolicy(trips_after=2, open_s=30))
    fail(breaker, 0)
    breaker.settle(breaker.admit(1), 1, is_alive=True)
    fail(breaker, 2)
    late = breaker.admit(3)
    fail(breaker, 3)
    breaker.settle(late, 20, is_alive=False)  # begun before it opened: does not prolong it
    assert [breaker.admit(now_s) for now_s in (32, 33, 34)] == ["open", "probe", "open"]
    breaker.settle("probe", 35, is_alive=False)
    assert [breaker.admit(now_s) for now_s in (64, 65)] == ["open", "probe"]
    breaker.settle("probe", 66, is_alive=None)  # cancelled: the next one probes
    assert breaker.admit(66) == "probe"
    breaker.settle("probe", 67, is_alive=True)
    assert breaker.admit(67) == "closed"


def test_a_circuit_can_be_told_never_to_open():
    breaker = Breaker(BreakerPolicy(trips_after=0))
    for now_s in range(100):
        fail(breaker, now_s)
    assert breaker.admit(100) == "closed"
