"""Provides the `Backups` service to the backup node."""

from pathlib import Path

from vgd_kernel.features.backup.model import Backups
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
    whole_environment,
)


def services(settings: Settings) -> dict[type, object]:
    return {Backups: LazyProxy(_backups)}


def _backups() -> Backups:
    from vgd_kernel.features.backup.command import BackupCommand

    return BackupCommand(Path.cwd(), whole_environment())
