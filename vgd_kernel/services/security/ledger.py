"""The certificate authority's record of issued certificates and enrollment tokens."""

import json
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Self

import msgspec

from vgd_kernel.services.security.migrations import migrated_ledger
from vgd_kernel.services.security.names import Peer, Role

GRACE_S = 90 * 24 * 3600.0
"""How long after expiry a worker's certificate can be renewed, and so must stay revocable. A device
may be switched off for a season."""


@dataclass(frozen=True, slots=True)
class Issued:
    """An issued certificate; times are wall-clock seconds.

    Attributes:
        serial: Its serial number, in hexadecimal.
        hosts: Its host names and addresses.
        revoked_s: The time of revocation, or None.
        key: SHA-256 of its public key; empty if it is unknown.
    """

    name: str
    role: Role
    serial: str
    hosts: tuple[str, ...]
    issued_s: float
    expires_s: float
    revoked_s: float | None = None
    key: str = ""

    def state(self, now_s: float) -> str:
        """Return ``revoked``, ``expired`` or ``valid``."""
        if self.revoked_s is not None:
            return "revoked"
        return "expired" if self.expires_s <= now_s else "valid"


@dataclass(frozen=True, slots=True)
class Invitation:
    """An enrollment token.

    Attributes:
        digest: SHA-256 of its secret, which is not stored.
        name: The name for the certificate; with `uses`, the prefix of the names.
        uses: How many workers a shared token admits; None for a single-name token.
        keys: SHA-256 of each admitted public key, for recognizing retries.
    """

    digest: str
    name: str
    role: Role
    expires_s: float
    uses: int | None = None
    keys: tuple[str, ...] = ()

    @property
    def id(self) -> str:
        """Identifies it in lists, without revealing its secret."""
        return self.digest[:8]

    @property
    def limit(self) -> int:
        """How many machines it admits."""
        return self.uses or 1

    def state(self, now_s: float) -> str:
        """Return ``expired``, ``used`` or ``valid``."""
        if self.expires_s <= now_s:
            return "expired"
        return "used" if len(self.keys) >= self.limit else "valid"


@dataclass(frozen=True, slots=True)
class Ledger:
    """An immutable record of one domain's certificates and tokens."""

    domain: str
    issued: tuple[Issued, ...] = ()
    invitations: tuple[Invitation, ...] = ()

    def with_issued(
        self, peer: Peer, hosts: tuple[str, ...], key: str, *, now: float, until: float
    ) -> Self:
        """Return the ledger with a new certificate, and without obsolete ones."""
        entry = Issued(peer.name, peer.role, f"{peer.serial:x}", hosts, now, until, key=key)
        return replace(self, issued=(*self._alive(now), entry))

    def with_revoked(self, name: str, now_s: float) -> tuple[Self, int]:
        """Revoke a name's certificates and tokens; return the new ledger and their number."""
        alive = {entry.serial for entry in self._alive(now_s)}
        issued = tuple(
            replace(entry, revoked_s=now_s)
            if entry.name == name and entry.revoked_s is None and entry.serial in alive
            else entry
            for entry in self.issued
        )
        remaining = tuple(entry for entry in self.invitations if entry.name != name)
        changed = sum(old is not new for old, new in zip(self.issued, issued, strict=True))
        changed += sum(e.name == name and len(e.keys) < e.limit for e in self.invitations)
        return replace(self, issued=issued, invitations=remaining), changed

    def with_certificates_of(self, other: Ledger) -> Self:
        """Return the ledger with another copy's certificates; a revocation in either one holds."""
        both = sorted((*self.issued, *other.issued), key=lambda entry: entry.issued_s)
        revoked = {entry.serial: entry for entry in both if entry.revoked_s is not None}
        return replace(self, issued=tuple(({e.serial: e for e in both} | revoked).values()))

    def with_invitation(self, invitation: Invitation, now_s: float) -> Self:
        """Return the ledger with one more token, without those that have expired."""
        remaining = (entry for entry in self.invitations if entry.expires_s > now_s)
        return replace(self, invitations=(*remaining, invitation))

    def without(self, invitation: Invitation) -> Self:
        """Return the ledger without a token."""
        return replace(self, invitations=tuple(e for e in self.invitations if e != invitation))

    def with_admitted(self, invitation: Invitation, key: str) -> Self:
        used = replace(invitation, keys=tuple(dict.fromkeys((*invitation.keys, key))))
        invitations = (used if entry == invitation else entry for entry in self.invitations)
        return replace(self, invitations=tuple(invitations))

    def _alive(self, now_s: float) -> tuple[Issued, ...]:
        """Return the unexpired certificates; each worker's newest one gets a grace period."""
        newest = {entry.name: entry for entry in self.issued if entry.role == "worker"}
        return tuple(
            entry
            for entry in self.issued
            if entry.expires_s + (GRACE_S if newest.get(entry.name) is entry else 0.0) > now_s
        )

    def to_text(self) -> str:
        """Return it as JSON."""
        data = {"domain": self.domain, "issued": self.issued, "invitations": self.invitations}
        return json.dumps(msgspec.to_builtins(data))

    @classmethod
    @lru_cache(maxsize=1)  # each device that joins or returns has it read
    def from_text(cls, text: str) -> Self:
        """Read what `to_text` wrote.

        Raises:
            ValueError: It is not a ledger.
        """
        try:
            data = migrated_ledger(json.loads(text))
            issued = (Issued(**{**e, "hosts": tuple(e["hosts"])}) for e in data["issued"])
            invitations = (
                Invitation(**{**e, "keys": tuple(e.get("keys", ()))}) for e in data["invitations"]
            )
            return cls(data["domain"], tuple(issued), tuple(invitations))
        except (TypeError, KeyError) as error:
            raise ValueError(f"not a ledger: {error}") from None
