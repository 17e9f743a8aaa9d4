"""Formats and parses byte sizes, such as ``1.5 GB``."""

import re

_UNITS = ("", "k", "m", "g", "t")
_SIZE = re.compile(r"(\d{1,15}(?:\.\d+)?) ?(?:([kmgt])(i?))?(b?)")


def size_text(size_bytes: float) -> str:
    """Format a size with three significant digits.

    >>> size_text(1_530_000), size_text(12), size_text(999_999)
    ('1.53 MB', '12 B', '1 MB')
    """
    for unit in ("B", "kB", "MB", "GB"):
        if size_bytes < 999.5:
            return f"{size_bytes:.3g} {unit}"
        size_bytes /= 1000
    return f"{size_bytes:,.2f} TB"


def read_size(text: str) -> int:
    """Parse a size with a unit into bytes.

    >>> read_size("1.5 GB"), read_size("2Ki"), read_size("500m")
    (1500000000, 2048, 500000000)

    Raises:
        ValueError: It is no size; a number alone could be meant in any unit.
    """
    size = _SIZE.fullmatch(text.strip().lower())
    if size is None or not (size[2] or size[4]):
        raise ValueError("a size with a unit, such as 500MB or 2GiB")
    unit_bytes: int = (1024 if size[3] else 1000) ** _UNITS.index(size[2] or "")
    return round(float(size[1]) * unit_bytes)
