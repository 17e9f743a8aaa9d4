"""File operations for the ``fs`` module of JavaScript functions.

They use this process's permissions, as in Node-RED; the ``code_files`` setting disables them.
"""

import os
import shutil
import stat
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from vgd_kernel.system import posix
from vgd_kernel.system.files import BINARY, read_at, write_at
from vgd_kernel.toolkit.js.system_errors import described

_FLAGS = {
    "r": os.O_RDONLY,
    "r+": os.O_RDWR,
    "w": os.O_WRONLY | os.O_CREAT | os.O_TRUNC,
    "w+": os.O_RDWR | os.O_CREAT | os.O_TRUNC,
    "a": os.O_WRONLY | os.O_CREAT | os.O_APPEND,
    "a+": os.O_RDWR | os.O_CREAT | os.O_APPEND,
}
_FLAGS |= {
    f"{kind[0]}x{kind[1:]}": flags | os.O_EXCL for kind, flags in _FLAGS.items() if kind[0] != "r"
}
_CALLS = {"read": "open", "write": "open", "readdir": "scandir", "copy": "copyfile", "rm": "lstat"}
"""The system call that Node.js names in errors, where it differs from the function name."""


def _open(path: str, flags: str | int, mode: int) -> int:
    return os.open(path, (_FLAGS[flags] if isinstance(flags, str) else flags) | BINARY, mode)


def _read(file: str | int, flags: str) -> bytes:
    if isinstance(file, int):
        os.fstat(file)
        with os.fdopen(os.dup(file), "rb") as opened:
            return opened.read()
    with os.fdopen(_open(file, flags, 0o666), "rb") as opened:
        return opened.read()


def _write(file: str | int, data: bytes, flags: str, mode: int) -> None:
    descriptor = os.dup(file) if isinstance(file, int) else _open(file, flags, mode)
    with os.fdopen(descriptor, "wb") as opened:
        opened.write(data)


def _read_at(file: int, length: int, position: int | None) -> bytes:
    return os.read(file, length) if position is None else read_at(file, length, position)


def _write_at(file: int, data: bytes, position: int | None) -> int:
    return os.write(file, data) if position is None else write_at(file, data, position)


def _stat(status: os.stat_result) -> dict[str, Any]:
    names = ("dev", "ino", "mode", "nlink", "uid", "gid", "rdev", "size", "blksize", "blocks")
    stats = {name: getattr(status, f"st_{name}", 0) for name in names}
    times = {
        f"{name}Ms": getattr(status, f"st_{name}_ns") / 1e6 for name in ("atime", "mtime", "ctime")
    }
    return stats | times | {"birthtimeMs": times["ctimeMs"]}


def _mkdir(path: str, recursive: bool) -> str | None:
    if not recursive:
        os.mkdir(path)  # noqa: PTH102 - its errors are reported
        return None
    missing = [folder for folder in (Path(path), *Path(path).parents) if not folder.exists()]
    os.makedirs(path, exist_ok=True)  # noqa: PTH103 - as above
    return str(missing[-1]) if missing else None


def _readdir(path: str, recursive: bool) -> list[tuple[str, str, int]]:
    entries = []
    for entry in sorted(os.scandir(path), key=lambda item: item.name):
        mode = entry.stat(follow_symlinks=False).st_mode
        entries.append((entry.name, path, mode))
        if recursive and stat.S_ISDIR(mode):
            entries += [(f"{entry.name}/{n}", p, m) for n, p, m in _readdir(entry.path, recursive)]
    return entries


def _copy(source: str, target: str, mode: int) -> None:
    if mode & 1 and os.path.lexists(target):
        raise FileExistsError(17, "", target)
    shutil.copyfile(source, target)


def _copy_tree(source: str, target: str, recursive: bool) -> None:
    if recursive and Path(source).is_dir():
        shutil.copytree(source, target, dirs_exist_ok=True)
    else:
        shutil.copyfile(source, target)


def _remove(path: str, recursive: bool, force: bool) -> None:
    if force and not os.path.lexists(path):
        return
    if stat.S_ISDIR(os.lstat(path).st_mode) and recursive:
        shutil.rmtree(path)
    else:
        os.unlink(path)  # noqa: PTH108 - its errors are reported


def _access(path: str, mode: int) -> None:
    os.stat(path)  # noqa: PTH116 - its errors are reported
    if not os.access(path, mode):
        raise PermissionError(13, "", path)


def _folder(prefix: str) -> str:
    """Implement ``fs.mkdtemp``: create a folder named with a prefix and six random characters."""
    temporary = tempfile.mkdtemp(dir=str(Path(f"{prefix}x").parent))
    name = prefix + Path(temporary).name[-6:]
    os.rename(temporary, name)  # noqa: PTH104 - its errors are reported
    return name


_FILES: dict[str, Callable[..., Any]] = {
    "access": _access,
    "chmod": os.chmod,
    "chown": lambda path, user, group: posix.chown(path, user, group),
    "close": os.close,
    "copy": _copy,
    "cp": _copy_tree,
    "fstat": lambda file: _stat(os.fstat(file)),
    "fsync": os.fsync,  # noqa: TID251 - JavaScript's fs.fsync
    "link": os.link,
    "lstat": lambda path: _stat(os.lstat(path)),
    "mkdir": _mkdir,
    "mkdtemp": _folder,
    "open": _open,
    "read": _read,
    "read_at": _read_at,
    "readdir": _readdir,
    "readlink": os.readlink,
    "realpath": lambda path: os.path.realpath(path, strict=True),
    "rename": os.rename,
    "rm": _remove,
    "rmdir": os.rmdir,
    "stat": lambda path: _stat(os.stat(path)),  # noqa: PTH116 - its errors are reported
    "symlink": os.symlink,
    "truncate": os.truncate,
    "unlink": os.unlink,
    "utimes": lambda path, accessed, changed: os.utime(path, (accessed, changed)),
    "write": _write,
    "write_at": _write_at,
}


def files(name: str, *arguments: Any) -> dict[str, Any]:
    """Run an ``fs`` function and return its ``value`` or ``error``."""
    try:
        return {"value": _FILES[name](*arguments)}
    except OSError as error:
        code, words = described(error)
        call = _CALLS.get(name, name.removesuffix("_at"))
        path = arguments[0] if arguments and isinstance(arguments[0], str) else None
        if code == "EISDIR" and name == "read":
            call, path = "read", None
        if path is None and name == "read" and code == "EBADF":
            call = "fstat"
        target = (
            arguments[1]
            if len(arguments) > 1 and name in ("copy", "rename", "link", "symlink")
            else None
        )
        named = f" '{path}'" if path is not None else ""
        named += f" -> '{target}'" if target is not None else ""
        details = {"message": f"{code}: {words}, {call}{named}", "errno": -(error.errno or 0)}
        return {
            "error": details | {"code": code, "syscall": call} | ({"path": path} if path else {})
        }
