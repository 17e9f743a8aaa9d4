"""Runs a script or a notebook in this process, and records it.

An exception of the code, including `SystemExit`, is neither raised nor printed. It is the
recording's ``error``. ``prepare`` is called with the recording before the code runs.
"""

import ast
import builtins
import io
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import chdir, contextmanager, suppress
from importlib.machinery import SourceFileLoader
from importlib.util import decode_source
from pathlib import Path
from types import ModuleType
from typing import Any

from vgd_kernel.features.tables.watching.recording.kernel import watch_kernel
from vgd_kernel.features.tables.watching.recording.recorder import Recorder
from vgd_kernel.features.tables.watching.recording.sources import Source
from vgd_kernel.features.tables.watching.recording.values import is_a
from vgd_kernel.features.tables.watching.steps import Recording

Prepare = Callable[[Recording], None]


def run_script(
    path: str | os.PathLike[str], argv: Sequence[str] = (), *, prepare: Prepare | None = None
) -> Recording:
    """Run a script as ``python path *argv`` would.

    Raises:
        OSError: The script cannot be read.
    """
    name, file = os.fspath(path), Path(path).absolute()
    content = file.read_bytes()
    recorder = Recorder()
    if prepare is not None:
        prepare(recorder.recording)
    module = ModuleType("__main__")
    vars(module).update(
        __file__=str(file),
        __cached__=None,
        __builtins__=builtins,
        __loader__=SourceFileLoader("__main__", str(file)),
    )
    try:
        with _as_main(module, [name, *argv], file.resolve().parent):
            code = _compile(recorder, name, content, str(file))
            exec(code, vars(module))  # noqa: S102 - running the script is the purpose
    except BaseException as error:  # noqa: BLE001 - the caller reports it
        recorder.recording.error = _from_file(error, str(file))
    recorder.stop()
    _flush_files(vars(module))
    return recorder.recording


def _compile(recorder: Recorder, name: str, content: bytes, filename: str) -> Any:
    tree = ast.parse(content, filename)
    with recorder.guard():
        text = decode_source(content)
        recorder.begin_cell(name, text)
        recorder.rewrite(tree, Source(name, text, file=name))
    runnable = tree if recorder.recording.is_active else content
    return compile(runnable, filename, "exec", dont_inherit=True)


def run_notebook(
    path: str | os.PathLike[str], argv: Sequence[str] = (), *, prepare: Prepare | None = None
) -> Recording:
    """Run a notebook's cells in its folder until one fails. Its file is not changed.

    Raises:
        OSError: The notebook cannot be read.
    """
    import nbformat

    file = Path(path).absolute()
    notebook = nbformat.read(file, as_version=4)
    module = ModuleType("__main__")
    with (
        chdir(file.parent),
        _as_main(module, [str(file), *argv], file.parent),
        _shell(module) as shell,
    ):
        recording = watch_kernel(shell)
        if prepare is not None:
            prepare(recording)
        for number, cell in enumerate(notebook.cells, 1):
            if cell.cell_type != "code":
                continue
            id = cell_id(cell, number)
            result = shell.run_cell(cell.source, store_history=True, cell_id=id)
            recording.cell_names[id] = f"cell {number}"  # the file has other execution counts
            if not result.success:
                error = result.error_before_exec or result.error_in_exec
                recording.error = _from_file(error, "<ipython-input-")
                break
        recording.stop()
    _flush_files(vars(module))
    return recording


def cell_id(cell: Any, number: int) -> str:
    """Return the ID under which a notebook's cell is recorded; old notebooks have none."""
    return str(cell.get("id") or f"cell-{number}")


@contextmanager
def _shell(module: ModuleType) -> Iterator[Any]:
    """Start an IPython shell that has no history file, no prompts and no windows."""
    from IPython.core.displayhook import DisplayHook
    from IPython.core.interactiveshell import InteractiveShell
    from traitlets.config import Config

    def ignore(*args: Any, **kwargs: Any) -> None:
        pass

    hook = type("Hook", (DisplayHook,), {"write_output_prompt": ignore})
    silenced = ("enable_gui", "showtraceback", "showsyntaxerror", "showindentationerror")
    shell_type: Any = type("Shell", (InteractiveShell,), dict.fromkeys(silenced, ignore))
    config = Config(HistoryManager={"enabled": False})
    # Libraries find the shell as the singleton, which may already be that of a kernel.
    outer, InteractiveShell._instance = InteractiveShell._instance, None
    builtin_names = dict(vars(builtins))
    try:
        yield shell_type.instance(config=config, user_module=module, displayhook_class=hook)
    finally:
        InteractiveShell._instance = outer
        for name in vars(builtins).keys() - builtin_names.keys():
            delattr(builtins, name)


@contextmanager
def _as_main(module: ModuleType, argv: list[str], folder: Path) -> Iterator[None]:
    outer = sys.modules["__main__"], sys.argv, sys.path[:]
    sys.modules["__main__"], sys.argv = module, argv
    sys.path.insert(0, str(folder))
    try:
        yield
    finally:
        sys.modules["__main__"], sys.argv, sys.path[:] = outer


def _from_file(error: BaseException, filename: str) -> BaseException:
    """Remove the frames before the user's code from a traceback."""
    traceback = error.__traceback__
    while traceback and not traceback.tb_frame.f_code.co_filename.startswith(filename):
        traceback = traceback.tb_next
    return error.with_traceback(traceback)


def _flush_files(names: dict[str, Any]) -> None:
    """Write what the code has left in open files, as Python does when it exits."""
    for value in list(names.values()):
        if is_a(value, io.IOBase):
            with suppress(OSError, ValueError):  # it is closed
                value.flush()
