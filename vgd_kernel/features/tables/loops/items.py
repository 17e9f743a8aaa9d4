"""Lists the items of a loop, and converts their values to variables."""

from __future__ import annotations

import itertools
import math
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Any
from urllib.parse import quote

import pandas as pd

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.partitions import NULL, value_text
from vgd_kernel.features.tables.formats.sources import local_files, remote_files, suffix_of
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.system.files import file_stamp
from vgd_kernel.system.paths import relative_path
from vgd_kernel.toolkit.runtime.items import MAX_ITEMS
from vgd_kernel.toolkit.runtime.path_templates import IN_PATH

_LABEL_CHARS = 100


@dataclass(frozen=True, slots=True)
class Items:
    """The items of a loop, in their order.

    Attributes:
        names: Those of the values, which a loop without items has too.
        message: Returns the properties that an item's message gets, by its position.
        own_input: Returns what an item has besides its values: its rows, or its file's version.
    """

    names: Sequence[str]
    values: Sequence[Mapping[str, Any]]
    labels: Sequence[str]
    message: Callable[[int], Message]
    are_files: bool = False
    own_input: Callable[[int], Any] = lambda at: None

    def variables(self, at: int) -> dict[str, Any]:
        """Return an item's values as JSON values. Dates and decimals become text."""
        return {name: _variable(value) for name, value in self.values[at].items()}

    def parameters(self, at: int) -> dict[str, Any]:
        """Return the `variables`, and the text that each has inside a path."""
        variables = self.variables(at)
        escape = _file_name if self.are_files else _folder_name
        return variables | {IN_PATH + name: escape(value) for name, value in variables.items()}


def of_values(values: Mapping[str, Sequence[Any]] | Sequence[Mapping[str, Any]]) -> Items:
    """Return an item for each combination of some lists, or for each of a list of rows."""
    if isinstance(values, Mapping):
        _check_count(math.prod(map(len, values.values())))
        names = list(values)
        rows = [dict(zip(names, row, strict=True)) for row in itertools.product(*values.values())]
    else:
        _check_count(len(values))
        names = list(dict.fromkeys(name for row in values for name in row))
        rows = [{name: row.get(name) for name in names} for row in values]
    return Items(names, rows, [*map(_label, rows)], lambda at: {"payload": dict(rows[at])})


def of_table(frame: pd.DataFrame, by: Sequence[str]) -> Items:
    """Return an item for each group in the order of their first rows, or else for each row."""
    keys = Table("table", frame).need(by, "by")
    if not keys:
        _check_count(len(frame))
        rows = _rows(frame)
        labels = [f"row {at + 1} ({_label(row)})" for at, row in enumerate(rows)]
        return Items(list(frame.columns), rows, labels, lambda at: {"payload": frame.iloc[[at]]})
    groups = group_positions(frame, keys)
    rows = _rows(frame[keys].take([int(group[0]) for group in groups]))

    def group(at: int) -> pd.DataFrame:
        return frame.take(groups[at])

    return Items(keys, rows, [*map(_label, rows)], lambda at: {"payload": group(at)}, False, group)


def group_positions(frame: pd.DataFrame, keys: Sequence[str]) -> list[Any]:
    """Return the positions of each group's rows, in the order of their first rows."""
    numbers = frame.groupby(list(keys), dropna=False, observed=True, sort=False).ngroup()
    _check_count(numbers.nunique())
    return sorted(numbers.groupby(numbers.to_numpy()).indices.values(), key=lambda rows: rows[0])


def of_files(name: str, location: str, options: Options) -> Items:
    """Return an item for each file of a pattern, or for each table in a folder.

    Args:
        name: As the user has written it. If it is relative, so are the files.
        location: The same as an absolute path or a URL.
    """
    if "://" in location:
        listing = remote_files(location, options)
        files, versions = list(listing), list(listing.values())
    else:
        files = [str(path) for path in local_files(location, options.guard, MAX_ITEMS)]
        versions = [str(file_stamp(Path(file))) for file in files]
        if name != location:
            root = (
                Path(location).parents[len(Path(name).parts) - 1] if Path(name).parts else location
            )
            files = [Path(relative_path(file, root)).as_posix() for file in files]
    _check_count(len(files))
    rows = [{"file": file, "stem": _stem(file)} for file in files]

    def message(at: int) -> Message:
        return {"payload": dict(rows[at]), "filename": files[at]}

    return Items(["file", "stem"], rows, files, message, True, versions.__getitem__)


def _check_count(count: int) -> None:
    if count > MAX_ITEMS:
        raise FlowError(
            f"The loop has {count:,} items, and the limit is {MAX_ITEMS:,}. Loop over groups of "
            "them, or process the table as a whole."
        )


def _rows(frame: pd.DataFrame) -> list[dict[str, Any]]:
    cells = frame.astype(object).where(frame.notna(), None)
    return [dict(zip(frame.columns, row, strict=True)) for row in cells.to_numpy().tolist()]


def _stem(file: str) -> str:
    """Return a file's name without its extension, which may be ``.csv.gz``."""
    name = PurePosixPath(file).name
    return name[: name.lower().rindex(suffix_of(name))] if suffix_of(name) else Path(name).stem


def _label(values: Mapping[str, Any]) -> str:
    text = ", ".join(f"{name}={_variable(value)!r}" for name, value in values.items())
    return text if len(text) <= _LABEL_CHARS else f"{text[:_LABEL_CHARS]}…"


def _variable(value: Any) -> Any:
    value = value.tolist() if hasattr(value, "tolist") else value
    is_json = value is None or isinstance(value, str | int | float | list | dict)
    return value if is_json else value_text(value)


def _folder_name(value: Any) -> str:
    """Return a value as the folder of its partition spells it, but never as ``..`` or ``~``."""
    text = quote(value_text(value) or NULL, safe="")
    return re.sub(r"^[.~]", lambda first: f"%{ord(first[0]):X}", text)


def _file_name(name: str) -> str:
    """Return a name that a file has already, without what would make it a pattern or a folder."""
    return re.sub(r"[*?\[\]/\\:]|^[.~]", lambda character: f"%{ord(character[0]):X}", name)
