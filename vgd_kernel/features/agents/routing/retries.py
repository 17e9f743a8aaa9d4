"""The retry policy of outgoing calls, without I/O.

A call that the target did not accept is retried. One that may have run is retried only if it is
idempotent or the policy allows it: a dead letter is better than a second payment. A rejected call
is not retried, except once with renewed credentials.

Delays double, with equal jitter, so that callers that failed together do not retry together
(Brooker, "Exponential Backoff And Jitter").
"""

from __future__ import annotations

from dataclasses import dataclass

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.model.runtime.circuits import BreakerPolicy
from vgd_kernel.system.retry import backoff_s

MAX_DELAY_S = 60.0
"""The maximum retry delay; a call with a longer ``Retry-After`` is not retried."""


@dataclass(slots=True)
class Retries:
    """The attempts of one call.

    Attributes:
        policy: How many, and how far apart.
        can_renew: New credentials can be had, and were not tried yet.
        failures: Attempts that count.
    """

    policy: BreakerPolicy
    can_renew: bool = False
    failures: int = 0

    def after(self, error: CallFailedError, *, is_repeatable: bool, chance: float) -> float | None:
        """Return the pause before the next attempt in seconds; None when there is none.

        Args:
            error: Of the last attempt.
            is_repeatable: The target may get the call twice.
            chance: A random number from 0 to 1.
        """
        if error.code == "EAUTH" and self.can_renew:
            self.can_renew = False
            return 0.0
        self.failures += 1
        is_safe = error.outcome == "unsent" or (
            error.outcome == "unknown" and (is_repeatable or self.policy.repeats_all)
        )
        is_over = self.failures >= self.policy.attempts or error.retry_after_s > MAX_DELAY_S
        if is_over or not is_safe:
            return None
        longest_s = backoff_s(self.failures - 1, self.policy.backoff_s, MAX_DELAY_S)
        return max(error.retry_after_s, longest_s * (1 + chance) / 2)
