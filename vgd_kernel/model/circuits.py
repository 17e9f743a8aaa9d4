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

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.breaker import Breaker, BreakerPolicy
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, RequestError

LIST, SWITCH = "circuits", "switch circuit"
"""The names of the queries that a node with circuits answers."""

MAX_TARGETS = 256
"""The limit per node. Beyond it, the least recently used target is evicted."""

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
        """Return the state of each circuit of this node."""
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
        """Open or close the circuit to a target."""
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
