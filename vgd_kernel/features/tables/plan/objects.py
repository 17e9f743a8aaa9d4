"""Lists, opens and copies the objects of a table on S3, each in the version that was listed."""

from collections.abc import Sequence
from functools import cached_property
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple

from vgd_kernel.features.tables.formats.options import SUFFIXES, Options
from vgd_kernel.features.tables.formats.sources import (
    Source,
    file_system,
    remote_errors,
    remote_sources,
)
from vgd_kernel.features.tables.plan.files import ChangedError

_FOOTER_BYTES, _BLOCK_BYTES = 2**16, 8 * 2**20


class Object(NamedTuple):
    """One version of an object; the ``origin`` of its source is its URL."""

    source: Source
    etag: str
    size_bytes: int


def format_of(objects: Sequence[Object], options: Options) -> str:
    """Return ``parquet`` or ``csv`` if the names of all objects say so; compressed ones do not."""
    formats = {SUFFIXES.get(PurePosixPath(x.source.origin).suffix.lower()) for x in objects}
    is_chosen = (x for x in ("parquet", "csv") if formats == {x} and options.format in ("", x))
    return next(is_chosen, "")


def changed_object(url: str) -> ChangedError:
    return ChangedError(
        f"{url} was changed before the query had finished reading it. Run the flow again when the "
        "files are complete."
    )


class ObjectStore:
    """S3, as the settings of a node reach it. All methods block, and raise `TableError`."""

    def __init__(self, options: Options) -> None:
        self._options = options

    @cached_property
    def _system(self) -> Any:
        return file_system("s3://", "s3", self._options)[0]

    def tables_at(self, url: str) -> list[Object]:
        """Return the objects that the reader would read."""
        with remote_errors(url, "s3", self._options):
            system, path = file_system(url, "s3", self._options)
            sources = remote_sources(system, path)
            details = (system.info(name) for name in sources)
            pairs = zip(sources.values(), details, strict=True)
            return [Object(source, _etag(each), each["size"]) for source, each in pairs]

    def open(self, url: str, etag: str, block_bytes: int = _FOOTER_BYTES) -> Any:
        """Return an open file. s3fs asks for the same version in all of its requests."""
        with remote_errors(url, "s3", self._options):
            file = self._system.open(url, "rb", block_size=block_bytes)
            if _etag(file.details) != etag:
                file.close()
                raise changed_object(url)
        return file

    def copy(self, url: str, etag: str, target: Path) -> None:
        with (
            self.open(url, etag, _BLOCK_BYTES) as file,
            remote_errors(url, "s3", self._options),
            target.open("wb") as copy,
        ):
            while block := file.read(_BLOCK_BYTES):
                copy.write(block)
                self._options.progress(f"{PurePosixPath(url).name}: {copy.tell() / 1e6:,.0f} MB")


def _etag(details: Any) -> str:
    return str(details.get("ETag", "")).strip('"')
