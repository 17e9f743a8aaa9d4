"""Tracks the model usage of each call or chat turn in progress, and whether it was truncated."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from weakref import WeakValueDictionary


@dataclass
class Account:
    """Receives each request's usage, and notes whether an answer on the way was cut off."""

    add: Callable[[Any], None] = lambda usage: None
    is_truncated: bool = False


accounts: WeakValueDictionary[str, Account] = WeakValueDictionary()
"""By the ID of the call or turn."""
