"""Imports of the Python modules beside a flow, separately for each run.

Two deployments in one process may each have a ``helpers.py``, and a new revision needs the changed
file, so these modules cannot be in `sys.modules`. A run keeps its own, and its code gets an
``__import__`` that knows them. For `pickle`, `dataclasses` and `importlib.import_module`, which
look modules up by name, `sys.modules` holds an alias that forwards to the current run's module.
It is there only while the run's code executes, and imports return the module behind it.

Installed packages take precedence, as they do over a worker's working directory. The run's code
also has its own `sys.path`, so that the project folders which it adds are private too.
"""

import builtins
import importlib
import os
import pkgutil
import sys
import threading
import traceback
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import lru_cache
from importlib import machinery
from importlib.util import module_from_spec, resolve_name
from pathlib import Path
from types import ModuleType
from typing import Any

from vgd_kernel.engine.shared_modules import LoadedModules, stamp_of
from vgd_kernel.system import patches, thread_directory
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, current

_LOADERS = (
    (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
    (machinery.SourceFileLoader, machinery.SOURCE_SUFFIXES),
)

_aliases_lock = threading.RLock()
_alias_users: dict[str, set[Aliases]] = {}
_process_modules: dict[str, ModuleType] = {}
"""The process's own modules whose place in `sys.modules` an alias has taken."""


class Aliases:
    """Puts aliases for a run's modules into `sys.modules` while any thread is inside."""

    def __init__(self) -> None:
        self.modules: FolderModules | None = None
        self._names: set[str] = set()
        self._depth = 0

    def prepare(self) -> None:
        """Apply the patch that keeps imports from returning the aliases."""
        if self._names:
            patches.runs.apply(patches.import_statement, _import_statement)

    def publish(self, name: str) -> None:
        patches.runs.apply(patches.import_statement, _import_statement)
        with _aliases_lock:
            self._names.add(name)
            if self._depth:
                self._insert(name)

    def _insert(self, name: str) -> None:
        _alias_users.setdefault(name, set()).add(self)
        if type(module := sys.modules.get(name)) is not _Alias:
            if module is not None:
                _process_modules[name] = module
            sys.modules[name] = _Alias(name)

    def _remove(self, name: str) -> None:
        _alias_users[name].discard(self)
        if not _alias_users[name]:
            del _alias_users[name]
            own = _process_modules.pop(name, None)
            if type(sys.modules.get(name)) is not _Alias:  # other code has imported it anew
                return
            if own is None:
                del sys.modules[name]
            else:
                sys.modules[name] = own

    def __enter__(self) -> None:
        with _aliases_lock:
            self._depth += 1
            if self._depth == 1:
                for name in self._names:
                    self._insert(name)

    def __exit__(self, *_: object) -> None:
        with _aliases_lock:
            self._depth -= 1
            if not self._depth:
                for name in self._names:
                    self._remove(name)


class _RunSys(ModuleType):
    """The `sys` of a run's code: the real module, except for its ``path``."""

    path: list[str]

    def __getattr__(self, name: str) -> Any:
        return getattr(sys, name)

    def __setattr__(self, name: str, value: Any) -> None:
        vars(self if name == "path" else sys)[name] = value

    def __dir__(self) -> list[str]:
        return dir(sys)

    def __reduce__(self) -> tuple[Any, ...]:
        return importlib.import_module, ("sys",)


class SearchPath:
    """The `sys.path` of a run's code.

    Attributes:
        first: The project folders that the code has put before the process's entries.
        last: Its other project folders.
        folder: The flow's folder.
        home: The process's own working directory.
    """

    def __init__(self, folder: Path, home: Path) -> None:
        self.folder, self.home = folder, home
        self.first: list[Path] = []
        self.last: list[Path] = []
        self._initial = self.of_process()
        self._seen = self._initial.copy()
        self.sys = _RunSys("sys")
        self.sys.path = self._initial.copy()

    def of_process(self) -> list[str]:
        """Return the real `sys.path`, whose relative entries do not start at the flow's folder."""
        return [entry and str(self.home / entry) for entry in map(str, sys.path)]

    def update(self) -> bool:
        """Take over what the code has changed; return whether there was anything."""
        if self.sys.path == self._seen:
            return False
        self._seen = list(self.sys.path)
        first: list[Path] = []
        last: list[Path] = []
        is_first = True
        rest = [entry for entry in self._initial if entry in self._seen]
        for entry in map(str, self._seen):
            if rest and entry == rest[0]:
                is_first = False
                del rest[0]
            elif self.is_in_project(path := Path(os.path.normpath(self.folder / entry))):
                (first if is_first else last).append(path)
            elif str(path) not in sys.path:
                sys.path.insert(0 if is_first else len(sys.path), str(path))
        self.first, self.last = first, last
        return True

    def is_in_project(self, path: Path) -> bool:
        """Return whether a folder has the user's own code; packages load once for each process."""
        if _is_pythons(str(path), sys.prefix, sys.base_prefix):
            return False
        roots = (self.folder.parent, self.home)
        is_near = path in self.folder.parents or any(map(path.is_relative_to, roots))
        return is_near and not path.is_file() and not is_installation(str(path))

    def for_child(self) -> list[str]:
        """Return the `sys.path` with which another process finds the run's modules."""
        installed = list(filter(is_installation, sys.path))
        own = (self.folder, *self.last)
        return list(dict.fromkeys(map(str, (*self.first, *installed, *own, *self.of_process()))))


def anchor_relative_entries(home: Path) -> None:
    """Resolve the relative entries of `sys.path` from a folder, unless Python has already done so.

    The whole process keeps the first result, which must not depend on a flow's folder.
    """
    finders: dict[str, Any] = sys.path_importer_cache
    for entry in map(str, sys.path):
        if entry and entry not in finders and not Path(entry).is_absolute():
            finders[entry] = pkgutil.get_importer(str(home / entry))


def is_installation(entry: str) -> bool:
    """Return whether an entry of `sys.path` is Python's library, or has installed packages."""
    return _is_pythons(entry, sys.prefix, sys.base_prefix) or any(Path(entry).glob("*.dist-info"))


@lru_cache(256)  # every run asks for each entry
def _is_pythons(entry: str, *prefixes: str) -> bool:
    return any(Path(entry).is_relative_to(Path(prefix, "lib")) for prefix in prefixes)


class FolderModules:
    """The modules that one run has imported from its folder."""

    def __init__(
        self,
        folder: Path,
        home: Path,
        aliases: Aliases,
        warn: Callable[[str], None],
        on_import: Callable[[Path, float], object],
    ) -> None:
        """Create an empty set of modules.

        Args:
            home: The process's own working directory.
            on_import: Gets each source file that is imported, and its modification time.
        """
        self._on_import = on_import
        self._folder, self.aliases = folder, aliases
        aliases.modules = self
        self.search_path = SearchPath(folder, home)
        self._warn = warn
        self._lock = threading.RLock()
        self._homes: dict[str, Path | None] = {}
        self._modules: dict[str, ModuleType] = {}
        self._loading: set[str] = set()
        self._stamps: dict[Path, tuple[int, int] | None] = {}
        self.builtins = {**vars(builtins), "__import__": self._import}
        on_path = filter(self.search_path.is_in_project, map(Path, self.search_path.of_process()))
        loaded = LoadedModules()
        for other in ({home} - {folder}).union(on_path):  # the user may have imported a namesake
            for name in loaded.imported_from(other):
                if any(stamp_of(folder / (name.partition(".")[0] + s)) for s in ("", ".py")):
                    aliases.publish(name)

    def loaded(self) -> list[str]:
        return sorted(self._modules)

    def get(self, name: str) -> ModuleType | None:
        return self._modules.get(name)

    def is_in(self, directory: str) -> bool:
        return directory == str(self._folder)

    def refresh(self) -> None:
        """Follow changes of the run's `sys.path`."""
        if self.search_path.update():
            self._homes = {
                top: at for top, at in self._homes.copy().items() if top in self._modules
            }

    def has(self, name: str) -> bool:
        """Return whether a module, or its top-level package, comes from the flow's folder."""
        self.refresh()
        top = name.partition(".")[0]
        if top not in (homes := self._homes):
            homes[top] = self._homes[top] = self._home_of(top)
        return homes[top] is not None

    def _home_of(self, name: str) -> Path | None:
        if name in sys.stdlib_module_names or name == "vgd_kernel" or not name.isidentifier():
            return None
        own = self._folder
        self._stamp((own / f"{name}.py", own / name / "__init__.py"))  # it may be added later
        suffixes = ("", *machinery.all_suffixes())
        first, last = self.search_path.first, self.search_path.last
        places = (*first, own, *last)
        homes = (h for h in places if any(stamp_of(h / (name + s)) for s in suffixes))
        specs = [(home, spec) for home in homes if (spec := _find(name, [str(home)]))]
        if not specs:
            return None
        # a folder without __init__.py counts only if there is no module of that name
        home, spec = min(specs, key=lambda each: each[1].loader is None)
        is_chosen = home in first and spec.loader is not None
        if not is_chosen and self._is_hidden(spec, home):
            if spec.loader is not None and home == own:
                self._warn(
                    f"{spec.origin} was not imported because an installed package or a module on "
                    f"sys.path is also named {name}. Rename the module."
                )
            return None
        if not own.is_dir():
            return own  # the import fails, instead of taking another flow's module
        return home

    def _is_hidden(self, spec: machinery.ModuleSpec, home: Path) -> bool:
        """Return whether a module of the process takes precedence over the one in a folder."""
        name, added = spec.name, {*self.search_path.first, *self.search_path.last}
        own = {self._folder, *added}
        others = [
            e for e in self.search_path.of_process() if e and not {Path(e), Path(e).resolve()} & own
        ]
        if home in added:
            others = list(filter(is_installation, others))
        elif home == self._folder and spec.loader is not None:
            others = [e for e in others if not self.search_path.is_in_project(Path(e))]
        finders = (each for each in sys.meta_path if each not in (RunFinder, machinery.PathFinder))
        return machinery.PathFinder.find_spec(name, others) is not None or any(
            finder.find_spec(name, None) for finder in finders if hasattr(finder, "find_spec")
        )

    def _import(
        self,
        name: str,
        globals: Mapping[str, Any] | None = None,
        locals: Mapping[str, Any] | None = None,
        fromlist: Sequence[str] | None = (),
        level: int = 0,
    ) -> ModuleType:
        absolute = _absolute_name(name, globals, level)
        if absolute == "sys":
            return self.search_path.sys
        if not self.has(absolute):
            if absolute in _alias_users and absolute not in _process_modules:  # another run's
                raise ModuleNotFoundError(f"No module named {absolute!r}", name=absolute)
            count = len(sys.modules)
            module = builtins.__import__(name, globals, locals, fromlist or (), level)
            if (
                len(sys.modules) != count
                and self._folder != self.search_path.home
                and thread_directory.is_supported()
            ):
                patches.make_library_paths_absolute()
            separate_joblib()
            return module
        return _import_with(self.load, absolute, fromlist)

    def load(self, name: str) -> ModuleType:
        """Return a module for which `has` is true, importing it if necessary.

        Raises:
            Exception: It does not exist, or its code raised.
        """
        module = self._modules.get(name)
        if module is not None and name not in self._loading:
            return module
        with self._lock, self.aliases:
            parent, _, child = name.rpartition(".")
            package = self.load(parent) if parent else None
            if name in self._modules:
                return self._modules[name]
            search = getattr(package, "__path__", ()) if package else self.top_level(name)
            self._stamp(Path(folder, f"{child}.py") for folder in search)
            spec = _find(name, search)
            if spec is None:
                raise ModuleNotFoundError(f"No module named {name!r}", name=name)
            module = self._execute(spec)
            if package is not None:
                setattr(package, child, module)
            return module

    def top_level(self, name: str) -> list[str]:
        """Return the search path of a top-level module for which `has` is true."""
        return [str(self._homes[name])]

    def _execute(self, spec: machinery.ModuleSpec) -> ModuleType:
        self._loading.add(spec.name)
        module = self._modules[spec.name] = module_from_spec(spec)
        self.aliases.publish(spec.name)
        try:
            self.run_code(module)
        except BaseException:
            del self._modules[spec.name]
            raise
        finally:
            self._loading.discard(spec.name)
        return module

    def run_code(self, module: ModuleType) -> None:
        """Execute a module's file in its namespace."""
        loader = module.__spec__.loader if module.__spec__ else None
        if isinstance(loader, machinery.SourceFileLoader):
            file = Path(loader.path)
            self._stamp((file,))
            self._on_import(file, file.stat().st_mtime)
            vars(module)["__builtins__"] = self.builtins
            # not from cached bytecode, which misses an edit within the same second
            code = compile(file.read_bytes(), file, "exec", dont_inherit=True)
            exec(code, vars(module))  # noqa: S102 - the flow's code imports it
        elif loader is not None:
            loader.exec_module(module)

    def track(self, names: Iterable[str]) -> None:
        """Let `has_changed` cover modules that are imported elsewhere, and those beside them."""
        for name in filter(self.has, names):
            home = self._homes[name] or self._folder
            packages = {home / name, *(file.parent for file in home.glob("*/__init__.py"))}
            self._stamp(home.glob("*.py"))
            self._stamp(file for package in packages for file in package.rglob("*.py"))

    def _stamp(self, files: Iterable[Path]) -> None:
        for file in files:
            self._stamps.setdefault(file, stamp_of(file))

    def has_changed(self) -> bool:
        """Return whether an imported module's file has been changed, added or deleted."""
        return any(stamp_of(file) != stamp for file, stamp in tuple(self._stamps.items()))

    def versions(self, name: str) -> dict[Path, float]:
        """Return the known files of a top-level module, with the modification times first seen."""
        if not self.has(name) or (home := self._homes[name]) is None:
            return {}
        return {
            file: stamp[0] / 1e9
            for file, stamp in tuple(self._stamps.items())
            if stamp and (file == home / f"{name}.py" or file.is_relative_to(home / name))
        }

    def move(self, folder: Path) -> None:
        """Look for further modules in the folder's new location."""
        self._homes = {n: folder if at == self._folder else at for n, at in self._homes.items()}
        self._folder = self.search_path.folder = folder


def _absolute_name(name: str, globals: Mapping[str, Any] | None, level: int) -> str:
    """Return the full name for the arguments of ``__import__``."""
    package = (globals or {}).get("__package__") if level else None
    return resolve_name("." * level + name, package) if package else name


def _import_with(
    load: Callable[[str], ModuleType], name: str, fromlist: Sequence[str] | None
) -> ModuleType:
    """Return what ``__import__`` does, given a function that imports one module."""
    module = load(name)
    if not fromlist:
        return load(name.partition(".")[0])
    for child in getattr(module, "__all__", ()) if "*" in fromlist else fromlist:
        if not hasattr(module, child) and _find(child, getattr(module, "__path__", ())):
            load(f"{name}.{child}")
    return module


def _import_statement(
    original: Callable[..., ModuleType],
    /,
    name: str,
    globals: Mapping[str, Any] | None = None,
    locals: Mapping[str, Any] | None = None,
    fromlist: Sequence[str] | None = (),
    level: int = 0,
) -> ModuleType:
    absolute = _absolute_name(name, globals, level)
    if absolute.partition(".")[0] not in _alias_users:
        module = original(name, globals, locals, fromlist, level)
        if type(module) is not _Alias:  # a node may have begun to work meanwhile
            return module
    return _import_with(_behind_alias, absolute, fromlist)


def import_module(
    original: Callable[..., ModuleType], /, name: str, package: str | None = None
) -> ModuleType:
    """Wrap `importlib.import_module`, so that it returns no alias."""
    absolute = resolve_name(name, package) if package else name
    if absolute.partition(".")[0] not in _alias_users:
        module = original(name, package)
        if type(module) is not _Alias:
            return module
    return _behind_alias(absolute)


def reload(original: Callable[..., ModuleType], /, module: ModuleType) -> ModuleType:
    """Wrap `importlib.reload`, so that it accepts a module whose name an alias has taken."""
    name = getattr(module, "__name__", "")
    if (modules := _modules_with(name)) and modules.get(name) is module:
        modules.run_code(module)
    elif _process_modules.get(name) is module and module.__spec__ and module.__spec__.loader:
        module.__spec__.loader.exec_module(module)
    else:
        return original(module)
    return module


def find_module_spec(
    original: Callable[..., machinery.ModuleSpec | None], /, name: str, package: str | None = None
) -> machinery.ModuleSpec | None:
    """Wrap `importlib.util.find_spec`, so that it takes no alias for a module."""
    absolute = resolve_name(name, package) if package else name
    if absolute not in _alias_users or _modules_with(absolute):
        return original(name, package)
    if module := _process_module(absolute, may_import=False):
        return module.__spec__
    parent = absolute.rpartition(".")[0]
    return _process_spec(absolute, _behind_alias(parent) if parent else None)


def _behind_alias(name: str) -> ModuleType:
    """Import the current run's module; outside of runs, the process's own."""
    if modules := _modules_with(name):
        return modules.load(name)
    module = _process_module(name, may_import=True)
    if module is None:
        raise ModuleNotFoundError(f"No module named {name!r}", name=name)
    return module


def _modules_with(name: str) -> FolderModules | None:
    """Return the modules of the current run if they include a name."""
    modules: FolderModules | None = getattr(current.folder, "modules", None)
    if current.folder is NO_FOLDER and threading.current_thread() is not threading.main_thread():
        modules = _modules_of_thread(name)
    return modules if modules is not None and modules.has(name) else None


def _modules_of_thread(name: str) -> FolderModules | None:
    """Find the run whose node has started this thread, as process pools do, by its directory."""
    modules = _in_this_directory(tuple(_alias_users.get(name, ())))
    return None if modules is None or _is_in_cloudpickle() else modules


def _is_in_cloudpickle() -> bool:
    """Return whether cloudpickle is the caller; it sends what it cannot find by value."""
    frames = traceback.walk_stack(sys._getframe())
    return any(frame.f_globals.get("__package__") == "cloudpickle" for frame, _ in frames)


def _in_this_directory(users: Iterable[Aliases]) -> FolderModules | None:
    runs = (aliases.modules for aliases in users)
    return next((m for m in runs if m and m.is_in(thread_directory.directory())), None)


def _current_modules() -> FolderModules | None:
    return getattr(current.folder, "modules", None)


def path_for_child() -> list[str] | None:
    """Return the `sys.path` for a Python process that the current run starts."""
    modules = _current_modules()
    if current.folder is NO_FOLDER and threading.current_thread() is not threading.main_thread():
        with _aliases_lock:  # a pool replaces workers in a thread of its own
            modules = _in_this_directory(set().union(*_alias_users.values()))
    return None if modules is None else modules.search_path.for_child()


def separate_joblib() -> None:
    """Give each run its own joblib workers, once that library is imported."""
    is_imported = hasattr(sys.modules.get("joblib"), "Parallel")
    if is_imported and patches.joblib_workers not in patches.runs:
        patches.runs.apply(patches.joblib_workers, _current_modules, path_for_child)


class _Alias(ModuleType):
    """Forwards to the current run's module; outside of runs, to the process's own."""

    def __getattribute__(self, attribute: str) -> Any:
        name: str = super().__getattribute__("__name__")
        if modules := _modules_with(name):
            if attribute == "__spec__":  # the import system reads it, also of a module that failed
                return getattr(modules.get(name), attribute, None)
            return getattr(modules.load(name), attribute)
        own = _process_module(name, may_import=attribute[:2] != "__" and not _is_in_cloudpickle())
        if own is not None:
            return getattr(own, attribute)
        return super().__getattribute__(attribute)

    def __setattr__(self, attribute: str, value: Any) -> None:
        name: str = super().__getattribute__("__name__")
        if type(value) is _Alias:  # the import system binds a submodule, as `load` has done
            return
        if modules := _modules_with(name):
            setattr(modules.load(name), attribute, value)
        elif own := _process_module(name, may_import=not attribute.startswith("__")):
            setattr(own, attribute, value)
        else:
            super().__setattr__(attribute, value)


def _process_module(name: str, *, may_import: bool) -> ModuleType | None:
    """Return the module that code outside of runs means, whether or not an alias hides it."""
    with _aliases_lock:
        module = _table_of(name).get(name)
    return _import_for_process(name) if module is None and may_import else module


def _table_of(name: str) -> dict[str, ModuleType]:
    """Return the dictionary that holds the process's own module of a name."""
    return _process_modules if type(sys.modules.get(name)) is _Alias else sys.modules


def _process_spec(name: str, package: ModuleType | None) -> machinery.ModuleSpec | None:
    search = getattr(package, "__path__", []) if "." in name else None
    finders = (each for each in sys.meta_path if each is not RunFinder)
    return next(filter(None, (finder.find_spec(name, search) for finder in finders)), None)


def _import_for_process(name: str) -> ModuleType | None:
    """Import a module from `sys.path` without the import system, which would find aliases."""
    parent, _, child = name.rpartition(".")
    package = _process_module(parent, may_import=True) if parent else None
    if module := _process_module(name, may_import=False):  # its package has imported it
        return module
    spec = _process_spec(name, package)
    if spec is None:
        return None
    module = module_from_spec(spec)
    with _aliases_lock:
        _table_of(name)[name] = module
    try:
        if spec.loader is not None:
            spec.loader.exec_module(module)
    except BaseException:
        with _aliases_lock:
            _table_of(name).pop(name, None)
        raise
    if package is not None:
        setattr(package, child, module)
    return module


class RunFinder:
    """Lets the import system find the current run's modules, for `importlib.import_module`."""

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None, target: ModuleType | None = None, /
    ) -> machinery.ModuleSpec | None:
        if importer := _current_modules():
            anchor_relative_entries(importer.search_path.home)
        modules = _modules_with(name)
        if modules is None:
            return None
        spec = _find(name, modules.top_level(name) if path is None else path)
        if spec:
            spec.loader = _RunLoader(name, spec.origin or "")
        return spec


class _RunLoader(machinery.SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        modules = _modules_with(name)
        assert modules is not None, "only the modules of the current run are found"
        sys.modules[name] = _Alias(name)
        modules.aliases.publish(name)
        modules.load(name)


def _find(name: str, folders: Iterable[str]) -> machinery.ModuleSpec | None:
    """Look for a module without the import system's cache of directory listings."""
    specs = (machinery.FileFinder(folder, *_LOADERS).find_spec(name) for folder in folders)
    return next(filter(None, specs), None)
