"""A certificate from an authority that lacks the extensions that Python 3.13 asks for."""

import ssl
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from vgd_kernel.services.security.certificates import key_to_pem, new_key


def server_context(folder):
    """Write the authority to ``ca.pem``, and return the context of a server on localhost."""
    authority_key, key, now = new_key(), new_key(), datetime.now(UTC)

    def write(file, name, public_key, extension):
        certificate = (
            x509.CertificateBuilder()
            .subject_name(x509.Name.from_rfc4514_string(f"CN={name}"))
            .issuer_name(x509.Name.from_rfc4514_string("CN=ca"))
            .public_key(public_key)
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - timedelta(days=1))
            .not_valid_after(now + timedelta(days=1))
            .add_extension(extension, critical=False)
            .sign(authority_key, hashes.SHA256())
        )
        (folder / file).write_bytes(certificate.public_bytes(serialization.Encoding.PEM))

    write("ca.pem", "ca", authority_key.public_key(), x509.BasicConstraints(True, None))
    write(
        "own.pem",
        "plant",
        key.public_key(),
        x509.SubjectAlternativeName([x509.DNSName("localhost")]),
    )
    (folder / "own.key").write_bytes(key_to_pem(key))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "own.pem", folder / "own.key")
    return context
