"""Identifies the notebook and the cell that this kernel is executing.

Jupyter's protocol does not say. JupyterLab's extension and `vgd_kernel.papermill_engine` therefore
add an *origin* to the metadata of each execute request, under ``vgd``:

- ``notebook``: an excerpt of the notebook as the front end has it, saved or not.
- ``path``: its current path; from a page, relative to ``root``.
- ``keepsDirectory``: true if the user chose the kernel's working directory (``papermill --cwd``).
- ``session``, ``page``, ``received``: only from a page; see `store`.
- ``writesCells``: only from a page that can edit the cells: its ``page`` ID, their ``sources`` and
  the notebook's ``layouts``; see `vgd_kernel.notebook.cells.session`.

With other front ends, the kernel finds the file through its environment or its parent process.
"""

import ast
import os
import re
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import field
from functools import cache
from itertools import islice, pairwise
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.notebook.front_ends import voila_notebook_name
from vgd_kernel.notebook.server_execution import is_interactive
from vgd_kernel.settings import whole_environment

_NAMES = ("PAPERMILL_INPUT_PATH", "__vsc_ipynb_file__")
"""Variables by which papermill (``--inject-input-path``) and VS Code name the notebook."""

_EXECUTORS = r"^(jupyter-)?(nbconvert|papermill|execute|voila)\b"
"""Commands that execute a notebook that they are given."""

_MAX_FOLDERS = 200
"""The most folders that are searched for a notebook whose path is unknown."""

_running: dict[str, Cell] = {}
"""The latest cell, by the id of its execution."""

_inodes: dict[Path, int] = {}
"""The inode of each known notebook path, for finding the file after a rename."""


@dataclass(frozen=True, slots=True)
class Cell:
    """One execution of a cell.

    Attributes:
        id: The cell ID. Empty under nbconvert and papermill, which do not send it.
        execution: The ID of this execution, which changes when the cell runs again.
        repetition: How often this kernel has run the same source before. Counted only without an
            ID.
        origin: The notebook information that the front end sent, if any.
        is_unattended: Whether a tool such as papermill or nbconvert runs the cell.
    """

    id: str
    source: str
    execution: str
    repetition: int = 0
    origin: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    is_unattended: bool = False

    @property
    def has_stable_id(self) -> bool:
        """Whether the id identifies the cell; nbstripout replaces ids with positions."""
        return bool(self.id) and not self.id.isdigit()

    @property
    def can_be_written(self) -> bool:
        """Whether the front end writes canvas edits into the cells."""
        return bool(self.id and self.origin.get("writesCells"))

    @property
    def notebook_sources(self) -> dict[str, str]:
        """The text of all code cells by ID, in order. Empty unless the cell `can_be_written`."""
        return dict(self.origin["writesCells"]["sources"]) if self.can_be_written else {}

    def is_same(self, other: Cell) -> bool:
        """Return whether two executions are of one cell."""
        if self.id and other.id:
            return self.id == other.id
        return self.source == other.source and not self.is_unattended


@dataclass(frozen=True, slots=True)
class Notebook:
    """The location of a notebook.

    Attributes:
        file: Its file; None where the kernel cannot know it.
    """

    folder: Path
    file: Path | None = None

    @property
    def name(self) -> str:
        """The name of its file, empty when it is not known."""
        return self.file.name if self.file else ""

    def current(self) -> Notebook:
        """Return where the notebook is now, if it was renamed in its folder since the last call."""
        if self.file is None:
            return self
        inode = _inodes.get(self.file)
        if inode is not None and _inode(self.file) != inode:
            for file in self.folder.glob("*.ipynb"):
                if _inode(file) == inode:
                    return Notebook(self.folder, file)
        if (inode := _inode(self.file)) is not None:
            _inodes[self.file] = inode
        return self


def _inode(file: Path) -> int | None:
    with suppress(OSError):
        return file.stat().st_ino
    return None


def notebook_shell() -> Any:
    """Return IPython's shell when this process is the kernel of a notebook, else None."""
    if "IPython" not in sys.modules:
        return None
    from IPython import get_ipython

    shell = get_ipython()
    return shell if getattr(shell, "kernel", None) is not None else None


def kernel_id() -> str:
    """Return an ID for this kernel that survives restarts: its connection file."""
    application = getattr(getattr(notebook_shell(), "kernel", None), "parent", None)
    return str(getattr(application, "connection_file", "") or os.getpid())


def running_cell() -> Cell | None:
    """Return the cell that is executed now, None outside of cells."""
    parent = getattr(notebook_shell(), "parent_header", None)
    if not isinstance(parent, Mapping):
        return None
    header, content = parent.get("header") or {}, parent.get("content") or {}
    if header.get("msg_type") != "execute_request":
        return None
    execution = str(header.get("msg_id", ""))
    if cell := _running.get(execution):  # every change of a flow asks
        return cell
    metadata, source = parent.get("metadata") or {}, str(content.get("code", ""))
    id, origin = str(metadata.get("cellId") or ""), metadata.get("vgd")
    cell = Cell(
        id,
        source,
        execution,
        repetition=0 if id else max(0, _history().count(source.rstrip("\n")) - 1),
        origin=origin if isinstance(origin, Mapping) else {},
        is_unattended=not is_interactive(parent),
    )
    _running.clear()
    _running[execution] = cell
    return cell


def _history() -> list[str]:
    history = getattr(notebook_shell(), "history_manager", None)
    return list(getattr(history, "input_hist_raw", ()))


def injected_values() -> list[str]:
    """Return the values of the parameters that papermill injected, as text."""
    values = []
    for source in _history():
        if source.startswith("# Parameters\n"):
            with suppress(SyntaxError):
                nodes = ast.walk(ast.parse(source))
                values += [str(node.value) for node in nodes if isinstance(node, ast.Constant)]
    return [value for value in values if value]


def this_notebook() -> Notebook | None:
    """Return the notebook that this kernel executes, or None outside a kernel.

    If the notebook has been renamed, its old path still identifies the folder.
    """
    shell = notebook_shell()
    if shell is None:
        return None
    cell = running_cell()
    if cell is not None and (file := _sent_path(cell.origin)):
        _inodes.pop(file, None)  # the front end knows best
        return Notebook(file.parent, file).current()
    latest = next(iter(_running.values()), None)  # for a button of the canvas, between cells
    if cell is None and latest is not None and (file := _path_now(latest.origin)):
        return Notebook(file.parent, file).current()
    for file in _named(shell.user_ns, is_unattended=cell is not None and cell.is_unattended):
        if file.suffix == ".ipynb" and file.parent.is_dir():
            return Notebook(file.parent, file).current()
    return Notebook(Path.cwd())  # where notebook servers, VS Code and nbconvert start a kernel


def notebook_elsewhere() -> Path | None:
    """Return the notebook's file if its folder replaces the working directory for flows.

    It does when the front end named a notebook in another folder, as after a move or under
    ``papermill sub/a.ipynb``, and the user has not chosen a working directory.
    """
    shell = notebook_shell()
    cell = running_cell() or next(iter(_running.values()), None)
    if shell is None or cell is None or cell.origin.get("keepsDirectory"):
        return None
    here, file = Path.cwd(), _path_now(cell.origin)
    if not cell.origin and len(launched := launched_notebooks()) == 1:  # papermill's own engine
        has_cwd = any(word.startswith("--cwd") for word in _parent_command()[0])
        file = None if has_cwd else launched[0]
    if file is None or here != Path(shell.starting_dir) or file.parent.resolve() == here:
        return None
    return file.parent.resolve() / file.name


def _path_now(origin: Mapping[str, Any]) -> Path | None:
    """Return the notebook of an earlier request; it may have moved to another folder since."""
    if file := _sent_path(origin):
        return file
    inodes = {_inodes[file] for file in _sent_paths(origin) if file in _inodes}
    if not (inodes and origin.get("root")):
        return None
    files = _notebooks_below(Path(str(origin["root"])).expanduser())
    return next((file for file in files if _inode(file) in inodes), None)


def _sent_path(origin: Mapping[str, Any]) -> Path | None:
    return next((file for file in _sent_paths(origin) if file.is_file()), None)


def _sent_paths(origin: Mapping[str, Any]) -> list[Path]:
    path = str(origin.get("path") or "")
    session = Path(whole_environment().get("JPY_SESSION_NAME", ""))
    roots = [Path(str(origin["root"])).expanduser()] if origin.get("root") else session.parents
    files = [Path(path)] if Path(path).is_absolute() else [root / path for root in roots]
    return files if path else []


def _named(names: Mapping[str, Any], *, is_unattended: bool) -> Iterator[Path]:
    environment = whole_environment()
    if len(launched := launched_notebooks()) == 1:
        yield launched[0]
    if name := voila_notebook_name():
        yield Path(notebook_shell().starting_dir, name)
    if job := environment.get("VGD_NOTEBOOK"):
        yield Path(job).absolute()
    for name in _NAMES:
        yield Path(str(names.get(name) or "")).absolute()
    if not is_unattended:  # otherwise it is inherited from a notebook that executes this one
        session = Path(environment.get("JPY_SESSION_NAME", ""))
        drive, _, name = session.name.rpartition(":")  # "RTC:a.ipynb" of jupyter-collaboration
        yield session.with_name(name) if drive and not session.exists() else session


def possible_notebooks(folder: Path) -> list[Path]:
    """Return the notebooks that a kernel in this folder may execute, when nothing names one."""
    if launched := launched_notebooks():
        here = [file for file in launched if file.parent.resolve() == folder.resolve()]
        return here or list(launched)
    return _notebooks_below(folder)


def _notebooks_below(folder: Path) -> list[Path]:
    files = []
    for parent, folders, names in islice(os.walk(folder), _MAX_FOLDERS):
        folders[:] = sorted(name for name in folders if name[0] != "." and name != "node_modules")
        files += [Path(parent, name) for name in sorted(names) if name.endswith(".ipynb")]
    return files


@cache
def launched_notebooks() -> tuple[Path, ...]:
    """Return the notebooks on the command line of a parent nbconvert, papermill or Voila."""
    words, folder = _parent_command()
    if not any(re.search(_EXECUTORS, Path(word).name) for word in words[:3]):
        return ()  # `jupyter lab a.ipynb` starts the kernels of all notebooks
    if "--stdin" in words:
        return ()
    inputs = [word for before, word in pairwise(words) if before != "--output"]
    files = [folder / word for word in inputs if word.endswith(".ipynb")]
    files = [file for file in files if file.is_file()]
    is_papermill = any("papermill" in Path(word).name for word in words[:3])
    return tuple(files[:1] if is_papermill else files)  # papermill writes the second one


def _parent_command() -> tuple[list[str], Path]:
    """Return the command line and the working directory of the parent process."""
    import psutil  # type: ignore[import-untyped]  # it has no types

    with suppress(psutil.Error, OSError):  # a sandbox does not allow listing the processes
        if parent := psutil.Process().parent():
            return parent.cmdline(), Path(parent.cwd())
    return [], Path()
