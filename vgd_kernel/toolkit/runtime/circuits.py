"""Circuit breakers for the outgoing connections of a node, which healing can inspect and open.

    circuits = Circuits(ctx)                              # once, in ``start``
    with circuits.attempt("db.example:5432") as attempt:  # raises CircuitOpenError while it is open
        try:
            rows = await query()
        except OSError:
            attempt.is_alive = False
            raise

Such a circuit never opens by itself, so a node behaves as if it had none until healing or a person
opens it. It closes again when a probe gets an answer.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Literal

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, RequestError

LIST, SWITCH = "circuits", "switch circuit"
"""The names of the queries that a node with circuits answers."""

MAX_TARGETS = 256
"""The limit per node. Beyond it, the least recently used target is evicted."""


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
        max_bytes: The maximum response size.
    """

    timeout_s: float = 60.0
    attempts: int = 3
    backoff_s: float = 0.5
    repeats_all: bool = False
    trips_after: int = 5
    open_s: float = 30.0
    max_bytes: int = 16 * 2**20


@dataclass(slots=True)
class Breaker:
    """The circuit breaker of one target, as a pure state machine (Nygard, *Release It!*).

    While it is *closed*, attempts pass and consecutive failures are counted. At the policy's
    threshold it *opens* and rejects attempts, so a target that is down causes no timeouts and can
    recover. After that it is *half open* and allows one attempt, the probe. Any response closes the
    circuit, even a rejection. A failed probe opens it again.

    Attributes:
        policy: When it opens, and for how long.
        until_s: The end of the open period on the caller's clock, or None while closed.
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


MANUAL = BreakerPolicy(trips_after=0, open_s=10.0)
"""Opens only on request, and then allows a probe every 10 s."""


class CircuitOpenError(RequestError):
    """A call that was not made, because the circuit to its target is open."""

    def __init__(self, target: str, left_s: float) -> None:
        super().__init__(
            f"The call was skipped because the circuit breaker for {target} is open. A trial call "
            f"is allowed in {left_s:.0f} s; if it succeeds, the circuit closes.",
            code="ECIRCUITOPEN",
        )


@dataclass(slots=True)
class Attempt:
    """The outcome of one call.

    Attributes:
        is_alive: Whether the target responded, even with a rejection. If it is not set, a block
            that ends without an exception counts as a response, and any other is ignored.
    """

    is_alive: bool | None = None


class Circuits:
    """The breakers of one node, by target."""

    def __init__(self, ctx: Context) -> None:
        """Register the `LIST` and `SWITCH` queries until the node stops."""
        self._now = ctx.now
        self._breakers: dict[str, Breaker] = {}
        ctx.offer(LIST, self._list, reads=True)
        ctx.offer(SWITCH, self._switch)

    def breaker(self, target: str, policy: BreakerPolicy = MANUAL) -> Breaker:
        """Return a target's breaker, which uses ``ctx.now``. The name must hold no secret."""
        breaker = self._breakers.pop(target) if target in self._breakers else Breaker(policy)
        self._breakers[target] = breaker
        if len(self._breakers) > MAX_TARGETS:
            del self._breakers[next(iter(self._breakers))]
        return breaker

    @contextmanager
    def attempt(self, target: str) -> Iterator[Attempt]:
        """Count the block as a call to a target.

        Raises:
            CircuitOpenError: The block is not run.
        """
        breaker = self.breaker(target)
        permit = breaker.admit(self._now())
        if permit == "open":
            raise CircuitOpenError(target, breaker.left_s(self._now()))
        attempt = Attempt()
        try:
            yield attempt
            attempt.is_alive = attempt.is_alive is not False
        finally:
            breaker.settle(permit, self._now(), is_alive=attempt.is_alive)

    def _list(self) -> list[dict[str, Any]]:
        return [
            {
                "target": target,
                "failures": breaker.failures,
                "waiting": breaker.waiting,
                "has_answered": breaker.has_answered,
                "is_open": breaker.until_s is not None,
            }
            for target, breaker in self._breakers.items()
        ]

    def _switch(self, target: str, is_open: bool) -> None:
        breaker = self._breakers.get(target)
        if breaker is None:
            known = ", ".join(list(self._breakers)[-8:]) or "none yet"
            raise FlowError(
                f"No connection to {target!s:.200} was found. Known connections: {known}."
            )
        if is_open:
            breaker.trip(self._now())
        else:
            breaker.reset()
