"""Reattaches a state folder to a moved project folder, at server start or on request.

It also corrects the paths stored with job runs when a folder moves.

The state folder is renamed after the new path, so only one of several servers gets it. A crash
loses nothing, because stored paths are corrected first and the correction is idempotent.
"""

import contextlib
import json
import logging
import secrets
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.states.discovery import (
    DATABASE,
    StateMatch,
    StateSummary,
    read_state,
    survey,
)
from vgd_kernel.services.states.origin import describe, name_of_state, read_origin, write_origin
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.services.store.store import is_replica
from vgd_kernel.system.files import CAN_MOVE_OPEN_FILES, locked
from vgd_kernel.system.sqlite import Database, lock

MAX_OFFERED = 3
"""Maximum candidates to log; ``vgd state list`` shows all."""

logger = logging.getLogger(__name__)


class StateError(PlatformError):
    """A state folder cannot be adopted."""


def settle(state: Path, folder: Path, revisions: Path) -> None:
    """Prepare a folder's state before the server opens it.

    If the folder was moved here, its state is adopted; uncertain candidates are logged.

    Args:
        state: The state folder, which may not exist yet.
        revisions: The revision database, which identifies flow files by path.

    Raises:
        PlatformError: A file cannot be read or written.
    """
    folder = folder.resolve()
    # an explicitly configured state folder belongs to whichever folder configures it
    by_name = state.name == name_of_state(folder)
    with _exclusive(state.parent if by_name else state):
        if read_state(state) is None and by_name:
            _look_for(state, folder, revisions)
        before = read_origin(state).path
        if before not in ("", str(folder)) and not Path(before).is_dir():
            _correct(state, Path(before), folder, revisions)
        state.mkdir(parents=True, exist_ok=True, mode=0o700)
        write_origin(state, describe(folder))


def take(name: str, state: Path, folder: Path, revisions: Path) -> StateSummary:
    """Adopt the state folder ``name`` for a folder, renaming its current one; see `settle`.

    Raises:
        StateError: There is none with this name, or it is in use.
    """
    folder = folder.resolve()
    with _exclusive(state.parent):
        chosen = next(
            (s for s in list_states(state, folder, revisions) if s.path.name == name), None
        )
        if chosen is None:
            raise StateError(f"No state is named {name!r}. See `vgd state list`.")
        if chosen.path == state:
            raise StateError(
                f"The state {name} already belongs to {folder}. There is nothing to do."
            )
        if chosen.match_folder(folder) is StateMatch.USED:
            raise StateError(
                f"The state {name} belongs to {chosen.origin.path}, which still exists. Start the "
                "server in that folder."
            )
        _move(chosen, state, folder, revisions)
    return chosen


def list_states(state: Path, folder: Path, revisions: Path) -> list[StateSummary]:
    """Return the non-empty state folders next to ``state``; see `settle`."""
    files: tuple[str, ...] = ()
    if revisions.exists():
        with contextlib.closing(RevisionStore(revisions)) as store:
            files = store.paths()
    return survey(state.parent, folder, files)


def _look_for(state: Path, folder: Path, revisions: Path) -> None:
    """Adopt the state that certainly belongs to a folder, or else log the candidates."""
    others = [each for each in list_states(state, folder, revisions) if each.path != state]
    standings = [(each.match_folder(folder), each) for each in others]
    best = max((standing for standing, _ in standings), default=StateMatch.USED)
    certain = [each for standing, each in standings if standing == best >= StateMatch.NAMESAKE]
    if len(certain) == 1:
        (chosen,) = certain
        try:
            _move(chosen, state, folder, revisions)
        except StateError as error:
            logger.warning("%s", error)
        else:
            before = chosen.origin.path
            logger.info("%s has moved here from %s, with %s", folder, before, chosen)
        return
    offered = [
        each
        for standing, each in standings
        if standing is not StateMatch.USED and not each.origin.set_aside
        # without a recorded origin, only the files can identify the folder
        if each.origin.path or each.resembles(folder)
    ]
    for each in offered[:MAX_OFFERED]:
        before = each.origin.path
        logger.warning(
            "%s %s. If they belong to %s, stop this server, run `vgd state take %s` there, and "
            "start it again",
            each,
            f"of {before} no longer belong to any folder"
            if before
            else "may belong to this folder",
            folder,
            each.path.name,
        )
    if offered[MAX_OFFERED:]:
        logger.warning("%d more: `vgd state list`", len(offered) - MAX_OFFERED)
    if (state / DATABASE).exists():
        return
    for standing, each in standings:
        if standing is StateMatch.USED and each.resembles(folder):
            logger.info(
                "%s starts without jobs and deployments: it is a copy of %s, which keeps its %s",
                folder,
                each.origin.path,
                each,
            )


@contextlib.contextmanager
def _exclusive(folder: Path) -> Iterator[None]:
    """Lock a folder against other servers that are looking for state."""
    with locked(folder / "moving.lock"):
        yield


def _move(chosen: StateSummary, state: Path, folder: Path, revisions: Path) -> None:
    """Replace a project folder's state folder with the chosen one, keeping the old one renamed.

    Raises:
        StateError: A server runs on one of both.
    """
    with contextlib.ExitStack() as held:
        for each in (chosen.path, state):
            if (each / DATABASE).exists():
                held.enter_context(_unused(each))
        if chosen.origin.path and not chosen.origin.set_aside:
            _correct(chosen.path, Path(chosen.origin.path), folder, revisions)
        if state.exists():
            aside = state.with_name(f"{state.name}-{secrets.token_hex(3)}")
            write_origin(state, replace(describe(folder), set_aside=True))
            if not CAN_MOVE_OPEN_FILES:
                held.close()
            state.rename(aside)
        write_origin(chosen.path, describe(folder))
        if not CAN_MOVE_OPEN_FILES:
            held.close()
        chosen.path.rename(state)


@contextlib.contextmanager
def _unused(state: Path) -> Iterator[None]:
    connection = lock(state / "lock.sqlite")
    if connection is None:
        process = "unknown"
        with contextlib.suppress(OSError):
            process = (state / "pid").read_text(encoding="ascii")
        raise StateError(
            f"The state {state.name} is in use by a server (process {process}). Stop that server "
            "and try again."
        )
    with contextlib.closing(connection):
        yield


def _correct(state: Path, before: Path, after: Path, revisions: Path) -> None:
    """Correct the paths below a folder that has moved."""
    if revisions.exists():
        with contextlib.closing(RevisionStore(revisions)) as store:
            store.move_folder(str(before), str(after))
    correct_runs(state, before, after)


def correct_runs(state: Path, before: Path, after: Path) -> None:
    """Correct the paths of runs below a folder that has moved; no server may use the state."""
    # a replica changes only through the log
    if not (state / DATABASE).exists() or is_replica(state):
        return
    with contextlib.closing(Database(state / DATABASE, MIGRATIONS)) as database:
        rows = database.read(
            "SELECT id, body FROM scheduled_run WHERE instr(body, ?)", (before.name,)
        )
        with database.transaction() as connection:
            for id, body in rows:
                run = json.loads(body)
                for field in ("folder", "output", "files"):
                    run[field] = _moved(run.get(field), before, after)
                text = json.dumps(run, ensure_ascii=False)
                connection.execute("UPDATE scheduled_run SET body = ? WHERE id = ?", (text, id))


def _moved(value: Any, before: Path, after: Path) -> Any:
    if isinstance(value, list):
        return [_moved(each, before, after) for each in value]
    if isinstance(value, str) and Path(value).is_relative_to(before):
        return str(after / Path(value).relative_to(before))
    return value
