"""Gives the table of files as they were when they were scanned, although they have changed."""

from __future__ import annotations

import contextlib
import shutil
import weakref
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import pandas as pd

from vgd_kernel.features.tables.nodes._formats.files import read_file
from vgd_kernel.features.tables.nodes._formats.options import Options, TableError
from vgd_kernel.features.tables.nodes._formats.reader import joined
from vgd_kernel.features.tables.nodes._formats.sources import Source
from vgd_kernel.features.tables.plan.files import ChangedError, File
from vgd_kernel.features.tables.plan.scratch import scratch_folder
from vgd_kernel.features.tables.plan.work import Work

_BLOCK_BYTES = 4 * 2**20
_MAX_DISK_SHARE = 0.25


class Originals:
    """Reads files as they were when they were scanned, even if they have changed since.

    The original content is in a copy, or at the start of the file if rows were appended.
    """

    def __init__(self, files: Sequence[File], checksums: Mapping[File, int]) -> None:
        self._files, self._checksums = files, checksums
        self._copies: dict[File, Path] = {}

    def have_changed(self) -> bool:
        """Return whether the table has to come from `read`.

        Raises:
            ChangedError: The content of a file is lost.
        """
        have_changed = False
        for file in self._files:
            try:
                file.check()
            except ChangedError:
                if not (self._copies or (file in self._checksums and file.has_grown())):
                    raise
                have_changed = True
        return have_changed

    def keep(self, work: Work) -> None:
        """Copy the files if there is room; the copies last as long as this object."""
        if self._copies:
            return
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            folder = stack.enter_context(scratch_folder())
            size_bytes = sum(file.size_bytes for file in self._files)
            if size_bytes < _MAX_DISK_SHARE * shutil.disk_usage(folder).free:
                self._copies = {
                    file: self._copy(file, folder / str(number), work)
                    for number, file in enumerate(self._files)
                }
                weakref.finalize(self, stack.pop_all().close)

    def read(self, options: Options, work: Work) -> pd.DataFrame:
        """Return the table.

        Raises:
            TableError: The content of a file is lost, or cannot be copied.
        """
        parts = []
        try:
            with scratch_folder() as folder:
                for number, file in enumerate(self._files):
                    path = self._copies.get(file) or self._copy(file, folder / str(number), work)
                    source = Source(file.name, path, "")
                    reading = read_file(source, replace(options, progress=work.progress))
                    parts.append((source, reading))
        except OSError as error:
            raise TableError(f"Could not copy a file that is being written: {error}.") from error
        return joined(parts, options).frame

    def _copy(self, file: File, target: Path, work: Work) -> Path:
        checksum = 0
        with file.path.open("rb") as source, target.open("wb") as copy:
            while block := source.read(min(_BLOCK_BYTES, file.size_bytes - copy.tell())):
                work.progress(f"copying {file.name}")
                checksum = zlib.crc32(block, checksum)
                copy.write(block)
        if checksum != self._checksums.get(file):
            file.check()
        return target
