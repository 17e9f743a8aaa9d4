"""Builds a TLS context from the ``https`` setting (Node.js's ``https.createServer`` options)."""

import base64
import ssl
import tempfile
from pathlib import Path
from typing import Any

from vgd_kernel.features.nodered.settings_js.reader import as_list
from vgd_kernel.system.files import write_private

_OPTIONS = frozenset({
    "key", "cert", "pfx", "passphrase", "ca", "crl", "requestCert", "rejectUnauthorized",
    "minVersion", "maxVersion", "ciphers", "honorCipherOrder", "secureOptions",
})  # fmt: skip


def configure(context: ssl.SSLContext, options: Any) -> ssl.SSLContext:
    """Apply the options to a context, and return it.

    Raises:
        ValueError: They cannot be applied.
    """
    if not isinstance(options, dict) or not ("pfx" in options or {"key", "cert"} <= options.keys()):
        raise ValueError("it needs a key and a cert, or a pfx")
    if unknown := sorted(options.keys() - _OPTIONS):
        raise ValueError(f"vgd serve does not support its option {', '.join(unknown)}")
    try:
        _load_certificates(context, options)
        if options.get("requestCert") and options.get("rejectUnauthorized") is not False:
            context.verify_mode = ssl.CERT_REQUIRED
        for key, name in (("minVersion", "minimum_version"), ("maxVersion", "maximum_version")):
            if key in options:
                version = ssl.TLSVersion[str(options[key]).replace(".", "_")]
                setattr(context, name, max(version, ssl.TLSVersion.TLSv1_2))
        if "ciphers" in options:
            context.set_ciphers(options["ciphers"])
        context.options |= options.get("secureOptions", 0)
    except (OSError, KeyError, TypeError) as error:
        raise ValueError(f"its key, certificate or options are invalid ({error})") from None
    return context


def _load_certificates(context: ssl.SSLContext, options: dict[str, Any]) -> None:
    passphrase = str(options.get("passphrase", "")).encode()
    if "pfx" in options:
        identity = _from_pfx(_joined(options["pfx"]), passphrase)
    else:
        identity = _joined(options["key"], options["cert"])
    with tempfile.TemporaryDirectory() as folder:  # the module ssl reads keys only from files
        file = Path(folder, "tls.pem")
        write_private(file, identity, sync=False)
        context.load_cert_chain(file, password=passphrase)
        if trusted := _joined(options.get("ca"), options.get("crl")):
            write_private(file, trusted, sync=False)
            context.load_verify_locations(file)
    if options.get("crl"):
        context.verify_flags |= ssl.VERIFY_CRL_CHECK_CHAIN


def _joined(*values: Any) -> bytes:
    parts = (part for value in values for part in as_list(value))
    data = (p.encode() if isinstance(p, str) else base64.b64decode(p["$bytes"]) for p in parts)
    return b"\n".join(each.removeprefix(b"\xef\xbb\xbf") for each in data)


def _from_pfx(data: bytes, passphrase: bytes) -> bytes:
    from cryptography.hazmat.primitives.serialization import (
        Encoding,
        NoEncryption,
        PrivateFormat,
        pkcs12,
    )

    key, certificate, chain = pkcs12.load_key_and_certificates(data, passphrase or None)
    if key is None or certificate is None:
        raise ValueError("its pfx lacks a key or a certificate")
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return private + b"".join(each.public_bytes(Encoding.PEM) for each in (certificate, *chain))
