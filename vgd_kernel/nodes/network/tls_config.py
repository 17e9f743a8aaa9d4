"""The tls-config node: certificates and keys for other network nodes."""

import ssl
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import ClassVar, Literal

from pydantic import Field, PrivateAttr

from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.node import hidden_field
from vgd_kernel.nodes.network._tls import Material, from_pkcs12
from vgd_kernel.toolkit.js.system_errors import described
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.runtime.folders import Input, folder_of, inputs_named
from vgd_kernel.toolkit.security.credentials import CredentialModes, NodeWithCredentials
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.values.typed_inputs import environment_text

_FILES = {"certType": ["files"]}


class TlsConfig(NodeWithCredentials):
    """Certificates and keys for the TLS connections of other nodes.

    - **files**: paths of PEM files: certificate, private key, CA certificates
    - **p12**: path of a PKCS#12 file
    - **env**: names of environment variables that contain the PEM data
    - If no path is set, the credentials `certdata`, `keydata`, `cadata` and `p12data` are used.
      `passphrase` decrypts the key

    A client verifies the server certificate unless you clear **Verify the server certificate**. A
    server requires a certificate and its key. A certificate without its key is an error, and
    neither is used.
    """

    spec = NodeSpec(
        type="tls-config",
        category="network",
        color="#C0C0C0",
        icon="gear",
        reaches="files",
        guarded=True,
        shares="settings",
        inputs=0,
        outputs=0,
        config=True,
        tags=("ssl", "certificate", "key"),
        form={
            "certType": hint(
                "Keys from",
                labels={"files": "files (PEM)", "pfx": "a PKCS#12 file", "env": "the environment"},
            ),
            "cert": hint(when=_FILES),
            "key": hint(when=_FILES),
            "p12": hint(when={"certType": ["pfx"]}),
            "certEnv": hint(when={"certType": ["env"]}),
            "keyEnv": hint(when={"certType": ["env"]}),
            "caEnv": hint(when={"certType": ["env"]}),
            "ca": hint(when=_FILES),
            "verifyservercert": hint(),
            "servername": hint(),
            "alpnprotocol": hint(),
        },
        browse={"ca": Browse(), "cert": Browse(), "key": Browse(), "p12": Browse()},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "certdata": "text",
        "keydata": "text",
        "cadata": "text",
        "p12data": "text",
        "passphrase": "password",
    }
    credential_modes: ClassVar[CredentialModes] = {
        "p12data": {"certType": ["pfx"]},
        **{name: {"certType": ["files", "pfx"]} for name in ("certdata", "keydata", "cadata")},
    }

    certType: Literal["files", "pfx", "env"] = Field(  # noqa: N815 - Node-RED's name
        default="files", title="Kind"
    )
    cert: Text = text_field("", title="Certificate", description="Path to a PEM file.")
    key: Text = text_field("", title="Private key", description="Path to a PEM file.")
    p12: Text = text_field("", title="PKCS#12", description="Path to a .p12 or .pfx file.")
    p12name: Text = hidden_field("")
    ca: Text = text_field("", title="CA certificates", description="Path to a PEM file.")
    certname: Text = hidden_field("")
    keyname: Text = hidden_field("")
    caname: Text = hidden_field("")
    servername: Text = text_field(
        "", title="Server name", description="The name that the certificate must contain."
    )
    verifyservercert: Flag = Field(default=True, title="Verify the server certificate")
    alpnprotocol: Text = text_field("", title="ALPN protocol")
    certEnv: Text = text_field("", title="Certificate variable")  # noqa: N815 - Node-RED's name
    keyEnv: Text = text_field("", title="Private key variable")  # noqa: N815 - Node-RED's name
    caEnv: Text = text_field("", title="CA certificates variable")  # noqa: N815 - Node-RED's name

    _material: Material = PrivateAttr(default_factory=Material)

    def input_files(self) -> Iterable[Input]:
        files = () if self.certType == "env" else (self.cert, self.key, self.ca)
        return inputs_named(self.p12) if self.certType == "pfx" else inputs_named(*files)

    def start(self, ctx: Context) -> None:
        """Load the certificates. On failure, report an error and continue without them."""
        plain = Material(verify=self.verifyservercert, protocol=self.alpnprotocol.strip())
        try:
            self._material = self._read(ctx)
        except OSError as error:
            self._material = plain
            name, words = described(error)
            ctx.error(f"Error: {name}: {words}, open '{error.filename}'")
        except FlowError as error:
            self._material = plain
            ctx.error(error)

    def client_context(self) -> ssl.SSLContext:
        """Return the context of a client; raises FlowError when a key does not fit."""
        return self._material.client()

    def server_context(self) -> ssl.SSLContext:
        """Return the context of a server; raises FlowError when a key does not fit."""
        return self._material.server()

    def server_name(self, host: str) -> str:
        """Return the name that a client checks."""
        return self.servername.strip() or host

    def _read(self, ctx: Context) -> Material:
        credentials = self._credentials
        verify, protocol = self.verifyservercert, self.alpnprotocol.strip()
        passphrase = credentials["passphrase"]
        if self.certType == "pfx" and (self.p12.strip() or credentials["p12data"]):
            data = _file(ctx, self.p12) or _base64(credentials["p12data"])
            return from_pkcs12(data, passphrase, verify=verify, protocol=protocol)
        if self.certType == "env":
            names = (self.certEnv, self.keyEnv, self.caEnv)
            texts = [
                to_text(environment_text(name, ctx)).encode() if name else b"" for name in names
            ]
        elif self.cert.strip() or self.key.strip() or self.ca.strip():
            _check_pair(self.cert.strip(), self.key.strip())
            texts = [_file(ctx, path) for path in (self.cert, self.key, self.ca)]
        else:
            texts = [credentials[name].encode() for name in ("certdata", "keydata", "cadata")]
            _check_pair(*texts[:2])
        certificate, key, authorities = texts
        return Material(certificate, key, authorities, passphrase, verify, protocol)


def _check_pair(certificate: str | bytes, key: str | bytes) -> None:
    if bool(certificate) != bool(key):
        seen, missing = ("certificate", "key") if certificate else ("key", "certificate")
        raise FlowError(
            f"A {seen} is set without its {missing}. Add the {missing}, or clear the {seen}."
        )


def _file(ctx: Context, path: str) -> bytes:
    if not path.strip():
        return b""
    located = Path(folder_of(ctx.service).locate(path.strip()))
    guard_of(ctx.service).check_path(located)
    return located.read_bytes()


def _base64(text: str) -> bytes:
    import base64

    return base64.b64decode(text)
