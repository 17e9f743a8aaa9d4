"""Lends context values to Node.js, and gets them back on demand and after a crash."""

import asyncio
import itertools
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel.model.catalog.community import RunView
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.services.nodejs.codec import Codec
from vgd_kernel.services.nodejs.process import Handlers, NodeProcess
from vgd_kernel.system.rpc import take_frames

_POLL_S = 0.1


class ContextBridge:
    """Lends a run's contexts to a process until `close`; see `engine.state.context_loans`.

    Attributes:
        process: Set by the code that starts the process.
    """

    process: NodeProcess

    def __init__(self, view: RunView, journal: Path) -> None:
        self._journal = journal
        self._lent = view.lend_contexts(self._recall, self._remove)
        self._loop, self._thread = asyncio.get_running_loop(), threading.get_ident()
        self._numbers = itertools.count(1)
        self._answered = self._overdue = 0
        self._result: Any = None
        self._is_closed = False

    def handlers(self) -> Handlers:
        return {**self._lent.handlers(), "answer": self._on_answer}

    def close(self) -> None:
        """After the process has exited, recover the unsaved values from its journal."""
        if not self._is_closed:
            self._is_closed, codec = True, Codec()
            with suppress(FileNotFoundError):
                for frame in take_frames(bytearray(self._journal.read_bytes()), "little"):
                    self._lent.save(*codec.unpack(frame))
            self._lent.close()

    def _on_answer(self, number: int, result: Any) -> None:
        self._answered, self._result = number, result

    def _remove(self, store: str, scope: str) -> None:
        self.process.notify("remove", store, scope)

    async def _recall_on_loop(self, *place: str) -> None:
        self._recall(*place)

    def _recall(self, *place: str) -> None:
        """Block until Node.js has responded, because nodes read context synchronously."""
        if threading.get_ident() != self._thread and self._loop.is_running():
            asyncio.run_coroutine_threadsafe(self._recall_on_loop(*place), self._loop).result()
            return
        if self._ask("recall", *place) or self._is_closed or not place[2:]:
            return
        raise FlowError(
            f'The context value "{place[2]}" is in Node.js, which does not respond. '
            "Look for a function or a community node that blocks it."
        )

    def changes(self, holder: str, msgs: list[Message]) -> list[list[tuple[str, Any]]]:
        """Fetch the current values of the message properties whose originals are in Node.js."""
        return self._result if self._ask("refresh", holder, msgs) else []

    def _ask(self, name: str, *arguments: Any) -> bool:
        """Call Node.js and block; return whether it has answered."""
        number, until_s = next(self._numbers), time.monotonic() + self.process.silence_s
        self.process.notify(name, number, *arguments)
        while self._overdue <= self._answered < number:
            if not self.process.pump(_POLL_S):
                self.close()
                break
            if time.monotonic() > until_s:
                self._overdue = number  # do not block again until this is answered
        return self._answered >= number
