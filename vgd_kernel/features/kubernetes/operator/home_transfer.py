"""A script that copies a pod's data directory: ``python -c SOURCE STEP ARGUMENT``.

Its steps check the free space, pause the worker, and pack and unpack the files.

The operator runs this file in pods whose image may be of any release, so it imports nothing
of the package.
"""

import contextlib
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path

INCOMING = ".incoming"
REPLACED = ".replaced-"


def measure(folder: Path) -> None:
    """Write the size of a folder in bytes to standard output."""
    size_bytes = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            size_bytes += path.lstat().st_size
    sys.stdout.write(f"{size_bytes}\n")


def check(folder: Path) -> None:
    """Fail unless a folder has room for the size on standard input."""
    shutil.rmtree(folder / INCOMING, ignore_errors=True)
    size_bytes, free_bytes = int(sys.stdin.readline()), shutil.disk_usage(folder).free
    if size_bytes * 1.1 > free_bytes:
        sys.exit(
            f"{size_bytes >> 20} MiB and a margin do not fit into {free_bytes >> 20} MiB. Enlarge "
            "the claim with kubectl edit pvc"
        )


def pack(folder: Path) -> None:
    """Write the contents of a folder to standard output."""
    with tarfile.open(fileobj=sys.stdout.buffer, mode="w|") as archive:
        for path in sorted(folder.iterdir()):
            archive.add(path, path.name)


def unpack(folder: Path) -> None:
    """Fill a folder from standard input, and move what it held into a subfolder.

    The two are never mixed, because SQLite would apply the log of one database to another.
    """
    incoming = folder / INCOMING
    shutil.rmtree(incoming, ignore_errors=True)
    incoming.mkdir()
    with tarfile.open(fileobj=sys.stdin.buffer, mode="r|") as archive:
        # this pod can write only to the flow's volume
        archive.extractall(incoming, filter="tar")
    for outboxes in list(incoming.glob("**/edge/outbox/")):
        (outboxes / ".one-replica").touch()  # see `edge.files.ONE_REPLICA`
    reserved = (INCOMING, REPLACED, "lost+found")
    if previous := [path for path in folder.iterdir() if not path.name.startswith(reserved)]:
        backup = Path(tempfile.mkdtemp(prefix=REPLACED, dir=folder))
        for path in previous:
            path.rename(backup / path.name)
    for path in list(incoming.iterdir()):
        path.rename(folder / path.name)
    incoming.rmdir()


def set_paused(label: str, *, is_paused: bool) -> None:
    """Suspend or resume the worker of this container, which must have been given ``label``."""
    import psutil  # type: ignore[import-untyped]  # it has no types

    init = psutil.Process(1)
    processes = init.children(recursive=True)
    if label not in init.cmdline() or not any(label in each.cmdline() for each in processes):
        sys.exit(f"This container has no worker with the label {label} below its init process.")
    for process in processes:
        with contextlib.suppress(psutil.NoSuchProcess):
            (process.suspend if is_paused else process.resume)()


if __name__ == "__main__":
    step, argument = sys.argv[1:]
    if step in ("pause", "resume"):
        set_paused(argument, is_paused=step == "pause")
    else:
        {"measure": measure, "check": check, "pack": pack, "unpack": unpack}[step](Path(argument))
