"""A file that holds one secret, as Docker, Kubernetes, systemd or an editor has written it."""

from __future__ import annotations

import codecs
from pathlib import Path

from vgd_kernel.model.errors import PlatformError

MOST_BYTES = 1 << 20
"""Of one secret; Kubernetes has the same limit."""


def read_secret(path: Path) -> str:
    """Return its text, without the line break at its end.

    Raises:
        PlatformError: It is no such file.
    """
    try:
        if not path.is_file():  # reading a pipe would never end
            raise PlatformError(f"there is no file {path}; expected one. Correct the path.")
        with path.open("rb") as file:
            data = file.read(MOST_BYTES + 1)
    except OSError as error:
        raise PlatformError(
            f"{path} cannot be read: {error.strerror}; expected a file that this account can "
            "read. Correct its owner or mode."
        ) from None
    if len(data) > MOST_BYTES:
        raise PlatformError(f"{path} has more than 1 MiB; expected one secret. Correct the path.")
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        text = data.decode("utf-16" if is_wide else "utf-8-sig")
    except UnicodeDecodeError:
        raise PlatformError(f"{path} is no text in UTF-8; expected that. Save it so.") from None
    if not (secret := text.removesuffix("\n").removesuffix("\r")):
        raise PlatformError(f"{path} is empty; expected a secret. Write it there.")
    return secret


__all__ = ("MOST_BYTES", "read_secret")
