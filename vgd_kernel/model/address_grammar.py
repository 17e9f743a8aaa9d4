"""The grammar of internet addresses, which is compiled when the first address is checked.

jsonschema loads ``rfc3987_syntax`` for a check that hardly anybody asks for, and the package
compiles its grammar at once. So the first figure in a notebook, which is checked as a part of the
notebook's format, would wait 2 s for it.
"""

from __future__ import annotations

import importlib
import sys
from importlib.util import find_spec
from types import ModuleType
from typing import Any

_NAME = "rfc3987_syntax"


class _Later(ModuleType):
    """Stands in for the package until something of it is used."""

    def is_valid_syntax(self, term: str, value: str) -> bool:
        """Tell whether a value is what the grammar calls a term, as the package does."""
        return bool(_package().is_valid_syntax(term, value))

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):  # what Python asks of a module that it imports
            raise AttributeError(name)
        return getattr(_package(), name)


def _package() -> ModuleType:
    if isinstance(sys.modules.get(_NAME), _Later):
        del sys.modules[_NAME]
    return importlib.import_module(_NAME)


def load_addresses_later() -> None:
    """Let the package be loaded when it is used; call this before jsonschema is imported."""
    if _NAME not in sys.modules and find_spec(_NAME):  # an older jsonschema comes without it
        sys.modules[_NAME] = _Later(_NAME)
