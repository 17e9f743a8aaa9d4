"""Passphrase encryption in the age format (https://age-encryption.org/v1).

``age --decrypt`` can open a backup without VisualGridDev. Only ``scrypt`` recipients are supported.
Each 64 KiB chunk is authenticated with its number and a last-chunk flag, so a modified or truncated
file does not decrypt.

The primitives come from ``cryptography``; only the file format is written here. The age library
pyrage (1.4) does not fit: it has no wheel for Linux with musl, its passphrase functions need the
whole backup in memory, and they cannot limit the memory that scrypt takes (`WORK`, `MAX_WORK`).
"""

import base64
import hmac
import io
import os
import re
import unicodedata
from pathlib import Path
from typing import IO, Any

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt

from vgd_kernel.features.backup.manifest import BackupError

MAGIC = b"age-encryption.org/v1\n"

WORK = 17
"""log2 of scrypt's cost: 128 MiB, as OWASP advises. age's 18 is too much for small machines."""

MAX_WORK = 20
"""A file that requires more (1 GiB) is rejected."""

MIN_PASSPHRASE_LENGTH = 8

_CHUNK = 64 * 1024
_TAG = 16
_HEADER = re.compile(
    rb"(?P<signed>" + re.escape(MAGIC) + rb"-> scrypt (?P<salt>[\w+/]{22}) (?P<work>[1-9]\d?)\n"
    rb"(?P<key>[\w+/]{43})\n---) (?P<mac>[\w+/]{43})\n"
)


class WrongPassphraseError(BackupError):
    """The passphrase does not open the file."""


class Encryptor(io.RawIOBase):
    """Encrypts what is written to it; `finish` writes the last chunk."""

    def __init__(self, file: IO[bytes], passphrase: str) -> None:
        key, salt, nonce = os.urandom(16), os.urandom(16), os.urandom(16)
        wrapped = _wrapping(passphrase, salt, WORK).encrypt(bytes(12), key, None)
        signed = MAGIC + b"-> scrypt %s %d\n%s\n---" % (_encode(salt), WORK, _encode(wrapped))
        file.write(b"%s %s\n%s" % (signed, _encode(_mac(key, signed)), nonce))
        self._file = file
        self._cipher = ChaCha20Poly1305(_derive(key, nonce, b"payload"))
        self._pending = bytearray()
        self._number = 0

    def write(self, data: Any) -> int:
        """Buffer and encrypt data. A full chunk is held back, since it may be the last."""
        self._pending += data
        while len(self._pending) > _CHUNK:
            self._seal(is_last=False)
        return len(data)

    def finish(self) -> None:
        self._seal(is_last=True)

    def _seal(self, *, is_last: bool) -> None:
        nonce = _nonce(self._number, is_last=is_last)
        self._file.write(self._cipher.encrypt(nonce, bytes(self._pending[:_CHUNK]), None))
        del self._pending[:_CHUNK]
        self._number += 1


class Decryptor(io.RawIOBase):
    """Decrypts a file as it is read; raises `ValueError` if it is corrupt."""

    def __init__(self, file: IO[bytes], passphrase: str) -> None:
        """Read the header; raise `WrongPassphraseError`, or `ValueError` if it is invalid."""
        header = _HEADER.fullmatch(b"".join(file.readline(100) for _ in range(4)))
        if header is None or int(header["work"]) > MAX_WORK:
            raise ValueError("its header is not that of a passphrase-encrypted file")
        wrapping = _wrapping(passphrase, _decode(header["salt"]), int(header["work"]))
        try:
            key = wrapping.decrypt(bytes(12), _decode(header["key"]), None)
        except InvalidTag:
            raise WrongPassphraseError(
                "Incorrect passphrase. The archive cannot be restored without the passphrase that "
                "it was created with."
            ) from None
        if not hmac.compare_digest(_mac(key, header["signed"]), _decode(header["mac"])):
            raise ValueError("its header was modified")
        self._file = file
        self._cipher = ChaCha20Poly1305(_derive(key, file.read(16), b"payload"))
        self._next: bytes | None = file.read(_CHUNK + _TAG)
        self._plain = b""
        self._number = 0

    def read(self, size: int = -1) -> bytes:
        """Return up to ``size`` bytes of one chunk, or no bytes at the end."""
        if not self._plain and self._next is not None:
            chunk, self._next = self._next, self._file.read(_CHUNK + _TAG) or None
            nonce = _nonce(self._number, is_last=self._next is None)
            try:
                self._plain = self._cipher.decrypt(nonce, chunk, None)
            except InvalidTag:
                raise ValueError("part of it cannot be decrypted") from None
            self._number += 1
        size = len(self._plain) if size < 0 else size
        data, self._plain = self._plain[:size], self._plain[size:]
        return data


def read_passphrase(file: Path) -> str:
    """Return the first line of a file.

    Raises:
        BackupError: It cannot be read, or is empty.
    """
    try:
        with file.open(encoding="utf-8-sig") as lines:
            passphrase = lines.readline(4096).rstrip("\r\n")
    except (OSError, UnicodeDecodeError) as error:
        raise BackupError(
            f"Cannot read the passphrase file {file}: {error}. It must contain a line of UTF-8 "
            "text."
        ) from None
    if not passphrase:
        raise BackupError(f"The first line of {file} is empty. Put the passphrase there.")
    return passphrase


def check_passphrase(passphrase: str) -> None:
    """Raise `BackupError` if a passphrase is too short to protect keys."""
    if len(passphrase) < MIN_PASSPHRASE_LENGTH:
        raise BackupError(
            f"The passphrase has {len(passphrase)} characters, but needs at least "
            f"{MIN_PASSPHRASE_LENGTH}. Choose a longer one."
        )


def _wrapping(passphrase: str, salt: bytes, work: int) -> ChaCha20Poly1305:
    scrypt = Scrypt(b"age-encryption.org/v1/scrypt" + salt, 32, 2**work, 8, 1)
    # keyboards differ in how they compose an accented letter
    text = unicodedata.normalize("NFC", passphrase)
    return ChaCha20Poly1305(scrypt.derive(text.encode("utf-8", "surrogateescape")))


def _derive(key: bytes, salt: bytes, purpose: bytes) -> bytes:
    return HKDF(SHA256(), 32, salt, purpose).derive(key)


def _mac(key: bytes, header: bytes) -> bytes:
    return hmac.digest(_derive(key, b"", b"header"), header, "sha256")


def _nonce(number: int, *, is_last: bool) -> bytes:
    return number.to_bytes(11, "big") + bytes([is_last])


def _encode(data: bytes) -> bytes:
    return base64.b64encode(data).rstrip(b"=")


def _decode(text: bytes) -> bytes:
    return base64.b64decode(text + b"==")
