"""Settings of secrets that lie elsewhere."""

from __future__ import annotations

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.model.times import Seconds


class SecretSettings(BaseModel):
    """What a secret may refer to. Nothing is allowed by default: who sets a secret can use it."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    secret_variables: str = ""
    """Variables that `${env:NAME}` may name: `DB_PASSWORD, PLANT_*`."""
    secret_folders: str = ""
    """Folders whose files `${file:PATH}` may name, with commas: `/run/secrets`."""
    vault_address: str = ""
    """The Vault that `${vault:PATH#KEY}` asks: `https://vault.example.org:8200`. Plain `http` is
    for this machine alone, where a Vault Agent may listen."""
    vault_paths: str = "*"
    """Paths that it may name, within what Vault's own policy allows: `secret/data/plant/*`."""
    vault_token_file: Path | None = None
    """File with a token of Vault; read anew each time, so an agent can renew it."""
    vault_role_id: str = ""
    """Role of a log-in by AppRole, in place of a token."""
    vault_secret_id_file: Path | None = None
    """File with the secret id of that role."""
    vault_kubernetes_role: str = ""
    """Vault role for a login with the pod's service account, in place of a token."""
    vault_kubernetes_token_file: Path | None = None
    """File with the service account's token; by default, where Kubernetes mounts it."""
    vault_auth_mount: str = ""
    """Path at which the AppRole or Kubernetes auth method is enabled, such as `k8s/plant`; by
    default `approle` or `kubernetes`."""
    vault_namespace: str = ""
    """Namespace of Vault, where it has several."""
    vault_ca_file: Path | None = None
    """Certificates by which Vault is trusted; those of the system when absent."""
    vault_relay: str = Field(default="", repr=False)
    """Where a hub's service reads Vault for this space; set by the service."""
    vault_timeout_s: Seconds = Field(default=10.0, gt=0, le=300)
    """Time for an answer of Vault."""

    @field_validator("secret_variables", "secret_folders", "vault_paths", mode="before")
    @classmethod
    def _join(cls, value: object) -> object:
        return ", ".join(map(str, value)) if isinstance(value, list) else value


__all__ = ("SecretSettings",)
