"""Checks an sql node's settings and embedded database at startup, without changing anything.

The first message still opens the database and runs the setup, because an upstream node may create,
replace or delete the file.
"""

import asyncio
import os
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.sql.model import AskModel, Connection, Database, Purpose, SqlError
from vgd_kernel.features.sql.statements.splitting import parse_script
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError

DRY_RUN_S = 2.0
"""Time limit for the setup's dry run, which delays the first message. A timeout is no fault."""

Open = Callable[[Database, AskModel], Connection]
_SETS_NOTHING = "A read-only node skips its setup, including SET and USE. Qualify the table names."
_SHARED_THREADS = (
    "The database is outside the flow's folder, and the query has a relative path. If a notebook "
    "or flow in another folder has this database open too, DuckDB may read that folder's files. "
    "Use an absolute path in the query."
)
_writers: list[str] = []
"""The file of each running sql node of this process that may write."""

_tables: list[tuple[str, str]] = []
"""The database and the table of each running node that has *Write to table*."""


def register_writer(database: Database, ctx: Context) -> None:
    """Let the checks of other nodes know that this one may create the file and its tables."""
    if database.file and not database.read_only:
        _writers.append(database.file)
        ctx.on_close(lambda: _writers.remove(database.file))


def register_table(database: Database, ctx: Context) -> None:
    """Warn if another node writes to the same table under a name that differs in case."""
    place, table = database.url if database.engine == "server" else database.file, database.table
    if not (place and table):
        return
    names = {name for other, name in _tables if other == place and name.lower() == table.lower()}
    for name in sorted(names - {table}):
        ctx.log(
            f'"{table}" and "{name}" are the same table, because the case of names is ignored. '
            "Two nodes mix or replace each other's rows. To keep them apart, rename one table.",
            level="warn",
        )
    _tables.append((place, table))
    ctx.on_close(lambda: _tables.remove((place, table)))


async def find_fault(database: Database, connect: Open) -> str:
    """Return why a database cannot be opened or set up, or "" if no problem is found."""
    exists = bool(database.file) and await asyncio.to_thread(os.path.exists, database.file)
    is_shared = _writers.count(database.file) > (0 if database.read_only else 1)
    if database.file:
        if fault := await asyncio.to_thread(_file_fault, database, is_shared=is_shared):
            return fault
        if database.read_only:
            database = replace(database, setup="")
    # in DuckDB, even a transaction that is rolled back makes those of other nodes fail
    file = database.file if exists and database.engine == "sqlite" else ""
    if not file and not database.setup.strip():
        return ""
    timeout_s = min(database.timeout_s, DRY_RUN_S)
    connection = connect(replace(database, file=file, timeout_s=timeout_s, is_dry_run=True), _skip)
    try:
        await connection.tables()
    except SqlError as error:
        may_have_it = is_shared or (exists and not file)
        if error.code == "sql" and not (error.is_undefined and may_have_it):
            return str(error)
    except FlowError:
        return ""  # it needs a model, or reached a limit of the sandbox
    finally:
        await connection.close()
    return ""


def _file_fault(database: Database, *, is_shared: bool) -> str:
    file = Path(database.file)
    try:
        if file.is_dir():
            return f"{file} is a folder. Enter the path of a database file."
        if file.exists():
            return "" if os.access(file, os.R_OK) else f"{file} is not readable."
        if not file.parent.is_dir():
            return f"the folder of {file} does not exist. Create it, or correct the path."
    except OSError as error:
        return f"{file} cannot be opened: {error.strerror}."
    if database.read_only:
        return "" if is_shared else f"{file} does not exist, and the node is read-only."
    return "" if os.access(file.parent, os.W_OK) else f"the folder of {file} is not writable."


async def _skip(purpose: Purpose, texts: Sequence[str]) -> list[Any]:
    raise FlowError("Models are not called in a dry run.")


def warn_of_settings(database: Database, ctx: Context, folder: Path, paths: Iterable[str]) -> None:
    """Warn of a setup that is skipped, and of paths that may resolve in another folder."""
    if database.read_only and database.engine == "server":
        statements = parse_script(database.setup, database.dialect).statements
        if any(statement.verb in ("set", "use") for statement in statements):
            ctx.log(_SETS_NOTHING, level="warn")
    if database.engine == "duckdb" and _may_mix_folders(database.file, folder, paths):
        ctx.log(_SHARED_THREADS, level="warn")


def _may_mix_folders(database: str, folder: Path, paths: Iterable[str]) -> bool:
    """Return whether relative paths may resolve in the folder of the database's first opener.

    The database's threads keep the working directory that they started with.
    """
    if (folder / database).resolve().is_relative_to(folder.resolve()):
        return False
    relative_file = r"(?i)(?!(\w+:)?[/\\]).*\.(parquet|[ct]sv|jsonl?|xlsx|gz)"
    return any(re.fullmatch(relative_file, path) for path in paths)
