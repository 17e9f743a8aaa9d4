"""The parts of the server that a migration of a feature's data can use."""

from pathlib import Path
from typing import Protocol

from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.store.store import Store


class StoredData(Protocol):
    """A server's store, its secrets, and its root folder."""

    store: Store
    secrets: SecretStore
    root: Path
