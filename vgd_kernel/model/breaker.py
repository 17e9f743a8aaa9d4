"""The circuit breaker of one target; pure. Source: Nygard, Release It!, "Circuit Breaker".

*Closed*: every attempt is let through, and failures in a row are counted. At the policy's number it
*opens*: attempts are refused at once, so that a target that is down costs no time-outs and gets
room to recover. When the time is over it is *half open*: one attempt, the probe, is let through.
Any answer of the target closes the circuit, a refusal too; a failed probe opens it again.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

Permit = Literal["closed", "probe", "open"]
"""On what terms an attempt is made; with ``open`` it is not."""


@dataclass(frozen=True, slots=True)
class Policy:
    """How patient the router is with a target.

    Attributes:
        timeout_s: For one attempt, connecting included.
        attempts: Most attempts of one call.
        backoff_s: Longest pause after the first attempt; it doubles with each.
        repeats_all: Try again even what may have been done already.
        trips_after: Failed attempts in a row that open the circuit; 0: it never opens.
        open_s: How long it then stays open.
        most_bytes: Largest answer.
    """

    timeout_s: float = 60.0
    attempts: int = 3
    backoff_s: float = 0.5
    repeats_all: bool = False
    trips_after: int = 5
    open_s: float = 30.0
    most_bytes: int = 16 * 2**20


@dataclass(slots=True)
class Breaker:
    """See the module. Times are seconds of any one clock.

    Attributes:
        policy: When it opens, and for how long.
        failures: In a row.
        until_s: End of the open time; None while it is closed.
        is_probing: A probe is under way.
        waiting: Attempts that are under way.
        has_answered: The target was alive at some time.
    """

    policy: Policy
    failures: int = 0
    until_s: float | None = None
    is_probing: bool = False
    waiting: int = 0
    has_answered: bool = False

    def admit(self, now_s: float) -> Permit:
        """Decide on an attempt; one that is made must be told to `settle`."""
        if self.until_s is not None and (now_s < self.until_s or self.is_probing):
            return "open"
        self.waiting += 1
        if self.until_s is None:
            return "closed"
        self.is_probing = True
        return "probe"

    def settle(self, permit: Permit, now_s: float, *, is_alive: bool | None) -> None:
        """Take what an attempt has shown of the target; None: nothing, it was given up."""
        self.waiting -= permit != "open"
        if permit == "probe":
            self.is_probing = False
        if is_alive:
            self.has_answered = True
            self.reset()
        elif is_alive is not None:
            self.failures += 1
            trips = self.until_s is None and 0 < self.policy.trips_after <= self.failures
            if trips or (permit == "probe" and self.until_s is not None):
                self.trip(now_s)

    def trip(self, now_s: float) -> None:
        """Open the circuit."""
        self.until_s = now_s + self.policy.open_s

    def left_s(self, now_s: float) -> float:
        """Return how long it takes until an attempt is let through."""
        return max(0.0, (self.until_s or now_s) - now_s)

    def reset(self) -> None:
        """Close the circuit."""
        self.failures, self.until_s = 0, None
