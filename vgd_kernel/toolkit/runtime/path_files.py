"""Decides which local files a path means, for the step that reads it and for a later check."""

import glob
import os
import re
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import Path, PurePath

from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard

_INTERNAL_FOLDERS = ("_temporary", "_delta_log", "_spark_metadata")
_TOOL_FOLDERS = ("node_modules", "__pycache__", "__MACOSX")


def files_at(
    location: str, guard: Guard = NO_GUARD, *, everything: bool = False, only: Sequence[str] = ()
) -> list[str]:
    """Return the files at a path, in a folder or of a pattern, with 2.csv before 10.csv.

    A name is a pattern only if no file or folder has it. A folder means its own files and those of
    its partitions, such as ``year=2026``. Hidden files and `is_clutter` are left out.

    Args:
        guard: Checks the folders that are listed. The caller checks the files that it opens.
        everything: Also return the clutter and the files of all subfolders, as code may read them.
        only: Patterns that choose among the files of a folder; see `is_included`.
    """
    path = Path(os.path.expanduser(location))  # noqa: PTH111 - it never raises
    guard.check_path(path)
    if path.is_file():
        return [str(path)]
    base = base_folder(path)
    if path == base:
        folders = glob.iglob("*/" if everything else "*=*/", root_dir=base)  # noqa: PTH207
        paths = [*base.glob("[!.]*"), *(x for each in folders for x in _below(base / each, guard))]
    else:  # the name of the flow's folder is no pattern, whatever characters it has
        matches = glob.iglob(str(path.relative_to(base)), root_dir=base, recursive=True)  # noqa: PTH207
        paths = [base / each for each in matches]
        if everything:
            paths += [x for each in paths if each.is_dir() for x in _below(each, guard)]
    files = {each for each in paths if each.is_file()}
    if only:
        files = {each for each in files if is_included(each.relative_to(base), only)}
    if not everything:
        files = {each for each in files if not is_clutter(str(each), str(path))}
    return sorted(map(str, files), key=lambda name: re.sub(r"\d+", lambda n: n[0].zfill(20), name))


def base_folder(path: Path) -> Path:
    """Return a folder itself, or the deepest existing one that a file or pattern is in."""
    return next((each for each in (path, *path.parents) if each.is_dir()), Path())


def is_clutter(name: str, pattern: str = "") -> bool:
    """Return whether a file is hidden or a lock file, or a pattern has entered Spark's folders."""
    path, named = PurePath(name), pattern or name
    is_internal = any(each in path.parts for each in _INTERNAL_FOLDERS if each not in named)
    return is_internal or path.name.startswith((".", "~$", "_"))


def is_included(relative: PurePath, patterns: Sequence[str]) -> bool:
    """Return whether patterns such as ``*.md`` and ``!drafts/*`` choose a file, in any case."""
    if any(map(is_hidden, relative.parts)):
        return False
    path = relative.as_posix().lower()

    def fits(pattern: str) -> bool:
        pattern = pattern.lower().replace("**/", "*")  # a star also stands for folders
        return fnmatchcase(path, pattern) or fnmatchcase(relative.name.lower(), pattern)

    if any(fits(pattern[1:]) for pattern in patterns if pattern.startswith("!")):
        return False
    return any(fits(pattern) for pattern in patterns if not pattern.startswith("!"))


def is_hidden(name: str) -> bool:
    return name.startswith((".", "~$")) or name in _TOOL_FOLDERS


def _below(folder: Path, guard: Guard) -> Iterator[Path]:
    guard.check_path(folder)
    for parent, subfolders, names in folder.walk():
        subfolders[:] = [each for each in subfolders if not each.startswith(".")]
        yield from (parent / each for each in names if not each.startswith("."))
