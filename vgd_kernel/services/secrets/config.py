"""Settings for external secrets in variables, files and Vault."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.toolkit.units.times import Seconds


class SecretSettings(BaseModel):
    """The sources that secrets may refer to.

    None is allowed by default, because anyone who can set a secret can use it.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    secret_variables: str = ""
    """Variables that `${env:NAME}` can refer to: `DB_PASSWORD, PLANT_*`."""
    secret_folders: str = ""
    """Comma-separated folders whose files `${file:PATH}` can refer to: `/run/secrets`."""
    vault_address: str = ""
    """Vault server for `${vault:PATH#KEY}`: `https://vault.example.org:8200`. Plain `http` is
    allowed only on this machine, for example for a Vault Agent."""
    vault_paths: str = "*"
    """Paths that references can use, within what Vault's own policy allows:
    `secret/data/plant/*`."""
    vault_token_file: Path | None = None
    """File with a Vault token; reread each time, so an agent can renew it."""
    vault_role_id: str = ""
    """Role ID for an AppRole login, instead of a token."""
    vault_secret_id_file: Path | None = None
    """File with that role's secret ID."""
    vault_kubernetes_role: str = ""
    """Vault role for a login with the pod's service account, in place of a token."""
    vault_kubernetes_token_file: Path | None = None
    """File with the service account's token; by default, where Kubernetes mounts it."""
    vault_auth_mount: str = ""
    """Path at which the AppRole or Kubernetes auth method is enabled, such as `k8s/plant`; by
    default `approle` or `kubernetes`."""
    vault_namespace: str = ""
    """Vault namespace, if the server uses namespaces."""
    vault_ca_file: Path | None = None
    """CA certificates for verifying Vault; defaults to the system's."""
    vault_relay: str = Field(default="", repr=False)
    """Where a hub's service reads Vault for this space; set by the service."""
    vault_timeout_s: Seconds = Field(default=10.0, gt=0, le=300)
    """Timeout for Vault requests."""

    @field_validator("secret_variables", "secret_folders", "vault_paths", mode="before")
    @classmethod
    def _join(cls, value: object) -> object:
        return ", ".join(map(str, value)) if isinstance(value, list) else value
