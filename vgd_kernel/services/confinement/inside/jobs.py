"""The main loop of a sandbox worker: sets up imports, runs jobs, and reports results and errors.

Each completion is sent before the next job starts. If a worker is killed, the oldest open job is
therefore the one that exceeded a limit, and later jobs have had no effects.
"""

import asyncio
import atexit
import errno
import importlib
import inspect
import os
import pkgutil
import signal
import site
import sys
import traceback
from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import reduce
from importlib.machinery import ModuleSpec, PathFinder
from itertools import islice
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.reporting.event_dispatch import STACK_FRAMES
from vgd_kernel.model.errors import FlowError, MessageError, error_type
from vgd_kernel.services.confinement.busy_poll import BusyPoller
from vgd_kernel.services.confinement.frames import (
    DONE,
    HEAD,
    IN_PARTS,
    MESSAGE,
    OUT_OF_MEMORY,
    READY,
)
from vgd_kernel.services.confinement.inside.files import Files
from vgd_kernel.services.confinement.inside.hooks import RefusedError
from vgd_kernel.services.confinement.inside.link import Link, current_job
from vgd_kernel.services.confinement.inside.node import InnerNode
from vgd_kernel.services.confinement.objects import ColumnCodec, InnerCodec
from vgd_kernel.system.signals import INTERRUPT
from vgd_kernel.toolkit.runtime.node_code import mark_node_process
from vgd_kernel.toolkit.security.confinement import SandboxError, Violation, how_to_grant

FORMATTERS = "IPython.core.formatters"
"""The module that would make HTML of what a node displays."""


_replaced: list[ModuleType] = []
"""Modules removed from ``sys.modules``, which the platform's code still uses."""


MAX_CHARACTERS = 10_000

_NATIVE = (
    "The sandbox blocks libraries that open the flow's files in native code. Pass open(PATH, "
    "'rb') instead of the path."
)
_HIDDEN = (errno.EACCES, errno.EPERM, errno.ENOENT, errno.EROFS, errno.EXDEV)
_RULES: dict[Violation, str] = {
    "files": (
        "the sandbox refused this; sandboxed code can use only regular files in its temporary "
        "folder and granted paths, through open(). "
    )
    + how_to_grant("read", "PATH"),
    "output": "the file exceeds the size limit of the scratch folder",
    "processes": "sandboxed code has reached its thread limit",
    "system": "the sandbox does not allow this system call",
}


def texts_of(error: BaseException) -> dict[str, Any]:
    """Return an exception's message, traceback and class, as ``error``, ``stack`` and ``type``."""
    failure = {"error": error_text(error)[:MAX_CHARACTERS], "stack": "", "type": error_type(error)}
    if not isinstance(error, FlowError):
        lines = traceback.format_exception(error, limit=-STACK_FRAMES)
        failure["stack"] = "".join(lines)[-MAX_CHARACTERS:]
    return failure


def describe(error: BaseException, scratch: str, import_refusal: str = "") -> dict[str, Any]:
    """Return ``error`` and ``stack``, and ``kind`` when the sandbox is why it was raised.

    ``import_refusal`` says why the flow's folder is not granted; it is empty when it is.
    """
    failure = texts_of(error)
    causes = tuple(islice(_causes(error), 20))
    for cause in causes:
        if isinstance(cause, (RefusedError, SandboxError)):
            text = failure["error"].replace("RefusedError: [Errno 1] ", "")
            return {**failure, "error": text, "kind": cause.kind}
    for cause in causes:
        if hasattr(cause, "is_granted"):  # the file itself is the problem
            return failure
        if refusal := getattr(cause, "refusal", None):
            is_included = str(refusal) in failure["error"]
            text = (
                str(refusal) if cause is error or is_included else f"{failure['error']}. {refusal}"
            )
            return {**failure, "error": text, "kind": "files"}
        if isinstance(cause, ModuleNotFoundError) and import_refusal:
            text = f"{failure['error']}. It is not installed. If it is next to the flow: "
            return {**failure, "error": text + import_refusal, "kind": "files"}
        if isinstance(cause, OSError) and cause.filename is None and _is_native(cause):
            return {**failure, "error": f"{failure['error']}. {_NATIVE}", "kind": "files"}
    for cause in causes:
        if kind := _violation(cause, scratch):
            return {**failure, "error": f"{failure['error']}: {_RULES[kind]}", "kind": kind}
    return failure


def _stray_refusal(names: list[str]) -> RefusedError:
    return RefusedError(
        f"The sandbox refused to write {', '.join(names):.500}: only Python's open() can write to "
        "the flow's folder, by a relative path or one below node.folder. Let a native library "
        "such as pyarrow write a temporary file, and copy that with shutil.copyfile(). "
        + how_to_grant("write", names[0]),
        "files",
    )


def _is_native(error: OSError) -> bool:
    """Return whether native code failed to open a file; such errors have no filename."""
    return error.errno in (errno.ENOENT, errno.EACCES)


def is_out_of_memory(error: BaseException) -> bool:
    return any(
        isinstance(cause, MemoryError) or getattr(cause, "errno", None) == errno.ENOMEM
        for cause in islice(_causes(error), 20)
    )


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    while error is not None:
        yield error
        error = error.__cause__ or error.__context__


def _violation(error: BaseException, scratch: str) -> Violation | None:
    if isinstance(error, RuntimeError) and "can't start new thread" in str(error):
        return "processes"
    if not isinstance(error, OSError):
        return None
    if error.errno == errno.EFBIG:
        return "output"
    paths = [path for path in (error.filename, error.filename2) if isinstance(path, (str, bytes))]
    if paths and error.errno in _HIDDEN:
        places = (os.path.abspath(os.fsdecode(path)) for path in paths)  # noqa: PTH100 - no links
        is_own = all(place.startswith(f"{scratch}/") for place in places)
        return None if is_own and error.errno == errno.ENOENT else "files"
    return "system" if error.errno == errno.EPERM else None


class Jobs:
    """Serves the code of one node, or the functions of one service."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._lookout = BusyPoller(link.descriptor)
        self._scratch = self._import_refusal = ""
        self._node: InnerNode | None = None
        self._files: Files | None = None
        self._object: Any = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_interrupted = self._is_trusted = False
        self._interrupted_task: asyncio.Task[Any] | None = None

    def serve(self, layers: dict[str, str], scratch: str) -> None:
        """Report the active layers, then run jobs until the platform disconnects."""
        self._scratch = scratch
        mark_node_process()
        signal.signal(INTERRUPT, self._interrupt)
        self._link.send(READY, layers)
        while self._loop is None:
            self._lookout.is_readable()
            self.read()
        self._loop.add_reader(self._link.descriptor, self.read)
        self._loop.run_forever()

    def read(self) -> None:
        """Wait for jobs and run those that arrive."""
        for kind, job, body in self._link.frames():
            current_job.set(job)
            try:
                value = self._link.codec.read(kind, body)
                if kind & ~IN_PARTS == MESSAGE:
                    assert self._node is not None, "the first job loads the code"
                    result = None if self._is_interrupted else self._node.receive(value)
                else:
                    result = getattr(self, f"_on_{value.pop('call')}")(**value)
                if result is not None and inspect.isawaitable(result):
                    self._begin(job, result)
                    continue
            except BaseException as error:  # noqa: BLE001 - the boundary of the code
                self._fail(job, error)
            else:
                self._end(job, result)

    def _begin(self, job: int, work: Awaitable[Any]) -> None:
        async def finish() -> None:
            try:
                result = await work
            except BaseException as error:  # noqa: BLE001 - the boundary of the code
                self._fail(job, error)
            else:
                self._end(job, result)

        self._loop = self._loop or asyncio.new_event_loop()
        task = self._loop.create_task(finish())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _end(self, job: int, result: Any) -> None:
        if self._files is not None and (strays := self._files.remove_strays()):
            self._link.withdraw(job)  # its result would claim that the files were written
            self._fail(job, _stray_refusal(strays))
            return
        try:
            if self._node is not None:
                self._node.settle()
            if result is None:
                self._link.write(HEAD.pack(DONE, job, 0))
            else:
                self._link.send(DONE, {"result": result})
        except (MessageError, MemoryError) as error:
            self._fail(job, error)

    def _fail(self, job: int, error: BaseException) -> None:
        if is_out_of_memory(error) and not self._is_trusted:
            os._exit(OUT_OF_MEMORY)
        if self._files is not None:
            self._files.remove_strays()  # or the next job would fail for them
        try:
            if self._node is not None:
                self._node.settle()
        except MessageError as also:
            self._link.notify("log", text=str(also), level="warn")
        self._link.write(self._link.codec.write(DONE, job, self._describe(error)))

    def _describe(self, error: BaseException) -> dict[str, Any]:
        if self._is_trusted:
            texts = texts_of(error)
            return texts | {"error": texts["error"] + mismatch_advice(error)}
        return describe(error, self._scratch, self._import_refusal)

    def _on_load(
        self,
        *,
        waits: bool,
        folder: str = "",
        import_refusal: str = "",
        environment: dict[str, Any] | None = None,
        trusted: dict[str, Any] | None = None,
        **node: Any,
    ) -> Awaitable[None] | None:
        if trusted:
            self._is_trusted = True
            move_in(**trusted)
        elif folder:  # the zygote's warm-up has none
            self._import_refusal = import_refusal
            self._files = Files(self._link, folder)
            self._files.install()
        if environment:
            activate(**environment)
            self._link.use(InnerCodec if trusted else ColumnCodec)
        if not trusted:
            sys.modules[FORMATTERS] = None  # type: ignore[assignment]  # so that its import fails
        inner = self._node = InnerNode(self._link, self._describe, folder=folder, **node)
        # for `vgd.record_dataset`; the working directory here is a scratch folder
        vars(sys)["vgd_datasets"] = lambda lines: self._link.notify("datasets", lines=lines)
        vars(sys)["vgd_folder"] = folder
        if trusted:  # a forked process ends without running them
            atexit._clear()
            inner.on_close(atexit._run_exitfuncs)

        async def load_on_loop() -> None:
            inner.load()

        if waits:
            return load_on_loop()
        inner.load()
        return None

    def _on_table(self, tables: list[Any], arguments: dict[str, Any]) -> Any:
        assert self._node is not None, "the first job loads the code"
        return self._node.call_with_table(tables, arguments)

    def _on_timer(self, number: int) -> Any:
        assert self._node is not None, "the code has set the timer"
        return self._node.fire(number)

    def _interrupt(self, number: int, frame: FrameType | None) -> None:
        """Take no more messages, and raise in the node's code if that is what is running."""
        self._is_interrupted = True
        stack = traceback.walk_stack(frame)
        if any(each.f_code.co_filename.startswith("<node") for each, _ in stack):
            self._interrupted_task = asyncio.current_task(self._loop) if self._loop else None
            raise KeyboardInterrupt

    def _on_interrupted(self) -> Awaitable[Any] | None:
        """Cancel the code that awaits, and answer when all of it has cleaned up."""
        tasks = asyncio.all_tasks(self._loop) if self._loop else set()
        for task in tasks - {self._interrupted_task}:
            task.cancel()

        async def cleaned_up() -> None:
            await asyncio.wait(tasks)

        return cleaned_up() if tasks else None

    def _on_stop(self) -> Awaitable[None] | None:
        return None if self._node is None else self._node.stop()

    def _on_make(self, function: str, arguments: list[Any]) -> None:
        self._object = _named(function)(*arguments)

    def _on_call(self, function: str, arguments: list[Any]) -> Any:
        return _named(function)(self._object, *arguments)


def _named(name: str) -> Callable[..., Any]:
    module, _, path = name.partition(":")
    function: Any = reduce(getattr, path.split("."), importlib.import_module(module))
    return function  # type: ignore[no-any-return]  # the platform named a function


class _RevisionFinder:
    """Loads a revision's modules as if they were in the flow's folder.

    Code finds its data through ``__file__``, and what it wrote into the cache would be lost.
    """

    def __init__(self, modules: Path, folder: Path) -> None:
        self._modules, self._folder = modules, folder

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        entries = []
        for entry in sys.path if path is None else path:
            if (place := Path(entry).resolve()).is_relative_to(self._folder):
                entries.append(str(self._modules / place.relative_to(self._folder)))
            entries.append(entry)
        spec = PathFinder.find_spec(name, entries, target)
        file = Path(spec.origin or "") if spec else Path()
        if spec and file.suffix == ".py" and file.is_relative_to(self._modules):
            original = self._folder / file.relative_to(self._modules)
            # A package that is only in the cache has its data there
            if original.parent == self._folder or original.is_file():
                spec.origin = str(original)
        return spec


def activate(packages: str, modules: str, names: list[str], folder: str = "") -> None:
    """Put packages and modules after the standard library, and before what is installed here.

    This activates a flow's Python environment, after any lockdown is applied.
    """
    installed = (index for index, entry in enumerate(sys.path) if entry.endswith("-packages"))
    first = next(installed, len(sys.path))
    sys.path[first:first] = filter(None, (packages, modules))
    sys.dont_write_bytecode = True  # it would miss an edit within the same second
    own = {*names, *(module.name for module in pkgutil.iter_modules([modules] if modules else []))}
    own -= {*sys.stdlib_module_names, "vgd_kernel", "__main__"}
    _replaced.extend(sys.modules.pop(n) for n in tuple(sys.modules) if n.partition(".")[0] in own)
    if folder and modules != folder:
        finder = _RevisionFinder(Path(modules), Path(folder).resolve())
        sys.meta_path.insert(sys.meta_path.index(PathFinder), finder)
    importlib.invalidate_caches()
    if packages:
        site.addsitedir(packages)


def mismatch_advice(error: BaseException) -> str:
    """Return what to append to an error that arose in the import of an undeclared package."""
    for frame, _ in traceback.walk_tb(error.__traceback__):
        code = frame.f_code
        is_installed = any(part.endswith("-packages") for part in Path(code.co_filename).parts)
        if code.co_name == "<module>" and is_installed:
            name = frame.f_globals["__name__"].partition(".")[0]
            return (
                f" ({name} comes from the machine, and may not work with the declared versions. "
                "Add its package to the python environment node.)"
            )
    return ""


def move_in(path: str, directory: str, variables: dict[str, str]) -> None:
    """Set the working directory, import path and variables of an unsandboxed worker."""
    os.environ.update(variables)
    os.chdir(directory)
    sys.path.append(path)
