"""The check of an embedded database when its sql node starts.

It changes nothing. The first message still opens the database and runs the setup, since a node
before it may create, replace or delete the file.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.sql.model import AskModel, Connection, Database, Purpose, SqlError
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError

DRY_RUN_S = 2.0
"""Longest dry run of a setup. The first message waits for it; a slower setup is not a fault."""

Open = Callable[[Database, AskModel], Connection]

_writers: list[str] = []
"""The file of each running sql node of this process that may write."""


def register_writer(database: Database, ctx: Context) -> None:
    """Let the checks of other nodes know that this one may create the file and its tables."""
    if database.file and not database.read_only:
        _writers.append(database.file)
        ctx.on_close(lambda: _writers.remove(database.file))


async def find_fault(database: Database, connect: Open) -> str:
    """Return why a database cannot be opened or set up; empty when nothing is known to be wrong."""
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
        lacks_table = "no such " in str(error) or "does not exist" in str(error)
        may_have_it = is_shared or (exists and not file)
        if error.code == "sql" and not (lacks_table and may_have_it):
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
    raise FlowError("a dry run does not call models.")


__all__ = ("find_fault", "register_writer")
