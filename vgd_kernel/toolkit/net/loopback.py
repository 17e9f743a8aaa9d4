"""Recognizes loopback hosts. It is not in `system.http`, because address parsing needs it too."""

import ipaddress


def is_loopback(host: str) -> bool:
    """Return whether a host name or IP address can only mean this machine.

    ``localhost.`` and ``app.localhost`` do not count: some resolvers look them up in DNS, and
    callers use this answer to decide whether they can do without TLS or a token.

    >>> is_loopback("LOCALHOST"), is_loopback("[::1]"), is_loopback("0.0.0.0")
    (True, True, False)
    """
    if host == "127.0.0.1" or host.lower() == "localhost":
        return True
    try:
        address = ipaddress.ip_address(host.strip("[]"))
    except ValueError:
        return False
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback
