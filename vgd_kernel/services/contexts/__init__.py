"""Persistent context stores (Node-RED's JSON files, SQLite) and saved run state."""

from typing import TYPE_CHECKING

from vgd_kernel._lazy_names import export_lazily

if TYPE_CHECKING:
    from vgd_kernel.services.contexts.config import ContextSettings, ContextStoreSettings
    from vgd_kernel.services.contexts.local_files import LocalFiles
    from vgd_kernel.services.contexts.persistence import FilePersister, StatePersister
    from vgd_kernel.services.contexts.sqlite_store import SqliteStore
    from vgd_kernel.services.contexts.stores import ContextStores

export_lazily(
    __name__,
    {
        "config": "ContextSettings ContextStoreSettings",
        "local_files": "LocalFiles",
        "persistence": "FilePersister StatePersister",
        "sqlite_store": "SqliteStore",
        "stores": "ContextStores",
    },
)

__all__ = (
    "ContextSettings",
    "ContextStoreSettings",
    "ContextStores",
    "FilePersister",
    "LocalFiles",
    "SqliteStore",
    "StatePersister",
)
