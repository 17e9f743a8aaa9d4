"""Lets one thread at a time change flow documents.

JupyterLab hands what a person does on a canvas to a thread of its own (a subshell of the kernel,
see Jupyter Enhancement Proposal 91), while a cell may be building the same flow.
"""

from __future__ import annotations

import threading
from contextlib import ContextDecorator


class Changing(ContextDecorator):
    """A lock that a thread may take again, for a block (``with changing:``) or a function."""

    def __init__(self) -> None:
        """Begin free."""
        self._lock = threading.RLock()

    def __enter__(self) -> None:
        """Wait until no other thread changes a document."""
        self._lock.acquire()

    def __exit__(self, *error: object) -> None:
        """Let others go on."""
        self._lock.release()


changing = Changing()
"""Held while a document changes and its observers hear of it: they may not wait for a thread.

One for all documents, since changes are short; a document with one of its own could not be pickled.
"""
