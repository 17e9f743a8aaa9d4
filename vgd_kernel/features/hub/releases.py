"""Stores which hidden values a space has released to its viewers. Every function blocks.

A release applies to the whole space, as the mask does. Only a salted digest of the value is stored.
"""

import hmac
from collections.abc import Callable, Iterable

from vgd_kernel.services.store.store import Store
from vgd_kernel.system.sqlite import Database


class ReleaseTable:
    """The digests of the released values."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> set[str]:
        return {row[0] for row in self._database.read("SELECT digest FROM released_value")}

    def change(self, release: Iterable[str], hide: Iterable[str]) -> None:
        with self._database.transaction() as connection:
            for digest in release:
                connection.execute("INSERT OR IGNORE INTO released_value VALUES (?)", (digest,))
            for digest in hide:
                connection.execute("DELETE FROM released_value WHERE digest = ?", (digest,))


def digest_of(value: str, salt: str) -> str:
    """Return the ID of a hidden value; it is short enough to be typed in a command."""
    return hmac.new(salt.encode(), value.encode(errors="surrogatepass"), "sha256").hexdigest()[:16]


def releases(store: Store) -> Callable[[str], bool]:
    """Return a function that tests whether a value is released."""
    digests = store[ReleaseTable].all()
    if not digests:
        return lambda _: False
    salt = store.cluster_id()
    return lambda value: digest_of(value, salt) in digests
