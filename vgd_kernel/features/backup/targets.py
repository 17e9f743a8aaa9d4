"""Chooses where each part of a backup is restored, and refuses occupied destinations.

A path from the archive is never written without the user's consent. A part goes below the chosen
folder, to the account's state folder, or where ``--move`` says.
"""

import contextlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from vgd_kernel.features.backup.contents import Places
from vgd_kernel.features.backup.file_walk import STAGE
from vgd_kernel.features.backup.manifest import ARCHIVE_NAME, BackupError, Manifest, Part, Role
from vgd_kernel.features.hub.spaces.home import find_account
from vgd_kernel.features.hub.spaces.hub_note import SERVICE_LOCK
from vgd_kernel.system.host import is_root
from vgd_kernel.system.sqlite import lock

MAX_NAMED = 3

_LOCKS = (
    "lock.sqlite", "seat-lock.sqlite", SERVICE_LOCK, "*/state/lock.sqlite", "servers/*/lock.sqlite",
)  # fmt: skip
"""Lock files that a running server or hub service holds, relative to a state part."""


@dataclass(frozen=True, slots=True)
class Target:
    """The destination of a part. The role may differ, as when files go into a home."""

    part: Part
    path: Path
    role: Role

    def occupants(self) -> list[Path]:
        """Return the conflicting entries. An account's data is merged, so it has none."""
        if self.role == "account" or not self.path.is_dir():
            return []
        return sorted(
            entry
            for entry in self.path.iterdir()
            if entry.name not in (STAGE, "lost+found")
            and not (self.role == "home" and entry.name.startswith("."))
            and not _holds_only_backups(entry)
        )


def targets_of(
    manifest: Manifest, places: Places, *, moves: Mapping[Path, Path], same_paths: bool = False
) -> list[Target]:
    """Return the destination of each part, outermost first.

    Args:
        places: The locations of the destination folder, space or hub.
        moves: New locations by old folder, for parts outside the main folder.
        same_paths: Restore the remaining parts to their original paths.

    Raises:
        BackupError: A part has no destination, or its account does not exist.
    """
    before = Path(next(part.path for part in manifest.parts if part.name == "files"))
    moves = {before: places.files, **moves}
    own = {"files": places.files, "state": places.state, "account": places.account}
    targets, unplaced = [], []
    for part in manifest.parts:
        path = own.get(part.name) or moved(Path(part.path), moves)
        if path is None and not same_paths:
            unplaced.append(part.path)
        role = part.role
        if part.name == "files":
            role = "home" if places.is_home else "files"
        targets.append(Target(part, (path or Path(part.path)).resolve(), role))
    if unplaced:
        raise BackupError(
            f"The archive contains folders that were outside {before}: {_brief(sorted(unplaced))}. "
            "Add --same-paths to restore them to their original paths, or --move OLD=NEW, such as "
            "--move /home=/srv/home."
        )
    missing = [p.account for p in manifest.parts if p.account and not _has_account(p.account)]
    if missing and is_root():
        raise BackupError(
            "The archive contains files of accounts that do not exist on this machine: "
            f"{', '.join(missing)}. Create each one first (useradd --create-home NAME) and set "
            "its password (passwd NAME), because the archive has no passwords."
        )
    return sorted(targets, key=lambda target: (len(target.path.parts), target.role == "account"))


def moved(path: Path, moves: Mapping[Path, Path]) -> Path | None:
    """Apply the move of a path's nearest ancestor; return None if no ancestor moves.

    >>> moved(Path("/home/ada"), {Path("/home"): Path("/srv")}).as_posix()
    '/srv/ada'
    """
    nearest = next((above for above in (path, *path.parents) if above in moves), None)
    return None if nearest is None else moves[nearest] / path.relative_to(nearest)


def refuse_occupied(targets: list[Target], *, replace: bool) -> None:
    """Refuse targets that are in use, and without ``replace`` those that are not empty.

    Raises:
        BackupError: Names the first one.
    """
    for target in targets:
        if target.path.exists() and not target.path.is_dir():
            raise BackupError(f"{target.path} is a file. Specify a folder.")
        for held in _held_locks(target):
            user = "a hub's service" if held.name == SERVICE_LOCK else "a server"
            raise BackupError(
                f"{held.parent} is in use by {user}. Stop it, or restore to another folder. "
                "Nothing was changed."
            )
    for target in targets:
        if not replace and (occupants := target.occupants()):
            what = "the state folder " if target.part.name == "state" else ""
            raise BackupError(
                f"{what}{target.path} is not empty ({_brief([each.name for each in occupants])}). "
                "Restore to a new or empty folder, or add --replace to move its contents "
                "to a sibling folder (--dry-run shows which deployments that would revert). "
                "Nothing was changed."
            )


def _held_locks(target: Target) -> Iterator[Path]:
    if target.role != "state":
        return
    for pattern in _LOCKS:
        for file in target.path.glob(pattern):
            connection = lock(file)
            if connection is None:
                yield file
            else:
                connection.close()


def _holds_only_backups(entry: Path) -> bool:
    if ARCHIVE_NAME.fullmatch(entry.name):
        return True
    with contextlib.suppress(OSError):
        names = [] if entry.is_symlink() else [each.name for each in entry.iterdir()]
        return bool(names) and all(map(ARCHIVE_NAME.fullmatch, names))
    return False


def _has_account(name: str) -> bool:
    return is_root() and find_account(name) is not None


def _brief(names: list[str]) -> str:
    more = f" and {len(names) - MAX_NAMED} more" if names[MAX_NAMED:] else ""
    return ", ".join(names[:MAX_NAMED]) + more
