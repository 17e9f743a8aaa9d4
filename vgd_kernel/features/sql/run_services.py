"""Provides the `Databases` service to a run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.features.sql.model import Databases
from vgd_kernel.services.late import Late
from vgd_kernel.settings import (
    Settings,
)

if TYPE_CHECKING:
    pass


def services(settings: Settings) -> dict[type, object]:
    """Return the implementation of each protocol."""
    return {Databases: Late(_databases)}


def _databases() -> Databases:
    from vgd_kernel.features.sql.service import SqlDatabases

    return SqlDatabases()
