"""Platform rules for file names, paths, file URIs and command lines."""

import os
import re
import shlex
import sys
import unicodedata
from pathlib import PurePath
from urllib.parse import quote

_SPECIAL_ON_WINDOWS = re.compile(
    r'[\\:*?"<>|\x00-\x1f]|[. ]\Z|\A(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[1-9¹²³]) *(\.|\Z)',
    re.IGNORECASE,
)


def is_plain_name(name: str) -> bool:
    """Return whether a string names exactly one entry of a folder.

    On Windows, ``a.`` and ``a::$DATA`` are other names of ``a``, and ``nul.txt`` is a device.
    """
    if name in ("", ".", "..") or "/" in name or "\0" in name:
        return False
    return sys.platform != "win32" or not _SPECIAL_ON_WINDOWS.search(name)


def may_be_inside(path: PurePath, folder: PurePath) -> bool:
    """Like `PurePath.is_relative_to`, for a list of forbidden folders.

    macOS usually ignores case and Unicode normalization, but `os.path.realpath` keeps the spelling.
    """
    if sys.platform == "darwin":
        return _folded(path).is_relative_to(_folded(folder))
    return path.is_relative_to(folder)


def _folded(path: PurePath) -> PurePath:
    return PurePath(unicodedata.normalize("NFD", str(path).casefold()))


def relative_path(path: PurePath | str, start: PurePath | str) -> str:
    """Return a path to store: with slashes, and absolute if it is on another drive."""
    try:
        return PurePath(os.path.relpath(path, start)).as_posix()
    except ValueError:
        return PurePath(path).as_posix()


def file_uri(path: PurePath) -> str:
    """Return an absolute path's URI with an empty host, as SQLite needs for a network share."""
    text = quote(os.fsencode(path.as_posix()), safe="/:")
    return f"file://{text}" if text.startswith("/") else f"file:///{text}"


def split_command(line: str) -> list[str]:
    """Like `shlex.split`; on Windows, a backslash is part of a path and escapes nothing."""
    words = shlex.shlex(line, posix=True)
    words.whitespace_split, words.commenters = True, ""
    if sys.platform == "win32":
        words.escape = ""
    return list(words)
