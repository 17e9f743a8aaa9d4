"""Reads a secret from a file, as written by Docker, Kubernetes, systemd or an editor."""

from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.encodings import marked_encoding

MAX_BYTES = 1 << 20
"""Maximum size of one secret; the same as in Kubernetes."""


def read_secret(path: Path) -> str:
    """Return a file's text without its trailing line break.

    Raises:
        PlatformError: The file is missing, unreadable, empty, too large or not text.
    """
    try:
        if not path.is_file():  # reading a pipe would never end
            raise PlatformError(f"{path} was not found. Correct the path.")
        with path.open("rb") as file:
            data = file.read(MAX_BYTES + 1)
    except OSError as error:
        raise PlatformError(
            f"Cannot read {path}: {error.strerror}. Correct its owner or permissions."
        ) from None
    if len(data) > MAX_BYTES:
        raise PlatformError(
            f"{path} is larger than 1 MiB, which is too large for a secret. Correct the path."
        )
    try:
        text = data.decode(marked_encoding(data) or "utf-8")
    except UnicodeDecodeError:
        raise PlatformError(f"{path} is not UTF-8 text. Save it as UTF-8.") from None
    if not (secret := text.removesuffix("\n").removesuffix("\r")):
        raise PlatformError(f"{path} is empty. Write the secret to it.")
    return secret
