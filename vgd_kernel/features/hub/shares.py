"""The shares of a hub: one file of its service, which no space can write."""

from __future__ import annotations

import threading
from collections.abc import Callable
from pathlib import Path

from pydantic import TypeAdapter

from vgd_kernel.features.hub.sharing import Share
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.system.files import write_private

FILE = "shares.json"

MOST_IN_A_SPACE = 1000
"""Every change rewrites the file, and every guest request scans the list."""


class Shares:
    """Stores shares in a file that no space can write. Changes block until they are on disk."""

    def __init__(self, folder: Path) -> None:
        """Read those of a service's folder.

        Raises:
            PlatformError: The file cannot be read.
        """
        self._file = folder / FILE
        self._format = TypeAdapter(tuple[Share, ...])
        self._turn = threading.Lock()
        try:
            self._all = self._format.validate_json(self._file.read_bytes())
        except FileNotFoundError:
            self._all = ()
        except (OSError, ValueError) as error:
            raise PlatformError(
                f"Cannot read the shares in {self._file}: {error}. Restore the file, or move it "
                "away to revoke all shares."
            ) from None

    def all(self) -> tuple[Share, ...]:
        """Return them, oldest first."""
        return self._all

    def put(self, share: Share) -> Share | None:
        """Store a share, and return the one for the same item and recipient that it replaces.

        Raises:
            FlowError: The space has too many.
            PlatformError: The file cannot be written.
        """
        with self._turn:
            before = next((each for each in self._all if _key(each) == _key(share)), None)
            others = [each for each in self._all if each is not before]
            if sum(each.space == share.space for each in others) >= MOST_IN_A_SPACE:
                raise FlowError(
                    f"The space {share.space} has reached the limit of {MOST_IN_A_SPACE} shares. "
                    "Revoke some, or share with a group instead of its members."
                )
            self._write((*others, share))
            return before

    def remove(self, is_meant: Callable[[Share], bool]) -> list[Share]:
        """Withdraw some shares and return them.

        Raises:
            PlatformError: The file cannot be written.
        """
        with self._turn:
            withdrawn = [each for each in self._all if is_meant(each)]
            if withdrawn:
                self._write(tuple(each for each in self._all if not is_meant(each)))
            return withdrawn

    def change(
        self, is_meant: Callable[[Share], bool], changed: Callable[[Share], Share]
    ) -> list[tuple[Share, Share]]:
        """Change some shares, and return each before and after.

        As in `put`, a changed share replaces one of the same thing and receiver.

        Raises:
            PlatformError: The file cannot be written.
        """
        with self._turn:
            new = {each.id: changed(each) for each in self._all if is_meant(each)}
            pairs = [(each, new[each.id]) for each in self._all if each.id in new]
            if pairs:
                taken = {_key(each) for each in new.values()}
                staying = (each for each in self._all if each.id in new or _key(each) not in taken)
                self._write(tuple(new.get(each.id, each) for each in staying))
            return pairs

    def _write(self, shares: tuple[Share, ...]) -> None:
        try:
            write_private(self._file, self._format.dump_json(shares, indent=1))
        except OSError as error:
            raise PlatformError(
                f"Cannot write {self._file}: {error}. Nothing was changed. Ask the hub's "
                "administrator to check the disk space."
            ) from None
        self._all = shares


def _key(share: Share) -> tuple[str, ...]:
    return share.space, share.kind, share.name, share.to
