"""The places that hold a partitioned table: a local folder, or a prefix in a bucket."""

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, Protocol

from vgd_kernel.features.tables.formats.buckets import Bucket, bucket_errors
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.sources import partition_files
from vgd_kernel.system.files import replace_file

_BLOCK_BYTES = 2**16
"""A footer or a key column is a small part of a file, and s3fs would fetch 50 MB at a time."""


class PartitionFolder(Protocol):
    """Paths are relative to the folder. All methods block, and raise `OSError`."""

    def is_file(self) -> bool:
        """Return whether a file has the folder's name."""

    def files(self) -> set[Path]:
        """Return the files in the folder itself, and those in and below its partitions."""

    def drafts(self) -> tempfile.TemporaryDirectory[str]:
        """Return a local folder for new files, from which `put` can take them."""

    def open(self, path: Path) -> contextlib.AbstractContextManager[IO[bytes]]:
        """Open a file to read parts of it."""

    def read(self, path: Path) -> bytes:
        """Return the content of a file."""

    def check(self, path: Path) -> None:
        """Raise `SandboxError` if a file may not be changed."""

    def put(self, draft: Path, path: Path) -> None:
        """Create or replace a file atomically."""

    def remove(self, path: Path) -> None:
        """Remove a file, and the subfolders that become empty."""


def partition_folder(name: str, options: Options) -> PartitionFolder:
    return _BucketFolder(name, options) if "://" in name else _LocalFolder(name, options)


class _LocalFolder:
    def __init__(self, name: str, options: Options) -> None:
        self._root, self._guard = Path(name).expanduser(), options.guard

    def is_file(self) -> bool:
        return self._root.is_file()

    def files(self) -> set[Path]:
        own = filter(Path.is_file, self._root.glob("*"))
        paths = (*own, *partition_files(self._root, self._guard))
        return {path.relative_to(self._root) for path in paths}

    def drafts(self) -> tempfile.TemporaryDirectory[str]:
        self._root.mkdir(parents=True, exist_ok=True)
        # It is on the same disk. After a failure, a worker may still be writing to it.
        return tempfile.TemporaryDirectory(
            dir=self._root, prefix=".draft-", ignore_cleanup_errors=True
        )

    def open(self, path: Path) -> IO[bytes]:
        self._guard.check_path(self._root / path)
        return (self._root / path).open("rb")

    def read(self, path: Path) -> bytes:
        with self.open(path) as file:
            return file.read()

    def check(self, path: Path) -> None:
        self._guard.check_path(self._root / path, write=True)

    def put(self, draft: Path, path: Path) -> None:
        (self._root / path).parent.mkdir(parents=True, exist_ok=True)
        replace_file(draft, self._root / path)

    def remove(self, path: Path) -> None:
        self.check(path)
        file = self._root / path
        file.unlink()
        file.with_name(f".{file.name}.crc").unlink(missing_ok=True)  # Spark's checksum
        with contextlib.suppress(OSError):  # it has other files
            for parent in path.parents[:-1]:
                (self._root / parent).rmdir()


class _BucketFolder:
    def __init__(self, url: str, options: Options) -> None:
        self._bucket, self._options = Bucket(url, options), options
        self._root = self._bucket.key.rstrip("/")

    @property
    def _system(self) -> Any:
        return self._bucket.system

    def is_file(self) -> bool:
        with bucket_errors(self._options):
            return bool(self._system.isfile(self._root))

    def files(self) -> set[Path]:
        with bucket_errors(self._options):
            keys = self._system.find(self._root)
        # S3's console creates a folder as an empty object whose name ends with a slash
        paths = (Path(key.removeprefix(f"{self._root}/")) for key in keys if not key.endswith("/"))
        return {path for path in paths if len(path.parts) == 1 or "=" in path.parts[0]}

    def drafts(self) -> tempfile.TemporaryDirectory[str]:
        return tempfile.TemporaryDirectory(prefix="vgd-table-")

    @contextlib.contextmanager
    def open(self, path: Path) -> Iterator[IO[bytes]]:
        with bucket_errors(self._options):
            file = self._system.open(self._key(path), "rb", block_size=_BLOCK_BYTES)
        with file:
            yield file

    def read(self, path: Path) -> bytes:
        with bucket_errors(self._options):
            return bytes(self._system.cat_file(self._key(path)))

    def check(self, path: Path) -> None:
        """Do nothing, since the guard has allowed the whole endpoint."""

    def put(self, draft: Path, path: Path) -> None:
        self._bucket.put(draft, self._key(path))

    def remove(self, path: Path) -> None:
        with bucket_errors(self._options):
            self._system.rm_file(self._key(path))

    def _key(self, path: Path) -> str:
        return f"{self._root}/{path.as_posix()}"
