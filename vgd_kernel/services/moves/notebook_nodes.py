"""Updates the paths of notebook nodes when a notebook or its flow moves. All calls block.

Only paths in flow documents change. Code in cells is never edited, and neither are paths with
``${VARIABLES}``, whose meaning is known only in a run.
"""

import logging
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from vgd_kernel.model.document.file_style import FileStyle
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, parse_entries
from vgd_kernel.model.registry import installed
from vgd_kernel.services.moves import Move, relative
from vgd_kernel.system.files import write_atomic

logger = logging.getLogger(__name__)


def retarget(
    entries: Iterable[Entry], move: Move, *, folders: tuple[Path, Path], root: Path
) -> list[Entry]:
    """Return the entries of a flow with the paths of its notebook nodes updated.

    Args:
        move: What has just moved.
        folders: Where the flow's relative paths start, before and after the move.
        root: The server's folder, the fallback for a path that the flow's folder lacks.
    """
    return [
        {**entry, "notebook": _retargeted(path, move, folders, root)}
        if (path := _notebook_of(entry))
        else entry
        for entry in entries
    ]


def _notebook_of(entry: Entry) -> str:
    cls = installed().get(entry["type"]) if "notebook" in entry else None
    path = entry["notebook"] if cls and "runs notebook" in cls.spec.roles else None
    return path if isinstance(path, str) and "${" not in path and "\0" not in path else ""


def _retargeted(path: str, move: Move, folders: tuple[Path, Path], root: Path) -> str:
    old_folder, new_folder = folders
    for start in (old_folder, root):
        # as written, in case a link was renamed; then resolved, in case its target was
        written, resolved = Path(os.path.normpath(start / path)), _resolved(start / path)
        for before in (written, resolved):
            after = move.apply(before)
            if not os.path.isfile(after):  # noqa: PTH113 - Path.is_file raises without permission
                continue
            is_unaffected = after == before and new_folder == old_folder
            if is_unaffected or _resolved(new_folder / path) == _resolved(after):
                return path
            if Path(path).is_absolute():
                return after.as_posix()
            return relative(after, new_folder)
    return path  # it named no notebook before, either


def _resolved(path: Path) -> Path:
    return Path(os.path.realpath(path))  # Path.resolve raises on a loop of links


def retarget_files(files: Sequence[Path], move: Move, root: Path) -> None:
    """Update the notebook nodes of flow files; all other bytes of a file stay as they are.

    Args:
        files: Where the flow files are after the move.
        move: What has just moved.
        root: The server's folder.
    """
    for file in dict.fromkeys(map(_resolved, files)):
        try:
            _retarget_file(file, move, root)
        except FlowSyntaxError, UnicodeDecodeError:
            logger.debug("%s is not a flow", file)
        except OSError as error:
            logger.warning(
                "The notebook nodes of %s were not updated after %s moved to %s: %s. "
                "Correct their paths in the flow.",
                file, move.old, move.new, error.strerror or error,
            )  # fmt: skip


def _retarget_file(file: Path, move: Move, root: Path) -> None:
    content = file.read_bytes()
    if b'"notebook"' not in content:
        return
    source = content.decode()
    entries = parse_entries(source)
    folders = move.reversed().apply(file).parent, file.parent
    updated = retarget(entries, move, folders=folders, root=root)
    if updated == entries:
        return
    if not os.access(file, os.W_OK):
        raise PermissionError("the file is read-only")
    write_atomic(file, FileStyle(source).write(updated).encode())
    logger.info("Updated the notebook nodes of %s: %s moved to %s.", file, move.old, move.new)
