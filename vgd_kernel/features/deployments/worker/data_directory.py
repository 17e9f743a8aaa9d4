"""A worker's data directory (its *home*), which lets it resume flows after a reboot.

    workers/CLUSTER/NAME/
        lock             held by the process that uses this directory
        status.json      what `vgd worker status` prints
        address          where other workers last sent their messages
        clone            empty; exists after a server has rejected this worker as a clone
        versions/        the versions that a server has installed (`features.upgrades`)
        DIGEST.order     an order with its secrets and environment, encrypted
        DIGEST.sqlite    the node states and contexts of that flow
        DIGEST.behind    empty; exists while a server has newer state, because this disk was full
    workers/CLUSTER/.wires/
        the logs of wires, shared by the cluster's workers on this machine

The key is stored with the user's other secrets, outside this directory. A full or corrupt disk
never stops a flow: the worker reports what it could not write or read, and keeps running.
"""

from __future__ import annotations

import contextlib
import hashlib
import hmac
import itertools
import json
import re
import secrets
from pathlib import Path
from typing import IO, TYPE_CHECKING, Self

from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.deployments.worker.saved_flow import ORDER_SUFFIX, SavedFlow
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import lock_file, locked, write_private

if TYPE_CHECKING:
    from vgd_kernel.services.security.identity import Identity


class DataDirectory:
    """An open, locked data directory.

    Attributes:
        folder: Its path; its name is the worker's `WorkerCard.home`.
    """

    def __init__(self, folder: Path, key: bytes, lock: IO[bytes]) -> None:
        self.folder = folder
        self._key = key
        self._lock = lock
        self._flows: dict[Path, SavedFlow] = {}

    @classmethod
    def open(cls, folder: Path, key_file: Path) -> Self:
        """Lock the folder, or the next free one (``NAME+2``) if it is in use. Blocks.

        Raises:
            PlatformError: The folder or the key cannot be created.
        """
        try:
            key = _read_key(key_file)
            for number in itertools.count(1):
                own = folder if number == 1 else folder.with_name(f"{folder.name}+{number}")
                own.mkdir(parents=True, exist_ok=True, mode=0o700)
                if (lock := _try_lock(own / "lock")) is not None:
                    break
        except OSError as error:
            raise PlatformError(
                f"Cannot write to {error.filename or folder}: {error.strerror}. Set VGD_STATE_DIR "
                "to a writable folder with free space."
            ) from None
        assert lock is not None
        return cls(own, key, lock)

    def secret(self, purpose: str) -> bytes:
        """Return 32 secret bytes for this directory and a purpose, stable across reboots."""
        return hmac.digest(self._key, f"{self.folder.name}/{purpose}".encode(), "sha256")

    @property
    def address(self) -> tuple[str, int]:
        """Host and port where other workers last sent their messages; empty and 0 when none did."""
        with contextlib.suppress(OSError, ValueError, TypeError):
            host, port = json.loads((self.folder / "address").read_bytes())
            return str(host), int(port) % 65536
        return "", 0

    def note_address(self, host: str, port: int) -> None:
        """Save the wire address; if that fails, other workers learn the next one from a server."""
        if (host, port) != self.address:
            with contextlib.suppress(OSError):
                write_private(self.folder / "address", json.dumps([host, port]).encode())

    @property
    def is_clone(self) -> bool:
        """Whether the flows here belong to another machine, and must not start without a server."""
        return (self.folder / "clone").exists()

    def mark_clone(self, *, is_clone: bool) -> None:
        """Remember a server's verdict, if the disk allows it."""
        with contextlib.suppress(OSError):
            if is_clone:
                write_private(self.folder / "clone", b"")
            else:
                (self.folder / "clone").unlink()

    def flow(self, name: str) -> SavedFlow:
        """Return the saved files of a replica, which may not exist yet."""
        return self._flow_at(self.folder / f"{digest(name)}{ORDER_SUFFIX}")

    def _flow_at(self, path: Path) -> SavedFlow:
        if path not in self._flows:
            self._flows[path] = SavedFlow(path, self.secret("orders"))
        return self._flows[path]

    def orders(self) -> list[Order]:
        """Return the orders that can be read, each with its state. Blocks."""
        paths = sorted(self.folder.glob(f"*{ORDER_SUFFIX}"))
        return [order for path in paths if (order := self._flow_at(path).load()) is not None]

    def problems(self) -> list[str]:
        """Return messages about files that could not be written or read."""
        return [text for flow in self._flows.values() for text in flow.problems()]

    async def catch_up(self) -> None:
        """Retry failed writes."""
        for flow in tuple(self._flows.values()):
            await flow.flush()

    async def clear(self) -> None:
        """Remove all orders, with their secrets and state."""
        for flow in tuple(self._flows.values()):
            await flow.remove()

    def close(self) -> None:
        for flow in self._flows.values():
            flow.close()
        self._lock.close()


def home_folder(workers: Path, cluster: str, name: str) -> Path:
    """Return a worker's data directory, which is separate for each cluster."""
    plain = re.sub(r"[^A-Za-z0-9_.-]|^\.", "_", name)[:63]
    return workers / digest(cluster) / (name if plain == name else f"{plain}-{digest(name)}")


def is_in_use(folder: Path) -> bool:
    """Return whether another process has a data directory open."""
    if not (folder / "lock").exists():
        return False
    with _try_lock(folder / "lock") or contextlib.nullcontext() as lock:
        return lock is None


def wire_logs_folder(workers: Path, scheduler: str, identity: Identity | None) -> Path:
    """Return the folder for a cluster's wire logs; no data directory can have its name."""
    cluster = scheduler if identity is None else str(identity.authority.serial_number)
    return workers / digest(cluster) / ".wires"


def digest(text: str) -> str:
    """Return a short hash of a string, for use as a file name."""
    return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:16]


def _read_key(path: Path) -> bytes:
    if not path.exists():
        with locked(path.with_suffix(".lock")):
            if not path.exists():
                write_private(path, secrets.token_hex(32).encode())
    return path.read_bytes()


def _try_lock(path: Path) -> IO[bytes] | None:
    """Hold a lock until it is closed or the process ends; None when another process has it."""
    lock = path.open("ab")
    if lock_file(lock, per_process=True):
        return lock
    lock.close()
    return None
