"""Collects the source of the notebook's functions and classes that an estimator holds.

`Dependencies` does the work, as for a *python* node. A node is given one function, but an estimator
may hold many, some under names that the notebook has since given to others.
"""

import io
import pickle
import sys
from collections.abc import Mapping
from types import FunctionType
from typing import Any

from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.stored_code import imported, module_name
from vgd_kernel.model.errors import FlowError, FunctionCodeError
from vgd_kernel.notebook.dependencies import Dependencies, methods_of, namespace_of

_REMEDY = (
    "Define the code with `def` or `class` in a cell or script. Create large values and other "
    "objects inside it, or store them in the estimator, and read secrets from the environment. "
    "Then add the model again."
)


class UnstorableCodeError(FlowError):
    """The code that an estimator holds cannot be written as source.

    Attributes:
        loads_here: The notebook still has all of it by name, so this process can load the model.
    """

    def __init__(self, cause: str, *, loads_here: bool) -> None:
        super().__init__(f"The model's code cannot be stored with it. {cause}. {_REMEDY}")
        self.loads_here = loads_here


def detached(estimator: Any) -> tuple[Any, list[str]]:
    """Return an estimator that no longer refers to the notebook, and the source of its modules.

    It is a copy whose functions and classes come from that source, or the estimator itself if it
    holds none of the notebook's.

    Raises:
        UnstorableCodeError: Some source is unavailable, or uses a value that has no literal form.
    """
    copier = _Copier()
    try:
        copier.dump(estimator)
    except pickle.PicklingError, TypeError:  # skops reports a part that cannot be saved
        return estimator, []
    if not copier.definitions:
        return estimator, []
    named = [each for each in copier.definitions.values() if _is_in_notebook(each)]
    others = [each for each in copier.definitions.values() if not _is_in_notebook(each)]
    try:
        source_by_id = _module_sources(named, others)
        sources = list(dict.fromkeys(source_by_id.values()))
        with imported(sources) as modules:
            replacements = {
                key: getattr(modules[source_by_id[key]], _name_of(definition))
                for key, definition in copier.definitions.items()
            }
            return copier.copy(replacements), sources
    except FunctionCodeError as error:
        problem = error.problems[0]  # its wording and its advice are for a node's function
        cause = problem.seen.replace("The function", "The code of", 1)
    except Exception as error:  # noqa: BLE001 - whatever the user's definitions raise
        cause = f"A copy of it raised {type(error).__name__}: {brief(error)}"
    raise UnstorableCodeError(cause, loads_here=not others)


class _Copier(pickle.Pickler):
    """Copies an object in memory, and replaces the functions and classes that cannot be imported.

    Attributes:
        definitions: Those functions and classes by ``id``, after `dump`.
    """

    def __init__(self) -> None:
        self.definitions: dict[int, Any] = {}
        self._pickled = io.BytesIO()
        self._arrays: list[pickle.PickleBuffer] = []  # shared with the copy
        super().__init__(self._pickled, protocol=5, buffer_callback=self._arrays.append)

    def persistent_id(self, value: Any) -> int | None:
        if not isinstance(value, type | FunctionType):
            return None
        is_local = "<" in value.__qualname__  # <lambda> or <locals>
        if value.__module__ != "__main__" and not is_local:
            return None
        self.definitions[id(value)] = value
        return id(value)

    def copy(self, replacements: Mapping[int, Any]) -> Any:
        class Reader(pickle.Unpickler):
            def persistent_load(self, key: int) -> Any:
                return replacements[key]

        self._pickled.seek(0)
        return Reader(self._pickled, buffers=self._arrays).load()


def _is_in_notebook(definition: Any) -> bool:
    return vars(sys.modules["__main__"]).get(_name_of(definition)) is definition


def _name_of(definition: Any) -> str:
    name: str = definition.__name__
    return name if name.isidentifier() else "lambda_function"


def _module_sources(named: list[Any], others: list[Any]) -> dict[int, str]:
    """Return the source of the module for each function and class, by its ``id``.

    Those that the notebook has by name share the first module. Each of the others, such as a lambda
    or an earlier definition, gets its own, and imports the shared classes so that ``isinstance``
    holds.
    """
    notebook = vars(sys.modules["__main__"])
    shared = _dependencies_of(named, {})
    shared_source = shared.text() + "\n"
    classes = [name for name in shared.used if _is_own_class(notebook.get(name))]
    sources = {id(each): shared_source for each in named}
    for definition in others:
        scope = _scope_of(definition)
        imports = {
            name: f"from {module_name(shared_source)} import {name}"
            for name in classes
            if scope.get(name) is notebook[name]
        }
        sources[id(definition)] = _dependencies_of([definition], imports).text() + "\n"
    return sources


def _is_own_class(value: Any) -> bool:
    return isinstance(value, type) and value.__module__ == "__main__"


def _dependencies_of(definitions: list[Any], imports: Mapping[str, str]) -> Dependencies:
    label = ", ".join(each.__name__ for each in definitions)
    home = definitions[0].__module__ if definitions else "__main__"
    needed = Dependencies(label, home=home, sources=imports, in_node=False)
    for definition in definitions:
        needed.take([_name_of(definition)], _scope_of(definition))
    return needed


def _scope_of(definition: Any) -> dict[str, Any]:
    """Return the variables that a definition sees, with itself and a class's original bases."""
    scope = dict(getattr(sys.modules.get(definition.__module__), "__dict__", {}))
    is_class = isinstance(definition, type)
    for function in methods_of(definition) if is_class else [definition]:
        scope.update(namespace_of(function, {}))
    scope.pop("__class__", None)  # the compiler provides it for super()
    for base in definition.__mro__ if is_class else ():
        if base.__module__ == definition.__module__:
            scope[base.__name__] = base
    return scope | {_name_of(definition): definition}
