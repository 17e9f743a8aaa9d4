"""Portable file operations: atomic writes, syncing, links, temporary files and file locks.

Windows neither replaces, renames nor deletes a file that is open.
"""

import contextlib
import errno
import json
import os
import stat
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any, BinaryIO

from vgd_kernel.system import posix

DRAFT_SUFFIX = ".new"
"""Suffix of a temporary file that has not replaced its target yet."""

CAN_MOVE_OPEN_FILES = sys.platform != "win32"
"""Whether an open file, or the folder that has it, can be renamed or deleted."""

BINARY: int = getattr(os, "O_BINARY", 0)
"""Without this flag of `os.open`, Windows translates line ends and stops reading at Ctrl+Z."""

_ID_ATTRIBUTE = "user.vgd.id"

_BUSY_ATTEMPTS, _BUSY_PAUSE_S = 100, 0.02

_LOCKED_BYTE = 2**31 - 2
"""An offset beyond the content, because Windows blocks reads of a locked range."""

_SYNC_UNSUPPORTED = frozenset({errno.EINVAL, errno.ENOTSUP, errno.EBADF})
"""Errors of file systems that cannot sync a folder."""


@contextlib.contextmanager
def atomic_writer(
    path: Path,
    *,
    mode: int | None = None,
    preserve: bool = True,
    sync: bool = True,
    draft_name: str = "",
    before_replace: Callable[[], object] | None = None,
) -> Iterator[BinaryIO]:
    """Yield a temporary file that replaces ``path`` in one step when the block succeeds.

    Readers see the old content or the new one, and a failure leaves the old content.

    Args:
        mode: Permissions of a new file, which are never wider even briefly. The default follows
            the umask.
        preserve: Write through a symbolic link, and keep the mode of an existing file and, as far
            as this user may, its owner and group. Pass False where someone else could have planted
            a link or a file: whatever has the name is then replaced by a new file of this user.
        sync: Make the content and the name survive a power failure.
        draft_name: Name of the temporary file, in place of a hidden and unique one. A leftover
            with this name is removed, so the caller must be the only writer.
        before_replace: Called when the new content is complete and the old file is still there.

    Raises:
        OSError: The file cannot be written.
    """
    old = None
    if preserve:
        with contextlib.suppress(FileNotFoundError):
            old = path.stat()
        if old is not None and not stat.S_ISREG(old.st_mode):
            with path.open("wb") as device:  # a device or a pipe must not be replaced by a file
                yield device
            return
        path = path.resolve()
    if old is not None:
        mode = stat.S_IMODE(old.st_mode)
    draft = path.with_name(draft_name or f".{path.name[:60]}.{os.urandom(4).hex()}{DRAFT_SUFFIX}")
    if draft_name:
        draft.unlink(missing_ok=True)
    initial = 0o666 if mode is None else 0o600
    try:
        with open(draft, "xb", opener=lambda name, flags: os.open(name, flags, initial)) as file:
            if mode is not None:
                _set_permissions(file.fileno(), mode, old)
            if old is not None:
                _copy_file_id(path, file.fileno())
            yield file
            if sync:
                file.flush()
                os.fsync(file.fileno())
        if before_replace is not None:
            before_replace()
        replace_file(draft, path)
    except BaseException:
        with contextlib.suppress(OSError):
            draft.unlink()
        raise
    if sync:
        sync_folder(path.parent)


def file_id(path: Path) -> str:
    """Return an ID that a file keeps when it is edited, renamed or saved by `atomic_writer`.

    The first call stores it in an extended attribute. Where that fails, it is the inode number,
    which an atomic save changes and a later file may reuse.
    """
    if sys.platform == "linux":
        with contextlib.suppress(OSError):
            os.setxattr(path, _ID_ATTRIBUTE, os.urandom(16), os.XATTR_CREATE)
        with contextlib.suppress(OSError):
            return os.getxattr(path, _ID_ATTRIBUTE).hex()
    return str(path.stat().st_ino)


def _copy_file_id(source: Path, descriptor: int) -> None:
    if sys.platform == "linux":
        with contextlib.suppress(OSError):  # most files have none
            os.setxattr(descriptor, _ID_ATTRIBUTE, os.getxattr(source, _ID_ATTRIBUTE))


def replace_file(source: Path, target: Path) -> None:
    """Like `os.replace`; on Windows, wait two seconds for readers such as a virus scanner."""
    for _ in range(0 if CAN_MOVE_OPEN_FILES else _BUSY_ATTEMPTS):
        with contextlib.suppress(PermissionError):
            source.replace(target)
            return
        time.sleep(_BUSY_PAUSE_S)
    source.replace(target)


def without_links(path: str, flags: int) -> int:
    """Open a file, as an ``opener``; a link is refused, and a pipe does not block."""
    if not hasattr(os, "O_NOFOLLOW") and Path(path).is_symlink():
        raise OSError(errno.ELOOP, "It is a symbolic link", path)
    flags |= BINARY | getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_NONBLOCK", 0)
    return os.open(path, flags, 0o600)


def _set_permissions(descriptor: int, mode: int, old: os.stat_result | None) -> None:
    """Set them by descriptor: the name could have been replaced by a link in the meantime."""
    if sys.platform == "win32":
        return
    if old is not None and hasattr(os, "fchown"):
        for owner, group in ((-1, old.st_gid), (old.st_uid, -1)):  # the second needs root
            with contextlib.suppress(OSError):
                os.fchown(descriptor, owner, group)
    with contextlib.suppress(PermissionError):  # some network file systems have no modes
        os.fchmod(descriptor, mode)


def write_atomic(file: Path, data: bytes, *, sync: bool = True) -> None:
    """Replace a file's content atomically, keeping its links, mode and owner."""
    with atomic_writer(file, sync=sync) as stream:
        stream.write(data)


def write_private(path: Path, data: bytes, *, sync: bool = True) -> None:
    """Replace a file atomically with one that only this user can read.

    A symbolic link is replaced, not followed, because a hub's privileged processes write such files
    into other users' folders. Pass ``path.resolve()`` where the link is the user's own.
    """
    with atomic_writer(path, mode=0o600, preserve=False, sync=sync) as stream:
        stream.write(data)


def exclude_from_backups(folder: Path) -> None:
    """Mark a folder as a cache, which `vgd backup` skips (https://bford.info/cachedir/)."""
    if not (tag := folder / "CACHEDIR.TAG").exists():
        write_private(tag, b"Signature: 8a477f597d28d172789f06886806bc55\n", sync=False)


def sync_folder(folder: Path) -> None:
    """Write a folder's entries to the disk; Windows does so by itself.

    Syncing a file does not sync its name (``man 2 fsync``), so without this a power failure can
    bring back the old file after the new one was confirmed.
    """
    if sys.platform == "win32":
        return
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    except OSError as error:
        if error.errno not in _SYNC_UNSUPPORTED:
            raise
    finally:
        os.close(descriptor)


def disk_bytes(status: os.stat_result) -> int:
    """Return the space that a file takes; on Windows, its size."""
    if sys.platform == "win32":
        return status.st_size
    return status.st_blocks * 512


def file_stamp(path: Path) -> tuple[int, int, int] | None:
    """Return a value that changes when a file is written or replaced; None if it is missing."""
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns, status.st_size


def read_json_object(path: Path) -> dict[str, Any]:
    """Return the JSON object in a file; an empty one if the file is missing or damaged."""
    try:
        value = json.loads(path.read_text("utf-8-sig"))
    except OSError, ValueError:
        return {}
    return value if isinstance(value, dict) else {}


def read_at(descriptor: int, length: int, position: int) -> bytes:
    """Like `os.pread`; on Windows, no other thread may use the descriptor meanwhile."""
    if hasattr(os, "pread"):
        return bytes(os.pread(descriptor, length, position))
    with _positioned(descriptor, position):
        return os.read(descriptor, length)


def write_at(descriptor: int, data: bytes, position: int) -> int:
    """Like `os.pwrite`; on Windows, no other thread may use the descriptor meanwhile."""
    if hasattr(os, "pwrite"):
        return int(os.pwrite(descriptor, data, position))
    with _positioned(descriptor, position):
        return os.write(descriptor, data)


@contextlib.contextmanager
def _positioned(descriptor: int, position: int) -> Iterator[None]:
    before = os.lseek(descriptor, 0, os.SEEK_CUR)
    os.lseek(descriptor, position, os.SEEK_SET)
    try:
        yield
    finally:
        os.lseek(descriptor, before, os.SEEK_SET)


def sync_tree(folder: Path) -> None:
    """Make a folder that another program has written survive a power failure."""
    for parent, _, names in os.walk(folder):
        for path in (Path(parent, name) for name in names):
            if not path.is_symlink():
                with path.open("r+b" if os.name == "nt" else "rb") as file:
                    os.fsync(file.fileno())
        sync_folder(Path(parent))
    sync_folder(folder.parent)


def link_folder(source: Path, target: Path) -> None:
    """Create a symbolic link to a folder, or a copy where links are not allowed."""
    target.parent.mkdir(parents=True, exist_ok=True)
    try:
        target.symlink_to(source, target_is_directory=True)
    except OSError:
        import shutil

        shutil.copytree(source, target)


def lock_file(file: IO[Any] | int, *, wait: bool = False, per_process: bool = False) -> bool:
    """Lock an open file until it is closed; return False if someone else holds the lock.

    Args:
        file: A file that is open for writing.
        wait: Block until the lock is free.
        per_process: Take a POSIX lock, which forked children do not inherit, but which does not
            exclude other threads. All users of one file must agree on this.

    Raises:
        OSError: The file system has no locks.
    """
    if not hasattr(posix, "flock"):
        descriptor = file if isinstance(file, int) else file.fileno()
        while not (is_locked := lock_byte(descriptor, _LOCKED_BYTE)) and wait:
            time.sleep(_BUSY_PAUSE_S)
        return is_locked
    try:
        (posix.lockf if per_process else posix.flock)(
            file, posix.LOCK_EX if wait else posix.LOCK_EX | posix.LOCK_NB
        )
    except BlockingIOError, PermissionError:
        if wait:
            raise
        return False
    return True


def lock_byte(descriptor: int, position: int) -> bool:
    """Lock one byte of a file until it is closed; return False if another process holds it."""
    try:
        if sys.platform == "win32":
            import msvcrt

            with _positioned(descriptor, position):
                msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        elif hasattr(posix, "lockf"):
            posix.lockf(descriptor, posix.LOCK_EX | posix.LOCK_NB, 1, position)
        else:
            with _positioned(descriptor, position):
                os.lockf(descriptor, os.F_TLOCK, 1)
    except BlockingIOError, PermissionError:
        return False
    return True


def delete_locked(path: Path, file: IO[Any]) -> None:
    """Delete and close a locked file, without ever deleting it under its next holder."""
    if CAN_MOVE_OPEN_FILES:
        with file:
            path.unlink(missing_ok=True)
    else:
        file.close()
        with contextlib.suppress(PermissionError):  # someone else has opened it
            path.unlink(missing_ok=True)


def anonymous_file(name: str, folder: Path) -> int:
    """Open a file that has no path: in memory, or else in a folder. Not for Windows."""
    import tempfile

    if create := getattr(os, "memfd_create", None):  # conda-forge's Python lacks it
        return int(create(name))
    descriptor, path = tempfile.mkstemp(prefix=name, dir=folder)
    Path(path).unlink()
    return descriptor


def own_temporary_file(name: str) -> Path:
    """Return a temporary file path that is the same for all processes of this user."""
    import tempfile

    suffix = f"-{os.getuid()}" if hasattr(os, "getuid") else ""  # else the folder is the user's
    return Path(tempfile.gettempdir(), name + suffix)


@contextlib.contextmanager
def locked(path: Path) -> Iterator[None]:
    """Hold a lock file while the block runs, creating its folder for this user only.

    Raises:
        OSError: The folder or the file cannot be created.
    """
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    with path.open("ab") as file:
        lock_file(file, wait=True)
        yield


@contextlib.contextmanager
def locked_folder(folder: Path) -> Iterator[None]:
    """Create a folder and lock it without leaving a file in it, if its file system has locks."""
    folder.mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):
            if sys.platform == "win32":  # it cannot open a folder
                status = folder.stat()
                name = f"vgd-locks/{status.st_dev:x}-{status.st_ino:x}"
                stack.enter_context(locked(own_temporary_file(name)))
            else:
                descriptor = os.open(folder, os.O_RDONLY)
                stack.callback(os.close, descriptor)
                lock_file(descriptor, wait=True)
        yield
