"""Makes a flow's folder its nodes' working directory, and reports missing input files."""

import asyncio
import contextlib
import os
import re
import socket
import threading
from collections.abc import Callable, Coroutine, Iterable, Iterator
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any, TypeVar

from vgd_kernel.engine.folder import RunFolder, exists, outside
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.node import Node
from vgd_kernel.system import patches, thread_directory
from vgd_kernel.toolkit.python.environment import Installation
from vgd_kernel.toolkit.runtime.folders import Input
from vgd_kernel.toolkit.telemetry.faults import Fault

ResultT = TypeVar("ResultT")

_SHARED_POOL = re.compile(r"\bduckdb\.(?!connect\b)\w+(?=\()")
"""Calls of DuckDB that leave relative paths to workers of the whole process."""


class FolderUse:
    """Runs nodes in the flow's folder, as soon as one of them may open files directly.

    Attributes:
        problems: Warnings about files that are missing or have changed.
    """

    def __init__(
        self, folder: RunFolder | None, warn: Callable[[str], None], *, is_borrowed: bool = False
    ) -> None:
        """``warn`` logs a warning on the run's loop. Another run owns a borrowed folder."""
        self._is_borrowed = is_borrowed
        self.problems: tuple[Problem, ...] = ()
        self._folder = folder
        self._entered: RunFolder | None = None
        self._holds_patches = False
        self._warn = warn
        self._loop = asyncio.get_running_loop()
        self._thread = threading.current_thread()
        if folder is not None and not is_borrowed:
            folder.on_warning = self._warn_from_any_thread
            folder.hold()

    def _warn_from_any_thread(self, text: str) -> None:
        if threading.current_thread() is self._thread:
            self._warn(text)
            return
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._warn, text)

    def take(self, plan: Plan, own: Installation | None = None) -> None:
        """Prepare the folder for the nodes of a plan, before they start."""
        # This applies no patch. It only keeps those that nodes need in place until `close`.
        if not self._holds_patches:
            self._holds_patches = True
            patches.runs.acquire()
        folder = self._folder
        if folder is None:
            return
        configs = {id: node.config for id, node in plan.nodes.items() if node.config is not None}
        # Entering the folder costs time on every slice, so a flow without files never does.
        if self._entered is None and any(config.uses_folder() for config in configs.values()):
            self._entered = folder
            folder.begin(self._loop)
        self.problems = ()
        if self._is_borrowed:  # its owner has checked the same nodes
            return
        if absence := folder.absence():
            folder.warn(absence)
            return
        if not folder.is_enterable:
            _warn_of_working_directory(folder, plan)
        elif str(folder.path) != thread_directory.directory():
            _warn_of_shared_pools(folder, plan)
        for name in _needed_modules(config for config in configs.values() if config.uses_folder()):
            folder.warn_if_shadowed(name)
        if folder.checks_inputs:
            self.problems = tuple(self._check_inputs(folder, plan, with_modules=own is None))
        if own is None and folder.deployed_s and folder.modules is not None:
            for name in dict.fromkeys(_needed_modules(configs.values())):
                for version in folder.modules.versions(name).items():
                    if problem := folder.check_age(*version):
                        self.problems += (problem,)

    def faults(self) -> tuple[Fault, ...]:
        """Return a fault of the whole flow if it uses files or code and its folder is gone."""
        folder = self._folder
        if folder is None or not (self._entered or folder.is_used):
            return ()
        absence = folder.absence()
        if not absence:
            return ()
        return (Fault("", "", "", "interrupted", absence),)

    def _check_inputs(
        self, folder: RunFolder, plan: Plan, *, with_modules: bool
    ) -> Iterator[Problem]:
        files = [
            (id, needed)
            for id, node in plan.nodes.items()
            if node.config
            for needed in dict.fromkeys(node.config.input_files())
        ]
        # A file that the flow writes need not exist yet.
        created = {os.path.normpath(each.name) for _, each in files if each.access == "append"}
        for id, needed in files:
            if needed.is_template or (needed.is_module and not with_modules):
                continue
            if needed.access != "read" or os.path.normpath(needed.name) in created:
                continue
            if has_input(folder.path, needed) or (needed.is_module and _is_installed(needed.name)):
                continue
            if _may_be_written(needed, plan):
                continue
            what = f"the module {needed.name}" if needed.is_module else needed.name
            missing = Problem(
                "warning", id, str(plan.nodes[id].entry["type"]), "",
                f"{what} is missing from {folder.path} on {socket.gethostname()}",
                "the flow's files on the machine that runs it",
                "Copy it there, or run the flow on a worker that has it.",
                code="file",
            )  # fmt: skip
            self._warn(str(missing))
            yield missing

    def around(self, function: Callable[..., ResultT]) -> Callable[..., ResultT]:
        """Return a function that runs in the folder; without a folder, the function itself."""
        if (folder := self._folder) is None:
            return function

        def call(**named: Any) -> ResultT:
            # This is decided for each call, since a deployment may add a node that uses files.
            if self._entered is not None:
                return folder.call(function, **named)
            if folder.mark is not None:
                return folder.marked(function, **named)
            return function(**named)

        return call

    def stepping(self, work: Coroutine[Any, Any, ResultT]) -> Coroutine[Any, Any, ResultT]:
        return work if self._entered is None else self._entered.stepping(work)

    def close(self) -> None:
        if self._folder is not None and not self._is_borrowed:
            self._folder.close()
        if self._holds_patches:
            self._holds_patches = False
            patches.runs.release()


def _needed_modules(configs: Iterable[Node]) -> Iterator[str]:
    """Yield the names of the modules among the input files of some nodes."""
    for config in configs:
        for needed in config.input_files():
            if needed.is_module:
                yield needed.name


def _warn_of_working_directory(folder: RunFolder, plan: Plan) -> None:
    """Warn of each node whose code would need the folder as its working directory."""
    for node in plan.nodes.values():
        if node.config is not None and node.config.runs_file_code():
            folder.warn(
                f'Node "{node.label}" cannot use {folder.path} as its working '
                "directory because this system has no per-thread working directory. open() "
                "and pandas find the flow's files, but os.path, subprocesses and native "
                f"libraries resolve relative paths from {Path.cwd()}. Use absolute paths with "
                "those, or run the node in a process."
            )


def _warn_of_shared_pools(folder: RunFolder, plan: Plan) -> None:
    """Warn of each node that leaves relative paths to workers of the whole process."""
    for node in plan.nodes.values():
        if node.config is None or not node.config.uses_folder():
            continue
        # The calls are in the user's code, so only its text can show them before it runs.
        match = _SHARED_POOL.search(" ".join(map(str, _settings(node.entry))))
        if match and getattr(node.config, "run_in", "") != "process":
            folder.warn(
                f'Node "{node.label}" uses {match[0]}, whose workers stay in the folder '
                "where they were first used. Relative paths in it may find another "
                "folder's files, also outside this flow. Run the node in a process."
            )


def has_input(place: Path, needed: Input) -> bool:
    """Return whether a folder has a file, a match of a pattern, or a module."""
    if needed.is_module:
        return exists(place, f"{needed.name}.py") or exists(place, needed.name)
    return exists(place, os.path.expanduser(needed.name))  # noqa: PTH111 - never raises


def _is_installed(module: str) -> bool:
    """Return whether a module can be imported from outside the working directory."""
    try:
        spec = outside(partial(find_spec, module))
    except ValueError:  # the alias of another run's module
        return False
    return spec is not None and Path(spec.origin or "/").parent != Path.cwd()


def _may_be_written(needed: Input, plan: Plan) -> bool:
    """Return whether a node mentions a file that it does not read, and so may create it."""
    if needed.is_module:
        return False
    for node in plan.nodes.values():
        if node.config is None or not node.config.spec.may_create_files:
            continue
        if _mentions(node.entry, needed.name) and needed not in node.config.input_files():
            return True
    return False


def _mentions(entry: Entry, name: str) -> bool:
    return any(isinstance(text, str) and name in text for text in _settings(entry))


def _settings(entry: Entry) -> Iterator[Any]:
    return (value for key, value in entry.items() if key not in ("id", "type", "z", "name", "info"))
