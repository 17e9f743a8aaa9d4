"""Encrypts and stores a runtime's credentials, choosing the secret as Node-RED does.

It uses the configured secret, or else one that is generated once and stored as
``_credentialSecret`` in ``.config.runtime.json``. Once a secret is configured, credentials are
reencrypted with it. Without encryption they are plain JSON. A project has its own secret or none.
Nothing is written until everything has been read.
"""

import secrets
from typing import Any

from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.features.nodered.runtime.files import RuntimeFiles
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.services.secrets.cipher import decrypt, encrypt, is_encrypted

GENERATED = "_credentialSecret"


class CredentialsError(RefusedError):
    """The credentials cannot be decrypted."""

    def __init__(self, text: str) -> None:
        super().__init__(text, code="credentials_load_failed")


class Vault:
    """Reads and writes the credentials of one runtime.

    Attributes:
        kind: ``user``: a secret is set; ``system``: one is generated; ``disabled``: plain.
    """

    def __init__(self, files: RuntimeFiles, secret: str | None, *, encrypted: bool = True) -> None:
        """An empty ``secret`` selects a generated one; ``encrypted=False`` stores plain text."""
        self._files = files
        self._secret = secret or ""
        self.kind = "disabled"
        if encrypted:
            self.kind = "user" if self._secret else "system"
        self._configured = self._secret
        if (project := files.project) is not None:
            if project.secret:
                self._secret, self.kind = project.secret, "user"
            elif not is_encrypted(files.read(files.credentials) or {}):
                self.kind = "disabled"

    def load(self) -> tuple[dict[str, Any], bool]:
        """Return the credentials, and whether they must be saved again in another form.

        Raises:
            CredentialsError: No known secret decrypts them; the file is left as it is.
            FlowSyntaxError: The file is not JSON.
        """
        data = self._files.read(self._files.credentials)
        if data is None:
            return {}, False
        if not isinstance(data, dict):
            raise FlowSyntaxError(
                f"{self._files.credentials} must contain a JSON object that maps node IDs to "
                "credentials. Fix the file or move it away."
            )
        return self.open(data)

    def open(self, data: dict[str, Any]) -> tuple[dict[str, Any], bool]:
        """Return decrypted credentials, and whether they must be saved in another form.

        Raises:
            CredentialsError: No known secret decrypts them.
        """
        if not is_encrypted(data):
            return data, self.kind != "disabled" and bool(data)
        own = self._current()
        for secret in dict.fromkeys(
            (own, self._generated(), self._configured if self._files.project else "")
        ):
            values = decrypt(secret, data) if secret else None
            if values is not None:
                return values, secret != own
        raise CredentialsError(
            f"The credentials in {self._files.credentials} cannot be decrypted with "
            f"{self._source()}. Set VGD_CREDENTIAL_SECRET (credentialSecret in Node-RED's "
            "settings) to the secret that encrypted them, or move the file away to start without "
            "credentials. The file was not changed."
        )

    def save(self, values: dict[str, Any]) -> None:
        """Write the credentials, but do not create a file if there are none.

        Raises:
            PlatformError: The file cannot be written.
        """
        if not values and not self._files.credentials.exists():
            return
        if self.kind == "disabled":
            self._files.write(self._files.credentials, values)
        else:
            secret = self._current() or self._generate()
            self._files.write(self._files.credentials, encrypt(secret, values))
        if self.kind != "system" and self._files.project is None:  # else other flows may need it
            self._files.remember(GENERATED, None)

    def _current(self) -> str:
        match self.kind:
            case "user":
                return self._secret
            case "system":
                return self._generated()
        return ""

    def _source(self) -> str:
        match self.kind:
            case "user" if self._secret != self._configured:
                return "the project's secret"
            case "user":
                return "the configured secret"
            case "system" if self._generated():
                return f"the generated secret in {self._files.config}"
            case "system":
                return "no secret: none is configured, and none was generated here"
        return "no secret: encryption is disabled"

    def _generated(self) -> str:
        files = self._files
        secret = files.remembered(GENERATED) or files.remembered_with_credentials(GENERATED)
        return str(secret or "")

    def _generate(self) -> str:
        secret = secrets.token_hex(32)
        self._files.remember(GENERATED, secret)
        return secret
