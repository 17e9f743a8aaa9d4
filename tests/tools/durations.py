"""Keeps how long each file of tests takes, so that `run_tests` can balance its parts.

    python tests/tools/durations.py [FOLDER]

This stores the last whole run of each tier in ``tests/durations``. It reads what the runs wrote to
``tests/artifacts``, or to FOLDER in another checkout. Only the proportions matter.
"""

import sys
from collections import Counter
from pathlib import Path

from tiers import INTEGRATION_FOLDERS

ARTIFACTS = Path("tests/artifacts")
STORED = Path("tests/durations")

BYTES_PER_S = 10_000
"""A file without a stored duration is new or quick."""


def read(table: Path) -> Counter[Path]:
    """Return the seconds of each file, from rows of seconds and the name of a file or a test."""
    seconds: Counter[Path] = Counter()
    for row in table.read_text("utf-8").splitlines():
        duration_s, _, name = row.partition("\t")
        if (file := Path(name.partition("::")[0])).suffix == ".py":
            seconds[file] += float(duration_s)
    return seconds


def stored(tier: str) -> Counter[Path]:
    """Return the stored seconds of a tier's files."""
    table = STORED / f"durations-{tier}.tsv"
    return read(table) if table.exists() else Counter()


def estimate_s(file: Path, seconds: Counter[Path]) -> float:
    """Return a file's stored seconds, or else go by its size.

    Size says nothing about tests that start servers and browsers: they count as a typical file.
    """
    if file in seconds:
        return seconds[file]
    if seconds and file.parent.as_posix() in INTEGRATION_FOLDERS:
        return seconds.total() / len(seconds)
    return file.stat().st_size / BYTES_PER_S


def store(folder: Path) -> None:
    """Replace the stored durations of each tier that has a table in a folder."""
    tables = sorted(folder.glob("durations-*.tsv"))
    if not tables:
        sys.exit(f"{folder} has no durations. Run a whole tier first, such as `make test`.")
    STORED.mkdir(exist_ok=True)
    for table in tables:
        files = sorted(read(table).items())
        rows = [f"{seconds:.0f}\t{file.as_posix()}\n" for file, seconds in files if seconds >= 1]
        (STORED / table.name).write_text("".join(rows), "utf-8")
        print(f"Wrote {STORED / table.name}.")


if __name__ == "__main__":
    store(Path(sys.argv[1]) if sys.argv[1:] else ARTIFACTS)
