"""Reads and writes snapshots of notebook variables, for processes without a notebook.

A snapshot is ``NAME:1:DATA``, where the data is the `lossless` JSON of the value, compressed and in
base64. Reading it unpickles nothing.
"""

import base64
import json
import zlib
from typing import Any

from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.document.pins import MAX_STORED_BYTES
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.services import lossless
from vgd_kernel.services.pins import MAX_VALUE_BYTES
from vgd_kernel.toolkit.runtime.notebook_variables import snapshot_prefix

_FORMAT = "1:"

_INSTEAD = 'Write it to a file, such as Parquet, and read that with a "read table" node.'


class Snapshots:
    """Implements `toolkit.runtime.notebook_variables.Variables` where only snapshots exist."""

    def names(self) -> list[str]:
        """Return no names."""
        return []

    def has(self, name: str) -> bool:
        """Return False, because no variables exist here."""
        return False

    def read(self, name: str, snapshot: str = "") -> Any:
        if not snapshot.startswith(snapshot_prefix(name)):
            raise FlowError(self.why_missing(name))
        try:
            return lossless.read(
                json.loads(_decompress(snapshot.removeprefix(snapshot_prefix(name))))
            )
        except ImportError as error:
            raise FlowError(
                f'The snapshot of "{name}" needs {error.name}, which is not installed. Install it.'
            ) from None
        except Exception as error:  # noqa: BLE001 - a file is a boundary; libraries raise anything
            raise FlowError(
                f'The snapshot of "{name}" cannot be read ({str(error)[:200]}). Save or deploy the '
                "flow again from its notebook."
            ) from None

    def why_missing(self, name: str) -> str:
        """Explain why a variable is unavailable, and how to provide it."""
        if not name:
            return "No variable is selected. Choose a notebook variable."
        return (
            f'The variable "{name}" is not defined here, and the flow has no snapshot of '
            "it. Run the cell that defines it, then run, save, deploy or schedule the flow from "
            "that notebook."
        )


def write_snapshot(name: str, value: Any, *, used_bytes: int = 0) -> str:
    """Return the snapshot of a variable.

    Args:
        name: The name of the variable, for errors.
        used_bytes: The size of the flow's pins and other snapshots.

    Raises:
        FlowError: The value cannot be stored without loss, contains a secret, or is too large.
    """

    def check(size: int, limit: int, form: str) -> None:
        if size > limit:
            raise FlowError(
                f'The variable "{name}" is too large for a snapshot: {size / 1e6:,.1f} MB {form}, '
                f"and the limit is {limit / 1e6:g} MB. {_INSTEAD}"
            )

    check(estimated_bytes(value), MAX_VALUE_BYTES, "in memory")
    try:
        text = json.dumps(lossless.write(value, name), separators=(",", ":"), allow_nan=False)
    except (MessageError, ValueError) as error:  # ValueError: an integer with too many digits
        raise FlowError(
            f'Cannot take a snapshot of the variable "{name}": {error}. Convert it to a pandas '
            "DataFrame or plain values, or create it in a node."
        ) from None
    check(len(text), MAX_VALUE_BYTES, "as JSON")
    data = base64.b64encode(zlib.compress(text.encode())).decode()
    snapshot = snapshot_prefix(name) + _FORMAT + data
    others = " with the flow's pins and other snapshots" if used_bytes else ""
    check(len(snapshot) + used_bytes, MAX_STORED_BYTES, f"compressed{others}")
    return snapshot


def _decompress(snapshot: str) -> bytes:
    if not snapshot.startswith(_FORMAT):
        raise ValueError("its format is not supported by this version")
    stream = zlib.decompressobj()
    text = stream.decompress(base64.b64decode(snapshot[len(_FORMAT) :]), MAX_VALUE_BYTES + 1)
    if not stream.eof:
        raise ValueError(f"it is incomplete or larger than {MAX_VALUE_BYTES / 1e6:g} MB")
    return text
