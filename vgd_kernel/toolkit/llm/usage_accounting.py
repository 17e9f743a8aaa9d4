"""`Account`: receives a call's or chat turn's language model usage, and flags truncated answers."""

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
