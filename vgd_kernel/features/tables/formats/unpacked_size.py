"""Estimates the size of a file whose format is compressed, without unpacking it."""

import zipfile
from pathlib import Path

from vgd_kernel.features.tables.formats.options import TableError
from vgd_kernel.system.live_files import first_bytes

_CELL_BYTES = 8


class TooLargeError(TableError):
    """A file exceeds the size limit when it is downloaded or unpacked."""


def unpacked_bytes(path: Path) -> int:
    """Return the size that a workbook, Parquet or Feather file declares, or else the file's own.

    Raises:
        TableError: The file is damaged.
    """
    import pyarrow as pa
    from pyarrow import dataset, parquet

    start = first_bytes(path, 8)
    try:
        if start.startswith(b"PK\x03\x04"):
            with zipfile.ZipFile(path) as archive:
                return sum(member.file_size for member in archive.infolist())
        if start.startswith(b"PAR1"):
            metadata = parquet.read_metadata(path)
            groups = map(metadata.row_group, range(metadata.num_row_groups))
            encoded = sum(group.total_byte_size for group in groups)
            return int(max(encoded, metadata.num_rows * metadata.num_columns * _CELL_BYTES))
        if start.startswith(b"ARROW1"):
            table = dataset.dataset(path, format="feather")
            return int(table.count_rows() * len(table.schema) * _CELL_BYTES)
    except (OSError, pa.ArrowException, zipfile.BadZipFile) as error:
        raise TableError(f"Could not read the file ({error}). Check that it is complete.") from None
    return path.stat().st_size
