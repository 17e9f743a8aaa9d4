"""SWIM with Lifeguard for thousands of members, simulated in steps of the gossip's interval.

kinship does not lend its state machine to Python, so this is a model of its rules with its own
numbers (`kinship.Config`), not its code. It follows the news about one member through all others:

- each member probes one other per interval, directly and then through ``indirect_checks`` others;
  who gets no answer suspects, and says so (SWIM, 4.2);
- news goes to ``gossip_nodes`` members per step until it was sent ``retransmit_mult * log(n)``
  times (SWIM, 4.1);
- a suspicion shrinks from its longest to its shortest time with each independent confirmation
  (Lifeguard, IV-B); who sees it expire says *dead*; a member that lives refutes it.

Left out, though they help the engine: news on probes, probes by TCP, exchanges of whole states.
Also left out: limits of bandwidth and CPU. The row of 500 is there to compare with the real one.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

import kinship
import numpy as np
from figures import Row, worst_of

from vgd_kernel.features.deployments.mesh.kinship_gossip import PACES

LOSS = 0.02
"""Share of packets that are lost."""


class News:
    """One rumour: who has it, and how often each will still send it."""

    def __init__(self, swarm: Swarm) -> None:
        self.has = np.zeros(swarm.count, bool)
        self._sends = np.zeros(swarm.count, int)
        self._swarm = swarm

    def tell(self, members: np.ndarray | list[int]) -> None:
        """Let some members have it."""
        members = np.asarray(members, int)
        fresh = members[~self.has[members]]
        self.has[fresh], self._sends[fresh] = True, self._swarm.retransmits

    def step(self) -> None:
        """Let everybody who has sends left gossip once."""
        swarm = self._swarm
        sends = np.minimum(self._sends, swarm.config.gossip_nodes)
        self._sends -= sends
        arrived = swarm.rng.binomial(sends.sum(), 1 - swarm.loss)
        self.tell(swarm.rng.integers(swarm.count, size=arrived))


class Swarm:
    """So many members at a pace; the news is about member 0."""

    def __init__(self, count: int, pace: str, seed: int, loss: float = LOSS) -> None:
        preset = kinship.Config.wan if pace == "wan" else kinship.Config.lan
        self.config = config = preset(keys=[bytes(range(32))], **PACES[pace])
        self.count, self.loss, self.rng = count, loss, np.random.default_rng(seed)
        self.retransmits = config.retransmit_mult * math.ceil(math.log10(count + 1))
        self._shortest_s = config.suspicion_mult * max(1, math.log10(count)) * config.probe_interval

    def newcomer_s(self) -> float:
        """Return the time until all know a member that has met one of them."""
        alive, steps = News(self), 0
        alive.tell([0, 1])
        while not alive.has.all():
            alive.step()
            steps += 1
            assert steps < 1000, "the news has died out"
        return steps * self.config.gossip_interval

    def death_s(self) -> float:
        """Return the time until all know that a member has died."""
        return self._follow(is_dead=True)[0]

    def is_buried_alive(self) -> bool:
        """Tell whether anybody declares a member dead that was suspected by mistake."""
        return self._follow(is_dead=False)[1]

    def _follow(self, *, is_dead: bool) -> tuple[float, bool]:
        config, step_s = self.config, self.config.gossip_interval
        needed = min(config.expected_confirmations, self.count - 2)
        suspicions: dict[int, News] = {}  # by who suspects on its own account
        dead, refuted = News(self), News(self)
        since_s = np.full(self.count, np.inf)
        failing = (1 - (1 - self.loss) ** 2) * (1 - (1 - self.loss) ** 4) ** config.indirect_checks
        accusers, now_s = [] if is_dead else [1], 0.0
        while not (dead if is_dead else refuted).has[1:].all() and now_s < 600:
            now_s += step_s
            if now_s >= config.probe_interval:  # a probe has failed when its interval is over
                probes = self.rng.poisson(step_s / config.probe_interval * (is_dead or failing))
                accusers += self.rng.integers(1, self.count, size=probes).tolist()
            for accuser in accusers:
                if len(suspicions) <= needed:
                    suspicions.setdefault(accuser, News(self)).tell([accuser])
            accusers = []
            for news in (*suspicions.values(), dead, refuted):
                news.step()
            heard = sum((news.has for news in suspicions.values()), np.zeros(self.count, int))
            since_s[(heard > 0) & np.isinf(since_s)] = now_s
            if not is_dead and heard[0]:
                refuted.tell([0])
            confirmed = np.log(np.maximum(heard, 1)) / math.log(needed + 1)
            factor = config.suspicion_max_mult - (config.suspicion_max_mult - 1) * confirmed
            expired = (now_s - since_s >= factor * self._shortest_s) & ~refuted.has
            dead.tell(np.flatnonzero(expired[1:]) + 1)
        return now_s, bool(dead.has.any())


def simulated_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Simulated membership.

    A model of the gossip protocol's rules, not its code, runs at the pace `large` with 2% packet
    loss and no limit on bandwidth or CPU. Times are 95th percentiles over 100 seeds.
    """
    for count in (500, 1000, 10_000):
        swarms = [Swarm(count, "large", seed) for seed in range(10 if quick else 100)]
        name = f"simulated, {count:,} members"
        yield worst_of(f"{name}: all discover a new member", "s", [s.newcomer_s() for s in swarms])
        yield worst_of(f"{name}: all detect a crash", "s", [s.death_s() for s in swarms])
        yield Row(f"{name}: false failure reports", "", sum(s.is_buried_alive() for s in swarms))
