"""Keeps a restore from admitting the machines and tokens that were revoked since the backup."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

from vgd_kernel.features.backup.targets import Target
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.system import posix
from vgd_kernel.system.host import is_root

_AUTHORITIES = ("security/authority", "*/state/security/authority")
"""Where the authority of an account, and those of a hub's spaces, are below a part."""


def keep_revocations(targets: list[Target], staged: Callable[[Path], Path]) -> Iterator[str]:
    """Update each unpacked authority from the one in its place, or yield a warning.

    Args:
        targets: Where the parts of the archive go.
        staged: Returns where the archive's version of a path has been unpacked.
    """
    folders = {
        target.path / folder.relative_to(staged(target.path))
        for target in targets
        if target.role in ("state", "account")
        for pattern in _AUTHORITIES
        for folder in staged(target.path).glob(pattern)
    }
    for folder in sorted(folders):
        restored, present = _open(staged(folder)), _open(folder)
        if restored and present and restored.certificate == present.certificate:
            restored.catch_up(present)
            owner = staged(folder).stat()
            for file in staged(folder).iterdir() if is_root() else ():
                posix.lchown(file, owner.st_uid, owner.st_gid)
        else:
            yield (
                "The backup's certificate authority accepts devices and tokens that were removed "
                f"or revoked after the backup, because {folder} has no record of them. Before you "
                "start the server, check `vgd ca list` and `vgd ca tokens`, and revoke them again."
            )


def _open(folder: Path) -> Authority | None:
    """Return the authority in a folder, unless it is damaged or has links that lead elsewhere."""
    try:
        is_plain = all(file.resolve() == file for file in folder.iterdir())
        return Authority(folder) if is_plain else None
    except (OSError, PlatformError):
        return None
