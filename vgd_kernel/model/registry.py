"""The registry of node types, which are discovered through entry points.

Each entry point of the group ``vgd.nodes`` names a package, and every `Node` class in its modules
is registered. Built-in nodes are found the same way. The entry point of the group ``vgd.guests``
provides Node-RED's community nodes, which have no Python class.

The functions at the end look up a flow entry's type, role and display name.
"""

import importlib
import inspect
import os
import pkgutil
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import copy
from functools import cache, cached_property
from importlib.util import find_spec
from operator import attrgetter
from pathlib import Path
from types import MappingProxyType, ModuleType
from typing import Any

from vgd_kernel.feature import part_names
from vgd_kernel.model.catalog.community import GuestTypes, Host, RunView
from vgd_kernel.model.catalog.labels import labels_of, reported_name
from vgd_kernel.model.catalog.type_names import (
    BUILTIN_PACKAGE,
    BUILTIN_PREFIX,
    NODE_RED_CORE,
    RESERVED,
    builtin_type,
    qualified_name,
)
from vgd_kernel.model.document.wiring import is_structural
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.node import Node, Role
from vgd_kernel.toolkit.python.libraries import entry_points
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE

GROUP = "vgd.nodes"
GUESTS_GROUP = "vgd.guests"

_SANDBOX_NAMES = (SANDBOX_TYPE, BUILTIN_PREFIX + SANDBOX_TYPE)


class _NoGuests:
    """An empty `GuestTypes`, for when community nodes are unavailable."""

    def __init__(self, reason: str = "") -> None:
        self.classes: Mapping[str, type[Node]] = {}
        self.broken: Mapping[str, str] = {GUESTS_GROUP: reason} if reason else {}

    def versions(self) -> Mapping[str, str]:
        return {}

    def host(self, view: RunView) -> Host:
        raise PlatformError("Node-RED's runtime is not available. Reinstall visualgriddev.")

    def in_folder(self, folder: Path, *, may_run: bool = False) -> GuestTypes:
        return self

    def can_run(self) -> bool:
        return False

    def install(self, name: str, version: str) -> None:
        raise PlatformError(" ".join((f"{name} cannot be installed here.", *self.broken.values())))


class NodePackages:
    """The node types of some packages. A type's module is imported on first use.

    A type's file is named after it (``http in``: ``http_in.py``), so its class is found without
    importing the others. A type in another file is found by importing all modules. A module that
    fails to import is skipped and does not affect the others.

    Attributes:
        broken: The error of each module that has been requested and failed.
    """

    _REMEDY = "Fix or uninstall the package, or install its dependencies."

    def __init__(self, packages: Iterable[str]) -> None:
        """``packages`` are the package names, in palette order. Nothing is imported yet."""
        self.broken: dict[str, str] = {}
        self._packages = tuple(packages)
        self._by_file: dict[str, type[Node] | None] = {}

    def get(self, type: str) -> type[Node] | None:
        """Return the class of a type, None when no package defines it."""
        return self.in_own_file(type) or self.classes.get(type)

    def in_own_file(self, type: str) -> type[Node] | None:
        """Return the class of a type if its file is named after it; nothing else is imported."""
        try:
            return self._by_file[type]
        except KeyError:
            classes = self._by_type(self._named_after(type))
            self._by_file[type] = classes.get(type)
            return self._by_file[type]

    def has_failed(self, type: str) -> bool:
        """Return whether the node module that is named after a type failed to import."""
        return bool(self.broken and self.failure(type))

    def failure(self, type: str) -> str:
        """Return why the module that is named after a type failed to import; empty if none did."""
        names = (name for name in self._named_after(type) if name in self.broken)
        return next((self.broken[name] for name in names if _defines_node(name)), "")

    def _named_after(self, type: str) -> Iterator[str]:
        file = re.sub(r"\W", "_", type)
        yield from (name for name in self._modules if name.rpartition(".")[2] == file)

    @cached_property
    def classes(self) -> Mapping[str, type[Node]]:
        """The classes by type name, ordered by package and then by module name."""
        return self._by_type(self._modules)

    @cached_property
    def _modules(self) -> tuple[str, ...]:
        names: list[str] = []
        for package in self._packages:
            names += (package, *sorted(self._below(package)))
        return tuple(name for name in names if not name.endswith(".__main__"))

    def _below(self, package: str) -> Iterator[str]:
        """Yield the modules of a package, unless it sets ``HAS_NODES = False``."""
        module = self._import(package)
        if not getattr(module, "HAS_NODES", True):
            return
        path = getattr(module, "__path__", ())
        for submodule in pkgutil.iter_modules(path, f"{package}."):
            yield submodule.name
            if submodule.ispkg:
                yield from self._below(submodule.name)

    def _by_type(self, modules: Iterable[str]) -> dict[str, type[Node]]:
        classes: dict[str, type[Node]] = {}
        for name in modules:
            module = self._import(name)
            if module is None:
                continue
            for cls in node_classes(module):
                if classes.setdefault(cls.spec.type, cls) is not cls:
                    self.broken[name] = str(defined_twice(classes[cls.spec.type], cls))
        return classes

    def _import(self, name: str) -> ModuleType | None:
        try:
            return importlib.import_module(name)
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of a package
            self.broken[name] = (
                f'Could not import the node types of "{name}": {type(error).__name__}: {error}. '
                + self._REMEDY
            )
            return None


@cache
def _defines_node(module: str) -> bool:
    """Return whether a module's source defines a node type, rather than only helpers."""
    try:
        loader: Any = getattr(find_spec(module), "loader", None)
        return re.search(r"\b(?:function_node|NodeSpec)\b", loader.get_source(module)) is not None
    except AttributeError, ImportError, TypeError:  # it has no source
        return True


def node_classes(module: ModuleType) -> Iterator[type[Node]]:
    """Yield the node classes that a module defines."""
    for _, cls in inspect.getmembers(module, inspect.isclass):
        if issubclass(cls, Node) and cls.__module__ == module.__name__ and "spec" in vars(cls):
            yield cls


def defined_twice(known: type[Node], other: type[Node]) -> PlatformError:
    """Return the error for two classes with the same type name."""
    return PlatformError(
        f'Node type "{known.spec.type}" is defined by both {known.__module__} and '
        f"{other.__module__}. Rename or uninstall one of them."
    )


class Registry:
    """Node classes by type name. Immutable except for `add` (notebook-defined nodes).

    A plain name resolves in this order: an added class, a Python package's class, a community node,
    the built-in type. See `vgd_kernel.model.catalog.type_names` for qualified and reserved names.
    """

    def __init__(
        self,
        classes: Mapping[str, type[Node]] | None = None,
        packages: NodePackages | None = None,
        guests: Callable[[], GuestTypes] = _NoGuests,
        builtin: NodePackages | None = None,
    ) -> None:
        """Create a registry from the given classes and those that packages define."""
        self._classes: dict[str, type[Node]] = dict(classes or {})
        self._packages = packages or NodePackages(())
        self._guests = self._common_guests = guests
        self._classes_of: Callable[[GuestTypes], Mapping[str, type[Node]]] = attrgetter("classes")
        self.ignores_folder = False
        self._builtin = builtin or NodePackages(())

    @property
    def guests(self) -> GuestTypes:
        """The community nodes."""
        return self._guests()

    @property
    def classes(self) -> Mapping[str, type[Node]]:
        """Type name to class, in palette order; imports every package.

        A built-in type that is overridden is listed under its qualified name.
        """
        classes = {self.builtin_name(name): cls for name, cls in self._builtin.classes.items()}
        for name in self.foreign_types:
            if (cls := self.get(name)) is not None:
                classes[name] = cls
        return MappingProxyType(classes)

    @property
    def foreign_types(self) -> tuple[str, ...]:
        """The names of the types that are not built in."""
        return (*self._packages.classes, *self._classes, *self.guests.classes)

    @property
    def shown(self) -> Mapping[str, type[Node]]:
        """The types that users can add. The others are added only by the platform."""
        return {name: cls for name, cls in self.classes.items() if not cls.spec.hidden}

    @property
    def added(self) -> Mapping[str, type[Node]]:
        """The types that belong to no package and exist only in this process."""
        return MappingProxyType(self._classes)

    @property
    def broken(self) -> Mapping[str, str]:
        """The load error of each module that has been requested and failed."""
        return MappingProxyType(
            {**self._builtin.broken, **self._packages.broken, **self.guests.broken}
        )

    def failure(self, type: str) -> str:
        """Return why a requested type failed to load; empty if it loaded or is not installed."""
        plain = type.rpartition(":")[2]
        return self._packages.failure(plain) or self._builtin.failure(plain)

    def load_error(self) -> str:
        """Return one message about the Python modules that have failed to load; empty if none."""
        errors = [*self._builtin.broken.values(), *self._packages.broken.values()]
        if not errors:
            return ""
        return f"Some node types failed to load; `vgd doctor` lists them. {errors[0]}"

    def get(self, type: str) -> type[Node] | None:
        """Return the class of a plain or qualified type name, None when it is unknown here."""
        if type in self._classes:
            return self._classes[type]
        if type in RESERVED:
            return self._builtin.in_own_file(type) or self._packages.get(type)
        if type.startswith(BUILTIN_PREFIX):
            plain = type.removeprefix(BUILTIN_PREFIX)
            is_valid = plain not in RESERVED or plain in self._classes
            return self._builtin.in_own_file(plain) if is_valid else None
        if is_structural(type):
            return None
        own = self._packages.get(type)
        if (own is None or own.spec.gives_way) and type not in NODE_RED_CORE:
            own = self._classes_of(self.guests).get(type, own)
        if own is not None or self._packages.has_failed(type):
            return own  # the built-in type must not run in place of one that failed to import
        return self._builtin.in_own_file(type) or self._of_package(type)

    def _of_package(self, name: str) -> type[Node] | None:
        """Return the class of a name that is qualified with a package."""
        plain = name.partition(":")[2]
        if not plain:
            return None
        owners = self._classes.get(plain), self._packages.get(plain), self.guests.classes.get(plain)
        return next((cls for cls in owners if cls and qualified_name(cls) == name), None)

    def has_plain_builtins(self) -> bool:
        """Return whether it has the built-in types, and no other type takes one of their names."""
        if not isinstance(self._builtin, _BuiltinPackages):
            return False
        if any(map(self._builtin.in_own_file, self.foreign_types)):
            return False
        return not self._packages.broken  # a module that failed to import may override a type

    def overriding(self, name: str) -> type[Node] | None:
        """Return the class of a name if it overrides a built-in type, else None."""
        cls = self.get(name)
        if cls is None or builtin_type(cls):
            return None
        return cls if self._builtin.in_own_file(cls.spec.type) else None

    def ignored(self, name: str) -> type[Node] | None:
        """Return the class of a Python package that is not used because its name is reserved."""
        cls = self._packages.get(name) if name in RESERVED else None
        return cls if builtin_type(self.get(name)) else None

    def builtin_name(self, plain: str) -> str:
        """Return the name under which a flow gets a built-in type: qualified only if necessary."""
        return plain if builtin_type(self.get(plain)) else BUILTIN_PREFIX + plain

    def pinned(self, entries: Iterable[Entry]) -> list[Entry]:
        """Return entries in which types that override built-in ones have their qualified names.

        A process that lacks the package then reports an unknown type instead of running the
        built-in one. Built-in types that are designed to replace a package are exempt.
        """
        entries = list(entries)
        names = {}
        for name in {str(entry.get("type")) for entry in entries}:
            cls = self.overriding(name)
            builtin = cls and self._builtin.in_own_file(name)
            if cls and builtin and not builtin.spec.gives_way:
                names[name] = qualified_name(cls)
        return [
            {**entry, "type": names[entry["type"]]} if str(entry.get("type")) in names else entry
            for entry in entries
        ]

    def add(self, cls: type[Node], *, replace: bool = False) -> None:
        """Add a class; it overrides a built-in type or a community node of the same name.

        Raises:
            PlatformError: The name is reserved or belongs to another class of yours or of a Python
                package, and ``replace`` is false.
        """
        name = cls.spec.type
        known = self.get(name) if name in RESERVED else self._classes.get(name)
        if not replace:
            known = known or self._packages.get(name)
            if known is not None and known is not cls:
                raise defined_twice(known, cls)
        self._classes[name] = cls

    def copy(self) -> Registry:
        """Return an independent copy of the registry."""
        other = copy(self)
        other._classes = dict(self._classes)
        return other

    def with_guests(self, guests: GuestTypes) -> Registry:
        """Return a copy with different community nodes."""
        return Registry(self._classes, self._packages, lambda: guests, self._builtin)

    def in_folder(
        self, folder: Path, entries: Iterable[Mapping[str, Any]] = (), *, may_run: bool = False
    ) -> Registry:
        """Return a view that also has the community nodes of a flow's folder, which is absolute.

        If the flow's entries include a sandbox node, the folder is not trusted and is ignored.
        None of its code runs unless ``may_run`` says that the flow is about to; until then its
        types come from a cache or are read statically.
        """
        if any(entry["type"] in _SANDBOX_NAMES for entry in entries):
            return self.without_folder()
        view = copy(self)
        view._guests = lambda: self.guests.in_folder(folder, may_run=may_run)
        return view

    def _for_one_pass(self) -> Registry:
        """Return a view that looks on disk for community nodes once, not for every type."""
        guests = cache(self._guests)
        classes = cache(lambda: guests().classes)
        view = copy(self)
        view._guests = guests
        # A view that is derived from this one may have other guests.
        view._classes_of = lambda asked: classes() if asked is guests() else asked.classes
        return view

    def without_folder(self) -> Registry:
        """Return a view without what `in_folder` has added."""
        view = copy(self)
        view._guests = self._common_guests
        view.ignores_folder = True
        return view


@cache
def _installed_guests() -> GuestTypes:
    """Return the community nodes; loaded when a type that they may define is first asked for."""
    try:
        return next((point.load()() for point in entry_points(group=GUESTS_GROUP)), _NoGuests())
    except ModuleNotFoundError as error:
        modules = (point.module for point in entry_points(group=GUESTS_GROUP))
        if not any(module.startswith(f"{error.name}.") for module in modules):
            raise
        return _NoGuests()  # the package that the entry point names was removed
    except PlatformError as error:
        return _NoGuests(f"Could not search for community nodes: {error}")


class _BuiltinPackages(NodePackages):
    """The palette lists built-in types by category and name, wherever they are defined."""

    _REMEDY = "Run `vgd doctor` to check the versions of the installed packages."

    def _named_after(self, type: str) -> Iterator[str]:
        return iter(self._by_file_name.get(re.sub(r"\W", "_", type), ()))

    @cached_property
    def _by_file_name(self) -> Mapping[str, list[str]]:
        """The modules by their last name. Listing the folders imports no feature."""
        root = Path(__file__).parents[2]
        modules: dict[str, list[str]] = {}
        for package in self._packages:
            for folder, subfolders, files in os.walk(root.joinpath(*package.split("."))):
                subfolders[:] = sorted(name for name in subfolders if not name.startswith("_"))
                prefix = ".".join(Path(folder).relative_to(root).parts)
                for file in files:
                    name, _, suffix = file.partition(".")
                    if suffix in ("py", "pyc"):
                        modules.setdefault(name, []).append(f"{prefix}.{name}")
        return modules

    @cached_property
    def classes(self) -> Mapping[str, type[Node]]:
        def place(cls: type[Node]) -> tuple[str, str]:
            return cls.spec.category, cls.__module__.rpartition(".")[2]

        ordered = sorted(self._by_type(self._modules).values(), key=place)
        return {cls.spec.type: cls for cls in ordered}


def builtin_packages() -> NodePackages:
    """Return the types of the core and of the features' ``nodes`` folders."""
    return _BuiltinPackages([BUILTIN_PACKAGE, *part_names("nodes")])


@cache
def installed() -> Registry:
    """Return the registry of all installed packages (one per process).

    Raises:
        PlatformError: No package is installed.
    """
    modules = [point.module for point in sorted(entry_points(group=GROUP))]
    if not modules:
        raise PlatformError(
            f'No entry points were found in the group "{GROUP}", so the built-in nodes are '
            "missing. Reinstall visualgriddev (pip install -e . in a checkout)."
        )
    return Registry(
        packages=NodePackages(module for module in modules if module != BUILTIN_PACKAGE),
        guests=_installed_guests,
        builtin=builtin_packages(),
    )


def canonical_type(entry: Mapping[str, Any]) -> str:
    """Return the type of an entry in the form that can be compared with names of built-in types.

    That is the plain name for a built-in type, and the qualified name for one that overrides it.
    """
    name = str(entry["type"])
    if name.startswith(BUILTIN_PREFIX):
        return name.removeprefix(BUILTIN_PREFIX)
    cls = None if name in RESERVED else installed().overriding(name)
    return name if cls is None else qualified_name(cls)


def has_type(entry: Mapping[str, Any], *types: str) -> bool:
    """Return whether an entry is of one of some built-in types, which are given by plain name."""
    return entry["type"].removeprefix(BUILTIN_PREFIX) in types and canonical_type(entry) in types


def stamped(entry: Mapping[str, Any], registry: Registry | None = None) -> Entry:
    """Return a node that today's code has made, with the version that keeps it from migration."""
    cls = (registry or installed()).get(str(entry["type"]))
    return {**entry, **cls.stamp(), **entry} if cls else dict(entry)


def has_role(entry: Mapping[str, Any], role: Role) -> bool:
    """Return whether the type of an entry declares a role."""
    cls = None if entry["type"] in RESERVED else installed().get(entry["type"])
    return cls is not None and role in cls.spec.roles


def entry_name(entry: Mapping[str, Any]) -> str:
    """Return the name of a node in messages, which is its label on the canvas."""
    return reported_name(entry, installed().get(str(entry["type"])))


def _with_label(entries: list[Entry], label: str, registry: Registry | None) -> list[Entry]:
    """Return the nodes that the canvas shows with a label."""
    nodes = [(entry, (registry or installed()).get(entry["type"])) for entry in entries]
    return [entry for entry, cls in nodes if label in labels_of(entry, cls)]


FlowDocument._with_label = _with_label


def mention(entry: Mapping[str, Any]) -> str:
    """Return ``the inject node "timestamp"``; an ID stands in for a label that is only the type."""
    type, name = entry["type"], entry_name(entry)
    if name.partition(" (")[0] == type:
        name = entry["id"]
    if type.startswith("subflow:"):
        type = "subflow"
    return f'the {type} node "{name}"'
