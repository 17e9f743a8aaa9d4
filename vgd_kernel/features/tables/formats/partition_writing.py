"""Writes a table as a folder of Hive-style partitions, on this machine or in a bucket."""

from __future__ import annotations

import contextlib
import itertools
import re
import secrets
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import pandas as pd
import pyarrow as pa
from pyarrow import parquet

from vgd_kernel.features.tables.empty_lists import blank_table, lacks_columns
from vgd_kernel.features.tables.formats.appending import cast_exactly
from vgd_kernel.features.tables.formats.json_documents import fit_documents, open_columns
from vgd_kernel.features.tables.formats.options import (
    SUFFIXES,
    Options,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.formats.partition_folders import PartitionFolder, partition_folder
from vgd_kernel.features.tables.formats.partitions import (
    NULL,
    folder_name,
    is_partitioned,
    key_value,
    typed_values,
    value_text,
)
from vgd_kernel.features.tables.formats.script_writing import plain
from vgd_kernel.features.tables.formats.sources import suffix_of, without_secrets
from vgd_kernel.features.tables.formats.upserting import (
    check_keys,
    key_table,
    remove_rows,
    superseded_rows,
)
from vgd_kernel.features.tables.formats.widening import StoredColumns, widen_file, widen_table
from vgd_kernel.features.tables.formats.writing import Style, refuse_mixed, write
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.pandas_helpers.strings import spell_cell
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.features.tables.steps.table import Table, counted, kind_of

DRAFT = "__vgd_draft"


def write_partitions(
    batches: Iterable[pd.DataFrame] | Callable[[Path], Iterable[pd.DataFrame]],
    name: str,
    style: Style,
    publishing: Publishing,
    options: Options,
) -> list[str]:
    """Write all files as drafts, then put them in place of the old ones; return warnings.

    Instead of ``batches``, a function may fill the folder of the drafts with `write_draft`. It
    returns tables with a row for each file: the keys, and the name in the column `DRAFT`.

    Raises:
        FieldError: They cannot be written.
    """
    shown = without_secrets(name)
    try:
        folder = partition_folder(name, options)
        files = set(filter(_is_table, folder.files()))
        if folder.is_file() or any(len(path.parts) == 1 for path in files):
            raise TableError(
                f"Partitions need a folder with no other tables, which {shown} is not."
            )
        old = {path for path in files if is_partitioned(str(path))}
        with folder.drafts() as drafts:
            writer = _Writer(folder, shown, old, Path(drafts), style.of(name), publishing, options)
            if callable(batches):
                writer.write(batches(Path(drafts)), are_drafted=True)
            elif style.keys:
                [frame] = batches
                writer.upsert(plain(frame))
            else:
                writer.write(batches)
    except (OSError, pa.ArrowInvalid) as error:
        reason = getattr(error, "strerror", None) or error
        raise TableError(f"Could not write {shown}: {reason}.") from error
    return list(dict.fromkeys(writer.warnings))


def write_draft(
    rows: pd.DataFrame, drafts: Path, style: Style, publishing: Publishing
) -> tuple[str, list[str]]:
    """Write some rows of one partition, without its keys; return the file's name and warnings.

    The name is random, so that the files of a repeated call are never mixed.

    Raises:
        FieldError: They cannot be written.
    """
    name, style = f".{secrets.token_hex(16)}{_suffix(style)}", replace(style, partition_by=())
    return name, write(rows, str(drafts / name), style, publishing, Options())


def _suffix(style: Style) -> str:
    return next(suffix for suffix in SUFFIXES if SUFFIXES[suffix] == style.format)


def keys_by_stored_file(
    folder: PartitionFolder, keys: pd.DataFrame, style: Style
) -> dict[Path, Any]:
    """Return for each Parquet file the `key_table` of the keys that fit its partition, or None."""
    tables = {path for path in folder.files() if _is_table(path) and is_partitioned(str(path))}
    _refuse_other_keys({path.parent for path in tables}, style)
    scopes = {x: Path(*_scope(x.parent, style)) for x in sorted(tables) if x.suffix == ".parquet"}
    in_folders = tuple(column for column in style.partition_by if column in style.keys)
    in_files = [key for key in style.keys if key not in in_folders]
    groups: dict[Path, list[pd.DataFrame]] = {}
    if len(keys) and not in_folders:
        groups[Path()] = [keys]
    elif len(keys):
        padded = keys.assign(vgd_padding=0)  # a partition must have a column for its files
        for scope, rows in _partitions([padded], in_folders, [], set(scopes.values())):
            groups.setdefault(scope, []).append(rows)
    by_scope = {scope: key_table(pd.concat(parts), in_files) for scope, parts in groups.items()}
    return {path: by_scope.get(scope) for path, scope in scopes.items()}


def _scope(partition: Path, style: Style) -> tuple[str, ...]:
    """Return the parts of a partition's path that belong to the key."""
    pairs = zip(style.partition_by, partition.parts, strict=True)
    return tuple(part for column, part in pairs if column in style.keys)


class _Writer:
    """One change of a folder. Nothing in it is touched until all drafts are complete."""

    def __init__(
        self,
        folder: PartitionFolder,
        shown: str,
        old: set[Path],
        drafts: Path,
        style: Style,
        publishing: Publishing,
        options: Options,
    ) -> None:
        self.warnings: list[str] = []
        self._folder, self._old, self._draft_folder, self._style = folder, old, drafts, style
        self._shown, self._publishing, self._options = shown, publishing, options
        self._suffix = _suffix(style)
        self._drafts: dict[Path, Path] = {}  # by their targets
        self._keeps_others = style.appends or style.keeps_partitions or bool(style.keys)
        self._staying_partitions: set[Path] = set()
        self._stored_types: dict[str, Any] | None = None
        self._wide_types: dict[str, Any] = {}
        self._narrow_files: set[Path] = set()
        if self._keeps_others:
            self._staying_partitions = {path.parent for path in old}
            _refuse_other_keys(self._staying_partitions, style)
            _refuse_other_format(old, style.format)
            if style.format == "parquet":
                self._stored_types = _stored_types(folder, old)

    def write(self, batches: Iterable[pd.DataFrame], *, are_drafted: bool = False) -> None:
        """Add the rows, or replace partitions with them."""
        style, old = self._style, self._old
        if self._keeps_others and not are_drafted:
            batches = map(self._fit_documents, batches)
        for partition, rows in self._partitions(batches):
            if rows.empty and (self._drafts or (old and self._keeps_others)):
                continue
            target = _free_path(partition, self._suffix, self._drafts, old if style.appends else ())
            if are_drafted and len(rows):
                self._folder.check(target)
                self._drafts[target] = self._draft_folder / rows[DRAFT].item()
                self._give_stored_types(self._drafts[target])
            else:
                self._draft_rows(rows, target)
        written_partitions = {target.parent for target in self._drafts}
        others = {path for path in old if path.parent not in written_partitions}
        if not (self._keeps_others or style.removes_partitions):
            self._refuse_removal(others)
        self._put_drafts()
        if style.appends:
            return
        for path in (old - others if self._keeps_others else old) - self._drafts.keys():
            self._folder.remove(path)

    def _refuse_removal(self, files: set[Path]) -> None:
        """Raise `RefusalError` if the files of other partitions have rows."""
        names = sorted({x.parent.as_posix() for x in files if _may_have_rows(self._folder, x)})
        if not names:
            return
        remedies = [Remedy("Remove them", "remove_partitions=True", {"removePartitions": True})]
        with contextlib.suppress(TableError):  # then they cannot stay beside the new ones
            _refuse_other_keys({path.parent for path in self._old}, self._style)
            _refuse_other_format(self._old, self._style.format)
            remedies.insert(
                0, Remedy("Keep them", "keep_partitions=True", {"keepPartitions": True})
            )
        raise RefusalError(
            f"The table has no rows for {counted(len(names), 'partition')} of {self._shown}: "
            f"{listed(names)}. Their rows would be deleted.",
            *remedies,
            field="partitionBy",
        )

    def upsert(self, frame: pd.DataFrame) -> None:
        """Add the rows, and remove the stored ones with their keys from whichever partition.

        New rows join an existing file of their partition, so that nightly runs do not pile up small
        files. They are stored first, so a crash may leave a key twice, which the next try repairs.
        If they need wider types, all files get those, since readers take the types from one file.
        """
        if not len(frame):
            return
        check_keys(frame, self._style.keys)
        stored_files = sorted(path for path in self._old if path.suffix == self._suffix)
        frame = self._widen(self._fit_documents(frame), stored_files)
        new_rows: dict[Path, pd.DataFrame] = {}
        for partition, rows in self._partitions([frame]):  # two values may name one folder
            is_shared = partition in new_rows
            new_rows[partition] = pd.concat([new_rows[partition], rows]) if is_shared else rows
        incoming_keys = self._keys_by_scope(new_rows)
        superseded = {}
        for path in stored_files:
            if (keys := incoming_keys.get(_scope(path.parent, self._style))) is not None:
                with self._folder.open(path) as file:
                    mask = superseded_rows(file, keys)
                if mask.any():
                    superseded[path] = mask
        last_files = {path.parent: path for path in stored_files}
        for partition, rows in new_rows.items():
            if target := last_files.get(partition):
                self._draft_copy(target, superseded.pop(target, None))
            self._draft_rows(rows, target or partition / f"part-0{self._suffix}")
        emptied = [path for path, mask in superseded.items() if mask.all()]
        for path, mask in superseded.items():
            if not mask.all():
                self._draft_copy(path, mask)
        for path in sorted(self._narrow_files.difference(self._drafts, emptied)):
            self._draft_copy(path, None)
        self._put_drafts()
        for path in emptied:
            self._folder.remove(path)

    def _fit_documents(self, frame: pd.DataFrame) -> pd.DataFrame:
        """Give the JSON columns of the table and the stored files one type; no value changes."""
        if not open_columns(frame):
            return frame
        stored = self._stored_columns(sorted(x for x in self._old if x.suffix == self._suffix))
        frame, types, warnings = fit_documents(frame, stored, self._folder.open)
        for path in types:
            self._draft_copy(path, None)
            widen_file(self._drafts[path], types[path])
        self._put_drafts()
        self._drafts.clear()
        if types:
            self._stored_types = _stored_types(self._folder, self._old)
        self.warnings += warnings
        return frame

    def _stored_columns(self, files: list[Path]) -> dict[Path, StoredColumns]:
        stored = {}
        for path in files:
            with self._folder.open(path) as file:
                stored[path] = StoredColumns(file)
        return stored

    def _widen(self, frame: pd.DataFrame, stored_files: list[Path]) -> pd.DataFrame:
        """Choose types for the stored and the new rows, and note the files that lack them."""
        stored = self._stored_columns(stored_files)
        rows = frame.drop(columns=list(self._style.partition_by), errors="ignore")
        refuse_mixed(rows, self._style, self._shown)
        rows, self._wide_types = widen_table(rows, list(stored.values()))
        self._stored_types = (self._stored_types or {}) | self._wide_types
        self._narrow_files = {path for path in stored if stored[path].differ_from(self._wide_types)}
        frame = frame.copy(deep=False)
        for name, kind in self._wide_types.items():
            if kind.num_fields:
                frame[name] = rows[name].array
        return frame

    def _keys_by_scope(self, new_rows: dict[Path, pd.DataFrame]) -> dict[tuple[str, ...], Any]:
        """Return the key columns that files have, for each value of those that folders have."""
        names = [key for key in self._style.keys if key not in self._style.partition_by]
        groups: dict[tuple[str, ...], list[pd.DataFrame]] = {}
        for partition, rows in new_rows.items():
            groups.setdefault(_scope(partition, self._style), []).append(rows[names])
        return {scope: key_table(pd.concat(parts), names) for scope, parts in groups.items()}

    def _partitions(self, batches: Iterable[pd.DataFrame]) -> Iterator[tuple[Path, pd.DataFrame]]:
        keys = self._style.partition_by
        return _partitions(batches, keys, self.warnings, self._staying_partitions)

    def _new_draft(self, target: Path) -> Path:
        self._folder.check(target)
        self._drafts[target] = self._draft_folder / f".{len(self._drafts)}{self._suffix}"
        return self._drafts[target]

    def _draft_copy(self, target: Path, superseded: Any) -> None:
        """Begin a draft with the rows of a stored file, except those of a mask."""
        draft = self._new_draft(target)
        draft.write_bytes(self._folder.read(target))
        if superseded is not None:
            remove_rows(draft, superseded)
        if target in self._narrow_files:
            widen_file(draft, self._wide_types)

    def _draft_rows(self, rows: pd.DataFrame, target: Path) -> None:
        """Add rows to the draft of a file."""
        has_draft = target in self._drafts
        draft = self._drafts[target] if has_draft else self._new_draft(target)
        style = replace(self._style, appends=has_draft, adds_columns=True, partition_by=(), keys=())
        self.warnings += write(
            rows, str(draft), style, self._publishing, self._options, shown=self._shown
        )
        self._give_stored_types(draft)

    def _give_stored_types(self, draft: Path) -> None:
        if self._stored_types is not None:
            if not self._old:  # the first file decides the types that are still open
                self._stored_types = StoredColumns(draft).types | self._stored_types
            self.warnings += _conform(draft, self._stored_types, self._style)

    def _put_drafts(self) -> None:
        for target, draft in self._drafts.items():
            self._folder.put(draft, target)


def _stored_types(folder: PartitionFolder, files: set[Path]) -> dict[str, Any] | None:
    """Return the column types of one old Parquet file, which new files get too."""
    if model := min((path for path in files if path.suffix == ".parquet"), default=None):
        # reading the folder reports a damaged file
        with folder.open(model) as file, contextlib.suppress(pa.ArrowInvalid):
            return {field.name: field.type for field in parquet.read_schema(file)}
    return None


def _refuse_other_keys(partitions: set[Path], style: Style) -> None:
    """Raise `TableError` if the partitions that stay have other keys than the new ones."""
    for parent in sorted(partitions):
        keys = [part.partition("=")[0] for part in parent.parts if "=" in part]
        if keys != [folder_name(key, None).partition("=")[0] for key in style.partition_by]:
            text = f"The folder is partitioned by {listed(keys)}. Choose these, in order."
            raise TableError(text, field="partitionBy")


def _refuse_other_format(files: set[Path], format: str) -> None:
    """Raise `TableError` if the files that stay have another format than the new ones."""
    formats = {SUFFIXES[suffix_of(x.name)] for x in files if x.suffix != ".txt"}
    if formats and format not in formats:
        text = f"The folder has {min(formats)} files, not {format}. Choose their format."
        raise TableError(text, field="format")


def _free_path(folder: Path, suffix: str, new: Collection[Path], kept: Collection[Path]) -> Path:
    """Return the first numbered path in a folder that neither a new nor a kept file has."""
    paths = (folder / f"part-{at}{suffix}" for at in itertools.count())
    return next(path for path in paths if path not in new and path not in kept)


def _may_have_rows(folder: PartitionFolder, path: Path) -> bool:
    if NULL not in path.parent.name:
        return True
    with folder.open(path) as file, contextlib.suppress(pa.ArrowInvalid):  # another format
        return bool(parquet.read_metadata(file).num_rows)
    return True


def _conform(draft: Path, old: dict[str, Any], style: Style) -> list[str]:
    """Give a new Parquet file the types of an old one, where no value changes; warn of the rest."""
    new = {field.name: field.type for field in parquet.read_schema(draft)}
    old = {name: kind for name, kind in old.items() if name not in style.partition_by}
    if old == new:
        return []
    with draft.open("rb") as file:
        table = parquet.read_table(file).replace_schema_metadata()
    for at, name in enumerate(new):
        if name in old and (cast := cast_exactly(table[name], old[name])) is not None:
            table, new[name] = table.set_column(at, name, cast), old[name]
    parquet.write_table(table, draft)
    return [
        f"Column {quoted(name)} is {old.get(name, 'missing')} in the folder but "
        f"{new.get(name, 'missing')} in the new rows, so other programs may misread it. Set its "
        'type in "read table", and write the folder again.'
        for name in old | new
        if old.get(name) != new.get(name) and not name.startswith("__index_level_")
    ]


def _is_table(path: Path) -> bool:
    return suffix_of(path.name) in SUFFIXES and path.name[0] not in "._"


def _refuse_other_code(new: Path, old: Path, others: Iterable[Path]) -> None:
    """Raise if two spellings of a number, such as 7 and 007, may be different keys."""
    for at, pair in enumerate(zip(new.parts, old.parts, strict=True)):
        own, other = (unquote(part.partition("=")[2]) for part in pair)
        if own != other and isinstance(key_value(own), Decimal):
            values = (key_value(unquote(path.parts[at].partition("=")[2])) for path in others)
            are_numbers = all(isinstance(value, Decimal | None) for value in values)
            if not are_numbers or own.removesuffix(".0") != other.removesuffix(".0"):
                raise TableError(
                    f"The folder has {pair[1]}, which may or may not be the new {pair[0]}. Convert "
                    "the column to text, spelled like the partition that it belongs to.",
                    field="partitionBy",
                )


def _key_kind(column: pd.Series[Any]) -> str:
    """Return the kind of a column, telling timestamps from dates."""
    if column.dtype.name.startswith(("datetime64", "timestamp")):
        return "timestamps with a time zone" if column.dt.tz else "timestamps"
    return kind_of(column)


def _identity(partition: Path, are_text: list[bool]) -> tuple[Any, ...]:
    """Return the values of a partition's keys; only text depends on its spelling."""
    texts = (unquote(part.partition("=")[2]) for part in partition.parts)
    return tuple(x if is_text else key_value(x) for x, is_text in zip(texts, are_text, strict=True))


def _partitions(
    batches: Iterable[pd.DataFrame],
    keys: tuple[str, ...],
    warnings: list[str],
    others: Collection[Path] = (),
) -> Iterator[tuple[Path, pd.DataFrame]]:
    """Yield the folder and the other columns of each group of rows; warn of keys that change.

    ``others`` are the partitions that stay in the folder. Rows go to the one that has their keys,
    even if it spells a time or 19.0 otherwise.
    """
    texts, kinds = {key: set[str | None]() for key in keys}, dict[str, str]()
    parts = (pair for path in others for pair in zip(keys, path.parts, strict=False))
    dated = {key for key, part in parts if re.search(r"=\d{4}-\d\d-\d\d$", part)}
    for frame in map(plain, batches):
        if lacks_columns(frame) and not set(keys) < set(frame.columns):
            yield Path(*(folder_name(key, None) for key in keys)), blank_table()
            continue
        Table("table", frame).need(keys, "partitionBy")
        kinds |= {key: _key_kind(frame[key]) for key in keys if frame[key].count()}
        _refuse_unfit_keys(frame, keys, kinds)
        if frame.empty:  # a file without rows keeps the folder readable
            yield Path(*(folder_name(key, None) for key in keys)), frame.drop(columns=list(keys))
        are_text = [kind_of(frame[key]) == "text" for key in keys]
        existing = {_identity(path, are_text): path for path in sorted(others)}
        for values, rows in frame.groupby(list(keys), dropna=False, observed=True):
            cells = _key_texts(keys, values, dated)
            for key, cell in zip(keys, cells, strict=True):
                texts[key].add(cell)
            path = Path(*map(folder_name, keys, cells))
            if path not in others and (alike := existing.get(_identity(path, are_text))):
                _refuse_other_code(path, alike, others)
                path = alike
            yield path, rows.drop(columns=list(keys))
    for key, part in (pair for path in others for pair in zip(keys, path.parts, strict=False)):
        if kinds.get(key) == "text" and NULL not in part:
            texts[key].add(unquote(part.partition("=")[2]))
    warnings += _key_warnings(texts, kinds)


def _refuse_unfit_keys(frame: pd.DataFrame, keys: tuple[str, ...], kinds: dict[str, str]) -> None:
    """Raise `TableError` if the keys leave no column for the files, or cannot name folders."""
    if len(keys) == frame.shape[1]:
        text = "All columns are partition columns. Leave at least one for the files."
        raise TableError(text, field="partitionBy")
    for key in keys:
        if frame[key].dtype.kind == "O" and kinds.get(key) == "other" and frame[key].count():
            text = f"Column {quoted(key)} has values that cannot name a folder."
            raise TableError(f"{text} Partition by text, numbers or dates.", field="partitionBy")


def _key_texts(keys: tuple[str, ...], values: Iterable[Any], dated: set[str]) -> list[str | None]:
    """Spell a group's values for its folders; `dated` keys have plain dates in the old folders."""
    own: list[Any] = [x.item() if hasattr(x, "item") else x for x in values]
    cells = [None if pd.isna(x) else value_text(spell_cell(x)) for x in own]
    for at, key in enumerate(keys):
        if key not in dated and type(own[at]) is pd.Timestamp:
            cells[at] = str(own[at])  # midnight too, or it is read as a date
    return cells


def _key_warnings(texts: dict[str, set[str | None]], kinds: dict[str, str]) -> list[str]:
    """Return a warning for each key that will be read back differently from its folder names."""
    warnings = [
        f"Column {quoted(key)} has no type in folder names, so it will not be read back as {kind}."
        ' Set its type in "read table".'
        for key, kind in kinds.items()
        if _key_kind(typed_values([*texts[key]]).drop_null().to_pandas()) != kind
    ]
    for key, own in texts.items():
        if NULL in own:
            warnings.append(f"In column {quoted(key)}, {NULL} will be read back as an empty cell.")
    return warnings
