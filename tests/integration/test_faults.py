"""Faults in a random order, on real processes under load: nothing is lost, nothing runs twice."""

import re

import pytest
from faults.faults import FAULTS, play
from faults.trial import NAME, Trial

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]

FEW = [fault for fault in FAULTS if not re.search("freezes|server is down|kills three", fault.name)]
"""The other three take most of the time, and have tests of their own without the load."""


@pytest.mark.long("integration/test_ledger.py")
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("faults", "seed"),
    [(FEW, 1), *((FAULTS, n) for n in (1, 2, 3, 4))],
)
async def test_whatever_dies_no_message_is_lost_and_order_holds(tmp_path, faults, seed):
    trial = Trial(tmp_path, silent_after_s=6)  # only the worker that is frozen is so silent
    (tmp_path / "paced").touch()
    async with trial.running():
        await play(trial, seed, faults)
        assert await trial.complaints() == [], trial.service.journal(NAME).read("log")
