"""Decides which pods need a new certificate, and builds their Secret. No I/O.

The server is the authority, and renews the certificate of a running worker over its link. The
Secret is what a container starts with, so it is renewed as well, after half of a lifetime.
"""

import base64
from collections.abc import Iterable, Mapping

from cryptography import x509
from cryptography.exceptions import InvalidSignature

from vgd_kernel.services.security.certificates import half_life_s
from vgd_kernel.services.security.identity import AUTHORITY, REVOKED


def due(
    pods: Iterable[str], data: Mapping[str, str], authority: Mapping[str, str], now_s: float
) -> list[str]:
    """Return the pods whose certificate is missing, past its half-life, revoked or foreign.

    ``data`` is the Secret's data. ``authority`` has the server's ``authority`` and ``revoked`` as
    PEM.
    """
    root = x509.load_pem_x509_certificate(authority["authority"].encode())
    revoked = {each.serial_number for each in x509.load_pem_x509_crl(authority["revoked"].encode())}

    def is_good(pod: str) -> bool:
        try:
            certificate = x509.load_pem_x509_certificate(base64.b64decode(data[f"{pod}.crt"]))
            certificate.verify_directly_issued_by(root)
        except KeyError, ValueError, InvalidSignature:
            return False
        is_young = now_s < half_life_s(certificate)
        return is_young and f"{pod}.key" in data and certificate.serial_number not in revoked

    return [pod for pod in pods if not is_good(pod)]


def renewed(
    data: Mapping[str, str],
    authority: Mapping[str, str],
    keys: Mapping[str, str],
    certificates: Mapping[str, str],
) -> dict[str, str]:
    """Return the data of a Secret with new keys and certificates, which are PEM by pod."""
    files = {
        AUTHORITY: authority["authority"],
        REVOKED: authority["revoked"],
        **{f"{pod}.key": text for pod, text in keys.items()},
        **{f"{pod}.crt": text for pod, text in certificates.items()},
    }
    encoded = {name: base64.b64encode(text.encode()).decode() for name, text in files.items()}
    return {**data, **encoded}
