"""Reimports the edited modules of a flow's folder that is on `sys.path`, as in a notebook.

Runs in such a folder share its modules with the user's code. Other runs have `folder_modules`.
"""

import ast
import importlib
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property, lru_cache
from importlib.util import cache_from_source
from pathlib import Path
from types import FunctionType, ModuleType

from vgd_kernel.system import patches
from vgd_kernel.system.host import started_at_s


def stamp_of(file: Path) -> tuple[int, int] | None:
    try:
        status = file.stat()
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size


class LoadedModules:
    """The modules that `sys.modules` has now, by their top-level packages.

    Each start of a run asks for those of every folder on `sys.path`, and libraries bring thousands
    of modules. So a package that is entirely elsewhere is skipped as a whole.
    """

    def __init__(self) -> None:
        self._names = _by_top_level(tuple(sys.modules))

    @cached_property
    def _locations(self) -> dict[str, str | None]:
        return {top: _only_location(top) for top in self._names}

    def imported_from(self, folder: Path) -> dict[str, Path]:
        """Return the files of the modules that were found in a folder."""
        prefix = f"{folder}{os.sep}"
        files = {}
        for top, location in self._locations.items():
            if top in ("vgd_kernel", "__main__") or (location and not location.startswith(prefix)):
                continue
            own = (f"{prefix}{top}.py", f"{prefix}{top}{os.sep}")
            if location and not location.startswith(own):  # such as in the folder's .venv
                continue
            for name in self._names[top]:
                file = _variables_of(name).get("__file__")
                if isinstance(file, str) and file.startswith(own):
                    files[name] = Path(file)
        return files


@lru_cache(maxsize=1)
def _by_top_level(names: tuple[str, ...]) -> dict[str, list[str]]:
    groups: dict[str, list[str]] = {}
    for name in names:
        groups.setdefault(name.partition(".")[0], []).append(name)
    return groups


def _only_location(top: str) -> str | None:
    """Return a top-level module's file, or None if its submodules may be somewhere else."""
    variables = _variables_of(top)
    file, folders = variables.get("__file__"), variables.get("__path__", [])
    is_in_one_place = type(folders) is list and len(folders) <= 1  # unlike a namespace package
    return file if is_in_one_place and isinstance(file, str) else None


def _variables_of(name: str) -> Mapping[str, object]:
    """Return a module's variables; a lazy module has none, since a look would load it."""
    module = sys.modules.get(name)
    return vars(module) if type(module) is ModuleType else {}


class SharedModules:
    """Keeps the modules of a folder on `sys.path` current; runs share them with the process."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._seen: dict[str, tuple[object, float]] = {}  # the spec, and when it was current
        self._count = 0
        self._newest_s = 0.0

    def note_imports(self) -> None:
        """Remember the modules that a node has just imported."""
        if len(sys.modules) != self._count:
            self._count = len(sys.modules)
            self._remember(LoadedModules().imported_from(self._folder))

    def _remember(self, files: Mapping[str, Path]) -> None:
        for name, file in files.items():
            if name not in self._seen and not _is_newer_than_bytecode(file):
                self._seen[name] = _spec_of(name), time.time()

    def refresh(self, warn: Callable[[str], None]) -> None:
        """Have the modules that changed since their import, and their importers, loaded again."""
        count, files = len(sys.modules), LoadedModules().imported_from(self._folder)
        edited = [file for name, file in files.items() if self._is_edited(name, file, warn)]
        # bytecode misses an edit within the same second, also in a node's process
        for file in {*edited, *filter(_is_newer_than_bytecode, self._folder.glob("*.py"))}:
            for cached in file.parent.glob(f"__pycache__/{file.stem}.*.pyc"):
                cached.unlink(missing_ok=True)
        importlib.invalidate_caches()
        is_current = not edited or _autoreload([name for name in files if files[name] in edited])
        stale = [] if is_current else _with_importers(files, edited)
        self._warn_of_importers({n: f for n, f in files.items() if n not in stale}, warn)
        if "joblib" in sys.modules:
            self._refresh_workers(files.values())
        replaced_modules.update(stale)
        for name in stale:
            sys.modules.pop(name, None)
        if stale:
            for name in sorted(_held_by_user().intersection(stale)):
                warn(
                    f"After the edit of {edited[0].name}, the flow imports the module {name} "
                    f"again, but your own code still has the old one. Rerun your imports of {name}."
                )
        self._seen, self._count = {}, 0
        if not edited:  # the search still holds
            self._count = count
            self._remember(files)
        self.note_imports()

    def warn_of_edits(self, loaded: LoadedModules, warn: Callable[[str], None]) -> None:
        """Name the edited modules of a folder that is not the flow's; they stay as they are."""
        files = loaded.imported_from(self._folder)
        for name, file in files.items():
            if self._is_edited(name, file, warn):
                warn(
                    f"{file} has changed since it was imported, so the flow gets the old code. "
                    f"Run: import importlib, {name}; importlib.reload({name})"
                )
        self._remember(files)

    def _warn_of_importers(self, files: Mapping[str, Path], warn: Callable[[str], None]) -> None:
        """Name the importers of modules that the user or ``%autoreload`` has reloaded."""
        seen = {name: self._seen[name] for name in files if name in self._seen}
        reloaded = [files[n] for n, (_, at_s) in seen.items() if _modified_s(files[n]) > at_s]
        importers = [
            name
            for name in _with_importers(files, reloaded)
            if files[name] not in reloaded and name in seen and seen[name][0] is _spec_of(name)
        ]
        if importers:
            warn(
                f"{reloaded[0].name} was reloaded, but not {', '.join(importers)}. Values that "
                f"they copied from it are old; if needed, call importlib.reload({importers[0]})."
            )

    def _refresh_workers(self, imported: Iterable[Path]) -> None:
        """Replace joblib's workers after an edit, also of a module that only they import."""
        files = (*imported, *self._folder.glob("*.py"), *self._folder.glob("*/__init__.py"))
        newest_s = max(map(_modified_s, files), default=0.0)
        if newest_s > (self._newest_s or started_at_s()):
            self._newest_s = newest_s
            patches.retire_joblib_workers()

    def _is_edited(self, name: str, file: Path, warn: Callable[[str], None]) -> bool:
        spec, current_s = self._seen.get(name, (None, 0.0))
        modified_s = _modified_s(file)
        if current_s and (spec is _spec_of(name) or modified_s <= current_s):
            return modified_s > current_s
        if file.suffix != ".py":
            return False
        # The user has imported it at an unknown time, but an import updates the bytecode.
        if modified_s <= max(_compiled_s(file), started_at_s()):
            return False
        if _is_newer_than_bytecode(file):
            return True
        warn(
            f"{file} was saved after Python started. If you had imported it before that, the flow "
            f"uses the old code; call importlib.reload({name})."
        )
        return False


shared_modules = cache(SharedModules)

replaced_modules: set[str] = set()
"""The shared modules that were loaded again; a notebook may still have their old functions."""


def _held_by_user() -> set[str]:
    """Return the modules that the main thread's variables hold, or hold functions or classes of."""
    frame = sys._current_frames().get(threading.main_thread().ident or 0)
    frames = (each for each, _ in traceback.walk_stack(frame)) if frame else ()
    scopes = [each.f_locals for each in frames if each.f_globals.get("__name__") == "__main__"]
    values = [x for scope in (vars(sys.modules["__main__"]), *scopes) for x in (*scope.values(),)]
    return _modules_of(values)


def _modules_of(values: Sequence[object]) -> set[str]:
    """Return the names of the modules among some values, and those of functions and classes."""
    modules = {value.__name__ for value in values if type(value) is ModuleType}
    return modules | {str(x.__module__) for x in values if type(x) in (FunctionType, type)}


def _compiled_s(file: Path) -> float:
    return _modified_s(Path(cache_from_source(str(file))))


def _is_newer_than_bytecode(file: Path) -> bool:
    return not sys.dont_write_bytecode and 0 < _compiled_s(file) < _modified_s(file)


def _autoreload(names: Sequence[str]) -> bool:
    """Let ``%autoreload`` update modules if it tracks them; it loses those that are replaced."""
    try:
        magics = sys.modules["IPython"].get_ipython().magics_manager.registry["AutoreloadMagics"]
        is_tracked = all(name in magics._reloader.modules_mtimes for name in names)
    except KeyError, AttributeError:
        return False
    if is_tracked:
        magics.autoreload("")
    return is_tracked


def _spec_of(name: str) -> object:
    """Return a module's spec, which a reload replaces."""
    return getattr(sys.modules.get(name), "__spec__", None)


def _modified_s(file: Path) -> float:
    return (stamp_of(file) or (0,))[0] / 1e9


def _with_importers(files: Mapping[str, Path], edited: Sequence[Path]) -> list[str]:
    """Return the edited modules, the rest of their packages, and all that import those."""
    if not edited:
        return []
    imports: dict[str, set[str]] = {}
    for name, file in files.items():
        values = tuple(getattr(sys.modules.get(name), "__dict__", {}).values())
        held = (each.partition(".")[0] for each in _modules_of(values))  # also by a computed name
        imports.setdefault(name.partition(".")[0], set()).update(_imports_of(file), held)
    stale = {name.partition(".")[0] for name, file in files.items() if file in edited}
    while importers := {top for top in imports.keys() - stale if imports[top] & stale}:
        stale |= importers
    return [name for name in files if name.partition(".")[0] in stale]


def _imports_of(file: Path) -> Iterator[str]:
    """Yield the top-level modules that a file imports by a fixed name."""
    try:
        tree = ast.parse(file.read_bytes())
    except OSError, SyntaxError, ValueError:  # not source, or edited and so stale anyway
        return
    for node in ast.walk(tree):
        match node:
            case ast.Import(names):
                yield from (alias.name.partition(".")[0] for alias in names)
            case ast.ImportFrom(str(module), _, 0):
                yield module.partition(".")[0]
            case ast.Call(
                ast.Name("import_module" | "__import__") | ast.Attribute(_, "import_module"),
                [ast.Constant(str(module)), *_],
            ):
                yield module.partition(".")[0]
