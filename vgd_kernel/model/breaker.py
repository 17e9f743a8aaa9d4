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
"""The breaker's decision about an attempt. ``open`` means that it is rejected."""


@dataclass(frozen=True, slots=True)
class BreakerPolicy:
    """Timeouts, retries and circuit breaker thresholds for calls to one target.

    Attributes:
        timeout_s: The timeout of one attempt, including connecting.
        attempts: The maximum number of attempts per call.
        backoff_s: The maximum delay after the first attempt. It doubles with each retry.
        repeats_all: Retry even a call that may already have taken effect.
        trips_after: The number of consecutive failures that open the circuit, or 0 for never.
        open_s: How long the circuit stays open.
        most_bytes: The maximum response size.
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
    """The circuit breaker of one target, as a pure state machine (Nygard, *Release It!*).

    While it is *closed*, attempts pass and consecutive failures are counted. At the policy's
    threshold it *opens* and rejects attempts, so a target that is down causes no timeouts and can
    recover. After that it is *half open* and allows one attempt, the probe. Any response closes the
    circuit, even a rejection. A failed probe opens it again.

    Attributes:
        policy: When it opens, and for how long.
        failures: The number of consecutive failures.
        until_s: The end of the open period on the caller's clock, or None while closed.
        is_probing: A probe is in progress.
        waiting: The number of attempts in progress.
        has_answered: The target has responded at least once.
    """

    policy: BreakerPolicy
    failures: int = 0
    until_s: float | None = None
    is_probing: bool = False
    waiting: int = 0
    has_answered: bool = False

    def admit(self, now_s: float) -> Permit:
        """Decide whether to allow an attempt. Pass the outcome of an allowed one to `settle`."""
        if self.until_s is not None and (now_s < self.until_s or self.is_probing):
            return "open"
        self.waiting += 1
        if self.until_s is None:
            return "closed"
        self.is_probing = True
        return "probe"

    def settle(self, permit: Permit, now_s: float, *, is_alive: bool | None) -> None:
        """Record the outcome of an attempt. ``is_alive`` is None if it was abandoned."""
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
        """Return the seconds until the next attempt is allowed."""
        return max(0.0, (self.until_s or now_s) - now_s)

    def reset(self) -> None:
        """Close the circuit."""
        self.failures, self.until_s = 0, None
