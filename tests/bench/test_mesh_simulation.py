"""The simulated gossip follows its rules; the seeds are fixed."""

import pytest
from mesh.simulation import Swarm


def test_a_thousand_members_know_of_a_newcomer_and_of_a_death_and_bury_nobody_alive():
    for seed in range(3):
        swarm = Swarm(1000, "large", seed)
        assert swarm.newcomer_s() < 5
        assert 12 < swarm.death_s() < 30  # no suspicion is shorter than 4 * log10(n) probes
        assert not swarm.is_buried_alive()


@pytest.mark.exhaustive
def test_a_network_that_loses_nearly_everything_does_bury_the_living():
    assert Swarm(1000, "large", 0, loss=0.97).is_buried_alive()
