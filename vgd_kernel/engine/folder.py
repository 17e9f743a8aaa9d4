"""Resolves a run's relative paths from its flow's folder (implements `FlowFolder`).

While a run handles messages, its thread has the folder as its working directory
(`thread_directory`). Tasks and `asyncio.to_thread` calls that begin there take the folder along,
and threads and processes inherit it. So `open("t.csv")` in a node means the file beside the flow,
even when several deployments share a worker.

Where threads cannot have their own directory, `open` resolves relative paths instead, and other
file operations on relative paths are refused.
"""

# ruff: noqa: PTH112, PTH117, PTH118, PTH207 - names stay as typed

import asyncio
import contextlib
import functools
import glob
import inspect
import logging
import os
import pickle
import sys
from collections.abc import Callable, Coroutine, Generator, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any, Self, TypeVar, cast

from vgd_kernel.engine.folder_modules import (
    Aliases,
    FolderModules,
    RunFinder,
    anchor_relative_entries,
    find_module_spec,
    import_module,
    is_installation,
    path_for_child,
    reload,
    separate_joblib,
)
from vgd_kernel.engine.shared_modules import LoadedModules, shared_modules
from vgd_kernel.model.errors import FlowError, Problem
from vgd_kernel.system import patches, posix, thread_directory
from vgd_kernel.system.host import HAS_PROCFS
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, CallableT, current

ResultT = TypeVar("ResultT")

MAX_WARNINGS = 100
"""Warnings per run; paths from messages could otherwise flood the log."""

logger = logging.getLogger(__name__)


class RunFolder:
    """The base folder for the relative paths of one run.

    Attributes:
        path: The folder; absolute.
        checks_inputs: Report the files that nodes need and that are missing, before they start.
        modules: What the run has imported from the folder; None before its first Python code.
        aliases: Their entries in `sys.modules`.
        deployed_s: When the flow was deployed, to report modules that changed since; else 0.
        is_used: A node has asked for a relative path.
        on_warning: Writes a warning to the run's log; called from any thread.
        label: Names the run for ``mark``.
        mark: If set, a thread calls it with the label of the run that it executes from now on.
    """

    def __init__(
        self,
        path: Path,
        *,
        on_workers: str = os.curdir,
        checks_inputs: bool = False,
        shares_modules: bool = False,
    ) -> None:
        """Create the folder of a run; the class docstring describes the other arguments.

        ``on_workers`` is the folder relative to the working directory of a Dask worker that does
        not have ``path``; if it is empty, tasks stay in the worker's directory. With
        ``shares_modules``, a run whose folder is on `sys.path`, as in a notebook, uses the same
        module objects as the rest of the process, and warnings also go to Python's logging.
        """
        self.path = path
        self.checks_inputs = checks_inputs
        self.modules: FolderModules | None = None
        self.aliases = Aliases()
        self.deployed_s = 0.0
        self.is_used = False
        self._was_missing = False
        self._is_held = False
        self.on_warning: Callable[[str], None] | None = None
        self.label = ""
        self.mark: Callable[[str], None] | None = None
        self._prints_warnings = shares_modules
        self._on_workers = on_workers
        self._directory = self._home = str(path)
        self._outside = thread_directory.directory()
        self._descriptor: int | None = None
        self._warned: set[str] = set()
        self._id = os.urandom(8).hex()
        is_on_path = shares_modules and any(Path(e).resolve() == path for e in sys.path)
        # with a helpers.py in both folders, the process's may be the wrong one
        others = {Path(self._outside)} - {path}
        twins = (place / file.name for place in others for file in path.glob("*.py"))
        self._is_shared = is_on_path and not any(map(Path.exists, twins))

    @classmethod
    def of_file(cls, file: Path | None, *, shares_modules: bool = False) -> Self:
        """Return the folder for running a flow file here; the working directory without a file."""
        folder = Path.cwd() if file is None else file.parent.resolve()
        return cls(folder, shares_modules=shares_modules)

    @property
    def directory(self) -> Path:
        return Path(self._directory)

    def can_continue_as(self, other: RunFolder) -> bool:
        """Return whether relative paths resolve the same way in another folder."""
        return not self._was_missing and self.path == other.path

    def absence(self) -> str:
        """Return an error message if the folder does not exist, and otherwise an empty string."""
        if os.path.isdir(self.path) or self._follow_move():
            return ""
        self._was_missing = True  # nodes may have failed to start, so a deploy restarts all
        return (
            f"The flow's folder {self.path} no longer exists. Redeploy the flow from its new "
            "location, or restore the folder and redeploy."
        )

    def hold(self) -> None:
        """Keep track of the folder until `close`, so that a run survives ``mv`` in a shell."""
        self._is_held = True
        if HAS_PROCFS:
            with contextlib.suppress(OSError):
                self._descriptor = os.open(self.path, posix.O_PATH | posix.O_DIRECTORY)

    def _follow_move(self) -> bool:
        """If the folder has moved, continue at its new location and return True."""
        descriptor, before = self._descriptor, self.path
        if descriptor is None or os.path.isdir(before):
            return False
        try:
            now = Path(f"/proc/self/fd/{descriptor}").readlink()
        except OSError:
            return False
        if not now.is_dir():  # it was deleted
            return False
        self.path = now
        self._directory = self._home = str(now)
        if self.modules is not None:
            self.modules.move(now)
        self.warn(
            f"The flow's folder moved from {before} to {self.path}. This run uses the new "
            "location, but a deployment will not find it after a restart. Redeploy the flow from "
            "there."
        )
        return True

    # paths

    def locate(self, name: str) -> str:
        if not name or os.path.isabs(name):
            return name
        self.is_used = True
        if absence := self.absence():  # neither use another folder's file nor recreate the folder
            raise FlowError(absence)
        return os.path.join(self.path, name)

    def warn(self, text: str) -> None:
        """Log a warning once."""
        if text not in self._warned and len(self._warned) < MAX_WARNINGS:
            self._warned.add(text)
            if self.on_warning is not None:
                self.on_warning(text)
            if self.on_warning is None or self._prints_warnings:  # a script reads no run's log
                logger.warning("%s", text)

    def has_printed(self, text: str) -> bool:
        """Return whether `warn` has written a warning to Python's log as well as to the run's."""
        return self._prints_warnings and text in self._warned

    # the working directory

    @property
    def is_enterable(self) -> bool:
        """Whether `entered` can make the folder the working directory."""
        return self._directory == thread_directory.directory() or thread_directory.is_supported()

    def call(self, function: Callable[..., ResultT], /, *arguments: Any, **named: Any) -> ResultT:
        """Call a function with the folder as the thread's working directory."""
        if current.folder is self:
            return function(*arguments, **named)
        state = self._enter()
        try:
            return function(*arguments, **named)
        finally:
            self._leave(*state)

    def marked(self, function: Callable[..., ResultT], /, **named: Any) -> ResultT:
        """Call a function as work of this run, without entering the folder."""
        if self.mark is None:
            return function(**named)
        self.mark(self.label)
        try:
            return function(**named)
        finally:
            self.mark("")

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        state = self._enter()
        try:
            self.prepare_code()
            yield
        finally:
            self._leave(*state)

    def _enter(self) -> tuple[Any, str, str]:
        patches.runs.acquire()
        self.aliases.__enter__()
        if not self._is_held:  # no run keeps the patches in place, as in a preview
            self.prepare_code()
        outer, before = current.folder, thread_directory.directory()
        current.folder = self
        if self.mark is not None:
            self.mark(self.label)
        if before == self._directory:
            return outer, before, before
        inside = thread_directory.change(self._directory)
        if inside != self._directory and self._follow_move():
            inside = thread_directory.change(self._directory)
        return outer, before, inside

    def _leave(self, outer: Any, before: str, inside: str) -> None:
        current.folder = outer
        self.aliases.__exit__()
        if self._is_shared:
            shared_modules(self.path).note_imports()
        patches.runs.release()
        if self.mark is not None:
            self.mark(getattr(outer, "label", ""))
        now = thread_directory.directory()
        if now != inside and now:  # the code called os.chdir, which holds for the rest of the run
            self._directory = now
        if now != before:
            thread_directory.change(before)

    def wrap(self, function: CallableT) -> CallableT:
        self.prepare_code()
        if not inspect.iscoroutinefunction(function):
            return cast("CallableT", functools.partial(self.call, function))

        async def wrapped(*arguments: Any) -> Any:
            return await self.stepping(function(*arguments))

        return cast("CallableT", wrapped)

    def stepping(self, work: Coroutine[Any, Any, ResultT]) -> Coroutine[Any, Any, ResultT]:
        """Wrap a coroutine so that each of its steps runs in the folder."""
        return _Steps(work, self)

    def prepare_code(self) -> None:
        """Apply the patches for code that opens files or imports modules by itself."""
        is_enterable = self.is_enterable
        if self._home != self._outside or not is_enterable:  # `locate` refuses a missing folder
            patches.runs.apply(patches.redirected_open, _path_to_open)
        if not is_enterable:
            patches.runs.apply(patches.audit_hook, _refuse_relative_paths)
        if self.modules is not None:
            patches.runs.apply(patches.import_finder, RunFinder)
            patches.runs.apply(patches.importlib_functions, import_module, reload, find_module_spec)
            self.aliases.prepare()
            patches.runs.apply(patches.spawn_search_path, path_for_child)
            separate_joblib()

    def path_to_open(self, name: str) -> str:
        if self._directory != self._home:  # the code has changed its directory
            return name
        if name in sys.path:  # `importlib.metadata` tries to open each entry as an archive
            return os.path.join(self._outside, name)
        path, here = self.locate(name), thread_directory.directory()
        has_moved = here != self._home and thread_directory.is_supported()
        return name if has_moved or path == os.path.join(here, name) else path

    # modules

    def python_names(self) -> dict[str, Any]:
        if self._is_shared:
            return {}
        if self.modules is None:
            with patches.runs:
                self.prepare_code()  # first for `open`, which the run's built-ins copy
                self.modules = FolderModules(
                    self.path, Path(self._outside), self.aliases, self.warn, self.check_age
                )
            self.prepare_code()
        return {"__builtins__": self.modules.builtins}

    def module(self, name: str, *, may_import: bool) -> ModuleType | None:
        module = self.modules.get(name) if self.modules else None
        if module is None and may_import and self.python_names():
            assert self.modules is not None
            if self.modules.has(name):
                with self.entered():
                    return self.modules.load(name)
        return module

    def added_paths(self) -> list[str]:
        if self.modules is None:
            return []
        path = self.modules.search_path
        self.modules.refresh()
        return [str(folder) for folder in (*path.first, *path.last)]

    def warn_if_shadowed(self, name: str) -> None:
        """Warn if the process's module of a name is not the one next to the flow."""
        if self._is_shared and (own := self.path / f"{name}.py").is_file():
            with contextlib.suppress(ValueError, OSError):
                spec = find_spec(name)
                if spec is not None and spec.origin and not own.samefile(spec.origin):
                    self.warn(
                        f"The flow gets your {name} from {spec.origin}, but a job or deployment "
                        f"may get {own}. Rename one of them."
                    )

    def check_age(self, file: Path, modified_s: float) -> Problem | None:
        """Log and return a warning if a module is newer than the deployment of the flow."""
        if not 0 < self.deployed_s < modified_s:
            return None
        problem = file_problem(
            f"{file} was modified after this revision was deployed",
            "the version that was deployed",
            "The current file is used because revisions do not include modules. Restore the file "
            "if needed, then redeploy.",
        )
        self.warn(str(problem))
        return problem

    def track_modules(self, names: Iterable[str]) -> None:
        self.python_names()
        if self.modules is not None:
            self.modules.track(names)

    def begin(self, loop: asyncio.AbstractEventLoop) -> None:
        """Prepare an event loop, so that its new tasks and threads inherit the folder."""
        self.prepare_code()
        self.python_names()
        if self._is_shared:
            shared_modules(self.path).refresh(self.warn)
        anchor_relative_entries(Path(self._outside))
        if self._prints_warnings:
            loaded = LoadedModules()
            for entry in sys.path:
                place = Path(self._outside, entry)  # not resolved, like the paths of its modules
                if not is_installation(str(place)) and place.resolve() != self.path:
                    shared_modules(place).warn_of_edits(loaded, self.warn)
        if loop.get_task_factory() is None:
            loop.set_task_factory(_create_task)
            loop.set_default_executor(_Executor(thread_name_prefix="asyncio"))

    def close(self) -> None:
        self._is_held = False
        descriptor, self._descriptor = self._descriptor, None
        if descriptor is not None:
            os.close(descriptor)

    # other processes

    def portable(self, work: bytes, *, is_remote: bool) -> bytes:
        import cloudpickle  # type: ignore[import-untyped]  # it has no types

        place = (
            self._id, str(self.path), self._directory, self._outside, self._on_workers,
            self._is_shared, is_remote,
        )  # fmt: skip
        loaded: list[Any] = []

        def perform(value: Any) -> Any:
            if not loaded:
                loaded.append(load_portable(work, *place))
            return loaded[0](value)

        def folder() -> RunFolder:
            return _folder_of_run(*place)

        vars(perform)["folder"] = folder
        packed: bytes = cloudpickle.dumps(perform)
        return packed


def load_portable(work: bytes, *place: Any) -> Callable[[Any], Any]:
    """Return the function that `RunFolder.portable` has sent, running in its folder."""
    folder, is_remote = _folder_of_run(*place), place[-1]
    function: Callable[[Any], Any] | None = None

    def perform(value: Any) -> Any:
        nonlocal function
        if not is_remote and folder.directory.is_dir():  # the process does one thing at a time
            os.chdir(folder.directory)
        with folder.entered():
            folder.python_names()
            function = function or pickle.loads(work)  # noqa: S301 - from our own process or client
            return function(value)

    return perform


@functools.lru_cache(64)
def _folder_of_run(
    run: str,
    path: str,
    directory: str,
    outside: str,
    on_workers: str,
    is_shared: bool,
    is_remote: bool,
) -> RunFolder:
    """Return one folder for all nodes of a run; ``run`` is only part of the cache key."""
    if is_remote and not (on_workers and os.path.isdir(path)):
        own = Path.cwd() / on_workers
        return RunFolder(own if own.is_dir() else Path.cwd())
    folder = RunFolder(Path(path), shares_modules=is_shared and not is_remote)
    if not is_remote:  # this process may still be in the folder of another run
        folder._outside = outside
    folder._directory = folder._home = directory
    return folder


def file_problem(seen: str, expected: str, action: str) -> Problem:
    """Return a warning about a file of the flow; deploying prints these."""
    return Problem("warning", "", "", "", seen, expected, action, "file")


def exists(folder: Path, name: str) -> bool:
    """Return whether a folder contains a file, a subfolder or a match of a pattern."""
    if os.path.lexists(os.path.join(folder, name)):
        return True
    is_pattern = glob.has_magic(name) and "\0" not in name
    return is_pattern and any(glob.iglob(name, root_dir=folder, recursive=True))


def outside[ResultT](function: Callable[[], ResultT]) -> ResultT:
    """Call a function in the process's own working directory, even from the code of a run."""
    folder = current.folder
    if not isinstance(folder, RunFolder):
        return function()
    inside, current.folder = thread_directory.directory(), NO_FOLDER
    thread_directory.follow(folder._outside)
    try:
        return function()
    finally:
        current.folder = folder
        thread_directory.follow(inside)


class _Steps(Coroutine[Any, Any, ResultT]):
    def __init__(self, work: Coroutine[Any, Any, ResultT], folder: RunFolder) -> None:
        self._work = work
        self._folder = folder

    def send(self, value: Any) -> Any:
        return self._folder.call(self._work.send, value)

    def throw(self, *error: Any) -> Any:
        return self._folder.call(self._work.throw, *error)

    def close(self) -> None:
        self._work.close()

    def __await__(self) -> Generator[Any, None, ResultT]:
        return cast("Generator[Any, None, ResultT]", self)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Any:
        return self._folder.call(self._work.send, None)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._work, name)  # asyncio and anyio inspect cr_frame and the like


def _create_task(loop: asyncio.AbstractEventLoop, work: Any, **options: Any) -> asyncio.Task[Any]:
    folder = current.folder
    if isinstance(folder, RunFolder) and not isinstance(work, _Steps) and asyncio.iscoroutine(work):
        work = folder.stepping(work)
    return asyncio.Task(work, loop=loop, **options)


class _Executor(ThreadPoolExecutor):
    """Runs each call in the folder and working directory of the thread that submitted it."""

    def submit(self, fn: Callable[..., ResultT], /, *args: Any, **kwargs: Any) -> Future[ResultT]:
        folder, directory = current.folder, thread_directory.directory()

        def call() -> ResultT:
            thread_directory.follow(directory)
            current.folder = folder
            try:
                if isinstance(folder, RunFolder):
                    with patches.runs, folder.aliases:  # the call may outlive its run
                        return folder.marked(functools.partial(fn, *args, **kwargs))
                return fn(*args, **kwargs)
            finally:
                current.folder = NO_FOLDER

        return super().submit(call)


def _path_to_open(name: str) -> str:
    folder = current.folder
    return folder.path_to_open(name) if isinstance(folder, RunFolder) else name


_DIR_FD_AT = {"os.mkdir": 2, "os.remove": 1, "os.rmdir": 1, "os.rename": 2}
_AUDITED = frozenset({"os.listdir", "os.scandir", "sqlite3.connect", *_DIR_FD_AT})


def _refuse_relative_paths(event: str, arguments: tuple[Any, ...]) -> None:
    """Refuse file operations of runs that would use the process's working directory."""
    if event not in _AUDITED or not isinstance(folder := current.folder, RunFolder):
        return
    path = os.curdir if arguments[0] is None else arguments[0]
    has_descriptor = event in _DIR_FD_AT and arguments[_DIR_FD_AT[event]] != -1
    if has_descriptor or not isinstance(path, str | Path) or folder.is_enterable:
        return
    if not os.path.isabs(path) and not str(path).startswith((":memory:", "file:")) and path:
        raise PermissionError(
            f"{event} cannot use the relative path {str(path)!r}: this system has no "
            "per-thread working directory, so the path would not be resolved from the flow's "
            f"folder {folder.path}. Use node.folder / PATH, or run the node in a process."
        )
