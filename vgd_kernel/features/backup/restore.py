"""Restores an archive atomically, and reports its effects on deployments and revocations.

Everything is first unpacked and checked in hidden folders (`Stage`). Renames then put it in place,
and are undone if one of them fails or is interrupted.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import sqlite3
from collections.abc import Callable, Iterator
from dataclasses import replace as with_fields
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from vgd_kernel.features.backup.manifest import BackupError, Summary
from vgd_kernel.features.backup.reader import Archive
from vgd_kernel.features.backup.staging import Stage
from vgd_kernel.features.backup.targets import Target, refuse_occupied
from vgd_kernel.features.hub.spaces.home import Account
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.units.sizes import size_text
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.states import origin
from vgd_kernel.services.states.discovery import DATABASE
from vgd_kernel.system import posix
from vgd_kernel.system.host import is_root
from vgd_kernel.system.sqlite import opened


def restore(
    archive: Archive,
    targets: list[Target],
    *,
    replace: bool = False,
    owner: Account | None = None,
    announce: Callable[[str], None] = lambda text: None,
    dry_run: bool = False,
) -> Summary:
    """Restore the parts of an archive to their targets.

    Args:
        archive: An archive of which only the manifest has been read.
        targets: See `targets_of`.
        replace: Move existing files to a sibling folder.
        owner: The account of the destination space.
        announce: Receives a sentence for each affected deployment or authority, before any change.
        dry_run: Stop after announcing, and clean up; the targets may be in use.

    Raises:
        BackupError: The archive is corrupt, a target is in use or not empty, or writing fails.
    """
    stage = Stage(targets, owner=owner, by_name=archive.manifest.kind == "hub")
    try:
        if not dry_run:
            refuse_occupied(targets, replace=replace)
        with stage.opened():
            _check_free_space(stage.roots, archive.manifest.size_bytes)
            stage.fill(archive)
            for text in deployment_changes(targets, stage.path_of):
                announce(text)
            for text in keep_revocations(targets, stage.path_of):
                announce(text)
            if dry_run:
                stage.discard()
                return archive.summary(())
            refuse_occupied(targets, replace=replace)  # a server may have started meanwhile
            with contextlib.ExitStack() as undo:
                if archive.manifest.kind == "hub":  # useradd may leave a home open to all
                    stage.restrict_access(undo)
                _put_in_place(stage, targets, undo)
                undo.pop_all()
    except OSError as error:
        raise BackupError(
            f"Cannot restore {archive.path}: {error}. Check the destination's permissions and "
            "free space. Nothing was changed."
        ) from None
    return archive.summary(tuple(stage.warnings))


def _check_free_space(roots: list[Path], needed_bytes: int) -> None:
    disks = {root.stat().st_dev: shutil.disk_usage(root).free for root in roots}
    if sum(disks.values()) < needed_bytes:
        raise BackupError(
            f"{roots[0]} has {size_text(sum(disks.values()))} free, but this backup needs "
            f"{size_text(needed_bytes)}. Free some space, or restore to another disk."
        )


def _put_in_place(stage: Stage, targets: list[Target], undo: contextlib.ExitStack) -> None:
    for target in targets:
        if occupants := target.occupants():
            aside = _move_aside(target.path, occupants, undo)
            stage.warnings.append(f"the previous contents of {target.path} were moved to {aside}.")
    account = next((target.path for target in targets if target.role == "account"), None)
    staying = (
        set() if account is None else _existing_entries(stage.path_of(account), account, targets)
    )
    for root in stage.roots:
        _merge(stage.path_of(root), root, staying, undo)
    if account is None:
        return
    if names := sorted(new.name for new in staying if new.parent.name != "secrets"):
        stage.warnings.append(
            f"{account} already has its own {', '.join(names)}, which were not replaced. To use "
            "those from the backup, restore with --state DIR and set VGD_STATE_DIR to it."
        )
    if len(names) < len(staying):
        stage.warnings += _add_secrets(stage.path_of(account) / "secrets", account / "secrets")


def _existing_entries(new: Path, account: Path, targets: list[Target]) -> set[Path]:
    """Return the backup's entries that the account already has; the two are never mixed."""
    staying = {
        entry
        for entry in new.iterdir()
        if entry.name != "secrets"
        and not any(target.path.is_relative_to(account / entry.name) for target in targets)
        and _has_content(account / entry.name)
    }
    pair = [Path("secrets", name) for name in ("secrets.json", "secrets.key")]
    return staying | {new / file for file in pair if any((account / f).exists() for f in pair)}


def _has_content(path: Path) -> bool:
    return any(e.suffix != ".lock" for e in path.iterdir()) if path.is_dir() else path.exists()


def _move_aside(folder: Path, occupants: list[Path], undo: contextlib.ExitStack) -> Path:
    aside = folder.with_name(f"{folder.name}.before-{datetime.now().astimezone():%Y%m%d-%H%M%S}")
    aside.mkdir(mode=0o700)
    undo.callback(aside.rmdir)
    for entry in occupants:
        _rename(entry, aside / entry.name, undo)
    if (noted := origin.read_origin(aside)).path:  # otherwise the next server would adopt it
        undo.callback(origin.write_origin, aside, noted)
        origin.write_origin(aside, with_fields(noted, set_aside=True))
    return aside


def _merge(new: Path, folder: Path, staying: set[Path], undo: contextlib.ExitStack) -> None:
    """Move entries into a folder without replacing existing ones, such as a shell profile."""
    for entry in sorted(set(new.iterdir()) - staying):
        place = folder / entry.name
        if not os.path.lexists(place):
            _rename(entry, place, undo)
        elif place.is_dir() and entry.is_dir() and not (place.is_symlink() or entry.is_symlink()):
            _merge(entry, place, staying, undo)


def _rename(before: Path, after: Path, undo: contextlib.ExitStack) -> None:
    # Register the undo first, because an interrupt may arrive between the two lines.
    undo.callback(lambda: after.rename(before) if os.path.lexists(after) else None)
    before.rename(after)


def _add_secrets(source: Path, folder: Path) -> list[str]:
    """Add the backup's secrets that the account lacks, and return warnings."""
    registry = Registry()
    own = SecretStore(folder, registry)
    try:
        restored = SecretStore(source, registry).export() or {}
        with own.locked():
            present = own.export() or {}
            merged = {n: restored.get(n, {}) | present.get(n, {}) for n in restored | present}
            if merged != present:
                own.replace(merged)
    except PlatformError as error:
        return [f"the backup's secrets were not added: {error}"]
    differing = [node for node, values in restored.items() if values.items() - merged[node].items()]
    if not differing:
        return []
    return [
        (
            f"this account has different secrets for the nodes {', '.join(differing)}, which were "
            "not replaced."
        )
    ]


_AUTHORITIES = ("security/authority", "*/state/security/authority")
"""Where the authority of an account, and those of a hub's spaces, are below a part."""


def keep_revocations(targets: list[Target], staged: Callable[[Path], Path]) -> Iterator[str]:
    """Carry current revocations over to each restored certificate authority, or warn.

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
        restored, present = _open_authority(staged(folder)), _open_authority(folder)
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


def _open_authority(folder: Path) -> Authority | None:
    """Return the authority in a folder, unless it is damaged or has links that lead elsewhere."""
    try:
        is_plain = all(file.resolve() == file for file in folder.iterdir())
        return Authority(folder) if is_plain else None
    except (OSError, PlatformError):
        return None


_STORES = (DATABASE, f"*/state/{DATABASE}", f"servers/*/{DATABASE}")
"""Patterns for the stores of a folder and of a hub's spaces, relative to a state part."""


class _Deployment(NamedTuple):
    revision: int
    is_running: bool
    deployed_s: float


def deployment_changes(targets: list[Target], staged: Callable[[Path], Path]) -> Iterator[str]:
    """Yield a sentence for each running deployment that a restore reverts or removes.

    Args:
        targets: Where the parts of the archive go.
        staged: Returns where the archive's version of a path has been unpacked.
    """
    for target in (target for target in targets if target.role == "state"):
        folders = target.path, staged(target.path)
        stores = {p.relative_to(f) for f in folders for name in _STORES for p in f.glob(name)}
        for store in sorted(stores):
            old, new = (folder / store for folder in folders)
            place = f" in {old.parent}" if store.parent.name else ""
            try:
                restored = _read_deployments(new)
                if old.exists():
                    yield from _compare(_read_deployments(old), restored, place)
                elif running := [(n, d.revision) for n, d in restored.items() if d.is_running]:
                    names = ", ".join(f'"{name}" (revision {number})' for name, number in running)
                    yield (
                        f"The backup runs {names}{place}. Workers that still run flows for the "
                        "original server are reverted to these revisions and their saved state "
                        "when they join the restored one, and all their other deployments are "
                        "removed."
                    )
            except sqlite3.Error as error:
                yield f"The deployments in {old} cannot be compared with the backup: {error}."


def _compare(
    present: dict[str, _Deployment], restored: dict[str, _Deployment], place: str
) -> Iterator[str]:
    for name, now in present.items():
        if not now.is_running:
            continue
        then = restored.get(name)
        if then is None:
            effect = "is removed, because it is not in the backup"
        elif not then.is_running:
            effect = f"is stopped and reverted to revision {then.revision}, as in the backup"
        elif then != now:
            effect = f"is reverted from revision {now.revision} to the backup's {then.revision}"
        else:
            effect = f"keeps revision {now.revision}, and its saved state is reverted"
        yield f'With this restore, the running deployment "{name}"{place} {effect}.'


def _read_deployments(store: Path) -> dict[str, _Deployment]:
    if store.is_symlink() or not store.is_file():
        return {}
    with opened(store, access="rw") as connection:  # read-only would leave side files behind
        rows = connection.execute(
            "SELECT name, revision, desired = 'running', revision.created FROM deployment "
            "JOIN revision ON deployment = name AND number = revision ORDER BY name"
        ).fetchall()
    return {name: _Deployment(*fields) for name, *fields in rows}
