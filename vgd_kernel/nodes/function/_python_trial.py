"""Calls a table function inside a sandbox without files or network, for the preview of a form."""

from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.nodes.function._python_code import load_table_function
from vgd_kernel.toolkit.python.table_functions import checked_table


class _Variables:
    """The ``env`` object of a trial."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        self._values = values

    def get(self, name: str, default: Any = None) -> Any:
        return self._values.get(name, default)

    __call__ = get


def try_table_function(
    _: object,
    source: str,
    tables: Sequence[Any],
    arguments: Mapping[str, Any],
    variables: Mapping[str, Any],
) -> Any:
    """Return the function's table, or None if it needs a file, a module or the network."""
    names = {"__name__": "preview", "env": _Variables(variables), "display": lambda *values: None}
    try:
        function = load_table_function(source, names, where="")
        return checked_table(function(*tables, **arguments))
    except OSError, ImportError:
        return None
    except ExpressionError as error:
        if isinstance(error.__cause__, OSError | ImportError):  # from the module's own code
            return None
        raise
