"""Private authorities that Node.js and older Pythons take are taken by every Python."""

import ssl
import subprocess

import pytest

from vgd_kernel.model.net.tls import relax_x509_checks

PLAIN = "basicConstraints = CA:TRUE"
"""All that the certificate of an authority needs for Node.js, browsers and older Pythons."""


@pytest.fixture
def plant(tmp_path):
    """An authority, and the certificate and key of a machine, as `openssl` makes them."""

    def openssl(command: str) -> None:
        subprocess.run(["openssl", *command.split()], check=True, capture_output=True, cwd=tmp_path)

    (tmp_path / "ca.cnf").write_text(
        f"[req]\ndistinguished_name=n\nx509_extensions=x\n[n]\n[x]\n{PLAIN}"
    )
    (tmp_path / "name.cnf").write_text("subjectAltName = DNS:plant")
    openssl(
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -config ca.cnf -keyout ca.key -out ca.pem"
    )
    openssl("req -newkey rsa:2048 -nodes -subj /CN=plant -keyout own.key -out own.csr")
    openssl(
        "x509 -req -in own.csr -CA ca.pem -CAkey ca.key -CAcreateserial "
        "-extfile name.cnf -out own.pem"
    )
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


@pytest.mark.needs("openssl")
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
