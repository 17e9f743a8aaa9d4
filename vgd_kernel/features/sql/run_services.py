"""Provides the `Databases` service to a run."""

from vgd_kernel.features.sql.model import Databases
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import Settings


def services(settings: Settings) -> dict[type, object]:
    return {Databases: LazyProxy(_databases)}


def _databases() -> Databases:
    from vgd_kernel.features.sql.service import SqlDatabases

    return SqlDatabases()
