"""The old version's verdict on the new one."""

import pytest

from vgd_kernel.features.upgrades.trial import Report, TrialMonitor
from vgd_kernel.features.upgrades.versions import Trial

TRIAL = Trial(None, {"pump": ["broken-before"]}, timeout_s=60, soak_s=10)


def report(second, **changes):
    healthy = {"is_connected": True, "flows": {"pump": {}}, "expected": {"pump": "No module x."}}
    return Report(second, **healthy | changes)


def verdict(report_at):
    judge = TrialMonitor(TRIAL)
    for second in range(1000):
        judge.observe(report_at(second), second)
        if judge.has_passed or judge.failure:
            return second, judge.failure
    pytest.fail("no verdict")


@pytest.mark.parametrize(
    ("report_at", "second"),
    [
        (report, 10),
        (lambda s: report(s, is_connected=s >= 59), 69),
        (lambda s: report(s, is_connected=s != 8), 19),
        (lambda s: report(s, flows={"pump": {"broken-before": "No broker."}}), 10),
        (lambda s: report(s, flows={}, expected={}), 10),  # it was stopped, or has moved
        (lambda s: report(s - s % 20), 20),  # a flow with long calls
    ],
)
def test_a_version_passes_after_the_soak_time(report_at, second):
    assert verdict(report_at) == (second, "")


@pytest.mark.parametrize(
    ("report_at", "cause"),
    [
        (lambda s: None, "did not finish starting"),
        (lambda s: report(min(s, 9)), "stopped responding"),
        (lambda s: report(s, is_connected=s % 8 < 4), "not connected"),
        (lambda s: report(s, flows={}), 'flow "pump" is not running. No module x.'),
        (lambda s: report(s, flows={"pump": {"n": "No port."}}), "does not work. No port."),
        (lambda s: report(s, is_canceled=s > 5), "canceled"),
    ],
)
def test_a_version_fails_with_the_cause(report_at, cause):
    assert cause in verdict(report_at)[1]


@pytest.mark.parametrize(
    ("node", "expected"),
    [
        ("n", (0, 'The new version is broken: flow "pump" does not work. It failed to load.')),
        ("broken-before", (10, "")),
    ],
)
def test_a_node_that_no_longer_loads_fails_the_trial_at_once(node, expected):
    faults = {"flows": {"pump": {node: "It failed to load."}}, "invalid": {"pump": [node]}}
    assert verdict(lambda second: report(second, **faults)) == expected
