"""Reads the signatures of users' functions, and converts annotations to port types.

Annotations may use names that only type checkers import.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable
from typing import Any

_OPTIONS: dict[str, Any] = {}
if sys.version_info >= (3, 14):  # such names need no quotes there, and fail when they are read
    from annotationlib import Format

    _OPTIONS["annotation_format"] = Format.FORWARDREF


def read_signature(function: Callable[..., Any]) -> inspect.Signature:
    """Return the signature, with undefined names in annotations as forward references."""
    return inspect.signature(function, **_OPTIONS)


def annotations_of(function: Callable[..., Any]) -> dict[str, Any]:
    """Return ``__annotations__``, with undefined names as forward references."""
    signature = read_signature(function)
    written = {name: each.annotation for name, each in signature.parameters.items()}
    written["return"] = signature.return_annotation
    return {name: each for name, each in written.items() if each is not signature.empty}
