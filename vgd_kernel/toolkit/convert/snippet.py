"""Encodes and decodes a flow as one line of text, to send in a chat and paste on a canvas.

``vgd1:`` and base64url of the deflated JSON (raw deflate, RFC 1951; no padding). The browser's twin
is ``labextension/src/model/snippet.ts``.
"""

import base64
import binascii
import json
import zlib
from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, FlowDocument

PREFIX = "vgd1:"

LARGEST_BYTES = 50_000_000
"""The limit on the decompressed JSON, because a short snippet can expand to any size."""


def to_snippet(entries: Iterable[Mapping[str, Any]]) -> str:
    text = json.dumps(list(entries), separators=(",", ":"), ensure_ascii=False).encode()
    packer = zlib.compressobj(9, zlib.DEFLATED, -zlib.MAX_WBITS)
    packed = packer.compress(text) + packer.flush()
    return PREFIX + base64.urlsafe_b64encode(packed).decode().rstrip("=")


def from_snippet(text: str) -> list[Entry]:
    """Return the entries of a snippet. Whitespace, such as an email's line breaks, is ignored.

    Raises:
        FlowSyntaxError: The text is not a snippet, or is truncated.
    """
    packed = "".join(text.split())
    if not packed.startswith(PREFIX):
        raise FlowSyntaxError(
            f"The text starts with {packed[:12]!r}, but a snippet starts with {PREFIX!r}. Copy "
            "the complete snippet."
        )
    packed = packed.removeprefix(PREFIX)
    try:
        data = base64.b64decode(packed + "=" * (-len(packed) % 4), altchars=b"-_", validate=True)
        unpacker = zlib.decompressobj(-zlib.MAX_WBITS)
        decoded = unpacker.decompress(data, LARGEST_BYTES)
    except (binascii.Error, zlib.error, ValueError) as error:
        raise _damaged(str(error)) from None
    if not unpacker.eof:
        raise _damaged("it is truncated or too large")
    return FlowDocument.from_json(decoded.decode("utf-8", "replace")).entries()


def _damaged(why: str) -> FlowSyntaxError:
    return FlowSyntaxError(f"The snippet is corrupted: {why}. Copy the complete snippet again.")
