"""Stages a restore in hidden folders inside its targets.

Symbolic links are created last, so that nothing is ever written through one.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
import tarfile
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path

from vgd_kernel.features.backup.file_walk import STAGE
from vgd_kernel.features.backup.manifest import BackupError
from vgd_kernel.features.backup.reader import Archive
from vgd_kernel.features.backup.targets import Target, moved
from vgd_kernel.features.hub.spaces.home import Account, find_account
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.states import origin
from vgd_kernel.services.states.discovery import DATABASE
from vgd_kernel.services.states.relocation import correct_runs
from vgd_kernel.system import posix
from vgd_kernel.system.host import is_root
from vgd_kernel.system.sqlite import lock

REVISIONS = "revisions.sqlite"

Owner = tuple[int, int]


class Stage:
    """The hidden folders of one restore.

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
            for above in place.parents if place in self._folders else ():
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
            self.warnings += [text] * (text not in self.warnings)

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
