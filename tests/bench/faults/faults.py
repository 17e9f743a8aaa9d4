"""The faults. Each returns the seconds until messages pass again that were sent after it."""

from __future__ import annotations

import os
import resource
import signal
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from random import Random

from waiting import until

from faults.trial import NAME, STATIONS, Trial

SMALL_FILE_BYTES = 100_000
"""Logs are smaller, what waits on disk for a worker is larger."""


@dataclass(frozen=True, slots=True)
class Fault:
    """A fault.

    Attributes:
        name: What happens.
        make: Makes it, at a station that a generator of random numbers chooses.
    """

    name: str
    make: Callable[[Trial, Random], Awaitable[float]]


async def _kill(trial: Trial, rng: Random) -> float:
    await trial.spare()
    trial.signal(rng.choice(STATIONS), signal.SIGKILL)
    return await trial.goes_on()


async def _freeze(trial: Trial, rng: Random) -> float:
    await trial.spare()
    return await freeze(trial, rng.choice(STATIONS))


async def freeze(trial: Trial, station: str) -> float:
    """Freeze the worker of a station until another one has taken over, and then kill it."""
    frozen = trial.pid_of(station)
    trial.signal(station, signal.SIGSTOP)
    life = trial.lives()[-1]
    if station != "sink":  # a frozen sender keeps the lock of its log, so nobody else can send it
        trial.stranded |= trial.outstanding(life)
    downtime_s = await trial.goes_on()
    os.kill(frozen, signal.SIGKILL)  # as its supervisor would; the server has not started it
    if station == "middle":  # a source may have died before it logged its last messages
        await until(lambda: not trial.outstanding(life), "the messages of the frozen worker")
    return downtime_s


async def _pause(trial: Trial, rng: Random) -> float:
    station = rng.choice(STATIONS)
    trial.signal(station, signal.SIGSTOP)
    if station == "source":
        await until(lambda: trial.stands_still)
    trial.signal(station, signal.SIGCONT)
    return await trial.goes_on()


async def _lose_scheduler(trial: Trial, rng: Random) -> float:
    trial.kill_scheduler()
    taken = await trial.goes_on()
    await trial.start_scheduler()
    return taken


async def _restart_server(trial: Trial, rng: Random) -> float:
    await trial.platform.stop()
    taken = await trial.goes_on()
    await trial.start_server()
    await until(lambda: trial.service.describe(NAME)["state"] == "running")
    return taken


async def _cut_cables(trial: Trial, rng: Random) -> float:
    with trial.wish("bulky"):
        trial.cables.cut()
        await until(lambda: trial.logged_bytes > 16_000_000)
    trial.cables.mend()
    return await trial.goes_on()


async def _fill_disk(trial: Trial, rng: Random) -> float:
    pid = trial.pid_of("source")
    before = resource.prlimit(pid, resource.RLIMIT_FSIZE)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (SMALL_FILE_BYTES, before[1]))
    with trial.wish("bulky"):
        trial.cables.cut()
        await until(lambda: trial.stands_still)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, before)
    trial.cables.mend()
    return await trial.goes_on()


async def _delay_packets(trial: Trial, rng: Random) -> float:
    trial.cables.delay_s = 0.05
    taken = await trial.goes_on()
    trial.cables.delay_s = 0.0
    return taken


async def _slow_down(trial: Trial, rng: Random) -> float:
    with trial.wish("bulky", "slow"):
        await until(lambda: trial.logged_bytes > 48_000_000)
    return await trial.goes_on()


async def _poison(trial: Trial, rng: Random) -> float:
    await trial.spare()
    known = len(trial.aside())
    (trial.folder / "poison").touch()
    await until(lambda: len(trial.aside()) > known)
    taken = await trial.goes_on()
    await until(lambda: trial.tells("crashed 3 times while processing it"))
    return taken


async def _set_clock(trial: Trial, rng: Random) -> float:
    wish = trial.folder / f"clock-{rng.choice(STATIONS)}"
    draft = wish.with_suffix(".draft")  # a station that reads an empty file fails its message
    draft.write_text(str(rng.choice((-3600, 3600))), "utf-8")
    draft.rename(wish)
    await until(lambda: not wish.exists())
    return await trial.goes_on()


FAULTS = (
    Fault("a worker is killed", _kill),
    Fault("a worker freezes", _freeze),
    Fault("a worker pauses briefly", _pause),
    Fault("the scheduler is killed", _lose_scheduler),
    Fault("the server is down", _restart_server),
    Fault("network partition, 16 MB backlog", _cut_cables),
    Fault("network partition, full disk", _fill_disk),
    Fault("50 ms of added network latency", _delay_packets),
    Fault("slow sink, 48 MB backlog", _slow_down),
    Fault("a message kills three workers", _poison),
    Fault("a clock jumps by an hour", _set_clock),
)


async def play(trial: Trial, seed: int, faults: Sequence[Fault] = FAULTS) -> dict[str, float]:
    """Make faults in a random order; return how long each was felt, in seconds."""
    rng = Random(seed)
    taken = {}
    for fault in rng.sample(faults, len(faults)):
        taken[fault.name] = await fault.make(trial, rng)
        print(f"{fault.name:40}{taken[fault.name]:8.2f} s", flush=True)
    return taken
