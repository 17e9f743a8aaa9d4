"""Saves a replica's start request (encrypted with AES-GCM) and its state on the worker's disk."""

import asyncio
import contextlib
import json
import logging
import secrets
import sqlite3
from collections.abc import Callable, Mapping
from dataclasses import fields, replace
from pathlib import Path

from vgd_kernel.features.deployments.store.state import StateKey
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.contexts.sqlite_store import ValueFile
from vgd_kernel.system.files import sync_folder, write_private

ORDER_SUFFIX = ".order"

_HEAD = b"VGD order 1\n"
_NONCE_BYTES = 12
_FIELDS = tuple(field.name for field in fields(Order) if field.name != "state")
_DISK_ERRORS = (OSError, sqlite3.Error, PlatformError)

logger = logging.getLogger(__name__)


class SavedFlow:
    """Mirrors a run to disk. Data that cannot be written stays in memory for the next `flush`.

    Attributes:
        is_saving: Whether the flow should be on disk.
        warn: Gets a warning when writes start to fail.
        damage: Why `load` failed; empty if it did not.
    """

    def __init__(self, path: Path, key: bytes) -> None:
        self.is_saving = False
        self.warn: Callable[[str], None] = lambda text: None
        self.damage = ""
        self._path = path
        self._state_path = path.with_suffix(".sqlite")
        self._behind_path = path.with_suffix(".behind")
        self._key = key
        self._file: ValueFile | None = None
        self._keys: set[StateKey] = set()
        self._unwritten: dict[StateKey, bytes | None] = {}
        self._unwritten_order: Order | None = None
        self._refusal = ""
        self._lock = asyncio.Lock()

    def problems(self) -> list[str]:
        """Return messages about files that could not be read or written."""
        return [text for text in (self.damage, self._refusal) if text]

    def load(self) -> Order | None:
        """Return the order with its state; None when it is damaged. Blocks.

        A flow whose state is damaged does not start by itself: it would begin from nothing, and
        that would replace the state that the server has.
        """
        self.close()
        what = "a flow"
        try:
            order = _unseal(self._path.read_bytes(), self._key)
            what = order.name
            if not self._state_path.stat().st_size:
                raise ValueError(f"{self._state_path.name} is empty")
            self._file = ValueFile(self._state_path)
            state = self._file.load()
        except (*_DISK_ERRORS, ValueError) as error:
            self.close()
            self.damage = (
                f"{what} cannot start from {self._path}: {error}. It will start with the server's "
                "state once a server is reachable."
            )
            logger.error("%s", self.damage)
            return None
        self.is_saving, self._keys = True, set(state)
        return replace(order, state=state)

    async def begin(self, state: Mapping[StateKey, bytes]) -> None:
        """Replace the saved state with this one, and save the changes that follow."""
        if not self.is_saving:  # existing files are from another run, or corrupt
            await self.remove()
        self.is_saving = True
        await self.write(state, whole=True)

    async def write(self, batch: Mapping[StateKey, bytes | None], *, whole: bool) -> None:
        """Save changes to the state; with ``whole``, delete all other values."""
        if not self.is_saving:
            return
        if whole:
            self._unwritten = dict.fromkeys(self._keys)
        self._unwritten.update(batch)
        self._keys.update(batch)
        await self.flush()

    def is_current(self) -> bool:
        """Return whether the flow is on disk and the last write succeeded."""
        return self.is_saving and not self._refusal

    @property
    def is_behind(self) -> bool:
        """Whether a server has state changes that could not be written to disk."""
        return self._behind_path.exists()

    async def mirror(
        self, batch: Mapping[StateKey, bytes | None], *, whole: bool, is_sent: bool
    ) -> None:
        """Like `write`; ``is_sent`` means that a server gets the batch next."""
        await self.write(batch, whole=whole)
        if is_sent and self._unwritten:
            with contextlib.suppress(OSError):  # an empty file takes no block of a full disk
                await asyncio.to_thread(self._behind_path.touch)

    async def save(self, order: Order) -> None:
        if self.is_saving:
            self._unwritten_order = order
            await self.flush()

    async def flush(self) -> None:
        """Write the pending data, the state first."""
        await asyncio.shield(self._flush())  # a write is never left half done

    async def _flush(self) -> None:
        async with self._lock:
            values, order = dict(self._unwritten), self._unwritten_order
            if not values and order is None:
                return
            try:
                await asyncio.to_thread(self._write, values, order)
            except _DISK_ERRORS as error:
                self._refuse(error)
                return
            self._refusal = ""
            if self._unwritten_order is order:
                self._unwritten_order = None
            for key, data in values.items():
                if key in self._unwritten and self._unwritten[key] is data:
                    del self._unwritten[key]
                    if data is None:
                        self._keys.discard(key)

    def _write(self, values: Mapping[StateKey, bytes | None], order: Order | None) -> None:
        self._file = self._file or ValueFile(self._state_path)
        if values:
            self._file.write(values)
            self._behind_path.unlink(missing_ok=True)
        if order is not None:
            write_private(self._path, _seal(order, self._key))

    def _refuse(self, error: Exception) -> None:
        is_new = not self._refusal
        cause = getattr(error, "strerror", None) or error.__cause__ or error
        self._refusal = (
            f"Cannot write to {self._path.parent} ({cause}). The flow keeps running, but after a "
            "reboot it would start from the last saved state. Free some space; saving resumes "
            "automatically."
        )
        if is_new:
            logger.error("%s", self._refusal)
            self.warn(self._refusal)

    async def remove(self) -> None:
        self.is_saving = False
        async with self._lock:
            self._unwritten, self._unwritten_order, self._keys = {}, None, set()
            self.damage = self._refusal = ""
            await asyncio.to_thread(self._remove)

    def _remove(self) -> None:
        self.close()
        try:
            with contextlib.suppress(FileNotFoundError):
                self._path.unlink()
                sync_folder(self._path.parent)
            for path in self._path.parent.glob(f"*{self._path.stem}.*"):  # drafts too
                path.unlink(missing_ok=True)
        except OSError as error:
            self._refusal = (
                f"Cannot remove {self._path} ({error.strerror}). Check that the disk is writable. "
                "After a reboot, the flow runs until a server is reachable."
            )
            logger.error("%s", self._refusal)

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None


def _seal(order: Order, key: bytes) -> bytes:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    nonce = secrets.token_bytes(_NONCE_BYTES)
    text = json.dumps({name: getattr(order, name) for name in _FIELDS})
    return _HEAD + nonce + AESGCM(key).encrypt(nonce, text.encode(), _HEAD)


def _unseal(data: bytes, key: bytes) -> Order:
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    body = data.removeprefix(_HEAD)
    try:
        text = AESGCM(key).decrypt(body[:_NONCE_BYTES], body[_NONCE_BYTES:], _HEAD)
    except InvalidTag, ValueError:
        raise ValueError("it is corrupt, or was encrypted with a different worker.key") from None
    return Order(**{name: value for name, value in json.loads(text).items() if name in _FIELDS})
