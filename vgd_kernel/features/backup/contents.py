"""Selects the directories that go into the backup of a folder, a space or a hub."""

import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from vgd_kernel.features.backup.manifest import BackupError, Kind, Part, Role
from vgd_kernel.features.hub.folder import HubFolder
from vgd_kernel.features.hub.space_lists import KNOWN, RUNNING, read_names
from vgd_kernel.features.hub.spaces.home import MIN_USER_UID, Account, find_account
from vgd_kernel.features.hub.spaces.hub_note import HubNote
from vgd_kernel.features.hub.spaces.locks import SpaceLocks
from vgd_kernel.services.states.origin import name_of_state
from vgd_kernel.system.host import is_root
from vgd_kernel.system.sqlite import opened

OF_ACCOUNT = frozenset({
    "models", "palette", "revisions.sqlite", "secrets", "security", "tables.sqlite", "workers",
})  # fmt: skip
"""Entries shared by an account's folders; ``VGD_STATE_DIR`` puts them in the state folder."""

STATE_IN_HOME = Path(".local", "state", "visualgriddev")
"""The state directory of a space that runs under its owner's account."""


@dataclass(frozen=True, slots=True)
class Places:
    """The data locations of a folder or a space.

    Attributes:
        files: Flows, notebooks and runs.
        account: Data shared with the account's other folders; may equal ``state``.
        is_home: Whether ``files`` is a home directory, whose hidden entries are skipped.
        others: Additional folders named in the settings.
    """

    files: Path
    state: Path
    account: Path
    is_home: bool = False
    others: tuple[Path, ...] = ()


@dataclass(frozen=True, slots=True)
class Source:
    """A part, with the top-level entries to include (``only``; None for all) or exclude."""

    part: Part
    only: frozenset[str] | None = None
    without: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Contents:
    """The inputs of a backup.

    Attributes:
        name: The name of the folder, space or hub.
        sources: State comes before the files that it refers to, so that none is missing.
        state_dir: See `Manifest`.
        warnings: Messages about data that belongs in the backup but is unreachable.
    """

    kind: Kind
    name: str
    folder: Path
    sources: tuple[Source, ...]
    state_dir: str = ""
    warnings: tuple[str, ...] = ()


def of_folder(places: Places, *, space: str = "", state_dir: str = "") -> Contents:
    """Return the contents of a folder or space; raise `BackupError` if it is missing."""
    _check(places.files)
    is_one = places.state == places.account
    sources = [
        Source(
            _part("state", "state", places.state), without=OF_ACCOUNT if is_one else frozenset()
        ),
        Source(
            _part("account", "account", places.account),
            only=OF_ACCOUNT if is_one else None,
            without=frozenset({"servers", "spaces"}),
        ),
        *(Source(_part(f"other-{n}", "other", path)) for n, path in enumerate(places.others)),
        Source(_part("files", "home" if places.is_home else "files", places.files)),
    ]
    present = tuple(each for each in sources if Path(each.part.path).is_dir())
    kind: Kind = "space" if space else "folder"
    return Contents(kind, space or places.files.name, places.files, present, state_dir)


def of_space(note: HubNote, name: str) -> Contents:
    """Return the contents of a hub's space; raise `BackupError` if it is missing."""
    spaces = dict(_spaces(note))
    if name not in spaces:
        raise BackupError(
            f"The hub in {note.folder} has no space {name!r}. Available spaces: "
            f"{', '.join(spaces) or 'none yet'}. A space is created on first use."
        )
    return of_folder(spaces[name], space=name)


def of_hub(note: HubNote, account: Path) -> Contents:
    """Return the contents of a hub: its folder and all its spaces.

    Args:
        account: The data of the hub's account, such as its certificate authority.

    Raises:
        BackupError: The folder does not exist.
    """
    _check(note.folder)
    spaces = dict(_spaces(note))
    runner = note.account if is_root() and find_account(note.account) else ""
    states = [Source(_part("spaces", "state", note.spaces, account=runner))]
    files = [Source(_part("files", "files", note.folder), without=frozenset({"run"}))]
    for number, (name, places) in enumerate(spaces.items()):
        if places.is_home:
            states.append(Source(_part(f"state-{number}", "state", places.account)))
            files.append(Source(_part(f"home-{number}", "home", places.files, account=name)))
        elif not any(places.files.is_relative_to(own) for own in (note.folder, note.spaces)):
            files.append(Source(_part(f"files-{number}", "files", places.files)))
    own = Source(_part("account", "account", account), only=frozenset({"secrets", "security"}))
    present = {each.part.path: each for each in (own, *states, *reversed(files))}
    sources = tuple(each for path, each in present.items() if Path(path).is_dir())
    warnings = tuple(
        f"the space {name} was skipped: it has no folder or account on this machine."
        for name in sorted({*read_names(note.spaces / KNOWN)} - spaces.keys())
    )
    return Contents("hub", note.folder.name, note.folder, sources, warnings=warnings)


def places_in_home(account: Account) -> Places:
    """Return the places of a space that is run by its owner's account."""
    home = account.home.resolve()
    shared = home / STATE_IN_HOME
    return Places(home, shared / "servers" / name_of_state(home), shared, is_home=True)


def _spaces(note: HubNote) -> Iterator[tuple[str, Places]]:
    """Yield a hub's spaces, resolved as in `home_of` but without creating folders."""
    in_folder = {state.parent.name for state in note.spaces.glob("*/state")}
    listed = (read_names(note.spaces / name) for name in (KNOWN, RUNNING))
    people = _usernames(note) if is_root() and not note.files else ()
    for name in sorted(in_folder.union(*listed, people, SpaceLocks(note.spaces).all())):
        own = find_account(name) if is_root() else None
        if own is not None and own.user >= MIN_USER_UID and own.home.is_dir():
            yield name, places_in_home(own)
        elif name in in_folder:
            state = note.spaces / name / "state"
            files = Path(note.files.format(name=name)) if note.files else state.with_name("files")
            yield name, Places(files, state, state)


def _usernames(note: HubNote) -> list[str]:
    """Return the hub's users, including those who have a home but no space yet."""
    database = HubFolder(note.folder).database
    if not database.is_file():
        return []
    try:
        with opened(database, access="ro") as connection:
            if not connection.execute("SELECT 1 FROM sqlite_master WHERE name='users'").fetchone():
                return []  # the hub has not run yet
            return [name for (name,) in connection.execute("SELECT name FROM users")]
    except sqlite3.Error as error:
        raise BackupError(
            f"Cannot read the hub's users from {database}: {error}. Try again."
        ) from None


def _part(name: str, role: Role, path: Path, *, account: str = "") -> Part:
    return Part(name=name, role=role, path=str(path), account=account)


def _check(folder: Path) -> None:
    if not folder.is_dir() or folder == folder.parent:
        seen = "is the root of the file system" if folder.is_dir() else "is not a folder"
        raise BackupError(f"{folder} {seen}. Specify the folder of a server or hub.")
