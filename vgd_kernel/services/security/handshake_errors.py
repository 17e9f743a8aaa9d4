"""Explains failed TLS handshakes in plain language."""

import logging
import ssl
import time

JOIN = (
    "Run `vgd ca token NAME` on the server's machine, then `vgd worker --join` with that token on "
    "the other machine."
)
"""The two commands that make a machine a member."""

_PEER_REJECTED = {
    "expired": "its certificate has expired, or this machine's clock is ahead",
    "not yet valid": "its certificate is not valid yet: compare the clocks of both machines",
    "revoked": "its certificate was revoked",
    "issuer": "its certificate is from another authority",
    "self-signed": "its certificate is from another authority",
}
"""Explanations by OpenSSL's `verify_message`, for when this side rejects the peer."""

_REJECTED_BY_PEER = {
    "ALERT_CERTIFICATE_EXPIRED": (
        "it reports that our certificate has expired, according to its clock"
    ),
    "ALERT_BAD_CERTIFICATE": "it rejected our certificate; its clock may be behind",
    "ALERT_CERTIFICATE_REVOKED": "it reports that our certificate was revoked",
    "ALERT_UNKNOWN_CA": "it uses a different certificate authority",
    "CERTIFICATE_REQUIRED": "it requires a certificate, but none was presented",
    "WRONG_VERSION_NUMBER": "it does not use TLS",
}
"""Explanations by OpenSSL's reason name, for when the peer rejects this side."""

_CLOCK_REASONS = {
    _PEER_REJECTED["expired"],
    _PEER_REJECTED["not yet valid"],
    _REJECTED_BY_PEER["ALERT_CERTIFICATE_EXPIRED"],
    _REJECTED_BY_PEER["ALERT_BAD_CERTIFICATE"],
}


def tls_reason(error: BaseException) -> str:
    """Explain the TLS failure in an error or its causes; empty if there is none."""
    cause: BaseException | None = error
    while cause is not None and not isinstance(cause, ssl.SSLError):
        # tornado keeps what ended a stream in `real_error`
        cause = getattr(cause, "real_error", None) or cause.__cause__ or cause.__context__
    if cause is None:
        return ""
    message = str(getattr(cause, "verify_message", None) or "")
    reason = str(cause.reason or "")
    if reason == "WRONG_ROLE":
        return message
    explanations = [text for part, text in _PEER_REJECTED.items() if part in message]
    explanations += [text for part, text in _REJECTED_BY_PEER.items() if part in reason]
    return explanations[0] if explanations else f"TLS failed: {cause}"


REPEAT_AFTER_S = 3600.0
MAX_PEERS = 1000


class HandshakeLog(logging.Filter):
    """Replaces Tornado's raw line for each failed handshake of Dask, which retries twice a second.

    A failure that a wrong clock explains is logged in words, once an hour for each peer. Other
    errors pass unchanged.
    """

    def __init__(self) -> None:
        super().__init__()
        self._logged_s: dict[tuple[str, str], float] = {}

    def filter(self, record: logging.LogRecord) -> bool:
        if not str(record.msg).startswith("SSL Error on") or not isinstance(record.args, tuple):
            return True
        *_, peer, error = record.args
        reason = tls_reason(error) if isinstance(error, ssl.SSLError) else ""
        if reason not in _CLOCK_REASONS:
            return True
        key = str(peer[0] if isinstance(peer, tuple) else "another machine"), reason
        now_s = time.monotonic()
        if now_s - self._logged_s.get(key, -REPEAT_AFTER_S) < REPEAT_AFTER_S:
            return False
        if len(self._logged_s) >= MAX_PEERS:
            self._logged_s.clear()
        self._logged_s[key] = now_s
        record.msg, record.args = "Cannot establish a secure connection with %s: %s", key
        return True
