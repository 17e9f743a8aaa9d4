"""The contract between the core and a feature, and how features are found.

A feature is a folder of `vgd_kernel.features` whose ``__init__.py`` holds a docstring and
``FEATURE = Feature(...)``, and nothing else. Its other *parts* are optional. They are found by
file name, and imported only by the process that needs them.
``notebooks/reference/writing-features.md`` lists them.
"""

import importlib
import os
import sys
from collections.abc import Container, Iterable, Iterator
from functools import cache
from graphlib import CycleError, TopologicalSorter
from types import ModuleType
from typing import NamedTuple

PACKAGE = "vgd_kernel.features"

PRODUCT = ("audit", "deployments", "environments", "jobs", "tables")
"""The features that make up the product with the core. All others are optional."""


class FeatureError(ImportError):
    """A feature is declared incorrectly, or conflicts with another one."""


class Feature(NamedTuple):
    """A feature's declaration. ``make check`` verifies its imports against it.

    Attributes:
        requires: The features that it imports. They start before it and stop after it.
        exports: Its modules or packages that other features may import, relative to its folder.
        public: The names that it adds to `vgd_kernel`, each as ``module:name`` with the module
            relative to its folder. They are imported when they are first used.
        libraries: Optional modules that it imports on demand and that no `NodeSpec` requires.
            ``vgd doctor`` checks that those which are installed load.
        implements: The names of the protocols that its run services implement, other than its own.
        questions: The prefixes of the questions that it answers, such as ``graph.`` for
            ``graph.threads``. If it names any, its answers are imported with the first of them.
        watches_replicas: Its ``questions.py`` observes each deployed replica from its start.
        routes: The paths below ``/vgd/api`` with which its routes begin. A server imports its
            ``routes`` part for the first such request, or for any REST request if it lists none.
        server_routes: Likewise for its routes outside the REST API, below the server's base URL.
    """

    requires: tuple[str, ...] = ()
    exports: tuple[str, ...] = ()
    public: tuple[str, ...] = ()
    libraries: tuple[str, ...] = ()
    implements: tuple[str, ...] = ()
    questions: tuple[str, ...] = ()
    watches_replicas: bool = False
    routes: tuple[str, ...] = ()
    server_routes: tuple[str, ...] = ()


@cache
def _folders() -> dict[str, frozenset[str]]:
    """Return the names of each feature's modules and packages."""
    folders = {}
    for root in importlib.import_module(PACKAGE).__path__:
        with os.scandir(root) as entries:
            for entry in entries:
                names = os.listdir(entry.path) if entry.is_dir() else []  # noqa: PTH208
                if "__init__.py" in names:
                    folders[entry.name] = frozenset(name.removesuffix(".py") for name in names)
    return dict(sorted(folders.items()))


@cache
def features() -> dict[str, Feature]:
    """Return all features by name, each after those that it requires.

    Raises:
        FeatureError: A declaration or a required feature is missing, or there is a cycle.
    """
    declared = {name: _declaration(name) for name in _folders()}
    for name, feature in declared.items():
        for required in feature.requires:
            if required not in declared:
                from difflib import get_close_matches

                close = get_close_matches(required, declared, n=1, cutoff=0.8)
                raise FeatureError(
                    f'The feature "{name}" requires "{required}", which does not exist. '
                    + (f'Did you mean "{close[0]}"? ' if close else "")
                    + f"Correct `requires` in {_file(f'{PACKAGE}.{name}')}, or restore the "
                    "missing feature's folder."
                )
    order = TopologicalSorter({name: feature.requires for name, feature in declared.items()})
    try:
        return {name: declared[name] for name in order.static_order()}
    except CycleError as error:
        raise FeatureError(
            f"Features require each other: {' -> '.join(reversed(error.args[1]))}. Remove one of "
            "them from `requires`."
        ) from None


def _declaration(name: str) -> Feature:
    module = importlib.import_module(f"{PACKAGE}.{name}")
    feature = getattr(module, "FEATURE", None)
    if not isinstance(feature, Feature):
        raise FeatureError(
            f"{module.__file__} does not declare a feature. Add `FEATURE = Feature()`, with "
            "Feature from vgd_kernel.feature."
        )
    for field, value in feature._asdict().items():
        if isinstance(value, str):
            raise FeatureError(f'`{field}` in {module.__file__} is a string. Write ("{value}",).')
    return feature


def _file(module: str) -> str:
    return sys.modules[module].__file__ or module


def unique(kind: str, definitions: Iterable[tuple[str, str]]) -> None:
    """Check names, each given with the name of the module that defines it.

    Raises:
        FeatureError: A name is defined twice.
    """
    modules: dict[str, str] = {}
    for name, module in definitions:
        if name in modules:
            raise FeatureError(
                f'The {kind} "{name}" is defined in both {_file(modules[name])} and '
                f"{_file(module)}. Rename or remove one of them."
            )
        modules[name] = module


def part_names(part: str) -> list[str]:
    """Return the module names of a part of all features that have it, without importing them."""
    return [f"{PACKAGE}.{name}.{part}" for name in features() if _has_part(name, part)]


def _has_part(feature: str, part: str) -> bool:
    top, _, below = part.partition(".")
    if top not in _folders()[feature]:
        return False
    folder = sys.modules[f"{PACKAGE}.{feature}"].__path__[0]
    return not below or os.path.exists(f"{folder}/{top}/{below}.py")  # noqa: PTH110


def parts(part: str) -> Iterator[ModuleType]:
    """Import and yield a part, such as ``routes`` or ``notebook.canvas``, of all features."""
    return map(importlib.import_module, part_names(part))


def parts_of(names: Container[str], part: str) -> Iterator[ModuleType]:
    """Import and yield a part of some features only."""
    for module in part_names(part):
        if feature_of(module) in names:
            yield importlib.import_module(module)


def feature_of(module: str) -> str:
    """Return the feature that a module belongs to; empty for the core and for other packages."""
    if not module.startswith(f"{PACKAGE}."):
        return ""
    return module.removeprefix(f"{PACKAGE}.").partition(".")[0]


def subclasses_in(module: ModuleType, base: type) -> list[type]:
    """Return the subclasses of ``base`` that a module defines."""
    return [
        value
        for value in vars(module).values()
        if isinstance(value, type) and value.__module__ == module.__name__ and base in value.__mro__
    ]


@cache
def extended(base: type, part: str) -> type:
    """Return a class that inherits from every subclass of ``base`` in a part of the features.

    This is for internal classes whose methods features override. A feature comes before those that
    it requires in the method resolution order. Public classes use `feature_methods` instead.
    """
    subclasses = [cls for module in parts(part) for cls in subclasses_in(module, base)]
    name = "Extended" + base.__name__.removeprefix("Base")
    return type(name, (*reversed(subclasses), base), {"__module__": __name__})
