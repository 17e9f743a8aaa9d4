"""Tracks the model usage of each call or chat turn in progress, and whether it was truncated."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from weakref import WeakValueDictionary


@dataclass
class Account:
    """Receives the usage of each model request, and records whether any answer was truncated."""

    add: Callable[[Any], None] = lambda usage: None
    is_truncated: bool = False


accounts: WeakValueDictionary[str, Account] = WeakValueDictionary()
"""By the ID of the call or turn."""
