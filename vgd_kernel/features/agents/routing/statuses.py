"""Maps HTTP statuses and network errors to call failures, for all HTTP-based protocols."""

from __future__ import annotations

import time
from collections.abc import Mapping
from http.client import responses
from typing import Any

from vgd_kernel.features.agents.calls import CallFailedError, Outcome
from vgd_kernel.system.retry import parse_retry_after

_OUTCOMES: Mapping[int, Outcome] = {
    408: "unsent", 429: "unsent", 503: "unsent", 500: "unknown", 502: "unknown", 504: "unknown",
}  # fmt: skip
_NEVER_CONNECTED = ("ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH")
_CUT = ("ECONNRESET", "EPIPE", "ETIMEDOUT", "EUNKNOWN")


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
    """Return the error for a request without an answer; the code is the system's."""
    if code in _NEVER_CONNECTED:
        advice = "Start the service, or correct the address."
        return CallFailedError(f"{text}; {advice}", code, "unsent")
    if code in _CUT:
        advice = "The service may have stopped. Check its log."
        return CallFailedError(f"The connection failed ({text}). {advice}", code, "unknown")
    return CallFailedError(f"{text}. Check the address and the TLS settings.", code)
