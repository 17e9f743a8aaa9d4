"""The server's persistent store: one SQLite file with deployments, journals, jobs and runs."""

from vgd_kernel.services.store.config import StoreSettings
from vgd_kernel.services.store.store import StateInUseError, Store

__all__ = ("StateInUseError", "Store", "StoreSettings")
