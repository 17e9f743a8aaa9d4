"""Finds the text of the project's own code: that of its cells, its script and its modules."""

import linecache
import re
import sysconfig
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from importlib.util import decode_source
from pathlib import Path

import vgd_kernel
from vgd_kernel.features.tables.watching.steps import Place

_LIBRARIES = (sysconfig.get_path("stdlib"), str(Path(vgd_kernel.__file__).parent), "<frozen")


def is_library(path: str) -> bool:
    return path.startswith(_LIBRARIES) or "-packages" in path


@dataclass(frozen=True)
class Source:
    """The text of a syntax tree, and its offset in its cell, as under ``%%time``."""

    cell: str
    text: str
    line_offset: int = 0
    column_offset: int = 0
    file: str = ""

    @cached_property
    def _lines(self) -> list[str]:
        return re.split(r"\r\n|\r|\n", self.text)

    def locate(
        self, start: tuple[int, int], end: tuple[int | None, int | None], function: str
    ) -> tuple[Place, str]:
        """Return the place and the code between two lines and columns of the compiler."""
        lines = self._lines[start[0] - 1 : end[0]] or [""]
        column = _characters(lines[0], start[1])
        end_column = _characters(lines[-1], end[1])
        lines[-1] = lines[-1][:end_column]
        lines[0] = lines[0][column:]
        place = Place(
            self.cell,
            start[0] + self.line_offset,
            column + self.column_offset,
            start[0] + len(lines) - 1 + self.line_offset,
            end_column + self.column_offset,
            self.file,
            function,
        )
        return place, "\n".join(lines)


class Sources:
    """The cells that have run, and the files whose code they have reached."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._cells: dict[str, list[Source]] = {}

    def begin_cell(self, cell: str) -> None:
        self._cells.pop(cell, None)

    def add(self, source: Source) -> None:
        self._cells.setdefault(source.cell, []).append(source)

    def of(self, filename: str) -> list[Source]:
        """Return the texts that code with this ``co_filename`` may have, the likeliest first."""
        latest = [each for sources in self._cells.values() for each in sources][::-1]
        if filename.startswith("<timed "):  # IPython has one name for the code of every %time
            return latest or [Source("", "")]
        source = self._read(filename)
        return [each for each in latest if each.text.rstrip() == source.text.rstrip()] or [source]

    def _read(self, filename: str) -> Source:
        path = Path(filename)
        with suppress(OSError, SyntaxError, ValueError):  # it is no file, or no longer text
            name = path.relative_to(self._folder) if path.is_relative_to(self._folder) else path
            return Source("", decode_source(path.read_bytes()), file=name.as_posix())
        # IPython keeps its cells here, also those that ran before watching began.
        text = "".join(linecache.getlines(filename))
        return Source("", text, file="" if text else filename)


def _characters(line: str, byte_count: int | None) -> int:
    return len(line.encode()[:byte_count].decode(errors="ignore"))
