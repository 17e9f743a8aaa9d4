"""``vgd.record_dataset``: adds a dataset that code reads or writes to the current run."""

import operator
import os
import re
import sys
import time
import traceback
from functools import cache
from pathlib import Path
from typing import Literal, get_args

from vgd_kernel.features.jobs.running.folder import NOTEBOOK_VARIABLE
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.run_record import DATASETS_VARIABLE
from vgd_kernel.settings import whole_environment
from vgd_kernel.system.live_files import SQLITE_HEADER, first_bytes
from vgd_kernel.toolkit.runtime.dataset_names import dataset_at, embedded_table, server_at
from vgd_kernel.toolkit.runtime.dataset_recording import (
    PARENT_SINK,
    DatasetLog,
    changes_data,
    stamps_at,
)
from vgd_kernel.toolkit.runtime.datasets import Action, Dataset, DatasetAccess

Mode = Literal["replace", "append", "upsert", "update", "delete"]


def record_dataset(
    location: str | os.PathLike[str],
    action: Literal["read", "write", "send"],
    *,
    table: str = "",
    rows: int | None = None,
    mode: Mode | None = None,
) -> None:
    """Record that your code has read or written a dataset, so that the map of jobs shows it.

    Built-in steps record theirs. Call it in a notebook, a *python* node or a *pipe*, right after
    the access: ``vgd.record_dataset("sales.csv", "write", rows=len(df))``. Outside a job, it only
    checks its arguments.

    Args:
        location: A path, a pattern or a URL. With ``table``, a database's file or SQLAlchemy URL.
            Credentials and query strings are left out of the name.
        action: ``"send"`` is an effect that must not be repeated without confirmation.
        table: A table of that database, with its schema unless that is the default one.
        rows: The number of rows.
        mode: How it was written; ``"replace"`` by default.

    Raises:
        FlowError: An argument is invalid.
    """
    if action not in get_args(Action):
        raise FlowError(f'The action must be "read", "write" or "send", not {action!r}.')
    if mode is not None and (action != "write" or mode not in get_args(Mode)):
        raise FlowError(f"Only a write has a mode, which is one of {', '.join(get_args(Mode))}.")
    if not (name := os.fspath(location).strip()):
        raise FlowError("The location is empty. Pass a path or a URL.")
    rows = None if rows is None else operator.index(rows)
    files = whole_environment().get(DATASETS_VARIABLE)
    is_sandboxed = hasattr(sys, PARENT_SINK)
    if not (files or is_sandboxed):
        return
    dataset = _table(name, table) if table else dataset_at(_located(name))
    written = (mode or "replace") if action == "write" else ""
    is_local = dataset.namespace == "file" and not is_sandboxed
    access = DatasetAccess(
        dataset,
        action,
        _step(),
        time.time(),
        rows,
        written,
        changes_data(written, rows),
        stamps_at(dataset.name) if is_local else (),
        listing="glob",
    )
    log = _log(files or "[]")
    log.add(access)
    log.flush()  # nothing tells this process that the run ends


@cache
def _log(files: str) -> DatasetLog:
    return DatasetLog.listed_in(files)


def _located(location: str) -> str:
    """Resolve a path in a sandbox against the flow's folder, as opening it would."""
    if "://" in location:
        return location
    return str(Path(getattr(sys, "vgd_folder", ""), os.path.expanduser(location)))  # noqa: PTH111 - never raises


def _table(database: str, table: str) -> Dataset:
    """Return a table under the name that the *sql* node gives it."""
    engine, is_embedded, file = database.partition(":///")
    if "://" not in database:
        engine, file = "duckdb" if _is_duckdb(Path(database).expanduser()) else "sqlite", database
    elif not is_embedded or engine not in ("sqlite", "duckdb"):
        server = server_at(database)
        is_mysql = database.startswith(("mysql", "mariadb"))
        if "." not in table and database.startswith("postgres"):
            table = f"public.{table}"
        has_database = table.count(".") == (1 if is_mysql else 2)
        name = table if has_database or not server.database else f"{server.database}.{table}"
        return Dataset("table", server.namespace, name)
    schema = "main." if engine == "duckdb" and "." not in table else ""
    return embedded_table(engine, _located(file), schema + table)


def _is_duckdb(path: Path) -> bool:
    try:
        return first_bytes(path, len(SQLITE_HEADER))[8:12] == b"DUCK"
    except OSError:
        return path.suffix in (".duckdb", ".ddb")


def _step() -> str:
    """Return the name of the node or notebook whose code is running."""
    for frame, _ in traceback.walk_stack(sys._getframe()):
        if node := re.fullmatch(r"<node (.+)>", frame.f_code.co_filename):  # see `file_name_of`
            return node[1]
    return Path(whole_environment().get(NOTEBOOK_VARIABLE) or "Python code").name
