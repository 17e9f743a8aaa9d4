"""Stores files in a bucket of S3 or of a similar service."""

import mimetypes
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from importlib import import_module
from pathlib import Path, PurePosixPath
from typing import Any

from vgd_kernel.features.tables.formats import s3_checksums
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.sources import access_advice, file_system

_PROTOCOLS = ("s3", "s3a", "gs", "gcs", "az", "abfs")
"""These store an object atomically."""

_CONTENT_TYPES = {
    ".html": "text/html; charset=utf-8",
    ".csv": "text/csv",
    ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
    ".parquet": "application/vnd.apache.parquet",
}
"""The types that `mimetypes` lacks, or that depend on the machine. Reports are in UTF-8."""


def open_bucket(url: str, options: Options) -> tuple[Any, str]:
    """Return fsspec's file system for a URL that is to be written, and the path in it.

    Raises:
        TableError: The URL is not that of a bucket.
    """
    protocol = url.partition("://")[0].lower()
    if protocol not in _PROTOCOLS:
        raise TableError(f"Writing to {protocol}:// is not supported. Use a file path or s3://.")
    return file_system(url, protocol, options)


@contextmanager
def bucket_errors(options: Options) -> Iterator[None]:
    """Turn the error of a request into an `OSError` that says what to do."""
    try:
        yield
    except Exception as error:  # each file system raises different errors
        cause = str(error).rstrip(".")
        raise OSError(f"{cause}. {access_advice(error, options)}") from error


class Bucket:
    """A URL that is to be written.

    Attributes:
        system: Its file system, from fsspec.
        key: Its path in that.
    """

    def __init__(self, url: str, options: Options) -> None:
        self._url, self._options = url, options
        self._protocol = url.partition("://")[0].lower()
        self.system, self.key = open_bucket(url, options)

    def put(self, content: Path | bytes, key: str) -> None:
        """Store a local file or bytes as an object, with the content type of its extension.

        Raises:
            OSError: The upload has failed.
        """
        with bucket_errors(self._options):
            if self._protocol in ("s3", "s3a"):
                self._put_in_s3(content, key)
            else:
                self._send(content, key)

    def _put_in_s3(self, content: Path | bytes, key: str) -> None:
        if s3_checksums.are_omitted(self.system):
            self._omit_checksums()
        try:
            self._send(content, key)
        except OSError as error:
            if not s3_checksums.may_be_refused(self.system, error):
                raise
            self._omit_checksums()
            self._send(content, key)
            s3_checksums.remember_refusal(self.system)

    def _omit_checksums(self) -> None:
        config = {**self.system.config_kwargs, s3_checksums.SETTING: "when_required"}
        storage = {**self._options.storage, "config_kwargs": config}
        self.system, _ = open_bucket(self._url, replace(self._options, storage=storage))

    def _send(self, content: Path | bytes, key: str) -> None:
        arguments = _type_arguments(self._protocol, _content_type(key))
        if isinstance(content, Path):
            self.system.put_file(str(content), key, **arguments)
        else:
            self.system.pipe_file(key, content, **arguments)


def _content_type(key: str) -> str:
    suffix = PurePosixPath(key).suffix.lower()
    guess, _ = mimetypes.guess_type(f"file{suffix}")
    return _CONTENT_TYPES.get(suffix) or guess or "application/octet-stream"


def _type_arguments(protocol: str, content_type: str) -> dict[str, Any]:
    """Return a content type as the ``_pipe_file`` and ``_put_file`` of a file system take it."""
    if protocol in ("s3", "s3a"):  # https://github.com/fsspec/s3fs/blob/main/s3fs/core.py
        return {"ContentType": content_type}
    if protocol in ("gs", "gcs"):  # https://github.com/fsspec/gcsfs/blob/main/gcsfs/core.py
        return {"content_type": content_type}
    # https://github.com/fsspec/adlfs/blob/main/adlfs/spec.py; before 2026.8, it takes no dict
    settings = import_module("azure.storage.blob").ContentSettings(content_type=content_type)
    return {"content_settings": settings}


def upload(
    store: Callable[[Path, Path], list[str]], url: str, options: Options, *, is_update: bool
) -> list[str]:
    """Upload the file that ``store`` writes to its second path; return its warnings.

    For an update, the first path has a copy of the existing object, if there is one.
    """
    bucket = Bucket(url, options)
    with tempfile.TemporaryDirectory(prefix="vgd-table-") as folder:
        path = Path(folder, Path(bucket.key).name)
        old = path.with_name(f"old-{path.name}")
        if is_update:
            with bucket_errors(options), suppress(FileNotFoundError):
                old.write_bytes(bucket.system.cat_file(bucket.key))
                shutil.copyfile(old, path)
        warnings = store(old, path)
        bucket.put(path, bucket.key)
    return warnings


def upload_bytes(data: bytes, url: str, options: Options) -> None:
    bucket = Bucket(url, options)
    bucket.put(data, bucket.key)
