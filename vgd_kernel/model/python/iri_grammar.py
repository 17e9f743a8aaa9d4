"""Defers the 2 s that jsonschema spends at import on compiling a grammar of IRIs.

jsonschema imports one function of ``rfc3987_syntax`` for a format check that is rarely used, and
has no option to skip it. A stub module supplies a lazy version of that function, and then removes
itself from `sys.modules`. This is not in `vgd_kernel.system.patches` because the model needs it.
"""

from __future__ import annotations

import importlib
import sys
from importlib.util import find_spec
from types import ModuleType
from typing import Any

_NAME = "rfc3987_syntax"


class _Stub(ModuleType):
    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):  # the import system looks these up
            raise AttributeError(name)
        if sys.modules.get(_NAME) is self:
            del sys.modules[_NAME]
        if name == "is_valid_syntax":
            return lambda term, value: importlib.import_module(_NAME).is_valid_syntax(term, value)
        return getattr(importlib.import_module(_NAME), name)


def defer_iri_grammar() -> None:
    """Install the stub if jsonschema will use it; call this before jsonschema is imported."""
    is_imported = "jsonschema" in sys.modules or _NAME in sys.modules
    if not is_imported and find_spec(_NAME) and not find_spec("rfc3987"):  # it prefers the latter
        sys.modules[_NAME] = _Stub(_NAME)
