"""Builds and inspects X.509 certificates, requests and revocation lists; no I/O."""

import hashlib
import ipaddress
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from vgd_kernel.services.security.curve import derive_curve_keys, from_z85, to_z85
from vgd_kernel.services.security.names import Peer

CURVE_OID = x509.ObjectIdentifier(
    "1.2.840.113556.1.8000.2554.53484.53729.21300.23189.47991.11311608.15915611"
)
"""Extension with the public CURVE key (32 bytes as an OCTET STRING). Below 1.2.840.113556.1.8000.
2554 anybody may put a UUID in seven short numbers; this one is version 5 of
``curve.visualgriddev``. Go refuses a certificate with a number of more than 31 bits in an OID."""

LONG_CURVE_OID = x509.ObjectIdentifier("2.25.277709062057570997525768011251576920667")
"""The same UUID as one number (ITU-T X.667), as in older certificates; read, never written."""

SKEW = timedelta(hours=1)
"""Certificates are backdated by this much for clock skew, as Let's Encrypt does."""

AUTHORITY_LIFETIME = timedelta(days=3650)

_OCTETS = b"\x04\x20"  # DER: an OCTET STRING of 32 bytes


def new_key() -> ec.EllipticCurvePrivateKey:
    """Return a new private key: P-256, the cheapest in a handshake (0.4 ms)."""
    return ec.generate_private_key(ec.SECP256R1())


def key_to_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    )


def to_pem(
    document: x509.Certificate | x509.CertificateSigningRequest | x509.CertificateRevocationList,
) -> bytes:
    return document.public_bytes(serialization.Encoding.PEM)


def make_root(key: ec.EllipticCurvePrivateKey, domain: str, now: datetime) -> x509.Certificate:
    """Return an authority's self-signed certificate."""
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, f"VisualGridDev {domain}")])
    usage = _usage(authority=True)
    return (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - SKEW)
        .not_valid_after(now + AUTHORITY_LIFETIME)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(usage, critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .sign(key, hashes.SHA256())
    )


def make_request(key: ec.EllipticCurvePrivateKey) -> x509.CertificateSigningRequest:
    """Return a signing request with the TLS and CURVE public keys, and no names."""
    public = from_z85(derive_curve_keys(key).public)
    curve = x509.UnrecognizedExtension(CURVE_OID, _OCTETS + public)
    builder = x509.CertificateSigningRequestBuilder().subject_name(x509.Name([]))
    return builder.add_extension(curve, critical=False).sign(key, hashes.SHA256())


def make_certificate(
    request: x509.CertificateSigningRequest,
    peer: Peer,
    hosts: Iterable[str],
    *,
    root: x509.Certificate,
    root_key: ec.EllipticCurvePrivateKey,
    now: datetime,
    lifetime: timedelta,
) -> x509.Certificate:
    """Issue a certificate for a request whose signature was already checked.

    ``peer`` gives its name and serial number. ``hosts`` are host names and addresses, for programs
    that verify them.
    """
    names: list[x509.GeneralName] = [x509.UniformResourceIdentifier(peer.uri)]
    curve = x509.UnrecognizedExtension(CURVE_OID, _curve_extension(request.extensions))
    usages = [ExtendedKeyUsageOID.CLIENT_AUTH, ExtendedKeyUsageOID.SERVER_AUTH]
    issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(root_key.public_key())
    own = x509.SubjectKeyIdentifier.from_public_key(request.public_key())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, peer.name)])
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(root.subject)
        .public_key(request.public_key())
        .serial_number(peer.serial)
        .not_valid_before(now - SKEW)
        .not_valid_after(min(now + lifetime, root.not_valid_after_utc))
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_usage(authority=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .add_extension(
            x509.SubjectAlternativeName([*names, *map(_host_name, hosts)]), critical=False
        )
        .add_extension(issuer, critical=False)
        .add_extension(own, critical=False)
        .add_extension(curve, critical=False)
        .sign(root_key, hashes.SHA256())
    )


def make_revocations(
    revoked: Mapping[int, datetime],
    *,
    previous: x509.CertificateRevocationList | None,
    root: x509.Certificate,
    root_key: ec.EllipticCurvePrivateKey,
    now: datetime,
) -> x509.CertificateRevocationList:
    """Return a revocation list that OpenSSL prefers to the previous one.

    OpenSSL takes the list with the latest ``thisUpdate``, in whole seconds, and none from the
    future; so the first one is dated back, and each further one is later by a second at least.
    """
    issued, number = now - 2 * SKEW, 1
    if previous is not None:
        issued = max(issued, previous.last_update_utc + timedelta(seconds=1))
        # after a restore, workers may hold later lists than the previous one
        number = max(number_of(previous) + 1, int(now.timestamp()))
    builder = (
        x509.CertificateRevocationListBuilder()
        .issuer_name(root.subject)
        .last_update(issued)
        .next_update(root.not_valid_after_utc)
        .add_extension(x509.CRLNumber(number), critical=False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(root_key.public_key()),
            critical=False,
        )
    )
    for serial, when in revoked.items():
        entry = x509.RevokedCertificateBuilder().serial_number(serial).revocation_date(when)
        builder = builder.add_revoked_certificate(entry.build())
    return builder.sign(root_key, hashes.SHA256())


def number_of(revocations: x509.CertificateRevocationList) -> int:
    """Return the number of a revocation list; a later one has a higher one."""
    return revocations.extensions.get_extension_for_class(x509.CRLNumber).value.crl_number


def peer_of_certificate(certificate: x509.Certificate) -> Peer | None:
    """Return a certificate's subject, or None if it has no VGD name."""
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return None
    for uri in names.get_values_for_type(x509.UniformResourceIdentifier):
        if (peer := Peer.from_uri(uri, certificate.serial_number)) is not None:
            return peer
    return None


def curve_key_of(certificate: x509.Certificate) -> bytes:
    """Return the public CURVE key in a certificate, as Z85 text."""
    return to_z85(_curve_extension(certificate.extensions)[len(_OCTETS) :])


def has_long_oid(certificate: x509.Certificate) -> bool:
    """Return whether a certificate has the long OID, which Go programs reject."""
    return any(extension.oid == LONG_CURVE_OID for extension in certificate.extensions)


def half_life_s(certificate: x509.Certificate) -> float:
    """Return the wall-clock time when renewal is due; 0 with the long OID."""
    if has_long_oid(certificate):
        return 0.0
    begin, end = certificate.not_valid_before_utc + SKEW, certificate.not_valid_after_utc
    return (begin.timestamp() + end.timestamp()) / 2


def key_digest(certificate: x509.Certificate | x509.CertificateSigningRequest) -> str:
    """Return the SHA-256 of a certificate's public key, which a renewal keeps."""
    key = certificate.public_key().public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    return hashlib.sha256(key).hexdigest()


def _curve_extension(extensions: x509.Extensions) -> bytes:
    try:
        extension = extensions.get_extension_for_oid(CURVE_OID).value
    except x509.ExtensionNotFound:
        extension = extensions.get_extension_for_oid(LONG_CURVE_OID).value
    assert isinstance(extension, x509.UnrecognizedExtension)
    return extension.value


def at(time_s: float) -> datetime:
    """Convert epoch seconds to a UTC datetime without fractions."""
    return datetime.fromtimestamp(int(time_s), UTC)


def _host_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _usage(*, authority: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not authority,
        key_cert_sign=authority,
        crl_sign=authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )
