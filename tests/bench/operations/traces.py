"""Generated signals of a flow, one value a minute, with a fault at a known time or without one.

What false alarms ring for is in them on purpose: days and weekends, a batch at night, bursts,
deployments after which memory warms up, garbage collection, logs that grow and are rotated.
The faults end at limits, which favours a detector that watches limits.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

DAY, DAYS = 1440, 8
MEMORY_LIMIT, DISK_LIMIT, QUEUE_LIMIT = 1024.0, 100.0, 1000.0


@dataclass(frozen=True, slots=True)
class Trace:
    """Signals by name; the minutes in which the fault begins and is felt, 0 without one."""

    signals: dict[str, list[float]]
    onset: int = 0
    impact: int = 0


def generate(seed: int, fault: str = "") -> Trace:
    """Return eight days; ``leak``, ``disk`` or ``slow`` (a service behind the flow) on the last."""
    rng, minute = np.random.default_rng(seed), np.arange(DAY * DAYS)
    count = len(minute)
    onset = 7 * DAY + int(rng.integers(60, 300)) if fault else count
    hours_ill = np.clip(minute - onset, 0, None) / 60
    rate = _load(rng, minute)
    deployed = np.where(rng.random(count) < 0.5 / DAY, minute, 0)
    cost = np.cumprod(np.where(deployed > 0, rng.uniform(0.9, 1.12, count), 1.0))

    slowness = np.ones(count)
    if fault == "slow":
        slowness += np.clip(hours_ill / rng.uniform(0.5, 2), 0, 1) * rng.uniform(6, 15)
    room = np.percentile(rate, 99.5) * 1.6 / cost
    rate, room = np.minimum(rate, 0.9 * room), room / slowness**0.6
    queue = np.zeros(count)
    for now in range(min(onset, count), count):
        queue[now] = np.clip(queue[now - 1] + (rate[now] - room[now]) * 60, 0, 50 * QUEUE_LIMIT)
    busy = np.minimum(rate / room, 0.95)
    waiting = busy / (1 - busy)
    jitter = np.exp(np.abs(rng.standard_t(4, count)) * 0.12)
    p99_s = 0.012 * cost * slowness * (2.5 + waiting) * jitter + queue / room

    age = minute - np.maximum.accumulate(deployed)
    memory = rng.uniform(200, 350) + 90 * (1 - np.exp(-age / 150)) + 60 * rate / rate.max()
    memory += minute % rng.integers(25, 60) * rng.uniform(0.3, 1.2) + _drift(rng, count, 0.9, 6)
    logs = np.cumsum(rate / rate.mean()) % DAY / DAY * rng.uniform(4, 12)
    disk = rng.uniform(35, 60) + logs + _drift(rng, count, 0.9, 0.1)
    if fault == "leak":
        memory += hours_ill * rng.uniform(40, 150)
    if fault == "disk":
        disk += hours_ill * rng.uniform(3.5, 12)

    signals = {
        "messages": rate * 60,
        "failures": rng.poisson(rate * 60 * 2e-4),
        "queued": queue + waiting * np.exp(rng.standard_normal(count) * 0.5),
        "p99_s": p99_s,
        "memory": np.minimum(memory, MEMORY_LIMIT),
        "disk": np.minimum(disk, DISK_LIMIT),
    }
    lists = {name: values.tolist() for name, values in signals.items()}
    if not fault:
        return Trace(lists)
    is_felt = {"leak": memory >= MEMORY_LIMIT, "disk": disk >= DISK_LIMIT, "slow": p99_s > 0.25}
    felt = np.flatnonzero(is_felt[fault] & (minute > onset))
    return Trace(lists, onset, int(felt[0]) if len(felt) else count)


def _load(rng: np.random.Generator, minute: np.ndarray) -> np.ndarray:
    """Return messages a second."""
    count, hour, day = len(minute), minute % DAY / 60, minute // DAY
    rate = rng.uniform(50, 500) * (1 + rng.uniform(0.4, 0.8) * np.sin((hour - 9) / 12 * np.pi))
    rate *= np.where(day % 7 >= 5, rng.uniform(0.5, 0.8), 1.0)
    rate *= np.exp(_drift(rng, count, 0.95, 0.1) + rng.standard_normal(count) * 0.05)
    for start in np.flatnonzero(rng.random(count) < 3 / DAY):
        rate[start : start + int(rng.integers(2, 10))] *= rng.uniform(1.5, 3)
    return np.where((hour >= 2) & (hour < 2.5), rate + np.median(rate), rate)


def _drift(rng: np.random.Generator, count: int, memory: float, spread: float) -> np.ndarray:
    """Return noise of which each value keeps a share of the one before."""
    shocks = rng.standard_normal(count) * spread * (1 - memory**2) ** 0.5
    return np.convolve(shocks, memory ** np.arange(200))[:count]
