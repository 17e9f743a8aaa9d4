"""The ``replicated`` context store; see `vgd_kernel.model.replicated`.

One save runs at a time. Values set in the meantime are batched into the next save, so commits add
latency without limiting throughput.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator, Iterable
from functools import partial
from typing import Any

from vgd_kernel.engine.context_store import NamedStore
from vgd_kernel.model import paths
from vgd_kernel.model.context_backend import ContextBackend, ScopeId
from vgd_kernel.model.errors import FlowError, PlatformError, VgdError
from vgd_kernel.model.replicated import COMMIT_LIMIT_S, REPLICATED

ValueKey = tuple[ScopeId, Any]
"""Scope and top-level key."""

Save = Callable[[Iterable[ValueKey]], Awaitable[dict[ValueKey, str]]]
"""Returns once the values are committed, with the reason for each that cannot be saved."""


class _SaveBatch:
    """The values of one save, and its outcome."""

    def __init__(self) -> None:
        self.places: dict[ValueKey, None] = {}
        self.refusals: dict[ValueKey, str] = {}
        self.failure = ""
        self.ended = asyncio.Event()

    async def wait(self, place: ValueKey) -> None:
        await self.ended.wait()
        if self.failure:
            raise PlatformError(f"{place[1]!r} was not committed: {self.failure}")
        if place in self.refusals:
            raise FlowError(f"{place[1]!r} cannot be committed: {self.refusals[place]}")


class _Commit:
    """An awaitable that may be ignored without a warning."""

    def __init__(self, wait: Callable[[], Awaitable[None]]) -> None:
        self._wait = wait

    def __await__(self) -> Generator[Any, None, None]:
        return self._wait().__await__()


class CommittedStore(NamedStore):
    """The ``replicated`` store (`vgd_kernel.model.replicated`), which saves on every set.

    One save runs at a time. Values set in the meantime are batched into the next save, so commits
    add latency without limiting throughput.

    Attributes:
        save: Replaced by the run's `StateKeeper`. By default the backend saves, if there is one.
    """

    __slots__ = ("_has_warned", "_next", "_saving", "_warn", "save")

    def __init__(self, backend: ContextBackend | None, warn: Callable[[str], None]) -> None:
        super().__init__(REPLICATED, backend)
        self.save: Save = self._save_by_backend
        self._warn = warn
        self._has_warned = False
        self._next = _SaveBatch()
        self._saving: asyncio.Task[None] | None = None

    def set(self, scope: ScopeId, path: str, value: Any) -> None:
        """Set the value and schedule a save."""
        super().set(scope, path, value)
        self.commit(scope, path)

    def commit(self, scope: ScopeId, path: str) -> Awaitable[None]:
        """Return an awaitable that completes when this or a newer value is committed."""
        return self._enlist((scope, paths.parse(path)[0]))

    @property
    def writes_through(self) -> bool:
        """Whether every change is saved at once."""
        return True

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Schedule a save of a value that was modified without `set`."""
        super().changed(scope, key)
        self._enlist((scope, key))

    def _enlist(self, place: ValueKey) -> Awaitable[None]:
        self._next.places[place] = None
        if self._saving is None or self._saving.done():
            self._saving = asyncio.get_running_loop().create_task(self._save_all())
        return _Commit(partial(self._next.wait, place))

    def close(self) -> None:
        """Cancel the pending save, because the run has stopped."""
        if self._saving is not None:
            self._saving.cancel()

    async def _save_all(self) -> None:
        while self._next.places:
            current, self._next = self._next, _SaveBatch()
            current.failure = "the run has stopped"
            try:
                async with asyncio.timeout(COMMIT_LIMIT_S):
                    current.refusals = await self.save(current.places)
                current.failure = ""
            except TimeoutError:
                current.failure = (
                    f"no server confirmed it within {COMMIT_LIMIT_S:g} s. The value is set and "
                    "will be saved when a server with a quorum is available."
                )
                self._warn(f"Context store {REPLICATED}: {current.failure}")
            except VgdError as error:
                current.failure = str(error)
            finally:
                current.ended.set()

    async def _save_by_backend(self, places: Iterable[ValueKey]) -> dict[ValueKey, str]:
        if self.backend is not None:
            if not await self.backend.flush():
                raise PlatformError("The state file cannot be written. See the log for the cause.")
        elif not self._has_warned:
            self._has_warned = True
            self._warn(
                f'The context store "{REPLICATED}" is in memory only because this run has no '
                "persistent state. Deploy the flow, or run it with a state file."
            )
        return {}
