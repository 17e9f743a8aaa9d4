"""Tells on which lines of a CSV file the rows of a watched source are, where that is certain.

pandas skips blank and bad lines, and a quoted cell may span several. All of these make the file
longer than its table. So the lines are certain if the file has not changed since it was read, and
has exactly one line for each row after those before the first row.
"""

from functools import lru_cache
from pathlib import Path

import pandas as pd

from vgd_kernel.features.tables.formats.options import FilePart
from vgd_kernel.features.tables.lineage.links import NO_ROW
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.features.tables.watching.relations.step_cache import StepCache
from vgd_kernel.features.tables.watching.steps import FileUse, Step
from vgd_kernel.toolkit.values.row_numbers import Jumps

_PLAIN_SUFFIXES = (".csv", ".tsv", ".txt")
"""pandas infers from others that the file is compressed."""

_OTHER_LINE_RULES = ("skipfooter", "nrows", "lineterminator", "compression", "dialect")
_BLOCK_BYTES = 1 << 20


def row_lines(step: Step) -> Jumps:
    """Return the lines that a step's index stands for, if it is still the one of its source.

    The grid then gives a row the same number in every view, including its source rows.
    """
    while _has_inherited_index.get(step):
        inputs = relation_of(step).inputs
        if not inputs:
            part = file_part(step)
            return part.jumps if part else ()
        step = inputs[0]
    return ()


def _inherits_index(step: Step) -> bool:
    """Return whether each row has the label of its input's row; in a source, its position."""
    table, relation = step.table, relation_of(step)
    if table is None or table.index.names != [None] or table.index.dtype.kind not in "iu":
        return False
    if relation.name == "source":
        return bool(table.index.equals(pd.RangeIndex(len(table))))
    if relation.name not in ("same", "chosen") or not relation.links:
        return False
    before, rows = relation.inputs[0].table, relation.links[0].rows
    if before is None or (rows == NO_ROW).any():
        return False
    return bool(table.index.equals(before.index.take(rows)))


_has_inherited_index = StepCache(_inherits_index)


def file_part(step: Step) -> FilePart | None:
    """Return the place of a source's rows in its file, or None if only their positions are sure."""
    operation = step.operation
    if operation.name not in ("read_csv", "read_table") or len(step.files) != 1:
        return None
    options, (use,) = operation.kwargs, step.files
    header, skipped = options.get("header", "infer"), options.get("skiprows") or 0
    if isinstance(header, str):
        header = 0 if options.get("names") is None else None
    if not isinstance(header, int | None) or not isinstance(skipped, int):
        return None
    if not use.path.endswith(_PLAIN_SUFFIXES) or any(name in options for name in _OTHER_LINE_RULES):
        return None
    lines_before = skipped + (0 if header is None else header + 1)
    if _line_count(use) != lines_before + step.row_count:
        return None
    return FilePart(use.path, "", step.row_count, [(0, lines_before + 1)])


def _line_count(use: FileUse) -> int | None:
    """Count the line ends of an ordinary file, unless it has changed since it was read."""
    if not Path(use.path).is_file():  # opening a pipe would wait
        return None
    try:
        status = Path(use.path).stat()
        stamp = status.st_size, status.st_mtime_ns
        return _counted_lines(use.path, stamp) if stamp == use.stamp else None
    except OSError:
        return None


@lru_cache(maxsize=256)  # the data panel asks for each page of rows
def _counted_lines(path: str, _stamp: tuple[int, int]) -> int:
    count, block = 0, "\n"
    # Latin-1 decodes any bytes, and text mode knows all three kinds of line end.
    with Path(path).open(encoding="latin-1") as file:
        for block in iter(lambda: file.read(_BLOCK_BYTES), ""):
            count += block.count("\n")
    return count + (not block.endswith("\n"))
