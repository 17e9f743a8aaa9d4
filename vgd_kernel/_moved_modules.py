"""Keeps the module paths of earlier versions importable, with the names that they had.

Programs, configuration files and stored pickles name such paths. ``moved_modules.txt`` maps them to
today's; it is read only when an old path is needed.
"""

import importlib
import importlib.util
import sys
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder
from types import CodeType, ModuleType
from typing import Any, TypeVar

_ROOT, _SERVER = "vgd_kernel.", "vgd_server."

NamedT = TypeVar("NamedT")


@cache
def _table() -> str:
    from pathlib import Path

    return Path(__file__).with_name("moved_modules.txt").read_text("utf-8")


def _row(module: str) -> list[str]:
    """Return the words after a module. Most processes need two rows, so this parses only one."""
    if not module.startswith((_ROOT, _SERVER)):
        return []
    _, _, rest = _table().partition(f"\n{module.removeprefix(_ROOT)} ")
    return rest.partition("\n")[0].split()


def _paths_in(words: Sequence[str]) -> tuple[str, ...]:
    return tuple(_full_path(word) for word in words if "=" not in word)


@cache
def _homes(old: str) -> tuple[str, ...]:
    """Return the modules that have the names of an old one; none if it has not moved."""
    return _paths_in(_row(old))


def _full_path(path: str) -> str:
    return path if path.startswith(_SERVER) else _ROOT + path


@cache
def moved() -> dict[str, tuple[str, ...]]:
    """Return each old module with the modules that define its names now."""
    rows = (line.split() for line in _table().splitlines() if line and not line.startswith("#"))
    return {_full_path(old): _paths_in(words) for old, *words in rows if "=" not in words[0]}


@cache
def renamed(module: str) -> dict[str, str]:
    """Return a map from the old to the current names of a module's renamed definitions."""
    return dict(word.split("=") for word in _row(module) if "=" in word)


@cache
def former_paths(module: str) -> tuple[str, ...]:
    """Return the old modules that moved into a module, first those with the same file name."""
    paths = [old for old, homes in moved().items() if module in homes]
    suffix = "." + module.rpartition(".")[2]
    return tuple(sorted(paths, key=lambda old: not old.endswith(suffix)))


def keep_moved_names(module: str) -> None:
    """Give a module a ``__getattr__`` that resolves its moved and renamed names."""

    def look_up(name: str) -> Any:
        if name == "__all__" and _homes(module):
            return [each for home in _successors(module) for each in vars(home) if each[0] != "_"]
        if not (name.startswith("_") or _homes(f"{module}.{name}")):
            if name in renamed(module):
                return getattr(sys.modules[module], renamed(module)[name])
            for home in _successors(module):
                if hasattr(home, name):
                    return getattr(home, name)
        raise AttributeError(f"module {module!r} has no attribute {name!r}")

    vars(sys.modules[module])["__getattr__"] = look_up


def _successors(old: str) -> Iterator[ModuleType]:
    """Import the successors of an old module, and give them their old names."""
    for name in _homes(old):
        home = importlib.import_module(name)
        if renamed(name):
            keep_moved_names(name)
        yield home


def pickled_as(module: str) -> Callable[[NamedT], NamedT]:
    """Pickle a class or function under its old path, which older workers can import."""

    def rename(value: NamedT) -> NamedT:
        importlib.import_module(module)  # or cloudpickle would send a copy of its code
        value.__module__ = module
        return value

    return rename


class MovedModules:
    """Finds and loads an old path."""

    def install(self) -> None:
        """Precede `PathFinder`, which takes a folder with only ``__pycache__`` for a package."""
        finders = sys.meta_path
        finders.insert([*finders, PathFinder].index(PathFinder), self)

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if not name.startswith((_ROOT, _SERVER)):
            return None
        current = PathFinder.find_spec(name, path, target)
        if (current and current.origin) or not _homes(name):
            return current
        is_package = f"\n{name.removeprefix(_ROOT)}." in _table()
        # `python -m` puts the origin in sys.argv[0], where libraries expect a string
        return ModuleSpec(name, self, origin=name, is_package=is_package)  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Leave the creation of the module to Python."""

    def exec_module(self, module: ModuleType) -> None:
        """Make the old path the new module itself, or a view of the modules that have its names.

        A package is always a view. With the new package's ``__path__``, Python would load the
        modules in it a second time, under their old names.
        """
        if len(_homes(module.__name__)) == 1 and not hasattr(module, "__path__"):
            sys.modules[module.__name__] = next(_successors(module.__name__))
        else:
            keep_moved_names(module.__name__)

    def get_code(self, name: str) -> CodeType | None:
        """Return the code that ``python -m`` runs for an old path."""
        home = _homes(name)[0]
        spec: Any = importlib.util.find_spec(home)
        code: CodeType | None = spec.loader.get_code(home)
        return code
