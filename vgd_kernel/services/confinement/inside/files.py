"""Redirects a worker's file operations and imports to the files that the platform grants.

This is not a security boundary: the kernel blocks the flow's files, and the platform checks each
request (`FileRequests`). A relative path refers to the scratch folder if the file exists there,
and otherwise to the flow's folder. The scratch folder is discarded, so only its hidden folders take
new files. Libraries that open files in native code bypass this module, so they need an open file;
`Files.remove_strays` finds what they have written instead.
"""

# ruff: noqa: PTH107, PTH109, PTH112, PTH113, PTH116, PTH117, PTH118, PTH123 - pathlib is built on these

import builtins
import errno
import io
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from importlib.abc import SourceLoader
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_loader
from typing import Any, Literal, Self

from vgd_kernel.services.confinement.inside.hooks import RefusedError
from vgd_kernel.services.confinement.inside.link import Link
from vgd_kernel.toolkit.security.confinement import TEMPORARY, SandboxError

_HIDDEN = (errno.EACCES, errno.EPERM, errno.ENOENT, errno.EROFS, errno.EXDEV)
_WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT
_open, _os_open, _scandir, _listdir = io.open, os.open, os.scandir, os.listdir


class Files:
    """The replacements for the functions of `os` and `open`."""

    def __init__(self, link: Link, folder: str) -> None:
        self._link, self._folder = link, folder
        self._scratch = os.getcwd()

    def install(self) -> None:
        """Replace the functions in this process."""
        vars(builtins)["open"] = vars(io)["open"] = _Open(self._open_file)
        vars(os).update(
            open=self._open,
            stat=partial(self._stat, os.stat),
            lstat=partial(self._stat, os.lstat),
            listdir=partial(self._listdir, os.listdir),
            scandir=self._scandir,
            mkdir=partial(self._change, os.mkdir, "mkdir", 1),
            remove=partial(self._change, os.remove, "remove", 1),
            unlink=partial(self._change, os.unlink, "remove", 1),
            rename=partial(self._change, os.rename, "rename", 2),
            replace=partial(self._change, os.replace, "rename", 2),
        )
        sys.meta_path.append(self)
        sys.addaudithook(self._audit)

    def remove_strays(self) -> list[str]:
        """Remove the files outside the scratch folder's hidden folders; return their names."""
        if _listdir(self._scratch) == [TEMPORARY]:
            return []
        strays = []
        for folder, folders, names in os.walk(self._scratch):
            folders[:] = [name for name in folders if not name.startswith(".")]
            strays += [os.path.join(folder, name) for name in names]
        for path in strays:
            with suppress(OSError):
                os.remove(path)
        return sorted(path.removeprefix(f"{self._scratch}/") for path in strays)

    def _name(self, path: Any) -> str:
        """Return the path to request from the platform; empty for a worker-local file."""
        if not isinstance(path, str | bytes | os.PathLike):
            return ""
        name = os.fsdecode(path)
        if os.path.isabs(name):
            return "" if f"{name}/".startswith(f"{self._scratch}/") else name
        return name if os.getcwd() == self._scratch else ""

    def _ask(self, operation: str, *arguments: Any) -> Any:
        try:
            return self._link.ask("file", operation=operation, arguments=list(arguments))
        except OSError as error:
            failure = OSError(error.errno, error.strerror, arguments[0])
            failure.is_granted = True  # type: ignore[attr-defined]  # `describe` reads it
            raise failure from None

    def _either(
        self,
        own: Callable[[], Any],
        name: str,
        granted: Callable[[], Any],
        *,
        creates: Literal["", "file", "folder"] = "",
    ) -> Any:
        """Try an operation on the worker's local files, then on the granted files."""
        if not name:
            return own()
        if creates and not os.path.isabs(name) and not os.access(name, os.F_OK):
            try:
                return granted()
            except SandboxError as refusal:
                # A folder holds no data yet, and may be the parent of a granted one.
                if creates == "file" and not _is_in_hidden_folder(name):
                    raise RefusedError(str(refusal), "files") from None
                return _explained(own, refusal)
        try:
            return own()
        except OSError as error:
            if error.errno not in _HIDDEN:
                raise
            failure = error
        try:
            return granted()
        except SandboxError as refusal:
            raise _with_refusal(failure, refusal) from None

    def _open_file(self, file: Any, mode: str = "r", *arguments: Any, **named: Any) -> Any:
        if len(arguments) < 6 and named.get("opener") is None and not isinstance(file, int):
            named["opener"] = partial(self._open, mode=0o666)
        return _open(file, mode, *arguments, **named)

    def _open(self, path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
        name = self._name(path) if dir_fd is None else ""
        own = partial(_os_open, path, flags, mode, dir_fd=dir_fd)
        granted = partial(self._ask, "open", name, flags)
        descriptor: int = self._either(
            own, name, granted, creates="file" if flags & _WRITING else ""
        )
        return descriptor

    def _stat(self, own: Callable[..., Any], path: Any, **named: Any) -> Any:
        name = self._name(path) if named.get("dir_fd") is None else ""

        def granted() -> os.stat_result:
            values, times = self._ask("stat", name)
            return os.stat_result(values, times)

        return self._either(partial(own, path, **named), name, granted)

    def _change(self, own: Any, operation: str, count: int, *arguments: Any, **named: Any) -> None:
        names = [self._name(path) for path in arguments[:count]]
        is_plain = len(names) == count and all(names) and not any("fd" in key for key in named)
        self._either(
            partial(own, *arguments, **named),
            names[0] if is_plain else "",
            partial(self._ask, operation, *names),
            creates="folder" if operation == "mkdir" else "",
        )

    def _entries(self, path: Any) -> list[Any]:
        """Return the entries of a folder; for a relative one, those of both places."""
        name = self._name(path)

        def own() -> list[Any]:
            with _scandir(path) as entries:
                return [entry for entry in entries if entry.name != TEMPORARY]

        def granted() -> list[Any]:
            return [_Entry(path, *each) for each in self._ask("list", name)]

        entries: list[Any] = self._either(own, name, granted)
        if name and not os.path.isabs(name) and os.access(name, os.F_OK):
            try:
                return list({each.name: each for each in granted() + entries}.values())
            except SandboxError, OSError:
                return entries
        return entries

    def _listdir(self, own: Callable[..., Any], path: Any = None) -> Any:
        path = os.curdir if path is None else path
        return [each.name for each in self._entries(path)] if self._name(path) else own(path)

    def _scandir(self, path: Any = None) -> Any:
        path = os.curdir if path is None else path
        return _Listing(self._entries(path)) if self._name(path) else _scandir(path)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Keep SQLite from making an empty scratch database in place of the flow's."""
        if event == "sqlite3.connect" and (name := self._name(arguments[0])):
            is_own = not os.path.isabs(name) and os.access(name, os.F_OK)
            if not is_own and os.path.isfile(name):
                text = f"The sandbox refused to let sqlite3 open {name}. Use an sql node for it."
                raise RefusedError(text, "files")

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        """Find a module or package in the flow's folder, after all installed ones."""
        for place in [self._folder] if path is None else path:
            if not f"{place}/".startswith(os.path.join(self._folder, "")):
                continue
            base = os.path.join(place, name.rpartition(".")[2])
            for file in (f"{base}/__init__.py", f"{base}.py"):
                if self._is_granted(file):
                    return spec_from_loader(name, _Loader(file))
            if self._is_granted(base) and os.path.isdir(base):
                spec = ModuleSpec(name, None, is_package=True)
                spec.submodule_search_locations = [base]
                return spec
        return None

    def _is_granted(self, path: str) -> bool:
        try:
            self._ask("stat", path)
        except SandboxError, OSError:
            return False
        return True


def _is_in_hidden_folder(name: str) -> bool:
    *folders, _ = os.path.normpath(name).split(os.sep)  # noqa: PTH206
    return any(folder.startswith(".") and folder != os.pardir for folder in folders)


def _explained(own: Callable[[], Any], refusal: SandboxError) -> Any:
    try:
        return own()
    except OSError as error:
        raise _with_refusal(error, refusal) from None


def _with_refusal(error: OSError, refusal: SandboxError) -> OSError:
    """Return an error of the same class, which code may expect, with the refusal as its cause."""
    explained = type(error)(error.errno, str(refusal))
    explained.refusal = refusal  # type: ignore[attr-defined]  # `describe` reads it
    return explained


class _Open(partial[Any]):
    """Replaces the built-in `open`. Like it, it does not bind as a method and pickles by name."""

    __module__ = "io"

    def __reduce__(self) -> str:
        return "open"


class _Loader(SourceLoader):
    def __init__(self, file: str) -> None:
        self._file = file

    def get_filename(self, fullname: str) -> str:
        return self._file

    def get_data(self, path: str) -> bytes:
        with open(path, "rb") as file:
            return file.read()


class _Entry:
    """An `os.DirEntry` substitute for a granted file."""

    def __init__(self, folder: Any, name: str, is_folder: bool) -> None:
        folder = os.fspath(folder)
        self.name: Any = os.fsencode(name) if isinstance(folder, bytes) else name
        self.path = os.path.join(folder, self.name)
        self._is_folder = is_folder

    def __fspath__(self) -> Any:
        return self.path

    def is_dir(self, **_: bool) -> bool:
        return self._is_folder

    def is_file(self, **_: bool) -> bool:
        return not self._is_folder

    def is_symlink(self) -> bool:
        return False

    is_junction = is_symlink

    def stat(self, **_: bool) -> os.stat_result:
        return os.stat(self.path)


class _Listing(Iterator[Any]):
    def __init__(self, entries: list[Any]) -> None:
        self._entries = iter(entries)

    def __next__(self) -> Any:
        return next(self._entries)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def close(self) -> None:
        pass
