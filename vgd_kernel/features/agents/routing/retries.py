"""Maps HTTP statuses and network errors to call failures, and decides on retries. No I/O.

A call that the target did not accept is retried. One that may have run is retried only if it is
idempotent or the policy allows it: a dead letter is better than a second payment. A rejected call
is not retried, except once with renewed credentials.

Delays double, with equal jitter, so that callers that failed together do not retry together
(Brooker, "Exponential Backoff And Jitter").
"""

import time
from collections.abc import Mapping
from dataclasses import dataclass
from http.client import responses
from typing import Any

from vgd_kernel.features.agents.calls import CallFailedError, Outcome
from vgd_kernel.system.retry import backoff_s, parse_retry_after
from vgd_kernel.toolkit.runtime.circuits import BreakerPolicy

MAX_DELAY_S = 60.0
"""The maximum retry delay; a call with a longer ``Retry-After`` is not retried."""


_OUTCOMES: Mapping[int, Outcome] = {
    408: "unsent", 429: "unsent", 503: "unsent", 500: "unknown", 502: "unknown", 504: "unknown",
}  # fmt: skip
_NEVER_CONNECTED = ("ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH")
_CUT = ("ECONNRESET", "EPIPE", "ETIMEDOUT", "EUNKNOWN")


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


def status_failure(status: int, headers: Mapping[str, Any], body: str = "") -> CallFailedError:
    """Return the error for an unsuccessful status; header names must be lowercase."""
    text = f"HTTP {status} {responses.get(status, '')}".strip()
    if reason := " ".join((body[:300] or str(headers.get("www-authenticate", ""))[:300]).split()):
        text += f" ({reason})"
    if status in (401, 403):
        error = CallFailedError(
            f"{text}. The credentials may be missing, invalid or expired. Enter new ones under "
            "Authentication in the config node.",
            "EAUTH",
        )
    elif "location" in headers and status < 400:
        text += f" to {headers['location']:.200}. Call that address instead."
        error = CallFailedError(text, "ESTATUS")
    else:
        outcome = _OUTCOMES.get(status, "refused")
        delay_s = parse_retry_after(str(headers.get("retry-after", "")), time.time()) or 0.0
        error = CallFailedError(f"{text}.", "ESTATUS", outcome, delay_s)
    error.cause["status"] = status
    return error


def network_failure(text: str, code: str) -> CallFailedError:
    """Return the error for a request that got no response, given the system's error code."""
    if code in _NEVER_CONNECTED:
        advice = "Start the service, or correct the address."
        return CallFailedError(f"{text}; {advice}", code, "unsent")
    if code in _CUT:
        advice = "The service may have stopped. Check its log."
        return CallFailedError(f"The connection failed ({text}). {advice}", code, "unknown")
    return CallFailedError(f"{text}. Check the address and the TLS settings.", code)
