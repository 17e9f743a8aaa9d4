"""A pinned worker without its server: the trial of the benchmark, without cables."""

import pytest
from mesh.alone import trial

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


async def test_a_rebooted_worker_runs_alone_is_adopted_and_has_the_same_table(tmp_path):
    outcome = await trial(tmp_path, None)
    assert (outcome.restarts, outcome.lost_rows) == (0, 0)
