"""Skipping the deployments that are at rest changes no finding."""

import random

import pytest

from vgd_kernel.features.healing.analysis import Analysis
from vgd_kernel.features.healing.readings import (
    CircuitReading,
    FlowReading,
    NodeReading,
    Observation,
    ReplicaReading,
    WorkerReading,
)

pytestmark = pytest.mark.exhaustive

STATES = [
    *[{}] * 4,
    *[{"nodes": {"n": NodeReading("n", 50)}}] * 3,
    *[{"p99_s": 0.01}] * 3,
    {"nodes": {"n": NodeReading("n", 50, 50, "broken")}},
    {"nodes": None},
    {"p99_s": 9.0},
    {"fullness": 0.9},
    {"fullness": None},
    {"has_failed": True},
    {"poison": ("n", "broken")},
    {"circuits": [CircuitReading("n", "db", failures=30, has_answered=True)]},
]


def random_flow(rng, name):
    idle = {"nodes": {"n": NodeReading("n")}, "fullness": 0.0}
    copies = [
        ReplicaReading(name + device, "w", device=device, **idle | rng.choice(STATES))
        for device in rng.choice([[""], [""], ["x", "y"]])
    ]
    return FlowReading(name, rng.choice([1, 1, 1, 2]), copies, is_rolling=rng.random() < 0.05)


@pytest.mark.parametrize("seed", range(3))
def test_every_round_has_the_findings_of_a_full_analysis(seed):
    rng, fast, slow = random.Random(seed), Analysis(), Analysis()
    flows, kinds, skipped = {}, set(), 0
    for step in range(600):
        for name in "abcd":
            if rng.random() < 0.1:
                flows[name] = random_flow(rng, name)
            elif rng.random() < 0.003:
                flows.pop(name, None)
        workers = {"w": WorkerReading("w", step // 20 % 2), "v": WorkerReading("v", step % 2)}
        seen, elapsed_s = Observation(dict(flows), workers), rng.choice([0, 5, 60, 120])
        for memory in slow._memories.values():
            memory.at_rest = None
        resting = [(it, it.at_rest) for it in fast._memories.values() if it.at_rest]
        expected = slow.analyze(seen, elapsed_s)
        assert fast.analyze(seen, elapsed_s) == expected
        skipped += sum(memory.at_rest is before for memory, before in resting)
        kinds |= {key.kind for key in expected.symptoms}
    assert kinds >= {"backlog", "connection", "crowded", "failed", "poison", "slow"}
    assert kinds & {"errors", "regression"}
    assert skipped > 300
