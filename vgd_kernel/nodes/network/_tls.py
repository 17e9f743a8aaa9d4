"""Builds SSL contexts from the settings of a tls-config node."""

import contextlib
import os
import ssl
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.tls import relax_x509_checks


@dataclass(frozen=True, slots=True)
class Material:
    """Certificates and keys in PEM format.

    Attributes:
        certificate: The certificate to present, with its chain.
        key: Its private key.
        authorities: CA certificates to trust instead of the system's.
        verify: Whether a client verifies the server's certificate.
        protocol: The ALPN protocol, if any.
    """

    certificate: bytes = b""
    key: bytes = field(default=b"", repr=False)
    authorities: bytes = b""
    passphrase: str = field(default="", repr=False)
    verify: bool = True
    protocol: str = ""

    def client(self) -> ssl.SSLContext:
        """Return the context of a client.

        Raises:
            FlowError: A certificate or key cannot be read.
        """
        authorities = self.authorities.decode("latin-1") if self.authorities else None
        context = relax_x509_checks(ssl.create_default_context(cadata=authorities))
        if not self.verify:
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        return self._filled(context)

    def server(self) -> ssl.SSLContext:
        """Return the context of a server.

        Raises:
            FlowError: A certificate or key cannot be read.
        """
        return self._filled(relax_x509_checks(ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)))

    def _filled(self, context: ssl.SSLContext) -> ssl.SSLContext:
        if self.protocol:
            context.set_alpn_protocols([self.protocol])
        if self.certificate:
            with _file(self.certificate) as certificate, _file(self.key) as key:
                try:
                    context.load_cert_chain(certificate, key, lambda: self.passphrase)
                except (ssl.SSLError, OSError) as error:
                    raise FlowError(
                        f"Could not load the certificate and key: {error}. Use a PEM certificate "
                        "and its matching private key in the TLS configuration."
                    ) from None
        return context


@contextlib.contextmanager
def _file(content: bytes) -> Iterator[Path]:
    """Hold content in a file that only this user can read; Python's ssl reads only files."""
    handle, name = tempfile.mkstemp(prefix="vgd-tls-")
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(content)
        yield Path(name)
    finally:
        Path(name).unlink()


def from_pkcs12(data: bytes, passphrase: str, *, verify: bool, protocol: str) -> Material:
    """Return what a PKCS#12 file holds.

    Raises:
        FlowError: It cannot be read.
    """
    from cryptography.hazmat.primitives import serialization  # only PKCS#12 needs it
    from cryptography.hazmat.primitives.serialization import pkcs12

    try:
        key, certificate, others = pkcs12.load_key_and_certificates(
            data, passphrase.encode() or None
        )
    except ValueError as error:
        raise FlowError(
            f"Could not read the PKCS#12 file: {error}. Check the .p12 or .pfx file and its "
            "passphrase in the TLS configuration."
        ) from None
    pem = serialization.Encoding.PEM
    chain = [cert.public_bytes(pem) for cert in (certificate, *others) if cert is not None]
    plain = b""
    if key is not None:
        plain = key.private_bytes(
            pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
    return Material(b"".join(chain), plain, verify=verify, protocol=protocol)


@dataclass(frozen=True, slots=True)
class Tls:
    """A client's SSL context, and the server name that the certificate must match."""

    context: ssl.SSLContext
    name: str


def client_tls(ctx: Context, id: str, host: str) -> Tls | None:
    """Return the TLS of a client; None when the node names no configuration.

    Raises:
        FlowError: The configuration is not there or cannot be used.
    """
    if not id:
        return None
    config = _tls_config(ctx, id)
    return Tls(config.client_context(), config.server_name(host))


def server_tls(ctx: Context, id: str) -> ssl.SSLContext | None:
    """Return the TLS of a server; None when the node names no configuration.

    Raises:
        FlowError: The configuration is not there or cannot be used.
    """
    if not id:
        return None
    context: ssl.SSLContext = _tls_config(ctx, id).server_context()
    return context


def _tls_config(ctx: Context, id: str) -> Any:
    config = ctx.config_node(id)
    if config is None:
        raise FlowError(
            f'The TLS configuration "{id}" was not found. Select a tls-config node in the node\'s '
            "form."
        )
    return config
