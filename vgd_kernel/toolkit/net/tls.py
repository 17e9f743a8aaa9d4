"""Makes TLS clients accept the same certificates on every Python version."""

import ssl


def relax_x509_checks(context: ssl.SSLContext) -> ssl.SSLContext:
    """Make a client context accept the CAs that Node.js and browsers do, and return it.

    Since Python 3.13, default contexts require every extension that RFC 5280 names, and a private
    CA from a plain ``openssl req -x509`` lacks some. The chain, validity period, names and basic
    constraints are still checked.
    """
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
