"""What a restore does to the deployments that are running."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from vgd_kernel.features.backup.targets import Target
from vgd_kernel.services.states.discovery import DATABASE
from vgd_kernel.system.sqlite import opened

_STORES = (DATABASE, f"*/state/{DATABASE}", f"servers/*/{DATABASE}")
"""Patterns for the stores of a folder and of a hub's spaces, relative to a state part."""


class _Deployment(NamedTuple):
    revision: int
    is_running: bool
    deployed_s: float


def setbacks(targets: list[Target], staged: Callable[[Path], Path]) -> Iterator[str]:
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
                restored = _read(new)
                if old.exists():
                    yield from _compare(_read(old), restored, place)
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


def _read(store: Path) -> dict[str, _Deployment]:
    if store.is_symlink() or not store.is_file():
        return {}
    with opened(store, access="rw") as connection:  # read-only would leave side files behind
        rows = connection.execute(
            "SELECT name, revision, desired = 'running', revision.created FROM deployment "
            "JOIN revision ON deployment = name AND number = revision ORDER BY name"
        ).fetchall()
    return {name: _Deployment(*fields) for name, *fields in rows}
