"""Peer names and roles in certificates.

The name is a URI in the manner of SPIFFE (https://spiffe.io/docs/latest/spiffe-about):
``spiffe://DOMAIN/ROLE/NAME``.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal, Self, get_args

from vgd_kernel.model.errors import PlatformError

Role = Literal["worker", "client", "server"]
ROLES: tuple[Role, ...] = get_args(Role)

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")


@dataclass(frozen=True, slots=True)
class Peer:
    """The subject of a certificate.

    Attributes:
        domain: The trust domain; one per authority.
        role: Determines what the peer may do.
        name: Unique within its domain and role.
        serial: The certificate's serial number, for revocation.
    """

    domain: str
    role: Role
    name: str
    serial: int = 0

    @property
    def uri(self) -> str:
        """The SPIFFE URI in the certificate."""
        return f"spiffe://{self.domain}/{self.role}/{self.name}"

    def __str__(self) -> str:
        return f"{self.role} {self.name}"

    @classmethod
    def from_uri(cls, uri: str, serial: int = 0) -> Self | None:
        """Parse a SPIFFE URI; None if it is not a VGD name."""
        scheme, _, path = uri.partition("://")
        domain, role, name = (*path.split("/"), "", "", "")[:3]
        if scheme != "spiffe" or role not in ROLES or uri.count("/") != 4:
            return None
        return cls(domain, role, name, serial)

    @classmethod
    def from_tls(cls, certificate: Mapping[str, Any]) -> Self | None:
        """Parse the result of ``getpeercert()``; None if it has no VGD name."""
        serial = int(certificate.get("serialNumber", "0"), 16)
        for kind, text in certificate.get("subjectAltName", ()):
            if kind == "URI" and (peer := cls.from_uri(text, serial)) is not None:
                return peer
        return None


def check_name(text: str) -> str:
    """Validate a name for use in a certificate, and return it.

    Raises:
        PlatformError: It is invalid.
    """
    if not _NAME.fullmatch(text):
        raise PlatformError(
            f"Invalid name {text!r}. Use at most 63 letters, digits, dots, hyphens and "
            "underscores, such as edge-1."
        )
    return text
