"""Faults in a random order, on real processes under load: nothing is lost, nothing runs twice."""

import pytest
from faults.faults import play
from faults.trial import Trial

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


@pytest.mark.timeout(600)
@pytest.mark.parametrize("seed", [1, *(pytest.param(n, marks=pytest.mark.long) for n in (2, 3, 4))])
async def test_whatever_dies_no_message_is_lost_and_order_holds(tmp_path, seed):
    trial = Trial(tmp_path, silent_after_s=6)  # only the worker that is frozen is so silent
    async with trial.running():
        await play(trial, seed)
        assert await trial.complaints() == []
