"""Symptoms of a group in which some devices report no metrics."""

from vgd_kernel.features.healing.analysis import Analysis
from vgd_kernel.features.healing.readings import FlowReading, Observation, ReplicaReading


def test_a_silent_device_keeps_only_its_own_incidents_open():
    analysis = Analysis()

    def analyze(**reading):
        devices = {"metered": {}, "healthy": {"nodes": {}}, "broken": reading}
        copies = [ReplicaReading(id, device=id, **each) for id, each in devices.items()]
        return analysis.analyze(Observation({"f": FlowReading("f", 1, copies)}), 5.0)

    (key,) = analyze(has_failed=True).symptoms
    for _ in range(2):
        assert key in analyze().unmeasured
    repaired = analyze(nodes={})
    assert not repaired.symptoms
    assert not {key, key.subject} & repaired.unmeasured


def test_a_failure_names_its_device():
    copies = [ReplicaReading(f"f#{n}", device=f"m-{n}", has_failed=n > 0) for n in range(3)]
    findings = Analysis().analyze(Observation({"f": FlowReading("f", 1, copies)}), 5.0)
    assert "revision 1 failed to start on device m-1 and 1 more" in str(findings.symptoms)
