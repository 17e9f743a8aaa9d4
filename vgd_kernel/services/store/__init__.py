"""The server's persistent store: one SQLite file with deployments, journals, jobs and runs."""

from vgd_kernel._moved_modules import keep_moved_names
from vgd_kernel.services.store.config import StoreSettings
from vgd_kernel.services.store.store import StateInUseError, Store

keep_moved_names(__name__)

__all__ = ("StateInUseError", "Store", "StoreSettings")
