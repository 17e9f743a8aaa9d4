"""Reads documents that are uploaded to a chat, off the event loop and within size limits."""

import asyncio
import base64
import threading
from collections.abc import Iterable
from pathlib import PureWindowsPath

from vgd_kernel.features.ai.attachments import Attachment, AttachmentReader
from vgd_kernel.features.ai.nodes._chat_turn import Json
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError

DOCUMENT_BYTES = 5_000_000
"""Largest file; as base64 it fits a WebSocket message of Jupyter."""

MAX_CHARACTERS, MAX_PASSAGES = 500_000, 2_000
"""Limits for all documents of a conversation, since each of its messages carries them."""

READ_S = 25.0
"""Canvases and many proxies give up after 30 s."""


class Uploads:
    """Reads the documents of one chat, two at a time."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._readers = asyncio.Semaphore(2)

    async def read(self, name: str, url: str) -> Attachment:
        """Return the document in a data URL.

        Raises:
            FlowError: It is too large, unreadable or empty.
        """
        name = " ".join(PureWindowsPath(name).name.split())[-200:] or "document"
        data, is_over = _decoded(name, url), threading.Event()
        reader = self._ctx.service(AttachmentReader)  # type: ignore[type-abstract]  # by protocol

        def check(_: str) -> None:
            if is_over.is_set():
                raise asyncio.CancelledError

        try:
            async with asyncio.timeout(READ_S), self._readers:
                attachment = await asyncio.to_thread(lambda: reader.read(name, data, check))
        except TimeoutError:
            raise FlowError(
                f"{name} could not be read within {READ_S:g} s. Attach fewer pages."
            ) from None
        except ModuleNotFoundError as error:
            raise FlowError(
                f'{error.name} is not installed. Run pip install "visualgriddev[vectors]".'
            ) from None
        finally:
            is_over.set()
        if not attachment.passages:
            raise FlowError(f"{name} contains no text. Attach a different file.")
        return attachment


def _decoded(name: str, url: str) -> bytes:
    head, mark, encoded = url.partition(";base64,")
    if (size := len(encoded.rstrip("=")) * 3 // 4) > DOCUMENT_BYTES:
        raise FlowError(
            f"{name} is {size / 1e6:.1f} MB; the limit is {DOCUMENT_BYTES / 1e6:g} MB. Split it."
        )
    try:
        if mark and head.startswith("data:"):
            return base64.b64decode(encoded, validate=True)
    except ValueError:
        pass
    raise FlowError(f"{name} was not sent as a base64 data URL. Attach it again.")


def passages_of(documents: Iterable[tuple[str, list[Json] | None]]) -> list[Json]:
    """Return the passages of a conversation's documents; a later one replaces its namesake.

    Raises:
        FlowError: One is no longer stored, or together they are too large.
    """
    passages: list[Json] = []
    for name, own in dict(documents).items():
        if own is None:
            raise FlowError(f"{name} is no longer stored. Attach it to a new conversation.")
        passages += own
    size = sum(len(each["text"]) + len(each["citation"]) for each in passages)
    if size > MAX_CHARACTERS or len(passages) > MAX_PASSAGES:
        raise FlowError(
            f"The attached documents have {size:,} characters in {len(passages):,} passages; a "
            f"conversation takes {MAX_CHARACTERS:,} characters and {MAX_PASSAGES:,} passages. "
            "Attach a shorter document."
        )
    return passages
