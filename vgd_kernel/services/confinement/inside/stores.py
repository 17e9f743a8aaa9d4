"""Context store proxies for sandboxed code; each access is a request to the platform.

Trusted code gets the stored object itself and may mutate it. To match that, lists and dicts that
were read or set are tracked until the handler returns, and written back if they changed.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Generator
from contextlib import suppress
from typing import Any

from vgd_kernel.model.context import DEFAULT_STORE
from vgd_kernel.model.message import IMMUTABLE
from vgd_kernel.services.confinement.inside.link import Link

_Place = tuple[str, str, str]
"""Scope, store and path."""


class Stores:
    """All scopes of one node.

    Attributes:
        is_used: There may be something to settle.
    """

    def __init__(self, link: Link) -> None:
        self._link = link
        self._lent: dict[_Place, tuple[Any, bytes]] = {}
        self._has_turn = self.is_used = False

    def ask(self, call: str, place: _Place, **more: Any) -> Any:
        """Send a request. Other sandboxed nodes wait until this code returns or awaits."""
        if not self._has_turn:
            self._has_turn = self.is_used = True
            with suppress(RuntimeError):
                asyncio.get_running_loop().call_soon(self._end_turn)
        return self._link.ask(call, scope=place[0], store=place[1], path=place[2], **more)

    def get(self, place: _Place) -> Any:
        """Return a value; within one turn always the same object."""
        if self._has_turn and place in self._lent:
            return self._lent[place][0]
        self._write_back(place)
        return self._lend(place, self.ask("get", place))

    def set(self, place: _Place, value: Any) -> None:
        self._write_back(place)
        self._lent = {at: lent for at, lent in self._lent.items() if not _overlap(at, place)}
        self.ask("set", place, value=value)
        self._lend(place, value)

    def settle(self) -> None:
        """Write back changed values and stop tracking them."""
        try:
            self._end_turn()
        finally:
            self._lent.clear()
            self.is_used = False

    def _end_turn(self) -> None:
        try:
            self._write_back(None)
        finally:
            if self._has_turn:
                self._has_turn = False
                self._link.tell("end_turn")

    def _lend(self, place: _Place, value: Any) -> Any:
        if type(value) not in IMMUTABLE:
            self._lent[place] = value, self._packed(value)
        return value

    def _write_back(self, near: _Place | None) -> None:
        for place, (value, before) in tuple(self._lent.items()):
            if (near is None or _overlap(place, near)) and (now := self._packed(value)) != before:
                self._lent[place] = value, now
                self.ask("set", place, value=value)

    def _packed(self, value: Any) -> bytes:
        return self._link.codec.write(0, 0, {"context": value})


def _overlap(first: _Place, second: _Place) -> bool:
    """Return whether one path contains the other."""
    short, long = sorted((first[2], second[2]), key=len)
    return first[:2] == second[:2] and bool(re.match(rf"{re.escape(short)}($|[.\[])", long))


class Store:
    """One scope; the part of `vgd_kernel.model.ContextStore` that code of nodes uses."""

    def __init__(self, stores: Stores, scope: str) -> None:
        self._stores = stores
        self._scope = scope

    def get(self, path: str, store: str = DEFAULT_STORE) -> Any:
        """Return a value, or UNDEFINED."""
        return self._stores.get((self._scope, store, path))

    def set(self, path: str, value: Any, store: str = DEFAULT_STORE) -> None:
        self._stores.set((self._scope, store, path), value)

    def keys(self, store: str = DEFAULT_STORE) -> Any:
        """Return the top-level keys."""
        return self._stores.ask("keys", (self._scope, store, ""))

    def commit(self, path: str, store: str = DEFAULT_STORE) -> _Commit:
        """Return an awaitable that completes when the value is committed."""
        return _Commit(self._stores, (self._scope, store, path))


class _Commit:
    def __init__(self, stores: Stores, place: _Place) -> None:
        self._stores = stores
        self._place = place

    def __await__(self) -> Generator[None, None, None]:
        self._stores.ask("commit", self._place)
        yield
