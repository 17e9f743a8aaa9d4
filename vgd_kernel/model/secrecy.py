"""Secret texts that this process knows, left out of all that it shows or writes down.

A node that gets a password says so (`conceal`); what goes to a canvas, a log, a journal or a
recording passes `redact`. Messages between nodes do not: there a secret may be needed. Whoever
writes the flow can still get it out (turned round, one letter at a time): this keeps secrets off
screens and out of files where nobody expects them, also in the forms that programs write them in.
"""

from __future__ import annotations

import json
from base64 import b64encode
from collections.abc import Iterator
from urllib.parse import quote, quote_plus

SHOWN = "[secret]"
"""What stands in the place of a secret."""

SHORTEST = 8
"""Characters of the shortest text that is left out; shorter ones stand in too much else."""

SHORTEST_LINE = 16
"""The same of a line of a longer secret, such as a key: logs are written line by line."""

MOST = 1000
"""Secrets that are remembered, the newest."""

_known: dict[str, None] = {}
_forms: list[str] = []


def conceal(text: str) -> None:
    """Show a text to nobody from now on.

    >>> conceal("open sesame"); redact("say open sesame, GET /?say=open%20sesame")
    'say [secret], GET /?say=[secret]'
    """
    if len(text) < SHORTEST or text in _known:
        return
    _known[text] = None
    while len(_known) > MOST:
        del _known[next(iter(_known))]
    found = {form for known in _known for form in _written(known) if len(form) >= SHORTEST}
    _forms[:] = sorted(found, key=len, reverse=True)


def redact(text: str) -> str:
    """Return a text without secrets."""
    if len(text) >= SHORTEST:
        for form in _forms:
            if form in text:
                text = text.replace(form, SHOWN)
    return text


def _written(secret: str) -> Iterator[str]:
    """Yield how a secret stands in texts: as it is, in JSON, in addresses, in Basic's base64."""
    yield secret
    yield repr(secret)[1:-1]
    yield json.dumps(secret)[1:-1]
    yield json.dumps(secret, ensure_ascii=False)[1:-1]
    yield quote(secret, safe="")
    yield quote_plus(secret)
    data = secret.encode("utf-8", "surrogatepass")
    for before in range(3):  # bytes that share a group of base64 with its begin
        encoded = b64encode(bytes(before) + data).decode()
        yield encoded[-(-before * 8 // 6) : (before + len(data)) * 8 // 6]
    yield from (line for line in secret.splitlines() if len(line) >= SHORTEST_LINE)
