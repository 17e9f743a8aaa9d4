"""Collects the functions of the formula language from the modules that declare them."""

from collections.abc import Iterable, Iterator
from functools import cache
from importlib import import_module

from vgd_kernel.features.tables.formulas.declaration import Function
from vgd_kernel.features.tables.formulas.parser import WORDS
from vgd_kernel.features.tables.preview import Term

SUBJECTS = {
    "functions": "Basic functions",
    "general": "Missing values, choices and several columns",
    "casts": "Converting and replacing",
    "numeric": "Numbers",
    "str_namespace": "Text: `str`",
    "date_parsing": "Parsing dates: `str`",
    "dt_namespace": "Dates and durations: `dt`",
    "list_namespace": "Lists: `list`",
    "aggregates": "Aggregates",
    "ordered": "Values from other rows",
    "windows": "Groups",
}
"""The modules that have a tuple ``FUNCTIONS``, each with its heading in the reference."""

_NAMESPACE_OF = {
    "str_namespace": "str",
    "date_parsing": "str",
    "dt_namespace": "dt",
    "list_namespace": "list",
}
"""These modules are imported when their namespace is first used."""


def declared_in(subject: str) -> tuple[Function, ...]:
    """Return the functions of a module, which is imported late so that it can use the compiler."""
    functions: tuple[Function, ...] = import_module(f"{__package__}.{subject}").FUNCTIONS
    return functions


@cache
def functions_in(namespace: str) -> dict[str, Function]:
    """Return the functions of a namespace by name; "" gives those that have none."""
    subjects = [each for each in SUBJECTS if _NAMESPACE_OF.get(each, "") == namespace]
    functions = [function for subject in subjects for function in declared_in(subject)]
    by_name = {function.name: function for function in functions}
    assert len(by_name) == len(functions), "a function is declared once"
    return by_name


def find_function(name: str) -> Function | None:
    """Return the function of a name, if there is one."""
    return functions_in(name.rpartition(".")[0]).get(name)


def catalog() -> dict[str, Function]:
    """Return all functions by name, which imports every namespace."""
    namespaces = dict.fromkeys(["", *_NAMESPACE_OF.values()])
    return {name: each for space in namespaces for name, each in functions_in(space).items()}


class _Terms:
    """The completions, which are collected only when a form asks for them."""

    def __iter__(self) -> Iterator[Term]:
        for name, function in catalog().items():
            yield Term(name, function.usage, function.help)
        yield from map(Term, WORDS)


def terms() -> Iterable[Term]:
    """Return what the formula field of a form completes."""
    return _Terms()
