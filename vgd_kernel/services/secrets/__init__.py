"""Secrets of flows: stored beside the flows, never in them.

- `secret_store`: the encrypted file. `intake`: how literal secrets get there, by every way in.
- `credentials` and `cipher`: Node-RED's credentials file and its encryption.
- `external`, `files` and `vault_api`: secrets that stay in variables, files or Vault.
"""

from vgd_kernel.services.secrets.external import ExternalSecrets
from vgd_kernel.services.secrets.secret_store import SecretStore

__all__ = ("ExternalSecrets", "SecretStore")
