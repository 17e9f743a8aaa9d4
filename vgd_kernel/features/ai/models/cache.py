"""Answers to questions that were asked before, for all runs of a process."""

from __future__ import annotations

import copy
import hashlib
import json
import threading
from collections import OrderedDict
from typing import Any

from vgd_kernel.features.ai.chat_models import Reply

MOST_ANSWERS = 2_000
"""The size of the process-wide LRU cache of model responses: a few megabytes."""


def cache_key(*request: Any) -> str:
    """Return a digest of everything that determines a response."""
    return hashlib.sha256(json.dumps(request, sort_keys=True, default=repr).encode()).hexdigest()


class AnswerCache:
    """Replies by `cache_key`. Runs on different threads may share it."""

    def __init__(self) -> None:
        self._replies: OrderedDict[str, tuple[float, Reply]] = OrderedDict()
        self._lock = threading.Lock()

    def get(self, key: str, since: float) -> Reply | None:
        """Return the reply that was stored at or after a time, in seconds of the epoch."""
        with self._lock:
            stored_at, reply = self._replies.get(key, (0.0, None))
            if reply is None or stored_at < since:
                return None
            self._replies.move_to_end(key)
        return copy.deepcopy(reply)

    def put(self, key: str, reply: Reply, now: float) -> None:
        with self._lock:
            self._replies[key] = now, copy.deepcopy(reply)
            self._replies.move_to_end(key)
            if len(self._replies) > MOST_ANSWERS:
                self._replies.popitem(last=False)
