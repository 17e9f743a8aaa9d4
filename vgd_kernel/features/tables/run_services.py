"""What table and report nodes ask their context for."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.services.late import Late
from vgd_kernel.settings import (
    Settings,
    whole_environment,
)

if TYPE_CHECKING:
    pass


def services(settings: Settings) -> dict[type, object]:
    """Return the implementation of each protocol."""
    return {Publishing: Late(_publishing)}


def _publishing() -> Publishing:
    """Return what writes the tables and report pages of the flows in this process."""
    from vgd_kernel.features.tables.publishing import LocalPublishing
    from vgd_kernel.services.run_record import FOLDER_VARIABLE

    return LocalPublishing(whole_environment().get(FOLDER_VARIABLE, ""))


__all__ = ("services",)
