"""Finds the files that pandas reads and writes.

Python's audit event ``open`` reveals them also in unwatched code. The arguments of a reader or
writer add those that Python does not open itself, such as URLs and Parquet folders.
"""

import os
import re
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path, PurePath
from types import FrameType
from typing import Any

from vgd_kernel.features.tables.watching.recording.values import OfPandas
from vgd_kernel.features.tables.watching.steps import FileUse, Operation

_COMPRESSORS = ("bz2", "compression", "gzip", "lzma", "tarfile", "zipfile")
_URL = re.compile(r"[a-z][a-z0-9+]*://\S+")
_PATH_KEYWORDS = ("filepath_or_buffer", "path_or_buf", "path", "io", "excel_writer")

_logs: dict[OpenedFiles, int] = {}


class OpenedFiles:
    """The files that pandas has opened in the thread of a cell."""

    def __init__(self) -> None:
        self.uses: list[FileUse] = []

    def start(self) -> None:
        _install_hook()
        _logs[self] = threading.get_ident()

    def stop(self) -> None:
        _logs.pop(self, None)

    def take(self, operation: Operation | None = None) -> tuple[FileUse, ...]:
        """Return the files since the last call, and those that an operation names."""
        uses, self.uses = self.uses, []
        if operation is not None:
            uses.extend(_named_files(operation))
        return tuple(_existing(list(dict.fromkeys(uses))))


@cache
def _install_hook() -> None:
    sys.addaudithook(_audit)  # cannot be removed


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event != "open" or not _logs or not isinstance(args[0], str):
        return
    frame: FrameType | None = sys._getframe().f_back
    while frame is not None and _module(frame).partition(".")[0] in _COMPRESSORS:
        frame = frame.f_back
    if frame is None or _module(frame) != "pandas.io.common":
        return
    while frame is not None and _module(frame).startswith("pandas."):
        frame = frame.f_back
    if frame is not None and _module(frame).startswith("vgd_kernel."):
        return  # a flow reports its own files
    with suppress(OSError):  # the working directory may be gone
        is_written = bool(args[2] & (os.O_WRONLY | os.O_RDWR))
        path = os.path.abspath(args[0])  # noqa: PTH100 - keeps links
        use = FileUse(path, is_written, is_appended=bool(args[2] & os.O_APPEND))
        for log, thread in list(_logs.items()):
            if thread == threading.get_ident():
                log.uses.append(use)


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _named_files(operation: Operation) -> Iterator[FileUse]:
    is_written = operation.kind == "write"
    is_read = operation.kind == "function" and operation.name.startswith("read_")
    if not (is_read or is_written) or "sql" in operation.name:
        return
    for value in (*operation.args[:1], *map(operation.kwargs.get, _PATH_KEYWORDS)):
        path = value.path if isinstance(value, OfPandas) else value
        if isinstance(path, str) and _URL.fullmatch(path):
            yield FileUse(path, is_written)
        elif isinstance(path, str | PurePath) and path:
            yield FileUse(os.path.abspath(path), is_written)  # noqa: PTH100 - keeps links


def _existing(uses: list[FileUse]) -> Iterator[FileUse]:
    for use in uses:
        if _URL.fullmatch(use.path):
            yield use
            continue
        with suppress(OSError, ValueError):  # opening has failed, or the argument was no path
            status = Path(use.path).stat()
            yield replace(use, stamp=(status.st_size, status.st_mtime_ns))
