"""The parts of a table, which are files or sheets: reading one, and comparing their columns."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.formats.files import read_file
from vgd_kernel.features.tables.formats.options import (
    SUFFIXES,
    Options,
    Reading,
    TableError,
)
from vgd_kernel.features.tables.formats.sources import Source
from vgd_kernel.features.tables.refusal import RefusalError

if TYPE_CHECKING:
    from vgd_kernel.features.tables.column_cache import Entry

MIN_CACHED_BYTES = 2**20
"""Smaller files are read together, which costs little more than an entry for each one would."""

NOTATIONS = {
    ".": "a decimal point", ",": "a decimal comma",
    "dmy": "the day first", "mdy": "the month first",
}  # fmt: skip

Part = tuple[Source, Reading]


@contextmanager
def naming(source: Source) -> Iterator[None]:
    """Put the file's name before the message of a `TableError`."""
    try:
        yield
    except RefusalError as error:
        error.args = (f"{source.label}: {error}",)
        raise
    except TableError as error:
        raise TableError(f"{source.label}: {error}", field=error.field) from None


def read_source(source: Source, options: Options) -> Reading:
    """Read a file or a sheet, naming it in errors."""
    entry = cache_entry(source, options, "reading")
    reading: Reading | None = entry.load() if entry else None
    if reading is None:
        with naming(source):
            reading = read_file(source, options)
        if entry and reading.guesses["format"] == "csv":
            entry.store(reading, has_columns=True)
    return reading


def is_worth_caching(source: Source) -> bool:
    """Return whether it is a large CSV file, and not a download or an unpacked copy."""
    is_original = bool(source.origin) and source.path == Path(source.origin).expanduser()
    if not is_original or SUFFIXES.get(source.path.suffix.lower()) != "csv":
        return False
    return source.path.stat().st_size >= MIN_CACHED_BYTES


def cache_entry(source: Source, options: Options, *key: object) -> Entry | None:
    """Return the place of a result for a file, if it is cached; see `ColumnCache.entry`."""
    if options.cache is None or not is_worth_caching(source):
        return None
    return options.cache.entry(source, options, *key)


def files_of(*parts: Part) -> list[Part]:
    """Return the parts and their `Reading.followers`, in the order of their rows."""
    return [each for part in parts for each in (part, *part[1].followers)]


def row_counts(reading: Reading) -> list[int]:
    """Return how many rows of a part come from each of its files."""
    later = [len(each.lines) for _, each in reading.followers]
    return [len(reading.frame) - sum(later), *later]


def folded(name: Any) -> str:
    """Return the name by which the columns of different files are matched."""
    return str(name).casefold()


def column_labels(parts: list[Part]) -> dict[str, str]:
    """Return each column name as the first file spells it, by its `folded` name."""
    return {folded(name): name for _, part in reversed(parts) for name in part.frame.columns}


def places(files: dict[str, str]) -> str:
    """Return a phrase such as "number in a.csv and text in b.csv"."""
    return " and ".join(f"{kind} in {file}" for kind, file in files.items())


def mixed_units(parts: list[Part], options: Options) -> dict[str, dict[str, str]]:
    """Return the columns whose unit differs between files, with a file for each unit."""
    units: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for name, rule in part.rules.items():
            if rule.kind == "number" and not options.types.get(name):
                units.setdefault(folded(name), {}).setdefault(rule.unit, source.label)
    return {
        name: {unit or "a plain number": file for unit, file in files.items()}
        for name, files in units.items()
        if len(files if "%" in files else files.keys() - {""}) > 1
    }
