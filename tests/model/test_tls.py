"""Private authorities that Node.js and older Pythons take are taken by every Python."""

import ssl
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from vgd_kernel.model.net.tls import relax_x509_checks
from vgd_kernel.services.security.certificates import key_to_pem, new_key


@pytest.fixture
def plant(tmp_path):
    """Write an authority that only says it is one, and a machine's certificate and key."""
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
        (tmp_path / file).write_bytes(certificate.public_bytes(serialization.Encoding.PEM))

    write("ca.pem", "ca", authority_key.public_key(), x509.BasicConstraints(True, None))
    write(
        "own.pem", "plant", key.public_key(), x509.SubjectAlternativeName([x509.DNSName("plant")])
    )
    (tmp_path / "own.key").write_bytes(key_to_pem(key))
    return tmp_path


def shake_hands(client: ssl.SSLContext, server: ssl.SSLContext) -> None:
    """Let two ends of a connection in memory greet each other."""
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = [
        client.wrap_bio(back, there, server_hostname="plant"),
        server.wrap_bio(there, back, server_side=True),
    ]
    while ends:
        for end in list(ends):
            try:
                end.do_handshake()
                ends.remove(end)
            except ssl.SSLWantReadError:
                continue


def test_a_plain_private_authority_is_trusted_also_where_python_is_strict(plant):
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(plant / "own.pem", plant / "own.key")

    def client() -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=plant / "ca.pem")
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # the default since Python 3.13
        return context

    with pytest.raises(ssl.SSLCertVerificationError):
        shake_hands(client(), server)
    shake_hands(relax_x509_checks(client()), server)
