"""The `FlowFolder` protocol, and helpers that resolve a node's paths from its flow's folder.

Several flows share one process, so a node cannot rely on the process's working directory. It passes
each path through `file_locator`, and gives child processes `FlowFolder.directory`. Code that opens
files by itself, such as that of a Python node, runs with the folder as the working directory of its
thread; see `vgd_kernel.engine.folder`.
"""

import os
import re
import threading
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from types import ModuleType
from typing import Any, Literal, Protocol, TypeVar

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.services import limits_of
from vgd_kernel.toolkit.security.guard import guard_of

CallableT = TypeVar("CallableT", bound=Callable[..., Any])

Access = Literal["read", "append", "write"]
"""How a path is used. Deleting is ``write``; a database is ``append`` if the flow creates it."""


@dataclass(frozen=True, slots=True)
class Input:
    """A file, folder or pattern that a node uses, or with ``is_module`` a module it imports.

    With an ``access`` other than ``read``, the node creates the file if it is missing. With
    ``is_template``, the name has yet to be expanded; see `path_templates`.
    """

    name: str
    is_module: bool = False
    access: Access = "read"
    is_template: bool = False


class FlowFolder(Protocol):
    """The service that resolves the relative paths of a run."""

    @property
    def path(self) -> Path:
        """The folder."""

    @property
    def directory(self) -> Path:
        """The working directory for code and child processes."""

    def locate(self, name: str) -> str:
        """Return the path to open for a name. Thread-safe.

        Raises:
            FlowError: The name is relative, and the folder no longer exists.
        """

    def entered(self) -> AbstractContextManager[None]:
        """Make it this thread's working directory for a block, which must not await."""

    def wrap(self, function: CallableT) -> CallableT:
        """Return a function or coroutine function that runs `entered`."""

    def portable(self, work: bytes, *, is_remote: bool) -> bytes:
        """Return a pickled function that runs in this folder in another process.

        Its attribute ``folder`` is a function that returns the folder in that process.
        """

    def module(self, name: str, *, may_import: bool) -> ModuleType | None:
        """Return the run's own module of a name, which is not the one in `sys.modules`."""

    def added_paths(self) -> list[str]:
        """Return the folders that the run's code has added to its own `sys.path`."""

    def python_names(self) -> dict[str, Any]:
        """Return the globals with which Python code imports the modules in this folder."""

    def track_modules(self, names: Iterable[str]) -> None:
        """Note modules that another process imports for this run, so that changes are detected."""


class _WorkingDirectory:
    """The `FlowFolder` of a run without one: paths start where the process runs, as in Node-RED."""

    path = directory = Path()

    def locate(self, name: str) -> str:
        return name

    def entered(self) -> AbstractContextManager[None]:
        return nullcontext()

    def wrap(self, function: CallableT) -> CallableT:
        return function

    def portable(self, work: bytes, *, is_remote: bool) -> bytes:
        return work

    def module(self, name: str, *, may_import: bool) -> ModuleType | None:
        return None

    def added_paths(self) -> list[str]:
        return []

    def python_names(self) -> dict[str, Any]:
        return {}

    def track_modules(self, names: Iterable[str]) -> None:
        pass


NO_FOLDER: FlowFolder = _WorkingDirectory()


class _Current(threading.local):
    folder = NO_FOLDER


current = _Current()
"""``current.folder`` is the folder that this thread has entered."""


def folder_of(service: Callable[[Any], Any]) -> FlowFolder:
    """Return the folder of a run, given ``ctx.service``."""
    try:
        folder: FlowFolder = service(FlowFolder)
    except PlatformError, KeyError:
        return NO_FOLDER
    return folder


def file_locator(
    service: Callable[[Any], Any], access: Access = "read", *, checked: bool = True
) -> Callable[[str], str]:
    """Return a function from the name of a data file to its path, given ``ctx.service``.

    Relative names start at the flow's folder, unless the setting ``file_working_directory`` names
    another one. In a sandboxed flow the function raises SandboxError for a path that the `guard`
    refuses; without ``checked`` the caller asks the guard itself.
    """
    folder, guard = folder_of(service), guard_of(service)
    base = folder.locate(limits_of(service).file_folder)

    def locate(name: str) -> str:
        if access != "read":
            refuse_url(name)
        return name and str(Path(base, name)) if base else folder.locate(name)

    def locate_and_check(name: str) -> str:
        if path := locate(name):
            guard.check_path(path, write=access != "read")
        return path

    return locate_and_check if checked and guard.is_active else locate


def refuse_url(name: str, advice: str = "Enter the path of a file on this machine.") -> None:
    """Raise `FlowError` for a URL, which as a path would create a folder such as ``s3:``."""
    if "://" in name and (url := re.match(r"\s*([A-Za-z][A-Za-z0-9+]+)://", name)):
        raise FlowError(f"This node cannot use a URL ({url[1]}://…) as its file. {advice}")


def absolute_file(
    service: Callable[[Any], Any], name: str, access: Access = "read", *, checked: bool = True
) -> Path:
    """Return the absolute path of a data file, whose name may start with ``~``."""
    expanded = os.path.expanduser(name)  # noqa: PTH111 - never raises
    locate = file_locator(service, access, checked=checked and bool(name))
    return Path(locate(expanded or os.curdir)).absolute()


def default_file(service: Callable[[Any], Any], name: str, access: Access = "read") -> Path:
    """Return the absolute path of a node's default file, for when its form names none.

    It is in the flow's folder. If the sandbox has an output folder and does not allow that path, it
    is in the output folder, unless it is a database that the flow can already read where it is.

    Raises:
        SandboxError: The guard refuses it.
    """
    guard, path = guard_of(service), absolute_file(service, name, access, checked=False)
    if not (guard.is_active and guard.output_folder):
        return path
    is_kept = access != "write" and guard.allows_path(path) and path.exists()
    if not (is_kept or guard.allows_path(path, write=True)):
        path = Path(guard.output_folder, name)
    guard.check_path(path, write=access != "read")
    return path


def inputs_named(*names: str, access: Access = "read") -> list[Input]:
    """Return the inputs for the values of path fields, without empty ones and URLs."""
    paths = (name.strip() for name in names if "://" not in name)
    return [Input(path, access=access) for path in paths if path]


def module_folder(folder: FlowFolder) -> str:
    """Return where a flow's functions look for ``node_modules``; empty for the default."""
    if folder is NO_FOLDER or not folder.path.is_dir():
        return ""
    return str(folder.path)
