"""Lets one thread at a time change flow documents.

JupyterLab hands what a person does on a canvas to a thread of its own (a subshell of the kernel,
see Jupyter Enhancement Proposal 91), while a cell may be building the same flow.
"""

from __future__ import annotations

import threading
from contextlib import ContextDecorator


class DocumentLock(ContextDecorator):
    """A reentrant lock for changes to flow documents. Use it with ``with`` or as a decorator.

    JupyterLab handles canvas edits in a separate thread (a kernel subshell, see Jupyter Enhancement
    Proposal 91), while a cell may be building the same flow.
    """

    def __init__(self) -> None:
        self._lock = threading.RLock()

    def __enter__(self) -> None:
        self._lock.acquire()

    def __exit__(self, *error: object) -> None:
        self._lock.release()


document_lock = DocumentLock()
"""Held while a document changes and its observers run, so they must not wait for a thread. All
documents share it, because changes are short and a document with a lock cannot be pickled."""
