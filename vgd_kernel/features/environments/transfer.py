"""Sends wheels and flow files from the server to a worker's cache; `worker_part` receives them."""

import asyncio
import base64
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Protocol

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import download
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.system.live_files import file_digest

MIN_CHUNK, MAX_CHUNK = 16 << 10, 1 << 20
CHUNK_S = 0.5
"""Chunks are sized to take about this long, because heartbeats wait behind them."""

Note = Callable[[str], None]
"""Receives a progress message."""


class Requests(Protocol):
    """The link to a worker."""

    async def request(self, op: str, **fields: Any) -> Any:
        """Send a request to the worker, and return its response."""


async def send_file(
    link: Requests, path: Path, digest: str = "", note: Note = lambda text: None, name: str = ""
) -> str:
    """Send the part of a file that a worker lacks, and return the file's hash."""
    digest = digest or await asyncio.to_thread(file_digest, path)
    with path.open("rb") as file:
        size, offset, chunk_bytes, data = file.seek(0, 2), 0, MIN_CHUNK, b""
        while True:
            began_s, text = time.monotonic(), base64.b64encode(data).decode()
            offset = await link.request("blob", digest=digest, size=size, offset=offset, data=text)
            if offset >= size:
                return digest
            note(f"receiving {name or path.name}, {offset * 10 // size * 10}%")
            chunk_bytes = int(chunk_bytes * (2 if time.monotonic() - began_s < CHUNK_S else 0.5))
            chunk_bytes = min(max(chunk_bytes, MIN_CHUNK), MAX_CHUNK)
            file.seek(offset)
            data = file.read(chunk_bytes)


async def send_wheel(link: Requests, lock: Lock, digest: str, cache: Cache, note: Note) -> None:
    """Send a wheel that a worker has asked for, if it is in the lock."""
    if (wheel := lock.wheels.get(digest)) is None:
        raise PackageError("The worker asked for a file that is not in the lock.")
    note(f"downloading {wheel.file}")
    await send_file(link, await download(wheel, cache), digest, note, wheel.file)


async def send_wheels(
    link: Requests, lock: Lock, cache: Cache, note: Note, *, skip: Mapping[str, str] | None = None
) -> None:
    """Send a worker the wheels for its platform; for ``skip``, see `Lock.select`."""
    for digest in await link.request("wheels", lock=lock.to_json(), skip=skip):
        await send_wheel(link, lock, digest, cache, note)
