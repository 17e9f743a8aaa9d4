"""The wire formats that the flow's process uses with sandbox workers and with their zygote.

Workers exchange MessagePack frames, with tables as Arrow. A frame has a kind, a job number and an
object. Decoding never runs code.
"""

import struct
from collections.abc import Sequence
from typing import Any

from vgd_kernel.model.errors import MessageError
from vgd_kernel.services.message_serialization import PORTABLE, Borrow, Lend, Packer, Unpacker
from vgd_kernel.services.tables.arrow import from_arrow, knows_arrow

HEAD = struct.Struct("<BII")
"""The frame header: kind, job number and body size."""

MESSAGE, JOB, ANSWER = range(3)
"""To a worker: a message to handle, any other job, the answer to its question."""

READY, SEND, DONE, EFFECT, QUESTION = range(3, 8)
"""From a worker: it is confined, a result for port 0, a job has ended, calls of the platform."""

IN_PARTS = 0x80
"""Flag in the kind: large values follow the object as separate parts."""

MAX_BYTES = 1 << 31

OUT_OF_MEMORY = 77
"""Exit code of a worker whose code was refused memory."""

_ARROW = 46


class _CheckingUnpacker(Unpacker):
    """Validates Arrow offsets, which pyarrow does not check."""

    def _restore(self, code: int, data: memoryview) -> Any:
        if code != _ARROW:
            return super()._restore(code, data)
        import pyarrow

        parts, count = self._decode(data)
        stream = [self._take() for _ in range(count)]
        if stream:
            pyarrow.ipc.open_stream(b"".join(stream)).read_next_batch().validate(full=True)
        return from_arrow(parts, stream)


class Codec:
    """Encodes and decodes frames. Open HTTP requests are sent as numeric handles."""

    packer: type[Packer] = Packer
    unpacker: type[Unpacker] = _CheckingUnpacker
    uses_arrow, place = True, "the sandbox"

    def __init__(self, lend: Lend, borrow: Borrow) -> None:
        """``lend`` returns the handle of an HTTP response, and ``borrow`` resolves one."""
        self._pack = self.packer(lend, MAX_BYTES, arrow=self.uses_arrow and knows_arrow()).pack
        self._unpack = self.unpacker().unpack
        self._borrow = borrow

    def write(self, kind: int, job: int, value: dict[str, Any], prefix: str = "msg.") -> bytes:
        """Return a frame; an error names a key of the value with ``prefix``.

        Raises:
            MessageError: A value cannot cross.
        """
        try:
            parcel = self._pack(value)
        except MessageError as error:
            if not error.property_path:
                raise
            path = error.property_path.replace("msg.", prefix, 1)
            raise MessageError(
                f"{path} cannot be passed into or out of {self.place}: "
                f"{error.problem}. Convert it to {PORTABLE}, or delete it first."
            ) from None
        if len(parcel) == 1:
            body: bytes = parcel[0]
        else:
            sizes = struct.pack(f"<{len(parcel) + 1}I", len(parcel), *map(len, parcel))
            kind, body = kind | IN_PARTS, b"".join((sizes, *parcel))
        return HEAD.pack(kind, job, len(body)) + body

    def read(self, kind: int, body: bytes) -> Any:
        """Return the object of a frame.

        Raises:
            Exception: `write` did not make it.
        """
        parts: Sequence[bytes] = ()
        if kind & IN_PARTS:
            body, *parts = _parts(body)
        return self._unpack(body, parts, self._borrow)


def _parts(body: bytes) -> list[bytes]:
    (count,) = struct.unpack_from("<I", body)
    parts, start = [], 4 + 4 * count
    for size in struct.unpack_from(f"<{count}I", body, 4):
        parts.append(body[start : start + size])
        start += size
    return parts


# The zygote's control protocol: fixed-size integers, which touch few memory pages.

ORDER = struct.Struct("<BQQ")
"""A command and two arguments."""

FORK, REAP = range(2)
"""``FORK`` takes the bytes of memory and of a file, and comes with the two sockets of the worker.
``REAP`` takes a process id."""

REPLY = struct.Struct("<qq")
"""To ``FORK`` the process id and the name of its scratch folder, or 0 and an ``errno``; to ``REAP``
the exit code. The first one says that the zygote is ready."""
