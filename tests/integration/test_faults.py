"""Faults in a random order, on real processes under load: nothing is lost, nothing runs twice."""

import re
import signal

import pytest
from faults.faults import FAULTS, freeze, play
from faults.trial import NAME, Trial
from waiting import until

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


@pytest.mark.long("integration/test_ledger.py")
@pytest.mark.timeout(600)
async def test_the_log_of_a_frozen_worker_is_delivered_after_it_has_died(tmp_path):
    trial = Trial(tmp_path, silent_after_s=6)
    (tmp_path / "paced").touch()
    async with trial.running():
        with trial.wish("bulky", "slow"):  # the messages then wait in the middle's log
            await until(lambda: trial.logged_bytes > 48_000_000)
        await freeze(trial, "middle")
        assert trial.stranded
        assert await trial.complaints() == []


@pytest.mark.long("integration/test_ledger.py")
@pytest.mark.timeout(600)
async def test_the_log_of_a_killed_worker_is_delivered_first(tmp_path):
    trial = Trial(tmp_path)
    (tmp_path / "paced").touch()
    async with trial.running():
        with trial.wish("bulky", "slow"):
            await until(lambda: trial.logged_bytes > 48_000_000)
        trial.signal("middle", signal.SIGKILL)
        await trial.goes_on()
        assert await trial.complaints() == []
