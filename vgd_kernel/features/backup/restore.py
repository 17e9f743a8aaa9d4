"""Restores a backup archive atomically, and reports the deployments that this reverts.

Everything is first unpacked and checked in hidden folders (`Stage`). Renames then put it in place,
and are undone if one of them fails or is interrupted.

It carries over current certificate revocations or warns, and adds secrets that the account lacks.
"""

import contextlib
import os
import shutil
import sqlite3
import stat
import tarfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from dataclasses import replace as with_fields
from datetime import datetime
from functools import cache
from pathlib import Path
from typing import NamedTuple

from vgd_kernel.features.backup.file_walk import STAGE
from vgd_kernel.features.backup.manifest import BackupError, Summary
from vgd_kernel.features.backup.reader import Archive
from vgd_kernel.features.backup.targets import Target, moved, refuse_occupied
from vgd_kernel.features.hub.spaces.home import Account, find_account
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.states import origin
from vgd_kernel.services.states.discovery import DATABASE
from vgd_kernel.services.states.relocation import correct_runs
from vgd_kernel.system import posix
from vgd_kernel.system.host import is_root
from vgd_kernel.system.sqlite import lock, opened
from vgd_kernel.toolkit.units.sizes import size_text

REVISIONS = "revisions.sqlite"

Owner = tuple[int, int]


class Stage:
    """The hidden folders of one restore.

    Symbolic links are created last, so that nothing is ever written through one.

    Attributes:
        roots: The outermost targets; each has a hidden folder.
        made: The folders that this restore created, outermost first.
    """

    def __init__(self, targets: list[Target], *, owner: Account | None, by_name: bool) -> None:
        """Plan the staging folders for ``targets``, which are ordered outermost first.

        As root, all files are given to ``owner``. Without an owner, ``by_name`` gives each file to
        the account with its original owner's name.
        """
        self.roots: list[Path] = []
        for target in targets:
            if not any(target.path.is_relative_to(root) for root in self.roots):
                self.roots.append(target.path)
        self.created: list[Path] = []
        self.warnings: list[str] = []
        self._targets = targets
        self._is_discarded = False
        self._owner, self._by_name = owner, by_name
        self._folders: dict[Path, tarfile.TarInfo] = {}
        self._links: dict[Path, tarfile.TarInfo] = {}
        self._stores: dict[Path, tarfile.TarInfo] = {}

    def path_of(self, path: Path) -> Path:
        """Return the staging location of a target path."""
        root = next(root for root in self.roots if path.is_relative_to(root))
        return root / STAGE / "new" / path.relative_to(root)

    @contextlib.contextmanager
    def opened(self) -> Iterator[None]:
        """Create the hidden folders for a block, and remove all new folders if it fails.

        Raises:
            BackupError: Another restore is at work there.
        """
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self._remove_empty)
            for root in self.roots:
                for folder in reversed((root / STAGE, root, *root.parents)):
                    if not folder.exists():
                        folder.mkdir(mode=0o700 if folder.is_relative_to(root) else 0o777)
                        self.created.append(folder)
                held = None if (root / STAGE).is_symlink() else lock(root / STAGE / "lock")
                if held is None:
                    raise BackupError(
                        f"Another restore is writing to {root}. Wait for it to finish."
                    )
                cleanup.callback(shutil.rmtree, root / STAGE)
                cleanup.callback(held.close)
                shutil.rmtree(self.path_of(root), ignore_errors=True)  # left by a killed restore
                self.path_of(root).mkdir()
            yield
            if not self._is_discarded:
                self.created.clear()

    def discard(self) -> None:
        """Remove all new folders when the `opened` block exits."""
        self._is_discarded = True

    def fill(self, archive: Archive) -> None:
        """Unpack an archive and update its paths; raise `BackupError` or `OSError` on failure."""
        places = {target.part.name: self.path_of(target.path) for target in self._targets}
        for place in places.values():
            place.mkdir(parents=True, exist_ok=True)
        for part, below, member in archive.members():
            path = places[part] / below
            if member.isdir():
                path.mkdir(parents=True, exist_ok=True)
                self._folders.setdefault(path, member)
                continue
            if path.parent not in self._folders:
                path.parent.mkdir(parents=True, exist_ok=True)
            if member.issym():
                self._links[path] = member
            else:
                self._write(path, member, archive.blocks(member))
        renames = self._correct_paths()
        self._finish_folders(places.values())
        for path, member in self._links.items():
            if path.exists():
                self.warnings.append(
                    f"the link {member.name} was skipped: a folder has the same name."
                )
            else:
                path.symlink_to(member.linkname)
                self._set_owner(path, member)
        for before, after in renames:
            before.rename(after)

    def restrict_access(self, undo: contextlib.ExitStack) -> None:
        """Restrict the permissions of existing folders to those in the archive."""
        for root in self.roots:
            if top := self._folders.get(self.path_of(root)):
                mode = stat.S_IMODE(root.stat().st_mode)
                if surplus := mode & 0o077 & ~top.mode:
                    root.chmod(mode & ~surplus)
                    undo.callback(root.chmod, mode)

    def _write(self, path: Path, member: tarfile.TarInfo, blocks: Iterable[bytes]) -> None:
        with open(path, "xb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.writelines(blocks)
        self._finish(path, member, member.mode)
        if path.name in (origin.FILE, REVISIONS):
            self._stores[path] = member

    def _finish(self, path: Path, member: tarfile.TarInfo, mode: int) -> None:
        path.chmod(mode & 0o777)
        self._set_owner(path, member)
        with contextlib.suppress(OverflowError, ValueError):
            os.utime(path, (member.mtime, member.mtime))

    def _finish_folders(self, places: Iterable[Path]) -> None:
        for place in places:  # ~/.local/state is in no part, and must be its owner's
            if place not in self._folders:
                continue
            for above in place.parents:
                if above.parent.name == STAGE or above.name == STAGE or above in self._folders:
                    break
                self._set_owner(above, self._folders[place])
        for path, member in self._folders.items():
            self._finish(path, member, member.mode | 0o700)
        for root in self.roots:
            if root in self.created and (top := self._folders.get(self.path_of(root))):
                self._finish(root, top, top.mode | 0o700)

    def _set_owner(self, path: Path, member: tarfile.TarInfo) -> None:
        if not is_root():
            return
        if self._owner is not None:
            posix.lchown(path, self._owner.user, self._owner.group)
        elif self._by_name and (owner := _owner(member.uname, member.gname)):
            posix.lchown(path, *owner)
        elif self._by_name:
            name = member.uname or f"number {member.uid}"
            text = (
                f"the account {name} does not exist on this machine, so its files are owned by "
                "root."
            )
            if text not in self.warnings:
                self.warnings.append(text)

    def _correct_paths(self) -> list[tuple[Path, Path]]:
        """Update the paths in state and revisions; return the state folders to rename."""
        moves = {Path(target.part.path): target.path for target in self._targets}
        renames = []
        for path, member in self._stores.items():
            try:
                if path.name == REVISIONS:
                    _move_revisions(path, self._targets)
                elif (path.parent / DATABASE).is_file():
                    renames += self._move_state(path.parent, moves)
            except PlatformError as error:
                self.warnings.append(f"the paths in {member.name} were not updated: {error}")
            self._set_owner(path, member)
        return renames

    def _move_state(self, state: Path, moves: dict[Path, Path]) -> list[tuple[Path, Path]]:
        noted = origin.read_origin(state)
        before = Path(noted.path)
        after = moved(before, moves)
        if after is None or noted.set_aside:
            return []
        correct_runs(state, before, after)
        origin.write_origin(state, replace(noted, path=str(after), device=0, inode=0))
        is_placed = any(state == self.path_of(target.path) for target in self._targets)
        if is_placed or state.name != origin.name_of_state(before):
            return []
        return [(state, state.with_name(origin.name_of_state(after)))]

    def _remove_empty(self) -> None:
        for folder in reversed(self.created):
            with contextlib.suppress(OSError):
                folder.rmdir()


def _move_revisions(file: Path, targets: list[Target]) -> None:
    with contextlib.closing(RevisionStore(file)) as store:
        for target in reversed(targets):
            if target.role in ("files", "home") and target.part.path != str(target.path):
                store.move_folder(target.part.path, str(target.path))


@cache
def _owner(user: str, group: str) -> Owner | None:
    account = find_account(user)
    if account is None:
        return None
    try:
        return account.user, posix.getgrnam(group).gr_gid
    except KeyError:
        return account.user, account.group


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
            if is_root():
                for file in staged(folder).iterdir():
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
    except OSError, PlatformError:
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
