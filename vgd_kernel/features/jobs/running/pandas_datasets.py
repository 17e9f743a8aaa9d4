"""Records the datasets of a notebook's own code as it runs, in a job with ``record_pandas``.

`sys.monitoring` reports the calls of pandas' readers and writers, also in functions and threads,
and adds no frame to a traceback or warning. It also reveals the code's own use of a database
driver, and the paths and URLs that it passes to other libraries, whose native code may open them.
Audit events report the patterns and folders that the code lists, the files that it opens, and its
connections and programs. An access whose dataset cannot be named is recorded as unknown.
"""

import glob
import inspect
import os
import sqlite3
import sys
import sysconfig
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path, PurePath
from types import CodeType, FrameType
from typing import Any
from urllib.parse import urlsplit

import pandas as pd
import pandas.io.sql

import vgd_kernel
from vgd_kernel.feature import parts
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.dataset_names import absolute_path, dataset_at
from vgd_kernel.toolkit.runtime.dataset_recording import (
    DatasetLog,
    changes_data,
    stamps,
    stamps_at,
    unknown_access,
)
from vgd_kernel.toolkit.runtime.datasets import MAX_FILES, Dataset, DatasetAccess, Listing
from vgd_kernel.toolkit.runtime.path_files import files_at, is_hidden

_TOOL = 4
"""An ID of `sys.monitoring` that is not reserved for debuggers, coverage or profilers."""

_LIBRARIES = (sysconfig.get_path("stdlib"), str(Path(vgd_kernel.__file__).parent), "<frozen")
_OPENERS = ("pathlib", "os", "codecs", "gzip", "bz2", "lzma", "zipfile", "IPython")
"""The modules that open or list a path for their caller. IPython wraps ``open``."""

_LAUNCHERS = ("os", "subprocess", "IPython", "ipykernel", "pexpect", "ptyprocess", "pty")
"""The modules that start a program for their caller."""

_RECORDED = frozenset({"pandas", "sqlalchemy", "vgd_kernel", "importlib", "frozen_importlib"})
"""The modules whose accesses are recorded in another way, or are none to data."""

_PATH_PARAMETERS = ("path_or_buf", "path", "excel_writer", "buf")
_LISTINGS = frozenset({"glob.glob/2", "pathlib.Path.glob", "os.listdir", "os.scandir"})
_PROGRAMS = frozenset({"subprocess.Popen", "os.system", "os.forkpty"})
_AUDITED = _LISTINGS | _PROGRAMS | {"open", "socket.getaddrinfo", "socket.connect"}
_WITHOUT_DATA = ("connect", "close", "cursor", "commit", "rollback", "enter", "exit")


@dataclass(slots=True)
class _Call:
    """The call of pandas that a thread is in, with the writes that count once it returns."""

    frame: FrameType
    writes: list[DatasetAccess] = field(default_factory=list)
    withdrawals: list[Callable[[], None]] = field(default_factory=list)


type _Hook = Callable[[_Call, CodeType, Any], None]


class _Thread(threading.local):
    call: _Call | None = None
    is_recording = False
    host = ""
    traced: tuple[sqlite3.Connection, list[str]] | None = None
    planned: tuple[DatasetAccess, ...] = ()


class NotebookDatasets:
    """Observes this process until it exits."""

    def __init__(self, step: str, log: DatasetLog, appends: AppendLog | None) -> None:
        self._step, self._log, self._appends = step, log, appends
        self._thread = _Thread()
        self._hooks = _pandas_hooks(self._read_file, self._write_file, self._use_table)
        self._hears_sqlalchemy = False
        self._emptied: set[Dataset] = set()
        self._patterns: set[str] = set()
        self._folders: dict[str, set[str]] = {}
        self._opened: dict[str, DatasetAccess] = {}
        self._passed: dict[str, DatasetAccess] = {}
        self._hosts: set[str] = set()
        self._read_paths: set[str] = set()
        self._written: dict[str, DatasetAccess | None] = {}

    def start(self) -> None:
        monitoring, events = sys.monitoring, sys.monitoring.events
        monitoring.use_tool_id(_TOOL, "vgd datasets")
        monitoring.register_callback(_TOOL, events.PY_START, self._on_start)
        monitoring.register_callback(_TOOL, events.PY_RETURN, self._on_return)
        monitoring.register_callback(_TOOL, events.PY_UNWIND, self._on_unwind)
        monitoring.register_callback(_TOOL, events.CALL, self._on_call)
        monitoring.register_callback(_TOOL, events.C_RETURN, self._on_driver_end)
        monitoring.register_callback(_TOOL, events.C_RAISE, self._on_driver_end)
        monitoring.set_events(_TOOL, events.CALL | events.PY_UNWIND)
        for code in self._hooks:
            monitoring.set_local_events(_TOOL, code, events.PY_START | events.PY_RETURN)
        sys.addaudithook(self._on_audit)

    def after_cell(self) -> None:
        """Stamp the files that were still open, and those that a library may have written."""
        while self._passed:
            path, read = self._passed.popitem()
            self._opened.setdefault(path, replace(read, files=stamps_at(path)))
        for path, write in list(self._written.items()):
            if write and (files := stamps_at(path)) != write.files:
                self._written[path] = write = replace(write, files=files)
                self._log.add(replace(write, rows=None, is_changed=False))
        self._log.flush()

    def finish(self) -> None:
        """Record what only the whole run reveals: which opened files and folders are inputs."""
        with self._guarded():
            self.after_cell()
            named = (x.dataset for x in self._log.accesses() if x.dataset.kind in ("api", "object"))
            if self._hosts - {urlsplit(each.namespace).hostname for each in named}:
                self._add_unknown("a library uses a server that vgd.record_dataset does not name")
            for path in self._opened.keys() - self._written.keys():
                self._add_read(self._opened[path])
            for folder, names in list(self._folders.items()):
                for pattern in self._patterns_in(folder, names):
                    known = (
                        path
                        for path in files_at(pattern, everything=True)
                        if path in self._written or Path(path).relative_to(folder).parts[0] in names
                    )
                    access = self._file_read(pattern, "names")
                    self._log.add(replace(access, files=stamps(known)))
        self.after_cell()

    def _patterns_in(self, folder: str, names: set[str]) -> set[str]:
        """Return patterns for the kinds of files that were read in a listed folder."""
        inside = (Path(path) for path in self._read_paths if Path(path).is_relative_to(folder))
        patterns = {"*/" * (len(x.relative_to(folder).parts) - 1) + f"*{x.suffix}" for x in inside}
        if not patterns and not any(Path(folder, name).is_file() for name in names):
            patterns = {"*.*"}
        return {str(Path(glob.escape(folder), pattern)) for pattern in patterns}

    @contextmanager
    def _guarded(self) -> Iterator[None]:
        """Keep a fault from failing the run, and the recorder from observing itself."""
        self._thread.is_recording = True
        try:
            yield
        except Exception as error:  # noqa: BLE001 - it is reported as an unknown access
            self._add_unknown(f"an access could not be named ({type(error).__name__})")
        finally:
            self._thread.is_recording = False

    def _add_unknown(self, reason: str) -> None:
        self._log.add(unknown_access(self._step, reason))

    def _file_read(self, location: str, listing: Listing = "glob") -> DatasetAccess:
        dataset, began_s = dataset_at(location), time.time()
        files = stamps_at(dataset.name) if dataset.namespace == "file" else ()
        return DatasetAccess(dataset, "read", self._step, began_s, files=files, listing=listing)

    def _add_read(self, access: DatasetAccess) -> None:
        if access.dataset.namespace == "file":
            self._read_paths.add(path := access.dataset.name)
            if any(map(PurePath(path).full_match, list(self._patterns))):
                return  # the pattern stands for its files
        self._log.add(access)

    def _begin_write(self, write: DatasetAccess) -> list[Callable[[], None]]:
        """Note an append before it begins, so that a killed run has it; return its withdrawal."""
        is_added = write.mode == "append" and write.is_changed
        if self._appends is None or not is_added or write.dataset in self._emptied:
            return []
        target = PurePath(write.dataset.name).name
        is_doubled = self._appends.is_incomplete or self._appends.has_appended(self._step, target)
        begin = self._appends.begin_append
        return [begin(self._step, target, is_guarded=False, is_doubled=is_doubled)]

    def _add_write(self, write: DatasetAccess) -> None:
        if write.mode in ("replace", "delete", "drop"):
            self._emptied.add(write.dataset)
        if write.dataset.namespace == "file":
            write = replace(write, files=stamps_at(write.dataset.name))
            self._written[write.dataset.name] = write
        self._log.add(replace(write, time=time.time()))

    # -- pandas --------------------------------------------------------------------------------

    def _on_start(self, code: CodeType, _: int) -> None:
        frame, thread = sys._getframe(1), self._thread
        if thread.is_recording or _module(_caller(frame, "pandas")) == "vgd_kernel":
            return  # a flow records its own datasets
        if code not in self._hooks:  # it is another library's
            if frame.f_back and _is_own(frame.f_back.f_code):
                with self._guarded():
                    self._note_locations(frame.f_locals.values())
            return
        hook = self._hooks[code]
        if thread.call is None:
            thread.call = _Call(frame)
        elif hook != self._use_table:  # read_excel makes an ExcelFile, for example
            return
        if hook is not None:
            with self._guarded():
                hook(thread.call, code, frame.f_locals)

    def _on_return(self, *_: object) -> None:
        call = self._thread.call
        if call is not None and call.frame is sys._getframe(1):
            self._thread.call = None
            with self._guarded():
                for write in call.writes:
                    if not call.withdrawals:
                        self._begin_write(write)
                    self._add_write(write)

    def _on_unwind(self, code: CodeType, _: int, error: BaseException) -> None:
        call = self._thread.call
        if call is not None and call.frame is sys._getframe(1):
            self._thread.call = None
            if isinstance(error, Exception):  # an interrupt may come after the commit
                with self._guarded():
                    for withdraw in call.withdrawals:
                        withdraw()

    def _read_file(self, _: _Call, code: CodeType, arguments: Any) -> None:
        source = arguments[code.co_varnames[code.co_varnames[0] == "self"]]
        if isinstance(source, pd.ExcelFile):  # it was recorded when it was opened
            return
        if code.co_name != "read_clipboard" and (location := _location(source)):
            self._add_read(self._file_read(location))
        else:
            self._add_unknown(f"{code.co_qualname} reads something that is not a path or URL")

    def _write_file(self, call: _Call, code: CodeType, arguments: Any) -> None:
        target = arguments[code.co_varnames[1]]
        if not (location := _location(target)):  # it returns or prints text
            return
        mode = getattr(target, "mode", None) or arguments.get("mode")
        # in HDF, the mode "a" only keeps the file's other tables
        adds = arguments.get("append", isinstance(mode, str) and mode.startswith("a"))
        mode = "append" if adds or arguments.get("partition_cols") else "replace"
        rows = len(arguments["self"]) if isinstance(arguments["self"], pd.DataFrame) else None
        write = DatasetAccess(
            dataset_at(location), "write", self._step, 0, rows, mode, changes_data(mode, rows)
        )
        call.writes.append(write)
        call.withdrawals += self._begin_write(write)

    def _use_table(self, call: _Call, code: CodeType, arguments: Any) -> None:
        """Record a call of a method of pandas' class for a kind of connection."""
        connection, schema = arguments["self"].con, arguments.get("schema") or ""
        if code.co_name == "read_query":
            sql = arguments["sql"]
            if not isinstance(sql, str):
                options = {"render_postcompile": True} if not hasattr(sql, "text") else {}
                sql = str(sql.compile(connection, compile_kwargs=options))
            self._add_statement(self._analyzed(connection, sql))
        elif code.co_name == "read_table":
            schema = schema or getattr(getattr(arguments["self"], "meta", None), "schema", "") or ""
            self._add_statement(self._analyzed(connection, table=(schema, arguments["table_name"])))
        else:
            mode = "append" if arguments["if_exists"] == "append" else "replace"
            rows, table = len(arguments["frame"]), (schema, arguments["name"])
            for access in self._analyzed(connection, table=table, mode=mode):
                if access.action == "read":
                    self._log.add(access)
                    continue
                call.writes.append(replace(access, rows=rows, is_changed=changes_data(mode, rows)))
                if not callable(arguments["method"]):  # that may turn it into an upsert
                    call.withdrawals += self._begin_write(call.writes[-1])

    # -- SQL -----------------------------------------------------------------------------------

    def _analyzed(self, connection: Any, sql: str = "", **table: Any) -> list[DatasetAccess]:
        """Return the accesses of SQL on the connection of a driver or of SQLAlchemy."""
        url = ""
        if _package(type(connection).__module__) == "sqlalchemy":
            url = connection.engine.url.render_as_string(hide_password=False)
            connection = connection.connection.dbapi_connection
        accesses = self._analyzer.accesses(connection, url, sql, **table)
        return [replace(each, step=self._step, time=time.time()) for each in accesses]

    @cached_property
    def _analyzer(self) -> Any:
        return next(parts("recorded_sql"))

    def _add_statement(self, accesses: Iterable[DatasetAccess]) -> None:
        for access in accesses:
            if access.action == "read":
                self._log.add(access)
                continue
            if call := self._thread.call:  # the ``method`` of to_sql says how it writes
                appends = (x for x in call.writes if x.mode == "append")
                same = [x for x in appends if x.dataset == access.dataset]
                call.writes = [x for x in call.writes if x not in same]
            self._begin_write(access)
            self._add_write(access)

    def _on_call(self, code: CodeType, _: int, function: Any, first: Any) -> object:
        """Look for functions of drivers and libraries. Most calls are seen once at each place."""
        if not _is_own(code):
            return sys.monitoring.DISABLE
        if not self._hears_sqlalchemy and hasattr(sys.modules.get("sqlalchemy"), "Engine"):
            self._hears_sqlalchemy, sqlalchemy = True, sys.modules["sqlalchemy"]
            sqlalchemy.event.listen(sqlalchemy.Engine, "before_cursor_execute", self._before_sql)
            sqlalchemy.event.listen(sqlalchemy.Engine, "after_cursor_execute", self._after_sql)
        # an attribute of another object could run the user's code
        is_plain = type(function).__module__ in ("builtins", "nanobind")
        name = getattr(function, "__name__", "") if is_plain and type(function) is not type else ""
        owner = getattr(function, "__self__", first) if name else function
        module = getattr(function, "__module__", None) if is_plain else None
        library = _package(module or type(owner).__module__)
        if isinstance(owner, sqlite3.Connection | sqlite3.Cursor):
            if name.startswith("execute") and not inspect.isfunction(function):
                connection = owner.connection if isinstance(owner, sqlite3.Cursor) else owner
                self._trace(connection, is_script=name == "executescript")
                return None
        elif library in _RECORDED or library in sys.stdlib_module_names:
            pass
        elif _is_driver(library):
            if name and name.strip("_") not in _WITHOUT_DATA:
                self._add_unknown(f"it uses {library} directly, so its tables are not known")
        elif name and (callee := getattr(function, "__code__", None)):
            if not _is_own(callee) and callee not in self._hooks:  # `_on_start` sees all arguments
                sys.monitoring.set_local_events(_TOOL, callee, sys.monitoring.events.PY_START)
        elif isinstance(first, str | PurePath):
            with self._guarded():
                self._note_locations([first])
            return None
        return sys.monitoring.DISABLE

    def _trace(self, connection: sqlite3.Connection, *, is_script: bool) -> None:
        """Have SQLite report the statements of a call, whose arguments monitoring does not show."""
        statements: list[str] = []

        def note(sql: str) -> None:
            if is_script or len(statements) < 2:  # BEGIN and the first of many rows
                statements.append(sql)

        with suppress(sqlite3.ProgrammingError):  # it is closed, which the call itself reports
            connection.set_trace_callback(note)
            self._thread.traced = connection, statements

    def _on_driver_end(self, code: CodeType, _: int, function: Any, first: Any) -> None:
        if (traced := self._thread.traced) is None or not _is_own(code):
            return
        self._thread.traced, (connection, statements) = None, traced
        with self._guarded():
            connection.set_trace_callback(None)
            for sql in statements:
                self._add_statement(self._analyzed(connection, sql))

    def _before_sql(self, connection: Any, _: object, sql: str, *__: object) -> None:
        """Analyze a statement of SQLAlchemy before its result occupies the connection."""
        self._thread.planned, frame = (), sys._getframe(1)
        while frame.f_back and _module(frame) == "sqlalchemy":
            if frame.f_globals["__name__"].startswith("sqlalchemy.dialects"):  # it reflects
                return
            frame = frame.f_back
        if _module(frame) not in ("pandas", "vgd_kernel"):
            with self._guarded():
                self._thread.planned = tuple(self._analyzed(connection, sql))

    def _after_sql(self, *_: object) -> None:
        with self._guarded():
            self._add_statement(self._thread.planned)

    # -- files ---------------------------------------------------------------------------------

    def _note_locations(self, values: Iterable[Any], depth: int = 2) -> None:
        """Note the files, patterns and URLs among some arguments, and in short collections."""
        for value in values:
            if type(value) in (list, tuple, dict) and depth and len(value) <= MAX_FILES:
                self._note_locations(value.values() if type(value) is dict else value, depth - 1)
            elif isinstance(value, str | PurePath) and (text := _location(value)).strip("./~*"):
                if "://" in text:
                    self._hosts.update(filter(None, [urlsplit(text).hostname]))
                elif os.path.exists(text) or (glob.has_magic(text) and PurePath(text).suffix):  # noqa: PTH110 - it is faster
                    path = absolute_path(text)
                    is_new = path not in self._passed and not Path.cwd().is_relative_to(path)
                    if is_new and (read := self._file_read(path)).files:
                        self._passed[path] = read

    def _on_audit(self, event: str, args: tuple[Any, ...]) -> None:
        if event not in _AUDITED or self._thread.is_recording:
            return
        frame = sys._getframe().f_back
        with self._guarded():
            if event == "socket.getaddrinfo":
                self._thread.host = str(args[0]).lower()
            elif event == "socket.connect":
                if isinstance(args[1], tuple) and _works_for_user(frame):
                    self._hosts.add(self._thread.host or args[1][0])
            elif event in _PROGRAMS:
                if _is_called_by_user(frame, *_LAUNCHERS):
                    self._add_unknown("it starts a program, whose datasets are not known")
            elif not isinstance(args[0], int):
                name = os.fsdecode(args[0] or ".")
                if event == "open":
                    self._note_open(name, args[2], frame)
                elif event == "glob.glob/2":
                    if _is_called_by_user(frame, *_OPENERS, "glob"):
                        self._add_pattern(os.fsdecode(args[2] or "."), name)
                elif _is_called_by_user(frame, *_OPENERS):
                    if event == "pathlib.Path.glob":
                        self._add_pattern(name, str(args[1]))
                    else:
                        self._add_folder(name)

    def _note_open(self, name: str, flags: int, frame: FrameType | None) -> None:
        """Note a file. A library's fonts, settings and caches are outside the folder, or hidden."""
        if not _works_for_user(frame) or (name.endswith(".py") and _is_library(name)):
            return  # a traceback reads the source of libraries
        path = absolute_path(name)
        if flags & (os.O_WRONLY | os.O_RDWR):
            self._written.setdefault(path, None)
        elif path not in self._opened and Path(path).is_file():
            inner = path.removeprefix(f"{Path.cwd()}{os.sep}")
            is_data = inner != path and not any(map(is_hidden, PurePath(inner).parts))
            if (is_data and not _is_library(path)) or _is_called_by_user(frame, *_OPENERS):
                self._opened[path] = self._file_read(path)

    def _add_pattern(self, base: str, pattern: str) -> None:
        full = Path(absolute_path(str(Path(glob.escape(os.path.realpath(base)), pattern))))
        if full.name == "*" and not glob.has_magic(str(full.parent)):
            self._add_folder(str(full.parent))
        else:
            self._patterns.add(str(full))
            self._log.add(self._file_read(str(full)))

    def _add_folder(self, folder: str) -> None:
        if (path := Path(os.path.realpath(folder))).is_dir():
            self._folders.setdefault(str(path), {each.name for each in path.iterdir()})


def _pandas_hooks(read: _Hook, write: _Hook, use_table: _Hook) -> dict[CodeType, _Hook | None]:
    """Return the code of pandas' readers and writers, each with what records its arguments."""

    def codes(owner: object, prefix: str) -> list[CodeType]:
        members = (getattr(owner, name) for name in dir(owner) if name.startswith(prefix))
        return [inspect.unwrap(each).__code__ for each in members if inspect.isfunction(each)]

    sql = pandas.io.sql
    hooks: dict[CodeType, _Hook | None] = {pd.ExcelFile.__init__.__code__: read}
    hooks |= {code: read for code in codes(pd, "read_") if "sql" not in code.co_name}
    for code in (*codes(pd.DataFrame, "to_"), *codes(pd.Series, "to_")):
        if code.co_varnames[1:2] and code.co_varnames[1] in _PATH_PARAMETERS:
            hooks[code] = write
    for kind in sql.PandasSQL.__subclasses__():
        hooks |= dict.fromkeys((*codes(kind, "read_"), *codes(kind, "to_sql")), use_table)
    return hooks | dict.fromkeys(codes(sql, "to_sql"))  # it returns after the commit


def _location(value: Any) -> str:
    """Return the path or URL of a reader's or writer's argument; empty for text and buffers."""
    if isinstance(value, str | os.PathLike):
        text = os.fsdecode(value)
        return "" if "\n" in text else text
    name = getattr(value, "name", None)  # of an open file
    return os.fsdecode(name) if isinstance(name, str | Path) and Path(name).is_file() else ""


def _is_own(code: CodeType) -> bool:
    """Return whether code is the user's, in a cell or a local module."""
    return not _is_library(code.co_filename)


def _is_library(path: str) -> bool:
    return path.startswith(_LIBRARIES) or "-packages" in path


def _is_driver(package: str) -> bool:
    return "paramstyle" in getattr(sys.modules.get(package), "__dict__", ())  # PEP 249


def _is_called_by_user(frame: FrameType | None, *through: str) -> bool:
    caller = _caller(frame, *through)
    return caller is not None and _is_own(caller.f_code)


def _works_for_user(frame: FrameType | None) -> bool:
    """Return whether the user's code, or a thread pool, has led here in no recorded way."""
    while frame is not None and not _is_own(frame.f_code):
        if (package := _module(frame)) in _RECORDED or _is_driver(package):
            return False
        if package == "concurrent":
            return True
        frame = frame.f_back
    return frame is not None


def _caller(frame: FrameType | None, *packages: str) -> FrameType | None:
    """Return the first frame from this one outward that is in none of some packages."""
    while frame is not None and _module(frame) in packages:
        frame = frame.f_back
    return frame


def _module(frame: FrameType | None) -> str:
    return _package(str(frame.f_globals.get("__name__"))) if frame else ""


def _package(module: str) -> str:
    return module.partition(".")[0].lstrip("_")
