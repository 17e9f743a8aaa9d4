"""What TLS clients trust, whichever Python runs them."""

from __future__ import annotations

import ssl


def as_usual(context: ssl.SSLContext) -> ssl.SSLContext:
    """Let a client's context take authorities as Node.js, browsers and older Pythons do; return it.

    Since Python 3.13 default contexts ask for every extension that RFC 5280 names. The certificate
    of a private authority that a plain ``openssl req -x509`` has made lacks some of them. Chain,
    times, names and basic constraints are checked as before.
    """
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
