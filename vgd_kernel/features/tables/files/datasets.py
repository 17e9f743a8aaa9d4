"""Records the files of *read table* and *write table* as datasets of a job's run. It blocks.

A table of an SQLite file gets the name that the *sql* node gives it.
"""

from __future__ import annotations

import sqlite3
import time
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.formats.sources import local_files
from vgd_kernel.system.live_files import SQLITE_HEADER, first_bytes
from vgd_kernel.system.sqlite import opened
from vgd_kernel.toolkit.runtime.dataset_names import embedded_table
from vgd_kernel.toolkit.runtime.dataset_recording import DatasetRecorder, changes_data
from vgd_kernel.toolkit.runtime.path_templates import VARIABLE

if TYPE_CHECKING:
    from vgd_kernel.features.tables.formats.writing import Style
    from vgd_kernel.features.tables.nodes.write_table import WriteTable


def record_read(
    recorder: DatasetRecorder,
    template: str,
    location: str,
    options: Options,
    reading: Reading,
    began_s: float,
) -> None:
    with recorder.guarded():
        rows = reading.frame.shape[0]
        if not _is_database(location):
            files = partial(local_files, location, options.guard)
            recorder.read(location, began_s, rows, template=template, files=files, listing="table")
            return
        table_of = partial(embedded_table, "sqlite", recorder.dataset(location, template).name)
        chosen = "*" if options.sheet == "*" else reading.guesses.get("sheet", options.sheet)
        tables = _tables(Path(location).expanduser(), chosen)
        for name, behind in tables.items():
            details = {"rows": None if len(tables) > 1 else rows}
            recorder.add(
                table_of(name), "read", began_s, tables=tuple(map(table_of, behind)), **details
            )


def record_write(
    recorder: DatasetRecorder, node: WriteTable, name: str, location: str, style: Style, rows: int
) -> None:
    """Record a write to the file that a node's field, or else a message, has a ``name`` for."""
    is_update = node.key_columns or node.keep_partitions
    mode = "upsert" if is_update and not node.append else "append" if node.append else "replace"
    name = "" if not node.path and VARIABLE.search(name) else name  # a message reads no variables
    with recorder.guarded():
        style = style.of(location)
        if style.template:
            recorder.read(style.template, time.time(), template=node.template)
        if style.format != "sqlite" or "://" in location:
            recorder.wrote(location, mode, rows, template=name)
            return
        table = embedded_table("sqlite", recorder.dataset(location, name).name, style.sheet)
        recorder.add(table, "write", rows=rows, mode=mode, is_changed=changes_data(mode, rows))


def _is_database(location: str) -> bool:
    path = Path(location).expanduser()
    is_file = "://" not in location and path.is_file()
    return is_file and first_bytes(path, len(SQLITE_HEADER)) == SQLITE_HEADER


def _tables(path: Path, chosen: str) -> dict[str, list[str]]:
    """Return the tables and views that were read, each view with the tables behind it."""
    with opened(path, access="ro") as database:
        kinds = dict(
            database.execute(
                "SELECT name, type FROM sqlite_master WHERE type IN ('table', 'view') "
                "AND name NOT LIKE 'sqlite!_%' ESCAPE '!' AND name != 'vgd_message_ids' "
                "ORDER BY type, rowid"
            )
        )
        names = list(kinds) if chosen == "*" else [chosen or next(iter(kinds))]
        used: set[str | None] = set()

        def note(action: int, table: str | None, *_: str | None) -> int:
            used.add(table if action == sqlite3.SQLITE_READ else None)
            return sqlite3.SQLITE_OK

        database.set_authorizer(note)
        tables = {}
        for name in names:
            used.clear()
            database.execute('EXPLAIN SELECT * FROM "{}"'.format(name.replace('"', '""')))  # noqa: S608 - the name is quoted
            tables[name] = [x for x in kinds if x in used and kinds[x] == "table" and x != name]
        return tables
